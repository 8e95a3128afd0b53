//! An in-memory broker of a cluster with one node, which is its own controller.

mod backend;
mod controller;
mod logs;
mod shares;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use kraft_base::audit::Audit;
use kraft_base::partitions::Watch;
use kraft_base::shares::Shares;
use kraft_config::NodeConfig;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    Broker, Endpoint, Image, Partition, ResourceKind, SecurityProtocol, Topic,
};
use kraft_model::quota::{Entity, QuotaKind, Rate};
use kraft_model::replica::ProducerEntry;
use kraft_model::{
    BrokerEpoch, ErrorCode, Incarnation, LeaderEpoch, NodeId, Offset, TopicId, TopicPartition,
    group,
};
use kraft_protocol::quota::{QuotaMetrics, Usage};
use kraft_protocol::{Backend, Operation, Resource};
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
    shares: Shares,
    usage: Arc<Usage>,
    state: Rc<RefCell<State>>,
    changed: Rc<Notify>,
    /// Whether it can serve clients.
    pub serves: watch::Sender<bool>,
    /// If set, appends with acks=all wait for this, as for followers.
    pub gate: Rc<RefCell<Option<Rc<Notify>>>>,
    /// The next append, or request to the controller, waits for this before it has an effect.
    pub room: Rc<RefCell<Option<Rc<Notify>>>>,
    /// The limit for the response to the last fetch, in bytes.
    pub fetch_bytes: Rc<Cell<usize>>,
    /// The partitions that fetches have asked for.
    pub items_read: Rc<Cell<usize>>,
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
    watches: BTreeMap<TopicPartition, Vec<Arc<Watch>>>,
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

    pub fn with_legacy_clients() -> FakeBackend {
        FakeBackend::with_settings(&[("legacy.clients.enable", "true")])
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
            shares: Shares::new(shares::Endless),
            config: Arc::new(config),
            state: Rc::new(RefCell::new(state)),
            changed: Rc::default(),
            serves: watch::Sender::new(true),
            gate: Rc::default(),
            room: Rc::default(),
            fetch_bytes: Rc::default(),
            items_read: Rc::default(),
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

/// The value that was set on a resource, if there is one.
pub fn configured(
    backend: &FakeBackend,
    kind: ResourceKind,
    of: &str,
    key: &str,
) -> Option<String> {
    backend.image().configs.get(&(kind, of.to_owned()))?.get(key).cloned()
}
