//! How a broker learns that the schemas in its cache may be out of date.
//!
//! It asks the leader of `_schemas` for the registry's [`Revision`], and believes the answer for
//! [`REGISTRY_LEASE`]. The leader responds to a permanent deletion only after the last lease has
//! ended. So a batch that is sent after that response meets no deleted schema on any broker.

use kraft_base::limits::{REGISTRY_LEASE, REGISTRY_LEASE_PATIENCE, REGISTRY_LEASE_PAUSE};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::broker::Broker;
use crate::revision::Revision;
use crate::router::{Destination, Router};

/// The lock lets all batches that wait share one question.
#[derive(Default)]
pub(super) struct Lease(Mutex<Option<Answer>>);

struct Answer {
    of: Destination,
    revision: Option<Revision>,
    until: Instant,
}

impl Lease {
    /// Returns `None` if the registry does not tell. Producers then go on with the cached schemas.
    pub(super) async fn revision<B: Broker>(&self, router: &Router<B>) -> Option<Revision> {
        let needed = Instant::now();
        let mut last = self.0.lock().await;
        let destination = router.destination().filter(Destination::has_leader)?;
        if let Some(answer) = &*last
            && answer.of == destination
            && needed < answer.until
        {
            return answer.revision.clone();
        }
        let asked = Instant::now();
        let revision = timeout(REGISTRY_LEASE_PATIENCE, router.revision()).await.ok().flatten();
        let until = match revision {
            Some(_) => asked + REGISTRY_LEASE,
            None => Instant::now() + REGISTRY_LEASE_PAUSE,
        };
        *last = Some(Answer { of: destination, revision: revision.clone(), until });
        revision
    }
}
