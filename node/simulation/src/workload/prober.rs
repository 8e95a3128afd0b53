//! Ideal clients for a healthy core: each attempt gets a second and a new connection, so their waits are the cluster's.

use std::rc::Rc;
use std::time::Duration;

use kraft_client::{Client, ClientError, CommitOffset, NewTopic};
use kraft_records::NewRecord;
use tokio::time::{sleep, timeout};

use super::{Workload, client, count, create, start};
use crate::clock;
use crate::shape::address;

pub(crate) const TOPIC: &str = "probed";
pub(crate) const COMMITS: &str = "probed offset commits";
pub(crate) const TRANSACTIONS: &str = "probed transactions";

const ATTEMPT: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(200);
/// For so long a replaced leader may name itself.
const STALE: Duration = Duration::from_secs(4);

pub(super) async fn start_all(brokers: &[String], shared: &Workload) {
    let topic = NewTopic { partitions: Some(1), ..NewTopic::named(TOPIC) };
    create(&client(brokers, "prober"), &topic, shared).await;
    start(shared, repeat(brokers.to_vec(), COMMITS, commit, Rc::clone(shared)));
    start(shared, repeat(brokers.to_vec(), TRANSACTIONS, transact, Rc::clone(shared)));
    start(shared, watch_replaced_leader(Rc::clone(shared)));
}

fn address_of(broker: u8) -> String {
    format!("{}:9092", address(broker))
}

async fn repeat(
    brokers: Vec<String>,
    name: &'static str,
    attempt: impl AsyncFn(&Client) -> Result<(), ClientError>,
    shared: Workload,
) {
    while !shared.borrow().is_over {
        let broken = shared.borrow().broken_broker.map(address_of);
        let mut core = brokers.clone();
        core.retain(|broker| Some(broker) != broken.as_ref());
        fastrand::shuffle(&mut core);
        // A write of these clients takes several syncs, and some disks are slow.
        if let Ok(Ok(())) = timeout(2 * ATTEMPT, attempt(&client(&core, "prober"))).await {
            count(&shared, name, 1);
        }
        sleep(PAUSE).await;
    }
}

async fn commit(client: &Client) -> Result<(), ClientError> {
    let offset = CommitOffset { topic: TOPIC.to_owned(), partition: 0, offset: 0 };
    client.commit_offsets("prober", None, &[offset]).await
}

async fn transact(client: &Client) -> Result<(), ClientError> {
    let timestamp_ms = kraft_storage::clock::now_ms();
    let record = NewRecord { timestamp_ms, key: None, value: Some(b"probe"), headers: &[] };
    client.write_aborted("prober", (TOPIC, 0), &record).await
}

/// H6
async fn watch_replaced_leader(shared: Workload) {
    let mut right_at = clock::elapsed();
    while !shared.borrow().is_over {
        sleep(PAUSE).await;
        let broken = shared.borrow().broken_broker;
        let claimed = match broken {
            Some(broker) => wrong_claim(broker, &shared).await,
            None => None,
        };
        match claimed {
            None => right_at = clock::elapsed(),
            Some(partition) if clock::elapsed() > right_at + STALE => {
                let promise = "a replaced leader sends its clients on";
                shared
                    .borrow_mut()
                    .history
                    .breaks(format!("{promise}: it claims partition {partition}"));
            }
            Some(_) => {}
        }
    }
}

/// A partition of which the broker calls itself the leader, although another one is.
async fn wrong_claim(broker: u8, shared: &Workload) -> Option<i32> {
    let asking = client(&[address_of(broker)], "prober");
    let topic = timeout(ATTEMPT, asking.refresh_topic(super::TOPIC)).await.ok()?.ok()?;
    let judge = Rc::clone(&shared.borrow().judge);
    let is_replaced = |index: &i32| {
        let leader = judge.partition(super::TOPIC, *index).and_then(|partition| partition.leader);
        leader.is_some_and(|leader| leader.0 != i32::from(broker))
    };
    let claimed =
        topic.partitions.iter().filter(|partition| partition.leader == Some(broker.into()));
    claimed.map(|partition| partition.index).find(is_replaced)
}
