//! What only a node of a local cluster starts: it follows the orders of `kraft cut`, `kraft clock advance` and the like.

use std::sync::Arc;

use actix::Recipient;
use kraft_base::faults::Faults;
use kraft_base::ledger::TopicWriter;
use kraft_config::NodeConfig;
use kraft_controller::quorum::Input;
use kraft_model::TopicId;
use kraft_model::metadata::Image;
use kraft_peer::Links;
use kraft_storage::descriptors::Descriptors;
use tokio::sync::{mpsc, watch};

use super::NodeError;
use super::children::Children;
use crate::routing::clients::BrokerBackend;
use crate::routing::local::{Maintenance, note_topics};

/// A client's socket has a second descriptor, which keeps it open during a cut.
pub(super) fn descriptors(config: &NodeConfig, all: Descriptors) -> Descriptors {
    Descriptors { clients: all.clients / if config.faults.is_some() { 2 } else { 1 }, ..all }
}

pub(super) fn follow_orders(config: &NodeConfig) -> Result<Faults, NodeError> {
    let Some(dir) = &config.faults else { return Ok(Faults::default()) };
    Faults::follow(config.node_id, dir).map_err(NodeError::Runtime)
}

/// Returns where the deletions of topics are reported, if the node has a ledger.
pub(super) fn start_noting_topics(
    config: &NodeConfig,
    links: &Links,
    images: &watch::Receiver<Arc<Image>>,
    children: &Children,
) -> Option<mpsc::UnboundedSender<TopicId>> {
    let writer = TopicWriter::new(links.faults().ledger_dir()?, config.node_id);
    let (deleted, deletions) = mpsc::unbounded_channel();
    children.spawn("the ledger's topics", note_topics(writer, images.clone(), deletions));
    Some(deleted)
}

/// Returns where the broker announces itself when it has started.
pub(super) fn start_maintenance(
    config: &NodeConfig,
    links: &Links,
    quorum: Recipient<Input>,
    images: watch::Receiver<Arc<Image>>,
    children: &Children,
) -> watch::Sender<Option<BrokerBackend>> {
    let ((started, broker), faults) = (watch::channel(None), links.faults().clone());
    if faults.is_local() {
        let maintenance = Maintenance { me: config.node_id, faults, quorum, images, broker };
        children.spawn("the ordered maintenance", maintenance.run());
    }
    started
}
