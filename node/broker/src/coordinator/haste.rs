//! Coordinators do at once what has become due in skipped time (W3).

use std::time::{Duration, Instant};

use kraft_model::transaction::{Phase, Transaction};
use tokio::sync::oneshot;
use tokio::time::sleep;

use super::{Activity, Coordinators, Haste, Inspector, Kind, Thread, TransactionCoordinators};

const LOOK: Duration = Duration::from_millis(2);
/// Busy coordinators always have an append in progress. After this time it is another one.
const WRITING: Duration = Duration::from_secs(1);

impl<K: Kind> Coordinators<K> {
    async fn hasten(&self, haste: Haste) {
        for step in [None, Some(haste)] {
            futures_util::future::join_all(
                self.threads.iter().map(|thread| Self::settle(thread, step)),
            )
            .await;
        }
    }

    async fn settle(thread: &Thread<K::Service>, mut haste: Option<Haste>) {
        let mut waited = Instant::now();
        loop {
            let (answer, answered) = oneshot::channel();
            // The channels are only closed while the process stops.
            let _ = thread.inspectors.send(Inspector::Hasten(haste.take(), answer)).await;
            match answered.await {
                Ok(Activity::Waiting) => waited = Instant::now(),
                Ok(Activity::Writing) if waited.elapsed() < WRITING => {}
                _ => return,
            }
            sleep(LOOK).await;
        }
    }
}

impl TransactionCoordinators {
    /// Shortens the sessions of the members that have gone, and waits for those that end.
    pub async fn shorten_sessions(&self, by: Duration) {
        self.brokers.groups.all.hasten(Haste::Sessions(by)).await;
    }

    pub async fn expire_offsets(&self) {
        self.brokers.groups.all.hasten(Haste::Expiry).await;
    }

    /// Returns when the transactions that have timed out have their markers.
    pub async fn expire_transactions(&self) {
        let partitions = &self.brokers.partitions;
        let now = partitions.faults().advanced(partitions.clock().now()).ms;
        let is_overdue = |it: &Transaction| {
            matches!(it.phase, Phase::Ongoing | Phase::Prepare(_))
                && it.started.unwrap_or(it.updated) + i64::from(it.timeout) <= now
        };
        loop {
            self.all.hasten(Haste::Expiry).await;
            if !self
                .all
                .committed()
                .await
                .iter()
                .any(|state| state.iter().any(|(_, it)| is_overdue(it)))
            {
                return;
            }
            sleep(LOOK).await;
        }
    }
}
