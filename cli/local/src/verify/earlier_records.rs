//! Begins the ledger of a cluster that has records already: an older kraft ran it, its ledger was deleted, or its containers
//! have volumes.
//!
//! Nobody knows which of these records were acknowledged. The ledger owes those that no clean election loses: the committed
//! ones, below a checkpointed high watermark, and those that every log has. If the logs have others, it is incomplete.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

use kraft_base::ledger::{Entry, Fact, Ledger, Span, Spans, ledger_dir};
use kraft_model::{Offset, TopicPartition};
use kraft_output::{Context, Failure, notice, warn};
use kraft_storage::{
    Checkpoint, DataView, Depth, METADATA_LOG, PartitionOffsets, StorageError, depends_on_journal,
    read_high_watermarks, read_noted_start, read_topic,
};

use super::snapshot::{ClusterRef, dirs};
use crate::cluster::ledger_marks::{LedgerState, is_kept, mark_as_kept, volume_mark};

/// What the brokers' logs had before the first start with this ledger.
#[derive(Default)]
pub struct EarlierRecords {
    partitions: BTreeMap<TopicPartition, Vec<Replica>>,
    /// The highest of all checkpoints, which may outlive a log.
    high_watermarks: PartitionOffsets,
    /// The ends of the longest logs.
    log_ends: PartitionOffsets,
    /// Why some records could not be read.
    unread: Option<String>,
}

/// One replica's log.
#[derive(Default)]
struct Replica {
    /// A first segment can have records below this, which were deleted on purpose.
    start: Offset,
    /// It can be older than the last acknowledgements, if the broker was killed.
    high_watermark: Offset,
    records: Spans,
    /// Also the gaps of compaction, and the holes that a repair fills from other replicas (D9).
    batches: Spans,
}

/// Does nothing if the cluster has a ledger of its last run. No node may run.
///
/// # Errors
/// If an outdated ledger cannot be deleted. It would look current after this start.
pub fn begin_ledger(local: ClusterRef<'_>) -> Result<(), Failure> {
    let dir = ledger_dir(local.dir);
    match LedgerState::of(local.dir) {
        LedgerState::Current => return Ok(()),
        LedgerState::Missing => {}
        LedgerState::Outdated => {
            notice("an older kraft has run this cluster, so --verify begins a new ledger");
            fs::remove_dir_all(&dir).doing(|| format!("cannot delete {}", dir.display()))?;
        }
    }
    let mut earlier = EarlierRecords::default();
    for node in local.cluster.brokers() {
        match dirs(local, node) {
            Ok(dirs) => dirs.log_dirs.iter().for_each(|log_dir| earlier.read(log_dir)),
            Err(why) => earlier.unread = Some(why),
        }
    }
    let ledger = earlier.ledger();
    if ledger.is_incomplete {
        let why = earlier.unread.as_deref().unwrap_or("some logs lack their last records");
        let remedy = how_to_begin(local);
        // Still true: `up` promises that the nodes run, and `--verify` has a gap.
        warn(format!("--verify cannot check all records from before this start: {why}; {remedy}"));
    }
    if let Err(error) = ledger.create(&dir).and_then(|()| mark_as_kept(local.dir)) {
        // Still true: the nodes run without a ledger, and `--verify` has a gap.
        warn(format!("--verify cannot check records: cannot create {}: {error}", dir.display()));
    }
    Ok(())
}

pub(super) fn how_to_begin(local: ClusterRef<'_>) -> String {
    if local.cluster.in_containers {
        "'kraft compose down' and 'kraft compose up' begin a new ledger, and keep only the records in volumes".to_owned()
    } else {
        let dir = ledger_dir(local.dir);
        format!(
            "to begin a new ledger, run 'kraft down', delete {}, and run 'kraft up'",
            dir.display()
        )
    }
}

impl EarlierRecords {
    /// Adds the logs in the volume of a broker that is about to start, unless the cluster's ledger has them already.
    /// Other brokers may be running.
    ///
    /// # Errors
    /// If the ledger cannot be written.
    pub fn add_volume(&mut self, cluster: &Path, broker: i32, log_dir: &Path) -> io::Result<()> {
        let mark = volume_mark(cluster, broker);
        if mark.exists() || !is_kept(cluster) {
            return Ok(());
        }
        self.read(log_dir);
        if !self.high_watermarks.is_empty() || !self.partitions.is_empty() || self.unread.is_some()
        {
            self.ledger().write_as_beginning(&ledger_dir(cluster))?;
        }
        File::create(mark).map(drop)
    }

    fn read(&mut self, log_dir: &Path) {
        if let Err(why) = self.read_logs(log_dir) {
            self.unread = Some(format!("{}: {why}", log_dir.display()));
        }
    }

    fn read_logs(&mut self, log_dir: &Path) -> Result<(), Box<dyn std::error::Error>> {
        let entries = match log_dir.read_dir() {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            entries => entries?,
        };
        if depends_on_journal(log_dir)? {
            let why = "after a power failure its last records may be only in the journal";
            self.unread = Some(format!("{}: {why}", log_dir.display()));
        }
        let starts = Checkpoint::LogStart.read(log_dir)?;
        let high_watermarks = read_high_watermarks(log_dir)?;
        for (key, &offset) in &high_watermarks {
            raise(&mut self.high_watermarks, key, offset);
        }
        for entry in entries {
            let log = entry?.path();
            let Some(key @ (_, partition)) = &partition_of(&log) else { continue };
            let Some(topic) = read_topic(&log)? else {
                self.unread = Some(format!("{} has no topic id", log.display()));
                continue;
            };
            let replica = Replica {
                start: starts.get(key).copied().max(read_noted_start(&log)?).unwrap_or_default(),
                high_watermark: high_watermarks.get(key).copied().unwrap_or_default(),
                ..self.read_batches(&log)?
            };
            let end = replica.batches.iter().map(|span| span.to).fold(replica.start, Offset::max);
            raise(&mut self.log_ends, key, end);
            let id = TopicPartition { topic, partition: *partition };
            self.partitions.entry(id).or_default().push(replica);
        }
        Ok(())
    }

    fn read_batches(&mut self, log: &Path) -> Result<Replica, StorageError> {
        let (mut view, mut replica) = (DataView::open(log, Depth::Headers)?, Replica::default());
        view.visit_below(Offset(i64::MAX), |batch| {
            let span = Span::new(batch.leader_epoch.0, batch.base..batch.end());
            replica.batches.add(span);
            if !batch.is_hole() && !batch.is_gap() {
                replica.records.add(span);
            }
        })?;
        if let Some(stop) = view.stop().filter(|stop| stop.is_damage) {
            self.unread = Some(stop.to_string());
        }
        Ok(replica)
    }

    fn ledger(&self) -> Ledger {
        let is_missing = |(key, committed): (_, &Offset)| {
            self.log_ends.get(key).copied().unwrap_or_default() < *committed
        };
        let is_incomplete = self.unread.is_some() || self.high_watermarks.iter().any(is_missing);
        let mut ledger = Ledger { is_incomplete, ..Ledger::default() };
        for (&id, replicas) in &self.partitions {
            let Records { owed, undecided } = Records::of(replicas);
            ledger.is_incomplete |= !undecided.is_empty();
            owed.iter().for_each(|&span| ledger.add(Entry { id, fact: Fact::Acknowledged, span }));
        }
        ledger
    }
}

fn raise(offsets: &mut PartitionOffsets, key: &(String, i32), to: Offset) {
    let known = offsets.entry(key.clone()).or_default();
    *known = to.max(*known);
}

/// The topic's name and the partition, if this is the directory of a partition's log.
fn partition_of(log: &Path) -> Option<(String, i32)> {
    let name = log.file_name()?.to_str().filter(|name| *name != METADATA_LOG && log.is_dir())?;
    let (topic, partition) = name.rsplit_once('-')?;
    Some((topic.to_owned(), partition.parse().ok()?))
}

/// The records in the logs of one partition, without those that committed records have replaced.
#[derive(PartialEq, Eq, Debug)]
struct Records {
    owed: Spans,
    /// These may have been acknowledged since the last checkpoint, or the next leader may rightly truncate them.
    undecided: Spans,
}

impl Records {
    fn of(replicas: &[Replica]) -> Records {
        let committed: Spans = replicas.iter().flat_map(Replica::committed).collect();
        let start = replicas.iter().map(|replica| replica.start).max().unwrap_or_default();
        let end = committed.iter().map(|span| span.to).fold(start, Offset::max);
        let all = || replicas.iter().flat_map(|replica| replica.records.iter());
        let from = |first: Offset| -> Spans {
            all().map(|span| Span::new(span.epoch, span.from.max(first)..span.to)).collect()
        };
        let in_every_log = replicas.iter().fold(from(end), |it, log| it.within(&log.batches));
        let mut owed = from(start).within(&committed);
        owed.extend(in_every_log.iter().copied());
        Records { owed, undecided: from(end).without(&in_every_log) }
    }
}

impl Replica {
    fn committed(&self) -> impl Iterator<Item = Span> {
        self.batches.iter().map(|span| Span { to: span.to.min(self.high_watermark), ..*span })
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn spans(epoch: i32, offsets: Range<i64>) -> Spans {
        Spans::from_iter([Span::new(epoch, Offset(offsets.start)..Offset(offsets.end))])
    }

    fn log(high_watermark: i64, end: i64) -> Replica {
        let (records, batches) = (spans(0, 0..end), spans(0, 0..end));
        Replica { start: Offset::ZERO, high_watermark: Offset(high_watermark), records, batches }
    }

    fn decided(owed: Spans) -> Records {
        Records { owed, undecided: Spans::default() }
    }

    #[test]
    fn committed_records_are_owed_although_a_replica_lacks_them() {
        assert_eq!(Records::of(&[log(30, 30), log(5, 10)]), decided(spans(0, 0..30)));
    }

    #[test]
    fn records_above_the_checkpoints_are_owed_only_if_every_log_has_them() {
        let expected = Records { owed: spans(0, 0..20), undecided: spans(0, 20..30) };
        assert_eq!(Records::of(&[log(10, 30), log(10, 20)]), expected);
    }

    #[test]
    fn records_that_committed_ones_have_replaced_are_not_owed() {
        let mut leader = log(30, 10);
        leader.records.add(Span::new(1, Offset(10)..Offset(30)));
        leader.batches = leader.records.clone();
        let expected = decided(leader.records.clone());
        assert_eq!(Records::of(&[leader, log(10, 20)]), expected);
    }

    #[test]
    fn the_records_of_a_hole_are_owed_only_if_another_replica_has_them() {
        let holed = Replica { records: spans(0, 0..5), ..log(20, 20) };
        assert_eq!(Records::of(&[holed, log(0, 10)]), decided(spans(0, 0..10)));
    }

    #[test]
    fn records_that_one_replica_has_deleted_are_not_owed() {
        let leader = Replica { start: Offset(12), ..log(30, 30) };
        assert_eq!(Records::of(&[leader, log(20, 20)]), decided(spans(0, 12..30)));
    }
}
