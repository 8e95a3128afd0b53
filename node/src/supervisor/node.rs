//! The node supervisor: owns the parts of a node, and starts and stops them in order.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actix::{Actor, Addr, Context, Handler, Message, ResponseFuture};
use kraft_base::cluster_clock::ClusterClock;
use kraft_text::HostPort;

use kraft_base::limits::LINK_EVENTS;
use kraft_base::mailbox::post;
use kraft_base::trace::Recorder;
use kraft_broker::shard::ShardThreads;
use kraft_config::NodeConfig;
use kraft_controller::client::{ControllerClient, ControllerEvent, ControllerRequests};
use kraft_controller::quorum::{self, QuorumActor};
use kraft_model::metadata::{Endpoint, FormatLevel, Image};
use kraft_model::raft::StoredState;
use kraft_model::{NodeId, Offset};
use kraft_peer::{Credentials, witness};
use kraft_platform::{Socket, WorkerPool};
use kraft_protocol::Connections;
use kraft_storage::descriptors::Descriptors;
use kraft_storage::{LogConfig, METADATA_LOG, MetadataLog};

use tokio::sync::{mpsc, watch};
use tracing::{error, warn};

use super::broker;
use super::broker::BrokerSupervisor;
use super::certificates::{self, Holder};
use super::children::Children;
use super::controller::{ControllerSupervisor, Resign};
use super::identity::Identity;
use super::links::{controller_endpoints, peer_endpoint, start_links};
use super::listeners::{self, Bound};
use super::others::Others;
use super::start_broker::{Parts, start_broker};
use super::stops_by;
use super::watchdog::Threads;
use super::workers::{self, Worker};
use super::{NodeError, Stop, local, min_isr, peer_logins};
use crate::monitoring::hosts::settled::Settled;
use crate::monitoring::metrics::{self, Metrics, OnReady};

use crate::routing::metadata::QuorumNews;
use crate::routing::peers::{ControlEvents, PeerDispatcher};
use crate::routing::quorum::{BrokerAddress, QuorumListener};

/// The time for a stopping node to send its last messages.
const FAREWELL: Duration = Duration::from_millis(50);

/// Owns all parts of the process.
pub(crate) struct NodeSupervisor {
    broker: Supervised,
    controller: Option<Addr<ControllerSupervisor>>,
    /// A controller's directories, which stay locked. A broker's belong to its supervisor.
    _directories: Option<Identity>,
    _children: Children,
    stop: mpsc::UnboundedSender<Stop>,
}

/// Empty until the broker has opened its logs.
type Supervised = Arc<OnceLock<Addr<BrokerSupervisor>>>;

/// A broker that has not opened its logs yet.
pub(crate) struct Broker {
    parts: Parts,
    images: watch::Receiver<Arc<Image>>,
    leader: watch::Receiver<Option<NodeId>>,
    news: BrokerAddress,
    address: Supervised,
    /// The node's children, of which the broker's supervisor becomes one.
    siblings: Children,
}

impl Broker {
    /// Opens the logs. After a kill this includes reading their last segments.
    pub(crate) async fn start_up(self, threads: &Threads) -> Result<(), NodeError> {
        let Broker { parts, mut images, leader, news, address, siblings } = self;
        if parts.identity.level() < FormatLevel::OLDEST && parts.metadata_end > Offset::ZERO {
            super::raise::wait(&mut images).await;
        }
        let broker = start_broker(parts, threads, &siblings).await?;
        // From here on the broker receives every image and leader. These are the latest ones
        // before. There can be none in between, because the quorum runs on this thread.
        let _ = news.set(broker.clone().recipient());
        let _ = address.set(broker.clone());
        let image = images.borrow().clone();
        if image.end > Offset::ZERO {
            post(&broker, QuorumNews::Published(image));
        }
        post(&broker, QuorumNews::Controller(*leader.borrow()));
        Ok(())
    }
}

impl NodeSupervisor {
    /// Starts the parts of a node in the order of their dependencies, except the broker, because
    /// the quorum must not wait for it.
    pub(crate) async fn start_up(
        config: Arc<NodeConfig>,
        identity: Identity,
        descriptors: Descriptors,
        stop: mpsc::UnboundedSender<Stop>,
        on_ready: OnReady,
    ) -> Result<(Addr<NodeSupervisor>, Option<Broker>), NodeError> {
        let descriptors = local::descriptors(&config, descriptors);
        let metrics = Arc::new(Metrics::new(config.roles, on_ready));
        let children = Children::of("node", &stop);
        serve_metrics(&config, &metrics, &children)?;

        let for_peers = bind_all(listeners::of_controller(&config), config.roles.controller)?;
        let for_clients = bind_all(listeners::of_broker(&config), config.roles.broker)?;

        let (log, stored) = open_metadata_log(&config, &metrics)?;
        let metadata_end = kraft_model::log::Log::end(&log);
        let passes = peer_logins::passes(&config, &log);
        let workers = start_workers(&config)?;
        let own_endpoints = controller_endpoints(&config, &for_peers);
        let endpoint = peer_endpoint(&config, &for_clients, &for_peers, &own_endpoints);
        let shards = config.roles.broker.then(|| {
            ShardThreads::new(workers.iter().map(|worker| worker.arbiter.clone()).collect())
                .in_pool(WorkerPool::of(workers.iter().map(|worker| &worker.runtime)))
        });
        let (control, events) = mpsc::channel(LINK_EVENTS);
        let replication = shards.as_ref().map(ShardThreads::router);
        let dispatcher = PeerDispatcher { replication, control };

        let credentials = peer_credentials(&config, &metrics, &children)?;
        let links = start_links(&config, &identity, endpoint, credentials, &workers, dispatcher)?;
        links.log_in_with(passes);
        links.announce_commit_point(log.commit_point());
        witness::with(|witness| witness.linked(&links));
        certificates::start_issuing(&config, &links, &children)?;
        let requests = ControllerRequests::new(config.node_id, links.clone());
        let requests = children.start("the controller client", requests);
        let (leader, leader_seen) = watch::channel(None);
        let (images, image_seen) = watch::channel(Arc::default());
        let client = ControllerClient::new(requests.clone());
        start_checks(&config, &client, &image_seen, &metrics, &children);
        let clock = ClusterClock::unconfirmed();

        let (broker_news, broker_address) = (BrokerAddress::default(), Supervised::default());
        let listener = QuorumListener {
            me: config.node_id,
            broker: broker_news.clone(),
            shards: shards.as_ref().map(ShardThreads::router),
            requests: requests.clone(),
            leader,
            images,
            directories: identity.directories.iter().map(|it| it.path().to_owned()).collect(),
            metrics: metrics.clone(),
            fatal: Box::new(stops_by(stop.clone())),
        };
        let quorum = QuorumActor::new(quorum::Parts {
            config: config.clone(),
            cluster: identity.cluster,
            me: identity.me,
            log,
            stored,
            endpoints: own_endpoints,
            links: links.clone(),
            listener: Box::new(listener),
            recorder: Recorder::open(config.trace.as_ref(), identity.origin(), "quorum")?,
            clock: clock.clone(),
        });
        let of_controller = config.roles.controller.then(|| Children::of("controller", &stop));
        let quorum = of_controller.as_ref().unwrap_or(&children).start("the quorum", quorum);
        let control = ControlEvents {
            quorum: quorum.clone().recipient(),
            requests: requests.clone(),
            metrics: metrics.clone(),
            links: links.clone(),
        };
        children.spawn("the events of links", control.run(events));
        post(&requests, ControllerEvent::LocalQuorum(quorum.clone()));
        let started = local::start_maintenance(
            &config,
            &links,
            quorum.clone().recipient(),
            image_seen.clone(),
            &children,
        );
        let others =
            Others { me: config.node_id, images: image_seen.clone(), leader: leader_seen.clone() };
        let controller =
            of_controller.map(|children| ControllerSupervisor { children, quorum, others });
        if let Some(controller) = &controller {
            // After the quorum, which knows the nodes of the cluster.
            let guarded =
                |at| peer_logins::guarded(at, &config, &links, &metrics, &controller.children);
            controller
                .listen(for_peers.into_iter().map(guarded).collect::<Result<_, _>>()?, &workers)?;
        }
        let controller = controller.map(|it| children.start("the controller's supervisor", it));

        let (broker, _directories) = match shards {
            Some(shards) => {
                let parts = Parts {
                    connections: Connections::within(descriptors, &config),
                    config,
                    identity,
                    workers,
                    shards,
                    metadata_end,
                    bound: for_clients,
                    links,
                    controller: client,
                    clock,
                    started,
                    metrics,
                    stop: stop.clone(),
                };
                let (address, siblings) = (broker_address.clone(), children.clone());
                let (images, leader) = (image_seen, leader_seen);
                (Some(Broker { parts, images, leader, news: broker_news, address, siblings }), None)
            }
            None => (None, Some(identity)),
        };
        let node = NodeSupervisor {
            broker: broker_address,
            controller,
            _directories,
            _children: children.clone(),
            stop,
        };
        Ok((children.start("the node's supervisor", node), broker))
    }
}

/// Starts the tasks that compare this node with the cluster.
fn start_checks(
    config: &Arc<NodeConfig>,
    controller: &ControllerClient,
    images: &watch::Receiver<Arc<Image>>,
    metrics: &Metrics,
    children: &Children,
) {
    let settled = Settled::start(config.clone(), controller.clone(), images.clone());
    children.adopt("the probe /settled", settled.ended());
    metrics.of_cluster(settled);
    let follows = min_isr::follow(config.clone(), controller.clone(), images.clone());
    children.spawn("the comparison of min.insync.replicas", follows);
}

/// Loads `peer.tls.*`, and follows the changes of its files.
fn peer_credentials(
    config: &NodeConfig,
    metrics: &Arc<Metrics>,
    children: &Children,
) -> Result<Option<Credentials>, NodeError> {
    let Some(files) = &config.peer_tls else { return Ok(None) };
    let credentials = Credentials::load(files)
        .map_err(|source| NodeError::Tls { place: "peer.tls.*".to_owned(), source })?;
    let peers = Holder::Peers(credentials.clone());
    let follows = certificates::follow("peers".to_owned(), peers, metrics.clone());
    children.spawn("the watcher of peer.tls.certificate", follows);
    Ok(Some(credentials))
}

/// A node without the broker role does everything on the main thread.
fn start_workers(config: &NodeConfig) -> Result<Vec<Worker>, NodeError> {
    let count = if config.roles.broker { config.worker_threads.max(1) } else { 0 };
    workers::start(count).map_err(NodeError::Runtime)
}

fn bind_all<'a>(
    endpoints: impl Iterator<Item = &'a Endpoint>,
    wanted: bool,
) -> Result<Vec<Bound>, NodeError> {
    endpoints.filter(|_| wanted).map(listeners::bind).collect()
}

fn open_metadata_log(
    config: &NodeConfig,
    metrics: &Metrics,
) -> Result<(MetadataLog, StoredState), NodeError> {
    let dir = config.metadata_log_dir.join(METADATA_LOG);
    let fault = |source| NodeError::MetadataLog { path: dir.display().to_string(), source };
    let segments =
        LogConfig { segment_bytes: config.metadata_segment_bytes(), ..LogConfig::default() };
    let opened = super::own_files::open(&dir, segments, config, metrics);
    let (mut log, recovery, stored) = opened.map_err(fault)?;
    log.limit_reads(config.quorum_fetch_max_bytes);
    if recovery.log.truncated_bytes > 0 {
        warn!(
            bytes = recovery.log.truncated_bytes,
            "an incomplete write at the end of the metadata log was removed: it was never acknowledged"
        );
    }
    if let Some(end) = recovery.damaged {
        error!(
            %end,
            "the metadata log is damaged: this node fetches it again from another controller before it \
             votes. If there is no other one, restore the metadata from a copy ('Most controllers are \
             lost' in docs/recovery.md)"
        );
    }
    Ok((log, stored))
}

fn serve_metrics(
    config: &NodeConfig,
    metrics: &Arc<Metrics>,
    children: &Children,
) -> Result<(), NodeError> {
    let Some(bind) = &config.metrics_listener else { return Ok(()) };
    let HostPort { host, port } = bind.parse().expect("the configuration has checked it");
    let fault = |source| {
        let (listener, host) = ("metrics.listener".to_owned(), host.clone());
        NodeError::Bind { listener, host, port, source, hint: "" }
    };
    let socket = Socket::bind(&host, port).map_err(fault)?;
    if let Some(file) = &config.metrics_address_file
        && let Err(error) =
            socket.local_addr().and_then(|at| std::fs::write(file, format!("{at}\n")))
    {
        tracing::warn!(%error, file = %file.display(), "the live page will not find this node's metrics");
    }
    let serves =
        metrics::serve(socket.listen().map_err(fault)?, metrics.clone(), config.allow_plaintext);
    children.spawn("metrics.listener", serves);
    Ok(())
}

impl Actor for NodeSupervisor {
    type Context = Context<Self>;
}

/// SIGTERM: an orderly stop.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct ShutDown;

impl Handler<ShutDown> for NodeSupervisor {
    type Result = ();

    fn handle(&mut self, _: ShutDown, _: &mut Self::Context) {
        match self.broker.get() {
            Some(broker) => post(broker, broker::ShutDown),
            // There is no broker, or it has not started yet.
            None => drop(self.stop.send(Stop::Orderly)),
        }
    }
}

impl Handler<Resign> for NodeSupervisor {
    type Result = ResponseFuture<()>;

    fn handle(&mut self, _: Resign, _: &mut Self::Context) -> Self::Result {
        let resigned = self.controller.as_ref().map(|controller| controller.send(Resign));
        Box::pin(async move {
            if let Some(resigned) = resigned {
                // If the actor has ended, the process stops anyway.
                let _ = resigned.await;
            }
            tokio::time::sleep(FAREWELL).await;
        })
    }
}
