//! Begins the ledger of a cluster that has records already, because an older kraft ran it or its ledger was deleted.
//!
//! Nobody knows which of these records were acknowledged. So the ledger owes those that every replica in the ISR and the ELR
//! has: no clean election loses them. A replica whose log is damaged or gone counts as having what the others have.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use kraft_base::ledger::{Entry, Fact, Ledger, Span, Spans, ledger_dir};
use kraft_model::metadata::{Image, Partition};
use kraft_model::{NodeId, Offset};
use kraft_output::warn;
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

/// What could be read of one replica's log.
#[derive(Default)]
struct Reading {
    records: Spans,
    /// The replica has had these, and a repair fetches them from the others (D9).
    holes: Spans,
    /// A damaged batch hides the rest of the log.
    is_partial: bool,
}

/// Does nothing if the cluster has a ledger. No node may run.
///
/// If the logs cannot be read, or the ledger cannot be written, `--verify` has a gap.
pub async fn begin_ledger(local: ClusterRef<'_>) {
    let dir = ledger_dir(local.dir);
    if dir.exists() {
        return;
    }
    let read = if may_have_logs(local) { read_records(local).await } else { Ok(Ledger::default()) };
    let ledger = read.unwrap_or_else(|why| {
        // Still true: `up` promises that the nodes run, and they may repair what could not be read.
        warn(format!("--verify cannot check the records from before this start: {why}"));
        Ledger { is_incomplete: true, ..Ledger::default() }
    });
    if let Err(error) = ledger.create(&dir) {
        // Still true: the nodes run without a ledger.
        warn(format!("--verify cannot check records: cannot create {}: {error}", dir.display()));
    }
}

/// The first start of a cluster may have failed before any node ran.
fn may_have_logs(local: ClusterRef<'_>) -> bool {
    let is_log = |entry: DirEntry| entry.path().is_dir() && entry.file_name() != METADATA_LOG;
    let may_have_logs = |path: &PathBuf| match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| entry.map_or(true, is_log)),
        Err(error) => error.kind() != ErrorKind::NotFound,
    };
    let mut configured = local.cluster.brokers().map(|node| dirs(local, node));
    configured.any(|found| found.map_or(true, |found| found.log_dirs.iter().any(may_have_logs)))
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
        let found = candidates(partition).filter_map(|replica| logs.get(replica));
        let readings = found.map(|log| read_from(start, log));
        let readings: Vec<Reading> = readings.collect::<Result<_, _>>()?;
        ledger.is_incomplete |= !logs.is_empty() && readings.iter().all(|it| it.is_partial);
        for &span in owed(&readings).iter() {
            ledger.add(Entry { id, fact: Fact::Acknowledged, span });
        }
    }
    Ok(ledger)
}

/// D2: without an eligible replica, a log is elected that is at least as long as the last leader's.
fn candidates(partition: &Partition) -> impl Iterator<Item = &NodeId> {
    let is_without_eligible = partition.isr.is_empty() && partition.elr.is_empty();
    let others = if is_without_eligible { &partition.last_known_elr } else { &partition.elr };
    partition.isr.iter().chain(others.iter())
}

/// The records that one of these replicas has, without those that another one has never got.
fn owed(readings: &[Reading]) -> Spans {
    let mut owed: Spans = readings.iter().flat_map(|it| it.records.iter().copied()).collect();
    for whole in readings.iter().filter(|it| !it.is_partial) {
        owed = owed.within(&whole.records.iter().chain(whole.holes.iter()).copied().collect());
    }
    owed
}

/// Reads a log up to its end, or to its first damaged batch.
fn read_from(start: Offset, log: &Path) -> Result<Reading, StorageError> {
    let (mut view, mut reading) = (DataView::open(log, Depth::Checksums)?, Reading::default());
    view.visit_below(Offset(i64::MAX), |batch| {
        let span = Span::new(batch.leader_epoch.0, batch.base.max(start)..batch.end());
        if batch.is_hole() {
            reading.holes.add(span);
        } else if !batch.is_gap() {
            reading.records.add(span);
        }
    })?;
    reading.is_partial = view.stop().is_some_and(|stop| stop.is_damage);
    Ok(reading)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spans(from: i64, to: i64) -> Spans {
        Spans::from_iter([Span::new(0, Offset(from)..Offset(to))])
    }

    fn up_to(end: i64) -> Reading {
        Reading { records: spans(0, end), ..Reading::default() }
    }

    #[test]
    fn records_that_a_replica_has_never_got_are_not_owed() {
        assert_eq!(owed(&[up_to(30), up_to(20)]), spans(0, 20));
    }

    #[test]
    fn records_that_damage_has_taken_from_one_replica_are_owed() {
        let partial = Reading { is_partial: true, ..up_to(10) };
        let holed = Reading { holes: spans(5, 20), ..up_to(5) };
        assert_eq!(owed(&[partial, holed, up_to(30)]), spans(0, 20));
    }
}
