//! How often and how long quotas have delayed clients. The labels contain no names of clients: their number
//! has no limit, and the endpoint has no login.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use kraft_model::quota::QuotaKind;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;

type Labels = [(&'static str, &'static str); 1];

/// Clones share their values.
#[derive(Clone, Default)]
pub struct QuotaMetrics {
    throttles: Family<Labels, Counter>,
    seconds: Family<Labels, Counter<f64, AtomicU64>>,
}

impl QuotaMetrics {
    pub(super) fn count(&self, kind: QuotaKind, wait: Duration) {
        let labels = [("quota", kind.name())];
        self.throttles.get_or_create(&labels).inc();
        self.seconds.get_or_create(&labels).inc_by(wait.as_secs_f64());
    }

    pub fn register(&self, registry: &mut Registry) {
        let QuotaMetrics { throttles, seconds } = self.clone();
        registry.register("quota_throttles", "Waits of clients above their quotas", throttles);
        registry.register("quota_throttle_seconds", "The sum of these waits", seconds);
    }
}
