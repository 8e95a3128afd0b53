//! The state of the modelled quorum.

use crate::Mutated;
use kraft_model::invariant::quorum as invariant;
use kraft_model::raft::{PackedQuorum, Quorum, Timer};
use kraft_model::{Epoch, NodeId};

use super::QuorumModel;
use super::disk::{DiskLog, QuorumFile};
use super::keys::{MAX_NODES, SmallKey, key_of};
use super::network::Network;
use super::packet::Packet;
use super::record::{Record, Run, VoterMask};

/// The number of epochs in the history, with epoch 0.
const EPOCHS: usize = 6;

/// The nodes with their disks, the messages in flight, the used part of each bound, and the history
/// that the invariants need.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct State<const N: usize> {
    pub(super) nodes: [Node<N>; N],
    pub(super) network: Network,
    /// Messages that wait for their sender's quorum-state file to be on disk.
    pub(super) outbox: Network,
    pub(super) blocked: BlockedLinks,
    pub(super) spent: Spent,
    pub(super) history: History,
    pub(super) violation: Option<Violation>,
    /// The number of interchangeable nodes: the voters at the start, which come first.
    pub(super) interchangeable: u8,
}

/// A process and its disk. Only `log` and `file` survive a crash, as far as they are on disk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Node<const N: usize> {
    pub(super) packed: PackedQuorum,
    pub(super) log: DiskLog,
    pub(super) file: QuorumFile,
    /// The parked fetch of each node, or [`Packet::None`].
    pub(super) parked: [Packet; N],
    pub(super) timers: Timers,
    pub(super) flushing: bool,
    /// The controller is active: [`kraft_model::raft::Effect::Lead`] has come, and no `LostLeadership`
    /// since.
    pub(super) active: bool,
    /// The node has lost its first disk, and uses its second.
    pub(super) wiped: bool,
}

/// The running timers, a bit for each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Timers(u8);

/// The used part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Spent {
    pub(super) crashes: u8,
    pub(super) timeouts: u8,
    pub(super) breaks: u8,
    pub(super) losses: u8,
    pub(super) duplicates: u8,
    pub(super) peers_gone: u8,
    pub(super) resigns: u8,
    pub(super) records: u8,
    pub(super) snapshots: u8,
    pub(super) partitions: u8,
    pub(super) adds: u8,
    pub(super) removes: u8,
    pub(super) wipes: u8,
    pub(super) damages: u8,
    pub(super) lies: u8,
    pub(super) descriptions: u8,
    /// Finished actions of the prologue.
    pub(super) prologue: u8,
}

/// The links that a network partition blocks: a bit for each sender and receiver.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct BlockedLinks(u32);

/// The history that the invariants need. Nodes can lose it, the history does not.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct History {
    /// The leader of each epoch as a node id. 0 means none.
    pub(super) leaders: [u8; EPOCHS],
    /// The latest vote that each node has sent: the epoch and the candidate's key.
    pub(super) votes: [(u8, SmallKey); MAX_NODES],
    pub(super) committed: Run,
    /// The highest epoch in which a leader has committed records.
    pub(super) committed_in: u8,
    /// The voters of the last commit.
    pub(super) committed_by: VoterMask,
    pub(super) contact: LeaderContact,
}

/// Which nodes are in contact with the leader of their epoch. Only for
/// [`super::Bounds::checks_stability`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct LeaderContact {
    /// A bit for each follower that has received a response from its leader since its last timeout,
    /// and for each leader without a reason to resign.
    pub(super) now: u8,
    /// For each node that asks for pre-votes: the nodes that have been in contact ever since it
    /// began to ask.
    pub(super) since_pre_vote: [u8; MAX_NODES],
}

/// A violation that is visible in a step, but not in the state after it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Violation {
    TwoLeaders,
    VoteChanged,
    HighWatermarkFell,
    LeadershipUnstable,
    LeaderLoadedSnapshot,
    ConfirmedEarly,
    /// A machine has reported it.
    Reported,
}

impl History {
    pub(super) fn new() -> Self {
        History {
            leaders: [0; EPOCHS],
            votes: [(0, 0); MAX_NODES],
            committed: Run::default(),
            committed_in: 0,
            committed_by: VoterMask::default(),
            contact: LeaderContact::default(),
        }
    }

    pub(super) fn committed(&self) -> invariant::Committed<'_, Record> {
        let epoch = Epoch(i32::from(self.committed_in));
        invariant::Committed { log: self.committed.as_slice(), epoch }
    }

    /// The voters in the last committed Voters record.
    pub(super) fn committed_voters(&self) -> Option<VoterMask> {
        self.committed.as_slice().iter().rev().find_map(|record| record.voter_mask())
    }

    pub(super) fn leader_of(&self, epoch: Epoch) -> Option<NodeId> {
        let id = self.leaders[epoch.0 as usize];
        (id > 0).then_some(NodeId(i32::from(id)))
    }
}

/// A vote in the form that the invariant needs.
pub(super) fn vote((epoch, key): (u8, SmallKey)) -> (Epoch, Option<NodeId>) {
    (Epoch(i32::from(epoch)), (key > 0).then(|| key_of(key).id))
}

impl Timers {
    fn bit(timer: Timer) -> u8 {
        match timer {
            // There is one election timer, with several lengths.
            Timer::Election(_) => 1,
            Timer::Fetch => 2,
            Timer::CheckQuorum => 4,
            Timer::Announce => 8,
            Timer::Retry => 16,
            Timer::VoterChange => 32,
        }
    }

    pub(super) fn runs(self, timer: Timer) -> bool {
        self.0 & Timers::bit(timer) != 0
    }

    pub(super) fn set(&mut self, timer: Timer) {
        self.0 |= Timers::bit(timer);
    }

    pub(super) fn stop(&mut self, timer: Timer) {
        self.0 &= !Timers::bit(timer);
    }

    pub(super) fn bits(self) -> u8 {
        self.0
    }
}

impl BlockedLinks {
    fn bit(from: usize, to: usize) -> u32 {
        1 << (from * MAX_NODES + to)
    }

    pub(super) fn add(&mut self, from: usize, to: usize) {
        self.0 |= BlockedLinks::bit(from, to);
    }

    pub(super) fn contains(self, from: usize, to: usize) -> bool {
        self.0 & BlockedLinks::bit(from, to) != 0
    }

    pub(super) fn renamed(self, places: &[usize]) -> Self {
        let mut renamed = BlockedLinks::default();
        for (from, &new_from) in places.iter().enumerate() {
            for (to, &new_to) in places.iter().enumerate() {
                if self.contains(from, to) {
                    renamed.add(new_from, new_to);
                }
            }
        }
        renamed
    }
}

impl<const N: usize> Node<N> {
    /// The process after a start with this disk.
    pub(super) fn boot(
        model: &QuorumModel<N>,
        at: usize,
        wiped: bool,
        log: DiskLog,
        file: QuorumFile,
    ) -> Self {
        let me = model.new_machine(at, wiped).me();
        let stored = file.stored.unpack();
        let machine = Quorum::new(model.bounds.rules, me, &model.configured, stored, &log);
        Node {
            packed: machine.packed(),
            log,
            file,
            parked: [Packet::None; N],
            timers: Timers::default(),
            flushing: false,
            active: false,
            wiped,
        }
    }

    /// The voters that this node uses.
    pub(super) fn voters(&self) -> VoterMask {
        VoterMask::of(self.packed.voters())
    }
}

impl<const N: usize> State<N> {
    pub(super) fn machine(&self, model: &QuorumModel<N>, at: usize) -> Quorum<Mutated> {
        let node = &self.nodes[at];
        model.new_machine(at, node.wiped).with(node.packed)
    }
}
