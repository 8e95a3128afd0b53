//! Starts a broker: opens its logs, serves its listeners, and starts to register.

use std::sync::Arc;

use actix::{Addr, AsyncContext, Context};
use kraft_base::audit::Audit;
use kraft_base::cluster_clock::ClusterClock;
use kraft_base::coordinators::CoordinatorRoutes;
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::failed_logins::FailedLogins;
use kraft_base::limits::REGISTRY_CONNECTIONS;
use kraft_base::milestone::Milestone;
use kraft_base::secure::sasl::Logins;
use kraft_base::trace::Recorder;
use kraft_broker::coordinator::{GroupCoordinators, Surroundings, TransactionCoordinators};
use kraft_broker::lifecycle::Lifecycle;
use kraft_broker::shard::{Dependencies, Partitions, ShardThreads};
use kraft_broker::space_reports::SpaceReports;
use kraft_config::NodeConfig;
use kraft_controller::client::ControllerClient;
use kraft_model::collect::IndirectSort;
use kraft_model::metadata::{BrokerRegistration, Endpoint, Feature, FormatLevel, Image};
use kraft_model::{BrokerEpoch, Incarnation, Offset};
use kraft_peer::{Guard, Links, witness};
use kraft_protocol::quota::Usage;
use kraft_protocol::{ConnectionLimits, Connections, Encryption, RecentlyFenced};
use kraft_storage::DirectoryState;
use kraft_tls::Server;
use tokio::sync::{Mutex, mpsc, watch};
use tracing::info;

use super::broker::{BrokerSupervisor, note_registering};
use super::certificates::{self, Holder};
use super::children::Children;
use super::failures::ShardEvents;
use super::identity::Identity;
use super::listeners::{self, Bound};
use super::registry::{self, RegistryParts};
use super::watchdog::Threads;
use super::workers::Worker;
use super::{NodeError, Stop, seed, stops_by};
use crate::monitoring::held_back::HeldBack;
use crate::monitoring::lag::GroupLags;
use crate::monitoring::metrics::Metrics;
use crate::routing::clients::BrokerBackend;
use crate::routing::local::FaultyBackend;
use crate::routing::metadata::MetadataRoutes;
use crate::routing::redirect::Redirection;
use crate::routing::refused_topics::RefusedTopics;
use crate::routing::registry::RegistryJobs;
use crate::routing::shards::{PeerLinks, ShardController};

/// The parts of a broker.
pub(super) struct Parts {
    pub config: Arc<NodeConfig>,
    pub identity: Identity,
    pub workers: Vec<Worker>,
    pub shards: ShardThreads,
    /// The end of the metadata log that this process has found.
    pub metadata_end: Offset,
    /// The bound listeners.
    pub bound: Vec<Bound>,
    pub connections: Connections,
    pub links: Links,
    pub controller: ControllerClient,
    pub clock: ClusterClock,
    pub disk_jobs: DiskJobs,
    pub redirection: Redirection,
    /// For the maintenance of a local cluster.
    pub started: watch::Sender<Option<BrokerBackend>>,
    pub metrics: Arc<Metrics>,
    pub stop: mpsc::UnboundedSender<Stop>,
}

/// Opens the logs, serves the listeners and starts to register. After a kill, opening the logs
/// includes reading their last segments.
pub(super) async fn start_broker(
    parts: Parts,
    threads: &Threads,
    siblings: &Children,
) -> Result<Addr<BrokerSupervisor>, NodeError> {
    let Parts { config, identity, workers, bound, links, controller, metrics, stop, .. } = parts;
    for (number, worker) in workers.iter().enumerate() {
        threads.watch(format!("worker {number}"), worker.arbiter.clone());
    }
    let identity = notice_lost_caches(identity).await?;
    // Reports of the shards and the lifecycle wait in the mailbox until the supervisor runs.
    let context: Context<BrokerSupervisor> = Context::new();
    let outside = Dependencies {
        peers: Arc::new(PeerLinks(links.clone())),
        controller: Arc::new(ShardController(controller.clone())),
        broker: Arc::new(ShardEvents { broker: context.address().recipient(), stop: stop.clone() }),
        origin: identity.origin(),
        clock: parts.clock,
        disk_jobs: parts.disk_jobs,
        faults: links.faults().clone(),
    };
    let directories = identity.data().iter().map(DirectoryState::from).collect();
    let partitions = Partitions::start(config.clone(), directories, outside, parts.shards);
    let partitions = partitions.await.map_err(NodeError::Partitions)?;
    let children = Children::of("broker", &stop);
    children.adopt_each("the shard", partitions.ends());
    metrics.of_partitions(partitions.metrics().clone());

    let (image, image_seen) = watch::channel(Arc::new(Image::default()));
    let (broker_epoch, epoch_seen) = watch::channel(BrokerEpoch::NONE);
    let (serves, serves_seen) = watch::channel(false);
    let recently_fenced = RecentlyFenced::new(config.broker_session_timeout);
    let surroundings = Surroundings {
        config: config.clone(),
        origin: identity.origin(),
        partitions: partitions.clone(),
        images: image_seen.clone(),
        fatal: Arc::new(stops_by(stop.clone())),
    };
    let (coordinators, transactions) =
        start_coordinators(&surroundings, &workers, &metrics, &children)?;
    let reports = SpaceReports {
        config: config.clone(),
        partitions: partitions.clone(),
        images: image_seen.clone(),
        epoch: epoch_seen.clone(),
        controller: controller.clone(),
    };
    children.spawn("the reporter of disk space", reports.run());
    let (registry, jobs) = RegistryJobs::new(&partitions);
    let (http, handed) = mpsc::channel(REGISTRY_CONNECTIONS);
    let refused_topics = RefusedTopics::default();
    let backend = BrokerBackend {
        config: config.clone(),
        cluster: identity.cluster,
        cluster_name: identity.cluster_name().into(),
        serves: seed::plant(
            &config.seed,
            &controller,
            &image_seen,
            serves_seen,
            refused_topics.clone(),
        ),
        image: image_seen,
        redirection: parts.redirection,
        recently_fenced: recently_fenced.clone(),
        refused_topics,
        broker_epoch: epoch_seen,
        partitions: partitions.clone(),
        shares: transactions.shares(),
        registry,
        http,
        coordinators,
        transactions,
        controller: controller.clone(),
        links: links.clone(),
        producer_ids: Arc::new(Mutex::new(0..0)),
        audit: Audit::open(config.audit.as_ref(), config.node_id).map_err(NodeError::Audit)?,
        usage: Arc::new(Usage::new(&config, metrics.quotas.clone())),
        requests: config
            .metrics_listener
            .is_some()
            .then(|| metrics.of_clients(parts.connections.clone())),
    };
    parts.started.send_replace(Some(backend.clone()));
    let advertised = listeners::advertised(&config, &bound);
    let (listening, ends) = watch::channel(());
    let connections = parts.connections.clone();
    let service = Service {
        backend: backend.clone(),
        links,
        connections: parts.connections,
        metrics: metrics.clone(),
        ends: ends.clone(),
    };
    let security = service.serve(bound, &workers, &children)?;
    if let (Some(security), Some(worker)) = (security, workers.last()) {
        registry::start(
            RegistryParts { backend, origin: identity.origin(), jobs, handed, security, ends },
            worker,
            &children,
        )?;
    }
    // Only the controller knows the port that the system has chosen for it.
    for endpoint in advertised.iter().filter(|at| at.port != 0) {
        actix_rt::spawn(listeners::check_advertised(endpoint.clone()));
    }

    let inventory = partitions.take_inventory(parts.metadata_end);
    let registration =
        registration(&config, &identity, &partitions, inventory.is_some(), advertised);
    let unfinished = unfinished_registration(&identity, registration.previous_epoch);
    let lifecycle = Lifecycle::new(
        config.clone(),
        registration,
        unfinished,
        controller,
        context.address().recipient(),
        Recorder::open(config.trace.as_ref(), identity.origin(), "broker")?,
    )
    .with_inventory(inventory);
    let lifecycle = children.start("the lifecycle", lifecycle);
    let metadata = MetadataRoutes {
        config,
        partitions: partitions.clone(),
        lifecycle: lifecycle.clone(),
        serves,
        image,
        recently_fenced,
        broker_epoch,
        connections,
        metrics: metrics.clone(),
    };
    let (identity, listening) = (Some(identity), Some(listening));
    let supervisor = BrokerSupervisor {
        identity,
        partitions,
        lifecycle,
        children,
        listening,
        metadata,
        metrics,
        stop,
    };
    Ok(siblings.start_in("the broker's supervisor", context, supervisor))
}

/// Starts the coordinators of groups and of transactions on every worker, and what reports on them.
fn start_coordinators(
    surroundings: &Surroundings,
    workers: &[Worker],
    metrics: &Metrics,
    children: &Children,
) -> Result<(CoordinatorRoutes, TransactionCoordinators), NodeError> {
    let Surroundings { config, partitions, images, .. } = surroundings;
    let threads: Vec<_> = workers.iter().map(|worker| worker.arbiter.clone()).collect();
    let groups = GroupCoordinators::start(config.groups.clone(), surroundings, &threads)?;
    children.adopt_each("the group coordinator", groups.ends());
    let transactions = TransactionCoordinators::start(
        config.transactions.clone(),
        groups.clone(),
        surroundings,
        &threads,
    )?;
    children.adopt_each("the transaction coordinator", transactions.ends());
    children.adopt_each("the writer of markers", transactions.ends_of_writers());
    metrics.of_groups(GroupLags {
        groups: groups.clone(),
        partitions: partitions.clone(),
        images: images.clone(),
        listener: config.inter_broker_listener.clone(),
        last: Mutex::default(),
    });
    let held_back = Arc::new(HeldBack::new(
        transactions.clone(),
        partitions.clone(),
        images.clone(),
        config.transactions.max_timeout.into(),
    ));
    children.spawn("the watcher of open transactions", held_back.clone().watch());
    metrics.of_transactions(held_back);
    let mut routes = CoordinatorRoutes::default();
    routes.add(groups);
    Ok((routes, transactions))
}

/// This reads the logs, so it has a thread of its own.
async fn notice_lost_caches(mut identity: Identity) -> Result<Identity, NodeError> {
    let compare = move || identity.notice_lost_caches().map(|()| identity);
    let compared = kraft_platform::spawn_blocking(compare).await;
    let compared = compared.map_err(|error| NodeError::Fatal(error.to_string()))?;
    compared.map_err(|error| NodeError::Identity(error.into()))
}

/// L6: the earlier process whose registration must be completed first. Without one, this process is stored as the one that
/// registers.
fn unfinished_registration(identity: &Identity, previous: BrokerEpoch) -> Option<Incarnation> {
    if previous == BrokerEpoch::NONE {
        return None;
    }
    if identity.unfinished().is_none() {
        note_registering(identity, previous);
    }
    identity.unfinished()
}

/// The content of the broker's registration.
fn registration(
    config: &NodeConfig,
    identity: &Identity,
    partitions: &Partitions,
    has_inventory: bool,
    mut endpoints: Vec<Endpoint>,
) -> BrokerRegistration {
    // Controllers that do not know this listener's name use the first one.
    endpoints.indirect_sort_by_key(|at| at.listener != config.inter_broker_listener);
    BrokerRegistration {
        cluster: identity.cluster,
        broker: config.node_id,
        incarnation: identity.incarnation,
        endpoints,
        features: Feature::registered(FormatLevel::NEWEST),
        rack: config.rack.clone(),
        directories: identity.data_ids(),
        previous_epoch: match partitions.lacks_checkpoints()
            || partitions.has_damage() && !has_inventory
        {
            // If any log may be damaged, no earlier registration counts, however the last process ended.
            true => BrokerEpoch::NONE,
            false => identity.previous_epoch(),
        },
        damaged: partitions.is_damaged(),
    }
}

/// The parts that the listeners for clients and brokers need.
struct Service {
    backend: BrokerBackend,
    links: Links,
    connections: Connections,
    metrics: Arc<Metrics>,
    /// Dropping its sender closes the listeners and the clients' connections.
    ends: watch::Receiver<()>,
}

impl Service {
    /// The links that accept the peers of a listener.
    fn links_of(
        &self,
        listener: &str,
        server: Option<Arc<Server>>,
        failures: &FailedLogins,
    ) -> Links {
        let BrokerBackend { config, audit, .. } = &self.backend;
        let Some(listener) = config.peer_listeners.get(listener) else { return self.links.clone() };
        self.links.behind(Guard::new(config, listener, server, failures.clone(), audit.clone()))
    }

    /// Serves each listener on every worker thread. A connection stays on the thread that accepts
    /// it. Returns the security of the listener that the schema registry follows.
    fn serve(
        self,
        bound: Vec<Bound>,
        workers: &[Worker],
        children: &Children,
    ) -> Result<Option<(Encryption, Option<Logins>)>, NodeError> {
        let mut of_registry = None;
        // All listeners and threads share one budget for the memory of requests.
        let limits = ConnectionLimits::of(&self.backend.config);
        witness::with(|witness| {
            let memory = limits.memory.clone();
            witness.listens(self.backend.config.node_id, Box::new(move || memory.taken()));
        });
        let failures = FailedLogins::new(self.backend.config.failed_login_delay);
        for Bound { endpoint: at, socket } in bound {
            let settings = self.backend.config.sasl.get(&at.listener).cloned();
            if let Some(tokens) = settings.as_ref().and_then(|it| it.tokens.clone()) {
                tokens.load()?;
                let name = format!("the watcher of the token keys of {}", at.listener);
                children.spawn(name, tokens.follow());
            }
            let logins = settings.map(|settings| Logins { settings, failures: failures.clone() });
            let encryption = listeners::encryption(&self.backend.config, &at.listener)?;
            if let Some(server) = encryption.server.clone() {
                let (place, holder) = (at.listener.clone(), Holder::Listener(server));
                let name = format!("the watcher of the certificate of {place}");
                children.spawn(name, certificates::follow(place, holder, self.metrics.clone()));
            }
            if at.listener == self.backend.config.registry.secured_like {
                of_registry = Some((encryption.clone(), logins.clone()));
            }
            let links = self.links_of(&at.listener, encryption.server.clone(), &failures);
            info!(listener = %at.listener, host = %at.host, port = at.port, milestone = %Milestone::BrokerListens, "listens for clients and brokers");
            for (number, worker) in workers.iter().enumerate() {
                let socket = socket.try_clone().map_err(NodeError::Runtime)?;
                let bound = Bound { endpoint: at.clone(), socket };
                let (backend, links) = (self.backend.clone(), links.clone());
                let (connections, limits) = (self.connections.clone(), limits.clone());
                let (mut ends, security) =
                    (self.ends.clone(), (encryption.clone(), logins.clone()));
                let name = format!("listener {} on worker {number}", at.listener);
                children.spawn_on(name, &worker.arbiter, move || async move {
                    let backend = Some(FaultyBackend::around(backend));
                    let serves =
                        listeners::serve(bound, security, backend, links, connections, limits);
                    tokio::select! {
                        () = serves => {}
                        _ = ends.changed() => {}
                    }
                });
            }
        }
        Ok(of_registry)
    }
}
