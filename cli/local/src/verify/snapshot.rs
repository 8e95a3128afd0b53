//! The metadata of all nodes: first the running nodes describe the quorum, then all logs are read.
//!
//! In this order no concurrent change looks like a broken invariant. Below a high watermark that was read
//! before, a log only loses records that a snapshot already has. An epoch is stored before its first record.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::quorum;
use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_config::Directories;
use kraft_model::metadata::Image;
use kraft_model::raft::{CommitPoint, SnapshotId, StoredState};
use kraft_model::{Epoch, NodeId, Offset, ReplicaKey};
use kraft_output::Failure;
use kraft_peer::record::decode_batch;
use kraft_storage::{
    METADATA_LOG, MetadataView, StorageError, read_commit_point, read_meta, read_quorum_state,
};

use super::entry::Entries;
use super::settled::committed_end;
use crate::cluster::{Cluster, Node, SupervisorState};
use crate::configuration::directories;

/// How long an election may take.
const TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(100);
/// How long one node may take to respond; a paused one does not.
const NODE_TIMEOUT: Duration = Duration::from_secs(1);
/// How much later than its first record the only voter may store an epoch.
const STORE: Duration = Duration::from_secs(2);

/// A cluster on this machine.
#[derive(Clone, Copy, Debug)]
pub struct ClusterRef<'a> {
    pub dir: &'a Path,
    pub cluster: &'a Cluster,
}

/// The metadata of all nodes.
#[derive(Debug)]
pub(super) struct ClusterSnapshot {
    /// These are the voters of a static quorum, whose log names none.
    controllers: Vec<ReplicaKey>,
    pub nodes: Vec<NodeMetadata>,
    /// Nodes whose directories cannot be read, with the reason.
    pub unreadable: Vec<(i32, String)>,
    pub known: Known,
    /// The nodes whose processes run.
    pub running: Vec<i32>,
}

/// The end of the committed metadata, as far as it is known.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Known {
    /// The leader's high watermark.
    Committed {
        end: Offset,
        epoch: Epoch,
    },
    /// No controller runs. The logs of a majority of the voters agree up to here, so every committed record
    /// is below.
    Settled(Offset),
    Unknown(String),
}

/// One node's metadata.
#[derive(Debug)]
pub(super) struct NodeMetadata {
    pub quorum: NodeSnapshot,
    pub log: MetadataView,
    pub snapshots: Vec<(SnapshotId, Image)>,
}

/// The part that the quorum's invariants need.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeSnapshot {
    pub id: i32,
    pub key: ReplicaKey,
    /// Its view of the quorum before its log was read, if it responded.
    pub view: Option<QuorumView>,
    /// Its stored epoch, leader and vote, before and after its log was read.
    pub states: [StoredState; 2],
    pub entries: Entries,
    /// The end of its newest snapshot.
    pub snapshot: Offset,
    /// Its log was damaged, and it fetches the lost records again.
    pub is_mending: bool,
}

/// The responses of the running nodes, from before any log was read.
struct Answers {
    views: BTreeMap<i32, QuorumView>,
    states: BTreeMap<i32, StoredState>,
    /// The last batch that each node has replayed.
    commit_points: BTreeMap<i32, CommitPoint>,
    known: Option<Known>,
}

/// Asks the running nodes, then reads the directories of all nodes.
pub(super) async fn take_snapshot(local: ClusterRef<'_>) -> Result<ClusterSnapshot, Failure> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let running = running_nodes(local)?;
        let answers = ask(local, &running).await;
        let is_late = Instant::now() > deadline;
        if matches!(answers.known, Some(Known::Unknown(_))) && !is_late {
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        let mut snapshot = read_nodes(local, &running, answers);
        if snapshot.leader_has_committed() {
            return Ok(snapshot);
        }
        if is_late {
            let why = "the quorum's leader has committed nothing in its epoch yet";
            snapshot.known = Known::Unknown(why.to_owned());
            return Ok(snapshot);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// As [`take_snapshot`], but it waits for no leader. Without one it ends where a majority of the logs agrees, and a later
/// leader may still replace the last of these records.
pub(super) async fn snapshot_at_once(local: ClusterRef<'_>) -> Result<ClusterSnapshot, Failure> {
    let running = running_nodes(local)?;
    let mut snapshot = read_nodes(local, &running, ask(local, &running).await);
    if matches!(snapshot.known, Known::Unknown(_)) || !snapshot.leader_has_committed() {
        snapshot.known = settled(&snapshot.nodes, &snapshot.controllers, &BTreeMap::new());
    }
    Ok(snapshot)
}

fn running_nodes(local: ClusterRef<'_>) -> Result<Vec<&Node>, Failure> {
    let state = SupervisorState::load(local.dir)?;
    let runs = |node: &&Node| state.node(node.id).is_some_and(|node| node.running().is_some());
    Ok(local.cluster.nodes.iter().filter(runs).collect())
}

async fn ask(local: ClusterRef<'_>, running: &[&Node]) -> Answers {
    let ports = running.iter().filter_map(|node| node.controller_port.or(node.broker_port));
    let addresses: Vec<String> = ports.map(|port| format!("127.0.0.1:{port}")).collect();
    let views = quorum::views(&addresses, &local.cluster.access, NODE_TIMEOUT).await;
    let mut states = BTreeMap::new();
    let mut commit_points = BTreeMap::new();
    for node in &local.cluster.nodes {
        // `read_node` reports a node whose files cannot be read.
        let Ok(dirs) = dirs(local, node) else { continue };
        let dir = dirs.metadata_log_dir.join(METADATA_LOG);
        states.extend(read_quorum_state(&dir).ok().map(|state| (node.id, state)));
        commit_points.extend(read_commit_point(&dir).ok().flatten().map(|point| (node.id, point)));
    }
    let has_controller = running.iter().any(|node| node.controller_port.is_some());
    let known = has_controller.then(|| {
        let why = "the running controllers know no leader of the quorum";
        committed_by_leader(&views, &states).unwrap_or(Known::Unknown(why.to_owned()))
    });
    Answers { views, states, commit_points, known }
}

fn read_nodes(local: ClusterRef<'_>, running: &[&Node], answers: Answers) -> ClusterSnapshot {
    let running: Vec<i32> = running.iter().map(|node| node.id).collect();
    let mut nodes = Vec::new();
    let mut unreadable = Vec::new();
    for node in &local.cluster.nodes {
        match read_node(local, node, &answers, running.contains(&node.id)) {
            Ok(node) => nodes.push(node),
            Err(why) => unreadable.push((node.id, why)),
        }
    }
    let mut controllers = Vec::new();
    for controller in local.cluster.nodes.iter().filter(|node| node.controller_port.is_some()) {
        let read = nodes.iter().find(|node| node.quorum.id == controller.id);
        let unread =
            ReplicaKey { id: NodeId(controller.id), directory: kraft_model::DirectoryId(0) };
        controllers.push(read.map_or(unread, |node| node.quorum.key));
    }
    let known =
        answers.known.unwrap_or_else(|| settled(&nodes, &controllers, &answers.commit_points));
    ClusterSnapshot { controllers, nodes, unreadable, known, running }
}

/// The leader's high watermark. A deposed leader may respond too. So a leader counts only while no majority of the
/// voters has stored a later epoch: then no later leader has been elected.
fn committed_by_leader(
    views: &BTreeMap<i32, QuorumView>,
    states: &BTreeMap<i32, StoredState>,
) -> Option<Known> {
    let is_latest = |(id, view): &(&i32, &QuorumView)| {
        let is_beyond = |voter: &&VoterView| {
            states.get(&voter.id.0).is_none_or(|state| state.epoch > view.epoch)
        };
        let beyond = view.voters.iter().filter(is_beyond).count();
        view.leader == Some(NodeId(**id)) && beyond * 2 <= view.voters.len()
    };
    let (_, view) = views.iter().filter(is_latest).max_by_key(|(_, view)| view.epoch)?;
    Some(Known::Committed { end: view.high_watermark, epoch: view.epoch })
}

pub(super) fn dirs(local: ClusterRef<'_>, node: &Node) -> Result<Directories, String> {
    directories(&node.config(local.dir)).map_err(|failure| failure.to_string())
}

fn read_node(
    local: ClusterRef<'_>,
    node: &Node,
    answers: &Answers,
    runs: bool,
) -> Result<NodeMetadata, String> {
    let dirs = dirs(local, node)?;
    let text = |error: StorageError| {
        let source = std::error::Error::source(&error).map(|source| format!(": {source}"));
        format!("{error}{}", source.unwrap_or_default())
    };
    let own = dirs.metadata_log_dir;
    let meta = read_meta(&own).map_err(text)?;
    let dir = own.join(METADATA_LOG);
    // `ask` has left out a commit point that cannot be read.
    read_commit_point(&dir).map_err(text)?;
    let log = MetadataView::read(&dir).map_err(text)?;
    let snapshots = snapshots(&log, &dir).map_err(|error| error.to_string())?;
    let entries = Entries::of(&log);
    let last_epoch = entries.all().last().map_or(0, |last| last.epoch);
    let mut state = read_quorum_state(&dir).map_err(text)?;
    let deadline = Instant::now() + STORE;
    while runs && state.epoch.0 < last_epoch && Instant::now() < deadline {
        std::thread::sleep(PAUSE);
        state = read_quorum_state(&dir).map_err(text)?;
    }
    let quorum = NodeSnapshot {
        id: node.id,
        key: ReplicaKey { id: meta.node, directory: meta.directory },
        view: answers.views.get(&node.id).cloned(),
        states: [answers.states.get(&node.id).copied().unwrap_or(state), state],
        entries,
        snapshot: snapshots.last().map_or(Offset::ZERO, |(id, _)| id.end),
        is_mending: log.is_mending,
    };
    Ok(NodeMetadata { quorum, log, snapshots })
}

/// The images of the snapshots, oldest first, without the one that formatting wrote. A node may delete one
/// before it is read.
fn snapshots(log: &MetadataView, dir: &Path) -> Result<Vec<(SnapshotId, Image)>, String> {
    if !dir.exists() {
        return Ok(Vec::new());
    }
    let snapshots = log.snapshots();
    let ids = snapshots.list().map_err(|error| error.to_string())?;
    let mut images = Vec::new();
    for id in ids.into_iter().filter(|id| *id != SnapshotId::default()) {
        let mut reader = match snapshots.open(id) {
            Err(_) if !snapshots.path(id).exists() => continue,
            reader => reader.map_err(|error| error.to_string())?,
        };
        let mut records = Vec::new();
        while let Some(batch) = reader.next_batch().map_err(|error| error.to_string())? {
            records.extend(decode_batch(&batch).map_err(|error| error.to_string())?);
        }
        let image = Image::load(id.end, &records);
        images.push((id, image.map_err(|error| format!("the snapshot at {}: {error}", id.end))?));
    }
    Ok(images)
}

impl ClusterSnapshot {
    /// Whether the leader has committed a record of its own epoch. Until then its high watermark may be behind
    /// that of the leader before it (Q7).
    fn leader_has_committed(&self) -> bool {
        let Known::Committed { end, epoch } = self.known else { return true };
        let last = Offset(end.0 - 1);
        let in_log = |node: &NodeMetadata| node.quorum.entries.at(last).map(|entry| entry.epoch);
        let in_snapshot = |node: &NodeMetadata| {
            let placed = node.snapshots.iter().find(|(id, _)| id.end == end);
            placed.map(|(id, _)| id.epoch.0)
        };
        self.nodes.iter().any(|node| in_log(node).or(in_snapshot(node)) == Some(epoch.0))
    }

    pub(super) fn node_snapshots(&self) -> Vec<&NodeSnapshot> {
        self.nodes.iter().map(|node| &node.quorum).collect()
    }

    /// The voters at `end`, by the most up-to-date log.
    pub(super) fn voters(&self, end: Offset) -> Vec<ReplicaKey> {
        voters(&self.nodes, &self.controllers, end)
    }
}

fn voters(nodes: &[NodeMetadata], controllers: &[ReplicaKey], end: Offset) -> Vec<ReplicaKey> {
    let latest = nodes.iter().max_by_key(|node| rank(&node.quorum.entries));
    latest.and_then(|node| node.log.voters_below(end)).unwrap_or_else(|| controllers.to_vec())
}

/// As voters compare logs: the last epoch, then the end.
fn rank(entries: &Entries) -> (i32, Offset) {
    (entries.all().last().map_or(0, |last| last.epoch), entries.end())
}

fn settled(
    nodes: &[NodeMetadata],
    controllers: &[ReplicaKey],
    commit_points: &BTreeMap<i32, CommitPoint>,
) -> Known {
    let voters = voters(nodes, controllers, Offset(i64::MAX));
    let logs = nodes.iter().map(|node| (node.quorum.key, &node.quorum.entries));
    let of_voters: Vec<&Entries> =
        logs.filter(|(key, _)| voters.contains(key)).map(|(_, entries)| entries).collect();
    committed_end(&of_voters, voters.len(), commit_points)
        .map_or_else(Known::Unknown, Known::Settled)
}

#[cfg(test)]
mod tests {
    use kraft_model::DirectoryId;

    use super::super::entry::tests::log;
    use super::*;

    fn view(leader: i32, epoch: i32, high_watermark: i64) -> QuorumView {
        let voter = |id| VoterView {
            id: NodeId(id),
            directory: DirectoryId(id as u128),
            end: Offset(-1),
            last_fetch_ms: -1,
            last_caught_up_ms: -1,
            controller: true,
            endpoints: Vec::new(),
        };
        QuorumView {
            leader: Some(NodeId(leader)),
            epoch: Epoch(epoch),
            high_watermark: Offset(high_watermark),
            voters: (1..=3).map(voter).collect(),
            observers: Vec::new(),
        }
    }

    fn stored(epochs: &[(i32, i32)]) -> BTreeMap<i32, StoredState> {
        let state = |epoch| StoredState { epoch: Epoch(epoch), ..StoredState::default() };
        epochs.iter().map(|&(id, epoch)| (id, state(epoch))).collect()
    }

    #[test]
    fn a_leader_that_may_have_been_deposed_does_not_count() {
        let views = BTreeMap::from([(1, view(1, 4, 10)), (2, view(1, 4, 9))]);
        let answers = |states: &[(i32, i32)]| committed_by_leader(&views, &stored(states));
        let known = Some(Known::Committed { end: Offset(10), epoch: Epoch(4) });
        assert_eq!(answers(&[(1, 4), (2, 4), (3, 4)]), known);
        assert_eq!(answers(&[(1, 4), (2, 4), (3, 5)]), known, "one candidate lost");
        assert_eq!(answers(&[(1, 4), (2, 4)]), known, "one cannot be read");
        assert_eq!(answers(&[(1, 4), (2, 5), (3, 5)]), None);
        assert_eq!(answers(&[(1, 4), (3, 5)]), None);
        let others = BTreeMap::from([(2, view(1, 4, 9))]);
        let states = stored(&[(1, 4), (2, 4), (3, 4)]);
        assert_eq!(committed_by_leader(&others, &states), None, "the leader itself must respond");
    }

    #[test]
    fn a_leader_knows_the_committed_end_once_it_has_committed_a_record() {
        let nowhere = Path::new("no such directory");
        let node = |entries, snapshots| NodeMetadata {
            quorum: NodeSnapshot { entries, ..NodeSnapshot::default() },
            log: MetadataView::read(nowhere).expect("it is empty"),
            snapshots,
        };
        let begun = |end, epoch, node| {
            let known = Known::Committed { end: Offset(end), epoch: Epoch(epoch) };
            let unreadable = Vec::new();
            let running = Vec::new();
            ClusterSnapshot {
                controllers: Vec::new(),
                nodes: vec![node],
                unreadable,
                known,
                running,
            }
            .leader_has_committed()
        };
        let entries = || log(0, &[(1, 1), (1, 2), (2, 3)]);
        assert!(begun(3, 2, node(entries(), Vec::new())));
        assert!(!begun(2, 2, node(entries(), Vec::new())), "its own record is not committed yet");
        assert!(!begun(4, 2, node(entries(), Vec::new())), "no log has that record");
        let placed = SnapshotId { end: Offset(3), epoch: Epoch(2) };
        assert!(begun(3, 2, node(log(3, &[]), vec![(placed, Image::default())])));
    }
}
