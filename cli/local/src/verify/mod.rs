//! `kraft status --verify`: checks the logs of a local cluster by the invariants of the models
//! (`model/src/invariant`), whether the nodes run or not.
//!
//! ```text
//!   running nodes   ──▶ snapshot: their views, ─┐
//!   all directories ──▶ then their logs         ├─▶ quorum      compares logs and votes
//!                              │                └─▶ metadata    replays the committed records
//!                              └─▶ image ──▶ partitions ──▶ data   compares replicas
//! ```
//!
//! It locks nothing and writes nothing. It reads in an order in which no concurrent change looks like a broken
//! invariant. Read on: `snapshot`, then `partitions`.

mod broker_dirs;
mod data;
mod entry;
mod first_names;
mod history;
mod metadata;
mod partitions;
mod quorum;
mod report;
mod snapshot;
mod watermarks;

use kraft_model::Offset;
use kraft_storage::Depth;

pub use first_names::with_first_names;
pub use history::{Decision, history};
pub use report::Report;
pub use snapshot::ClusterRef;
use snapshot::{ClusterSnapshot, Known};

use kraft_output::Failure;

/// Every batch of a log follows the one before it, and its records match its header.
const WHOLE: &str = "logs are undamaged";

/// Reads the cluster's logs and checks them.
pub async fn verify(local: ClusterRef<'_>, depth: Depth) -> Result<Report, Failure> {
    let mut report = Report::about(&[
        ("quorum", quorum::rows()),
        ("metadata", metadata::rows()),
        ("data", data::rows()),
        ("storage", vec![(WHOLE, "batches")]),
    ]);
    let snapshot = snapshot::take_snapshot(local).await?;
    check_metadata(&snapshot, &mut report);
    partitions::check(local, depth, &snapshot, &mut report).await?;
    Ok(report)
}

fn check_metadata(snapshot: &ClusterSnapshot, report: &mut Report) {
    for (node, why) in &snapshot.unreadable {
        report.cannot_check(format!("node {node}"), why.clone());
    }
    for node in &snapshot.nodes {
        let damage = node.log.damage.as_ref();
        let violation = damage.map(|stop| format!("node {}, its metadata: {stop}", node.quorum.id));
        report.check(WHOLE, node.log.batches.len() as u64, violation);
    }
    let (end, why_not_committed) = match &snapshot.known {
        Known::Committed { end, .. } => {
            report.high_watermark = Some(end.0);
            (*end, None)
        }
        Known::Settled(end) => {
            (*end, Some("no controller is running, so the high watermark is unknown"))
        }
        Known::Unknown(why) => (Offset::ZERO, Some(&why[..])),
    };
    if let Some(why) = why_not_committed {
        report.cannot_check("the committed metadata", why);
    }
    let (node_snapshots, voters) = (snapshot.node_snapshots(), snapshot.voters(end));
    quorum::check(&node_snapshots, &voters, &snapshot.known, report);
    if end == Offset::ZERO {
        return;
    }
    let Some(prefix) = metadata::Prefix::committed(snapshot, end) else { return };
    let placed = snapshot
        .nodes
        .iter()
        .flat_map(|node| node.snapshots.iter().map(|(_, image)| (node.quorum.id, image)));
    metadata::check(prefix, &placed.collect::<Vec<_>>(), report);
}
