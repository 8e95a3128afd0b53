//! The roles of a node (Q1), each with the state that exists only in that role.
//!
//! ```text
//! from          to           reason
//! any           Unattached   a higher epoch without a known leader (Q3)
//! any           Follower     a leader of this or a higher epoch is known
//! Unattached    Prospective  the election timer ran out
//! Follower      Prospective  the leader is silent, dead or has resigned
//! Unattached or Follower, as an observer
//!               Prospective  a candidate with a shorter log needs its vote (Q12)
//! Prospective   Candidate    a majority grants pre-votes (Q4)
//! Prospective   Follower     no majority, and a leader is known; else Unattached
//! Candidate     Leader       a majority voted (Q5)
//! Candidate     Prospective  the election timer ran out
//! Leader        Resigned     an orderly stop, a restart (Q2), or no majority fetches (Q9)
//! Resigned      Prospective  the election timer ran out
//! Leader        Unattached   a voter set without it is committed (Q12)
//! any but Leader and Follower
//!               Unattached   it is no longer a voter, or an observer's election timer ran out (Q12)
//! ```

use super::SnapshotId;
use super::voters::VoterSet;
use crate::inline::InlineVec;
use crate::limits::MAX_VOTERS;
use crate::{NodeId, Offset, ReplicaKey};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Role {
    /// Knows no leader of its epoch; may have voted in it.
    Unattached,
    /// Asks for pre-votes, in its present epoch. `leader` is the one that it followed, and follows
    /// again if no majority grants them.
    Prospective {
        tally: Tally,
        leader: Option<NodeId>,
    },
    Candidate {
        tally: Tally,
    },
    Leader(Leader),
    Follower(Follower),
    /// Has led this epoch, and cannot lead it again.
    Resigned,
}

/// The answers to a round of vote requests.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Tally {
    pub(super) granted: VoterSet,
    pub(super) refused: VoterSet,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Leader {
    /// The offset of the epoch's first record, LeaderChange.
    pub(super) start: Offset,
    /// How far each voter's log is flushed, from its fetches in this epoch. The leader's own entry
    /// stays 0; its log has the offset.
    pub(super) ends: InlineVec<Offset, MAX_VOTERS>,
    /// Voters that have fetched in this epoch, and need no BeginQuorumEpoch.
    pub(super) fetched: VoterSet,
    /// Voters that have fetched since the check-quorum timer was last set (Q9).
    pub(super) fetched_lately: VoterSet,
    /// The voter change in progress (Q12).
    pub(super) pending: Option<Pending>,
}

/// The change that the leader is working on. There is only one at a time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Pending {
    pub(super) id: u64,
    pub(super) stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Stage {
    /// The new voter must first fetch all records below `target`, because commits would wait for a
    /// voter that is far behind.
    CatchingUp { voter: ReplicaKey, target: Offset },
    /// The Voters record at this offset is waiting for a majority of the voters that it names.
    Committing(Offset),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Follower {
    pub(super) leader: NodeId,
    pub(super) contact: Contact,
    pub(super) fetch_state: FetchState,
}

/// A follower's contact with its leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Contact {
    /// It has not fetched successfully from this leader yet.
    Untried,
    /// It has, and therefore refuses pre-votes (Q4).
    Fetched,
    /// The leader is dead or has resigned, or the last pre-vote failed. The election timer runs.
    Lost,
}

/// A follower has one request open at a time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum FetchState {
    /// No request is open. The follower waits for a timer or for a link.
    Idle,
    Fetching,
    /// Appended records are not flushed yet. The next fetch will acknowledge them.
    Flushing,
    FetchingSnapshot {
        snapshot: SnapshotId,
        position: u64,
    },
    InstallingSnapshot(SnapshotId),
}

impl Role {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Role::Unattached => "Unattached",
            Role::Prospective { .. } => "Prospective",
            Role::Candidate { .. } => "Candidate",
            Role::Leader(_) => "Leader",
            Role::Follower(_) => "Follower",
            Role::Resigned => "Resigned",
        }
    }
}
