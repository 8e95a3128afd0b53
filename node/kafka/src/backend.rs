//! The broker behind the client listener: partitions, metadata and the controller.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use kraft_base::audit::Audit;
use kraft_base::coordinators::CoordinatorRoutes;
use kraft_base::faults::{Faults, FaultyApi};
use kraft_base::http::Opened;
use kraft_base::limits::fair_queue::Requester;
use kraft_base::partitions::{
    FetchSpec, Fetched, FileRanges, ListOffset, ListedOffset, LogDirInfo, PartitionView,
    ProduceItem, ProduceOrder, Produced, Question, Trouble, Waits, Watch,
};
use kraft_base::quorum_view::ControllerSettings;
use kraft_base::quorum_view::QuorumView;
use kraft_base::registry::{Checked, Misfit};
use kraft_base::secure::sasl::Logins;
use kraft_base::shares::Shares;
use kraft_config::NodeConfig;
use kraft_model::NodeId;
use kraft_model::group::GroupService;
use kraft_model::metadata::{Broker, Image, NewTopic, Refusal, Request, Response};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica::{Acks, Marker, ProducerEntry, ProducerStanding};
use kraft_model::transaction::{Producer, TransactionState};
use kraft_model::{
    ClusterId, EpochEnd, ErrorCode, LeaderEpoch, Offset, TopicPartition, group, transaction,
};
use kraft_storage::VoterEndpoint;

use super::access::Authorizer;
use super::request_metrics::RequestMetrics;
use crate::quota::Usage;

/// The broker behind the client listener. Only [`super::Call`] uses it, on behalf of the APIs.
/// Handlers run on the thread of their connection, so the futures need not be `Send`.
///
/// A method has a body only if it is written with the others, so that no implementation can forget one.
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

    /// H6: other brokers have taken over, and this one's metadata is out of date.
    fn is_replaced(&self) -> bool {
        false
    }

    /// How much of their quotas the clients have used.
    fn usage(&self) -> &Arc<Usage>;

    /// `None` if nobody can read them.
    fn request_metrics(&self) -> Option<&RequestMetrics>;

    fn audit(&self) -> &Audit;

    /// Takes over a connection that has begun with HTTP, at a listener with these logins.
    fn serve_http(&self, connection: Opened, logins: Option<Logins>);

    /// `None` unless this is a node of a local cluster.
    fn faults(&self) -> Option<&Faults>;

    /// The time of the cluster, in milliseconds since 1970.
    fn now_ms(&self) -> i64;

    fn cluster_id(&self) -> ClusterId;

    /// The cluster's id as clients see it: the text with which it was formatted.
    fn cluster_name(&self) -> String;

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
    /// are in the order of `spec.items`. With `ranges`, some of the records may be stand-ins for these.
    fn fetch<'a>(
        &'a self,
        spec: FetchSpec,
        waits: &'a Waits,
        ranges: Option<&'a FileRanges>,
    ) -> LocalBoxFuture<'a, Fetched>;

    /// Whether a fetch can leave out the partitions that are [watched](Backend::watch).
    fn reports_changes(&self) -> bool;

    /// Tells `watch` of the next change of each partition. A later fetch sees all earlier changes.
    fn watch<'a>(
        &'a self,
        watch: &'a Arc<Watch>,
        partitions: Vec<TopicPartition>,
    ) -> LocalBoxFuture<'a, ()>;

    fn list_offset(
        &self,
        partition: TopicPartition,
        leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> LocalBoxFuture<'_, Result<ListedOffset, ErrorCode>>;

    /// Puts a question to a partition, and resolves when it is on its way. Methods that only read a partition are written
    /// with this, so that no implementation has to know them.
    fn put(&self, partition: TopicPartition, question: Question) -> LocalBoxFuture<'_, ()>;

    fn end_of_epoch(
        &self,
        partition: TopicPartition,
        current: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> LocalBoxFuture<'_, Result<EpochEnd, ErrorCode>> {
        ask(self, partition, move |it| it.end_of_epoch(current, epoch))
    }

    /// Moves the log's start. -1 means the high watermark. Returns the new start.
    fn delete_records(
        &self,
        partition: TopicPartition,
        before: i64,
    ) -> LocalBoxFuture<'_, Result<Offset, ErrorCode>>;

    /// The keys and values of a batch for this topic that fit no schema of the registry.
    fn misfits(
        &self,
        topic: &str,
        batch: Bytes,
        checked: Checked,
    ) -> LocalBoxFuture<'static, Result<Vec<Misfit>, ErrorCode>>;

    /// This broker's share sessions and share partitions.
    fn shares(&self) -> Option<&Shares>;

    /// The error that fault injection has for a request about this partition.
    fn injected_error(&self, api: FaultyApi, partition: TopicPartition) -> Option<ErrorCode>;

    /// This broker's coordinators. The methods for their requests are written with this.
    fn coordinators(&self) -> &CoordinatorRoutes;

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
    ) -> LocalBoxFuture<'a, Result<group::Response, ErrorCode>> {
        let has_no_leader =
            || self.image().partition(partition).is_some_and(|it| it.leader.is_none());
        if self.is_replaced() && has_no_leader() {
            return Box::pin(std::future::ready(Err(ErrorCode::NotCoordinator)));
        }
        self.coordinators().ask::<GroupService>(from, partition, request)
    }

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
    ) -> LocalBoxFuture<'_, Result<Vec<ProducerEntry>, ErrorCode>> {
        ask(self, partition, |it| Ok(it.producers()))
    }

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

    /// `None` unless this broker has a link to such a controller.
    fn controller_settings(&self, controller: NodeId) -> Option<ControllerSettings>;

    /// Changes the voters through the quorum's leader (KIP-853). `endpoints` are those of the
    /// voter.
    fn change_voters(
        &self,
        change: VoterChange,
        endpoints: Vec<VoterEndpoint>,
        timeout: Duration,
    ) -> LocalBoxFuture<'_, Result<(), VoterChangeError>>;

    fn log_dirs(&self) -> LocalBoxFuture<'_, Vec<LogDirInfo>>;

    /// What stops this broker's clients.
    fn troubles(&self) -> LocalBoxFuture<'_, Vec<Trouble>>;

    /// A client waits for an internal topic that could not be created. [`Backend::troubles`] reports that.
    fn note_refused_topic(&self, topic: NewTopic, refusal: Refusal);
}

/// Reads a partition on the thread that owns it.
fn ask<A: Send + 'static>(
    backend: &(impl Backend + ?Sized),
    partition: TopicPartition,
    read: impl FnOnce(PartitionView<'_>) -> Result<A, ErrorCode> + Send + 'static,
) -> LocalBoxFuture<'_, Result<A, ErrorCode>> {
    let (question, answer) = Question::new(read);
    Box::pin(async move {
        backend.put(partition, question).await;
        answer.await
    })
}
