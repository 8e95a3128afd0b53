//! The node supervisor: owns the parts of a node, and starts and stops them in order.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actix::{Actor, Addr, Context, Handler, Message, ResponseFuture};
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::mailbox::post;
use kraft_config::NodeConfig;
use kraft_model::metadata::{FormatLevel, Image};
use kraft_model::{NodeId, Offset};
use kraft_protocol::Connections;
use kraft_storage::descriptors::Descriptors;
use tokio::sync::{mpsc, watch};

use super::broker::{self, BrokerSupervisor};
use super::children::Children;
use super::controller::{ControllerSupervisor, Resign};
use super::identity::Identity;
use super::others::Others;
use super::start_broker::{Parts, start_broker};
use super::start_node::Start;
use super::watchdog::Threads;
use super::{NodeError, Stop, local};
use crate::monitoring::metrics::{Metrics, OnReady};
use crate::routing::metadata::QuorumNews;
use crate::routing::pulses::SharedMonitor;
use crate::routing::quorum::BrokerAddress;

/// The time for a stopping node to send its last messages.
const FAREWELL: Duration = Duration::from_millis(50);

/// Owns all parts of the process.
pub(crate) struct NodeSupervisor {
    broker: BrokerCell,
    controller: Option<Addr<ControllerSupervisor>>,
    /// A controller's directories, which stay locked. A broker's belong to its supervisor.
    _directories: Option<Identity>,
    _children: Children,
    stop: mpsc::UnboundedSender<Stop>,
}

/// Empty until the broker has opened its logs.
type BrokerCell = Arc<OnceLock<Addr<BrokerSupervisor>>>;

/// A broker that has not opened its logs yet.
pub(crate) struct Broker {
    parts: Parts,
    images: watch::Receiver<Arc<Image>>,
    leader: watch::Receiver<Option<NodeId>>,
    news: BrokerAddress,
    address: BrokerCell,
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
        let start = Start {
            children: Children::of("node", &stop),
            monitor: SharedMonitor::new(&config),
            disk_jobs: DiskJobs::default(),
            connections: Connections::within(descriptors, &config),
            config,
            identity,
            metrics,
            stop,
        };
        start.serve_metrics()?;
        let sockets = start.bind()?;
        let (log, stored) = start.open_metadata_log()?;
        let metadata_end = kraft_model::log::Log::end(&log);
        let (network, link_events) = start.connect(&sockets, &log)?;
        let quorum = start.join_quorum(&network, link_events, log, stored)?;
        let controller = start.controller(&network, &quorum, sockets.for_peers)?;

        let (children, stop, address) =
            (start.children.clone(), start.stop.clone(), BrokerCell::default());
        let (broker, _directories) = match network.shards {
            Some(shards) => {
                let parts = Parts {
                    connections: start.connections,
                    disk_jobs: start.disk_jobs,
                    redirection: quorum.redirection,
                    config: start.config,
                    identity: start.identity,
                    workers: network.workers,
                    shards,
                    metadata_end,
                    bound: sockets.for_clients,
                    links: network.links,
                    controller: quorum.client,
                    clock: quorum.clock,
                    started: quorum.maintenance,
                    metrics: start.metrics,
                    stop: start.stop,
                };
                let Others { images, leader, .. } = quorum.others;
                let (news, address, siblings) = (quorum.broker, address.clone(), start.children);
                (Some(Broker { parts, images, leader, news, address, siblings }), None)
            }
            None => (None, Some(start.identity)),
        };
        let node = NodeSupervisor {
            broker: address,
            controller,
            _directories,
            _children: children.clone(),
            stop,
        };
        Ok((children.start("the node's supervisor", node), broker))
    }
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
