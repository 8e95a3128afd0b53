//! `kraft clock advance` (W3): a skip lets the earlier records of a topic expire, and none of the later ones.

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use kraft_base::faults::{Done, MaintenanceRequest, Orders};
use kraft_client::{Client, ClientError, NewTopic};
use tokio::time::{Instant, sleep};

use super::{Workload, count, create, producer, retry};
use crate::history::History;

const TOPIC: &str = "perishable";
const RETENTION_MS: i64 = 3_600_000;
const SKIP_MS: i64 = 2 * RETENTION_MS;

/// Together they are less than the day after which producers expire.
const MOST_SKIPS: usize = 8;

/// The time in which nodes must answer an order. Those that are down or paused catch up later.
const PATIENCE: Duration = Duration::from_secs(3);
/// Retention has had many chances after this time.
const EXPIRY: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(50);

struct Operator {
    client: Client,
    dir: PathBuf,
    nodes: u8,
    orders: Orders,
    history: History,
    shared: Workload,
}

pub(super) async fn run(client: Client, dir: PathBuf, nodes: u8, shared: Workload) {
    let configs = vec![("retention.ms".to_owned(), RETENTION_MS.to_string())];
    let topic = NewTopic { partitions: Some(1), configs, ..NewTopic::named(TOPIC) };
    create(&client, &topic, &shared).await;
    let (orders, history) = Default::default();
    let mut operator = Operator { client, dir, nodes, orders, history, shared: Rc::clone(&shared) };
    let (mut young, mut skips) = (operator.write().await, 1);
    while !shared.borrow().is_over {
        if skips < MOST_SKIPS && fastrand::u8(..10) == 0 {
            young = operator.skip().await;
            skips += 1;
        }
        operator.write().await;
        operator.start_below(young).await;
        sleep(Duration::from_millis(fastrand::u64(0..500))).await;
    }
    let old = operator.write().await;
    let young = operator.skip().await;
    let deadline = Instant::now() + EXPIRY;
    loop {
        let start = operator.start_below(young).await;
        if start > old || Instant::now() >= deadline && operator.may_be_from_future(start).await {
            return;
        }
        sleep(Duration::from_millis(100)).await;
    }
}

impl Operator {
    /// Returns the offset of the last record.
    async fn write(&mut self) -> i64 {
        let Operator { client, history, .. } = self;
        retry(async || {
            let producer = producer::open(client, TOPIC, 0).await?;
            producer::write_some(&producer, 0, |change| change(history)).await?;
            Ok::<_, ClientError>(client.latest_offsets(TOPIC, &[0]).await?[&0] - 1)
        })
        .await
    }

    /// The start of the log. `young` was written after the last skip.
    async fn start_below(&self, young: i64) -> i64 {
        let start = retry(async || self.client.earliest_offsets(TOPIC, &[0]).await).await[&0];
        if start > young {
            let what =
                format!("a skip ages only earlier records: {young} is below the start {start}");
            self.shared.borrow_mut().history.breaks(what);
        }
        start
    }

    /// W1: a segment without timestamps has the time of its file, which is that of the latest clock if no time was confirmed.
    async fn may_be_from_future(&self, start: i64) -> bool {
        let first_dated = retry(async || self.client.offsets_at(TOPIC, &[0], 0).await).await[&0];
        first_dated > start && self.shared.borrow().has_had_fast_clock
    }

    /// The steps of the command. Returns the offset of a later record.
    async fn skip(&mut self) -> i64 {
        let ends = self
            .maintain(MaintenanceRequest::Logs)
            .await
            .into_iter()
            .flat_map(|done| done.ends)
            .collect();
        self.maintain(MaintenanceRequest::Members { by_ms: SKIP_MS as u64 }).await;
        tracing::info!("time is skipped");
        count(&self.shared, "skips of time", 1);
        self.orders.skip(kraft_storage::clock::now_ms(), SKIP_MS, ends);
        for request in [
            MaintenanceRequest::Transactions,
            MaintenanceRequest::Offsets,
            MaintenanceRequest::Logs,
        ] {
            self.maintain(request).await;
        }
        self.orders.chore = None;
        save(&mut self.orders, &self.dir);
        self.write().await
    }

    async fn maintain(&mut self, request: MaintenanceRequest) -> Vec<Done> {
        let number = self.orders.generation + 1;
        self.orders.chore = Some((number, request));
        save(&mut self.orders, &self.dir);
        let done =
            || (1..=self.nodes).filter_map(|node| Done::load(&self.dir, node.into(), number));
        for _ in 0..PATIENCE.div_duration_f32(POLL) as u32 {
            if done().count() < self.nodes.into() {
                sleep(POLL).await;
            }
        }
        done().collect()
    }
}

fn save(orders: &mut Orders, dir: &Path) {
    orders.generation += 1;
    orders.save(dir).expect("the directory for temporary files can be written");
}
