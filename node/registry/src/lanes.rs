//! Runs the work that takes too long for the registry's thread in the blocking pool.
//!
//! Each kind of work has a lane of its own, so that a flood of one kind does not delay the others.

use std::sync::Arc;

use kraft_base::limits::{REGISTRY_JOBS, REGISTRY_READS, REGISTRY_VALIDATIONS};
use kraft_model::ErrorCode;
use tokio::sync::Semaphore;

pub(crate) struct Lanes {
    /// This lane is for requests that parse no schema.
    pub reads: Lane,
    /// This lane is for requests that parse or compare schemas.
    pub schemas: Lane,
    /// This lane is for batches whose producers wait for their validation.
    pub produced: Lane,
    /// This lane is for batches that are checked only for `kraft report`.
    pub observed: Lane,
}

impl Default for Lanes {
    fn default() -> Lanes {
        Lanes {
            reads: Lane::new(REGISTRY_READS),
            schemas: Lane::new(REGISTRY_JOBS),
            produced: Lane::new(REGISTRY_VALIDATIONS),
            observed: Lane::new(1),
        }
    }
}

/// A lane has some places in the blocking pool, and gives them out in the order of arrival.
pub(crate) struct Lane {
    places: Arc<Semaphore>,
}

impl Lane {
    fn new(places: usize) -> Lane {
        Lane { places: Arc::new(Semaphore::new(places)) }
    }

    /// Waits for a place, and runs the work there.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ErrorCode> {
        let place = Arc::clone(&self.places).acquire_owned().await;
        // The work owns its place, because it goes on even if its request is dropped.
        let work_in_place = move || {
            let result = work();
            drop(place);
            result
        };
        kraft_platform::spawn_blocking(work_in_place).await.map_err(|error| {
            tracing::error!(%error, "the schema registry cannot answer");
            ErrorCode::KafkaStorageError
        })
    }
}
