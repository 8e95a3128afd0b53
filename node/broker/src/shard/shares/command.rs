//! The commands for share partitions, and what these want from their coordinators.

use std::sync::{Arc, Weak};

use kraft_base::limits::budget::Taken;
use kraft_base::partitions::FetchRead;
use kraft_base::shares::{AtLeader, Demand};
use kraft_model::share::{Acknowledgement, Member, Reset, Settings, Store};
use kraft_model::{ErrorCode, LeaderEpoch, TopicPartition};
use tokio::sync::oneshot;

/// A partition and a group.
pub type Key = (TopicPartition, Arc<str>);

pub type Acknowledged = oneshot::Sender<Result<(), ErrorCode>>;

pub enum ShareCommand {
    Tour(Tour),
    Acknowledge {
        key: Key,
        member: Member,
        settings: Settings,
        parts: Vec<Acknowledgement>,
        answer: Acknowledged,
    },
    Left {
        group: Arc<str>,
        member: Member,
    },
    Answered(Life, Answer),
    /// A read from the disk has ended.
    Read(Life, Waiter, Result<FetchRead, ErrorCode>, Taken),
    Standings(Arc<str>, Vec<TopicPartition>, oneshot::Sender<Vec<AtLeader>>),
}

/// A ShareFetch on its way through the partitions of one shard. It leaves each only after that has had its chance, or those
/// that read from the disk would never get one.
pub struct Tour {
    pub demand: Weak<Demand>,
    /// With their visits.
    pub partitions: std::vec::IntoIter<(TopicPartition, u64)>,
    pub courier: Courier,
    /// Its receiver waits until the tour is dropped.
    pub _end: oneshot::Sender<()>,
}

/// A ShareFetch in the queue of one share partition.
pub struct Waiter {
    pub demand: Weak<Demand>,
    pub tour: Option<Tour>,
}

/// One machine. A later one may have the same key.
pub struct Life {
    pub key: Key,
    pub(super) token: Weak<()>,
}

impl Life {
    pub fn has_ended(&self) -> bool {
        self.token.strong_count() == 0
    }
}

/// Takes errands to coordinators, and brings their answers to `Partitions::answer_share`.
pub type Courier = Arc<dyn Fn(Errand) + Send + Sync>;

pub struct Errand {
    pub from: Life,
    pub task: Task,
}

pub enum Task {
    Load(LeaderEpoch, Reset),
    Store(Store),
}

pub enum Answer {
    Loaded(Store),
    Stored,
    Refused,
}
