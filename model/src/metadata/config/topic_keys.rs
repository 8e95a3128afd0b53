//! The keys of a topic's configuration (Kafka's `TopicConfig`), by name.

use super::{Kind, MIN_INSYNC_REPLICAS, TopicDefault, TopicKey, UNCLEAN_LEADER_ELECTION};

const ANY: i64 = i64::MAX;
const INT: i64 = i32::MAX as i64;
const MINUTE_MS: i64 = 60 * 1000;
const HOUR_MS: i64 = 60 * MINUTE_MS;

/// A node key with the same values and default as the topic key.
const fn from(name: &'static str) -> TopicDefault {
    TopicDefault { name, unit: 1, own: None }
}

/// A node key that is unset by default, because a key with a larger unit has the default.
const fn unset(name: &'static str, unit: i64, kind: Kind) -> TopicDefault {
    TopicDefault { name, unit, own: Some((kind, None)) }
}

const fn coarse(name: &'static str, kind: Kind, default: &'static str) -> TopicDefault {
    TopicDefault { name, unit: HOUR_MS, own: Some((kind, Some(default))) }
}

const fn key(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    node_keys: &'static [TopicDefault],
    doc: &'static str,
) -> TopicKey {
    TopicKey { name, kind, default, node_keys, unused: None, doc }
}

/// A key without effect in kraft, and what applies instead.
const fn unused(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    node_keys: &'static [TopicDefault],
    why: &'static str,
) -> TopicKey {
    TopicKey { name, kind, default, node_keys, unused: Some(why), doc: why }
}

const COMPRESSIONS: &[&str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];
const TIMESTAMP_TYPES: &[&str] = &["CreateTime", "LogAppendTime"];
const POLICIES: &[&str] = &["compact", "delete"];

const ONE_FORMAT: &str = "records are always stored and sent in the format of Kafka 0.11 and later";
const NO_TIERS: &str = "there is no tiered storage";

/// The keys that are described only where they are set.
pub const HIDDEN_TOPIC_KEYS: &[TopicKey] =
    &[INTERNAL_SEGMENT_BYTES, MIRROR_SOURCE, KEY_VALIDATION, VALUE_VALIDATION];

/// The keys that Kafka 4 has removed (KIP-724, KIP-937). Only `legacy.clients.enable` lets clients
/// set them, but a stored value keeps its effect without it.
#[rustfmt::skip]
pub const REMOVED_TOPIC_KEYS: &[TopicKey] = &[
    unused("message.downconversion.enable", Kind::Bool, "true", &[], ONE_FORMAT),
    unused("message.format.version", Kind::Text, "3.0-IV1", &[], ONE_FORMAT),
    TIMESTAMP_DIFFERENCE,
];

#[rustfmt::skip]
pub const TIMESTAMP_DIFFERENCE: TopicKey = key("message.timestamp.difference.max.ms", Kind::Long(0, ANY), "9223372036854775807", &[],
    "Replaces message.timestamp.before.max.ms and message.timestamp.after.max.ms, where these have their defaults or no limit.");

/// The values of a key in Kafka 3, if Kafka 4 has none or fewer (KIP-1030).
pub(super) fn legacy_kind(name: &str) -> Option<Kind> {
    match name {
        "segment.bytes" => Some(Kind::Int(14, INT)),
        _ => removed_topic_key(name).map(|key| key.kind),
    }
}

/// The key of [`REMOVED_TOPIC_KEYS`] with this name.
pub fn removed_topic_key(name: &str) -> Option<&'static TopicKey> {
    REMOVED_TOPIC_KEYS.iter().find(|key| key.name == name)
}

#[rustfmt::skip]
pub const KEY_VALIDATION: TopicKey = key("confluent.key.schema.validation", Kind::Bool, "false", &[],
    "Refuses records whose key does not fit a schema of the cluster's registry.");
#[rustfmt::skip]
pub const VALUE_VALIDATION: TopicKey = key("confluent.value.schema.validation", Kind::Bool, "false", &[],
    "Refuses records whose value does not fit a schema of the cluster's registry.");

/// M1
#[rustfmt::skip]
pub const MIRROR_SOURCE: TopicKey = key("mirror.source", Kind::Text, "", &[],
    "Set while 'kraft fixture load' fills a new topic. Producers are refused, and retention and compaction wait.");

/// Kafka describes this key only where it is set.
#[rustfmt::skip]
pub const INTERNAL_SEGMENT_BYTES: TopicKey = key("internal.segment.bytes", Kind::Int(1, INT), "", &[],
    "Replaces segment.bytes, and may be less than 1 MiB. For tests.");

#[rustfmt::skip]
pub const TOPIC_KEYS: &[TopicKey] = &[
    key("cleanup.policy", Kind::ListOf(POLICIES), "delete", &[from("log.cleanup.policy")],
        "'delete' deletes old segments by age and size. 'compact' keeps the newest record of each key, and requires a key in every record. Both can be combined."),
    key("compression.gzip.level", Kind::IntOrNone(1, 9), "-1", &[from("compression.gzip.level")],
        "How much a leader compresses with gzip, if compression.type requires it. -1: the codec's default."),
    unused("compression.lz4.level", Kind::Int(1, 17), "9", &[from("compression.lz4.level")], "lz4 has one level"),
    key("compression.type", Kind::OneOf(COMPRESSIONS), "producer", &[from("compression.type")],
        "How records are stored. 'producer': as their producer has compressed them. With another value the leader compresses them again if necessary."),
    key("compression.zstd.level", Kind::Int(-131_072, 22), "3", &[from("compression.zstd.level")],
        "How much a leader compresses with zstd, if compression.type requires it. Levels above 19 act like 19."),
    key("delete.retention.ms", Kind::Long(0, ANY), "86400000", &[from("log.cleaner.delete.retention.ms")],
        "How long compaction keeps a record without a value, which deletes its key, after it has first met it."),
    unused("file.delete.delay.ms", Kind::Long(0, ANY), "60000", &[from("log.segment.delete.delay.ms")],
        "the files of a deleted segment are removed within seconds"),
    key("flush.messages", Kind::Long(1, ANY), "9223372036854775807", &[from("log.flush.interval.messages")],
        "With any lower value, records are synced before they are acknowledged, also with log.flush=page-cache."),
    key("flush.ms", Kind::Long(0, ANY), "9223372036854775807", &[unset("log.flush.interval.ms", 1, Kind::Long(0, ANY))],
        "With any lower value, records are synced before they are acknowledged, also with log.flush=page-cache."),
    key("follower.replication.throttled.replicas", Kind::Throttles, "", &[],
        "The replicas whose brokers limit how fast they fetch, until they are in the ISR: partition:broker, comma-separated, or *."),
    key("index.interval.bytes", Kind::Int(0, INT), "4096", &[from("log.index.interval.bytes")],
        "The bytes of log between two entries of the offset index. Larger values than 65536 act like 65536."),
    key("leader.replication.throttled.replicas", Kind::Throttles, "", &[],
        "The replicas whose brokers limit, as leaders, how fast they send to followers outside the ISR: partition:broker, comma-separated, or *."),
    unused("local.retention.bytes", Kind::Long(-2, ANY), "-2", &[from("log.local.retention.bytes")], NO_TIERS),
    unused("local.retention.ms", Kind::Long(-2, ANY), "-2", &[from("log.local.retention.ms")], NO_TIERS),
    key("max.compaction.lag.ms", Kind::Long(1, ANY), "9223372036854775807", &[from("log.cleaner.max.compaction.lag.ms")],
        "The age of a record after which its log is compacted, however little there is to compact."),
    key("max.message.bytes", Kind::Int(0, INT), "1048588", &[from("message.max.bytes")],
        "The size of the largest record batch in bytes, after compression."),
    key("message.timestamp.after.max.ms", Kind::Long(0, ANY), "3600000", &[from("log.message.timestamp.after.max.ms")],
        "The most that a record's timestamp can be ahead of the broker's clock."),
    key("message.timestamp.before.max.ms", Kind::Long(0, ANY), "9223372036854775807", &[from("log.message.timestamp.before.max.ms")],
        "The most that a record's timestamp can be behind the broker's clock."),
    key("message.timestamp.type", Kind::OneOf(TIMESTAMP_TYPES), "CreateTime", &[from("log.message.timestamp.type")],
        "Whether the timestamp of a record is from its producer, or the time of the append."),
    key("min.cleanable.dirty.ratio", Kind::Double(0.0, 1.0), "0.5", &[from("log.cleaner.min.cleanable.ratio")],
        "The part of a log that must be new since the last compaction before it is compacted again."),
    key("min.compaction.lag.ms", Kind::Long(0, ANY), "0", &[from("log.cleaner.min.compaction.lag.ms")],
        "The age that a record must have before compaction can remove it."),
    key(MIN_INSYNC_REPLICAS, Kind::Int(1, INT), "1", &[from(MIN_INSYNC_REPLICAS)],
        "The smallest ISR with which the leader accepts records with acks=all. If neither the cluster nor the controllers' files set it, a new topic with 3 replicas or more gets 2."),
    unused("preallocate", Kind::Bool, "false", &[from("log.preallocate")], "files grow as they are written"),
    unused("remote.log.copy.disable", Kind::Bool, "false", &[], NO_TIERS),
    unused("remote.log.delete.on.disable", Kind::Bool, "false", &[], NO_TIERS),
    // Kafka also refuses "true" if the brokers have no remote storage.
    unused("remote.storage.enable", Kind::Off, "false", &[], NO_TIERS),
    key("retention.bytes", Kind::Long(i64::MIN, ANY), "-1", &[from("log.retention.bytes")],
        "The size of a partition in bytes above which its oldest segments are deleted. -1: no limit."),
    // Topics can have 0, but not the default of a node, which would delete almost everything.
    key("retention.ms", Kind::Long(-1, ANY), "604800000",
        &[unset("log.retention.ms", 1, Kind::LongOrNone(1)),
          unset("log.retention.minutes", MINUTE_MS, Kind::IntOrNone(1, INT)),
          coarse("log.retention.hours", Kind::IntOrNone(1, INT), "168")],
        "The age after which a segment is deleted. -1: never."),
    key("segment.bytes", Kind::Int(1_048_576, INT), "1073741824", &[from("log.segment.bytes")],
        "The size in bytes at which the next segment begins."),
    unused("segment.index.bytes", Kind::Int(4, INT), "10485760", &[from("log.index.size.max.bytes")],
        "an index is as large as its segment needs"),
    unused("segment.jitter.ms", Kind::Long(0, ANY), "0",
        &[unset("log.roll.jitter.ms", 1, Kind::Long(0, ANY)), coarse("log.roll.jitter.hours", Kind::Int(0, INT), "0")],
        "segments end exactly after segment.ms"),
    key("segment.ms", Kind::Long(1, ANY), "604800000",
        &[unset("log.roll.ms", 1, Kind::Long(1, ANY)), coarse("log.roll.hours", Kind::Int(1, INT), "168")],
        "The age after which the next segment begins, even if this one is not full. Ignored while a log has 10,000 segments."),
    key(UNCLEAN_LEADER_ELECTION, Kind::Bool, "false", &[from(UNCLEAN_LEADER_ELECTION)],
        "Whether a replica outside the ISR can become the leader if no other can. This can lose records."),
];
