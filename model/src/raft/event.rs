//! The interface of the quorum machine: its events and effects.

use serde::{Deserialize, Serialize};

use super::message::Message;
use super::{VoterChange, VoterChangeError};
use crate::log::SnapshotId;
use crate::{Epoch, NodeId, Offset, ReplicaKey};

/// Something that happened. `B` is the log's batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Event<B> {
    /// The process has started. The first event, sent once.
    Started,
    /// A timer that [`Effect::SetTimer`] has started ran out.
    Timeout(Timer),
    /// A message arrived over the link from node `from`.
    Received { from: NodeId, message: Message<B> },
    /// The longest wait for a fetch that [`Effect::ParkFetch`] left with the shell is over: answer
    /// it now, even if there is nothing new.
    ParkExpired { from: NodeId, fetch: super::Fetch },
    /// The log is flushed up to this offset.
    Flushed(Offset),
    /// There is a link to the controller `node`, and its identity is proved: the configuration, the
    /// log, another controller or [`Effect::Connect`] names it. It may take part in elections (Q13).
    /// Sent again for every open link of this kind after [`Effect::VotersChanged`].
    Connected(NodeId),
    /// The link to `node` is down. This does not mean that the node is dead; the link may be back
    /// in a moment.
    Disconnected(NodeId),
    /// The process of `node` is dead: the link was closed and new connections are refused. Acting
    /// on it is always safe; the models send this event at any time.
    PeerGone(NodeId),
    /// The controller `from` has described its quorum, whose voters do not include this node.
    NotAmongVoters { from: NodeId, epoch: Epoch, leader: NodeId },
    /// One atomic batch of records from the controller machine, to be appended by the leader. Its
    /// base offset is the log's end.
    Propose(B),
    /// A snapshot of this node's own state machine is written and durable (Q11).
    SnapshotWritten(SnapshotId),
    /// The snapshot whose last chunk came with [`Effect::StoreSnapshotChunk`] is durable and
    /// loaded.
    SnapshotInstalled(SnapshotId),
    /// A request to change the voters (Q12). [`Effect::ChangeVotersResponse`] has the same `id`.
    /// The shell has already given the log the voter's endpoints.
    ChangeVoters { id: u64, change: VoterChange },
    /// The process is about to stop in an orderly way: a leader resigns and sends EndQuorumEpoch
    /// (Q10).
    Resign,
    /// A message arrived over a link that is not proved to be with `from`. It changes nothing, but
    /// it may lead to [`Effect::Connect`] (Q13).
    Unproved { from: NodeId, message: Message<B> },
}

/// Something for the shell to do. The effects of one step are carried out in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect<B> {
    /// Write epoch, leader and vote to disk with an fsync. They replace the previous ones.
    Store(StoredState),
    /// Send `message` to `to` as soon as `gate` allows. The message may get lost.
    Send {
        to: NodeId,
        message: Message<B>,
        gate: Gate,
    },
    /// Flush the log, then report [`Event::Flushed`].
    Flush,
    /// There is nothing new for this fetch. Keep the request, and return it as [`Event::Received`]
    /// after the next [`Effect::WakeFetches`], or as [`Event::ParkExpired`] after the longest wait.
    /// One for each node: a newer fetch replaces it, and a closed link removes it.
    ParkFetch {
        from: NodeId,
        fetch: super::Fetch,
    },
    /// The log's end or the high watermark has moved: return all parked fetches.
    WakeFetches,
    /// Start or restart a timer. The shell chooses its length and jitter.
    SetTimer(Timer),
    CancelTimer(Timer),
    /// The leader of this epoch, or `None` if it is unknown. Also sent when this node leads; it
    /// must not act as controller before [`Effect::Lead`].
    LeaderChanged {
        leader: Option<NodeId>,
        epoch: Epoch,
    },
    /// This node leads, and all records of earlier epochs are committed; they end below `start`.
    /// Activate the controller (Q5, KAFKA-15345).
    Lead {
        epoch: Epoch,
        start: Offset,
    },
    /// This node is no longer the leader. Deactivate the controller (K2).
    LostLeadership {
        epoch: Epoch,
    },
    /// All records below this offset are committed: replay them, and send the responses that waited
    /// for them.
    Committed(Offset),
    /// Another Voters record is in force (Q12): connect to all voters that it names, and report
    /// those already connected as [`Event::Connected`]. On a leader the log's end has moved, too.
    VotersChanged,
    /// The response to [`Event::ChangeVoters`]: the change is committed, or why that is not
    /// certain.
    ChangeVotersResponse {
        id: u64,
        result: Result<(), VoterChangeError>,
    },
    /// Write a chunk of a snapshot that is being fetched. After the `last` one make the snapshot
    /// durable, load it, and report [`Event::SnapshotInstalled`].
    StoreSnapshotChunk {
        snapshot: SnapshotId,
        position: u64,
        bytes: B,
        last: bool,
    },
    /// `peer` sent something that cannot be true (Q13): close the links to it, and log `why` for
    /// the operator.
    Reject {
        peer: NodeId,
        why: &'static str,
    },
    /// This node has broken an invariant by what it did or has stored. The process must stop.
    Violation(&'static str),
    /// This node may have missed that the other one has become a voter, or has moved (Q13). If both
    /// are controllers, connect to the endpoint that it reports, and report [`Event::Connected`].
    Connect(NodeId),
}

/// The effects of a step, in order. The shell owns the vector and reuses it.
pub type Effects<B> = Vec<Effect<B>>;

/// The state that must be on disk before a message may be sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Gate {
    /// Nothing.
    None,
    /// The latest [`Effect::Store`] (Q2).
    Stored,
}

/// The quorum's timers. The shell chooses their lengths: see `node/controller/src/quorum`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// Until the next vote or pre-vote, for a voter that knows no leader or is a candidate. The
    /// shell adds jitter. There is only one election timer: setting or cancelling it with any delay
    /// replaces or stops it.
    Election(ElectionDelay),
    /// A follower or observer has received nothing from its leader.
    Fetch,
    /// No majority of the voters has fetched from the leader (Q9).
    CheckQuorum,
    /// The leader sends BeginQuorumEpoch again to voters that have not fetched (Q5).
    Announce,
    /// Repeat a request that was refused or not answered.
    Retry,
    /// A voter change has taken too long (Q12).
    VoterChange,
}

/// How long an election timer runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ElectionDelay {
    /// `controller.quorum.election.timeout.ms`, with jitter.
    Full,
    /// 0 to 50 ms: the voter knows no leader, and has links to a majority of the voters.
    Fresh,
    /// The leader is dead or has resigned: 30 ms times the voter's rank among the successors, plus
    /// jitter.
    Ranked(u8),
    /// After a lost election: exponential back-off with jitter.
    Backoff(u8),
}

/// The state that survives a restart: the contents of the `quorum-state` file (Q2).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct StoredState {
    pub epoch: Epoch,
    pub leader: Option<NodeId>,
    pub vote: Option<ReplicaKey>,
}
