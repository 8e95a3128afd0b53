//! D10: one bit changes in the header of a batch on one broker, which then restarts and leads.
//!
//! Each partition of the topic gets an aborted record and a plain one, in a segment each, and another bit.

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

use kraft_client::{
    Client, ClientError, Consumer, ConsumerConfig, ElectionType, NewTopic, PartitionName, Start,
};
use kraft_model::NodeId;
use kraft_records::HEADER;

use super::{CLIENTS, Cluster, Failure};
use crate::disk::{Harm, State};
use crate::process::Process;
use crate::shape::{LOG_DIRS, address};
use crate::workload::consumer::for_each_record;
use crate::workload::transactional::TransactionalProducer;
use crate::workload::{client, producer, retry};
use crate::{clock, replicas};

/// The name of this part of a run.
pub(super) const CHANGED_HEADERS: &str = "changed headers";

const TOPIC: &str = "ledger";
const PARTITIONS: i32 = 6;
const PATIENCE: Duration = Duration::from_secs(40);

const WRITABLE: &str = "a partition with two intact replicas accepts records";
const READABLE: &str = "one changed bit costs no record, and shows no aborted one";
const ENDS: &str = "no log ends behind the records that were written";

/// The numbers of bits in a header.
const TRANSACTIONAL: usize = 22 * 8 + 4;
const OFFSET_DELTA_64: usize = 26 * 8 + 6;
const TIMESTAMP_35_YEARS: usize = 37 * 8;

impl Cluster {
    pub(super) fn try_changed_headers(&mut self, seed: u64) -> Result<(), Failure> {
        if !self.wait_for_replicas(PATIENCE)? {
            return Ok(());
        }
        let (bad, brokers) = (self.bad_broker(), self.shape.brokers.clone());
        let node = NodeId(bad as i32 + 1);
        let replicas: Vec<i32> = brokers.rev().map(i32::from).collect();
        self.as_client(WRITABLE, async move |client| begin(client, replicas).await)?;
        self.wait_for_replicas(PATIENCE)?;
        let mut any_bit = || self.random.usize(..HEADER * 8);
        let mut running = vec![(2, 0, any_bit())];
        let mut stopped = vec![(3, 0, any_bit()), (5, 1, any_bit())];
        // Only one of these, so that no consequence hides another.
        match seed / 2 % 3 {
            0 => stopped.push((4, 1, OFFSET_DELTA_64)),
            1 => stopped.push((1, 0, TIMESTAMP_35_YEARS)),
            _ => running.push((0, 0, TRANSACTIONAL)),
        }
        self.change_bits(&running);
        self.as_client(WRITABLE, async |client| write(client, 1).await)?;
        self.wait_for_replicas(PATIENCE)?;
        self.nodes[bad].stop(Duration::MAX);
        self.wait_until("a broker stops", PATIENCE, |it| {
            it.nodes[bad].is_running().then(|| format!("node {node} runs"))
        })?;
        self.change_bits(&stopped);
        // D3: after a restart the intact leader gives way to a log that seems longer.
        let restarts_all = (seed / 2).is_multiple_of(3);
        for id in self.shape.brokers.clone().filter(|id| restarts_all || i32::from(*id) == node.0) {
            self.nodes[usize::from(id - 1)].kill(&self.network, clock::elapsed());
        }
        self.wait_until("a broker returns", PATIENCE, |it| {
            (!it.judge.is_active(node)).then(|| format!("node {node}"))
        })?;
        if let Some(end) = self.judge.longest_log(TOPIC).filter(|end| end.0 > 64) {
            return Err(Failure(format!("{ENDS}: one of {TOPIC} ends at {end}")));
        }
        self.as_client(WRITABLE, async |client| finish(client).await)?;
        self.judge_ledger()?;
        self.wait_until("damaged logs are repaired", PATIENCE, |it| {
            let (disks, mut names) = (it.broker_disks(), (0..PARTITIONS).map(log_name));
            let differs = names.find_map(|name| replicas::compare(&disks, &name).err());
            differs.or((!it.judge.is_whole()).then(|| "some are not in sync".to_owned()))
        })?;
        // A leader that has met its damage has given way.
        self.as_client(READABLE, async |client| prefer_damaged(client, 2).await)?;
        self.judge_ledger()
    }

    fn judge_ledger(&mut self) -> Result<(), Failure> {
        let found = self.as_client(READABLE, async |client| read(client).await)?;
        let mut found = (0..).zip(found);
        match found.find(|(_, (start, values))| *start > 0 || *values != [1, 2]) {
            Some((partition, (start, values))) => Err(Failure(format!(
                "{READABLE}: {} begins at {start}, and has {values:?}",
                log_name(partition)
            ))),
            None => Ok(()),
        }
    }

    /// Each change has a partition, the base of a segment, and the number of a bit.
    fn change_bits(&mut self, changes: &[(i32, i64, usize)]) {
        let bad = self.bad_broker();
        self.has_lost_log = true;
        tracing::info!(node = bad + 1, ?changes, "has changed headers");
        self.nodes[bad].damage(|disk| {
            for &(partition, base, bit) in changes {
                let segment = format!("{}/{base:020}.log", log_name(partition));
                LOG_DIRS
                    .iter()
                    .for_each(|dir| disk.harm(&Path::new(dir).join(&segment), &Harm::Bit(bit)));
            }
        });
    }

    /// Runs a client until it has its result.
    fn as_client<T: 'static>(
        &mut self,
        promise: &str,
        work: impl AsyncFnOnce(&Client) -> T + 'static,
    ) -> Result<T, Failure> {
        let brokers = self.shape.brokers.clone().map(|id| format!("{}:9092", address(id)));
        let (brokers, result) = (brokers.collect::<Vec<_>>(), Rc::new(RefCell::new(None)));
        let written = Rc::clone(&result);
        let main = async move {
            let done = work(&client(&brokers, "clerk")).await;
            written.replace(Some(done));
        };
        let process = Process::start(&self.network, address(CLIENTS), State::new(), 0, main);
        self.clients = Some(process.expect("a runtime can be built"));
        self.wait_until(promise, PATIENCE, |_| {
            result.borrow().is_none().then(|| format!("a client of {TOPIC} still waits"))
        })?;
        self.end_clients()?;
        Ok(result.take().expect("the wait has ended with it"))
    }
}

fn log_name(partition: i32) -> String {
    format!("{TOPIC}-{partition}")
}

fn partitions() -> Vec<PartitionName> {
    (0..PARTITIONS).map(|partition| (TOPIC.to_owned(), partition)).collect()
}

/// It aborts the open transaction of the one before it.
async fn transactional(client: &Client) -> TransactionalProducer {
    let start = async || TransactionalProducer::start(client.clone(), TOPIC, 10 * PATIENCE).await;
    retry(start).await
}

/// Creates the topic, and leaves a transaction open.
async fn begin(client: &Client, replicas: Vec<i32>) {
    let configs = vec![("segment.ms".to_owned(), "1".to_owned())];
    let topic = NewTopic { partitions: Some(PARTITIONS), configs, ..NewTopic::named(TOPIC) };
    retry(async || match client.create_topic(&topic, false).await {
        // TOPIC_ALREADY_EXISTS
        Err(ClientError::Response { code: 36, .. }) => Ok(()),
        result => result,
    })
    .await;
    let targets: Vec<_> = partitions().into_iter().map(|it| (it, Some(replicas.clone()))).collect();
    retry(async || client.reassign(&targets).await).await;
    let producer = transactional(client).await;
    for partition in 0..PARTITIONS {
        retry(async || producer.write(TOPIC, partition, 0, &[0]).await).await;
    }
}

async fn write(client: &Client, value: u64) {
    for partition in 0..PARTITIONS {
        let producer = retry(async || producer::open(client, TOPIC, partition).await).await;
        let now = kraft_storage::clock::now_ms();
        let sent = producer.send(now, None, Some(&value.to_be_bytes())).await;
        // The producer has repeated the batch for long enough.
        if sent.is_err() || producer.flush().await.is_err() {
            return std::future::pending().await;
        }
    }
}

/// Aborts the transaction, and lets the damaged replicas lead for a round of retention.
async fn finish(client: &Client) {
    transactional(client).await;
    prefer_damaged(client, 8).await;
    write(client, 2).await;
}

/// Asks twice a second, because a replica cannot lead before its repair.
async fn prefer_damaged(client: &Client, times: usize) {
    for _ in 0..times {
        let _ = client.elect_leaders(ElectionType::Preferred, &partitions()).await;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// The start and the committed values of each partition.
async fn read(client: &Client) -> Vec<(i64, Vec<u64>)> {
    let all: Vec<i32> = (0..PARTITIONS).collect();
    retry(async || {
        let starts = client.earliest_offsets(TOPIC, &all).await?;
        let mut found: Vec<_> = starts.into_values().map(|start| (start, Vec::new())).collect();
        let ends = client.latest_offsets(TOPIC, &all).await?;
        let config = ConsumerConfig { committed_only: true, ..ConsumerConfig::default() };
        let mut consumer = Consumer::open(client, TOPIC, &[], Start::Earliest, config).await?;
        while !consumer.has_reached(&ends) {
            let deadline = Instant::now() + Duration::from_millis(100);
            let Some(fetched) = consumer.next_before(deadline).await? else { continue };
            for_each_record(&fetched, |_, value| found[fetched.partition as usize].1.push(value));
        }
        Ok(found)
    })
    .await
}
