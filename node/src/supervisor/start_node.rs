//! The steps that start the parts which every node has: its sockets, its links, and its member of the quorum.

use std::path::PathBuf;
use std::sync::Arc;

use actix::Addr;
use kraft_base::cluster_clock::ClusterClock;
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::limits::LINK_EVENTS;
use kraft_base::mailbox::post;
use kraft_base::milestone::Milestone;
use kraft_base::trace::Recorder;
use kraft_broker::shard::ShardThreads;
use kraft_config::NodeConfig;
use kraft_controller::client::{ControllerClient, ControllerEvent, ControllerRequests};
use kraft_controller::quorum::{self, QuorumActor};
use kraft_model::metadata::{Endpoint, Image};
use kraft_model::raft::StoredState;
use kraft_peer::{Credentials, LinkEvent, Links, witness};
use kraft_platform::{Socket, WorkerPool};
use kraft_protocol::Connections;
use kraft_storage::{LogConfig, METADATA_LOG, MetadataLog, VoterEndpoint};
use kraft_text::HostPort;
use tokio::sync::{mpsc, watch};
use tracing::{error, warn};

use super::certificates::{self, Holder};
use super::children::Children;
use super::controller::ControllerSupervisor;
use super::identity::Identity;
use super::links::{controller_endpoints, peer_endpoint, start_links};
use super::listeners::{self, Bound};
use super::others::Others;
use super::workers::{self, Worker};
use super::{NodeError, Stop, local, min_isr, peer_logins, stops_by};
use crate::monitoring::hosts::settled::Settled;
use crate::monitoring::metrics::{self, Metrics};
use crate::routing::clients::BrokerBackend;
use crate::routing::peers::{ControlEvents, PeerDispatcher};
use crate::routing::pulses::{Disks, Pulses, SharedMonitor};
use crate::routing::quorum::{BrokerAddress, QuorumListener};
use crate::routing::redirect::{Redirect, Redirection};

/// What each step needs.
pub(super) struct Start {
    pub config: Arc<NodeConfig>,
    pub identity: Identity,
    pub metrics: Arc<Metrics>,
    pub monitor: SharedMonitor,
    pub disk_jobs: DiskJobs,
    pub connections: Connections,
    pub children: Children,
    pub stop: mpsc::UnboundedSender<Stop>,
}

/// They are bound, and do not listen yet. Those of a role that the node lacks are empty.
pub(super) struct Sockets {
    pub for_peers: Vec<Bound>,
    pub for_clients: Vec<Bound>,
}

pub(super) struct Network {
    pub workers: Vec<Worker>,
    /// Only a broker has them.
    pub shards: Option<ShardThreads>,
    pub links: Links,
    controller_endpoints: Vec<VoterEndpoint>,
}

/// The node's member of the quorum, as the other parts see it.
pub(super) struct Member {
    actor: Addr<QuorumActor>,
    /// On a controller the actor is one of these.
    of_controller: Option<Children>,
    pub client: ControllerClient,
    pub clock: ClusterClock,
    pub others: Others,
    pub redirection: Redirection,
    /// Once it is set, the broker gets the quorum's news.
    pub broker: BrokerAddress,
    pub maintenance: watch::Sender<Option<BrokerBackend>>,
}

impl Start {
    pub(super) fn serve_metrics(&self) -> Result<(), NodeError> {
        let Start { config, metrics, children, .. } = self;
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
        let serves = metrics::serve(
            socket.listen().map_err(fault)?,
            metrics.clone(),
            config.allow_plaintext,
        );
        children.spawn("metrics.listener", serves);
        Ok(())
    }

    pub(super) fn bind(&self) -> Result<Sockets, NodeError> {
        let config = &self.config;
        Ok(Sockets {
            for_peers: bind_all(listeners::of_controller(config), config.roles.controller)?,
            for_clients: bind_all(listeners::of_broker(config), config.roles.broker)?,
        })
    }

    pub(super) fn open_metadata_log(&self) -> Result<(MetadataLog, StoredState), NodeError> {
        let Start { config, metrics, .. } = self;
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
                milestone = %Milestone::MetadataDamaged,
                "the metadata log is damaged: this node fetches it again from another controller before it \
                 votes. If there is no other one, restore the metadata from a copy ('Most controllers are \
                 lost' in docs/recovery.md)"
            );
        }
        Ok((log, stored))
    }

    /// Starts the threads, and the links to other nodes. It also returns the links' events for the quorum.
    pub(super) fn connect(
        &self,
        sockets: &Sockets,
        log: &MetadataLog,
    ) -> Result<(Network, mpsc::Receiver<LinkEvent>), NodeError> {
        let config = &self.config;
        let passes = peer_logins::passes(config, log);
        // A node without the broker role does everything on the main thread.
        let threads = if config.roles.broker { config.worker_threads.max(1) } else { 0 };
        let workers = workers::start(threads).map_err(NodeError::Runtime)?;
        let controller_endpoints = controller_endpoints(config, &sockets.for_peers);
        let endpoint =
            peer_endpoint(config, &sockets.for_clients, &sockets.for_peers, &controller_endpoints);
        let shards = config.roles.broker.then(|| {
            ShardThreads::new(workers.iter().map(|worker| worker.arbiter.clone()).collect())
                .in_pool(WorkerPool::of(workers.iter().map(|worker| &worker.runtime)))
        });
        let (control, events) = mpsc::channel(LINK_EVENTS);
        let replication = shards.as_ref().map(ShardThreads::router);
        let dispatcher = PeerDispatcher { replication, monitor: self.monitor.clone(), control };
        let credentials = self.peer_credentials()?;
        let links =
            start_links(config, &self.identity, endpoint, credentials, &workers, dispatcher)?;
        links.log_in_with(passes);
        links.announce_commit_point(log.commit_point());
        witness::with(|witness| witness.linked(&links));
        certificates::start_issuing(config, &links, &self.children)?;
        Ok((Network { workers, shards, links, controller_endpoints }, events))
    }

    /// Loads `peer.tls.*`, and follows the changes of its files.
    fn peer_credentials(&self) -> Result<Option<Credentials>, NodeError> {
        let Start { config, metrics, children, .. } = self;
        let Some(files) = &config.peer_tls else { return Ok(None) };
        let credentials = Credentials::load(files)
            .map_err(|source| NodeError::Tls { place: "peer.tls.*".to_owned(), source })?;
        let peers = Holder::Peers(credentials.clone());
        let follows = certificates::follow("peers".to_owned(), peers, metrics.clone());
        children.spawn("the watcher of peer.tls.certificate", follows);
        Ok(Some(credentials))
    }

    pub(super) fn join_quorum(
        &self,
        network: &Network,
        link_events: mpsc::Receiver<LinkEvent>,
        log: MetadataLog,
        stored: StoredState,
    ) -> Result<Member, NodeError> {
        let (Start { config, identity, metrics, children, stop, .. }, links) =
            (self, &network.links);
        let requests = children
            .start("the controller client", ControllerRequests::new(config.node_id, links.clone()));
        let (leader, leader_seen) = watch::channel(None);
        let (images, image_seen) = watch::channel(Arc::default());
        let (committed, committed_seen) = watch::channel(Arc::default());
        let client = ControllerClient::new(requests.clone());
        self.start_checks(&client, &image_seen);
        let (clock, broker) = (ClusterClock::unconfirmed(), BrokerAddress::default());
        let listener = QuorumListener {
            me: config.node_id,
            broker: broker.clone(),
            shards: network.shards.as_ref().map(ShardThreads::router),
            requests: requests.clone(),
            leader,
            images,
            committed,
            deleted_topics: local::start_noting_topics(config, links, &image_seen, children),
            directories: self.directories(),
            metrics: metrics.clone(),
            fatal: Box::new(stops_by(stop.clone())),
        };
        let actor = QuorumActor::new(quorum::Parts {
            config: config.clone(),
            cluster: identity.cluster,
            me: identity.me,
            log,
            stored,
            endpoints: network.controller_endpoints.clone(),
            links: links.clone(),
            listener: Box::new(listener),
            recorder: Recorder::open(config.trace.as_ref(), identity.origin(), "quorum")?,
            clock: clock.clone(),
            disk_jobs: self.disk_jobs.clone(),
        });
        let of_controller = config.roles.controller.then(|| Children::of("controller", stop));
        let actor = of_controller.as_ref().unwrap_or(children).start("the quorum", actor);
        let control = ControlEvents {
            quorum: actor.clone().recipient(),
            requests: requests.clone(),
            metrics: metrics.clone(),
            links: links.clone(),
        };
        children.spawn("the events of links", control.run(link_events));
        post(&requests, ControllerEvent::LocalQuorum(actor.clone()));
        let maintenance = local::start_maintenance(
            config,
            links,
            actor.clone().recipient(),
            image_seen.clone(),
            children,
        );
        let others = Others { me: config.node_id, images: image_seen, leader: leader_seen };
        let redirection = self.start_pulses(links, &actor, committed_seen, &others);
        Ok(Member { actor, of_controller, client, clock, others, redirection, broker, maintenance })
    }

    fn directories(&self) -> Vec<PathBuf> {
        self.identity.directories.iter().map(|directory| directory.path().to_owned()).collect()
    }

    fn start_pulses(
        &self,
        links: &Links,
        quorum: &Addr<QuorumActor>,
        committed: watch::Receiver<Arc<Image>>,
        others: &Others,
    ) -> Redirection {
        let (connections, metrics) = (self.connections.clone(), self.metrics.clone());
        let redirect = Redirect::new(others.me, others.images.clone(), connections, metrics);
        let redirection = redirect.for_clients();
        let pulses = Pulses {
            config: self.config.clone(),
            monitor: self.monitor.clone(),
            links: links.clone(),
            quorum: quorum.clone().recipient(),
            committed,
            controller: others.leader.clone(),
            disks: Disks::new(self.directories(), self.disk_jobs.clone()),
            redirect,
        };
        self.children.spawn("the monitor", pulses.run());
        redirection
    }

    /// Starts the tasks that compare this node with the cluster.
    fn start_checks(&self, controller: &ControllerClient, images: &watch::Receiver<Arc<Image>>) {
        let Start { config, metrics, children, .. } = self;
        let settled = Settled::start(config.clone(), controller.clone(), images.clone());
        children.adopt("the probe /settled", settled.ended());
        metrics.of_cluster(settled);
        let follows = min_isr::follow(config.clone(), controller.clone(), images.clone());
        children.spawn("the comparison of min.insync.replicas", follows);
    }

    /// A controller listens only after the quorum has started, which knows the nodes of the cluster.
    pub(super) fn controller(
        &self,
        network: &Network,
        member: &Member,
        sockets: Vec<Bound>,
    ) -> Result<Option<Addr<ControllerSupervisor>>, NodeError> {
        let Some(children) = member.of_controller.clone() else { return Ok(None) };
        let guarded = |socket| {
            peer_logins::guarded(socket, &self.config, &network.links, &self.metrics, &children)
        };
        let sockets = sockets.into_iter().map(guarded).collect::<Result<_, _>>()?;
        let controller = ControllerSupervisor {
            children,
            quorum: member.actor.clone(),
            others: member.others.clone(),
        };
        controller.listen(sockets, &network.workers)?;
        Ok(Some(self.children.start("the controller's supervisor", controller)))
    }
}

fn bind_all<'a>(
    endpoints: impl Iterator<Item = &'a Endpoint>,
    wanted: bool,
) -> Result<Vec<Bound>, NodeError> {
    endpoints.filter(|_| wanted).map(listeners::bind).collect()
}
