//! Features (K3, K5). The model `levels` raises the format level.

use kraft_model::ErrorCode::InvalidUpdateVersion;
use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, MIRROR_SOURCE};
use kraft_model::metadata::{
    FORMAT_FEATURE, Feature, FeatureUpdate, FormatLevel, METADATA_VERSION,
    METADATA_VERSION_FEATURE, NewTopic, ResourceKind, Response, TRANSACTION_FEATURE,
};

use super::{Answer, Decision, unless, worded};

pub(super) const INTERNAL_TOPICS: [&str; 2] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];

impl Decision<'_> {
    /// K3: what a fresh cluster begins with.
    pub(super) fn bootstrap(&mut self) {
        self.told.features.insert(METADATA_VERSION_FEATURE.to_owned(), METADATA_VERSION);
        let min_isr = (MIN_INSYNC_REPLICAS.into(), self.defaults.min_insync_replicas.to_string());
        self.set_configs(ResourceKind::Broker, "", [min_isr].into());
        self.told.features.insert(FORMAT_FEATURE.to_owned(), FormatLevel::NEWEST.0);
    }

    /// All updates are made, or none.
    pub(super) fn update_features(&mut self, updates: &[FeatureUpdate]) -> Response {
        let answer = updates.iter().try_for_each(|it| self.update_feature(it));
        if answer.is_err() {
            self.told.clone_from(self.before);
        }
        Response::UpdateFeatures(worded(answer))
    }

    fn update_feature(&mut self, asked: &FeatureUpdate) -> Answer {
        let FeatureUpdate { ref name, level, is_downgrade } = *asked;
        let known = Feature::all(FormatLevel::NEWEST).into_iter().find(|it| it.name == name);
        let (lowest, highest) = known.map_or((0, 0), |it| (it.lowest, it.highest));
        let present = match name.as_str() {
            "kraft.version" => self.peers.is_dynamic.into(),
            _ => self.told.features.get(name).copied().unwrap_or(highest),
        };
        if level == present {
            return Ok(());
        }
        let is_valid = (lowest..=highest).contains(&level) && is_downgrade == (level < present);
        unless(!is_valid || name != TRANSACTION_FEATURE, InvalidUpdateVersion)?;
        self.told.features.insert(name.clone(), level);
        Ok(())
    }
}

pub(super) fn is_mirror(topic: &NewTopic) -> bool {
    topic.configs.iter().any(|(key, _)| key == MIRROR_SOURCE.name)
}
