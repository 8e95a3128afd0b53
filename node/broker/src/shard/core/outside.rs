//! How a shard reaches the controller and other brokers.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use actix::ArbiterHandle;
use kraft_base::cluster_clock::ClusterClock;
use kraft_base::controller_requests::ControllerRequest;
use kraft_base::disk_jobs::DiskJobs;
use kraft_model::{BrokerEpoch, NodeId, TopicPartition};
use kraft_peer::{Message, Repair};
use kraft_records::Records;

use super::Core;
use crate::aging::{Aging, Stopwatch};
use crate::shard::command::Command;
use crate::shard::common::Common;
use crate::shard::dependencies::{BrokerEvents, ControllerClient, Dependencies, Peers};
use crate::shard::router::ReplicationRouter;

/// The rest of the node.
pub(crate) struct Outside {
    pub peers: Arc<dyn Peers>,
    pub broker: Arc<dyn BrokerEvents>,
    pub router: Arc<ReplicationRouter>,
    pub clock: ClusterClock,
    pub disk_jobs: DiskJobs,
    pub aging: Aging,
    /// The time of share partitions.
    pub stopwatch: Stopwatch,
    /// The shard's thread, from its start on.
    pub home: Option<ArbiterHandle>,
    controller: Arc<dyn ControllerClient>,
    registration: Arc<AtomicI64>,
}

impl Outside {
    pub(super) fn new(common: &Common) -> Outside {
        let Dependencies { peers, controller, broker, clock, disk_jobs, .. } =
            common.outside.clone();
        Outside {
            disk_jobs,
            peers,
            broker,
            router: Arc::clone(&common.router),
            clock,
            aging: common.aging.clone(),
            stopwatch: Stopwatch::start(),
            home: None,
            controller,
            registration: Arc::clone(&common.registration),
        }
    }
}

impl Core {
    /// The response comes back as a command. It is `None` if no controller has decided in time.
    pub(crate) fn ask_controller<T: 'static>(
        &self,
        ControllerRequest { request, answer }: ControllerRequest<T>,
        command: impl FnOnce(Option<T>) -> Command + Send + 'static,
    ) {
        let Some(home) = &self.outside.home else { return };
        let (controller, handle) = (Arc::clone(&self.outside.controller), self.handle.clone());
        // The client's future must stay on one thread, which ends only with the process.
        let _ = home.spawn_fn(move || {
            actix::spawn(async move {
                handle.deliver(command(answer(controller.request(request).await).ok()))
            });
        });
    }

    pub(crate) fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.outside.registration.load(Ordering::Acquire))
    }

    pub(crate) fn ensure_link(&self, leader: NodeId) {
        let Some(broker) = self.image.brokers.get(&leader) else { return };
        let listener = &self.config.inter_broker_listener;
        match broker.endpoints.iter().find(|endpoint| endpoint.listener == *listener) {
            Some(endpoint) => self.outside.peers.ensure(leader, endpoint),
            None => tracing::warn!(%leader, listener, "a leader has no endpoint for this listener"),
        }
    }

    /// False if there is no link yet.
    pub(crate) fn send_repair(
        &self,
        peer: NodeId,
        id: TopicPartition,
        repair: Repair<Records>,
    ) -> bool {
        let is_sent = self.outside.peers.send(peer, Message::Repair { id, repair }).is_ok();
        if !is_sent {
            self.ensure_link(peer);
        }
        is_sent
    }
}
