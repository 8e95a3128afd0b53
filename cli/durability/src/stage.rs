//! A temporary cluster with the partition of a story: what can be done to it, and what can be seen of it.
//!
//! It has one controller, a broker for each replica, and one more broker that no fault hits and that shows the metadata. All methods name
//! brokers as the story does.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::time::{Duration, Instant};

use kraft_check::durability::{Expectation, Settings};
use kraft_client::{Client, ClientOptions, Consumer, NewTopic, Producer, ProducerConfig, Start};
use kraft_local::cluster::{
    Accident, Ephemeral, NewCluster, Node, NodeOrder, NodeState, Shape, Signal, SupervisorState,
    kill, not_running, order,
};
use kraft_local::program::this_binary;
use kraft_local::verify::{ClusterRef, Report, verify};
use kraft_model::NodeId;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::replica::Acks;
use kraft_output::{Context, Failure};
use kraft_records::{BatchIter, BatchView, values};

use crate::assumptions::{BEFORE_ACK, KRAFT_FLUSH, PAGE_CACHE};

const TOPIC: &str = "story";
/// The time for one step. A step takes a few seconds at most on an idle machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

/// A cut is noticed soon, and nothing but the story moves a leader. A crash comes before the next checkpoint, as in the model.
const KEYS: [(&str, &str); 5] = [
    ("replica.lag.time.max.ms", "5000"),
    ("replica.high.watermark.checkpoint.interval.ms", "3600000"),
    ("broker.session.timeout.ms", "3000"),
    ("broker.heartbeat.interval.ms", "250"),
    ("auto.leader.rebalance.enable", "false"),
];

pub(crate) struct Stage<'a> {
    settings: &'a Settings,
    running: Ephemeral,
    /// The node of each replica, with the story's name for it.
    cast: Vec<(NodeId, Node)>,
    /// The options for a client of the broker without a replica.
    bystander: ClientOptions,
    /// The nodes that each broker has lost by a fault of its own, by the ids of this cluster.
    cuts: BTreeMap<i32, Vec<i32>>,
}

impl Stage<'_> {
    pub(crate) async fn start(settings: &Settings) -> Result<Stage<'_>, Failure> {
        let keys = KEYS
            .into_iter()
            .chain([(KRAFT_FLUSH, if settings.flush { BEFORE_ACK } else { PAGE_CACHE })]);
        let keys = Vec::from_iter(keys.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let shape = Shape::Separate { controllers: 1, brokers: settings.replicas.len() + 1 };
        let new = NewCluster { settings: &keys, ..NewCluster::of(shape) };
        let running = Ephemeral::start(&this_binary()?, new, false).await?;
        let mut brokers = Vec::from_iter(running.cluster.brokers().cloned());
        let bystander = options_for(&brokers.pop().expect("there is one more than replicas"));
        let configs = vec![
            (MIN_INSYNC_REPLICAS.to_owned(), settings.min_isr.to_string()),
            (UNCLEAN_LEADER_ELECTION.to_owned(), settings.unclean.to_string()),
        ];
        let topic = NewTopic { configs, ..NewTopic::named(TOPIC) };
        let replicas = [Vec::from_iter(brokers.iter().map(|node| node.id))];
        let created =
            Client::new(bystander.clone()).create_topic_on(&topic, &replicas, false).await;
        created.doing(|| "cannot create the story's topic".to_owned())?;
        let cast = settings.brokers().iter().copied().zip(brokers).collect();
        Ok(Stage { settings, running, cast, bystander, cuts: BTreeMap::new() })
    }

    pub(crate) fn end(self) -> Result<(), Failure> {
        self.running.end()
    }

    /// Cuts the links of one broker to all other nodes, except to those of its `rack`.
    pub(crate) fn cut_off(&mut self, broker: NodeId, rack: &[NodeId]) -> Result<(), Failure> {
        let others = Vec::from_iter(self.running.cluster.nodes.iter().map(|node| node.id));
        self.cut(broker, rack, others)
    }

    /// The same for its links to the other replicas.
    pub(crate) fn cut_from_replicas(
        &mut self,
        broker: NodeId,
        rack: &[NodeId],
    ) -> Result<(), Failure> {
        let others = Vec::from_iter(self.cast.iter().map(|(_, node)| node.id));
        self.cut(broker, rack, others)
    }

    pub(crate) fn kill(&self, broker: NodeId, accident: Option<Accident>) -> Result<(), Failure> {
        kill(&self.running.dir, &[self.node(broker).id].into(), accident, true).map(drop)
    }

    /// Stops the broker cleanly.
    pub(crate) fn stop(&self, broker: NodeId) -> Result<(), Failure> {
        let (dir, node) = (&self.running.dir, self.node(broker));
        let state = SupervisorState::load(dir)?;
        let process = state.node(node.id).and_then(NodeState::running);
        let process = process.ok_or_else(|| not_running(node.id))?;
        NodeOrder::StayDown.leave(dir, node)?;
        process.send(Signal::TERM)?;
        match process.wait_until_gone(Instant::now() + PATIENCE) {
            true => Ok(()),
            false => Err(Failure::new(format!("broker {broker} does not stop"))),
        }
    }

    /// Ends the broker's own cuts, and starts it if it is down.
    pub(crate) fn bring_back(&mut self, broker: NodeId) -> Result<(), Failure> {
        self.cut(broker, &[], Vec::new())?;
        let (dir, node) = (&self.running.dir, self.node(broker));
        if NodeOrder::read(dir, node) == Some(NodeOrder::StayDown) {
            NodeOrder::Start.leave(dir, node)?;
        }
        Ok(())
    }

    fn cut(
        &mut self,
        broker: NodeId,
        rack: &[NodeId],
        mut others: Vec<i32>,
    ) -> Result<(), Failure> {
        others.retain(|&other| rack.iter().all(|&near| self.node(near).id != other));
        self.cuts.insert(self.node(broker).id, others);
        let mut links = BTreeSet::new();
        for (&id, others) in &self.cuts {
            links.extend(others.iter().map(|&other| (id.min(other), id.max(other))));
        }
        order(&self.running.dir, &self.running.cluster, |orders| orders.cuts = links)
    }

    pub(crate) async fn believes_it_leads(&self, broker: NodeId) -> bool {
        let node = self.node(broker);
        let topic = Client::new(options_for(node)).refresh_topic(TOPIC).await;
        topic.is_ok_and(|topic| {
            topic.partitions.iter().any(|partition| partition.leader == Some(node.id))
        })
    }

    /// Sends a record with the metadata of this broker, and waits for its acknowledgement.
    pub(crate) async fn write(&self, broker: NodeId, record: char) -> Result<(), Failure> {
        let acks = match self.settings.acks {
            Acks::None => kraft_client::Acks::None,
            Acks::Leader => kraft_client::Acks::Leader,
            Acks::All => kraft_client::Acks::All,
        };
        let config = ProducerConfig {
            acks,
            idempotent: false,
            in_flight: 1,
            delivery_timeout: PATIENCE,
            ..Default::default()
        };
        let failed = || format!("broker {broker} has not acknowledged record {record}");
        let client = Client::new(options_for(self.node(broker)));
        let producer = Producer::open(&client, TOPIC, config).await.doing(failed)?;
        let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64;
        producer.send(now, None, Some(record.to_string().as_bytes())).await.doing(failed)?;
        producer.close().await.doing(failed).map(drop)
    }

    /// Reads the metadata, and the files of the replicas.
    pub(crate) async fn look(&self) -> Result<Expectation, Failure> {
        let failed = || "cannot read the metadata of the story's topic".to_owned();
        let client = Client::new(self.bystander.clone());
        let partitions = client.existing_topic(TOPIC).await.doing(failed)?.partitions;
        let partition = partitions.first().ok_or_else(|| Failure::new(failed()))?;
        let alive = client.metadata(Some(&[])).await.doing(failed)?.brokers;
        Ok(Expectation {
            leader: self.those(&|id| partition.leader == Some(id)).pop(),
            isr: self.those(&|id| partition.isr.contains(&id)),
            fenced: self.those(&|id| !alive.contains_key(&id)),
            logs: self.cast.iter().map(|(_, node)| self.log_of(node)).collect::<Result<_, _>>()?,
        })
    }

    /// The names of all records that a new consumer gets.
    pub(crate) async fn consume(&self) -> Result<String, Failure> {
        let (client, failed) =
            (Client::new(self.bystander.clone()), || "cannot consume the story's topic".to_owned());
        let opened = Consumer::open(&client, TOPIC, &[], Start::Earliest, Default::default()).await;
        let mut consumer = opened.doing(failed)?;
        let (ends, mut records) = (consumer.end_offsets().await.doing(failed)?, String::new());
        while !consumer.has_reached(&ends) {
            records.extend(consumer.next().await.doing(failed)?.batches.iter().map(names_in));
        }
        Ok(records)
    }

    /// What `kraft status --verify` finds.
    pub(crate) async fn verify(&self) -> Result<Report, Failure> {
        let Ephemeral { dir, cluster, .. } = &self.running;
        verify(ClusterRef { dir, cluster }, Default::default()).await
    }

    /// The names of the records in a replica's segments. The broker may create, write or delete one at this moment.
    fn log_of(&self, node: &Node) -> Result<String, Failure> {
        let dir = node.data(&self.running.dir).join(format!("{TOPIC}-0"));
        let mut records = String::new();
        // A story has so few records that each segment begins at one of these offsets.
        for base in 0..4 {
            let path = dir.join(format!("{base:020}.log"));
            let bytes = match std::fs::read(&path) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                read => read.doing(|| format!("cannot read {}", path.display()))?,
            };
            records.extend(
                BatchIter::new(bytes.into()).map_while(Result::ok).map(|batch| names_in(&batch)),
            );
        }
        Ok(records)
    }

    /// The story's names for the nodes whose ids meet a condition, in order.
    fn those(&self, condition: &dyn Fn(i32) -> bool) -> Vec<NodeId> {
        let chosen = self.cast.iter().filter(|(_, node)| condition(node.id));
        let mut names = Vec::from_iter(chosen.map(|(name, _)| *name));
        names.sort();
        names
    }

    fn node(&self, broker: NodeId) -> &Node {
        let (_, node) = self
            .cast
            .iter()
            .find(|(name, _)| *name == broker)
            .expect("a story names only its replicas");
        node
    }
}

fn options_for(node: &Node) -> ClientOptions {
    let bootstrap = node.broker_port.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    ClientOptions { total_timeout: PATIENCE, ..ClientOptions::new(bootstrap) }
}

fn names_in(batch: &BatchView) -> String {
    values(&batch.bytes).map_while(Result::ok).map(String::from_utf8_lossy).collect()
}
