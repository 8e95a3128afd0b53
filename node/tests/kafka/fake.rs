//! An in-memory broker of a cluster with one node, which is its own controller.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use kraft_model::access::Client;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    Broker, ConfigOp, Endpoint, Image, NewTopic, Partition, Refusal, Request, ResourceKind,
    Response, SecurityProtocol, Topic, TopicCreated, TopicRef, UserChange,
};
use kraft_model::quota::{Entity, QuotaChange, QuotaKind, Rate};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica::{Acks, Marker, ProducerEntry, ProducerStanding};
use kraft_model::{
    BrokerEpoch, ClusterId, EpochEnd, ErrorCode, Incarnation, LeaderEpoch, NodeId, Offset, TopicId,
    TopicPartition, group, transaction,
};
use kraft_node::audit::Audit;
use kraft_node::config::NodeConfig;
use kraft_node::kafka::{
    Authorizer, Backend, FetchRead, FetchSpec, Fetched, FetchedItem, ListOffset, ListedOffset,
    LogDirInfo, Operation, ProduceItem, Produced, Resource, Waits,
};
use kraft_node::peer::{QuorumView, VoterView};
use kraft_node::quota::{QuotaMetrics, Usage};
use kraft_node::storage::VoterEndpoint;
use tokio::sync::{Notify, watch};

pub const NODE: NodeId = NodeId(1);
/// A registered and fenced broker.
pub const FENCED: NodeId = NodeId(2);
/// A broker that was fenced recently.
pub const RECENTLY_FENCED: NodeId = NodeId(3);
pub const LISTENER: &str = "PLAINTEXT";

#[derive(Clone)]
pub struct FakeBackend {
    config: Arc<NodeConfig>,
    audit: Audit,
    usage: Arc<Usage>,
    state: Rc<RefCell<State>>,
    changed: Rc<Notify>,
    /// Whether it can serve clients.
    pub serves: watch::Sender<bool>,
    /// If set, appends with acks=all wait for this, as for followers.
    pub gate: Rc<RefCell<Option<Rc<Notify>>>>,
    /// The next append waits for this before it changes the log.
    pub room: Rc<RefCell<Option<Rc<Notify>>>>,
    /// The limit for the response to the last fetch, in bytes.
    pub fetch_bytes: Rc<Cell<usize>>,
    allows: Rc<RefCell<Box<Allows>>>,
    coordinates: Rc<RefCell<Box<Coordinates>>>,
    /// Requests of members that wait for a group.
    pub waiting_members: Rc<Cell<usize>>,
    /// The producers that each partition knows.
    pub producers: Rc<RefCell<Vec<ProducerEntry>>>,
    /// The methods that APIs have called for partitions, the controller and the disks.
    reached: Rc<RefCell<Vec<&'static str>>>,
}

type Allows = dyn Fn(Operation, Resource<'_>) -> bool;
/// A request without a response waits forever.
type Coordinates = dyn Fn(i32, group::Request) -> Option<Result<group::Response, ErrorCode>>;

#[derive(Default)]
struct State {
    image: Arc<Image>,
    logs: BTreeMap<TopicPartition, Vec<Batch>>,
    /// All appends in the order in which they were submitted.
    submitted: Vec<Bytes>,
    controller_is_gone: bool,
    next_producer: i64,
}

struct Batch {
    base: i64,
    end: i64,
    timestamp: i64,
    bytes: Bytes,
}

impl FakeBackend {
    pub fn new() -> FakeBackend {
        FakeBackend::with_settings(&[])
    }

    pub fn with_settings(settings: &[(&str, &str)]) -> FakeBackend {
        let dir = std::env::temp_dir();
        let config = NodeConfig::on_loopback(NODE, &dir, settings).expect("a legal configuration");
        let mut image = Image { end: Offset(1), ..Image::default() };
        for (id, fenced) in [(NODE, false), (FENCED, true), (RECENTLY_FENCED, true)] {
            image.brokers.insert(id, Arc::new(broker(id, fenced)));
        }
        image.features.insert("metadata.version".to_owned(), 25);
        let state = State { image: Arc::new(image), next_producer: 1000, ..State::default() };
        FakeBackend {
            audit: Audit::open(config.audit.as_ref(), NODE).expect("a writable directory"),
            usage: Arc::new(Usage::new(&config, QuotaMetrics::default())),
            config: Arc::new(config),
            state: Rc::new(RefCell::new(state)),
            changed: Rc::default(),
            serves: watch::Sender::new(true),
            gate: Rc::default(),
            room: Rc::default(),
            fetch_bytes: Rc::default(),
            allows: Rc::new(RefCell::new(Box::new(|_, _| true))),
            coordinates: Rc::new(RefCell::new(Box::new(|_, _| {
                Some(Err(ErrorCode::CoordinatorNotAvailable))
            }))),
            waiting_members: Rc::default(),
            producers: Rc::default(),
            reached: Rc::default(),
        }
    }

    /// From now on clients may only do what `allows` permits.
    pub fn authorize_by(&self, allows: impl Fn(Operation, Resource<'_>) -> bool + 'static) {
        *self.allows.borrow_mut() = Box::new(allows);
    }

    /// From now on the coordinators respond with this function.
    pub fn coordinate_by(
        &self,
        coordinates: impl Fn(i32, group::Request) -> Option<Result<group::Response, ErrorCode>>
        + 'static,
    ) {
        *self.coordinates.borrow_mut() = Box::new(coordinates);
    }

    pub fn reached(&self) -> Vec<&'static str> {
        self.reached.borrow().clone()
    }

    fn reach(&self, what: &'static str) {
        self.reached.borrow_mut().push(what);
    }

    /// Creates a topic with this number of partitions, which this node leads.
    pub fn add_topic(&self, name: &str, partitions: i32) -> TopicId {
        let id = TopicId(0x1000 + self.image().topics.len() as u128);
        self.edit(|image| insert(image, id, name, partitions));
        id
    }

    /// Sets a topic's configuration.
    pub fn configure(&self, topic: &str, key: &str, value: &str) {
        let set = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let key = (ResourceKind::Topic, topic.to_owned());
        self.edit(|image| drop(image.configs.insert(key, Arc::new(set))));
    }

    /// Sets the quota of the entity with this type and name.
    pub fn set_quota(&self, of: (&str, Option<&str>), kind: QuotaKind, rate: f64) {
        let entity = Entity::of([of]).expect("a known type");
        self.edit(|image| image.quotas.set(&entity, kind, Some(Rate::new(rate))));
    }

    pub fn edit(&self, change: impl FnOnce(&mut Image)) {
        let mut state = self.state.borrow_mut();
        let image = Arc::make_mut(&mut state.image);
        change(image);
        image.end = image.end.plus(1);
        self.changed.notify_waiters();
    }

    pub fn edit_partition(&self, id: TopicPartition, change: impl FnOnce(&mut Partition)) {
        self.edit(|image| {
            let topic = image.topics.get_mut(&id.topic).expect("the topic exists");
            let partition = Arc::make_mut(topic).partitions.get_mut(&id.partition);
            change(partition.expect("the partition exists"));
        });
    }

    pub fn lose_controller(&self) {
        self.state.borrow_mut().controller_is_gone = true;
    }

    pub fn submitted(&self) -> Vec<Bytes> {
        self.state.borrow().submitted.clone()
    }

    fn leads(&self, id: TopicPartition) -> Result<(), ErrorCode> {
        let image = self.image();
        let topic = image.topics.get(&id.topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let partition = &topic.partitions[&id.partition];
        if partition.leader == Some(NODE) { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    fn append_one(&self, item: ProduceItem) -> Result<Produced, ErrorCode> {
        self.leads(item.partition)?;
        let mut state = self.state.borrow_mut();
        state.submitted.push(item.batch.clone());
        let log = state.logs.entry(item.partition).or_default();
        let base = log.last().map_or(0, |batch| batch.end);
        let count = i64::from(i32::from_be_bytes(item.batch[57..61].try_into().expect("a header")));
        let timestamp = i64::from_be_bytes(item.batch[35..43].try_into().expect("a header"));
        let mut bytes = item.batch.to_vec();
        bytes[..8].copy_from_slice(&base.to_be_bytes());
        log.push(Batch { base, end: base + count, timestamp, bytes: bytes.into() });
        Ok(Produced { base: Offset(base), append_time_ms: -1, log_start: Offset(0) })
    }

    fn read(&self, id: TopicPartition, from: i64) -> Result<FetchRead, ErrorCode> {
        self.leads(id)?;
        let state = self.state.borrow();
        let log = state.logs.get(&id).map_or(&[][..], Vec::as_slice);
        let end = log.last().map_or(0, |batch| batch.end);
        if from > end {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let records = log.iter().filter(|batch| batch.end > from).map(|batch| batch.bytes.clone());
        Ok(FetchRead {
            high_watermark: Offset(end),
            last_stable: Offset(end),
            below: Offset(end),
            log_start: Offset(0),
            diverging: None,
            records: records.collect(),
            aborted: Vec::new(),
        })
    }

    fn decide(&self, request: Request) -> Response {
        match request {
            Request::CreateTopics { topics, validate_only } => Response::CreateTopics(
                topics
                    .into_iter()
                    .map(|new| (new.name.clone(), self.create(new, validate_only)))
                    .collect(),
            ),
            Request::DeleteTopics { topics } => Response::DeleteTopics(
                topics.into_iter().map(|topic| (topic.clone(), self.delete(&topic))).collect(),
            ),
            Request::CreatePartitions { topics, .. } => {
                let grow = |wanted: kraft_model::metadata::CreatePartitions| {
                    let id = self.image().topic_ids.get(wanted.topic.as_str()).copied();
                    if let Some(id) = id {
                        self.edit(|image| insert(image, id, &wanted.topic, wanted.total));
                    }
                    let unknown = Refusal::new(ErrorCode::UnknownTopicOrPartition, "no such topic");
                    (wanted.topic, id.map(|_| ()).ok_or(unknown))
                };
                Response::CreatePartitions(topics.into_iter().map(grow).collect())
            }
            Request::AlterConfigs { changes, .. } => {
                let alter = |change: kraft_model::metadata::ConfigChange| {
                    let key = (change.kind, change.resource.clone());
                    self.edit(|image| {
                        let mut set = image.configs.get(&key).map(|it| (**it).clone());
                        let set = set.get_or_insert_default();
                        for (name, op) in change.ops {
                            match op {
                                ConfigOp::Set(value) => set.insert(name, value),
                                _ => set.remove(&name),
                            };
                        }
                        image.configs.insert(key, Arc::new(std::mem::take(set)));
                    });
                    (change.kind, change.resource, Ok(()))
                };
                Response::AlterConfigs(changes.into_iter().map(alter).collect())
            }
            Request::ElectLeaders(elect) => Response::ElectLeaders(
                elect
                    .partitions
                    .unwrap_or_default()
                    .into_iter()
                    .map(|id| (id, Err(ErrorCode::ElectionNotNeeded)))
                    .collect(),
            ),
            Request::ReassignPartitions { partitions } => Response::ReassignPartitions(
                partitions.into_iter().map(|change| (change.id, Ok(()))).collect(),
            ),
            Request::AlterUsers(asked) => {
                let alter = |UserChange { user, mechanism, credential }| {
                    let key = (user, mechanism);
                    self.edit(|image| match credential {
                        Some(credential) => {
                            image.users.insert(key.clone(), Arc::new(credential));
                        }
                        None => drop(image.users.remove(&key)),
                    });
                    (key.0, Ok(()))
                };
                Response::AlterUsers(asked.changes.into_iter().map(alter).collect())
            }
            Request::AlterQuotas { changes, .. } => {
                for QuotaChange { entity, rates } in &changes {
                    for &(kind, rate) in rates {
                        self.edit(|image| image.quotas.set(entity, kind, rate));
                    }
                }
                Response::AlterQuotas(vec![Ok(()); changes.len()])
            }
            Request::UnregisterBroker { .. } => Response::UnregisterBroker(Ok(())),
            _ => Response::NotController { leader: None },
        }
    }

    fn create(&self, new: NewTopic, validate_only: bool) -> Result<TopicCreated, Refusal> {
        if self.image().topic_ids.contains_key(new.name.as_str()) {
            let message = format!("topic '{}' exists", new.name);
            return Err(Refusal::new(ErrorCode::TopicAlreadyExists, message));
        }
        let factor = new.replication_factor.unwrap_or(1);
        if usize::try_from(factor).is_ok_and(|factor| factor > self.image().brokers.len()) {
            let message = "there are fewer brokers";
            return Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message));
        }
        let partitions = new.partitions.unwrap_or(1).max(new.assignments.len() as i32);
        let id = TopicId::drawn(fastrand::u64(..), 0);
        if !validate_only {
            // As in a real cluster, the response may arrive before the broker's image has the
            // topic.
            let (backend, name, configs) = (self.clone(), new.name, new.configs.clone());
            tokio::task::spawn_local(async move {
                tokio::task::yield_now().await;
                backend.edit(|image| {
                    insert(image, id, &name, partitions);
                    let key = (ResourceKind::Topic, name);
                    image.configs.insert(key, Arc::new(configs.into_iter().collect()));
                });
            });
        }
        Ok(TopicCreated { id, partitions, replication_factor: 1, configs: new.configs })
    }

    fn delete(&self, topic: &TopicRef) -> Result<(TopicId, String), Refusal> {
        let image = self.image();
        let id = match topic {
            TopicRef::Id(id) => Some(*id),
            TopicRef::Name(name) => image.topic_ids.get(name.as_str()).copied(),
        };
        let found = id.and_then(|id| image.topics.get(&id)).ok_or_else(|| {
            Refusal::new(ErrorCode::UnknownTopicOrPartition, "there is no such topic")
        })?;
        self.edit(|image| {
            image.topics.remove(&found.id);
            image.topic_ids.remove(&found.name);
        });
        Ok((found.id, found.name.to_string()))
    }
}

/// Counts a member's request until it gets a response or is cancelled.
struct Waiting<'a>(&'a Cell<usize>);

impl Waiting<'_> {
    fn begin(count: &Cell<usize>) -> Waiting<'_> {
        count.set(count.get() + 1);
        Waiting(count)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.set(self.0.get() - 1);
    }
}

fn broker(id: NodeId, fenced: bool) -> Broker {
    Broker {
        id,
        epoch: BrokerEpoch(1),
        incarnation: Incarnation(7),
        endpoints: vec![Endpoint {
            listener: LISTENER.to_owned(),
            host: "broker.example".to_owned(),
            port: 9000 + id.0 as u16,
            protocol: SecurityProtocol::Plaintext,
        }],
        features: vec![("metadata.version".to_owned(), 7, 25), ("group.version".to_owned(), 0, 1)],
        rack: Some("r1".to_owned()),
        directories: Vec::new(),
        fenced,
        in_controlled_shutdown: false,
    }
}

fn insert(image: &mut Image, id: TopicId, name: &str, partitions: i32) {
    let nodes = Nodes::try_from_slice(&[NODE]).expect("one node fits");
    let partition = Partition {
        replicas: nodes,
        isr: nodes,
        leader: Some(NODE),
        leader_epoch: LeaderEpoch(5),
        ..Partition::default()
    };
    let partitions = (0..partitions).map(|number| (number, partition)).collect();
    image.topics.insert(id, Arc::new(Topic { id, name: name.into(), partitions }));
    image.topic_ids.insert(name.into(), id);
}

impl Authorizer for FakeBackend {
    fn allows(&self, _: &Client, operation: Operation, resource: Resource<'_>) -> bool {
        (self.allows.borrow())(operation, resource)
    }

    fn allows_any_topic(&self, client: &Client, operation: Operation) -> bool {
        self.allows(client, operation, Resource::Topic("any"))
    }
}

impl Backend for FakeBackend {
    fn config(&self) -> &NodeConfig {
        &self.config
    }

    fn ready(&self) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            self.serves.subscribe().wait_for(|serves| *serves).await.expect("the sender is here");
        })
    }

    fn image(&self) -> Arc<Image> {
        self.state.borrow().image.clone()
    }

    fn image_changed(&self, seen: Offset) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                let changed = self.changed.notified();
                if self.image().end > seen {
                    return;
                }
                changed.await;
            }
        })
    }

    fn is_listed(&self, broker: &Broker) -> bool {
        !broker.fenced || broker.id == RECENTLY_FENCED
    }

    fn usage(&self) -> &Arc<Usage> {
        &self.usage
    }

    fn audit(&self) -> &Audit {
        &self.audit
    }

    fn cluster_id(&self) -> ClusterId {
        ClusterId(0xc1)
    }

    fn controller(&self, request: Request, _timeout: Duration) -> LocalBoxFuture<'_, Response> {
        self.reach("controller");
        Box::pin(async move {
            if self.state.borrow().controller_is_gone {
                return Response::NotController { leader: None };
            }
            self.decide(request)
        })
    }

    fn append(
        &self,
        items: Vec<ProduceItem>,
        acks: Acks,
        _timeout: Duration,
        order: kraft_node::kafka::ProduceOrder,
    ) -> LocalBoxFuture<'_, Vec<Result<Produced, ErrorCode>>> {
        self.reach("append");
        Box::pin(async move {
            let room = self.room.borrow_mut().take();
            if let Some(room) = room {
                room.notified().await;
            }
            let results = items.into_iter().map(|item| self.append_one(item)).collect();
            drop(order);
            self.changed.notify_waiters();
            let gate = self.gate.borrow().clone();
            if let (Acks::All, Some(gate)) = (acks, gate) {
                gate.notified().await;
            }
            results
        })
    }

    fn fetch<'a>(&'a self, spec: FetchSpec, waits: &'a Waits) -> LocalBoxFuture<'a, Fetched> {
        self.reach("fetch");
        Box::pin(async move {
            self.fetch_bytes.set(spec.max_bytes);
            let deadline = tokio::time::Instant::now() + spec.max_wait;
            loop {
                let changed = self.changed.notified();
                let read = |item: &kraft_node::kafka::FetchItem| FetchedItem {
                    partition: item.partition,
                    result: self.read(item.partition, item.offset.0),
                };
                let items: Vec<_> = spec.items.iter().map(read).collect();
                let bytes: usize = items
                    .iter()
                    .filter_map(|item| item.result.as_ref().ok())
                    .flat_map(|read| &read.records)
                    .map(Bytes::len)
                    .sum();
                let failed = items.iter().any(|item| item.result.is_err());
                let is_over = tokio::select! {
                    biased;
                    () = std::future::ready(()), if failed || bytes >= spec.min_bytes => true,
                    () = waits.ended() => true,
                    () = tokio::time::sleep_until(deadline) => true,
                    () = changed => false,
                };
                if is_over {
                    return Fetched {
                        items,
                        memory: spec.memory.try_take(bytes).into_iter().collect(),
                    };
                }
            }
        })
    }

    fn list_offset(
        &self,
        partition: TopicPartition,
        _leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> LocalBoxFuture<'_, Result<ListedOffset, ErrorCode>> {
        self.reach("list_offset");
        Box::pin(async move {
            self.leads(partition)?;
            let state = self.state.borrow();
            let log = state.logs.get(&partition).map_or(&[][..], Vec::as_slice);
            let found = match query {
                ListOffset::Earliest => Some((0, -1)),
                ListOffset::Latest | ListOffset::LatestStable => {
                    Some((log.last().map_or(0, |batch| batch.end), -1))
                }
                ListOffset::MaxTimestamp | ListOffset::StableMaxTimestamp => {
                    log.iter().max_by_key(|b| b.timestamp).map(|b| (b.end - 1, b.timestamp))
                }
                ListOffset::Timestamp(time) | ListOffset::StableTimestamp(time) => {
                    log.iter().find(|b| b.timestamp >= time).map(|b| (b.base, b.timestamp))
                }
            };
            let (offset, timestamp) = found.unwrap_or((-1, -1));
            Ok(ListedOffset { offset, timestamp, leader_epoch: LeaderEpoch(5) })
        })
    }

    fn end_of_epoch(
        &self,
        partition: TopicPartition,
        _current: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> LocalBoxFuture<'_, Result<EpochEnd, ErrorCode>> {
        self.reach("end_of_epoch");
        Box::pin(async move {
            self.leads(partition)?;
            Ok(EpochEnd { epoch: epoch.0, end: Offset(3) })
        })
    }

    fn delete_records(
        &self,
        partition: TopicPartition,
        before: i64,
    ) -> LocalBoxFuture<'_, Result<Offset, ErrorCode>> {
        self.reach("delete_records");
        Box::pin(async move {
            self.leads(partition)?;
            Ok(Offset(before.max(0)))
        })
    }

    fn group(
        &self,
        partition: TopicPartition,
        request: group::Request,
    ) -> LocalBoxFuture<'_, Result<group::Response, ErrorCode>> {
        self.reach("group");
        let answer = (self.coordinates.borrow())(partition.partition, request);
        Box::pin(async move {
            match answer {
                Some(answer) => answer,
                None => {
                    let _waiting = Waiting::begin(&self.waiting_members);
                    std::future::pending().await
                }
            }
        })
    }

    fn transaction<'a>(
        &'a self,
        _: &'a str,
        _: transaction::Request,
    ) -> LocalBoxFuture<'a, Result<transaction::Response, ErrorCode>> {
        self.reach("transaction");
        Box::pin(async { Ok(transaction::Response::NotCoordinator) })
    }

    fn transaction_anywhere<'a>(
        &'a self,
        id: &'a str,
        request: transaction::Request,
    ) -> LocalBoxFuture<'a, Result<transaction::Response, ErrorCode>> {
        self.transaction(id, request)
    }

    fn transactions(
        &self,
    ) -> LocalBoxFuture<'_, Result<Vec<transaction::TransactionState>, ErrorCode>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn producers(
        &self,
        _: TopicPartition,
    ) -> LocalBoxFuture<'_, Result<Vec<ProducerEntry>, ErrorCode>> {
        self.reach("producers");
        Box::pin(async { Ok(self.producers.borrow().clone()) })
    }

    fn producer(
        &self,
        _: TopicPartition,
        _: transaction::Producer,
        _: Option<i32>,
    ) -> LocalBoxFuture<'_, Result<ProducerStanding, ErrorCode>> {
        self.reach("producer");
        Box::pin(async { Ok(ProducerStanding { opens: true, end: Offset(0) }) })
    }

    fn write_marker(
        &self,
        _: TopicPartition,
        _: transaction::Producer,
        _: Marker,
    ) -> LocalBoxFuture<'_, Result<(), ErrorCode>> {
        self.reach("write_marker");
        Box::pin(async { Ok(()) })
    }

    fn producer_id(&self) -> LocalBoxFuture<'_, Result<i64, ErrorCode>> {
        self.reach("producer_id");
        Box::pin(async move {
            let mut state = self.state.borrow_mut();
            state.next_producer += 1;
            Ok(state.next_producer)
        })
    }

    fn change_voters(
        &self,
        change: VoterChange,
        _: Vec<VoterEndpoint>,
        _: Duration,
    ) -> LocalBoxFuture<'_, Result<(), VoterChangeError>> {
        self.reach("change_voters");
        Box::pin(async move {
            match change {
                VoterChange::Add(key) if key.id == NodeId(3000) => Err(VoterChangeError::Duplicate),
                _ => Ok(()),
            }
        })
    }

    fn quorum(&self) -> LocalBoxFuture<'_, Result<QuorumView, ErrorCode>> {
        self.reach("quorum");
        Box::pin(async move {
            let voter = VoterView {
                id: NodeId(3000),
                directory: kraft_model::DirectoryId(9),
                end: Offset(12),
                last_fetch_ms: 1,
                last_caught_up_ms: 2,
                controller: true,
                endpoints: Vec::new(),
            };
            Ok(QuorumView {
                leader: Some(NodeId(3000)),
                high_watermark: Offset(11),
                voters: vec![voter],
                ..QuorumView::default()
            })
        })
    }

    fn log_dirs(&self) -> LocalBoxFuture<'_, Vec<LogDirInfo>> {
        self.reach("log_dirs");
        Box::pin(async move {
            let state = self.state.borrow();
            let size = |log: &Vec<Batch>| log.iter().map(|batch| batch.bytes.len() as i64).sum();
            vec![LogDirInfo {
                path: "/data".to_owned(),
                total_bytes: 1000,
                usable_bytes: 500,
                error: None,
                replicas: state.logs.iter().map(|(id, log)| (*id, size(log), 0)).collect(),
            }]
        })
    }
}

/// The value that was set on a resource, if there is one.
pub fn configured(
    backend: &FakeBackend,
    kind: ResourceKind,
    of: &str,
    key: &str,
) -> Option<String> {
    backend.image().configs.get(&(kind, of.to_owned()))?.get(key).cloned()
}
