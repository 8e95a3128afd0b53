//! The shards before their logs are open.

use std::sync::Arc;

use actix::ArbiterHandle;
use kraft_platform::WorkerPool;
use tokio::sync::mpsc::UnboundedReceiver;

use super::handle::{Envelope, ShardHandle};
use super::router::ReplicationRouter;

/// A thread and a queue for each shard. Until the shards start, the queues store the messages of
/// other brokers.
pub struct ShardThreads {
    pub(super) threads: Vec<(ArbiterHandle, UnboundedReceiver<Envelope>)>,
    pub(super) shards: Vec<ShardHandle>,
    pub(super) pool: WorkerPool,
    pub(super) router: Arc<ReplicationRouter>,
}

impl ShardThreads {
    /// One shard for each of these threads. There must be at least one.
    pub fn new(threads: Vec<ArbiterHandle>) -> ShardThreads {
        let (shards, queues): (Vec<_>, Vec<_>) = threads.iter().map(|_| ShardHandle::new()).unzip();
        let router = Arc::new(ReplicationRouter::new(shards.clone()));
        ShardThreads {
            threads: threads.into_iter().zip(queues).collect(),
            shards,
            pool: WorkerPool::default(),
            router,
        }
    }

    /// The shards take short turns on whichever of these threads has a command for them.
    #[must_use]
    pub fn in_pool(self, pool: WorkerPool) -> ShardThreads {
        ShardThreads { pool, ..self }
    }

    /// Receives the messages of other brokers from the links.
    pub fn router(&self) -> Arc<ReplicationRouter> {
        Arc::clone(&self.router)
    }
}
