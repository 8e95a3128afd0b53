//! `--verify`: checks that the logs of a local cluster have what its brokers have acknowledged, and meet the invariants of
//! the models (`model/src/invariant`), whether the nodes run or not.
//!
//! ```text
//!   running nodes   ──▶ snapshot: their views, ─┐
//!   all directories ──▶ then their logs         ├─▶ quorum      compares logs and votes
//!                              │                └─▶ metadata    replays the committed records
//!                              └─▶ image ──▶ partitions ─┬─▶ data           compares replicas
//!   the brokers' ledger ───────────────────▶             └─▶ acknowledged   looks for the ledger's records
//! ```
//!
//! The check locks nothing and writes nothing. It reads in an order in which no concurrent change looks like a broken
//! invariant. Read on: `snapshot`, then `partitions`.

mod acknowledged;
mod broker_dirs;
mod data;
mod earlier_records;
mod entry;
mod history;
mod losses;
mod metadata;
mod partitions;
mod patience;
mod quorum;
mod report;
mod settled;
mod snapshot;
mod watermarks;

use std::collections::BTreeSet;

use kraft_base::ledger::{Ledger, ledger_dir};
use kraft_model::Offset;
use kraft_storage::Depth;

use crate::cluster::ledger_marks::{LedgerState, is_kept, volume_mark};
use earlier_records::how_to_begin;
pub use earlier_records::{EarlierRecords, begin_ledger};
pub use history::{Decision, history};
pub use losses::Loss;
use patience::Patience;
pub use report::{ALLOW_LOSS, Report};
pub use snapshot::ClusterRef;
use snapshot::{ClusterSnapshot, Known};

use kraft_output::Failure;

/// Every batch of a log follows the one before it, and its records match its header.
const WHOLE: &str = "logs are undamaged";

/// Reads the cluster's logs and checks them. It waits for nodes and partitions that recover from a fault.
pub async fn verify(local: ClusterRef<'_>, depth: Depth) -> Result<Report, Failure> {
    let mut report = Report::about(&[
        ("quorum", quorum::rows()),
        ("metadata", metadata::rows()),
        ("data", data::rows()),
        ("data", vec![(report::KEPT, "records")]),
        ("storage", vec![(WHOLE, "batches")]),
    ]);
    // First: all that it has was acknowledged before any log is read.
    let ledger = read_ledger(local, &mut report);
    let mut patience = Patience::with(local)?;
    let snapshot = settled_snapshot(local, &ledger, &mut patience).await?;
    if local.cluster.in_containers && is_kept(local.dir) {
        check_volumes(local, &snapshot, &mut report);
    }
    check_metadata(&snapshot, &mut report);
    partitions::check(local, depth, &ledger, &snapshot, &mut patience, &mut report).await?;
    Ok(report)
}

fn read_ledger(local: ClusterRef<'_>, report: &mut Report) -> Ledger {
    let dir = ledger_dir(local.dir);
    let mut ledger = Ledger::default();
    let why = match LedgerState::of(local.dir) {
        LedgerState::Missing => {
            "does not exist, or is empty: an older kraft ran this cluster, or it was deleted"
                .to_owned()
        }
        LedgerState::Outdated => {
            "is out of date, because an older kraft has run this cluster since".to_owned()
        }
        LedgerState::Current => match Ledger::read(&dir) {
            Err(error) => format!("cannot be read: {error}"),
            Ok(read) => {
                (ledger, report.acknowledged.records) = (read, Some(0));
                if !ledger.is_incomplete {
                    return ledger;
                }
                "is damaged, or began with logs that could not be read or that lacked their last records, or a broker could not write to it, or a power failure may have taken its last entries together with their records".to_owned()
            }
        },
    };
    report
        .cannot_check(report::LEDGER, format!("{} {why}; {}", dir.display(), how_to_begin(local)));
    ledger
}

/// A ledger learns the earlier records of a volume only when its broker starts.
fn check_volumes(local: ClusterRef<'_>, snapshot: &ClusterSnapshot, report: &mut Report) {
    // The check of the partitions reports an image that cannot be read.
    let Ok(image) = partitions::image(snapshot) else { return };
    let replicas = image.partitions().flat_map(|(_, partition)| partition.replicas.iter());
    for broker in BTreeSet::from_iter(replicas) {
        if !volume_mark(local.dir, broker.0).exists() {
            let why = format!(
                "broker {broker} has not started, and its volume may have earlier ones; start its container"
            );
            report.cannot_check(report::LEDGER, why);
        }
    }
}

async fn settled_snapshot(
    local: ClusterRef<'_>,
    ledger: &Ledger,
    patience: &mut Patience<'_>,
) -> Result<ClusterSnapshot, Failure> {
    loop {
        let snapshot = snapshot::take_snapshot(local).await?;
        let why = match (partitions::image(&snapshot), snapshot.unreadable.first()) {
            _ if patience.is_over() => return Ok(snapshot),
            (Err(why), _) => why,
            (_, Some((node, why))) => format!("node {node}: {why}"),
            (Ok(image), None) if patience.expects_replicas(&image, ledger)? => {
                "not all replicas are in sync".to_owned()
            }
            (Ok(_), None) => return Ok(snapshot),
        };
        patience.wait(&why).await;
    }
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
    let end = match &snapshot.known {
        Known::Committed { end, .. } => {
            report.high_watermark = Some(end.0);
            *end
        }
        Known::Settled(end) => *end,
        Known::Unknown(why) => {
            report.cannot_check("the committed metadata", why);
            Offset::ZERO
        }
    };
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
