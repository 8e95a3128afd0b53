//! The format level of a fresh cluster (K7), and changes of features (K8).

use crate::metadata::{
    FORMAT_FEATURE, Feature, FeatureUpdate, FormatLevel, Image, Record, Refusal, Response,
    TRANSACTION_FEATURE,
};
use crate::{ErrorCode, Rules};

use super::scope::ControllerResult;
use super::service::MetadataService;

impl MetadataService {
    /// The level of a fresh cluster: the newest one, unless the previous release is already there.
    pub(super) fn first_level(&self, image: &Image, rules: impl Rules) -> FormatLevel {
        let newest = self.newest_level();
        match self.releases.lacking(image, newest, rules).is_empty() {
            true => newest,
            false => FormatLevel::OLDEST,
        }
    }

    /// The newest level of this node's release.
    fn newest_level(&self) -> FormatLevel {
        self.releases.newest(self.me).unwrap_or(FormatLevel::NEWEST)
    }

    /// Makes all updates or none.
    pub(super) fn update_features(
        &self,
        image: &Image,
        updates: &[FeatureUpdate],
        validate_only: bool,
        rules: impl Rules,
    ) -> ControllerResult {
        let (mut after, mut records) = (image.clone(), Vec::new());
        for update in updates {
            let FeatureUpdate { name, level, .. } = update.clone();
            match self.check_update(&after, update, rules) {
                Ok(Change::None) => {}
                Ok(Change::Record) => {
                    after.features.insert(name.clone(), level);
                    records.push(Record::FeatureLevel { name, level });
                }
                Err(why) => {
                    let message =
                        format!("Invalid update version {level} for feature {name}. {why}");
                    let refusal = Refusal::new(ErrorCode::InvalidUpdateVersion, message);
                    return ControllerResult::none(Response::UpdateFeatures(Err(refusal)));
                }
            }
        }
        records.retain(|_| !validate_only);
        ControllerResult { records, response: Response::UpdateFeatures(Ok(())) }
    }

    fn check_update(
        &self,
        image: &Image,
        update: &FeatureUpdate,
        rules: impl Rules,
    ) -> Result<Change, String> {
        let FeatureUpdate { ref name, level, is_downgrade } = *update;
        let all = Feature::all(self.newest_level());
        let Some(feature) = all.iter().find(|it| it.name == name) else {
            // As in Kafka, an unknown feature is one at level 0.
            let known = all.map(|it| it.name).join(", ");
            return if level == 0 {
                Ok(Change::None)
            } else {
                Err(format!("kraft has only {known}."))
            };
        };
        let Feature { lowest, highest, .. } = *feature;
        let current = feature.finalized(image, self.releases.is_dynamic);
        if level == current {
            return Ok(Change::None);
        }
        if name == FORMAT_FEATURE && level < current {
            return Err(
                "A format level cannot be lowered: older releases cannot read what it has stored."
                    .into(),
            );
        }
        if !(lowest..=highest).contains(&level) {
            return Err(format!("Controller {} supports {lowest} to {highest}.", self.me));
        }
        if is_downgrade != (level < current) {
            let (direction, request) =
                if is_downgrade { ("above", "an upgrade") } else { ("below", "a downgrade") };
            return Err(format!(
                "It is {direction} the present level {current}, so it needs {request}."
            ));
        }
        match feature.name {
            FORMAT_FEATURE => match self.releases.against_raise(image, FormatLevel(level), rules) {
                obstacles if obstacles.is_empty() => Ok(Change::Record),
                obstacles => Err(obstacles.to_string()),
            },
            TRANSACTION_FEATURE => Ok(Change::Record),
            _ => Err(format!("kraft cannot change this feature: it stays at {current}.")),
        }
    }
}

/// What a valid update needs.
enum Change {
    None,
    Record,
}
