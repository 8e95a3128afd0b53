//! The part of a broker's configuration that its group coordinators use.

use serde::{Deserialize, Serialize};

/// Times are in milliseconds. The defaults are Kafka's.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`
    pub min_session_timeout: i32,
    /// `group.max.session.timeout.ms`
    pub max_session_timeout: i32,
    /// `group.max.size`: members of one group.
    pub max_size: usize,
    /// `group.initial.rebalance.delay.ms`: the longest time for which the first members of a group
    /// wait for others (G25).
    pub initial_rebalance_delay: i32,
    /// `offset.metadata.max.bytes`: the most characters of the text that a client can store with an
    /// offset.
    pub max_offset_metadata: usize,
    /// `offsets.retention.minutes`
    pub offsets_retention: i64,
    /// `offsets.retention.check.interval.ms`
    pub retention_check_interval: i32,
    /// `group.consumer.session.timeout.ms`
    pub consumer_session_timeout: i32,
    /// `group.consumer.heartbeat.interval.ms`: the longest time between two heartbeats (N16).
    pub consumer_heartbeat_interval: i32,
    /// `group.consumer.max.size`
    pub consumer_max_size: usize,
    /// `group.consumer.migration.policy`
    pub migration: MigrationPolicy,
    /// `group.share.*`
    pub share: Membership,
    /// `group.streams.*`
    pub streams: Membership,
    /// `group.streams.num.standby.replicas`
    pub standbys: i32,
}

/// What each type of group whose coordinator assigns the partitions has a key for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Membership {
    pub session_timeout: i32,
    pub heartbeat_interval: i32,
    pub max_size: usize,
}

/// The values of a group's own configuration that its coordinator uses. Times are in milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct OwnTimes {
    /// `consumer.session.timeout.ms`
    pub session_timeout: Option<i32>,
    /// `consumer.heartbeat.interval.ms`
    pub heartbeat_interval: Option<i32>,
    pub share_session_timeout: Option<i32>,
    pub share_heartbeat_interval: Option<i32>,
    pub streams_session_timeout: Option<i32>,
    pub streams_heartbeat_interval: Option<i32>,
    /// `streams.num.standby.replicas`
    pub standbys: Option<i32>,
}

impl OwnTimes {
    pub const NONE: OwnTimes = OwnTimes {
        session_timeout: None,
        heartbeat_interval: None,
        share_session_timeout: None,
        share_heartbeat_interval: None,
        streams_session_timeout: None,
        streams_heartbeat_interval: None,
        standbys: None,
    };
}

/// N20: in which direction groups with members can change their protocol.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub enum MigrationPolicy {
    #[default]
    Bidirectional,
    /// To the consumer protocol.
    Upgrade,
    /// To the classic protocol.
    Downgrade,
    Disabled,
}

impl MigrationPolicy {
    pub(crate) fn allows_upgrade(self) -> bool {
        matches!(self, MigrationPolicy::Bidirectional | MigrationPolicy::Upgrade)
    }

    pub(crate) fn allows_downgrade(self) -> bool {
        matches!(self, MigrationPolicy::Bidirectional | MigrationPolicy::Downgrade)
    }
}

impl Default for GroupConfig {
    fn default() -> GroupConfig {
        GroupConfig {
            min_session_timeout: 6_000,
            max_session_timeout: 1_800_000,
            max_size: i32::MAX as usize,
            initial_rebalance_delay: 3_000,
            max_offset_metadata: 4_096,
            offsets_retention: 10_080 * 60_000,
            retention_check_interval: 600_000,
            consumer_session_timeout: 45_000,
            consumer_heartbeat_interval: 5_000,
            consumer_max_size: i32::MAX as usize,
            migration: MigrationPolicy::default(),
            share: Membership { session_timeout: 45_000, heartbeat_interval: 5_000, max_size: 200 },
            streams: Membership {
                session_timeout: 45_000,
                heartbeat_interval: 5_000,
                max_size: i32::MAX as usize,
            },
            standbys: 0,
        }
    }
}
