//! A partition of a shard.

use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use kraft_base::limits::INDEX_INTERVAL;
use kraft_base::partitions::FetchItem;
use kraft_config::effective::Effective;
use kraft_config::{FlushPolicy, NodeConfig};
use kraft_model::cleaner::CleaningPolicy;
use kraft_model::log::Log;
use kraft_model::metadata::config::{
    INTERNAL_SEGMENT_BYTES, MIRROR_SOURCE, UNCLEAN_LEADER_ELECTION,
};
use kraft_model::metadata::{Image, Partition};
use kraft_model::replica::{Readable, Replica};
use kraft_model::trace::Track;
use kraft_model::{EpochEnd, ErrorCode, LeaderEpoch, NodeId, Offset, Shipped, TopicPartition};
use kraft_storage::{AbortedTransaction, LogConfig, Mark, PartitionLog, ReadPlan};

use super::throttle::Throttled;

/// A replica with its log and the data that its shell needs. A broker may have ten thousand of
/// them, so data that only some partitions need at a time is stored elsewhere.
pub(super) struct HostedReplica {
    pub replica: Replica<Shipped>,
    /// The replica in the trace, if there is one.
    pub track: Option<Track>,
    pub log: PartitionLog,
    pub topic: Arc<str>,
    pub settings: Arc<Settings>,
    /// The log directory that contains the partition's directory.
    pub directory: Arc<Path>,
    pub partition: Partition,
    pub is_offline: bool,
    /// The offset from which a follower has last got records, and how often that has happened.
    pub last_sent: (Offset, u8),
    /// When this replica last gave up its leadership because of a full disk.
    pub gave_way: Option<(LeaderEpoch, Instant)>,
}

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

/// The result of a consumer's fetch from one partition. `plan` reads the records.
pub(super) struct ClientRead {
    pub high_watermark: Offset,
    pub last_stable: Offset,
    /// Where the read ends.
    pub below: Offset,
    pub log_start: Offset,
    pub diverging: Option<EpochEnd>,
    pub plan: ReadPlan,
    pub aborted: Vec<AbortedTransaction>,
    /// The largest number of bytes that the plan reads, unless the first batch is larger.
    pub bytes: usize,
    /// The largest number of bytes that it reads in any case.
    pub at_most: usize,
}

impl HostedReplica {
    /// # Errors
    /// KAFKA_STORAGE_ERROR if the partition's disk failed.
    pub fn usable(&self) -> Result<(), ErrorCode> {
        if self.is_offline { Err(ErrorCode::KafkaStorageError) } else { Ok(()) }
    }

    pub fn start(&self) -> Offset {
        self.log.start()
    }

    pub fn end(&self) -> Offset {
        self.log.end()
    }

    /// The offsets for the checkpoints.
    pub fn mark(&mut self, id: TopicPartition) -> Mark {
        let high_watermark = self.replica.high_watermark();
        Mark::of(id, &self.topic, &self.directory, &mut self.log, high_watermark)
    }

    /// Whether this broker leads the partition, and `peer` has a replica too.
    pub fn leads_with(&self, peer: NodeId) -> bool {
        self.replica.is_leader() && self.partition.replicas.contains(&peer)
    }

    /// Plans a consumer's read of at most `room` bytes, below the high watermark (F2).
    pub fn client_read(&self, item: &FetchItem, room: usize) -> Result<ClientRead, ErrorCode> {
        self.usable()?;
        if item.from_leader_only && !self.replica.is_leader() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (readable, diverging) =
            self.replica.consumed(&self.log, item.leader_epoch, item.offset, item.last_epoch)?;
        let Readable { log_start, high_watermark, last_stable, .. } = readable;
        let is_empty = diverging.is_some() || room == 0 || item.only_check;
        let (aborted, below) = match item.committed_only {
            _ if is_empty => (Vec::new(), item.offset),
            true => self.aborted(item.offset, last_stable)?,
            false => (Vec::new(), high_watermark),
        };
        let max_bytes = item.max_bytes.min(room);
        let mut plan = self.read(item.offset, max_bytes, below)?;
        if item.committed_only && self.log.has_holes() {
            plan.refuse_transactions();
        }
        let bytes = plan.at_most().min(max_bytes);
        // At least one whole batch is read, however low the limit is.
        let at_most = plan.at_most().min(max_bytes.max(self.settings.max_message_bytes));
        Ok(ClientRead {
            high_watermark,
            last_stable,
            below,
            log_start,
            diverging,
            plan,
            aborted,
            bytes,
            at_most,
        })
    }

    /// T28: the aborted transactions from an offset on, and where a consumer has to stop.
    fn aborted(
        &self,
        from: Offset,
        last_stable: Offset,
    ) -> Result<(Vec<AbortedTransaction>, Offset), ErrorCode> {
        self.log.aborted_transactions(from, last_stable).map_err(|error| {
            tracing::warn!(topic = %self.topic, %from, %error, "cannot read aborted transactions");
            ErrorCode::KafkaStorageError
        })
    }

    /// D8: whether the records from `from` on go to followers for the first time. They check the checksums, and ask
    /// again if one is wrong.
    pub fn sends_new_records(&mut self, from: Offset) -> bool {
        let count = if self.last_sent.0 == from { self.last_sent.1.saturating_add(1) } else { 1 };
        self.last_sent = (from, count);
        from >= self.replica.high_watermark() && usize::from(count) < self.partition.replicas.len()
    }

    /// Plans a follower's read, up to the log's end.
    pub fn read(
        &self,
        from: Offset,
        max_bytes: usize,
        below: Offset,
    ) -> Result<ReadPlan, ErrorCode> {
        self.log.read(from, max_bytes, below).map_err(|error| {
            // Holes were reported when they were found.
            if !self.log.has_holes() {
                tracing::warn!(topic = %self.topic, %from, %error, "cannot read a log");
            }
            ErrorCode::KafkaStorageError
        })
    }
}

impl Settings {
    /// The effective configuration of a topic, as in DescribeConfigs: the topic's own value,
    /// otherwise that of this broker, of the cluster, or of the node's file. Values that the
    /// controller uses too, such as `min.insync.replicas`, are in the view.
    pub fn of(topic: &str, image: &Image, config: &NodeConfig) -> Settings {
        let effective = Effective { image, config };
        Settings::read(config.flush, |name| effective.topic_value(topic, name))
    }

    /// Reads the settings. `text` returns the value of a key.
    fn read(flush: FlushPolicy, text: impl Fn(&'static str) -> String) -> Settings {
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
                sync_on_open: flush == FlushPolicy::BeforeAck,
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

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::collections::{BTreeMap, BTreeSet};

    use kraft_model::metadata::ResourceKind;
    use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, TOPIC_KEYS};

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

    /// Each key of a topic is read here or by the controller, or is documented as without effect.
    #[test]
    fn every_topic_key_is_read_or_has_no_effect() {
        let asked = RefCell::new(BTreeSet::from([MIN_INSYNC_REPLICAS]));
        let ask = |name| {
            asked.borrow_mut().insert(name);
            String::new()
        };
        Settings::read(FlushPolicy::PageCache, ask);
        TopicRules::read(ask);
        let used = TOPIC_KEYS.iter().filter(|key| key.unused.is_none()).map(|key| key.name);
        assert_eq!(
            asked.into_inner(),
            used.chain([INTERNAL_SEGMENT_BYTES.name, MIRROR_SOURCE.name]).collect()
        );
    }

    #[test]
    fn no_configuration_leaves_a_segment_without_an_index() {
        let settings = Settings::read(FlushPolicy::PageCache, |_| i32::MAX.to_string());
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
            Settings::read(FlushPolicy::PageCache, text).log.retention_ms
        };
        assert_eq!(["delete", "compact,delete", "compact", ""].map(kept), [1000, 1000, -1, -1]);
    }
}
