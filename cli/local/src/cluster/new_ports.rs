//! The ports of a cluster that starts again: they are checked, or `--port` changes them.
//!
//! Only the files change here. Brokers register their new addresses. Controllers find each other by their bootstrap
//! servers, and then report their new addresses to the quorum (KIP-853).

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::quorum;
use kraft_base::quorum_view::VoterView;
use kraft_client::{Client, ClientOptions};
use kraft_output::{Context, Failure, warn};

use super::create::lock_directory;
use super::diagnosis::{Cause, diagnose};
use super::files::is_supervised;
use super::layout::{Cluster, Node};
use super::place::{self, files_of_clients};
use super::ports::{Ports, controller_base};
use super::readiness::READY_LIMIT;
use crate::stored::Replacement;

/// The keys of nodes and clients that have the cluster's ports.
const KEYS: [&str; 4] = [
    "listeners",
    "advertised.listeners",
    "controller.quorum.bootstrap.servers",
    "bootstrap.servers",
];
/// A node that runs answers within this time. Another program may never do so.
const PATIENCE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(20);

/// Each old port with the one that replaces it.
pub type PortChanges = BTreeMap<u16, u16>;

fn cannot_start(dir: &Path) -> Failure {
    Failure::new(format!("cannot start the cluster in '{}'", dir.display()))
}

/// Refuses to start a cluster of which a port is in use.
pub fn check_ports(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let mut diagnosis =
        diagnose(dir, cluster)?.only(|cause| matches!(cause, Cause::PortTaken { .. }));
    // Another command may have started this cluster a moment ago.
    if diagnosis.causes.is_empty() || is_supervised(dir)? {
        return Ok(());
    }
    // The other ports usually have the same owner.
    diagnosis.causes.truncate(1);
    Err(diagnosis.explain(cannot_start(dir)))
}

/// Lets the first broker of a stopped cluster listen at `first`, unless that is 0, and replaces the other ports that
/// are in use. Keep `ports` until the nodes listen.
pub async fn change_ports(
    dir: &Path,
    first: u16,
    ports: &mut Ports,
) -> Result<(Cluster, PortChanges), Failure> {
    let _lock = lock_directory(dir)?;
    let mut cluster = Cluster::load(dir)?;
    let chosen = choose(&cluster, first, ports);
    // Another command may have started this cluster a moment ago.
    if is_supervised(dir)? || chosen.as_ref().is_ok_and(PortChanges::is_empty) {
        return Ok((cluster, PortChanges::new()));
    }
    // A copy has the ids of its original, and the old ports in its metadata. Their nodes would take each other for their own.
    if has_running_twin(&cluster).await {
        return Err(cannot_start(dir)
            .because("another copy of this cluster is running on the same ports")
            .next("run 'kraft down' in the other one, or start a new cluster with another --dir"));
    }
    let changes = chosen?;
    for node in &mut cluster.nodes {
        let Node { broker_port, controller_port, host_port, login_port, .. } = node;
        for port in [broker_port, controller_port, host_port, login_port].into_iter().flatten() {
            *port = changes.get(port).copied().unwrap_or(*port);
        }
    }
    write_files(dir, &cluster, &changes)?;
    Ok((cluster, changes))
}

/// Waits until the quorum of a cluster that has moved names no old port. Commands that follow it to its leader would
/// otherwise reach whatever listens there now.
pub async fn await_new_ports(cluster: &Cluster, changes: &PortChanges) {
    let controllers = cluster.controllers();
    let mut present = cluster.nodes.iter().filter_map(|node| node.controller_port);
    if !present.any(|port| changes.values().any(|new| *new == port)) {
        return;
    }
    let is_outdated = |voter: &VoterView| {
        let port = cluster.node(voter.id.0).ok().and_then(|node| node.controller_port);
        port.is_some_and(|port| voter.endpoints.iter().all(|endpoint| endpoint.port != port))
    };
    let deadline = Instant::now() + READY_LIMIT;
    while Instant::now() < deadline {
        let views = quorum::views(&controllers, &cluster.access, PATIENCE).await;
        let mut voters = views.values().flat_map(|view| &view.voters);
        if views.len() == controllers.len() && !voters.any(is_outdated) {
            return;
        }
        tokio::time::sleep(POLL).await;
    }
    // Still true: the cluster is ready, and the controllers go on to report.
    warn("not all controllers have reported their new ports: see 'kraft quorum replicas'");
}

fn choose(cluster: &Cluster, first: u16, ports: &mut Ports) -> Result<PortChanges, Failure> {
    let mut changes = PortChanges::new();
    let brokers = Vec::from_iter(cluster.nodes.iter().filter_map(|node| node.broker_port));
    if first != 0 && !(cluster.begins_at(first) && ports.is_free(first)) {
        let controllers = cluster.nodes.iter().filter_map(|node| node.controller_port);
        let (old, first) = match brokers.is_empty() {
            true => (controllers.collect(), controller_base(first)),
            false => (brokers, first),
        };
        let new = ports.take(first, old.len(), true)?;
        changes.extend(old.into_iter().zip(new));
    }
    let all = || cluster.nodes.iter().flat_map(Node::ports);
    let taken = all().filter(|port| !changes.contains_key(port) && !ports.is_free(*port));
    let taken = Vec::from_iter(taken);
    ports.avoid(all());
    for old in taken {
        changes.extend(ports.take(old, 1, false)?.into_iter().map(|new| (old, new)));
    }
    changes.retain(|old, new| old != new);
    Ok(changes)
}

async fn has_running_twin(cluster: &Cluster) -> bool {
    let has_id = async |address: String| {
        let options = cluster.access.options(vec![address]);
        let client = Client::new(ClientOptions { total_timeout: PATIENCE, ..options });
        let metadata = tokio::time::timeout(PATIENCE, client.refresh(Some(&[]))).await;
        let metadata = metadata.ok().and_then(Result::ok);
        metadata.is_some_and(|metadata| metadata.cluster_id.as_ref() == Some(&cluster.cluster_id))
    };
    let addresses = |port_of: fn(&Node) -> Option<u16>| {
        let ports = cluster.nodes.iter().filter_map(port_of);
        let taken = ports.filter(|port| !Ports::default().is_free(*port));
        Vec::from_iter(taken.map(|port| format!("127.0.0.1:{port}")))
    };
    let controllers = addresses(|node| node.controller_port);
    let (brokers, views) = tokio::join!(
        futures_util::future::join_all(addresses(|node| node.broker_port).into_iter().map(has_id)),
        quorum::views(&controllers, &cluster.access, PATIENCE)
    );
    let mut voters = views.values().flat_map(|view| &view.voters);
    let is_own = |directory| {
        cluster.nodes.iter().any(|node| node.directory_id.parse().ok() == Some(directory))
    };
    brokers.contains(&true) || voters.any(|voter| is_own(voter.directory))
}

/// All new files are written before the first one takes its place, so a full disk changes nothing.
fn write_files(dir: &Path, cluster: &Cluster, changes: &PortChanges) -> Result<(), Failure> {
    let of_nodes = cluster.nodes.iter().map(|node| node.config(dir));
    let mut replacements = Vec::new();
    for file in of_nodes.chain(files_of_clients(dir)?) {
        let replacement = place::edited(&file, |text| with_ports(text, changes));
        replacements.extend(replacement.doing(|| format!("cannot write {}", file.display()))?);
    }
    cluster.save(dir)?;
    let failed = || format!("cannot write the new ports into the files in '{}'", dir.display());
    replacements.into_iter().try_for_each(Replacement::commit).doing(failed)
}

fn with_ports(text: &str, changes: &PortChanges) -> String {
    let changed_address = |address: &str| {
        let (host, port) = address.rsplit_once(':')?;
        let new = changes.get(&port.trim().parse().ok()?)?;
        Some(format!("{host}:{new}"))
    };
    let changed_line = |line: &str| match line.split_once('=') {
        Some((key, value)) if KEYS.contains(&key.trim()) => {
            let addresses = value.split(',').map(|old| changed_address(old).unwrap_or(old.into()));
            format!("{key}={}", Vec::from_iter(addresses).join(","))
        }
        _ => line.to_owned(),
    };
    Vec::from_iter(text.split('\n').map(changed_line)).join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_port_changes_once_and_only_in_addresses_of_the_cluster() {
        let changes = PortChanges::from([(9092, 9093), (9093, 9094)]);
        let text = "listeners=A://h:9092,B://h:19092\nbootstrap.servers=h:9092,h:9093\nx=h:9092\n";
        assert_eq!(
            with_ports(text, &changes),
            "listeners=A://h:9093,B://h:19092\nbootstrap.servers=h:9093,h:9094\nx=h:9092\n"
        );
    }
}
