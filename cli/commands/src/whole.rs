//! Waits until all nodes of a local cluster run, and says for which ones.

use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::health::{RECORDS_LOST, Troubles};
use kraft_client::Client;
use kraft_local::cluster::{
    Cause, Cluster, NodeOrder, READY_LIMIT, Stat, SupervisorState, diagnose, end_all, resume_all,
    wait_until_ready,
};
use kraft_local::configuration::directories;
use kraft_local::status::ClusterStatus;
use kraft_output::{Failure, notice, visible};
use kraft_storage::is_intact;

/// After this time a person wants to know the reason.
const PATIENCE: Duration = Duration::from_secs(1);
/// Partitions have their leaders within this time after all brokers are back.
const ELECTIONS: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(50);

/// Starts the nodes that are held down, resumes those that are paused, ends all ordered faults, and waits until the cluster
/// is whole. False if it takes too long.
pub(crate) async fn restore(dir: &Path, cluster: &Cluster) -> Result<bool, Failure> {
    let state = SupervisorState::load(dir)?;
    for node in ClusterStatus::from_state(dir, cluster, &state).nodes {
        if node.state == "held" {
            NodeOrder::Start.leave(dir, cluster.node(node.id)?)?;
            notice(&format!("node {} was kept down (--stay-down), and starts again", node.id));
        }
    }
    for (id, process) in resume_all(dir)? {
        if process.stat() != Some(Stat::Unknown) {
            notice(&format!("node {id} was paused, and is resumed"));
        }
    }
    end_all(dir, cluster)?;
    let ready = wait_until_ready(cluster, Instant::now() + READY_LIMIT);
    Ok(watch(dir, cluster, ready).await)
}

/// Runs `work`, which waits for the nodes. After a second it says which ones are missing.
pub(crate) async fn watch<T>(dir: &Path, cluster: &Cluster, work: impl Future<Output = T>) -> T {
    tokio::pin!(work);
    match tokio::time::timeout(PATIENCE, &mut work).await {
        Ok(done) => done,
        Err(_) => {
            notice(&format!("waiting: {}", missing(dir, cluster)));
            work.await
        }
    }
}

/// A cluster can be ready, and still refuse producers or lack a controller.
pub(crate) fn warn(dir: &Path, cluster: &Cluster) {
    warnings(dir, cluster).lines().for_each(notice);
}

pub(crate) fn warnings(dir: &Path, cluster: &Cluster) -> String {
    diagnose(dir, cluster)
        // Still true: all nodes have become ready.
        .map_or_else(|failure| format!("warning: {}", failure.reason()), |found| found.warnings())
}

/// Whether the machine of a broker has gone down since the broker last ran. Ask this before it starts again.
pub(crate) fn has_lost_power(dir: &Path, cluster: &Cluster) -> bool {
    let brokers = cluster.nodes.iter().filter(|node| node.broker_port.is_some());
    let configured = brokers.filter_map(|node| directories(&node.config(dir)).ok());
    configured.flat_map(|found| found.log_dirs).any(|dir| !is_intact(&dir).unwrap_or(false))
}

/// The warning about committed records that a power failure has taken. A loss shows when its partition has a leader again.
pub(crate) async fn losses(cluster: &Cluster) -> String {
    let client = Client::new(cluster.client_options());
    let has_leaders = async || {
        let metadata = client.refresh(None).await.ok()?;
        let mut partitions = metadata.topics.values().flat_map(|topic| &topic.partitions);
        partitions.all(|partition| partition.leader.is_some()).then_some(())
    };
    let deadline = Instant::now() + ELECTIONS;
    let mut warnings = String::new();
    while has_leaders().await.is_none() {
        if Instant::now() >= deadline {
            // Still true: `up` promises that the nodes run. `health` and `--verify` judge the records.
            warnings += "warning: after a power failure, some partitions have no leader yet\n  next: see 'kraft health'\n";
            break;
        }
        tokio::time::sleep(POLL).await;
    }
    warnings
        + &match Troubles::glance(&client, PATIENCE).await {
            Ok(findings) => {
                let lost = findings.iter().filter(|finding| finding.kind == RECORDS_LOST);
                // Still true: as above.
                lost.map(|it| format!("warning: {}\n  next: {}\n", visible(&it.what), it.next))
                    .collect()
            }
            Err(failure) => {
                // Still true: as above.
                format!("warning: it is unknown whether records were lost: {}", failure.reason())
            }
        }
}

fn missing(dir: &Path, cluster: &Cluster) -> String {
    let causes = match diagnose(dir, cluster) {
        Ok(diagnosis) => diagnosis.causes,
        Err(failure) => return failure.reason().to_owned(),
    };
    match causes.is_empty() {
        true => "all nodes run, but they have not all found each other yet".to_owned(),
        false => Vec::from_iter(causes.iter().map(Cause::what)).join("\nwaiting: "),
    }
}
