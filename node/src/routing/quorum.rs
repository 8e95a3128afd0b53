//! Distributes what the quorum actor reports.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use actix::{Addr, Recipient};
use kraft_base::mailbox::{post, post_to};
use kraft_broker::shard::ReplicationRouter;
use kraft_controller::client::{ControllerEvent, ControllerRequests};
use kraft_controller::quorum;
use kraft_model::metadata::{FormatLevel, Image};
use kraft_model::{Epoch, NodeId, TopicId};
use kraft_storage::{explain, raise_level};
use tokio::sync::{mpsc, watch};
use tracing::error;

use super::metadata::QuorumNews;
use crate::monitoring::metrics::Metrics;

/// Empty until the broker has opened its logs.
pub(crate) type BrokerAddress = Arc<OnceLock<Recipient<QuorumNews>>>;

/// The reports of the quorum actor to the rest of the process.
pub(crate) struct QuorumListener {
    pub me: NodeId,
    /// Set when the broker has opened its logs. It then receives the last image and leader.
    pub broker: BrokerAddress,
    /// On a broker. The shards' queues exist before it has opened its logs.
    pub shards: Option<Arc<ReplicationRouter>>,
    pub requests: Addr<ControllerRequests>,
    pub leader: watch::Sender<Option<NodeId>>,
    pub images: watch::Sender<Arc<Image>>,
    /// For the monitor, which must not wait for this node's disk.
    pub committed: watch::Sender<Arc<Image>>,
    /// For the ledger of a local cluster.
    pub deleted_topics: Option<mpsc::UnboundedSender<TopicId>>,
    pub directories: Vec<PathBuf>,
    pub metrics: Arc<Metrics>,
    /// Stops the process.
    pub fatal: Box<dyn Fn(String)>,
}

impl quorum::Listener for QuorumListener {
    fn published(&mut self, image: Arc<Image>) {
        self.images.send_replace(image.clone());
        if let Some(broker) = self.broker.get() {
            post_to(broker, QuorumNews::Published(image));
        }
    }

    fn committed(&mut self, image: Arc<Image>) {
        self.metrics.replayed(&image);
        self.committed.send_replace(image);
    }

    fn skipped(&mut self) {
        if let Some(broker) = self.broker.get() {
            post_to(broker, QuorumNews::Skipped);
        }
    }

    fn topics_deleted(&mut self, topics: &[TopicId], is_skipped: bool) {
        self.shards.iter().for_each(|shards| shards.topics_deleted(topics, is_skipped));
        if let Some(deleted_topics) = &self.deleted_topics {
            for &topic in topics {
                // The process may be ending.
                let _ = deleted_topics.send(topic);
            }
        }
    }

    fn controller(&mut self, leader: Option<NodeId>, epoch: Epoch) {
        self.metrics.quorum_epoch.set(i64::from(epoch.0));
        self.metrics.leader_known(leader.is_some());
        self.metrics.quorum_leader.set(leader.map_or(-1, |leader| i64::from(leader.0)));
        self.metrics.active_controller.set(i64::from(leader == Some(self.me)));
        if leader.is_some() {
            self.metrics.elections.inc();
        }
        // The broker supervisor, if there is one, has the receivers.
        let _ = self.leader.send(leader);
        post(&self.requests, ControllerEvent::Leader(leader));
        if let Some(broker) = self.broker.get() {
            post_to(broker, QuorumNews::Controller(leader));
        }
    }

    /// This waits for the disk once in a cluster's life for each level.
    fn level(&mut self, level: FormatLevel) -> Result<(), String> {
        for dir in &self.directories {
            raise_level(dir, level).map_err(|error| {
                format!("format level {level} cannot be stored: {}", explain(&error))
            })?;
        }
        self.metrics.format_level.set(level.0.into());
        Ok(())
    }

    fn clock(&mut self, ahead_ms: i64, is_confirmed: bool) {
        self.metrics.clock_offset_seconds.set(ahead_ms / 1_000);
        self.metrics.clock_confirmed.set(is_confirmed.into());
    }

    fn refused_by(&mut self, leader: Option<NodeId>) {
        post(&self.requests, ControllerEvent::RefusedBy(leader));
    }

    fn damaged(&mut self) {
        self.metrics.metadata_damage.inc();
    }

    fn fatal(&mut self, reason: String) {
        error!("the node stops: {reason}");
        (self.fatal)(reason);
    }
}
