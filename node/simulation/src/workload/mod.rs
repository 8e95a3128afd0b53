//! Clients that write and read during the faults.

mod abandoned;
mod compacted_topic;
pub(crate) mod consumer;
mod crowded_topic;
mod disconnects;
mod fixture;
mod flood;
mod generated;
mod groups;
mod list_offsets;
mod metadata;
mod moving_topic;
pub(crate) mod prober;
pub(crate) mod producer;
mod queue;
mod recreated_topic;
mod restarted_producer;
mod schemas;
mod shortened_topic;
mod skipped_time;
pub(crate) mod transactional;
mod transactions;
mod voters;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use kraft_client::{Client, ClientError, ClientOptions, NewTopic};
use kraft_model::NodeId;
use tokio::time::sleep;

use crate::Counts;
use crate::history::History;
use crate::judge::Judge;
use crate::setup::Setup;
use crate::shape::{Shape, orders_dir};

pub(crate) const TOPIC: &str = "orders";
pub(crate) const PARTITIONS: i32 = 3;

/// A compacted topic with one partition.
pub(crate) const TABLE: &str = "table";

/// The clients that a run may do without.
pub(crate) const CLIENTS: [&str; 18] = [
    "balancer",
    "recreated topic",
    "compacted topic",
    "shortened topic",
    "moving topic",
    "restarted producer",
    "crowded topic",
    "voters",
    "groups",
    "disconnects",
    "generated requests",
    "flood",
    "transactions",
    "abandoned transactions",
    "share group",
    "fixture",
    "skipped time",
    "schemas",
];

/// The state that the clients share with the judge.
pub(crate) struct Shared {
    judge: Rc<Judge>,
    /// A factor for the rests of writers.
    slowness: u64,
    pub has_busy_administrators: bool,
    /// While the cluster asks for certain voters, the administrators make no other changes.
    pub wanted_voters: Option<Vec<NodeId>>,
    /// The broker outside the healthy core, while there is one.
    pub broken_broker: Option<u8>,
    pub history: History,
    /// What the clients of some runs have done, so that totals show a client that does nothing.
    pub done: Counts,
    /// Whether the wall clock of some node is ahead, or was.
    pub has_had_fast_clock: bool,
    /// No new records.
    pub is_over: bool,
    /// Since when a writer waits for the acknowledgement of each partition.
    pub waiting: BTreeMap<i32, Duration>,
    /// The names of the clients that write and still run.
    pub running: Vec<&'static str>,
    /// Everything was read again and judged, and all replicas are in sync.
    pub is_judged: bool,
}

pub(crate) type Workload = Rc<RefCell<Shared>>;

impl Shared {
    pub(crate) fn new(judge: Rc<Judge>, shape: &Shape) -> Workload {
        Rc::new(RefCell::new(Shared {
            judge,
            slowness: shape.slowness,
            has_busy_administrators: shape.has_busy_administrators,
            wanted_voters: None,
            broken_broker: None,
            history: History::default(),
            done: Counts::new(),
            has_had_fast_clock: false,
            is_over: false,
            waiting: BTreeMap::new(),
            running: Vec::new(),
            is_judged: false,
        }))
    }
}

/// Starts a client that writes until the run is over.
fn start(shared: &Workload, client: impl Future<Output = ()> + 'static) {
    let shared = Rc::clone(shared);
    let name = std::any::type_name_of_val(&client);
    let name =
        name.trim_start_matches(concat!(module_path!(), "::")).trim_end_matches("::{{closure}}");
    shared.borrow_mut().running.push(name);
    actix_rt::spawn(async move {
        client.await;
        let running = &mut shared.borrow_mut().running;
        let at = running.iter().position(|other| *other == name);
        running.remove(at.expect("it was added above"));
    });
}

fn count(shared: &Workload, name: &'static str, more: i64) {
    *shared.borrow_mut().done.entry(name).or_default() += more.unsigned_abs();
}

/// A writer rests, in the busiest clusters for up to `most_ms`.
async fn pause(shared: &Workload, most_ms: u64) {
    let most_ms = most_ms * shared.borrow().slowness;
    sleep(Duration::from_millis(fastrand::u64(0..most_ms))).await;
}

/// An administrator rests, usually for up to `most_ms`.
async fn administrator_pause(shared: &Workload, most_ms: u64) {
    let most_ms = if shared.borrow().has_busy_administrators { 40 } else { most_ms };
    sleep(Duration::from_millis(fastrand::u64(0..most_ms))).await;
}

/// In half of the runs: the setting of a topic that begins a segment for each batch.
fn tiny_segments() -> Option<(String, String)> {
    fastrand::bool().then(|| ("segment.ms".to_owned(), "1".to_owned()))
}

pub(crate) fn client(brokers: &[String], name: &str) -> Client {
    let mut options = ClientOptions::new(brokers.to_vec());
    options.client_id = name.to_owned();
    options.request_timeout = Duration::from_secs(5);
    Client::new(options)
}

/// Calls until it succeeds.
pub(crate) async fn retry<T>(mut call: impl AsyncFnMut() -> Result<T, ClientError>) -> T {
    loop {
        match call().await {
            Ok(done) => return done,
            Err(error) => {
                tracing::info!(%error, "a client tries again");
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

/// Creates a topic with a replica on each broker, unless it has a replication factor.
async fn create(client: &Client, topic: &NewTopic, shared: &Workload) {
    let judge = Rc::clone(&shared.borrow().judge);
    let since = judge.since();
    let topic =
        NewTopic { replication_factor: topic.replication_factor.or(Some(3)), ..topic.clone() };
    retry(async || match client.create_topic(&topic, false).await {
        // TOPIC_ALREADY_EXISTS: an earlier attempt has succeeded, or a replaced controller has answered (K2).
        Err(ClientError::Response { code: 36, .. }) if judge.has_topic(&topic.name) => Ok(()),
        result => result,
    })
    .await;
    judge.confirmed(since, &topic.name, |image| image.topic_ids.contains_key(&*topic.name));
}

/// The clients of a run. Some of them only take part in half of the runs.
pub(crate) async fn run(brokers: Vec<SocketAddr>, shape: Shape, setup: Setup, shared: Workload) {
    let addresses: Vec<String> = brokers.iter().map(ToString::to_string).collect();
    let client = |name| client(&addresses, name);
    let admin = client("admin");
    let topic = NewTopic { partitions: Some(PARTITIONS), ..NewTopic::named(TOPIC) };
    create(&admin, &topic, &shared).await;
    for partition in 0..PARTITIONS {
        start(&shared, producer::run(client("writer"), partition, Rc::clone(&shared)));
    }
    actix_rt::spawn(consumer::run(client("reader"), Rc::clone(&shared)));
    if setup.has_healthy_core {
        prober::start_all(&addresses, &shared).await;
    }
    let is_chosen = |client| fastrand::bool() && setup.has(client);
    if is_chosen("recreated topic") {
        start(&shared, recreated_topic::run(client("scratch"), Rc::clone(&shared)));
    }
    if is_chosen("compacted topic") {
        start(&shared, compacted_topic::run(client("table"), Rc::clone(&shared)));
    }
    if is_chosen("shortened topic") {
        start(&shared, shortened_topic::run(client("shortener"), Rc::clone(&shared)));
    }
    if is_chosen("moving topic") {
        start(
            &shared,
            moving_topic::write(client("nomad"), moving_topic::TOPIC, 3, Rc::clone(&shared)),
        );
        start(&shared, moving_topic::rearrange(client("mover"), Rc::clone(&shared)));
    }
    if is_chosen("restarted producer") {
        start(&shared, restarted_producer::run(client("restarted"), Rc::clone(&shared)));
    }
    if shape.has_balancer {
        start(&shared, moving_topic::write(client("balanced"), "balanced", 2, Rc::clone(&shared)));
    }
    if shape.is_crowded {
        start(&shared, crowded_topic::run(client("crowd"), Rc::clone(&shared)));
    }
    if shape.is_dynamic && setup.has("voters") {
        let permanent = voters::pick_permanent();
        for name in ["quorum", "other quorum"] {
            start(&shared, voters::run(client(name), permanent.clone(), Rc::clone(&shared)));
        }
    }
    if is_chosen("fixture") {
        start(&shared, fixture::run(client("loader"), Rc::clone(&shared)));
    }
    if shape.skips_time {
        let skips =
            skipped_time::run(client("skipper"), orders_dir(), shape.nodes(), Rc::clone(&shared));
        start(&shared, skips);
    }
    if is_chosen("schemas") {
        let told = schemas::Told::default();
        for name in ['a', 'b'] {
            start(
                &shared,
                schemas::run(name, brokers.clone(), Rc::clone(&told), Rc::clone(&shared)),
            );
        }
    }
    let group = is_chosen("groups").then(|| groups::start(&client("member"), &shared));
    for broker in &addresses {
        actix_rt::spawn(metadata::run(broker.clone(), Rc::clone(&shared)));
    }
    if is_chosen("generated requests") {
        start(&shared, generated::run(client("generator"), brokers.clone(), Rc::clone(&shared)));
    }
    if fastrand::u8(..4) == 0 && is_chosen("flood") {
        start(&shared, flood::run(brokers[fastrand::usize(..brokers.len())]));
    }
    if is_chosen("disconnects") {
        actix_rt::spawn(disconnects::run(brokers));
    }
    if is_chosen("abandoned transactions") {
        start(&shared, abandoned::run(client("mortal"), Rc::clone(&shared)));
    }
    let queue = is_chosen("share group").then(|| queue::Queue::start(client("worker"), &shared));
    let has_transactions = is_chosen("transactions");
    if has_transactions {
        transactions::run(client, &shared).await;
    }
    while !shared.borrow().running.is_empty() {
        sleep(Duration::from_millis(10)).await;
    }
    let log = retry(async || consumer::read_all(&admin, TOPIC).await).await;
    shared.borrow_mut().history.judge(&log);
    if let Err(wrong) = list_offsets::try_all(&admin).await {
        shared.borrow_mut().history.breaks(wrong);
    }
    if has_transactions {
        transactions::judge(&admin, &shared).await;
    }
    let ends = log.keys().map(|(partition, offset)| (*partition, offset + 1)).collect();
    if let Some(queue) = queue {
        queue.finishes(&ends).await;
    }
    if let Some(records) = group {
        groups::finishes(&admin, &ends).await;
        count(&shared, records, ends.values().sum());
    }
    let judge = Rc::clone(&shared.borrow().judge);
    while !judge.is_whole() {
        sleep(Duration::from_millis(100)).await;
    }
    metadata::agree(&addresses).await;
    shared.borrow_mut().is_judged = true;
}

/// An offset of each partition.
type Ends = BTreeMap<i32, i64>;
