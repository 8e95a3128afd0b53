//! The state of the model: the active controller, the uncommitted end of its log, three broker
//! processes, and the requests in flight.

use crate::Mutated;
use crate::shared::Shared;
use kraft_model::inline::{InlineVec, Nodes};
use kraft_model::metadata::{Controller, Image, IsrProposal, Record, Timer};
use kraft_model::{
    BrokerEpoch, DirectoryId, Incarnation, LeaderEpoch, NodeId, Offset, PartitionEpoch,
    TopicPartition,
};

use super::data::{BROKERS, Data, index, node};

/// The largest number of partitions.
pub(super) const PARTITIONS: usize = 3;

/// The largest number of AlterPartition requests in flight, and of waiting responses.
pub(super) const IN_FLIGHT: usize = 4;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    /// The active controller. A standby follows from the committed image, so it is created when it
    /// takes over.
    pub machine: Shared<Controller<Mutated>>,
    /// The uncommitted batches of the active controller.
    pub tail: Shared<Vec<Batch>>,
    pub timers: Timers,
    pub processes: [Process; BROKERS],
    pub proposals: InlineVec<Proposal, IN_FLIGHT>,
    pub pending: InlineVec<Pending, IN_FLIGHT>,
    pub data: [Data; PARTITIONS],
    /// The end of the last block of producer ids that was given out.
    pub producer_ids: i64,
    pub left: Budget,
    /// The conditions that the last step has met: a set of `Witness`es.
    pub witnessed: u16,
    /// The violated invariant, as an index into the list.
    pub violation: Option<u8>,
}

/// Records that are committed together.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Batch {
    pub base: Offset,
    pub records: Vec<Record>,
}

/// The controller's running timers. The others always run.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Timers {
    pub sessions: [bool; BROKERS],
    pub(crate) distrust: [bool; BROKERS],
    pub(crate) window: bool,
}

/// A broker's process and its disk.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Process {
    pub up: bool,
    /// The number of starts. It identifies the incarnation.
    pub run: u8,
    /// The number of replaced disks.
    pub disk: u8,
    /// The broker epoch that it knows; after a clean stop the one that it has stored.
    pub epoch: BrokerEpoch,
    /// The way in which the process stopped last.
    pub stop: Stop,
    /// A controlled shutdown is in progress.
    pub stopping: bool,
}

/// How a process ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Stop {
    /// An orderly stop, or a kill while the machine stays up. All written records survive, and the
    /// next registration reports this.
    Clean,
    /// The machine goes down. All written records happen to be on disk, but the broker cannot know
    /// that.
    Outage,
    /// A power failure, which loses unflushed records.
    Lossy,
    /// The broker returns with an empty disk.
    NewDisk,
}

/// An AlterPartition request of one partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Proposal {
    pub partition: u8,
    pub sender: u8,
    /// The controller has handled it, and the response waits for the commit.
    pub decided: bool,
    pub id: TopicPartition,
    pub(crate) sender_epoch: BrokerEpoch,
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: PartitionEpoch,
    pub isr: Nodes,
    /// The broker epoch of the added member. The request has none for the others.
    pub(crate) joiner: Option<(NodeId, BrokerEpoch)>,
}

/// A request without a response yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Pending {
    pub kind: RequestKind,
    /// The number of batches that must be committed first.
    pub batches: u8,
}

/// The kind of a request, and its sender.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum RequestKind {
    #[default]
    Operator,
    Register(u8),
    Heartbeat(u8),
    Producer(u8),
    Alter {
        partition: u8,
        sender: u8,
    },
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Budget {
    pub fences: u8,
    pub clean_stops: u8,
    pub outages: u8,
    pub losses: u8,
    pub new_disks: u8,
    pub shutdowns: u8,
    pub registrations: u8,
    pub unregistrations: u8,
    pub proposals: u8,
    pub unclean: u8,
    pub reassignments: u8,
    pub cancels: u8,
    pub deletions: u8,
    pub configs: u8,
    pub producers: u8,
    pub failovers: u8,
    pub closed_links: u8,
}

macro_rules! witness {
    ($($name:ident = $text:literal,)*) => {
        /// A condition that some state must meet.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
        pub enum Witness { $($name,)* }

        impl Witness {
            pub const ALL: &'static [(Witness, &'static str)] =
                &[$((Witness::$name, $text),)*];
        }
    };
}

witness! {
    Grew = "an ISR shrank and grew again",
    ElectedFromElr = "a leader is elected from the ELR",
    ElectedLast = "the last known leader is elected",
    ElectedUncleanly = "an operator orders an unclean election",
    Reassigned = "a reassignment completes",
    Cancelled = "a reassignment is cancelled",
    ShutDown = "a controlled shutdown completes",
    TailDropped = "a failover drops an uncommitted tail",
    TailKept = "a failover keeps an uncommitted tail",
    StaleRefused = "a stale proposal is refused",
    IneligibleRefused = "a proposal with a member that is not eligible is refused",
    ElrCleared = "another min.insync.replicas clears an ELR",
    Lost = "a replica loses acknowledged records, but the partition does not",
    Duplicate = "a second process of a running broker is refused",
    NewTopic = "a topic's name is used again",
    Doubted = "most brokers seem dead, and are not fenced for it",
}

impl Witness {
    pub(crate) fn bit(self) -> u16 {
        1 << self as u16
    }
}

impl State {
    pub fn committed(&self) -> &Image {
        self.machine.committed()
    }

    /// Whether the broker's process is registered, and knows it.
    pub(crate) fn acts(&self, image: &Image, broker: usize) -> bool {
        let process = &self.processes[broker];
        let registered = image.broker(node(broker));
        process.up
            && registered.is_some_and(|it| {
                it.epoch == process.epoch && it.incarnation == process.incarnation(broker)
            })
    }

    pub fn witness(&mut self, what: Witness) {
        self.witnessed |= what.bit();
    }

    /// Whether a request of this kind has no response yet. Its sender sends no other one.
    pub(crate) fn is_waiting(&self, kind: RequestKind) -> bool {
        self.pending.iter().any(|pending| pending.kind == kind)
    }
}

impl Process {
    pub fn incarnation(&self, broker: usize) -> Incarnation {
        Incarnation(broker as u128 * 100 + u128::from(self.run))
    }

    pub fn directory(&self, broker: usize) -> DirectoryId {
        DirectoryId(broker as u128 * 100 + u128::from(self.disk) + 1)
    }
}

impl Proposal {
    pub fn proposal(&self) -> IsrProposal {
        let epoch = |member: &NodeId| match self.joiner {
            Some((joiner, epoch)) if joiner == *member => epoch,
            _ => BrokerEpoch::NONE,
        };
        IsrProposal {
            id: self.id,
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
            isr: self.isr,
            isr_epochs: self.isr.iter().map(epoch).collect(),
            recovering: false,
        }
    }
}

impl Timers {
    pub fn set(&mut self, timer: Timer, runs: bool) {
        match timer {
            Timer::Session(broker) => self.sessions[index(broker)] = runs,
            Timer::Distrust(broker) => self.distrust[index(broker)] = runs,
            Timer::SuspicionWindow => self.window = runs,
            Timer::Balance | Timer::UncleanSweep => {}
        }
    }
}
