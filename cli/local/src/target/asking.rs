//! Asks a cluster for its id before a command begins its work.

use std::thread;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_client::{Client, ClientOptions, ClusterMetadata, within};
use kraft_output::{Context, Failure};

/// A broker that can be reached at all names its cluster within this time.
const PATIENCE: Duration = Duration::from_secs(10);

/// Asks once for the id and the brokers.
pub(super) async fn metadata(options: ClientOptions) -> Result<ClusterMetadata, Failure> {
    let (limit, client) = (options.total_timeout.min(PATIENCE), Client::new(options));
    let asked = within(limit, client.refresh(Some(&[]))).await;
    asked.doing(|| "cannot ask for the cluster's id".to_owned())
}

/// Blocks until the work is done, which is also possible within a runtime.
pub(super) fn on_thread<T: Send>(
    work: impl AsyncFnOnce() -> Result<T, Failure> + Send,
) -> Result<T, Failure> {
    let ended = thread::scope(|scope| scope.spawn(|| block_on(work())).join());
    ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
