//! The keys of groups (KIP-848) and of subscriptions to clients' metrics (KIP-714).

use crate::ErrorCode;
use crate::metadata::Refusal;

use super::Kind;

const INT: i64 = i32::MAX as i64;

/// A key of a group or of a subscription.
#[derive(Clone, Copy, Debug)]
pub struct ResourceKey {
    pub name: &'static str,
    pub kind: Kind,
    pub default: &'static str,
    /// Kafka's defaults of the node keys `group.TYPE.min.REST` and `group.TYPE.max.REST`, which bound the key
    /// `TYPE.REST`. Such a key has its default from the node key `group.TYPE.REST`.
    pub bounds: Option<(i64, i64)>,
    /// If the key has no effect: what applies instead.
    pub unused: Option<&'static str>,
    pub doc: &'static str,
}

pub const CONSUMER_SESSION_TIMEOUT: &str = "consumer.session.timeout.ms";
pub const CONSUMER_HEARTBEAT_INTERVAL: &str = "consumer.heartbeat.interval.ms";

const fn unbounded(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    why: &'static str,
) -> ResourceKey {
    ResourceKey { name, kind, default, bounds: None, unused: Some(why), doc: why }
}

const fn bounded(
    name: &'static str,
    least: i64,
    default: &'static str,
    bounds: (i64, i64),
    why: &'static str,
) -> ResourceKey {
    ResourceKey { bounds: Some(bounds), ..unbounded(name, Kind::Int(least, INT), default, why) }
}

/// The text of such a key says what it does, and not what applies instead.
const fn used(key: ResourceKey) -> ResourceKey {
    ResourceKey { unused: None, ..key }
}

const SESSIONS: (i64, i64) = (45_000, 60_000);
const HEARTBEATS: (i64, i64) = (5_000, 15_000);
const ASSIGNMENTS: (i64, i64) = (0, 15_000);
const AT_ONCE: &str = "partitions are assigned at once";
const NO_TELEMETRY: &str =
    "brokers do not collect the metrics of clients, like a Kafka without a plugin for them";

#[rustfmt::skip]
pub const GROUP_KEYS: &[ResourceKey] = &[
    bounded("consumer.assignment.interval.ms", 0, "1000", ASSIGNMENTS, AT_ONCE),
    used(bounded(CONSUMER_HEARTBEAT_INTERVAL, 1, "5000", HEARTBEATS, "The time between two heartbeats of the group's members, in the consumer protocol.")),
    used(bounded(CONSUMER_SESSION_TIMEOUT, 1, "45000", SESSIONS, "The time without a heartbeat after which a member of the consumer protocol is removed.")),
    bounded("share.assignment.interval.ms", 0, "1000", ASSIGNMENTS, AT_ONCE),
    used(unbounded("share.auto.offset.reset", Kind::OffsetReset, "latest", "Where a share group begins in a partition: earliest, latest, or a time ago such as by_duration:PT1H.")),
    used(bounded("share.delivery.count.limit", 2, "5", (2, 10), "How often a share group delivers a record before it drops it.")),
    used(bounded("share.heartbeat.interval.ms", 1, "5000", HEARTBEATS, "The longest time between two heartbeats of a share group's members.")),
    used(unbounded("share.isolation.level", Kind::OneOf(&["read_committed", "read_uncommitted"]), "read_uncommitted", "Whether a share group gets records of open and aborted transactions.")),
    used(bounded("share.partition.max.record.locks", 100, "2000", (100, 4_000), "How many records of a partition a share group hands out, counted from its oldest unfinished one.")),
    used(bounded("share.record.lock.duration.ms", 100, "30000", (15_000, 60_000), "How long a member of a share group has a record before another one gets it.")),
    used(unbounded("share.renew.acknowledge.enable", Kind::Bool, "true", "Whether members of a share group may renew their locks.")),
    used(bounded("share.session.timeout.ms", 1, "45000", SESSIONS, "The time without a heartbeat after which a member of a share group is removed.")),
    bounded("streams.assignment.interval.ms", 0, "1000", ASSIGNMENTS, AT_ONCE),
    used(bounded("streams.heartbeat.interval.ms", 1, "5000", HEARTBEATS, "The longest time between two heartbeats of a streams group's members.")),
    bounded("streams.initial.rebalance.delay.ms", 0, "3000", (0, INT), AT_ONCE),
    used(bounded("streams.num.standby.replicas", 0, "0", (0, 2), "The copies of each task's state that other instances of a Kafka Streams application keep.")),
    used(bounded("streams.session.timeout.ms", 1, "45000", SESSIONS, "The time without a heartbeat after which a member of a streams group is removed.")),
];

#[rustfmt::skip]
pub const CLIENT_METRICS_KEYS: &[ResourceKey] = &[
    unbounded("interval.ms", Kind::Int(100, 3_600_000), "300000", NO_TELEMETRY),
    unbounded("match", Kind::ClientPatterns, "", NO_TELEMETRY),
    unbounded("metrics", Kind::List, "", NO_TELEMETRY),
];

impl ResourceKey {
    /// The node key with its default.
    pub fn node_name(&self) -> Option<String> {
        self.bounds.map(|_| format!("group.{}", self.name))
    }

    /// The node key with its `min` or `max`.
    pub fn bound_name(&self, which: &str) -> String {
        let (of, rest) = self.name.split_once('.').unwrap_or_default();
        format!("group.{of}.{which}.{}", rest.trim_start_matches("num."))
    }
}

/// Checks a group's values against the bounds in a node's configuration. `own` returns a value of the group, and
/// `of_node` one that the node's configuration sets.
///
/// # Errors
/// INVALID_CONFIG, with the node key that sets the bound.
pub fn check_group(
    own: impl Fn(&str) -> Option<i64>,
    of_node: impl Fn(&str) -> Option<i64>,
) -> Result<(), Refusal> {
    let refuse = |message| Err(Refusal::new(ErrorCode::InvalidConfig, message));
    for key in GROUP_KEYS {
        let (name, Some(value), Some((least, most))) = (key.name, own(key.name), key.bounds) else {
            continue;
        };
        let (min, max) = (key.bound_name("min"), key.bound_name("max"));
        let (least, most) = (of_node(&min).unwrap_or(least), of_node(&max).unwrap_or(most));
        if value < least {
            return refuse(format!("{name} must be at least {least}, the brokers' {min}"));
        } else if value > most {
            return refuse(format!("{name} must be at most {most}, the brokers' {max}"));
        }
    }
    let in_force = |name: &str| {
        let key = GROUP_KEYS.iter().find(|key| key.name == name)?;
        own(name).or_else(|| of_node(&key.node_name()?)).or_else(|| key.default.parse().ok())
    };
    for of in ["consumer", "share", "streams"] {
        let [session, heartbeat] =
            ["session.timeout.ms", "heartbeat.interval.ms"].map(|rest| format!("{of}.{rest}"));
        let is_set = own(&session).or(own(&heartbeat)).is_some();
        if is_set && in_force(&session) <= in_force(&heartbeat) {
            return refuse(format!("{session} must be above {heartbeat}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(own: &[(&str, i64)], of_node: &[(&str, i64)]) -> Result<(), String> {
        let find =
            |all: &[(&str, i64)], name: &str| all.iter().find(|it| it.0 == name).map(|it| it.1);
        check_group(|name| find(own, name), |name| find(of_node, name)).map_err(|it| it.message)
    }

    #[test]
    fn a_nodes_keys_bound_those_of_groups() {
        let (short, lower) =
            ([(CONSUMER_SESSION_TIMEOUT, 4_000)], "group.consumer.min.session.timeout.ms");
        assert!(check(&short, &[]).expect_err("below Kafka's bound").ends_with(lower));
        let refused = check(&short, &[(lower, 1_000)]).expect_err("below the heartbeat interval");
        assert!(refused.ends_with(CONSUMER_HEARTBEAT_INTERVAL));
        let heartbeat = ("group.consumer.heartbeat.interval.ms", 500);
        assert_eq!(check(&short, &[(lower, 1_000), heartbeat]), Ok(()));
        let refused = check(&[("streams.num.standby.replicas", 3)], &[]).expect_err("too many");
        assert!(refused.ends_with("group.streams.max.standby.replicas"));
    }
}
