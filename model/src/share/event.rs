//! The events and effects of a share partition. Times are milliseconds of a monotonic clock.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::progress::Store;
use super::records::Member;
use super::settings::Settings;
use crate::{ErrorCode, Offset, ProducerId};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Event {
    /// The member's share session has the partition. `visit` grows whenever a session adds it.
    Joined { member: Member, visit: u64 },
    /// The member's share session has ended (S10).
    Left(Member),
    /// The log was read for a member, from [`next`](super::SharePartition::next) on.
    Read { want: Want, read: Read, now: i64 },
    /// The response is [`Effect::Acknowledged`].
    Acknowledge { request: u64, member: Member, parts: Vec<Acknowledgement>, now: i64 },
    /// The time of [`Effect::SetTimer`] has come.
    Timeout { now: i64 },
    /// The log has no records below this offset any more (S21).
    StartMoved(Offset),
    /// The group's configuration has changed.
    Configured(Settings),
    /// The answer to [`Effect::Load`]. `epoch_end`: where the epoch of the progress ends in this log.
    Loaded { store: Store, epoch_end: Option<Offset> },
    /// The last [`Effect::Store`] is committed.
    Stored,
    /// The coordinator has refused the load or a store, or the leader epoch has ended (S29).
    Deposed,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect {
    /// Ask the coordinator for a grant and the progress, until it answers.
    Load,
    /// Send this to the coordinator, until it answers.
    Store(Store),
    /// The member of [`Event::Read`] gets these records. `is_alone`: it must get no others with them (S19).
    Deliver { records: Vec<Acquired>, is_alone: bool },
    /// The response to [`Event::Acknowledge`].
    Acknowledged { request: u64, result: Result<(), ErrorCode> },
    /// Replaces the only timer.
    SetTimer { at: i64 },
    /// For logs and metrics: these records have reached the delivery limit (S17).
    Dropped(Range<Offset>),
    /// The machine has ended. A later fetch needs a new one.
    Unload,
}

/// What a ShareFetch still has room for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Want {
    pub member: Member,
    pub records: i64,
    /// The mode `record_limit`. Otherwise the member takes the rest of its last batch too.
    pub is_exact: bool,
    /// It has records of another partition.
    pub has_others: bool,
}

/// Neighbouring batches of the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Read {
    pub batches: Vec<Batch>,
    /// For `read_committed`: the first offset and the producer of each aborted transaction among them.
    pub aborted: Vec<(Offset, ProducerId)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Batch {
    pub offsets: Range<Offset>,
    pub content: Content,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Content {
    Records,
    Transactional(ProducerId),
    Marker(ProducerId),
    /// Compaction has removed these records (C11). They can be a part of a stored batch.
    Nothing,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Acquired {
    pub offsets: Range<Offset>,
    /// This delivery included.
    pub count: i16,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Acknowledgement {
    pub offsets: Range<Offset>,
    pub verdict: Verdict,
}

/// In the order of their numbers in requests.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Verdict {
    /// There is no record at this offset.
    Gap,
    Accept,
    Release,
    Reject,
    Renew,
}

impl Acquired {
    pub fn records(&self) -> i64 {
        self.offsets.end.since(self.offsets.start)
    }
}
