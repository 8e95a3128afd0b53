//! The settings of consumer groups and of transactions, and of their topics.

use kraft_model::group::{GroupConfig, Membership, MigrationPolicy, OFFSETS_TOPIC};
use kraft_model::metadata::config::{GROUP_KEYS, node_key};
use kraft_model::share::Settings;
use kraft_model::transaction::{TRANSACTIONS_TOPIC, TransactionConfig};

use super::NodeConfig;
use super::reader::Reader;

const MINUTE_MS: i64 = 60_000;

/// Declares the kinds together with their list, which therefore lacks none.
macro_rules! kinds {
    ($($kind:ident),*) => {
        /// The kind of a coordinator.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        pub enum CoordinatorKind { $($kind),* }

        const KINDS: &[CoordinatorKind] = &[$(CoordinatorKind::$kind),*];
    };
}

kinds!(Group, Transaction);

impl CoordinatorKind {
    /// Whether a topic has the records of coordinators.
    pub fn is_internal(topic: &str) -> bool {
        KINDS.iter().any(|kind| kind.topic() == topic)
    }

    /// The internal topic with its records.
    pub fn topic(self) -> &'static str {
        match self {
            CoordinatorKind::Group => OFFSETS_TOPIC,
            CoordinatorKind::Transaction => TRANSACTIONS_TOPIC,
        }
    }

    /// The clients that wait while the topic cannot be created, and the setting that may help.
    pub fn waiting(self) -> (&'static str, &'static str) {
        match self {
            CoordinatorKind::Group => ("consumer groups", "offsets.topic.replication.factor"),
            CoordinatorKind::Transaction => {
                ("transactional producers", "transaction.state.log.replication.factor")
            }
        }
    }
}

/// How the topic of a kind of coordinators is created. A topic that exists stays as it is.
#[derive(Clone, Debug)]
pub struct CoordinatorTopicConfig {
    pub partitions: i32,
    pub replication_factor: i16,
    pub segment_bytes: i32,
    /// `None`: as for any other topic.
    pub min_isr: Option<i32>,
}

impl NodeConfig {
    pub fn coordinator_topic(&self, kind: CoordinatorKind) -> &CoordinatorTopicConfig {
        match kind {
            CoordinatorKind::Group => &self.offsets_topic,
            CoordinatorKind::Transaction => &self.transactions_topic,
        }
    }
}

pub(super) fn read_groups(reader: &mut Reader) -> GroupConfig {
    const SHORTEST: &str = "group.min.session.timeout.ms";
    let (min, max) = (reader.number(SHORTEST), reader.number("group.max.session.timeout.ms"));
    if min > max {
        reader.conflict(SHORTEST, "must not be above group.max.session.timeout.ms");
    }
    // These are read when a group's own configuration changes.
    let bounds =
        GROUP_KEYS.iter().flat_map(|key| ["min", "max"].map(|which| key.bound_name(which)));
    for key in bounds.filter_map(|name| node_key(&name)) {
        reader.is_given(key.name);
    }
    let consumer = membership(
        reader,
        [
            "group.consumer.session.timeout.ms",
            "group.consumer.heartbeat.interval.ms",
            "group.consumer.max.size",
        ],
    );
    GroupConfig {
        min_session_timeout: min as i32,
        max_session_timeout: max as i32,
        max_size: reader.count("group.max.size"),
        initial_rebalance_delay: reader.number("group.initial.rebalance.delay.ms") as i32,
        max_offset_metadata: reader.count("offset.metadata.max.bytes"),
        offsets_retention: reader.number("offsets.retention.minutes") * MINUTE_MS,
        retention_check_interval: reader.number("offsets.retention.check.interval.ms") as i32,
        consumer_session_timeout: consumer.session_timeout,
        consumer_heartbeat_interval: consumer.heartbeat_interval,
        consumer_max_size: consumer.max_size,
        migration: migration(reader),
        share: membership(
            reader,
            [
                "group.share.session.timeout.ms",
                "group.share.heartbeat.interval.ms",
                "group.share.max.size",
            ],
        ),
        streams: membership(
            reader,
            [
                "group.streams.session.timeout.ms",
                "group.streams.heartbeat.interval.ms",
                "group.streams.max.size",
            ],
        ),
        standbys: reader.number("group.streams.num.standby.replicas") as i32,
    }
}

/// Members would expire between two heartbeats if the interval were not below the session timeout. Kafka refuses such a pair.
/// Here it is enough to set the timeout, because the interval is only an upper limit.
fn membership(reader: &mut Reader, [session, heartbeat, size]: [&'static str; 3]) -> Membership {
    let session_timeout = reader.number(session) as i32;
    let mut heartbeat_interval = reader.number(heartbeat) as i32;
    if heartbeat_interval >= session_timeout {
        heartbeat_interval = (session_timeout / 3).max(1);
        if !reader.has_default(heartbeat) {
            let message = format!("it is not below {session}, so {heartbeat_interval} is used");
            reader.warn(heartbeat, message);
        }
    }
    Membership { session_timeout, heartbeat_interval, max_size: reader.count(size) }
}

pub(super) fn read_shares(reader: &Reader) -> Settings {
    Settings {
        lock_ms: reader.number("group.share.record.lock.duration.ms") as i32,
        delivery_limit: reader.number("group.share.delivery.count.limit") as i16,
        window: reader.number("group.share.partition.max.record.locks"),
        ..Settings::DEFAULT
    }
}

fn migration(reader: &Reader) -> MigrationPolicy {
    match reader.text("group.consumer.migration.policy").as_deref() {
        Some("upgrade") => MigrationPolicy::Upgrade,
        Some("downgrade") => MigrationPolicy::Downgrade,
        Some("disabled") => MigrationPolicy::Disabled,
        _ => MigrationPolicy::Bidirectional,
    }
}

pub(super) fn read_transactions(reader: &Reader) -> TransactionConfig {
    TransactionConfig {
        max_timeout: reader.number("transaction.max.timeout.ms") as i32,
        id_expiration: reader.number("transactional.id.expiration.ms"),
    }
}

pub(super) fn read_transactions_topic(reader: &Reader) -> CoordinatorTopicConfig {
    CoordinatorTopicConfig {
        partitions: reader.number("transaction.state.log.num.partitions") as i32,
        replication_factor: reader.number("transaction.state.log.replication.factor") as i16,
        segment_bytes: reader.number("transaction.state.log.segment.bytes") as i32,
        min_isr: Some(reader.number("transaction.state.log.min.isr") as i32),
    }
}

pub(super) fn read_offsets_topic(reader: &Reader) -> CoordinatorTopicConfig {
    CoordinatorTopicConfig {
        partitions: reader.number("offsets.topic.num.partitions") as i32,
        replication_factor: reader.number("offsets.topic.replication.factor") as i16,
        segment_bytes: reader.number("offsets.topic.segment.bytes") as i32,
        min_isr: None,
    }
}
