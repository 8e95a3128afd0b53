//! The work that takes too long for the registry's thread. Each kind waits only for its own kind.

use std::sync::Arc;

use kraft_base::limits::{REGISTRY_JOBS, REGISTRY_READS, REGISTRY_VALIDATIONS};
use kraft_model::ErrorCode;
use tokio::sync::Semaphore;

pub(crate) struct Lanes {
    /// Requests that parse no schema.
    pub reads: Lane,
    /// Requests that do.
    pub schemas: Lane,
    /// Batches whose producers wait for their validation.
    pub produced: Lane,
    /// Batches that are checked for the report.
    pub observed: Lane,
}

impl Default for Lanes {
    fn default() -> Lanes {
        let lane = |places| Lane(Arc::new(Semaphore::new(places)));
        Lanes {
            reads: lane(REGISTRY_READS),
            schemas: lane(REGISTRY_JOBS),
            produced: lane(REGISTRY_VALIDATIONS),
            observed: lane(1),
        }
    }
}

/// Some places in the blocking pool, which are given in the order of arrival.
pub(crate) struct Lane(Arc<Semaphore>);

impl Lane {
    /// The work keeps its place if its request is dropped.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ErrorCode> {
        let place = Arc::clone(&self.0).acquire_owned().await;
        kraft_platform::spawn_blocking(move || (work(), place).0).await.map_err(|error| {
            tracing::error!(%error, "the schema registry cannot answer");
            ErrorCode::KafkaStorageError
        })
    }
}
