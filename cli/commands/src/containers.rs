//! What the commands that run stand-ins for containers share.

use std::path::Path;
use std::sync::mpsc::TryRecvError;
use std::time::{Duration, Instant};

use kraft_docker::NewCluster;
use kraft_local::cluster::{Cluster, READY_LIMIT, wait_until_ready};
use kraft_output::{Failure, warn};
use kraft_page::{Site, Ui};

use crate::new_cluster::NewClusterArgs;

/// How often a starting cluster is checked for new nodes.
const POLL: Duration = Duration::from_millis(100);

/// Begins a session, so that this process survives its terminal.
pub(crate) fn leave_terminal() -> Result<(), Failure> {
    rustix::process::setsid()
        .map(drop)
        .map_err(|error| Failure::new("cannot begin a session").because(error))
}

/// The page gets any port, because a container may be about to publish its usual one.
pub(crate) fn serve_page(dir: &Path) -> Result<u16, Failure> {
    Ok(Ui::start(Site { is_public: true, ..Site::local(dir.to_owned(), Cluster::load(dir)?) }, 0)?
        .port)
}

/// Waits for a cluster, and gives it the topics, schemas and fixture of the options. Returns `None` if it is removed first.
pub(crate) async fn fill(
    new: &NewCluster,
    args: &NewClusterArgs,
) -> Result<Option<Cluster>, Failure> {
    let needed = if args.has_content() { new.replicas.max(1) } else { 1 };
    let (began, is_removed) =
        (Instant::now(), || new.life.try_recv() == Err(TryRecvError::Disconnected));
    let cluster = loop {
        let cluster = Cluster::load(&new.dir)?;
        if cluster.brokers().count() < needed {
            tokio::time::sleep(POLL).await;
        } else if wait_until_ready(&cluster, Instant::now() + POLL.max(began.elapsed() / 10)).await
        {
            break cluster;
        }
        if is_removed() {
            let brokers = new.most_brokers();
            if brokers > 0 && brokers < needed {
                // Still true: no client has got in, so a test that needs one fails.
                warn(format!(
                    "clients of a container cluster were kept waiting, because it had only {brokers} of the {needed} brokers \
                     that its topics need (default.replication.factor)"
                ));
            }
            return Ok(None);
        } else if began.elapsed() > READY_LIMIT {
            return Err(Failure::new("kraft's options were not applied to a cluster of containers")
                .because(format!("it did not have {needed} ready brokers (default.replication.factor) after {READY_LIMIT:?}"))
                .next("see the logs of its containers"));
        }
    };
    crate::whole::warn(&new.dir, &cluster);
    let removal = async {
        while !is_removed() {
            tokio::time::sleep(POLL).await;
        }
    };
    tokio::select! {
        populated = args.populate(&new.dir, &cluster) => populated?,
        () = removal => return Ok(None),
    }
    Ok(Some(cluster))
}
