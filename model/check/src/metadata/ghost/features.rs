//! Features and format levels (K3, K5, K7, K8).

use std::collections::BTreeSet;

use kraft_model::ErrorCode::InvalidUpdateVersion;
use kraft_model::NodeId;
use kraft_model::collect::CollectByInsert;
use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, MIRROR_SOURCE};
use kraft_model::metadata::{
    FORMAT_FEATURE, Feature, FeatureUpdate, FormatLevel, METADATA_VERSION,
    METADATA_VERSION_FEATURE, NewTopic, Request, ResourceKind, Response, TRANSACTION_FEATURE,
};

use super::{Answer, Decision, ME, unless, worded};

pub(super) const INTERNAL_TOPICS: [&str; 2] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];

/// The first level that has this request.
pub(crate) fn level_of(request: &Request) -> FormatLevel {
    // Not by recursion, for the reason that `Request::level` gives.
    let (mut inner, mut least) = (request, FormatLevel::TOPICS);
    while let Request::OfClient(asked) = inner {
        (inner, least) = (&asked.request, FormatLevel::GROUPS);
    }
    least.max(level_of_plain(inner))
}

fn level_of_plain(request: &Request) -> FormatLevel {
    let is_later = |kind| matches!(kind, ResourceKind::Group | ResourceKind::ClientMetrics);
    match request {
        Request::AlterConfigs { changes, .. } if changes.iter().any(|it| is_later(it.kind)) => {
            FormatLevel::GROUP_CONFIGS
        }
        Request::RegisterWithLogs(..) | Request::ReportLogs(_) => FormatLevel::REPAIRS,
        Request::ReportSpace(_) => FormatLevel::BALANCER,
        Request::UpdateFeatures { .. } => FormatLevel::FEATURES,
        Request::CreateTopics { topics, .. } if topics.iter().any(is_mirror) => {
            FormatLevel::MIRRORS
        }
        Request::CreateTopics { topics, .. }
            if topics.iter().any(|it| INTERNAL_TOPICS.contains(&&*it.name)) =>
        {
            FormatLevel::GROUPS
        }
        Request::AlterUsers(_)
        | Request::CreateAcls { .. }
        | Request::DeleteAcls { .. }
        | Request::AlterQuotas { .. } => FormatLevel::GROUPS,
        _ => FormatLevel::TOPICS,
    }
}

impl Decision<'_> {
    /// K3: what a fresh cluster begins with.
    pub(super) fn bootstrap(&mut self) {
        self.told.features.insert(METADATA_VERSION_FEATURE.to_owned(), METADATA_VERSION);
        let min_isr = (MIN_INSYNC_REPLICAS.into(), self.defaults.min_insync_replicas.to_string());
        self.set_configs(ResourceKind::Broker, "", [min_isr].into());
        let (newest, _) = self.peers.releases[&ME];
        if newest > FormatLevel::GROUPS && !self.has_node_below(newest) {
            self.told.features.insert(FORMAT_FEATURE.to_owned(), newest.0);
        }
    }

    /// K7.
    pub(super) fn may_use(&self, level: FormatLevel) -> bool {
        let told = &*self.told;
        let has_left_first_level = || {
            told.level() > FormatLevel::GROUPS
                || INTERNAL_TOPICS.iter().any(|name| told.topic_id(name).is_some())
                || !(told.acls.is_empty() && told.quotas.is_empty() && told.salt_secret.is_empty())
        };
        level == FormatLevel::TOPICS
            || (level == FormatLevel::GROUPS && has_left_first_level())
            || (level <= told.level() && !self.has_node_below(level))
    }

    /// The nodes that replay the metadata.
    fn members(&self) -> BTreeSet<NodeId> {
        let linked = self.peers.releases.keys().filter(|&&it| self.peers.is_linked(it));
        self.told
            .brokers
            .keys()
            .chain(&self.peers.voters)
            .chain(linked)
            .copied()
            .collect_by_insert()
    }

    fn has_node_below(&self, level: FormatLevel) -> bool {
        let is_below = |node: NodeId| {
            let registered = self.told.brokers.get(&node).map(|broker| {
                let format = broker.features.iter().find(|(name, ..)| name == FORMAT_FEATURE);
                format.map_or(FormatLevel::GROUPS, |&(.., highest)| FormatLevel(highest))
            });
            let seen = self.peers.releases.get(&node).map(|&(newest, _)| newest);
            [registered, seen].into_iter().flatten().any(|newest| newest < level)
        };
        self.members().into_iter().any(is_below)
    }

    /// All updates are made, or none. Those of the format level come first.
    pub(super) fn update_features(&mut self, updates: &[FeatureUpdate]) -> Response {
        let (format, others): (Vec<_>, Vec<_>) =
            updates.iter().partition(|it| it.name == FORMAT_FEATURE);
        let answer = format.into_iter().chain(others).try_for_each(|it| self.update_feature(it));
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
            FORMAT_FEATURE => self.told.level().0,
            "kraft.version" => self.peers.is_dynamic.into(),
            _ => self.told.features.get(name).copied().unwrap_or(highest),
        };
        if level == present {
            return Ok(());
        }
        let may_change = match name.as_str() {
            // K8.
            FORMAT_FEATURE => {
                level > present
                    && !self.has_node_below(FormatLevel(level))
                    && self.members().into_iter().all(|it| self.peers.is_linked(it))
            }
            TRANSACTION_FEATURE => self.may_use(FormatLevel::FEATURES),
            _ => false,
        };
        let is_valid = (lowest..=highest).contains(&level) && is_downgrade == (level < present);
        unless(!is_valid || !may_change, InvalidUpdateVersion)?;
        self.told.features.insert(name.clone(), level);
        Ok(())
    }
}

pub(super) fn is_mirror(topic: &NewTopic) -> bool {
    topic.configs.iter().any(|(key, _)| key == MIRROR_SOURCE.name)
}
