//! The state of the model: a simplified quorum, three brokers, and the messages in flight.

use std::hash::{Hash, Hasher};
use std::ops::Deref;

use crate::Mutated;
use crate::observed::Observed;
use crate::shared::Shared;
use kraft_model::invariant::replica::ReplicaLog;
use kraft_model::log::Log;
use kraft_model::metadata::{
    BrokerHeartbeat, Controller, Image, IsrProposal, LogReport, Partition, Record, RequestId,
};
use kraft_model::replica::small_log::{SmallLog, SmallRecord};
use kraft_model::replica::{Replica, View};
use kraft_model::{BrokerEpoch, ErrorCode, NodeId, Offset, TopicId, TopicPartition};

pub(super) const BROKERS: usize = 3;

pub(super) const TOPIC: &str = "t";

/// The one partition.
pub(super) const ID: TopicPartition = TopicPartition { topic: TopicId::drawn(0, 0), partition: 0 };

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub quorum: Quorum,
    pub brokers: [Shared<Broker>; BROKERS],
    /// AlterPartition requests by sender.
    pub alters: [Option<Shared<AlterMessage>>; BROKERS],
    /// The first copy of a repeated AlterPartition, still in flight.
    pub late_copy: Option<Shared<LateCopy>>,
    pub history: History,
    pub left: Budget,
    /// How many actions of the model's opening have happened.
    pub opened: u8,
}

/// A quorum as the `quorum` model has shown it: a committed prefix that never changes, and the
/// later batches of its leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Quorum {
    pub controllers: [Shared<Controller<Mutated>>; 2],
    /// The index of the active controller.
    pub active: u8,
    /// Whether the other controller does not know yet that it was deposed.
    pub deposed_is_unaware: bool,
    /// The leader's uncommitted batches, in order.
    pub pending: Vec<Shared<Batch>>,
    /// The committed images that some broker has not replayed yet. The last one is the latest.
    pub published: Vec<Shared<Published>>,
    pub at_failover: AtFailOver,
    /// Whether the active controller has set the timer of each broker's session. Only then can it expire.
    pub has_session_timer: [bool; BROKERS],
}

/// A batch of metadata records.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Batch {
    pub base: Offset,
    pub records: Vec<Record>,
}

/// An image, and the replicas' view of the partition in it.
#[derive(Clone, Debug)]
pub struct Published {
    pub image: Image,
    pub view: Option<View>,
}

impl Published {
    pub fn new(image: Image) -> Published {
        let view = image.replica_view(kraft_model::Shipped, ID, 1, false);
        Published { image, view }
    }
}

impl Deref for Published {
    type Target = Image;

    fn deref(&self) -> &Image {
        &self.image
    }
}

/// The view follows from the image, so it is not compared.
impl PartialEq for Published {
    fn eq(&self, other: &Published) -> bool {
        self.image == other.image
    }
}

impl Eq for Published {}

impl Hash for Published {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.image.hash(state);
    }
}

/// The state of the partition when the present controller took over.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct AtFailOver {
    pub(crate) shrunk_isr: bool,
    pub(crate) reassignment: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Broker {
    pub stop: Option<Stop>,
    /// The number of starts of the process. It identifies the incarnation.
    pub run: u8,
    pub lifecycle: kraft_model::broker::Broker,
    /// The broker epoch that its requests carry.
    pub registration: BrokerEpoch,
    /// The broker epoch under which the present log was written, until the broker has registered
    /// again.
    pub previous_epoch: BrokerEpoch,
    /// On disk with the previous epoch: the process that may have registered since.
    pub registering: Option<u8>,
    pub lifecycle_request: Option<LifecycleRequest>,
    /// The latest image that the broker has replayed.
    pub replayed: Shared<Published>,
    pub replica: Option<Replica<Mutated>>,
    /// The partition's log, if there is one.
    pub disk: Option<SmallLog>,
    /// The checkpointed high watermark at the start of the process.
    pub checkpoint: Offset,
    /// The response to its report waits for a commit. A second report would add nothing.
    pub is_reporting: bool,
}

/// How a broker went down.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Stop {
    /// An orderly stop, or a kill while the machine stays up. All records that were written under
    /// this registration survive, and the next registration reports this.
    Clean(BrokerEpoch),
    /// A power failure. Unflushed records can be lost.
    Lossy,
}

impl Stop {
    /// The broker epoch that is stored with the log, if no record is lost.
    pub fn previous_epoch(self) -> BrokerEpoch {
        match self {
            Stop::Clean(epoch) => epoch,
            Stop::Lossy => BrokerEpoch::NONE,
        }
    }
}

/// A request from the broker machine to the controller.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum LifecycleRequest {
    /// With the incarnation of this run.
    Register(u8),
    Heartbeat(BrokerHeartbeat),
    /// Handled. The response waits for a commit.
    AwaitingCommit {
        id: RequestId,
        registers: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AlterMessage {
    Request {
        run: u8,
        sender: BrokerEpoch,
        proposal: IsrProposal,
    },
    /// Handled. The response waits for a commit.
    AwaitingCommit {
        id: RequestId,
        proposal: IsrProposal,
    },
    Response {
        proposal: IsrProposal,
        answer: Result<(), ErrorCode>,
    },
}

/// The first copy of an AlterPartition that was sent again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct LateCopy {
    pub from: u8,
    pub sender: BrokerEpoch,
    pub proposal: IsrProposal,
}

/// The acknowledged and the read records, and the violations so far.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct History {
    pub observed: Observed,
    /// Whether a leader's high watermark has fallen within its epoch.
    pub high_watermark_fell: bool,
    /// The first invariant that the committed metadata has violated.
    pub metadata: Option<&'static str>,
    /// The first violation that a machine has reported.
    pub violation: Option<&'static str>,
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Budget {
    pub appends: u8,
    /// Records that the producer sends again.
    pub resends: u8,
    /// Sessions of running brokers that expire.
    pub fences: u8,
    /// Followers that a leader reports as silent.
    pub silences: u8,
    pub clean_stops: u8,
    /// Killed processes. The kernel keeps their writes.
    pub kills: u8,
    pub lossy_stops: u8,
    /// Changes of the quorum's leader.
    pub failovers: u8,
    pub reassignments: u8,
    /// Changes of min.insync.replicas.
    pub configs: u8,
    /// AlterPartition requests that are sent again while the first copy can still arrive.
    pub repeats: u8,
    /// Preferred elections.
    pub elections: u8,
    pub unregistrations: u8,
}

pub(super) fn node(index: usize) -> NodeId {
    NodeId(index as i32)
}

impl Quorum {
    /// The latest committed image.
    pub(crate) fn newest(&self) -> &Shared<Published> {
        self.published.last().expect("there is always a published image")
    }

    pub fn controller(&self) -> &Controller<Mutated> {
        &self.controllers[usize::from(self.active)]
    }
}

impl State {
    /// The partition as it is committed.
    pub fn partition(&self) -> &Partition {
        partition(self.quorum.newest())
    }
}

pub(super) fn partition(image: &Image) -> &Partition {
    image.partition(ID).expect("the topic always exists")
}

impl Broker {
    pub(crate) fn is_up(&self) -> bool {
        self.stop.is_none()
    }

    pub fn leads(&self) -> bool {
        self.replica.as_ref().is_some_and(Replica::is_leader)
    }

    pub(crate) fn log_report(&self) -> Option<LogReport> {
        self.replica.as_ref()?.log_report(self.disk.as_ref()?)
    }

    /// The number of records that a power failure can remove.
    pub(crate) fn unflushed(&self) -> u8 {
        self.disk.map_or(0, |log| log.end().since(log.flushed()) as u8)
    }

    /// Whether the broker can be elected with its present log. The registered broker epoch must be
    /// the one under which it runs, or under which it has stopped without losses. Otherwise it has
    /// to register again before it can lead.
    pub(crate) fn is_as_registered(&self, registered: Option<BrokerEpoch>) -> bool {
        let own = match self.stop {
            None => self.registration,
            Some(stop) => stop.previous_epoch(),
        };
        own != BrokerEpoch::NONE && registered == Some(own)
    }
}

impl ReplicaLog for Broker {
    type Record = SmallRecord;

    fn start(&self) -> Offset {
        self.disk.map_or(Offset::ZERO, |log| log.start())
    }

    /// Without a role a replica returns no records.
    fn high_watermark(&self) -> Offset {
        let serves = self.replica.as_ref().filter(|it| it.is_leader() || it.is_follower());
        serves.map_or(Offset::ZERO, Replica::high_watermark)
    }

    fn record(&self, offset: Offset) -> Option<SmallRecord> {
        self.disk.as_ref()?.at(offset)
    }
}
