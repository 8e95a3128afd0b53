//! The partitions of several brokers in one process: real logs in temporary directories, links that
//! are function calls, and a controller that accepts every ISR.

mod client;
mod surroundings;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use actix::Arbiter;
use kraft_base::limits::budget::Budget;
use kraft_base::partitions::{
    FetchItem, FetchRead, FetchSpec, Fetched, ProduceItem, ProduceOrder, Produced, Waits,
};
use kraft_base::trace::Origin;
use kraft_broker::shard::{
    BrokerEvents, ControllerClient, Dependencies, DiskFailure, Durability, LinkFull, Partitions,
    Peers, ReplicationRouter, ShardThreads,
};
use kraft_config::NodeConfig;
use kraft_model::inline::Nodes;
use kraft_model::log::Extent;
use kraft_model::metadata::{
    AlterAnswer, AlterPartition, Broker, Endpoint, Image, Partition, Request, ResourceKind,
    Response, SecurityProtocol, Topic,
};
use kraft_model::replica::Acks;
use kraft_model::{
    BrokerEpoch, ClusterId, ErrorCode, Incarnation, NodeId, Offset, TopicId, TopicPartition,
};
use kraft_peer::{LinkId, Message};
use kraft_records::Records;
use kraft_storage::descriptors::Descriptors;
use kraft_storage::{DirectoryState, write_empty_checkpoints};
use tempfile::TempDir;

pub use client::{asks, fetch, only, produce, produce_batch, values, wanted};
use surroundings::{Granting, Watch, Wire};

pub const TOPIC: TopicId = TopicId(7);

/// Runs a test on an actix system.
pub fn run(test: impl Future<Output = ()>) {
    // All brokers share this process, and need more files than the usual soft limit of 1,024.
    Descriptors::claim();
    actix_rt::System::new().block_on(test);
}

pub fn id(partition: i32) -> TopicPartition {
    TopicPartition { topic: TOPIC, partition }
}

/// Waits until `holds` returns true. Fails after a minute, because a busy disk can stall a test for long.
pub async fn eventually(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !holds().await {
        assert!(Instant::now() < deadline, "not within a minute: {what}");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

/// The brokers, their links, and the metadata.
pub struct Cluster {
    shared: Arc<Shared>,
    homes: BTreeMap<NodeId, TempDir>,
    settings: Vec<String>,
}

struct Shared {
    running: Mutex<BTreeMap<NodeId, Partitions>>,
    routers: Mutex<BTreeMap<NodeId, Arc<ReplicationRouter>>>,
    image: Mutex<Image>,
    linked: Mutex<BTreeMap<(NodeId, NodeId), LinkId>>,
    links: AtomicU64,
    cut: Mutex<BTreeSet<NodeId>>,
    messages: AtomicUsize,
    violations: Mutex<Vec<&'static str>>,
    publishing: Mutex<()>,
}

impl Cluster {
    /// Brokers 1 to `brokers`, registered and running, and no topics.
    pub async fn start(brokers: i32, settings: &[&str]) -> Cluster {
        let shared = Arc::new(Shared {
            running: Mutex::default(),
            routers: Mutex::default(),
            image: Mutex::default(),
            linked: Mutex::default(),
            links: AtomicU64::new(0),
            cut: Mutex::default(),
            messages: AtomicUsize::new(0),
            violations: Mutex::default(),
            publishing: Mutex::default(),
        });
        let settings = settings.iter().map(|&setting| setting.to_owned()).collect();
        let mut cluster = Cluster { shared, homes: BTreeMap::new(), settings };
        for broker in 1..=brokers {
            let broker = NodeId(broker);
            let home = tempfile::tempdir().expect("a directory for the test");
            write_empty_checkpoints(home.path()).expect("it is formatted");
            cluster.homes.insert(broker, home);
            cluster.boot(broker, false).await;
        }
        cluster
    }

    /// Starts a broker with its existing directory and a new registration.
    pub async fn boot(&mut self, broker: NodeId, was_clean: bool) {
        let home = self.homes[&broker].path();
        let outside = Dependencies {
            faults: Default::default(),
            disk_jobs: Default::default(),
            peers: Arc::new(Wire { from: broker, shared: Arc::downgrade(&self.shared) }),
            controller: Arc::new(Granting(Arc::downgrade(&self.shared))),
            broker: Arc::new(Watch(Arc::downgrade(&self.shared))),
            clock: kraft_base::cluster_clock::ClusterClock::of_this_host(),
            origin: Origin {
                node: broker,
                incarnation: Incarnation::ZERO,
                cluster: ClusterId::ZERO,
            },
        };
        let config = Arc::new(config(broker, home, &self.settings));
        let directories =
            vec![DirectoryState { path: home.to_owned(), was_clean, is_intact: was_clean }];
        let threads = ShardThreads::new((0..2).map(|_| Arbiter::new().handle()).collect());
        let router = threads.router();
        let partitions = Partitions::start(config, directories, outside, threads).await;
        let partitions = partitions.expect("the broker starts");
        let epoch = self.register(broker);
        assert!(partitions.losses_are_known(), "the checkpoints are written");
        partitions.registered(epoch);
        self.shared.routers.lock().expect("unpoisoned").insert(broker, router);
        self.shared.running.lock().expect("unpoisoned").insert(broker, partitions);
        self.publish();
    }

    /// A setting of the brokers that start from now on.
    pub fn set(&mut self, setting: String) {
        self.settings.push(setting);
    }

    fn register(&self, broker: NodeId) -> BrokerEpoch {
        let mut image = self.shared.image.lock().expect("unpoisoned");
        image.end = image.end.plus(1);
        let epoch = BrokerEpoch(image.end.0);
        let endpoint = Endpoint {
            listener: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 1,
            protocol: SecurityProtocol::Plaintext,
        };
        let registration = Broker {
            id: broker,
            epoch,
            incarnation: Default::default(),
            endpoints: vec![endpoint],
            features: Vec::new(),
            rack: None,
            directories: Vec::new(),
            fenced: false,
            in_controlled_shutdown: false,
        };
        image.brokers.insert(broker, Arc::new(registration));
        epoch
    }

    pub fn create_topic(&self, partitions: i32, replicas: &[i32]) {
        let replicas = nodes(replicas);
        let partition = Partition {
            replicas,
            isr: replicas,
            leader: Some(replicas[0]),
            ..Partition::default()
        };
        let topic = Topic {
            id: TOPIC,
            name: "orders".into(),
            partitions: (0..partitions).map(|number| (number, partition)).collect(),
        };
        let mut image = self.shared.image.lock().expect("unpoisoned");
        image.topic_ids.insert(Arc::clone(&topic.name), TOPIC);
        image.topics.insert(TOPIC, Arc::new(topic));
        drop(image);
        self.publish();
    }

    pub fn delete_topic(&self) {
        self.shared.image.lock().expect("unpoisoned").topics.remove(&TOPIC);
        self.publish();
    }

    /// Moves the leadership, as the controller does: a new leader epoch and another ISR.
    pub fn elect(&self, partition: i32, leader: i32, isr: &[i32]) {
        self.shared.change(id(partition), |partition| {
            partition.leader = Some(NodeId(leader));
            partition.leader_epoch = partition.leader_epoch.next().expect("there is one more");
            partition.isr = nodes(isr);
        });
        self.publish();
    }

    /// Raises the leader epoch as far as restoring the metadata does.
    pub fn restore(&self, partition: i32) {
        self.shared.change(id(partition), |partition| partition.leader_epoch.0 += 1_000_000);
    }

    /// Adds replicas, as a reassignment does.
    pub fn assign(&self, partition: i32, replicas: &[i32]) {
        self.shared.change(id(partition), |partition| partition.replicas = nodes(replicas));
        self.publish();
    }

    /// Sets a key of the topic.
    pub fn configure(&self, key: &str, value: &str) {
        let set = BTreeMap::from([(key.to_owned(), value.to_owned())]);
        let topic = (ResourceKind::Topic, "orders".to_owned());
        self.shared.image.lock().expect("unpoisoned").configs.insert(topic, Arc::new(set));
        self.publish();
    }

    pub fn isr(&self, partition: i32) -> Vec<i32> {
        let image = self.shared.image.lock().expect("unpoisoned");
        let mut isr: Vec<_> =
            image.topics[&TOPIC].partitions[&partition].isr.iter().map(|broker| broker.0).collect();
        isr.sort_unstable();
        isr
    }

    pub fn broker(&self, broker: i32) -> Partitions {
        self.shared.running.lock().expect("unpoisoned")[&NodeId(broker)].clone()
    }

    /// Connects the broker's links to its message handlers.
    pub fn router(&self, broker: i32) -> Arc<ReplicationRouter> {
        self.shared.router(NodeId(broker)).expect("the broker was started")
    }

    pub fn home(&self, broker: i32) -> &Path {
        self.homes[&NodeId(broker)].path()
    }

    /// No message reaches the broker or leaves it until [`Cluster::mend`], and its links are down.
    pub fn cut(&self, broker: i32) {
        self.shared.cut.lock().expect("unpoisoned").insert(NodeId(broker));
        self.shared.unlink(NodeId(broker));
    }

    /// The broker has links again.
    pub fn mend(&self, broker: i32) {
        self.shared.cut.lock().expect("unpoisoned").remove(&NodeId(broker));
        let all: Vec<_> = self.shared.running.lock().expect("unpoisoned").keys().copied().collect();
        for other in all.into_iter().filter(|&other| other != NodeId(broker)) {
            self.shared.link(NodeId(broker), other);
        }
    }

    /// Stops a broker in order. Returns whether the stop counts as clean.
    pub async fn stop(&self, broker: i32) -> bool {
        let stopped = self.shared.running.lock().expect("unpoisoned").remove(&NodeId(broker));
        self.shared.routers.lock().expect("unpoisoned").remove(&NodeId(broker));
        self.shared.unlink(NodeId(broker));
        stopped.expect("the broker runs").shutdown().await == Durability::OnDisk
    }

    pub fn messages(&self) -> usize {
        self.shared.messages.load(Ordering::Relaxed)
    }

    pub fn violations(&self) -> Vec<&'static str> {
        self.shared.violations.lock().expect("unpoisoned").clone()
    }

    fn publish(&self) {
        self.shared.publish();
    }
}

impl Shared {
    /// Images reach the brokers in order, as from one log: the test and the shards' ISR proposals
    /// publish one at a time.
    fn publish(&self) {
        let _one_at_a_time = self.publishing.lock().expect("unpoisoned");
        let image = Arc::new(self.image.lock().expect("unpoisoned").clone());
        let running: Vec<_> = self.running.lock().expect("unpoisoned").values().cloned().collect();
        for partitions in running {
            partitions.publish(Arc::clone(&image));
        }
    }

    fn change(&self, id: TopicPartition, change: impl FnOnce(&mut Partition)) -> Partition {
        let mut image = self.image.lock().expect("unpoisoned");
        let topic = image.topics.get_mut(&id.topic).expect("the topic is there");
        let partition = Arc::make_mut(topic).partitions.get_mut(&id.partition);
        let partition = partition.expect("the partition exists");
        change(partition);
        partition.partition_epoch = partition.partition_epoch.next().expect("there is one more");
        let changed = *partition;
        image.end = image.end.plus(1);
        changed
    }

    fn router(&self, broker: NodeId) -> Option<Arc<ReplicationRouter>> {
        self.routers.lock().expect("unpoisoned").get(&broker).cloned()
    }

    fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        let cut = self.cut.lock().expect("unpoisoned");
        cut.contains(&one) || cut.contains(&other)
    }

    fn link(&self, one: NodeId, other: NodeId) {
        let (Some(a), Some(b)) = (self.router(one), self.router(other)) else { return };
        if self.is_cut(one, other) {
            return;
        }
        let pair = (one.min(other), one.max(other));
        if let Entry::Vacant(entry) = self.linked.lock().expect("unpoisoned").entry(pair) {
            let link = LinkId(self.links.fetch_add(1, Ordering::Relaxed));
            entry.insert(link);
            a.link_up(other, link);
            b.link_up(one, link);
        }
    }

    fn unlink(&self, broker: NodeId) {
        let mut linked = self.linked.lock().expect("unpoisoned");
        linked.retain(|&(a, b), &mut link| {
            if a != broker && b != broker {
                return true;
            }
            self.router(a).inspect(|router| router.link_down(b, link));
            self.router(b).inspect(|router| router.link_down(a, link));
            false
        });
    }
}

fn config(broker: NodeId, home: &Path, settings: &[String]) -> NodeConfig {
    let mut all = vec![("min.insync.replicas", "2"), ("num.io.threads", "2")];
    all.extend(settings.iter().filter_map(|setting| setting.split_once('=')));
    NodeConfig::on_loopback(broker, home, &all).expect("the test's configuration is right")
}

fn nodes(ids: &[i32]) -> Nodes {
    ids.iter().map(|&id| NodeId(id)).collect()
}
