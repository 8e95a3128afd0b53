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
mod entry;
mod history;
mod ledger;
mod losses;
mod metadata;
mod partitions;
mod patience;
mod quorum;
mod report;
mod settled;
mod snapshot;
mod watermarks;

use kraft_base::ledger::Ledger;
use kraft_model::Offset;
use kraft_storage::Depth;

pub use history::{Decision, history};
use ledger::Unavailable;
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
    let mut patience = Patience::with(local)?;
    let Settled { ledger, snapshot } = await_recovery(local, &mut patience).await?;
    let image = partitions::image(&snapshot).ok();
    ledger::report_gaps(local, &ledger, &snapshot, image.as_ref(), &mut report);
    let ledger = ledger.unwrap_or_default();
    check_metadata(&snapshot, &mut report);
    partitions::check(local, depth, &ledger, &snapshot, &mut patience, &mut report).await?;
    Ok(report)
}

/// The cluster when it has recovered, or when the patience is over.
struct Settled {
    ledger: Result<Ledger, Unavailable>,
    snapshot: ClusterSnapshot,
}

async fn await_recovery(
    local: ClusterRef<'_>,
    patience: &mut Patience<'_>,
) -> Result<Settled, Failure> {
    loop {
        // First: all that it has was acknowledged before the metadata or any log is read.
        let ledger = ledger::read(local);
        let snapshot = snapshot::take_snapshot(local).await?;
        let settled = Settled { ledger, snapshot };
        match settled.reason_to_wait(patience)? {
            Some(why) => patience.wait(&why).await,
            None => return Ok(settled),
        }
    }
}

impl Settled {
    fn reason_to_wait(&self, patience: &Patience<'_>) -> Result<Option<String>, Failure> {
        if patience.is_over() {
            return Ok(None);
        }
        let image = match partitions::image(&self.snapshot) {
            Ok(image) => image,
            Err(why) => return Ok(Some(why)),
        };
        if let Some((node, why)) = self.snapshot.unreadable.first() {
            return Ok(Some(format!("node {node}: {why}")));
        }
        let Ok(ledger) = &self.ledger else { return Ok(None) };
        for broker in ledger::unheard_brokers(ledger, &image) {
            if self.snapshot.running.contains(&broker.0) {
                return Ok(Some(format!("broker {broker} opens its logs")));
            }
        }
        if patience.expects_replicas(&image, ledger)? {
            return Ok(Some("not all replicas are in sync".to_owned()));
        }
        Ok(None)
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
    quorum::check(&snapshot.node_snapshots(), &snapshot.voters(end), &snapshot.known, report);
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
