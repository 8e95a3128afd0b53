//! Which requests the cluster's format level allows (K7), and changes of features (K8).

use crate::collect::IndirectSort;
use crate::metadata::{
    FORMAT_FEATURE, Feature, FeatureUpdate, FormatLevel, Image, Record, Refusal, Request, Response,
    TRANSACTION_FEATURE,
};
use crate::{Bug, ErrorCode, Rules};

use super::scope::ControllerResult;
use super::service::{Controller, MetadataService};

impl<R: Rules> Controller<R> {
    /// The response to a request that this node cannot pass on, because the active controller's release cannot read it.
    pub fn refuse_for_level(&self, request: &Request) -> Response {
        let (releases, level) = (&self.service().releases, request.level());
        let obstacles = releases.against_use(self.committed(), level, R::default());
        let message = format!("The active controller cannot read this request. {obstacles}");
        request.refused(Refusal::new(ErrorCode::UnsupportedVersion, message))
    }
}

impl MetadataService {
    /// The record with the level of a fresh cluster: the newest one, unless an older release is already there.
    pub(super) fn first_level(&self, image: &Image, rules: impl Rules) -> Option<Record> {
        let newest = self.releases.newest(self.me)?;
        let is_supported = self.releases.against_use(image, newest, rules).is_empty();
        (newest > FormatLevel::UNRECORDED && is_supported).then(|| newest.record())
    }

    /// K7: whether the cluster may use `level`.
    ///
    /// # Errors
    /// Why not, and what to do.
    pub(super) fn check_level(
        &self,
        image: &Image,
        level: FormatLevel,
        rules: impl Rules,
    ) -> Result<(), String> {
        // A node that cannot replay the metadata as it is must not switch off what the cluster already uses.
        let is_in_use = level == FormatLevel::GROUPS && image.has_left_first_level();
        if level == FormatLevel::TOPICS || is_in_use || rules.injects(Bug::RecordAboveLevel) {
            return Ok(());
        }
        let (current, obstacles) =
            (image.format_level(), self.releases.against_use(image, level, rules));
        let needs = format!("This needs format level {level}, and the cluster is at {current}.");
        match (current >= level, obstacles.is_empty()) {
            (true, true) => Ok(()),
            (true, false) => Err(obstacles.to_string()),
            (false, true) => Err(format!("{needs} Raise it with 'kraft features upgrade'.")),
            (false, false) => {
                Err(format!("{needs} {obstacles} Then run 'kraft features upgrade'."))
            }
        }
    }

    /// Makes all updates or none.
    pub(super) fn update_features(
        &self,
        image: &Image,
        updates: &[FeatureUpdate],
        validate_only: bool,
        rules: impl Rules,
    ) -> ControllerResult {
        let mut updates: Vec<&FeatureUpdate> = updates.iter().collect();
        // Other features may need the new format level.
        updates.indirect_sort_by_key(|update| update.name != FORMAT_FEATURE);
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
        let all = Feature::all(FormatLevel::NEWEST);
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
        if !(lowest..=highest).contains(&level) {
            return Err(format!("Controller {} supports {lowest} to {highest}.", self.me));
        }
        if level == current {
            return Ok(Change::None);
        }
        if name == FORMAT_FEATURE && level < current {
            return Err(
                "A format level cannot be lowered: older releases cannot read what it has stored."
                    .into(),
            );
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
            TRANSACTION_FEATURE => {
                self.check_level(image, FormatLevel::FEATURES, rules).map(|()| Change::Record)
            }
            _ => Err(format!("kraft cannot change this feature: it stays at {current}.")),
        }
    }
}

/// What a valid update needs.
enum Change {
    None,
    Record,
}
