//! The node's metrics, and the state behind its probes. `endpoint` serves them.

mod endpoint;

use std::collections::BTreeMap;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::SystemTime;

use kraft_broker::shard;
use kraft_config::Roles;
use kraft_model::metadata::Image;
use kraft_protocol::quota::QuotaMetrics;
use kraft_protocol::{Connections, RequestMetrics};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::monitoring::held_back::HeldBack;
use crate::monitoring::hosts::settled::{Settled, Unsettled};
use crate::monitoring::lag::GroupLags;
use crate::monitoring::partitions::{register_cluster, register_partitions};

pub(crate) use endpoint::serve;

/// Called when a node is healthy for the first time.
pub(crate) type OnReady = Box<dyn FnOnce() + Send>;

/// The metrics of one process. Their descriptions are in `Metrics::registry`.
#[derive(Default)]
pub(crate) struct Metrics {
    pub quorum_epoch: Gauge,
    pub quorum_leader: Gauge,
    pub active_controller: Gauge,
    pub metadata_offset: Gauge,
    pub format_level: Gauge,
    pub clock_offset_seconds: Gauge,
    pub clock_confirmed: Gauge,
    pub metadata_damage: Counter,
    pub brokers_registered: Gauge,
    pub brokers_active: Gauge,
    pub brokers_suspected: Gauge,
    pub topics: Gauge,
    pub elections: Counter,
    pub peers_gone: Counter,
    pub certificate_reload_failed: Gauge,
    pub quotas: QuotaMetrics,
    image: Mutex<Image>,
    clients: OnceLock<(Connections, RequestMetrics)>,
    /// When the certificate of each place expires.
    certificates: Mutex<BTreeMap<String, SystemTime>>,
    /// The state behind [`Metrics::is_healthy`].
    broker_serves: AtomicBool,
    broker_is_replaced: AtomicBool,
    controller_knows_leader: AtomicBool,
    is_broker: AtomicBool,
    is_controller: AtomicBool,
    on_ready: Mutex<Option<OnReady>>,
    partitions: OnceLock<Arc<shard::Metrics>>,
    lags: OnceLock<GroupLags>,
    held_back: OnceLock<Arc<HeldBack>>,
    settled: OnceLock<Settled>,
}

impl Metrics {
    /// The metrics of a node with these roles.
    pub(crate) fn new(roles: Roles, on_ready: OnReady) -> Metrics {
        Metrics {
            is_controller: AtomicBool::new(roles.controller),
            is_broker: AtomicBool::new(roles.broker),
            on_ready: Mutex::new(Some(on_ready)),
            ..Metrics::default()
        }
    }

    pub(crate) fn replayed(&self, image: &Image) {
        self.metadata_offset.set(image.end.0);
        self.topics.set(image.topics.len() as i64);
        self.brokers_registered.set(image.brokers.len() as i64);
        self.brokers_active.set(image.active_brokers().count() as i64);
        self.brokers_suspected.set(image.suspects().len() as i64);
        *self.image.lock().unwrap_or_else(PoisonError::into_inner) = image.clone();
    }

    pub(crate) fn leader_known(&self, known: bool) {
        self.controller_knows_leader.store(known, Ordering::Relaxed);
        self.report_ready();
    }

    pub(crate) fn serving(&self, serves: bool) {
        self.broker_serves.store(serves, Ordering::Relaxed);
        self.report_ready();
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.broker_serves.load(Ordering::Relaxed)
    }

    pub(crate) fn replaced(&self, is_replaced: bool) {
        self.broker_is_replaced.store(is_replaced, Ordering::Relaxed);
    }

    fn report_ready(&self) {
        if self.is_healthy()
            && let Some(on_ready) =
                self.on_ready.lock().unwrap_or_else(PoisonError::into_inner).take()
        {
            on_ready();
        }
    }

    /// A broker is healthy while it is unfenced, a controller while it knows the quorum's leader.
    pub(crate) fn is_healthy(&self) -> bool {
        let broker =
            !self.is_broker.load(Ordering::Relaxed) || self.broker_serves.load(Ordering::Relaxed);
        let controller = !self.is_controller.load(Ordering::Relaxed)
            || self.controller_knows_leader.load(Ordering::Relaxed);
        broker && controller
    }

    /// Adds the check behind `/settled`.
    pub(crate) fn of_cluster(&self, settled: Settled) {
        // Set once, at start.
        let _ = self.settled.set(settled);
    }

    fn ready(&self) -> Result<(), Unsettled> {
        if self.broker_is_replaced.load(Ordering::Relaxed) {
            return Err(Unsettled::Replaced);
        }
        if self.is_healthy() { Ok(()) } else { Err(Unsettled::NotReady) }
    }

    async fn settled(&self) -> Result<(), Unsettled> {
        self.ready()?;
        self.settled.get().ok_or(Unsettled::NotReady)?.ask().await
    }

    /// Sets when the certificate of a listener expires.
    pub(crate) fn certificate(&self, place: &str, ends: SystemTime) {
        let mut certificates = self.certificates.lock().unwrap_or_else(PoisonError::into_inner);
        certificates.insert(place.to_owned(), ends);
    }

    /// Adds the metrics of the broker's shards.
    pub(crate) fn of_partitions(&self, partitions: Arc<shard::Metrics>) {
        // Set once, at start.
        let _ = self.partitions.set(partitions);
    }

    /// Adds the metrics of the broker's clients. Returns where their requests are counted.
    pub(crate) fn of_clients(&self, connections: Connections) -> RequestMetrics {
        self.clients.get_or_init(|| (connections, RequestMetrics::default())).1.clone()
    }

    /// Adds the lags of the groups that the broker coordinates.
    pub(crate) fn of_groups(&self, lags: GroupLags) {
        // Set once, at start.
        let _ = self.lags.set(lags);
    }

    /// Adds the transactions that hold consumers back.
    pub(crate) fn of_transactions(&self, held_back: Arc<HeldBack>) {
        // Set once, at start.
        let _ = self.held_back.set(held_back);
    }

    fn registry(&self, shows_names: bool) -> Registry {
        let mut registry = Registry::with_prefix("kraft");
        let gauges: [(&str, &str, &Gauge); 10] = [
            ("quorum_epoch", "Epoch of the controller quorum", &self.quorum_epoch),
            ("format_level", "Format level of the cluster", &self.format_level),
            (
                "quorum_leader",
                "node.id of the active controller, -1 if unknown",
                &self.quorum_leader,
            ),
            ("controller_active", "1 on the active controller", &self.active_controller),
            ("metadata_offset", "Metadata replayed up to this offset", &self.metadata_offset),
            ("brokers_registered", "Brokers that are registered", &self.brokers_registered),
            ("brokers_active", "Brokers that are unfenced and not stopping", &self.brokers_active),
            (
                "brokers_suspected",
                "Brokers that hold up writes, or have done so just now",
                &self.brokers_suspected,
            ),
            ("topics", "Topics in the cluster", &self.topics),
            (
                "certificate_reload_failed",
                "1 if a renewed certificate cannot be used",
                &self.certificate_reload_failed,
            ),
        ];
        for (name, help, gauge) in gauges {
            registry.register(name, help, gauge.clone());
        }
        let help = "How far this host's clock is ahead of the cluster's time";
        registry.register("clock_offset_seconds", help, self.clock_offset_seconds.clone());
        let help = "1 if a majority has agreed on the time, so that things expire";
        registry.register("clock_confirmed", help, self.clock_confirmed.clone());
        let help = "Damaged files that this process has found in its copy of the metadata";
        registry.register("metadata_damage", help, self.metadata_damage.clone());
        let counters: [(&str, &str, &Counter); 2] = [
            ("elections", "Elections of a quorum leader that this node has seen", &self.elections),
            ("peers_gone", "Peers whose process was found dead", &self.peers_gone),
        ];
        for (name, help, counter) in counters {
            registry.register(name, help, counter.clone());
        }
        let certificates = self.certificates.lock().unwrap_or_else(PoisonError::into_inner);
        let expires: Family<Vec<(&str, String)>, Gauge> = Family::default();
        for (place, ends) in &*certificates {
            let left = ends.duration_since(SystemTime::now()).unwrap_or_default().as_secs();
            let left = i64::try_from(left).unwrap_or(i64::MAX);
            expires.get_or_create(&vec![("listener", place.clone())]).set(left);
        }
        if !certificates.is_empty() {
            let help = "Seconds until the certificate of a listener expires";
            registry.register("certificate_expires_seconds", help, expires);
        }
        let image = self.image.lock().unwrap_or_else(PoisonError::into_inner).clone();
        register_cluster(&mut registry, &image);
        if let Some(partitions) = self.partitions.get() {
            register_partitions(&mut registry, partitions);
            partitions.space.register(&mut registry);
            self.quotas.register(&mut registry);
            if shows_names {
                partitions.topics.register(&mut registry, &image);
            }
        }
        if let Some((connections, requests)) = self.clients.get() {
            connections.register(&mut registry);
            requests.register(&mut registry);
        }
        registry
    }

    fn text(&self, shows_names: bool) -> String {
        let held_back = self.held_back.get().filter(|_| shows_names);
        let mut text = held_back.map(|it| it.text()).unwrap_or_default();
        // Writing into a string does not fail.
        let _ = encode(&mut text, &self.registry(shows_names));
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_combined_node_is_ready_once_when_both_roles_are() {
        let (ready, seen) = std::sync::mpsc::channel();
        let on_ready = Box::new(move || ready.send(()).expect("the test waits for it"));
        let metrics = Metrics::new(Roles { controller: true, broker: true }, on_ready);
        metrics.serving(true);
        metrics.serving(false);
        metrics.leader_known(true);
        assert!(seen.try_recv().is_err(), "the broker is fenced");
        metrics.serving(true);
        metrics.serving(true);
        assert_eq!(seen.iter().count(), 1);
    }
}
