//! The state, and its projection to the variables of `tla/QuorumAbstract.tla`.

use std::hash::{Hash, Hasher};

use crate::Mutated;
use kraft_model::invariant::quorum as invariant;
use kraft_model::raft::{PackedQuorum, Quorum};
use kraft_model::{DirectoryId, Epoch, NodeId, Offset, ReplicaKey};

use super::log::{FlushedLog, Record};

/// The largest number of voters.
pub(super) const MAX_NODES: usize = 4;

/// The number of epochs in the history, with epoch 0.
pub(super) const EPOCHS: usize = 6;

pub(super) fn key(index: usize) -> ReplicaKey {
    ReplicaKey { id: id(index), directory: DirectoryId(index as u128 + 1) }
}

pub(super) fn id(index: usize) -> NodeId {
    NodeId(index as i32 + 1)
}

/// The index of the node with this id.
pub(super) fn index(id: NodeId) -> usize {
    id.0 as usize - 1
}

/// The state of the model. States are equal if their `Projection`s, logs and `History` are.
#[derive(Clone, Copy, Debug)]
pub struct State<const N: usize> {
    pub(super) nodes: [Node; N],
    pub(super) history: History,
    pub(super) violation: Option<Violation>,
}

/// A voter: its machine and its log, which are always on disk.
#[derive(Clone, Copy, Debug)]
pub(super) struct Node {
    pub(super) packed: PackedQuorum,
    pub(super) log: FlushedLog,
    /// Its last vote request. While the node is a candidate it follows from the other fields, and
    /// afterwards it has no effect.
    pub(super) vote_request: VoteRequest,
    pub(super) projection: Projection,
}

/// The vote request, which is the same for every voter.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct VoteRequest {
    pub(super) epoch: Epoch,
    pub(super) last_epoch: Epoch,
    pub(super) end: Offset,
    pub(super) pre_vote: bool,
}

/// A voter as in the variable `node` of `QuorumAbstract.tla`, field by field. Its field `log` is
/// [`Node::log`].
///
/// Some fields of the machine are left out. The length of a timer and whether it runs have no
/// effect, because every timer can expire at any time. A follower can always fetch again. The start
/// of the epoch follows from the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Projection {
    /// `epoch`.
    pub(super) epoch: u8,
    /// `vote`: the id, 0 for `None`.
    pub(super) vote: u8,
    /// `role`: its first letter.
    pub(super) role: u8,
    /// `leader`: the id, 0 for `None`.
    pub(super) leader: u8,
    /// `fetched`.
    pub(super) fetched: bool,
    /// `granted`: ids, as bits from 0 on.
    pub(super) granted: u8,
    /// `refused`.
    pub(super) refused: u8,
    /// `hw`.
    pub(super) high_watermark: u8,
    /// `ends`: -1 for `Unknown`; a leader's own is 0, and all are -1 on the others.
    pub(super) ends: [i8; MAX_NODES],
}

impl Projection {
    pub(super) fn of(machine: &Quorum<Mutated>) -> Self {
        let leads = machine.is_leader();
        let (granted, refused) = machine.tally();
        let end = |at: usize| match machine.fetched_end(at) {
            _ if leads && id(at) == machine.me().id => 0,
            Some(end) => end.0 as i8,
            None => -1,
        };
        Projection {
            epoch: machine.epoch().0 as u8,
            vote: machine.vote().map_or(0, |key| key.id.0 as u8),
            role: machine.role().as_bytes()[0],
            leader: machine.leader().map_or(0, |id| id.0 as u8),
            fetched: machine.has_fetched(),
            granted,
            refused,
            high_watermark: machine.high_watermark().0 as u8,
            ends: if leads { std::array::from_fn(end) } else { [-1; MAX_NODES] },
        }
    }

    /// All fields, packed.
    fn words(&self) -> [u64; 2] {
        let Projection { epoch, vote, role, leader, fetched, granted, refused, .. } = *self;
        let [a, b, c, d] = self.ends.map(|end| end as u8);
        [
            u64::from_le_bytes([epoch, vote, role, leader, u8::from(fetched), granted, refused, 0]),
            u64::from_le_bytes([self.high_watermark, a, b, c, d, 0, 0, 0]),
        ]
    }

    pub(super) fn leads(&self) -> bool {
        self.role == b'L'
    }

    pub(super) fn follows(&self) -> bool {
        self.role == b'F'
    }

    /// Prospective or Candidate.
    pub(super) fn is_candidate(&self) -> bool {
        matches!(self.role, b'P' | b'C')
    }

    pub(super) fn vote_in_epoch(&self) -> (Epoch, Option<NodeId>) {
        let vote = (self.vote > 0).then_some(NodeId(i32::from(self.vote)));
        (Epoch(i32::from(self.epoch)), vote)
    }

    fn role_name(&self) -> &'static str {
        let roles = ["Unattached", "Prospective", "Candidate", "Leader", "Follower", "Resigned"];
        roles.into_iter().find(|name| name.as_bytes()[0] == self.role).unwrap_or_default()
    }
}

/// The specification's other variables.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct History {
    /// `proposed`.
    pub(super) proposed: u8,
    /// `led`: for each epoch the ids, as bits from 0 on.
    pub(super) led: [u8; EPOCHS],
    /// `committed`.
    pub(super) committed: FlushedLog,
}

/// A violation that is visible in a step, but not in the state after it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Violation {
    VoteChanged,
    HighWatermarkFell,
    CommittedChanged,
    /// A machine has reported it.
    Reported,
}

impl<const N: usize> PartialEq for State<N> {
    fn eq(&self, other: &Self) -> bool {
        let compared = |node: &Node| (node.projection, node.log);
        self.nodes.each_ref().map(compared) == other.nodes.each_ref().map(compared)
            && (self.history, self.violation) == (other.history, other.violation)
    }
}

impl<const N: usize> Eq for State<N> {}

/// Hashes eight fields at a time.
impl<const N: usize> Hash for State<N> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        for node in &self.nodes {
            let [one, other] = node.projection.words();
            hasher.write_u64(one);
            hasher.write_u64(other);
            node.log.hash(hasher);
        }
        let History { proposed, led: [a, b, c, d, e, f], committed } = self.history;
        let violation = self.violation.map_or(0, |violation| violation as u8 + 1);
        hasher.write_u64(u64::from_le_bytes([proposed, a, b, c, d, e, f, violation]));
        committed.hash(hasher);
    }
}

impl<const N: usize> State<N> {
    pub(super) fn view(&self, at: usize) -> invariant::Replica<'_, Record> {
        let Node { log, projection, .. } = &self.nodes[at];
        invariant::Replica {
            epoch: Epoch(i32::from(projection.epoch)),
            leads: projection.leads(),
            log: log.as_slice(),
            flushed: log.as_slice().len(),
            high_watermark: usize::from(projection.high_watermark),
        }
    }

    pub(super) fn committed(&self) -> invariant::Committed<'_, Record> {
        let log = self.history.committed.as_slice();
        let epoch = log.last().map_or(0, invariant::Entry::epoch);
        invariant::Committed { log, epoch: Epoch(epoch) }
    }

    /// The state as one line. `tla/quorum_counts.py` writes the states of TLC's dump in the same
    /// form.
    pub fn line(&self) -> String {
        let sequence = |log: &FlushedLog| {
            let records = log.as_slice().iter().map(|record| record.to_string());
            records.collect::<Vec<_>>().join("")
        };
        let mut line = String::new();
        for Node { projection, log, .. } in &self.nodes {
            let Projection { epoch, vote, leader, fetched, granted, refused, .. } = projection;
            let ends = &projection.ends[..N];
            line.push_str(&format!(
                "{} {epoch} {vote} {leader} {fetched} {granted:03b} {refused:03b} {} {ends:?} {}; ",
                projection.role_name(),
                projection.high_watermark,
                sequence(log),
            ));
        }
        let History { proposed, led, committed } = &self.history;
        line.push_str(&format!("{proposed} {led:?} {}", sequence(committed)));
        line
    }
}
