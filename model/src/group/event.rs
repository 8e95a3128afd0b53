//! The events and effects of a group coordinator, in addition to those of every coordinator.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::TopicId;
use crate::coordinator;

use super::config::OwnTimes;
use super::consumer::KnownTopic;
use super::request::Connection;
use super::service::GroupService;

/// An event for the coordinator, active or not.
pub type Event = coordinator::Event<GroupService>;

/// Something for the shell to do.
pub type Effect = coordinator::Effect<GroupService>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Notice {
    /// The time in milliseconds since 1970. It comes about once a second, and is used for
    /// timestamps and for the age of offsets.
    Clock(i64),
    /// The connection of a request to this group has closed, so its client no longer waits for the
    /// response (G17).
    Disconnected { group: String, connection: Connection },
    /// These topics were deleted (O10).
    TopicsDeleted(BTreeMap<String, TopicId>),
    /// These topics are new, or have more partitions than before (N6).
    TopicsChanged(Vec<KnownTopic>),
    /// Comes instead of [`Notice::Clock`] while no majority has agreed on the time. Nothing expires then (W1).
    UnconfirmedClock(i64),
    /// The configurations of these groups have changed. Members get the new times with their next heartbeats.
    Configured(BTreeMap<String, OwnTimes>),
}

/// A timer with its length. A new timer replaces the one with the same key. To cancel a timer, only
/// the key matters.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Timer {
    pub key: TimerKey,
    /// Milliseconds.
    pub after: u32,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum TimerKey {
    /// The member has sent no request for its session timeout, or no client has joined with a
    /// member id that was given out.
    Session { group: String, member: String },
    /// The members have had enough time to join (G25, G26).
    Join { group: String },
    /// No other member has joined a new group for a while (G25).
    Quiet { group: String },
    /// The members have had enough time to send SyncGroup (G30).
    Sync { group: String },
    /// Expired offsets can be deleted (O9).
    Expiry,
    /// The member has to give partitions up (N10), or to send JoinGroup or SyncGroup (N22).
    Revocation { group: String, member: String },
}

/// For logs and metrics.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Report {
    /// A rebalance begins.
    Rebalance { group: String, why: &'static str },
    /// All members have joined, and their leader assigns the partitions.
    Joined { group: String, generation: i32, members: usize },
    /// More topics match a regular expression than the group can have (N17).
    TooManyTopics { group: String },
}

impl TimerKey {
    /// A timer of this length. A negative one expires at once.
    pub(super) fn after(self, milliseconds: i32) -> Timer {
        Timer { key: self, after: milliseconds.max(0).unsigned_abs() }
    }
}
