//! What a file declares, or what a cluster has.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use kraft_model::access::{Acl, ResourceType};
use kraft_model::quota::{Entity, QuotaKind, Rate};
use kraft_model::schemas::SCHEMAS_TOPIC;

use super::boundary::Boundary;

/// A part that is `None` is not spoken of, which differs from one that is empty.
#[derive(Clone, Debug, Default)]
pub struct Declaration {
    pub(super) topics: Option<BTreeMap<String, Topic>>,
    pub(super) acls: Option<BTreeMap<Acl, Place>>,
    pub(super) quotas: Option<BTreeMap<(Entity, QuotaKind), Placed<Rate>>>,
    /// Without one, the files own the whole cluster.
    pub(super) owns: Option<Boundary>,
    /// These are signs, found while reading, that the files do not say all that their author means.
    pub(super) suspicions: Vec<String>,
}

/// A line of a file. What a cluster has is in line 0 of no file.
#[derive(Clone, Debug, Default)]
pub(super) struct Place {
    pub file: Arc<str>,
    pub line: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => Ok(()),
            line => write!(formatter, "{}, line {line}", self.file),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Placed<T> {
    pub value: T,
    pub place: Place,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Topic {
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    /// Some partitions in a cluster have only so many replicas, or have so many before or after a running move.
    pub fewer_replicas: Option<i16>,
    /// Why the factor of a topic in a cluster may be wrong.
    pub doubt_of_factor: Option<String>,
    pub config: Option<BTreeMap<String, Placed<String>>>,
    /// The file has the topic, but says that it is to be left alone.
    pub is_unmanaged: bool,
    pub place: Place,
}

/// The key that names an ACL's resource.
pub(super) fn key_of(resource: ResourceType) -> &'static str {
    match resource {
        ResourceType::Topic => "topic",
        ResourceType::Group => "group",
        ResourceType::Cluster => "cluster",
        ResourceType::TransactionalId => "transactional_id",
        ResourceType::DelegationToken => "delegation_token",
        ResourceType::User => "tokens_of_user",
    }
}

/// Brokers and registries create these topics themselves. They are neither exported nor deleted.
pub fn is_internal(topic: &str) -> bool {
    topic == SCHEMAS_TOPIC
        || ["__", "_confluent", "_redpanda"].iter().any(|prefix| topic.starts_with(prefix))
}

/// These settings throttle moves. Their value is `*`, or names the replicas of one running move.
pub(super) fn is_throttle(key: &str) -> bool {
    key.ends_with(".replication.throttled.replicas")
}

/// A kind of things that a cluster has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    Topics,
    /// The settings of topics.
    Settings,
    Acls,
    Quotas,
}

impl Part {
    pub const ALL: [Part; 4] = [Part::Topics, Part::Settings, Part::Acls, Part::Quotas];

    pub fn name(self) -> &'static str {
        match self {
            Part::Topics => "topics",
            Part::Settings => "settings",
            Part::Acls => "acls",
            Part::Quotas => "quotas",
        }
    }
}
