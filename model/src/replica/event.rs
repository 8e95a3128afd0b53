//! The interface of the replica machine: what can happen to it, and what it asks for.

use serde::{Deserialize, Serialize};

use crate::metadata::{IsrProposal, LogReport, View};
use crate::mirror::IdRange;
use crate::producer::TransactionVersion;
use crate::{
    BrokerEpoch, Bug, ErrorCode, LeaderEpoch, NodeId, Offset, PartitionEpoch, ProducerEpoch,
    ProducerId, Rules,
};

use super::message::{Fetch, FetchOutcome, FetchPosition, Fetched, Objection};

/// Identifies a produce request within one shard, so that its response finds the right connection.
pub type RequestId = u64;

/// Something that happened to a partition's replica. `B` is the log's batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Event<B> {
    /// The metadata that this broker has replayed, sent whenever it has changed. The shell leaves
    /// out images from before the broker's present registration: they may name it the leader of an
    /// epoch in which it had records that it has lost since (L6).
    View(Box<View>),
    /// A record batch from a client or a coordinator; the shell has checked its format and CRC.
    /// [`Effect::ProduceResponse`] is the response, immediately for [`Acks::None`].
    Append {
        request: RequestId,
        batch: B,
        acks: Acks,
        origin: Origin,
    },
    /// A request with [`Acks::All`] has waited as long as the client allows.
    RequestExpired(RequestId),
    /// A follower's fetch. [`Effect::FetchResponse`] answers it in the same step.
    Fetch(Fetch),
    /// The leader's response to [`Effect::Fetch`].
    Fetched {
        leader: NodeId,
        answer: Fetched<B>,
    },
    /// The fetch got no response (link down, timeout). Send it again when there is a link.
    FetchFailed {
        leader: NodeId,
        position: FetchPosition,
    },
    /// The controller's response to [`Effect::AlterPartition`], or `None` if there will be none
    /// (connection lost, no controller). `leader_epoch` and `partition_epoch` are those of the
    /// request.
    AlterPartitionResponse {
        leader_epoch: LeaderEpoch,
        partition_epoch: PartitionEpoch,
        answer: Option<Result<(), ErrorCode>>,
    },
    /// This follower has not fetched anything for `replica.lag.time.max.ms`.
    FollowerSilent(NodeId),
    Timeout(Timer),
    /// The log is flushed up to this offset. Sent only if acknowledgements wait for the flush
    /// (`log.flush`).
    Flushed(Offset),
    /// Retention or DeleteRecords has moved the log's start.
    StartMoved(Offset),
    /// Comes every few minutes. Forget producers without a batch for `expiration` milliseconds
    /// (`producer.id.expiration.ms`). `now` is in milliseconds since the Unix epoch.
    ProducersChecked {
        now: i64,
        expiration: i64,
    },
    /// The topic was deleted, or this broker is no longer a replica of the partition. The replica
    /// stops; the shell deletes the log.
    ReplicaRemoved,
    /// A batch of transaction version 1 that begins with this sequence number has arrived. [`Event::Append`]
    /// follows only if the transaction's coordinator agrees (T25).
    Announced {
        producer: ProducerId,
        epoch: ProducerEpoch,
        sequence: i32,
    },
    /// Whether the log has damaged records that another replica may have (D4).
    Damaged(bool),
    /// Damaged records were replaced by those of another replica.
    Repaired,
    /// A follower's [`Effect::Object`].
    Objection {
        follower: NodeId,
        broker_epoch: BrokerEpoch,
        objection: Objection,
    },
    /// The leader's [`Effect::Overrule`].
    Overruled {
        leader: NodeId,
        objection: Objection,
    },
    /// Whether the topic is a mirror topic (M1), by the metadata of the next [`Event::View`].
    Mirrors(bool),
}

/// Something for the shell to do, in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect {
    /// The response to a produce request.
    ProduceResponse {
        request: RequestId,
        result: Result<Appended, ErrorCode>,
    },
    /// The response to a follower's fetch. `Records` holds the offset from which the shell must
    /// read. If there is nothing to read, the shell may wait until there is.
    FetchResponse {
        follower: NodeId,
        position: FetchPosition,
        outcome: FetchOutcome<Offset>,
    },
    /// Fetch from `leader`, beginning at `position`. This replaces the previous fetch.
    Fetch {
        leader: NodeId,
        position: FetchPosition,
    },
    /// Stop fetching this partition.
    StopFetching,
    /// Send the leader's ISR proposal to the controller (L3). Only one is open at a time.
    AlterPartition(IsrProposal),
    /// The log's end, its start or the high watermark has moved: the waiting fetches of followers
    /// and consumers may have something to read.
    WakeFetches,
    /// Flush the log, then report [`Event::Flushed`].
    Flush,
    /// The log was truncated to this offset: drop caches and index entries from there on.
    Truncated(Offset),
    SetTimer(Timer),
    CancelTimer(Timer),
    /// The replica leads from now on, or it does not. For coordinators, logs and metrics.
    Became {
        leader: bool,
        epoch: LeaderEpoch,
    },
    /// There is another ISR in force. For logs and metrics.
    IsrChanged {
        shrunk: bool,
    },
    /// The leader sent something that cannot be true: log `why` for the operator. The replica
    /// fetches again later.
    Reject {
        leader: Option<NodeId>,
        why: &'static str,
    },
    /// This replica has broken an invariant by what it did or has stored.
    Violation(&'static str),
    /// Send this to the controller. It may be lost.
    Report(LogReport),
    /// Send this to the leader. It may be lost.
    Object {
        leader: NodeId,
        objection: Objection,
    },
    /// Send the objection back to its follower. It may be lost.
    Overrule {
        follower: NodeId,
        objection: Objection,
    },
    /// The leader has resigned, because `holder` has records that it lacks. For logs.
    Resigned {
        holder: NodeId,
    },
    /// The next fetch will truncate these committed records. Keep a copy, unless a user has allowed their loss.
    GaveUp {
        from: Offset,
        to: Offset,
    },
}

pub type Effects = Vec<Effect>;

/// The sender of a batch, and what is known of the batch's transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Origin {
    Client,
    /// A client's batch that may open a transaction here: the transaction coordinator knows that the
    /// transaction writes to this partition. Before it was asked, the producer's last batch or marker
    /// here ended at `since` (T26).
    Joined {
        since: Offset,
        version: TransactionVersion,
    },
    /// The coordinator over this partition, which has decided on the batch in this leader epoch (L7).
    Coordinator(LeaderEpoch),
    /// The transaction coordinator, with a marker (T24).
    Marker(TransactionVersion),
    /// A marker for a hanging transaction (T19, T34). Before the transaction coordinators were asked, the
    /// producer's last batch or marker here ended at `since`.
    Repair {
        since: Offset,
    },
    /// Consecutive batches of another cluster, with their offsets (M2). `own` are the producer ids of this cluster.
    /// The response has the log's end as its `base`.
    Mirror {
        own: IdRange,
    },
    /// The schema registry, which has decided on the batch in this leader epoch, for a log with this end.
    Registry {
        epoch: LeaderEpoch,
        end: Offset,
    },
}

impl Origin {
    /// R1: other programs may write to the registry's topic too.
    pub fn may_append_at(self, log_end: Offset, rules: impl Rules) -> bool {
        !matches!(self, Origin::Registry { end, .. } if end != log_end)
            || rules.injects(Bug::AppendBehindForeign)
    }
}

/// When a produce request is acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Acks {
    /// Never: the client expects no response.
    None,
    /// When the batch is in the leader's log.
    Leader,
    /// When the batch is below the high watermark, with |ISR| >= min.insync.replicas (I5).
    All,
}

/// The position of a batch in the log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Appended {
    pub base: Offset,
    /// The log's start when the batch was appended.
    pub log_start: Offset,
    /// The batch is a duplicate; this is the position of the original (I2).
    pub duplicate: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// `replica.lag.time.max.ms` since this follower last caught up. Set only while it is behind,
    /// so that idle partitions cost nothing.
    Lag(NodeId),
    /// Send the ISR proposal again.
    AlterRetry,
    /// Fetch again after the leader has refused (`replica.fetch.backoff.ms`).
    FetchRetry,
    /// Repeat the report about the log.
    Report,
}
