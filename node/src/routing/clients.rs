//! The broker behind the client listener: metadata comes from the image, data from the shards, and
//! changes go to the active controller.

use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use kraft_base::audit::Audit;
use kraft_base::controller_requests;
use kraft_base::coordinators::CoordinatorRoutes;
use kraft_base::faults::{Faults, FaultyApi};
use kraft_base::http::{Opened, Users};
use kraft_base::limits::fair_queue::Requester;
use kraft_base::partitions::{
    FetchSpec, Fetched, FileRanges, ListOffset, ListedOffset, LogDirInfo, ProduceItem,
    ProduceOrder, Produced, Question, Trouble, Waits, Watch,
};
use kraft_base::quorum_view::ControllerSettings;
use kraft_base::quorum_view::QuorumView;
use kraft_base::registry::{Checked, Misfit};
use kraft_base::secure::sasl::Logins;
use kraft_base::shares::Shares;
use kraft_broker::coordinator::TransactionCoordinators;
use kraft_broker::shard::Partitions;
use kraft_config::NodeConfig;
use kraft_controller::client::ControllerClient;
use kraft_model::NodeId;
use kraft_model::access::{Client, ResourceType};
use kraft_model::limits::PRODUCER_ID_BLOCK;
use kraft_model::metadata::{Broker, Image, NewTopic, Refusal, Request, Response};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica::{Acks, Marker, ProducerStanding};
use kraft_model::transaction::{Producer, TransactionState};
use kraft_model::{
    BrokerEpoch, ClusterId, ErrorCode, LeaderEpoch, Offset, TopicPartition, transaction,
};
use kraft_peer::Links;
use kraft_protocol::quota::Usage;
use kraft_protocol::{Authorizer, Backend, Operation, RecentlyFenced, RequestMetrics, Resource};
use kraft_storage::{VoterEndpoint, file_system_size};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::time::timeout_at;

/// The timeout for a description of the quorum, and for the allocation of producer ids.
const QUESTION_TIME: Duration = Duration::from_secs(5);

/// A broker's backend. Each connection has a clone.
#[derive(Clone)]
pub(crate) struct BrokerBackend {
    pub config: Arc<NodeConfig>,
    pub cluster: ClusterId,
    pub cluster_name: Arc<str>,
    /// Whether clients can be served. Once true, it stays true.
    pub serves: watch::Receiver<bool>,
    pub image: watch::Receiver<Arc<Image>>,
    pub redirection: super::redirect::Redirection,
    pub recently_fenced: RecentlyFenced,
    pub refused_topics: super::refused_topics::RefusedTopics,
    pub broker_epoch: watch::Receiver<BrokerEpoch>,
    pub partitions: Partitions,
    pub coordinators: CoordinatorRoutes,
    pub transactions: TransactionCoordinators,
    pub shares: Shares,
    pub registry: super::registry::RegistryJobs,
    /// To the schema registry.
    pub http: mpsc::Sender<Opened>,
    pub controller: ControllerClient,
    pub links: Links,
    pub producer_ids: Arc<Mutex<std::ops::Range<i64>>>,
    pub audit: Audit,
    pub usage: Arc<Usage>,
    pub requests: Option<RequestMetrics>,
}

impl BrokerBackend {
    /// Who may log in by HTTP.
    pub(crate) fn users(&self, logins: Logins) -> Users {
        Users { logins, images: self.image.clone(), audit: self.audit.clone() }
    }
}

/// Without `authorizer.class.name` every client is authorized for everything.
impl Authorizer for BrokerBackend {
    fn allows(&self, client: &Client, operation: Operation, resource: Resource<'_>) -> bool {
        self.config.access.as_ref().is_none_or(|policy| {
            let (kind, name) = resource.named();
            self.image.borrow().acls.allow(policy, client, operation, kind, name)
        })
    }

    fn allows_any_topic(&self, client: &Client, operation: Operation) -> bool {
        self.config.access.as_ref().is_none_or(|policy| {
            self.image.borrow().acls.allow_any(policy, client, operation, ResourceType::Topic)
        })
    }
}

impl Backend for BrokerBackend {
    fn config(&self) -> &NodeConfig {
        &self.config
    }

    fn serve_http(&self, connection: Opened, logins: Option<Logins>) {
        // If as many wait as the registry can serve, this one is closed.
        let _ = self.http.try_send(Opened { users: logins.map(|it| self.users(it)), ..connection });
    }

    fn ready(&self) -> LocalBoxFuture<'_, ()> {
        let mut serves = self.serves.clone();
        // The sender lives as long as the process.
        Box::pin(async move { drop(serves.wait_for(|serves| *serves).await) })
    }

    fn image(&self) -> Arc<Image> {
        self.redirection.image().unwrap_or_else(|| self.image.borrow().clone())
    }

    fn image_changed(&self, seen: Offset) -> LocalBoxFuture<'_, ()> {
        let mut image = self.image.clone();
        // The sender lives as long as the process.
        Box::pin(async move { drop(image.wait_for(|image| image.end > seen).await) })
    }

    fn is_listed(&self, broker: &Broker) -> bool {
        self.recently_fenced.lists(broker, Instant::now())
    }

    fn is_replaced(&self) -> bool {
        self.redirection.image().is_some()
    }

    fn now_ms(&self) -> i64 {
        self.partitions.clock().now().ms
    }

    fn request_metrics(&self) -> Option<&RequestMetrics> {
        self.requests.as_ref()
    }

    fn usage(&self) -> &Arc<Usage> {
        &self.usage
    }

    fn audit(&self) -> &Audit {
        &self.audit
    }

    fn cluster_id(&self) -> ClusterId {
        self.cluster
    }

    fn cluster_name(&self) -> String {
        self.cluster_name.to_string()
    }

    fn controller(&self, request: Request, timeout: Duration) -> LocalBoxFuture<'_, Response> {
        Box::pin(self.controller.request(request, timeout))
    }

    fn append(
        &self,
        items: Vec<ProduceItem>,
        acks: Acks,
        timeout: Duration,
        order: ProduceOrder,
    ) -> LocalBoxFuture<'_, Vec<Result<Produced, ErrorCode>>> {
        if self.is_replaced() {
            return Box::pin(self.append_unless_redirected(items, acks, timeout, order));
        }
        Box::pin(self.partitions.append(items, acks, timeout, order))
    }

    fn fetch<'a>(
        &'a self,
        spec: FetchSpec,
        waits: &'a Waits,
        ranges: Option<&'a FileRanges>,
    ) -> LocalBoxFuture<'a, Fetched> {
        if self.is_replaced() {
            return Box::pin(self.fetch_unless_redirected(spec, waits));
        }
        Box::pin(self.partitions.fetch_ranges(spec, waits, ranges))
    }

    fn reports_changes(&self) -> bool {
        true
    }

    fn watch<'a>(
        &'a self,
        watch: &'a Arc<Watch>,
        ids: Vec<TopicPartition>,
    ) -> LocalBoxFuture<'a, ()> {
        Box::pin(self.partitions.watch(watch, ids))
    }

    fn list_offset(
        &self,
        partition: TopicPartition,
        leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> LocalBoxFuture<'_, Result<ListedOffset, ErrorCode>> {
        self.as_leader_of(partition, || self.partitions.list_offset(partition, leader_epoch, query))
    }

    fn put(&self, partition: TopicPartition, question: Question) -> LocalBoxFuture<'_, ()> {
        Box::pin(self.partitions.put(partition, question))
    }

    fn delete_records(
        &self,
        partition: TopicPartition,
        before: i64,
    ) -> LocalBoxFuture<'_, Result<Offset, ErrorCode>> {
        self.as_leader_of(partition, || self.partitions.delete_records(partition, before))
    }

    fn misfits(
        &self,
        topic: &str,
        batch: Bytes,
        checked: Checked,
    ) -> LocalBoxFuture<'static, Result<Vec<Misfit>, ErrorCode>> {
        Box::pin(self.registry.misfits(topic, batch, checked))
    }

    fn faults(&self) -> Option<&Faults> {
        None
    }

    fn injected_error(&self, _: FaultyApi, _: TopicPartition) -> Option<ErrorCode> {
        None
    }

    fn shares(&self) -> Option<&Shares> {
        Some(&self.shares)
    }

    fn coordinators(&self) -> &CoordinatorRoutes {
        &self.coordinators
    }

    fn transaction<'a>(
        &'a self,
        from: &'a Requester,
        id: &'a str,
        request: transaction::Request,
    ) -> LocalBoxFuture<'a, Result<transaction::Response, ErrorCode>> {
        if self.redirection.covers_transactions_of(id) {
            return Box::pin(ready(Err(ErrorCode::NotCoordinator)));
        }
        Box::pin(self.transactions.ask(from, id, request))
    }

    fn transaction_anywhere<'a>(
        &'a self,
        from: &'a Requester,
        id: &'a str,
        request: transaction::Request,
    ) -> LocalBoxFuture<'a, Result<transaction::Response, ErrorCode>> {
        Box::pin(self.transactions.ask_anywhere(from, id, request))
    }

    fn transactions(&self) -> LocalBoxFuture<'_, Result<Vec<TransactionState>, ErrorCode>> {
        Box::pin(self.transactions.committed())
    }

    fn producer(
        &self,
        partition: TopicPartition,
        producer: Producer,
        announced: Option<i32>,
    ) -> LocalBoxFuture<'_, Result<ProducerStanding, ErrorCode>> {
        self.as_leader_of(partition, || self.partitions.producer(partition, producer, announced))
    }

    fn write_marker(
        &self,
        partition: TopicPartition,
        producer: Producer,
        marker: Marker,
    ) -> LocalBoxFuture<'_, Result<(), ErrorCode>> {
        let (controller, epoch) = (&self.controller, *self.broker_epoch.borrow());
        Box::pin(self.transactions.write_marker(partition, producer, marker, controller, epoch))
    }

    fn producer_id(&self) -> LocalBoxFuture<'_, Result<i64, ErrorCode>> {
        Box::pin(self.next_producer_id())
    }

    fn quorum(&self) -> LocalBoxFuture<'_, Result<QuorumView, ErrorCode>> {
        let described = self.controller.describe(QUESTION_TIME);
        Box::pin(async { described.await.ok_or(ErrorCode::RequestTimedOut) })
    }

    fn change_voters(
        &self,
        change: VoterChange,
        endpoints: Vec<VoterEndpoint>,
        timeout: Duration,
    ) -> LocalBoxFuture<'_, Result<(), VoterChangeError>> {
        Box::pin(self.controller.change_voters(change, endpoints, timeout))
    }

    fn log_dirs(&self) -> LocalBoxFuture<'_, Vec<LogDirInfo>> {
        Box::pin(self.sized_log_dirs())
    }

    fn troubles(&self) -> LocalBoxFuture<'_, Vec<Trouble>> {
        Box::pin(async {
            let mut troubles = self.partitions.troubles().await;
            troubles.extend(self.refused_topics.troubles(&self.image(), &self.controller).await);
            troubles.extend(self.controller.refused_by().await.map(Trouble::NotContinued));
            troubles
        })
    }

    fn controller_settings(&self, controller: NodeId) -> Option<ControllerSettings> {
        self.links.settings_of(controller)
    }

    fn note_refused_topic(&self, topic: NewTopic, refusal: Refusal) {
        self.refused_topics.note(topic, refusal);
    }
}

impl BrokerBackend {
    /// H6
    fn as_leader_of<'a, T: 'a, Answer: Future<Output = Result<T, ErrorCode>> + 'a>(
        &self,
        partition: TopicPartition,
        ask: impl FnOnce() -> Answer,
    ) -> LocalBoxFuture<'a, Result<T, ErrorCode>> {
        if self.redirection.covers(partition) {
            return Box::pin(ready(Err(ErrorCode::NotLeaderOrFollower)));
        }
        Box::pin(ask())
    }

    /// H6
    async fn append_unless_redirected(
        &self,
        items: Vec<ProduceItem>,
        acks: Acks,
        timeout: Duration,
        order: ProduceOrder,
    ) -> Vec<Result<Produced, ErrorCode>> {
        let mut results = vec![Err(ErrorCode::NotLeaderOrFollower); items.len()];
        let is_served = |(_, item): &(usize, ProduceItem)| !self.redirection.covers(item.partition);
        let (places, served): (Vec<_>, _) = items.into_iter().enumerate().filter(is_served).unzip();
        let appended = self.partitions.append(served, acks, timeout, order).await;
        for (place, result) in places.into_iter().zip(appended) {
            results[place] = result;
        }
        results
    }

    /// H6
    async fn fetch_unless_redirected(&self, spec: FetchSpec, waits: &Waits) -> Fetched {
        let mut fetched = self.partitions.fetch_ranges(spec, waits, None).await;
        for item in fetched.items.iter_mut().filter(|item| self.redirection.covers(item.partition))
        {
            item.result = Err(ErrorCode::NotLeaderOrFollower);
        }
        fetched
    }

    /// The log directories with the sizes of their file systems, which can take long to respond.
    async fn sized_log_dirs(&self) -> Vec<LogDirInfo> {
        let infos = self.partitions.log_dirs().await;
        let sized = infos.into_iter().map(|info| match file_system_size(info.path.as_ref()) {
            Ok((total, usable)) => LogDirInfo {
                total_bytes: i64::try_from(total).unwrap_or(i64::MAX),
                usable_bytes: i64::try_from(usable).unwrap_or(i64::MAX),
                ..info
            },
            // A size of -1 is unknown.
            Err(_) => info,
        });
        let sized = kraft_platform::spawn_blocking(move || sized.collect());
        sized.await.unwrap_or_default()
    }

    async fn next_producer_id(&self) -> Result<i64, ErrorCode> {
        let deadline = Instant::now() + QUESTION_TIME;
        // Another request may hold the lock while it waits for the controller.
        let Ok(mut block) = timeout_at(deadline.into(), self.producer_ids.lock()).await else {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        };
        if let Some(id) = block.next() {
            return Ok(id);
        }
        let epoch = *self.broker_epoch.borrow();
        let request = controller_requests::allocate_producer_ids(self.config.node_id, epoch);
        let left = deadline.saturating_duration_since(Instant::now());
        match self.controller.call(request, left).await {
            Ok(Ok(first)) => {
                *block = first + 1..first + PRODUCER_ID_BLOCK;
                Ok(first)
            }
            Ok(Err(code)) => Err(code),
            // Clients retry after this error (KAFKA-8803).
            Err(_) => Err(ErrorCode::CoordinatorLoadInProgress),
        }
    }
}
