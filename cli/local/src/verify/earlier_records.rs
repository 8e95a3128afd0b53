//! Begins the ledger of a cluster that has records already, because an older kraft ran it or its ledger was deleted.
//!
//! Nobody knows which of these records were acknowledged. So the ledger owes those that every replica in the ISR and the ELR
//! has: no clean election loses them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_base::ledger::{Entry, Fact, Ledger, Span, Spans, ledger_dir};
use kraft_model::metadata::Image;
use kraft_model::{NodeId, Offset};
use kraft_output::{Context, Failure, warn};
use kraft_storage::{
    Checkpoint, DataView, Depth, METADATA_LOG, PartitionOffsets, StorageError, find_replica,
    read_noted_start,
};

use super::partitions::image;
use super::snapshot::{ClusterRef, dirs, snapshot_at_once};

/// One of a broker's `log.dirs`.
struct LogDirectory {
    broker: NodeId,
    path: PathBuf,
    log_starts: PartitionOffsets,
}

/// Does nothing if the cluster has a ledger, or no records. No node may run.
///
/// If the logs cannot be read, the new ledger is incomplete, and so `--verify` has a gap.
pub async fn begin_ledger(local: ClusterRef<'_>) -> Result<(), Failure> {
    let dir = ledger_dir(local.dir);
    if dir.exists() || !has_logs(local) {
        return Ok(());
    }
    let ledger = read_records(local).await.unwrap_or_else(|why| {
        // Still true: `up` promises that the nodes run, and they may repair what could not be read.
        warn(format!("--verify cannot check the records from before this start: {why}"));
        Ledger { is_incomplete: true, ..Ledger::default() }
    });
    ledger.create(&dir).doing(|| format!("cannot create {}", dir.display()))
}

/// The first start of a cluster may have failed before any node ran.
fn has_logs(local: ClusterRef<'_>) -> bool {
    let configured = local.cluster.brokers().filter_map(|node| dirs(local, node).ok());
    let listings = configured.flat_map(|found| found.log_dirs).flat_map(fs::read_dir);
    listings.flatten().flatten().any(|it| it.path().is_dir() && it.file_name() != METADATA_LOG)
}

async fn read_records(local: ClusterRef<'_>) -> Result<Ledger, String> {
    let snapshot = snapshot_at_once(local).await.map_err(|why| why.reason().to_owned())?;
    let mut directories = Vec::new();
    for node in local.cluster.brokers() {
        for path in dirs(local, node)?.log_dirs {
            let log_starts = Checkpoint::LogStart.read(&path).map_err(|why| why.to_string())?;
            directories.push(LogDirectory { broker: NodeId(node.id), path, log_starts });
        }
    }
    ledger_of(&image(&snapshot)?, &directories).map_err(|why| why.to_string())
}

fn ledger_of(image: &Image, directories: &[LogDirectory]) -> Result<Ledger, StorageError> {
    let mut ledger = Ledger::default();
    for (id, partition) in image.partitions() {
        let Some(topic) = image.topic(id.topic) else { continue };
        let key = (topic.name.to_string(), id.partition);
        // A first segment can have records that were deleted on purpose.
        let (mut logs, mut start) = (BTreeMap::new(), Offset::ZERO);
        for directory in directories {
            if let Some(log) = find_replica(&directory.path, &topic.name, id.topic, id.partition)? {
                let checkpointed = directory.log_starts.get(&key).copied();
                start = start.max(checkpointed.max(read_noted_start(&log)?).unwrap_or_default());
                logs.insert(directory.broker, log);
            }
        }
        let mut of_replicas = Vec::new();
        for replica in partition.isr.iter().chain(partition.elr.iter()) {
            of_replicas.push(match logs.get(replica) {
                Some(log) => records_from(start, log)?,
                None => Spans::default(),
            });
        }
        let common = of_replicas.into_iter().reduce(|common, records| common.within(&records));
        for &span in common.unwrap_or_default().iter() {
            ledger.add(Entry { id, fact: Fact::Acknowledged, span });
        }
    }
    Ok(ledger)
}

/// Reads a log up to its end, or to its first damaged batch.
fn records_from(start: Offset, log: &Path) -> Result<Spans, StorageError> {
    let mut records = Spans::default();
    DataView::open(log, Depth::Checksums)?.visit_below(Offset(i64::MAX), |batch| {
        if !batch.is_hole() && !batch.is_gap() {
            records.add(Span::new(batch.leader_epoch.0, batch.base.max(start)..batch.end()));
        }
    })?;
    Ok(records)
}
