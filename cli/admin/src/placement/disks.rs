//! The log directories of several brokers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use kraft_client::{Client, ClientError, LogDir, PartitionName};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, list, warn};

/// A broker that hangs is listed as alive until its session ends. It must not hold up each command for so long.
const PATIENCE: Duration = Duration::from_secs(5);
const GLANCE: Duration = Duration::from_secs(1);

/// Returns the time for which a command waits for a broker without which it can go on.
pub(super) fn patience(client: &Client) -> Duration {
    let timeout = client.options().total_timeout;
    PATIENCE.clamp(timeout / 6, timeout / 3)
}

/// One broken connection does not show that a broker is down: a load balancer may have closed it. So it is asked once more.
async fn log_dirs(
    client: &Client,
    broker: i32,
    partitions: Option<&[PartitionName]>,
) -> Result<Vec<LogDir>, ClientError> {
    match client.log_dirs(broker, partitions).await {
        Err(ClientError::Closed { .. }) => client.log_dirs(broker, partitions).await,
        answer => answer,
    }
}

#[derive(Debug, Default)]
pub struct Disks {
    pub dirs: BTreeMap<i32, Vec<LogDir>>,
    /// The brokers that have not described theirs, and why.
    pub silent: BTreeMap<i32, String>,
    /// Those of the silent brokers that have responded, but lack the API or want a permission.
    pub withheld: BTreeSet<i32>,
    /// Those of the silent brokers that have not responded at all. They may be dead, although they still count as in sync.
    pub(super) unresponsive: BTreeSet<i32>,
    sizes: BTreeMap<PartitionName, Vec<(i32, u64)>>,
}

impl Disks {
    pub async fn of(client: &Client, brokers: impl IntoIterator<Item = i32>) -> Disks {
        Disks::within(patience(client), client, brokers, None).await
    }

    /// For sizes that are only shown: those of these partitions, which are sorted, or of all.
    pub async fn glance(
        client: &Client,
        brokers: impl IntoIterator<Item = i32>,
        partitions: Option<&[PartitionName]>,
    ) -> Disks {
        Disks::within(GLANCE, client, brokers, partitions).await
    }

    async fn within(
        time: Duration,
        client: &Client,
        brokers: impl IntoIterator<Item = i32>,
        partitions: Option<&[PartitionName]>,
    ) -> Disks {
        let ask =
            async |id| (id, tokio::time::timeout(time, log_dirs(client, id, partitions)).await);
        let mut disks = Disks::default();
        for (id, answer) in join_all(brokers.into_iter().map(ask)).await {
            match &answer {
                Ok(Ok(_)) => {}
                Ok(Err(error)) if error.is_withheld() => _ = disks.withheld.insert(id),
                Ok(Err(error)) if error.code().is_some() => {}
                Ok(Err(_)) | Err(_) => _ = disks.unresponsive.insert(id),
            }
            let answer = answer.map_err(|_| format!("no response in {time:.0?}"));
            match answer.and_then(|it| it.map_err(|error| error.to_string())) {
                Ok(dirs) => {
                    for log in dirs.iter().flat_map(|dir| &dir.logs).filter(|it| !it.is_future) {
                        disks.sizes.entry(log.partition.clone()).or_default().push((id, log.bytes));
                    }
                    disks.dirs.insert(id, dirs);
                }
                Err(why) => _ = disks.silent.insert(id, why),
            }
        }
        disks
    }

    /// Fails if one of the brokers on which a change relies has not responded. `what` says what fails then.
    pub(super) fn check_responsive<'a>(
        &self,
        mut needed: impl Iterator<Item = &'a i32>,
        what: &str,
    ) -> Result<(), Failure> {
        let Some(id) = needed.find(|id| self.unresponsive.contains(id)) else { return Ok(()) };
        Err(Failure::new(what)
            .because(format!("this relies on broker {id}, which does not respond: {}", self.silent[id]))
            .next("try again when it responds or is fenced ('kraft brokers list'); if it is only slow, raise --timeout-ms"))
    }

    pub(crate) fn warn_of_silent(&self) {
        if let Some(why) = self.silent.values().next() {
            let brokers = list(self.silent.keys());
            // Still true: the answer shows these values as unknown.
            warn(format!("the sizes on broker {brokers} are unknown: {why}"));
        }
    }

    pub fn size(&self, partition: &PartitionName, broker: i32) -> Option<u64> {
        self.sizes.get(partition)?.iter().find(|it| it.0 == broker).map(|it| it.1)
    }

    /// Of its largest replica.
    pub fn largest(&self, partition: &PartitionName) -> Option<u64> {
        self.sizes.get(partition)?.iter().map(|it| it.1).max()
    }

    /// By all logs that were described.
    pub fn used(&self, broker: i32) -> Option<u64> {
        let logs = self.dirs.get(&broker)?.iter().flat_map(|dir| &dir.logs);
        Some(logs.fold(0, |sum: u64, it| sum.saturating_add(it.bytes)))
    }

    /// Directories with the same figures are taken to be on one disk.
    pub fn free(&self, broker: i32) -> Option<u64> {
        let dirs = self.dirs.get(&broker)?.iter();
        let disks: BTreeMap<_, _> = dirs
            .filter_map(|it| Some(((it.total_bytes, it.usable_bytes), it.usable_bytes?)))
            .collect_by_insert();
        disks.into_values().reduce(u64::saturating_add)
    }
}
