//! The commands of a shard.

use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Instant;

use kraft_model::metadata::{IsrProposal, Response};
use kraft_model::replica::{Acks, FetchOutcome, FetchPosition, ProducerEntry, ProducerStanding};
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicId, TopicPartition};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::consume::FetchPart;
use super::dependencies::DiskFailure;
use super::durability::Durability;
use super::leadership::LeadershipWatcher;
use super::publish::ShardDelta;
use super::shares::ShareCommand;
use crate::replication::SessionPart;
use kraft_base::partitions::{
    ListOffset, ListedOffset, LogDirInfo, ProduceItem, Produced, Question, Trouble, Watch,
};
use kraft_peer::{CleanPoint, FetchedPartition, Repair};
use kraft_records::Records;
use kraft_storage::{Checked, Cleaned, Flushed, Repaired, StorageError};

pub(crate) enum Command {
    /// New metadata for this shard's partitions.
    Publish(ShardDelta),
    Append(AppendPart),
    Fetch(FetchPart),
    /// Answer this waiting fetch with the present records.
    CompleteNow(u64),
    /// Report the next change of each of these partitions.
    Watch(Weak<Watch>, Vec<TopicPartition>),
    Share(Box<ShareCommand>),
    ListOffset(Asked<OffsetQuery, ListedOffset>),
    /// Anything that only reads one partition.
    Ask(TopicPartition, Question),
    DeleteRecords(Asked<i64, Offset>),
    /// A producer's state at the partition's leader.
    Producer(Asked<(Producer, Option<i32>), ProducerStanding>),
    LogDirs(oneshot::Sender<Vec<LogDirInfo>>),
    Troubles(oneshot::Sender<Vec<Trouble>>),
    /// The partitions that this broker leads and where a transaction is open.
    Unstable(oneshot::Sender<Vec<Unstable>>),
    /// Report the high watermarks of those partitions that this broker leads.
    HighWatermarks(Vec<TopicPartition>, oneshot::Sender<Vec<(TopicPartition, Offset)>>),
    /// Positions from a follower.
    ReplicaFetch(SessionPart),
    /// A response from a leader.
    Fetched {
        leader: NodeId,
        partitions: Vec<FetchedPartition>,
    },
    UnknownSession {
        leader: NodeId,
        sequence: u64,
    },
    LinkUp(NodeId),
    LinkDown(NodeId),
    /// Records for a follower were read from the disk.
    Read {
        follower: NodeId,
        id: TopicPartition,
        position: FetchPosition,
        outcome: Read,
    },
    AlterPartitionResponse {
        proposals: Vec<IsrProposal>,
        response: Response,
    },
    /// `named` has the reason if the names of new partitions could not be flushed.
    Flushed {
        group: Vec<FlushedLog>,
        named: Option<DiskFailure>,
    },
    /// How far another broker has compacted its logs.
    CleanPoints {
        peer: NodeId,
        points: Vec<CleanPoint>,
    },
    /// This shard may compact a log.
    MayClean(OwnedSemaphorePermit),
    /// A part of a log was compacted.
    Cleaned(CleanedLog),
    /// Report the partitions of a topic that this broker leads.
    WatchLeaderships(LeadershipWatcher),
    /// The metadata is complete: handle logs without a partition.
    LookAtStrays,
    /// The controller has responded to the reports about logs, or will not.
    Reported,
    /// A read at this offset has failed, so the log may be damaged.
    ReadFailed(TopicPartition, Offset),
    /// A search by time has failed, so the log may be damaged.
    SearchFailed(TopicPartition),
    Checked(CheckedLog),
    /// A message of another replica.
    Repair {
        peer: NodeId,
        id: TopicPartition,
        repair: Repair<Records>,
    },
    Repaired(RepairedLog),
    Trimmed(RepairedLog),
    /// Keep the log with this number under another name, and begin a new one.
    SetAside {
        id: TopicPartition,
        log: u64,
    },
    DirectoryFailed(PathBuf, DiskFailure),
    /// Users have deleted these topics. `is_skipped`: the next image is a snapshot from after that.
    TopicsDeleted {
        topics: Arc<[TopicId]>,
        is_skipped: bool,
    },
    /// Retention and compaction of all logs, or the compaction of one topic.
    Hasten(Option<String>, oneshot::Sender<Vec<kraft_base::faults::Compacted>>),
    /// Report the high watermarks of all logs with records.
    Ends(oneshot::Sender<Vec<(TopicPartition, Offset)>>),
    /// Flush, write checkpoints, stop.
    Shutdown(oneshot::Sender<Durability>),
}

pub(crate) type Read = FetchOutcome<Option<Records>>;

/// The batches of one produce request for one shard, with their positions in the request.
pub(crate) struct AppendPart {
    pub items: Vec<(usize, ProduceItem)>,
    pub acks: Acks,
    /// `None`: the batches wait until they are committed or refused.
    pub deadline: Option<Instant>,
    pub answer: oneshot::Sender<Vec<(usize, Result<Produced, ErrorCode>)>>,
}

/// A partition where consumers of committed records cannot read everything that others can.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unstable {
    pub partition: TopicPartition,
    pub last_stable: Offset,
    pub high_watermark: Offset,
    /// The producer whose transaction is the oldest there. `None` if only its marker is not committed yet.
    pub producer: Option<ProducerEntry>,
}

/// The result of one log's flush.
pub(crate) struct FlushedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    pub result: Result<Flushed, DiskFailure>,
}

/// The result of a job that compacts a log.
pub(crate) struct CleanedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    pub turn: OwnedSemaphorePermit,
    pub result: Result<Cleaned, StorageError>,
}

/// The result of the check of one segment.
pub(crate) struct CheckedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    /// The version of its segments.
    pub version: u64,
    pub from: Offset,
    /// A failed read was its reason.
    pub is_urgent: bool,
    pub bytes: u64,
    pub began: Instant,
    pub result: Result<Checked, StorageError>,
}

/// The result of the repair of one segment.
pub(crate) struct RepairedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    /// Those from other replicas.
    pub bytes: usize,
    pub result: Result<Repaired, StorageError>,
}

/// A position in a log, for a client that knows this leader epoch.
pub(crate) struct OffsetQuery {
    pub epoch: Option<LeaderEpoch>,
    pub query: ListOffset,
    /// For a search by timestamp: the right to run it now.
    pub turn: Option<OwnedSemaphorePermit>,
}

/// A request that changes one partition, or that needs more of its shard than a [`Question`] sees.
pub(crate) struct Asked<Q, A> {
    pub id: TopicPartition,
    pub asked: Q,
    pub answer: oneshot::Sender<Result<A, ErrorCode>>,
}
