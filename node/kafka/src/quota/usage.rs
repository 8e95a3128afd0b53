//! The token buckets of a broker, for all its threads.

use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use kraft_base::rarely::Rarely;
use kraft_config::NodeConfig;
use kraft_model::quota::{Buckets, Entity, Limit, QuotaKind, Quotas, Rate, Windows};
use tokio::time::{Instant, sleep};

use super::QuotaMetrics;

pub struct Usage {
    buckets: Mutex<Buckets>,
    windows: Windows,
    start: Instant,
    metrics: QuotaMetrics,
    logged: Rarely,
    /// Connections above the broker's rate wait here, in the order of their arrival.
    queue: tokio::sync::Mutex<()>,
}

impl Usage {
    pub fn new(config: &NodeConfig, metrics: QuotaMetrics) -> Usage {
        Usage {
            buckets: Mutex::new(Buckets::new(config.quota_windows)),
            windows: config.quota_windows,
            start: Instant::now(),
            metrics,
            logged: Rarely::default(),
            queue: tokio::sync::Mutex::default(),
        }
    }

    /// A49: whether a client's new connection is served. Above the quota of its address it is refused, after a
    /// delay. Above `broker_rate` it waits.
    pub(crate) async fn admit(
        &self,
        quotas: &Quotas,
        address: IpAddr,
        broker_rate: Option<i32>,
    ) -> bool {
        if let Some(limit) = quotas.of_address(&address.to_canonical().to_string())
            && !self.try_connect(&limit).await
        {
            return false;
        }
        if let Some(rate) = broker_rate {
            // At least one is possible, so that the value can be changed again.
            let (kind, rate) = (QuotaKind::Connection, Rate::new(rate.max(1).into()));
            let limit = Limit { kind, rate, source: Entity::default(), owner: Entity::default() };
            let _turn = self.queue.lock().await;
            while !self.try_connect(&limit).await {}
        }
        true
    }

    /// Counts a connection if the limit allows it. Otherwise it waits until the next one is possible.
    async fn try_connect(&self, limit: &Limit) -> bool {
        let Err(wait) = self.with(|buckets, now| buckets.try_take(limit, now, 1.0)) else {
            return true;
        };
        self.report(limit, duration(wait));
        sleep(duration(wait)).await;
        false
    }

    /// See [`Buckets::take`].
    pub(super) fn take(&self, limit: &Limit, amount: f64) -> Duration {
        duration(self.with(|buckets, now| buckets.take(limit, now, amount)))
    }

    /// The amount in a full bucket.
    pub(super) fn burst(&self, limit: &Limit) -> f64 {
        limit.rate.get() * self.windows.burst(limit.kind)
    }

    /// Shows operators that a client has to wait.
    pub(super) fn report(&self, limit: &Limit, wait: Duration) {
        self.metrics.count(limit.kind, wait);
        if self.logged.now() {
            let (client, quota) = (limit.owner.to_string(), limit.kind.name());
            tracing::info!(?client, quota, rate = limit.rate.get(), ?wait, "a client is throttled");
        }
    }

    fn with<T>(&self, change: impl FnOnce(&mut Buckets, f64) -> T) -> T {
        let mut buckets = self.buckets.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut buckets, self.start.elapsed().as_secs_f64())
    }
}

fn duration(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}
