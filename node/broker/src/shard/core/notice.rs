//! How the parts of a shard learn what the core and other parts have done.

use std::ops::Range;

use kraft_model::metadata::{IsrProposal, LogReport};
use kraft_model::replica::{Acks, Appended, FetchOutcome, FetchPosition, RequestId};
use kraft_model::{ErrorCode, NodeId, Offset, TopicPartition};
use kraft_records::RecordBatch;

use crate::shard::durability::Durability;

/// A part with a method `notice` gets all of them, in the order in which they have arisen, and picks its own.
pub(crate) enum Notice {
    /// A replica has its newest metadata.
    Applied(TopicPartition),
    /// A slice of new metadata was applied.
    MetadataApplied,
    /// The replica was removed. A new one may have taken its place already.
    Removed(TopicPartition),
    /// The replica's disk has failed, so it takes no more steps.
    Offline(TopicPartition),
    /// A write or an fsync has failed, with this consequence.
    DiskFailed(Durability),
    /// The replica has become the leader, or a follower.
    NewRole(TopicPartition),
    /// The log's end, its start or the high watermark has moved.
    Changed(TopicPartition),
    /// The leader has appended a batch. Its header is the one that the client has sent, with the base offset in the log.
    Appended(TopicPartition, RecordBatch, Acks),
    /// A batch has its result. Only the first one counts.
    ProduceResponse(RequestId, Result<Appended, ErrorCode>),
    /// The leader's response to a follower. `Records` has the offset from which to read.
    FetchResponse {
        id: TopicPartition,
        follower: NodeId,
        position: FetchPosition,
        outcome: FetchOutcome<Offset>,
    },
    /// The follower fetches from this leader, instead of what it has fetched before.
    Fetch(TopicPartition, NodeId, FetchPosition),
    StopFetching(TopicPartition),
    /// The leader proposes another ISR.
    AlterPartition(IsrProposal),
    WantsFlush(TopicPartition),
    /// The log has new segments, or files that wait for their deletion.
    WantsCheckpoint(TopicPartition),
    /// A compaction of the log begins.
    Compacting(TopicPartition),
    /// The records at these offsets may be damaged.
    Suspect(TopicPartition, Range<Offset>),
    /// The log has new holes, or a flawed segment with this base offset.
    WantsRepair(TopicPartition, Option<Offset>),
    /// A finding for the controller.
    Report(LogReport),
}
