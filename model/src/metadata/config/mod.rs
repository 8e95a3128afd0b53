//! All configuration keys, one row each: those of Kafka, with its names, types, bounds and
//! defaults, and kraft's own.
//!
//! | table | contents |
//! |---|---|
//! | [`TOPIC_KEYS`] | a topic's keys, each with the node keys that are its default |
//! | [`NODE_KEYS`] | the other keys with an effect on a node |
//! | [`GROUP_KEYS`], [`CLIENT_METRICS_KEYS`] | the keys of a group, and of a subscription to clients' metrics |
//! | [`unused`] | Kafka's keys without effect in kraft, each with the reason |
//!
//! A node uses these tables to read its file and to answer DescribeConfigs, and the controller to
//! check changes, so that all parts of kraft accept the same values.

mod broker_changes;
mod described;
#[cfg(test)]
mod documented;
mod group_keys;
mod invalid;
mod kind;
mod node_keys;
mod topic_keys;
pub mod unused;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::ErrorCode;
use crate::collect::CollectByInsert;
use crate::limits::MAX_CONFIG_VALUE;

use super::{Refusal, ResourceKind};

pub use broker_changes::{check_broker_change, check_unused_change};
pub use described::DESCRIBED;
pub use group_keys::{
    CLIENT_METRICS_KEYS, CONSUMER_HEARTBEAT_INTERVAL, CONSUMER_SESSION_TIMEOUT, GROUP_KEYS,
    ResourceKey, check_group,
};
pub use kind::{Kind, duration_ms, elements, parse_bool};
pub use node_keys::NODE_KEYS;
pub use topic_keys::{
    HIDDEN_TOPIC_KEYS, INTERNAL_SEGMENT_BYTES, KEY_VALIDATION, MIRROR_SOURCE, REMOVED_TOPIC_KEYS,
    TIMESTAMP_DIFFERENCE, TOPIC_KEYS, VALUE_VALIDATION, removed_topic_key,
};

pub const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
/// K3: among the values of all brokers once a request has set their [`MIN_INSYNC_REPLICAS`] to 1. Without it a 1 is only
/// the default, which a node's file replaces. Clients can neither set nor see this key.
pub const MIN_ISR_OF_ONE_IS_CHOSEN: &str = "min.insync.replicas.of.one.is.chosen";
/// P9: what the balancer stores among the values of all brokers.
pub const BALANCER_MOVES: &str = "auto.balance.moves";
pub const BALANCER_BROKERS: &str = "auto.balance.known.brokers";

/// P14, H3: the brokers that should not lead, among the values of all brokers.
pub const MAINTENANCE_BROKERS: &str = "maintenance.brokers";
pub const DRAINED_BROKERS: &str = "drained.brokers";
pub const SUSPECTED_BROKERS: &str = "suspected.brokers";

/// These values describe the state of one cluster, and are no settings that another one could take over.
pub const CLUSTER_STATE_KEYS: [&str; 5] =
    [BALANCER_MOVES, BALANCER_BROKERS, MAINTENANCE_BROKERS, DRAINED_BROKERS, SUSPECTED_BROKERS];
/// The node key that restores the request versions and the topic keys of Kafka 3.
pub const LEGACY_CLIENTS: &str = "legacy.clients.enable";
pub const UNCLEAN_LEADER_ELECTION: &str = "unclean.leader.election.enable";

/// A key of a topic's configuration. All of them can be changed while brokers run.
#[derive(Clone, Copy, Debug)]
pub struct TopicKey {
    pub name: &'static str,
    pub kind: Kind,
    /// Kafka's default, unless a node key sets another.
    pub default: &'static str,
    /// The node keys that set the default for topics. The first one that is set wins.
    pub node_keys: &'static [TopicDefault],
    /// If the key has no effect: what applies instead. The behaviour is that of the default.
    pub unused: Option<&'static str>,
    pub doc: &'static str,
}

/// A node key as the source of a topic's default.
#[derive(Clone, Copy, Debug)]
pub struct TopicDefault {
    pub name: &'static str,
    /// Its unit, in units of the topic key: for instance hours in milliseconds.
    pub unit: i64,
    /// Its values and its default, if they differ from the topic key's.
    pub own: Option<(Kind, Option<&'static str>)>,
}

/// A key of a node's configuration.
#[derive(Clone, Copy, Debug)]
pub struct NodeKey {
    pub name: &'static str,
    pub kind: Kind,
    /// `None` if the key is unset by default.
    pub default: Option<&'static str>,
    pub change: Change,
    /// If the key has no effect: what applies instead. Only for topics' defaults, because other
    /// such keys are in [`unused`].
    pub unused: Option<&'static str>,
    pub doc: &'static str,
}

/// The effect of altering a node key while brokers run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    /// The change is refused. Only the node's file can change it, at the next restart.
    Refused,
    /// The change has its effect at once.
    Live,
    /// The change is stored, because Kafka accepts it, but nodes use the value in their files.
    Stored,
}

/// The topic key with this name.
pub fn topic_key(name: &str) -> Option<&'static TopicKey> {
    TOPIC_KEYS.iter().chain(HIDDEN_TOPIC_KEYS).find(|key| key.name == name)
}

/// The keys of groups or of subscriptions. Topics and brokers have tables of other types.
pub fn resource_keys(resource: ResourceKind) -> &'static [ResourceKey] {
    match resource {
        ResourceKind::Group => GROUP_KEYS,
        ResourceKind::ClientMetrics => CLIENT_METRICS_KEYS,
        ResourceKind::Topic | ResourceKind::Broker => &[],
    }
}

fn resource_key(resource: ResourceKind, name: &str) -> Option<&'static ResourceKey> {
    resource_keys(resource).iter().find(|key| key.name == name)
}

/// Whether neither Kafka nor kraft has this key of brokers. Kafka stores such keys for its plugins.
pub fn is_foreign(name: &str) -> bool {
    node_key(name).is_none() && unused::why(name).is_none() && name != MIN_ISR_OF_ONE_IS_CHOSEN
}

/// All keys with an effect on a node, the defaults of topics last.
pub fn node_keys() -> impl Iterator<Item = NodeKey> {
    NODE_KEYS.iter().copied().chain(TOPIC_KEYS.iter().flat_map(TopicKey::as_node_keys))
}

/// The node key with this name. `None` also for Kafka's keys without effect in kraft.
pub fn node_key(name: &str) -> Option<NodeKey> {
    // Each process of a local cluster looks up several hundred keys before it starts.
    static BY_NAME: LazyLock<BTreeMap<&str, NodeKey>> =
        LazyLock::new(|| node_keys().map(|key| (key.name, key)).collect_by_insert());
    BY_NAME.get(name).copied()
}

/// A key for one listener, `listener.name.NAME.KEY`, as its name in lower case and the key (KIP-103). The name
/// of a mechanism can come between them.
pub fn listener_key(name: &str) -> Option<(&str, &str)> {
    let rest = name.strip_prefix("listener.name.")?;
    // A listener's name can contain dots, too.
    let dots = rest.match_indices('.').map(|(at, _)| (&rest[..at], &rest[at + 1..]));
    let is_key = |(_, key): &(&str, &str)| {
        ["ssl.", "sasl.", "connections.max.reauth.ms"].iter().any(|of| key.starts_with(of))
    };
    let (listener, key) = dots.into_iter().find(is_key)?;
    let mut mechanisms = [".plain", ".scram-sha-256", ".scram-sha-512", ".oauthbearer"].iter();
    let named = mechanisms.find_map(|mechanism| listener.strip_suffix(mechanism));
    Some((named.unwrap_or(listener), key))
}

/// A key without effect in kraft that Kafka can change while brokers run.
fn alterable(name: &str) -> Option<&'static unused::Alterable> {
    unused::ALTERABLE.iter().find(|key| key.name == name)
}

/// The broker key with the default for this topic key. Returns `name` itself if it is unknown.
pub fn broker_name(name: &str) -> &str {
    topic_key(name).and_then(TopicKey::broker_name).unwrap_or(name)
}

impl TopicKey {
    /// The node key with which operators change the default. Kafka reports its name as a synonym.
    pub fn broker_name(&self) -> Option<&'static str> {
        self.node_keys.first().map(|key| key.name)
    }

    fn as_node_keys(&'static self) -> impl Iterator<Item = NodeKey> {
        self.node_keys.iter().map(|default| {
            let (kind, value) = default.own.unwrap_or((self.kind, Some(self.default)));
            // Kafka reads the keys with larger units only from the file.
            let change = if default.unit == 1 { Change::Live } else { Change::Refused };
            let (unused, doc) = (self.unused, self.doc);
            NodeKey { name: default.name, kind, default: value, change, unused, doc }
        })
    }
}

/// Checks whether a resource of this kind can have this value.
///
/// # Errors
/// Kafka's error code, and a message with the valid values.
pub fn check(resource: ResourceKind, name: &str, value: &str) -> Result<(), Refusal> {
    checked(resource, name, value).map(drop)
}

/// The value as it is stored ([`Kind::normal`]).
///
/// # Errors
/// As [`check`].
pub fn checked(resource: ResourceKind, name: &str, value: &str) -> Result<String, Refusal> {
    let kind = match resource {
        ResourceKind::Topic => topic_kind(name)?,
        ResourceKind::Broker => broker_kind(name)?,
        ResourceKind::Group | ResourceKind::ClientMetrics => resource_kind(resource, name)?,
    };
    checked_as(kind, resource, name, value)
}

/// As [`checked`], for a controller with this value of [`LEGACY_CLIENTS`].
pub(super) fn checked_with(
    legacy_clients: bool,
    resource: ResourceKind,
    name: &str,
    value: &str,
) -> Result<String, Refusal> {
    let legacy = topic_keys::legacy_kind(name).filter(|_| resource == ResourceKind::Topic);
    match legacy {
        Some(kind) if legacy_clients => checked_as(kind, resource, name, value),
        Some(kind) if kind.check(value).is_ok() => {
            checked(resource, name, value).map_err(|refusal| {
                let cure =
                    format!("Kafka 3 accepts it, as do controllers with {LEGACY_CLIENTS}=true");
                Refusal::new(refusal.code, format!("{}. {cure}", refusal.message))
            })
        }
        _ => checked(resource, name, value),
    }
}

fn checked_as(
    kind: Kind,
    resource: ResourceKind,
    name: &str,
    value: &str,
) -> Result<String, Refusal> {
    // Kafka's error code depends on the resource.
    let code = match resource {
        ResourceKind::Broker => ErrorCode::InvalidRequest,
        ResourceKind::ClientMetrics if !kind.is_list() && value.trim().parse::<i32>().is_ok() => {
            ErrorCode::InvalidRequest
        }
        _ => ErrorCode::InvalidConfig,
    };
    if value.len() > MAX_CONFIG_VALUE {
        let message =
            format!("{name} has {} bytes; expected at most {MAX_CONFIG_VALUE}", value.len());
        return Err(Refusal::new(code, message));
    }
    let wrong = |expected: String| invalid::message(name, kind, value, &expected);
    kind.check(value).map_err(|expected| Refusal::new(code, wrong(expected)))?;
    Ok(kind.normal(value))
}

/// Checks the values of a topic that depend on each other. `value` returns the one in force, unless that is the default.
///
/// # Errors
/// INVALID_CONFIG
pub(crate) fn check_together<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Result<(), Refusal> {
    let [min, max] = ["min.compaction.lag.ms", "max.compaction.lag.ms"];
    let number = |name| value(name)?.trim().parse::<i64>().ok();
    match (number(min), number(max)) {
        (Some(least), Some(most)) if least > most => {
            let message = format!("conflict topic config setting {min} ({least}) > {max} ({most})");
            Err(Refusal::new(ErrorCode::InvalidConfig, message))
        }
        _ => Ok(()),
    }
}

/// Kafka's default of a key whose value is a list. `None` for other keys, which cannot be appended
/// to or subtracted from.
pub fn list_default(resource: ResourceKind, name: &str) -> Option<&'static str> {
    let (kind, default) = match resource {
        ResourceKind::Topic => topic_key(name).map(|key| (key.kind, key.default))?,
        ResourceKind::Broker => match node_key(name) {
            Some(key) => (key.kind, key.default.unwrap_or_default()),
            None => (alterable(name)?.kind, ""),
        },
        ResourceKind::Group | ResourceKind::ClientMetrics => {
            resource_key(resource, name).map(|key| (key.kind, key.default))?
        }
    };
    kind.is_list().then_some(default)
}

/// If this value has no effect: what applies instead. `None` if it has its effect.
pub fn without_effect(resource: ResourceKind, name: &str, value: &str) -> Option<&'static str> {
    let (unused, default) = match resource {
        ResourceKind::Topic => {
            let key = topic_key(name).or_else(|| removed_topic_key(name))?;
            (key.unused, Some(key.default))
        }
        ResourceKind::Broker => match node_key(name) {
            Some(key) if key.change == Change::Stored => {
                (Some("nodes use the value in their files"), None)
            }
            Some(key) => (key.unused, key.default),
            None if is_foreign(name) => (Some("neither Kafka nor kraft has such a key"), None),
            None => (unused::why(name), None),
        },
        ResourceKind::Group | ResourceKind::ClientMetrics => {
            (resource_key(resource, name)?.unused, None)
        }
    };
    // For such a key kraft behaves as with the default, so only other values have no effect.
    unused.filter(|_| default != Some(value.trim()))
}

fn topic_kind(name: &str) -> Result<Kind, Refusal> {
    topic_key(name).map(|key| key.kind).ok_or_else(|| {
        let nearest = nearest(name, TOPIC_KEYS.iter().map(|key| key.name));
        let message = format!("Unknown topic config name: {name}{}", did_you_mean(nearest));
        Refusal::new(ErrorCode::InvalidConfig, message)
    })
}

fn resource_kind(resource: ResourceKind, name: &str) -> Result<Kind, Refusal> {
    resource_key(resource, name).map(|key| key.kind).ok_or_else(|| {
        let (what, code) = match resource {
            ResourceKind::Group => ("group", ErrorCode::InvalidConfig),
            _ => ("client metrics", ErrorCode::InvalidRequest),
        };
        let nearest = nearest(name, resource_keys(resource).iter().map(|key| key.name));
        Refusal::new(code, format!("Unknown {what} config name: {name}{}", did_you_mean(nearest)))
    })
}

fn broker_kind(name: &str) -> Result<Kind, Refusal> {
    let known = match node_key(name) {
        Some(key) if key.change != Change::Refused => return Ok(key.kind),
        known => known,
    };
    if let Some(key) = alterable(name) {
        return Ok(key.kind);
    }
    let message = match (known, unused::why(name)) {
        (Some(_), _) => {
            format!("{name} can be changed only in the node's file, and needs a restart")
        }
        (None, Some(why)) => format!("{name} has no effect in kraft: {why}"),
        (None, None) if is_foreign(name) => return Ok(Kind::Secret),
        (None, None) => format!("Unknown broker config name: {name}"),
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}

/// The name that is most similar to `word`, if it is similar enough.
pub fn nearest(word: &str, names: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    // If more than a third of the letters differ, it is no typing error.
    let length = word.chars().count();
    let furthest = (length / 3).clamp(1, 6);
    // Comparing takes as long as both lengths multiplied, and the word may be a long one.
    let similar = names.filter(|name| name.len().abs_diff(length) <= furthest);
    let distances = similar.map(|name| (strsim::levenshtein(word, name), name));
    distances.filter(|&(distance, _)| distance <= furthest).min().map(|(_, name)| name)
}

/// The end of an error message about an unknown key.
pub fn did_you_mean(nearest: Option<&str>) -> String {
    nearest.map(|name| format!("; did you mean '{name}'?")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The texts are those of Kafka 4.3.1.
    #[test]
    fn an_invalid_value_is_refused_in_kafkas_words() {
        for (name, value, shown, why) in [
            ("cleanup.policy", "soon", "soon", "String must be one of: compact, delete"),
            ("compression.gzip.level", "99", "99", "Value must be between 1 and 9 or equal to -1"),
            ("compression.lz4.level", "99", "99", "Value must be no more than 17"),
            ("delete.retention.ms", "-07", "-7", "Value must be at least 0"),
            (
                "message.timestamp.type",
                "soon",
                "soon",
                "String must be one of: CreateTime, LogAppendTime",
            ),
            ("min.cleanable.dirty.ratio", "soon", "soon", "Not a number of type DOUBLE"),
            ("min.cleanable.dirty.ratio", "99", "99.0", "Value must be no more than 1"),
            ("preallocate", "soon", "soon", "Expected value to be either true or false"),
            ("retention.ms", "soon", "soon", "Not a number of type LONG"),
            ("segment.bytes", "99999999999", "99999999999", "Not a number of type INT"),
        ] {
            let refusal = checked(ResourceKind::Topic, name, value).expect_err(name);
            assert_eq!(
                refusal.message,
                format!("Invalid value {shown} for configuration {name}: {why}")
            );
        }
    }

    #[test]
    fn every_key_has_one_row_and_a_valid_default() {
        let mut names = BTreeSet::new();
        for key in node_keys() {
            assert!(names.insert(key.name), "{} has two rows", key.name);
            assert_eq!(key.default.map_or(Ok(()), |it| key.kind.check(it)), Ok(()), "{}", key.name);
        }
        let mut names = BTreeSet::new();
        for key in TOPIC_KEYS {
            assert!(names.insert(key.name), "{} has two rows", key.name);
            assert_eq!(key.kind.check(key.default), Ok(()), "{}", key.name);
        }
    }

    #[test]
    fn values_without_effect_are_recognised() {
        let topic = |name, value| without_effect(ResourceKind::Topic, name, value).is_some();
        assert!(topic("preallocate", "true") && !topic("preallocate", "false"));
        assert!(!topic("retention.ms", "1") && !topic("nothing", "1"));
        let broker = |name, value| without_effect(ResourceKind::Broker, name, value).is_some();
        assert!(broker("background.threads", "10") && broker("num.io.threads", "8"));
        assert!(broker("log.preallocate", "true") && !broker("log.retention.ms", "1"));
    }

    #[test]
    fn a_key_for_one_listener_has_its_name() {
        let key = "listener.name.in.side.ssl.client.auth";
        assert_eq!(listener_key(key), Some(("in.side", "ssl.client.auth")));
        assert_eq!(listener_key("listener.name.inside.max.connections"), None);
        assert_eq!(listener_key("ssl.client.auth"), None);
        let key = "listener.name.inside.scram-sha-256.sasl.jaas.config";
        assert_eq!(listener_key(key), Some(("inside", "sasl.jaas.config")));
    }

    #[test]
    fn a_typing_error_finds_its_key_and_another_word_does_not() {
        let nearest = |word| nearest(word, node_keys().map(|key| key.name));
        assert_eq!(nearest("nodeid"), Some("node.id"));
        assert_eq!(nearest("log.dirz"), Some("log.dir"));
        assert_eq!(nearest("zookeeper.connect"), None);
    }
}
