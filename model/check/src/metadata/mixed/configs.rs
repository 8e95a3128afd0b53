//! Each way in which a value can change: it is set, deleted, edited or left out, for a topic or for the cluster.

use kraft_model::metadata::ResourceKind::{Broker, ClientMetrics, Group, Topic};
use kraft_model::metadata::config::{
    CONSUMER_SESSION_TIMEOUT, MIN_INSYNC_REPLICAS, MIRROR_SOURCE, UNCLEAN_LEADER_ELECTION,
};
use kraft_model::metadata::{ConfigChange, ConfigOp, Request, ResourceKind};

use super::forms::lists;
use super::{LOOSE, PLAIN, STRICT};
use crate::metadata::of_operators::change;

pub(super) fn set(kind: ResourceKind, resource: &str, key: &str, value: &str) -> ConfigChange {
    change(kind, resource, key, ConfigOp::Set(value.into()))
}

fn replacing(change: ConfigChange) -> ConfigChange {
    ConfigChange { replace: true, ..change }
}

fn and(mut change: ConfigChange, key: &str, value: &str) -> ConfigChange {
    change.ops.push((key.into(), ConfigOp::Set(value.into())));
    change
}

fn requests(changes: Vec<ConfigChange>, neighbour: ConfigChange) -> Vec<Request> {
    let all = lists(changes, neighbour, set(Topic, "unknown", MIN_INSYNC_REPLICAS, "1"));
    all.into_iter().map(|changes| Request::AlterConfigs { changes, validate_only: false }).collect()
}

/// These changes decide about ELRs and elections (P5, P6).
pub(super) fn policies() -> Vec<Request> {
    let mut changes = vec![set(Broker, "1", MIN_INSYNC_REPLICAS, "1")];
    for (kind, name) in [(Topic, STRICT), (Broker, "")] {
        let min_isr = |value| set(kind, name, MIN_INSYNC_REPLICAS, value);
        changes.extend(["1", "2", "4"].map(min_isr));
        changes.extend([
            change(kind, name, MIN_INSYNC_REPLICAS, ConfigOp::Delete),
            replacing(ConfigChange { ops: Vec::new(), ..min_isr("") }),
            replacing(and(min_isr("1"), UNCLEAN_LEADER_ELECTION, "true")),
            and(min_isr("1"), UNCLEAN_LEADER_ELECTION, "maybe"),
            set(kind, name, UNCLEAN_LEADER_ELECTION, "true"),
        ]);
    }
    changes.push(set(Topic, PLAIN, MIN_INSYNC_REPLICAS, " 1"));
    requests(changes, set(Topic, LOOSE, MIN_INSYNC_REPLICAS, "1"))
}

/// Each kind of resource gets values. Three of them have the same name.
pub(super) fn first_values() -> Vec<ConfigChange> {
    let lag = set(Topic, "a.b", "min.compaction.lag.ms", "7");
    vec![
        and(and(lag, "max.compaction.lag.ms", "8"), "cleanup.policy", "compact"),
        set(Broker, "", "log.cleaner.max.compaction.lag.ms", "5"),
        set(Broker, "1", "log.retention.ms", "3"),
        set(Group, "a.b", CONSUMER_SESSION_TIMEOUT, "50000"),
        set(ClientMetrics, "a.b", "metrics", "a,ab,c"),
    ]
}

/// These changes meet the values of [`first_values`], and the key of a mirror topic (M1).
pub(super) fn edits() -> Vec<Request> {
    let mut changes = Vec::new();
    for (kind, name, key, value) in [
        (Topic, "a.b", "min.compaction.lag.ms", "6"),
        (Topic, "a.b", "max.compaction.lag.ms", "6"),
        (Topic, "a.b", "cleanup.policy", "delete"),
        (Topic, "mirror", "retention.ms", "1"),
        (Topic, "mirror", MIRROR_SOURCE.name, "here"),
        (Broker, "", "log.retention.ms", "4"),
        (Broker, "1", "log.retention.ms", "4"),
        (Group, "a.b", CONSUMER_SESSION_TIMEOUT, "51000"),
    ] {
        let new = set(kind, name, key, value);
        changes.extend([replacing(new.clone()), new, change(kind, name, key, ConfigOp::Delete)]);
    }
    for edit in [ConfigOp::Append, ConfigOp::Subtract] {
        for items in ["delete", "compact", "wrong"] {
            changes.push(change(Topic, "a.b", "cleanup.policy", edit(items.into())));
        }
        changes.push(change(ClientMetrics, "a.b", "metrics", edit("d,a,d,c".into())));
    }
    changes.extend(["a.b", "mirror"].map(|name| set(Topic, name, MIRROR_SOURCE.name, "there")));
    changes.extend(first_values());
    requests(changes, set(Group, "mirror", CONSUMER_SESSION_TIMEOUT, "50000"))
}
