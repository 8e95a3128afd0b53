//! Format levels (K7): what a release must know to read a record, a message or a directory.
//!
//! The matches here have no default arm, so that nothing new compiles without its level.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::config::MIRROR_SOURCE;
use super::{Image, NewTopic, Record, Refusal, Request, ResourceKind, Response};
use crate::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

/// The name of the feature whose level is the metadata.version.
pub const METADATA_VERSION_FEATURE: &str = "metadata.version";

/// The name of the feature whose level is the [`FormatLevel`].
pub const FORMAT_FEATURE: &str = "kraft.format";

/// A set of metadata records, messages between nodes, and files. Each level contains those below it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct FormatLevel(pub i16);

impl FormatLevel {
    /// Topics, their logs and the quorum.
    pub const TOPICS: FormatLevel = FormatLevel(1);
    /// Groups, transactions, compaction, users, ACLs and quotas.
    pub const GROUPS: FormatLevel = FormatLevel(2);
    /// UpdateFeatures, and the level itself in the metadata and in `meta.properties`.
    pub const FEATURES: FormatLevel = FormatLevel(3);
    /// Reports about logs, their repair from other replicas, and the checksums and the journal of checkpoints.
    pub const REPAIRS: FormatLevel = FormatLevel(4);
    /// Configurations of groups, and of subscriptions to the metrics of clients.
    pub const GROUP_CONFIGS: FormatLevel = FormatLevel(5);
    /// Reports of disk space, for the balancer.
    pub const BALANCER: FormatLevel = FormatLevel(6);
    /// Share groups and streams groups: their records, and the questions of leaders to their coordinators.
    pub const SHARE_GROUPS: FormatLevel = FormatLevel(7);

    /// Mirror topics, into which fixtures are loaded.
    pub const MIRRORS: FormatLevel = FormatLevel(8);
    /// Nodes log in at listeners that ask for a login or a certificate, and get no link there otherwise. Also the
    /// purge points and compaction markers of compacted logs, and requests to the schema registry on another broker.
    pub const PEER_LOGINS: FormatLevel = FormatLevel(9);
    /// Nodes store their commit points and tell them to their peers. Also the checksums of `meta.properties` and of the small
    /// files beside the metadata log.
    pub const COMMIT_POINTS: FormatLevel = FormatLevel(10);
    /// The highest level that this release supports. It supports all lower ones.
    pub const NEWEST: FormatLevel = FormatLevel::COMMIT_POINTS;

    /// The level of a cluster or a registration that names none: the releases up to it know no levels.
    pub const UNRECORDED: FormatLevel = FormatLevel::GROUPS;

    /// The highest level of a broker that has registered with these features.
    pub fn supported_by(features: &[(String, i16, i16)]) -> FormatLevel {
        let format = features.iter().find(|(name, ..)| name == FORMAT_FEATURE);
        format.map_or(FormatLevel::UNRECORDED, |&(_, _, highest)| FormatLevel(highest))
    }

    /// The record that raises a cluster to this level.
    pub fn record(self) -> Record {
        Record::FeatureLevel { name: FORMAT_FEATURE.to_owned(), level: self.0 }
    }
}

impl fmt::Display for FormatLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Image {
    /// The highest level that the cluster may use.
    pub fn format_level(&self) -> FormatLevel {
        self.features.get(FORMAT_FEATURE).map_or(FormatLevel::UNRECORDED, |&it| FormatLevel(it))
    }

    /// Whether the metadata has something that the first level lacks, so that its release cannot run the cluster any more.
    pub(super) fn has_left_first_level(&self) -> bool {
        let has_topic = |name: &str| self.topic_ids.contains_key(name);
        self.format_level() > FormatLevel::UNRECORDED
            || has_topic(OFFSETS_TOPIC)
            || has_topic(TRANSACTIONS_TOPIC)
            || !(self.acls.is_empty() && self.quotas.is_empty() && self.salt_secret.is_empty())
    }
}

/// Coordinators exist only where their topics do, so the topics stand for all that coordinators write and send.
fn of_topic(name: &str) -> FormatLevel {
    match name {
        OFFSETS_TOPIC | TRANSACTIONS_TOPIC => FormatLevel::GROUPS,
        _ => FormatLevel::TOPICS,
    }
}

fn of_resources(kinds: impl Iterator<Item = ResourceKind>) -> FormatLevel {
    let level = |kind| match kind {
        ResourceKind::Topic | ResourceKind::Broker => FormatLevel::TOPICS,
        ResourceKind::Group | ResourceKind::ClientMetrics => FormatLevel::GROUP_CONFIGS,
    };
    kinds.map(level).fold(FormatLevel::TOPICS, Ord::max)
}

impl NewTopic {
    /// M1
    pub fn is_mirror(&self) -> bool {
        self.configs.iter().any(|(name, _)| name == MIRROR_SOURCE.name)
    }
}

impl Record {
    /// The level that a node needs to replay this record.
    pub fn level(&self) -> FormatLevel {
        match self {
            Record::RegisterBroker(_)
            | Record::UnregisterBroker { .. }
            | Record::BrokerRegistrationChange(_)
            | Record::RegisterController(_)
            | Record::RemoveTopic { .. }
            | Record::Partition(_)
            | Record::PartitionChange(_)
            | Record::ProducerIds { .. }
            | Record::ClearElr { .. }
            | Record::NoOp => FormatLevel::TOPICS,
            Record::Topic { name, .. } => of_topic(name),
            Record::Config(config)
                if config.kind == ResourceKind::Topic && config.name == MIRROR_SOURCE.name =>
            {
                FormatLevel::MIRRORS
            }
            Record::Config(config) => of_resources([config.kind].into_iter()),
            Record::AccessControlEntry(_)
            | Record::RemoveAccessControlEntry(_)
            | Record::UserScramCredential { .. }
            | Record::RemoveUserScramCredential { .. }
            | Record::SaltSecret { .. }
            | Record::ClientQuota { .. } => FormatLevel::GROUPS,
            Record::FeatureLevel { name, level } => match name.as_str() {
                METADATA_VERSION_FEATURE => FormatLevel::TOPICS,
                FORMAT_FEATURE => FormatLevel(*level),
                // An older broker does not list the feature, and so could not register any more (K5).
                _ => FormatLevel::FEATURES,
            },
        }
    }
}

impl Request {
    /// The level that a controller needs to read this request, and the cluster to carry it out.
    pub fn level(&self) -> FormatLevel {
        // Not by recursion: Rust 1.95 optimises `inner.level().max(GROUPS)` as if no level were below GROUPS.
        let nested = std::iter::successors(Some(self), |request| match request {
            Request::OfClient(of_client) => Some(&of_client.request),
            _ => None,
        });
        nested.map(Request::own_level).fold(FormatLevel::TOPICS, Ord::max)
    }

    /// The same without the request inside.
    fn own_level(&self) -> FormatLevel {
        match self {
            Request::RegisterBroker(_)
            | Request::Heartbeat(_)
            | Request::UnregisterBroker { .. }
            | Request::DeleteTopics { .. }
            | Request::CreatePartitions { .. }
            | Request::AlterPartition(_)
            | Request::ElectLeaders(_)
            | Request::ReassignPartitions { .. }
            | Request::AllocateProducerIds { .. } => FormatLevel::TOPICS,
            Request::CreateTopics { topics, .. } if topics.iter().any(NewTopic::is_mirror) => {
                FormatLevel::MIRRORS
            }
            Request::CreateTopics { topics, .. } => {
                topics.iter().map(|it| of_topic(&it.name)).fold(FormatLevel::TOPICS, Ord::max)
            }
            Request::AlterConfigs { changes, .. } => of_resources(changes.iter().map(|it| it.kind)),
            Request::AlterUsers(_)
            | Request::CreateAcls { .. }
            | Request::DeleteAcls { .. }
            | Request::AlterQuotas { .. }
            | Request::OfClient(_) => FormatLevel::GROUPS,
            Request::UpdateFeatures { .. } => FormatLevel::FEATURES,
            Request::RegisterWithLogs(..) | Request::ReportLogs(_) => FormatLevel::REPAIRS,
            Request::ReportSpace(_) => FormatLevel::BALANCER,
        }
    }

    /// The response that refuses all of this request for its level. Whoever can send the request can read it.
    pub fn refused(&self, refusal: Refusal) -> Response {
        fn each<I, T>(items: &[I], refused: impl Fn(&I) -> T) -> Vec<T> {
            items.iter().map(refused).collect()
        }
        let no = || refusal.clone();
        match self {
            Request::CreateTopics { topics, .. } => {
                Response::CreateTopics(each(topics, |it| (it.name.clone(), Err(no()))))
            }
            Request::AlterUsers(asked) => {
                let mut users = each(&asked.changes, |it| it.user.clone());
                users.sort();
                users.dedup();
                Response::AlterUsers(each(&users, |user| (user.clone(), Err(no()))))
            }
            Request::AlterConfigs { changes, .. } => Response::AlterConfigs(each(changes, |it| {
                (it.kind, it.resource.clone(), Err(no()))
            })),
            Request::CreateAcls { acls } => Response::CreateAcls(each(acls, |_| Err(no()))),
            Request::DeleteAcls { .. } => Response::DeleteAcls(Err(refusal)),
            Request::AlterQuotas { changes, .. } => {
                Response::AlterQuotas(each(changes, |_| Err(no())))
            }
            Request::UpdateFeatures { .. } => Response::UpdateFeatures(Err(refusal)),
            Request::RegisterWithLogs(..) => Response::RegisterBroker(Err(refusal)),
            Request::ReportLogs(_) => Response::ReportLogs(Err(refusal.code)),
            Request::ReportSpace(_) => Response::ReportSpace(Err(refusal.code)),
            Request::OfClient(of_client) => of_client.request.refused(refusal),
            // These are of the first level, and are refused only inside `OfClient`.
            Request::RegisterBroker(_)
            | Request::Heartbeat(_)
            | Request::UnregisterBroker { .. }
            | Request::DeleteTopics { .. }
            | Request::CreatePartitions { .. }
            | Request::AlterPartition(_)
            | Request::ElectLeaders(_)
            | Request::ReassignPartitions { .. }
            | Request::AllocateProducerIds { .. } => Response::Denied(refusal.code),
        }
    }
}

impl Response {
    /// The level that a node needs to read this response.
    pub fn level(&self) -> FormatLevel {
        match self {
            Response::RegisterBroker(_)
            | Response::Heartbeat(_)
            | Response::UnregisterBroker(_)
            | Response::CreateTopics(_)
            | Response::DeleteTopics(_)
            | Response::CreatePartitions(_)
            | Response::AlterPartition(_)
            | Response::ElectLeaders(_)
            | Response::ReassignPartitions(_)
            | Response::AllocateProducerIds(_) => FormatLevel::TOPICS,
            Response::AlterConfigs(results) => of_resources(results.iter().map(|it| it.0)),
            // The first level has another number for `NotController`.
            Response::NotController { .. }
            | Response::CreateAcls(_)
            | Response::DeleteAcls(_)
            | Response::Denied(_)
            | Response::TooLarge
            | Response::AlterUsers(_)
            | Response::AlterQuotas(_) => FormatLevel::GROUPS,
            Response::UpdateFeatures(_) => FormatLevel::FEATURES,
            Response::ReportLogs(_) => FormatLevel::REPAIRS,
            Response::ReportSpace(_) => FormatLevel::BALANCER,
        }
    }
}
