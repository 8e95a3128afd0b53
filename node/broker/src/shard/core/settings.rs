//! A topic's configuration, as a replica's shell needs it.

use std::collections::BTreeSet;

use kraft_base::limits::INDEX_INTERVAL;
use kraft_config::NodeConfig;
use kraft_config::effective::Effective;
use kraft_model::NodeId;
use kraft_model::cleaner::CleaningPolicy;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::Image;
use kraft_model::metadata::config::{
    INTERNAL_SEGMENT_BYTES, MIRROR_SOURCE, UNCLEAN_LEADER_ELECTION,
};
use kraft_storage::LogConfig;

/// The part of a topic's configuration that a replica's shell needs. Shared by the topic's
/// partitions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Settings {
    pub log: LogConfig,
    pub max_message_bytes: usize,
    pub log_append_time: bool,
    /// `unclean.leader.election.enable`: the user prefers availability to records.
    pub unclean: bool,
    /// `None` if the topic is not compacted.
    pub cleaning: Option<CleaningPolicy>,
    pub leader_throttled: Throttled,
    pub follower_throttled: Throttled,
    /// M1
    pub is_mirror: bool,
}

impl Settings {
    /// The effective configuration of a topic, as in DescribeConfigs: the topic's own value,
    /// otherwise that of this broker, of the cluster, or of the node's file. Values that the
    /// controller uses too, such as `min.insync.replicas`, are in the view.
    pub(crate) fn of(topic: &str, image: &Image, config: &NodeConfig) -> Settings {
        let effective = Effective { image, config };
        let flushes_before_ack = effective.flushes_before_ack(topic);
        let mut settings =
            Settings::read(flushes_before_ack, |name| effective.topic_value(topic, name));
        settings.log.notes_syncs = config.faults.is_some();
        settings
    }

    /// Reads the settings. `text` returns the value of a key.
    fn read(flushes_before_ack: bool, text: impl Fn(&'static str) -> String) -> Settings {
        let number = |name, default: i64| text(name).parse::<i64>().unwrap_or(default);
        let standard = LogConfig::default();
        let is_mirror = !text(MIRROR_SOURCE.name).is_empty();
        // Without a policy a log keeps all records.
        let policy = if is_mirror { String::new() } else { text("cleanup.policy") };
        let deletes = policy.contains("delete");
        let cleaning = CleaningPolicy {
            min_dirty_ratio: (text("min.cleanable.dirty.ratio").parse().unwrap_or(0.5) * 1e6)
                as u32,
            min_lag_ms: number("min.compaction.lag.ms", 0),
            max_lag_ms: number("max.compaction.lag.ms", i64::MAX),
            delete_retention_ms: number("delete.retention.ms", 86_400_000),
        };
        let cleaning = Some(cleaning).filter(|_| policy.contains("compact"));
        // Only full segments are compacted.
        let longest = cleaning.map_or(i64::MAX, |cleaning| cleaning.max_lag_ms);
        let segment_bytes = number("segment.bytes", standard.segment_bytes as i64);
        let forever = |kept: i64| if deletes { kept } else { -1 };
        Settings {
            log: LogConfig {
                segment_bytes: number(INTERNAL_SEGMENT_BYTES.name, segment_bytes) as u64,
                segment_ms: number("segment.ms", standard.segment_ms).min(longest),
                index_interval_bytes: number("index.interval.bytes", 4096).min(INDEX_INTERVAL)
                    as u32,
                retention_ms: forever(number("retention.ms", standard.retention_ms)),
                retention_bytes: forever(number("retention.bytes", standard.retention_bytes)),
                timestamp_after_max_ms: number(
                    "message.timestamp.after.max.ms",
                    standard.timestamp_after_max_ms,
                ),
                flushes_before_ack,
                notes_syncs: false,
            },
            max_message_bytes: number("max.message.bytes", 1_048_588).max(0) as usize,
            log_append_time: text("message.timestamp.type") == "LogAppendTime",
            unclean: text(UNCLEAN_LEADER_ELECTION).trim().eq_ignore_ascii_case("true"),
            is_mirror,
            cleaning,
            leader_throttled: Throttled::read(&text("leader.replication.throttled.replicas")),
            follower_throttled: Throttled::read(&text("follower.replication.throttled.replicas")),
        }
    }
}

/// The replicas of a topic that are throttled: a value of `*.replication.throttled.replicas`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Throttled {
    All,
    /// Partitions, each with a broker.
    Only(BTreeSet<(i32, NodeId)>),
}

impl Throttled {
    pub(crate) fn read(value: &str) -> Throttled {
        let replica = |text: &str| {
            let (partition, broker) = text.split_once(':')?;
            Some((partition.trim().parse().ok()?, NodeId(broker.trim().parse().ok()?)))
        };
        match value.trim().trim_matches(',') {
            "*" => Throttled::All,
            list => Throttled::Only(list.split(',').filter_map(replica).collect_by_insert()),
        }
    }

    pub(crate) fn contains(&self, partition: i32, broker: NodeId) -> bool {
        match self {
            Throttled::All => true,
            Throttled::Only(replicas) => replicas.contains(&(partition, broker)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Arc;

    use kraft_model::metadata::ResourceKind;
    use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, REMOVED_TOPIC_KEYS, TOPIC_KEYS};

    use kraft_model::NodeId;

    use super::*;
    use kraft_config::TopicRules;

    fn with(image: &mut Image, kind: ResourceKind, resource: &str, key: &str, value: &str) {
        let set = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        image.configs.insert((kind, resource.to_owned()), Arc::new(set));
    }

    #[test]
    fn the_value_of_a_topic_overrides_those_of_the_broker_the_cluster_and_the_node() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let given = [("log.retention.hours", "1"), ("log.segment.bytes", "2000000")];
        let config = NodeConfig::on_loopback(NodeId(1), home.path(), &given);
        let config = config.expect("the test's configuration is right");
        let mut image = Image::default();
        let kept = |image: &Image| Settings::of("t", image, &config).log.retention_ms;
        assert_eq!(kept(&image), 3_600_000);
        assert_eq!(Settings::of("t", &image, &config).log.segment_bytes, 2_000_000);
        with(&mut image, ResourceKind::Broker, "", "log.retention.ms", "40");
        assert_eq!(kept(&image), 40);
        with(&mut image, ResourceKind::Broker, "2", "log.retention.ms", "50");
        assert_eq!(kept(&image), 40, "another broker's");
        with(&mut image, ResourceKind::Broker, "1", "log.retention.ms", "60");
        assert_eq!(kept(&image), 60);
        with(&mut image, ResourceKind::Topic, "t", "retention.ms", "70");
        assert_eq!(kept(&image), 70);
    }

    #[test]
    fn under_page_cache_a_topic_is_flushed_if_a_key_asks_for_it_or_it_gives_out_ids() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let flushes = |topic, image: &Image, given: &[(&str, &str)]| {
            let config =
                NodeConfig::on_loopback(NodeId(1), home.path(), given).expect("it is valid");
            Settings::of(topic, image, &config).log.flushes_before_ack
        };
        let (mut image, page_cache) = (Image::default(), ("log.flush", "page-cache"));
        assert!(flushes("t", &image, &[]), "by default");
        assert!(!flushes("t", &image, &[page_cache]));
        assert!(flushes("_schemas", &image, &[page_cache]));
        assert!(flushes("__transaction_state", &image, &[page_cache]));
        assert!(flushes("t", &image, &[page_cache, ("log.flush.interval.messages", "1")]));
        assert!(flushes("t", &image, &[page_cache, ("log.flush.interval.ms", "1000")]));
        with(&mut image, ResourceKind::Topic, "t", "flush.messages", "1");
        assert!(flushes("t", &image, &[page_cache]) && !flushes("u", &image, &[page_cache]));
    }

    /// Each key of a topic is read here or by the controller, or is documented as without effect.
    #[test]
    fn every_topic_key_is_read_or_has_no_effect() {
        let asked = RefCell::new(BTreeSet::from([MIN_INSYNC_REPLICAS]));
        asked.borrow_mut().extend(kraft_config::effective::FLUSH_INTERVALS);
        let ask = |name| {
            asked.borrow_mut().insert(name);
            String::new()
        };
        Settings::read(false, ask);
        TopicRules::read(ask);
        let used = TOPIC_KEYS
            .iter()
            .chain(REMOVED_TOPIC_KEYS)
            .filter(|key| key.unused.is_none())
            .map(|key| key.name);
        assert_eq!(
            asked.into_inner(),
            used.chain(kraft_model::metadata::config::HIDDEN_TOPIC_KEYS.iter().map(|key| key.name))
                .collect()
        );
    }

    #[test]
    fn no_configuration_leaves_a_segment_without_an_index() {
        let settings = Settings::read(false, |_| i32::MAX.to_string());
        assert_eq!(i64::from(settings.log.index_interval_bytes), INDEX_INTERVAL);
    }

    #[test]
    fn a_log_without_a_policy_keeps_everything() {
        let kept = |policy: &'static str| {
            let text = |name| match name {
                "cleanup.policy" => policy.to_owned(),
                "mirror.source" => String::new(),
                _ => "1000".to_owned(),
            };
            Settings::read(false, text).log.retention_ms
        };
        assert_eq!(["delete", "compact,delete", "compact", ""].map(kept), [1000, 1000, -1, -1]);
    }

    #[test]
    fn throttled_replicas_are_all_or_those_in_a_list() {
        let (one, two) = (NodeId(1), NodeId(2));
        let list = Throttled::read("0:1, 3:2");
        assert!(list.contains(0, one) && list.contains(3, two) && !list.contains(0, two));
        assert!(Throttled::read("*").contains(7, two) && !Throttled::read("").contains(0, one));
    }
}
