//! The services that the shards need from the rest of the node.

use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::time::Duration;

use actix::{Message as ActorMessage, Recipient};
use kraft_model::NodeId;
use kraft_model::metadata::{Endpoint, Request, Response};
use tokio::sync::mpsc;

use super::Stop;
use crate::actor::controller_client;
use crate::actor::post_to;
use crate::actor::shard::{BrokerEvents, ControllerClient, DiskFailure, LinkFull, Peers};
use crate::peer::{Links, Message};

/// Links to other brokers.
pub struct PeerLinks(pub Links);

impl Peers for PeerLinks {
    fn ensure(&self, peer: NodeId, endpoint: &Endpoint) {
        self.0.ensure(peer, (endpoint.host.clone(), endpoint.port));
    }

    fn send(&self, peer: NodeId, message: Message) -> Result<(), LinkFull> {
        self.0.send(peer, message).map_err(|_| LinkFull)
    }
}

/// The timeout of a shard's proposal, which is then sent again.
const PATIENCE: Duration = Duration::from_secs(10);

/// The client of the active controller.
pub struct ShardController(pub controller_client::ControllerClient);

impl ControllerClient for ShardController {
    fn request(&self, request: Request) -> Pin<Box<dyn Future<Output = Response>>> {
        let client = self.0.clone();
        Box::pin(async move { client.request(request, PATIENCE).await })
    }
}

/// A log directory no longer accepts writes: the process stops, and other brokers take over the
/// leaderships.
#[derive(ActorMessage)]
#[rtype(result = "()")]
pub struct StorageFailed {
    pub reason: String,
    /// The log is valid up to the failed write, so the next process can continue with it.
    pub is_full: bool,
}

/// The receiver of the shards' reports about the whole broker.
pub struct ShardEvents {
    pub broker: Recipient<StorageFailed>,
    pub stop: mpsc::UnboundedSender<Stop>,
}

impl BrokerEvents for ShardEvents {
    fn storage_failed(&self, directory: &Path, failure: &DiskFailure) {
        let DiskFailure { cause, is_full } = failure;
        let reason =
            format!("log directory {} accepts no more writes: {cause}", directory.display());
        post_to(&self.broker, StorageFailed { reason, is_full: *is_full });
    }

    fn violation(&self, what: &'static str) {
        // The receiver is the loop that ends the process.
        let _ = self.stop.send(Stop::Fatal(format!("a replica violates an invariant: {what}")));
    }
}
