//! The broker behind the client listener: partitions, metadata and the controller.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use kraft_model::metadata::{Broker, Image, Request, Response};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica::{Acks, Marker, Origin, ProducerEntry, ProducerStanding};
use kraft_model::transaction::{Producer, TransactionState};
use kraft_model::{
    ClusterId, EpochEnd, ErrorCode, LeaderEpoch, Offset, TopicPartition, group, transaction,
};
use tokio::sync::OwnedMutexGuard;

use super::access::Authorizer;
use super::budget::{Budget, Taken};
use super::memory::RequestMemory;
use super::waits::Waits;
use crate::audit::Audit;
use crate::config::NodeConfig;
use crate::fair_queue::Requester;
use crate::peer::QuorumView;
use crate::quota::Usage;
use crate::storage::{AbortedTransaction, VoterEndpoint};

/// A connection's right to send batches to the log, one request after the other. It ends when all
/// batches of a request are queued. From then on the shards count their memory.
#[derive(Debug)]
pub struct ProduceOrder {
    _order: OwnedMutexGuard<()>,
    _memory: Option<RequestMemory>,
}

impl ProduceOrder {
    pub fn new(order: OwnedMutexGuard<()>, memory: Option<RequestMemory>) -> ProduceOrder {
        ProduceOrder { _order: order, _memory: memory }
    }
}

/// The broker behind the client listener. Only [`super::Call`] uses it, on behalf of the APIs.
/// Handlers run on the thread of their connection, so the futures need not be `Send`.
pub trait Backend: Authorizer {
    fn config(&self) -> &NodeConfig;

    /// Resolves when this broker can serve clients: it is unfenced in its own metadata. Before
    /// that, its metadata may lack brokers and topics, and clients would believe it.
    fn ready(&self) -> LocalBoxFuture<'_, ()>;

    /// The committed metadata that this broker has replayed.
    fn image(&self) -> Arc<Image>;

    /// Resolves when [`Backend::image`] ends after `seen`.
    fn image_changed(&self, seen: Offset) -> LocalBoxFuture<'_, ()>;

    /// Whether Metadata responses contain this broker ([`super::RecentlyFenced`]).
    fn is_listed(&self, broker: &Broker) -> bool;

    /// How much of their quotas the clients have used.
    fn usage(&self) -> &Arc<Usage>;

    fn audit(&self) -> &Audit;

    /// The time of the cluster, in milliseconds since 1970.
    fn now_ms(&self) -> i64 {
        crate::clock::now_ms()
    }

    fn cluster_id(&self) -> ClusterId;

    /// The cluster's id as clients see it: the text with which it was formatted.
    fn cluster_name(&self) -> String {
        self.cluster_id().to_string()
    }

    /// Sends a request to the active controller, and waits for a new one if there is none.
    /// [`Response::NotController`] means REQUEST_TIMED_OUT here.
    fn controller(&self, request: Request, timeout: Duration) -> LocalBoxFuture<'_, Response>;

    /// Appends batches. The results are in the order of `items`. With [`Acks::None`] it does not
    /// wait for other brokers. `order` ends when all batches are queued for the log.
    fn append(
        &self,
        items: Vec<ProduceItem>,
        acks: Acks,
        timeout: Duration,
        order: ProduceOrder,
    ) -> LocalBoxFuture<'_, Vec<Result<Produced, ErrorCode>>>;

    /// Waits until `min_bytes` can be read, `max_wait` has passed or `waits` has ended. The results
    /// are in the order of `spec.items`.
    fn fetch<'a>(&'a self, spec: FetchSpec, waits: &'a Waits) -> LocalBoxFuture<'a, Fetched>;

    fn list_offset(
        &self,
        partition: TopicPartition,
        leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> LocalBoxFuture<'_, Result<ListedOffset, ErrorCode>>;

    fn end_of_epoch(
        &self,
        partition: TopicPartition,
        current: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> LocalBoxFuture<'_, Result<EpochEnd, ErrorCode>>;

    /// Moves the log's start. -1 means the high watermark. Returns the new start.
    fn delete_records(
        &self,
        partition: TopicPartition,
        before: i64,
    ) -> LocalBoxFuture<'_, Result<Offset, ErrorCode>>;

    /// Sends a request to this broker's coordinator of a partition of `__consumer_offsets`.
    /// Dropping the future cancels a request that waits for other members.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS or COORDINATOR_NOT_AVAILABLE
    fn group<'a>(
        &'a self,
        from: &'a Requester,
        partition: TopicPartition,
        request: group::Request,
    ) -> LocalBoxFuture<'a, Result<group::Response, ErrorCode>>;

    /// Sends a request to the coordinator of a transactional id on this broker.
    ///
    /// # Errors
    /// As [`Backend::group`].
    fn transaction<'a>(
        &'a self,
        from: &'a Requester,
        id: &'a str,
        request: transaction::Request,
    ) -> LocalBoxFuture<'a, Result<transaction::Response, ErrorCode>>;

    /// As [`Backend::transaction`], but on whichever broker the coordinator is.
    fn transaction_anywhere<'a>(
        &'a self,
        from: &'a Requester,
        id: &'a str,
        request: transaction::Request,
    ) -> LocalBoxFuture<'a, Result<transaction::Response, ErrorCode>>;

    /// The committed state of all transactional ids that this broker coordinates.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS
    fn transactions(&self) -> LocalBoxFuture<'_, Result<Vec<TransactionState>, ErrorCode>>;

    /// All producers that a partition's leader knows. This broker must be the leader.
    fn producers(
        &self,
        partition: TopicPartition,
    ) -> LocalBoxFuture<'_, Result<Vec<ProducerEntry>, ErrorCode>>;

    /// A producer's state at a partition's leader. This broker must be the leader. `announced` is
    /// the first sequence number of a batch of transaction version 1 that has arrived (T25).
    fn producer(
        &self,
        partition: TopicPartition,
        producer: Producer,
        announced: Option<i32>,
    ) -> LocalBoxFuture<'_, Result<ProducerStanding, ErrorCode>>;

    /// Ends a producer's transaction in a partition that this broker leads. Returns when the marker is
    /// committed.
    fn write_marker(
        &self,
        partition: TopicPartition,
        producer: Producer,
        marker: Marker,
    ) -> LocalBoxFuture<'_, Result<(), ErrorCode>>;

    /// The next producer id from this broker's block (K6).
    fn producer_id(&self) -> LocalBoxFuture<'_, Result<i64, ErrorCode>>;

    fn quorum(&self) -> LocalBoxFuture<'_, Result<QuorumView, ErrorCode>>;

    /// Changes the voters through the quorum's leader (KIP-853). `endpoints` are those of the
    /// voter.
    fn change_voters(
        &self,
        change: VoterChange,
        endpoints: Vec<VoterEndpoint>,
        timeout: Duration,
    ) -> LocalBoxFuture<'_, Result<(), VoterChangeError>>;

    fn log_dirs(&self) -> LocalBoxFuture<'_, Vec<LogDirInfo>>;
}

/// One record batch for one partition, whose format and CRC are checked.
#[derive(Clone, Debug)]
pub struct ProduceItem {
    pub partition: TopicPartition,
    pub batch: Bytes,
    pub origin: Origin,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Produced {
    pub base: Offset,
    /// Milliseconds since the Unix epoch if the topic uses `LogAppendTime`, otherwise -1.
    pub append_time_ms: i64,
    pub log_start: Offset,
}

#[derive(Clone, Debug)]
pub struct FetchSpec {
    pub items: Vec<FetchItem>,
    pub max_wait: Duration,
    pub min_bytes: usize,
    pub max_bytes: usize,
    /// Reads reserve their memory here first. Without free memory nothing is read.
    pub memory: Arc<Budget>,
}

#[derive(Clone, Copy, Debug)]
pub struct FetchItem {
    pub partition: TopicPartition,
    pub offset: Offset,
    /// The leader epoch that the client knows.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The epoch of the client's last record, to detect a truncation (KIP-595).
    pub last_epoch: Option<LeaderEpoch>,
    pub max_bytes: usize,
    /// The client does not support reading from followers (KIP-392).
    pub from_leader_only: bool,
    /// The offset is checked, and no records are read.
    pub only_check: bool,
    /// Only records of committed transactions, and those without a transaction (T28).
    pub committed_only: bool,
}

/// The result of a fetch, and the memory that it uses.
#[derive(Debug, Default)]
pub struct Fetched {
    pub items: Vec<FetchedItem>,
    pub memory: Vec<Taken>,
}

#[derive(Clone, Debug)]
pub struct FetchedItem {
    pub partition: TopicPartition,
    pub result: Result<FetchRead, ErrorCode>,
}

#[derive(Clone, Debug)]
pub struct FetchRead {
    pub high_watermark: Offset,
    pub last_stable: Offset,
    /// Up to here the consumer can read now.
    pub below: Offset,
    pub log_start: Offset,
    /// The client's log has diverged from this one: the last epoch and offset that they share.
    pub diverging: Option<EpochEnd>,
    /// Whole record batches, starting with the one that contains the offset.
    pub records: Vec<Bytes>,
    /// The transactions of which the consumer must skip records.
    pub aborted: Vec<AbortedTransaction>,
}

impl FetchRead {
    /// F3: whether each replica in the ISR can continue at this offset.
    pub fn is_everywhere(&self, offset: Offset) -> bool {
        self.diverging.is_none() && (self.log_start..=self.high_watermark).contains(&offset)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ListOffset {
    Earliest,
    Latest,
    /// The last stable offset (T27).
    LatestStable,
    /// The offset of the largest timestamp.
    MaxTimestamp,
    /// The first offset at or after this time, in milliseconds since the Unix epoch.
    Timestamp(i64),
    /// As `MaxTimestamp`, if that is below the last stable offset.
    StableMaxTimestamp,
    /// As `Timestamp`, if that is below the last stable offset.
    StableTimestamp(i64),
}

impl ListOffset {
    /// Whether the log has to be read for it.
    pub fn is_search(self) -> bool {
        !matches!(self, ListOffset::Earliest | ListOffset::Latest | ListOffset::LatestStable)
    }
}

/// Offset and timestamp are -1 if there is no match.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ListedOffset {
    pub offset: i64,
    pub timestamp: i64,
    pub leader_epoch: LeaderEpoch,
}

#[derive(Clone, Debug)]
pub struct LogDirInfo {
    pub path: String,
    pub total_bytes: i64,
    pub usable_bytes: i64,
    pub error: Option<ErrorCode>,
    /// Partition, size in bytes, and offset lag.
    pub replicas: Vec<(TopicPartition, i64, i64)>,
}
