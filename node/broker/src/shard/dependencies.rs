//! The functions that shards need from the rest of the node.

use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

use kraft_base::cluster_clock::ClusterClock;
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::faults::Faults;
use kraft_base::trace::Origin;
use kraft_model::NodeId;
use kraft_model::metadata::{Endpoint, Request, Response};
use kraft_peer::Message;
use kraft_storage::{OpenError, StorageError, explain};

use crate::aging::Aging;

/// Links to other brokers.
pub trait Peers: Send + Sync + 'static {
    /// Keeps a link to `peer` from now on. [`super::ReplicationRouter`] is informed about it.
    /// Another call only has an effect if the endpoint has changed.
    fn ensure(&self, peer: NodeId, endpoint: &Endpoint);

    /// Queues a message.
    fn send(&self, peer: NodeId, message: Message) -> Result<(), LinkFull>;
}

/// The message was not queued, because the link is down or its queue is full.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the link takes no more messages")]
pub struct LinkFull;

/// Requests to the active controller.
pub trait ControllerClient: Send + Sync + 'static {
    /// Sends a request to the active controller. The result is [`Response::NotController`] if no
    /// controller responds in time. Polled on the shard's thread.
    fn request(&self, request: Request) -> Pin<Box<dyn Future<Output = Response>>>;
}

/// Why a log directory cannot be written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiskFailure {
    /// The error, and what an operator can do about it.
    pub cause: String,
    /// The disk is full. All earlier writes are intact.
    pub is_full: bool,
}

impl From<&StorageError> for DiskFailure {
    fn from(error: &StorageError) -> DiskFailure {
        DiskFailure { cause: explain(error), is_full: error.is_full() }
    }
}

impl From<StorageError> for DiskFailure {
    fn from(error: StorageError) -> DiskFailure {
        DiskFailure::from(&error)
    }
}

impl From<&OpenError> for DiskFailure {
    fn from(error: &OpenError) -> DiskFailure {
        DiskFailure { cause: explain(error), is_full: error.is_full() }
    }
}

/// Reports of the shards about the broker as a whole.
pub trait BrokerEvents: Send + Sync + 'static {
    /// A write or fsync failed in this log directory; the process must stop.
    fn storage_failed(&self, directory: &Path, failure: &DiskFailure);

    /// An invariant is violated; the process must stop.
    fn violation(&self, what: &'static str);
}

/// All dependencies, shared by the shards.
#[derive(Clone)]
pub struct Dependencies {
    pub peers: Arc<dyn Peers>,
    pub controller: Arc<dyn ControllerClient>,
    pub broker: Arc<dyn BrokerEvents>,
    /// The process whose machines a trace records.
    pub origin: Origin,
    pub clock: ClusterClock,
    pub disk_jobs: DiskJobs,
    /// For taps and skipped time.
    pub faults: Faults,
}

impl Dependencies {
    pub(super) fn aging(&self) -> Aging {
        Aging::new(self.clock.clone(), self.faults.clone())
    }
}
