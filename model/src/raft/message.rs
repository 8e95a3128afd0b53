//! The messages between the nodes of a quorum.

use serde::{Deserialize, Serialize};

use crate::inline::InlineVec;
use crate::limits::MAX_VOTERS;
use crate::log::SnapshotId;
use crate::{Epoch, EpochEnd, ErrorCode, NodeId, Offset, ReplicaKey};

/// A message between two nodes. `B` is the log's batch ([`crate::log::Log::Batch`]); the node sends
/// it as raw bytes after the CBOR header.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Message<B> {
    Vote(Vote),
    VoteResponse(VoteResponse),
    BeginQuorumEpoch(BeginQuorumEpoch),
    /// The receiver's epoch and the leader that it knows. If the epoch is higher, the sender is
    /// deposed.
    BeginQuorumEpochResponse {
        epoch: Epoch,
        leader: Option<NodeId>,
    },
    EndQuorumEpoch(EndQuorumEpoch),
    Fetch(Fetch),
    FetchResponse(FetchResponse<B>),
    FetchSnapshot(FetchSnapshot),
    FetchSnapshotResponse(FetchSnapshotResponse<B>),
}

impl<B> Message<B> {
    /// The sender's epoch.
    pub fn epoch(&self) -> Epoch {
        match self {
            Message::Vote(vote) => vote.epoch,
            Message::VoteResponse(answer) => answer.epoch,
            Message::BeginQuorumEpoch(begin) => begin.epoch,
            Message::BeginQuorumEpochResponse { epoch, .. } => *epoch,
            Message::EndQuorumEpoch(end) => end.epoch,
            Message::Fetch(fetch) => fetch.epoch,
            Message::FetchResponse(answer) => answer.epoch,
            Message::FetchSnapshot(fetch) => fetch.epoch,
            Message::FetchSnapshotResponse(answer) => answer.epoch,
        }
    }
}

/// A request for a vote. With `pre_vote` it asks only whether the vote would be granted (Q3, Q4).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// The epoch of the election. For a pre-vote it is the sender's present one.
    pub epoch: Epoch,
    pub candidate: ReplicaKey,
    /// The key under which the candidate knows the receiver. If the receiver has another directory,
    /// its disk was replaced.
    pub voter: ReplicaKey,
    pub last_epoch: Epoch,
    pub end: Offset,
    pub pre_vote: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct VoteResponse {
    /// The voter's epoch after it has handled the request.
    pub epoch: Epoch,
    /// The leader of that epoch, if the voter knows it.
    pub leader: Option<NodeId>,
    pub granted: bool,
    /// As in the request.
    pub pre_vote: bool,
    /// Why the request was refused unread, e.g. [`ErrorCode::FencedLeaderEpoch`].
    pub error: Option<ErrorCode>,
}

/// A new leader announces itself, and repeats this to voters that do not fetch (Q5).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct BeginQuorumEpoch {
    pub epoch: Epoch,
    pub leader: NodeId,
    pub voter: ReplicaKey,
}

/// A leader resigns. The successor with the longest log comes first (Q10).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct EndQuorumEpoch {
    pub epoch: Epoch,
    pub leader: NodeId,
    pub successors: InlineVec<ReplicaKey, MAX_VOTERS>,
}

/// A fetch by a follower or an observer (Q6).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Fetch {
    pub epoch: Epoch,
    pub replica: ReplicaKey,
    /// The fetcher's log end: it asks for the records from there on, and acknowledges those below.
    /// A follower flushes them first (Q7). An observer that is still looking for the leader does
    /// not. That is safe even if the receiver already counts it as a voter: the observer does not
    /// have the record that made it one, and every majority of the earlier voters contains another
    /// replica that has the acknowledged records on disk.
    pub offset: Offset,
    pub last_epoch: Epoch,
    /// The fetcher's high watermark. The leader answers as soon as its own is higher, so that
    /// commits spread without delay (KIP-1166).
    pub high_watermark: Offset,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FetchResponse<B> {
    pub epoch: Epoch,
    pub leader: Option<NodeId>,
    /// `offset` and `last_epoch` of the fetch, by which the fetcher recognises a late response (as
    /// L4 does for partitions).
    pub offset: Offset,
    pub last_epoch: Epoch,
    pub outcome: FetchOutcome<B>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum FetchOutcome<B> {
    /// The logs agree: the records from `offset` on, if there are any, and the leader's high
    /// watermark.
    Records { batch: Option<B>, high_watermark: Offset },
    /// The logs diverge before `offset`. This is the leader's largest epoch that is not above the
    /// fetcher's, and its end (Q6). There is no high watermark to use (Q8).
    Diverging(EpochEnd),
    /// The leader's log begins after `offset`: fetch this snapshot first (Q11).
    Snapshot(SnapshotId),
    /// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH or NOT_LEADER_OR_FOLLOWER.
    Refused(ErrorCode),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct FetchSnapshot {
    pub epoch: Epoch,
    pub replica: ReplicaKey,
    pub snapshot: SnapshotId,
    /// Bytes that the fetcher already has.
    pub position: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FetchSnapshotResponse<B> {
    pub epoch: Epoch,
    pub leader: Option<NodeId>,
    pub snapshot: SnapshotId,
    pub position: u64,
    /// The chunk at `position` and whether it is the last one, or an error.
    pub chunk: Result<(B, bool), ErrorCode>,
}
