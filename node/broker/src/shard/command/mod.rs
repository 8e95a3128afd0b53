//! The commands of a shard, by the part that handles them.

mod fetch;
mod jobs;
mod shares;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Instant;

use kraft_base::partitions::{
    Compacted, ListOffset, ListedOffset, LogDirInfo, ProduceItem, Produced, Question, Trouble,
    Watch,
};
use kraft_model::cleaner::PurgePoint;
use kraft_model::metadata::{AlterAnswer, Image, IsrProposal};
use kraft_model::replica::{Acks, FetchOutcome, FetchPosition, ProducerEntry, ProducerStanding};
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicId, TopicPartition};
use kraft_peer::{CleanPoint, FetchedPartition, Repair};
use kraft_records::Records;
use kraft_storage::Committed;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::dependencies::DiskFailure;
use super::durability::Durability;
use crate::replication::SessionPart;

pub(crate) use fetch::{FetchPart, FetchedPart, Gathered, InFiles};
pub(crate) use jobs::{CheckedLog, CleanedLog, FlushedLog, RepairedLog};
pub(crate) use shares::{
    Acknowledged, CoordinatorAnswer, CoordinatorRequest, CoordinatorSender, CoordinatorTask, Key,
    ShareCommand, ShareFetchCursor, SharePartitionHandle, Waiter,
};

pub(crate) enum Command {
    Replicas(ReplicasCommand),
    Metadata(MetadataCommand),
    Append(AppendPart),
    Fetch(FetchPart),
    /// Answer this waiting fetch with the present records.
    CompleteNow(u64),
    /// Positions from a follower.
    ReplicaFetch(SessionPart),
    /// A response from a leader.
    Fetched {
        leader: NodeId,
        partitions: Vec<FetchedPartition>,
    },
    Replication(ReplicationCommand),
    Share(Box<ShareCommand>),
    Upkeep(UpkeepCommand),
    Repair(RepairCommand),
    Query(Query),
    /// Flush, write checkpoints, stop.
    Shutdown(oneshot::Sender<Durability>),
}

impl Command {
    /// The partitions for which a client waits.
    pub(crate) fn partitions(&self) -> Vec<TopicPartition> {
        match self {
            Command::Append(part) => part.items.iter().map(|(_, item)| item.partition).collect(),
            Command::Fetch(part) => part.items.iter().map(|(_, item)| item.partition).collect(),
            Command::Query(
                Query::ListOffset(Asked { id, .. })
                | Query::Producer(Asked { id, .. })
                | Query::Ask(id, _),
            )
            | Command::Upkeep(UpkeepCommand::DeleteRecords(Asked { id, .. })) => vec![*id],
            _ => Vec::new(),
        }
    }
}

/// For the core.
pub(crate) enum ReplicasCommand {
    /// Report the next change of each of these partitions.
    Watch(Weak<Watch>, Vec<TopicPartition>),
    /// Report the partitions of a topic that this broker leads.
    WatchLeaderships(&'static str, UnboundedSender<Leadership>),
    /// Keep the log with this number under another name, and begin a new one.
    SetAside {
        id: TopicPartition,
        log: u64,
    },
    DirectoryFailed(PathBuf, DiskFailure),
}

pub(crate) enum MetadataCommand {
    /// New metadata for this shard's partitions.
    Publish(ShardDelta),
    /// The metadata is complete: handle logs without a partition.
    LookAtStrays,
    /// Users have deleted these topics. `is_skipped`: the next image is a snapshot from after that.
    TopicsDeleted { topics: Arc<[TopicId]>, is_skipped: bool },
}

pub(crate) enum ReplicationCommand {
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
        /// Empty if the whole request has failed.
        answers: Vec<AlterAnswer>,
    },
    /// C14: the purge point of another replica.
    Purged(NodeId, TopicPartition, PurgePoint),
    /// C14: the purge point that a follower has taken.
    Adopted(NodeId, TopicPartition, PurgePoint),
}

pub(crate) enum UpkeepCommand {
    /// A commit of the journal has ended for these logs.
    Committed(Arc<Path>, Vec<FlushedLog<Committed>>),
    /// The group with this number has synced its logs' segments.
    Flushed {
        number: u64,
        group: Vec<FlushedLog>,
    },
    /// A journal has gone on to its other file.
    JournalTurned,
    DeleteRecords(Asked<i64, Offset>),
    /// How far another broker has compacted its logs.
    CleanPoints {
        peer: NodeId,
        points: Vec<CleanPoint>,
    },
    /// This shard may compact a log.
    MayClean(OwnedSemaphorePermit),
    /// A part of a log was compacted.
    Cleaned(CleanedLog),
    Trimmed(RepairedLog),
    /// Retention and compaction of all logs, or the compaction of one topic, without waiting for their time.
    Force(Option<String>, oneshot::Sender<Vec<Compacted>>),
}

pub(crate) enum RepairCommand {
    /// A read at this offset has failed, so the log may be damaged.
    ReadFailed(TopicPartition, Offset),
    /// A search by time has failed, so the log may be damaged.
    SearchFailed(TopicPartition),
    Checked(CheckedLog),
    /// A message of another replica.
    Message {
        peer: NodeId,
        id: TopicPartition,
        repair: Repair<Records>,
    },
    Repaired(RepairedLog),
    /// The controller has responded to the reports about logs, or will not.
    Reported,
}

pub(crate) enum Query {
    ListOffset(Asked<OffsetQuery, ListedOffset>),
    /// Anything that only reads one partition.
    Ask(TopicPartition, Question),
    /// A producer's state at the partition's leader.
    Producer(Asked<(Producer, Option<i32>), ProducerStanding>),
    LogDirs(oneshot::Sender<Vec<LogDirInfo>>),
    Troubles(oneshot::Sender<Vec<Trouble>>),
    /// The partitions that this broker leads and where a transaction is open.
    Unstable(oneshot::Sender<Vec<Unstable>>),
    /// The high watermarks of those partitions that this broker leads.
    HighWatermarks(Vec<TopicPartition>, oneshot::Sender<HighWatermarks>),
    /// The high watermarks of all logs with records.
    Ends(oneshot::Sender<HighWatermarks>),
}

pub(crate) type HighWatermarks = Vec<(TopicPartition, Offset)>;

pub(crate) type Read = FetchOutcome<Option<Records>>;

/// The changes of a new image for one shard.
pub(crate) struct ShardDelta {
    pub image: Arc<Image>,
    pub present: Vec<TopicPartition>,
    /// Partitions of which this broker no longer has a replica.
    pub gone: Vec<TopicPartition>,
    /// Images were skipped before this one, so a missing partition may not have been deleted by a
    /// user.
    pub has_skipped: bool,
}

/// The batches of one produce request for one shard, with their positions in the request.
pub(crate) struct AppendPart {
    pub items: Vec<(usize, ProduceItem)>,
    pub acks: Acks,
    /// `None`: the batches wait until they are committed or refused.
    pub deadline: Option<Instant>,
    pub answer: oneshot::Sender<Vec<(usize, Result<Produced, ErrorCode>)>>,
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

/// A partition where consumers of committed records cannot read everything that others can.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unstable {
    pub partition: TopicPartition,
    pub last_stable: Offset,
    pub high_watermark: Offset,
    /// The producer whose transaction is the oldest there. `None` if only its marker is not committed yet.
    pub producer: Option<ProducerEntry>,
}

/// A change of leadership on this broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Leadership {
    /// This broker leads the partition in `epoch`, perhaps again. Earlier leaders have appended all
    /// records below `end`.
    Led { partition: TopicPartition, epoch: LeaderEpoch, end: Offset },
    /// This broker no longer leads the partition.
    Lost { partition: TopicPartition },
}
