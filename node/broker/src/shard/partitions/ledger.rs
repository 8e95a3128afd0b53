//! The ledger of a local cluster at a broker's start and stop.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_base::ledger::{self, Continuity, Doubt, Ledger, LogAtStart, Spans};
use kraft_model::log::Log;
use kraft_model::{EpochEnd, NodeId, TopicPartition};
use kraft_storage::{DirectoryState, FoundLog, Opened, has_lost_nothing};

use crate::shard::core::by_epoch;

/// For each log, the records from before this start that the ledger waits to hear of from a leader.
pub(super) type Unsettled = BTreeMap<TopicPartition, Spans>;

/// A broker that is about to use the ledger. Its methods wait for the disk.
pub(super) struct LedgerStart {
    pub dir: PathBuf,
    pub me: NodeId,
    pub directories: Vec<DirectoryState>,
    pub flushes_before_ack: bool,
}

impl LedgerStart {
    pub(super) fn run(&self, opened: &mut Opened) -> Unsettled {
        // A process that was killed has left entries without a sync.
        sync(&self.dir, self.me);
        let continuity = Continuity::of(&self.dir, self.me);
        if continuity != Continuity::Unbroken {
            let doubt = self.doubt(continuity, opened);
            ledger::note_start(&self.dir, self.me, &logs_at_start(opened), doubt);
        }
        // `--verify` reports files that cannot be read.
        let own = ledger::read_found(&self.dir, self.me).unwrap_or_default();
        let has_lost_cache = self.has_lost_cache();
        let mut all = Ledger::default();
        if has_lost_cache || !own.accounts.is_empty() {
            all = Ledger::read(&self.dir).unwrap_or_default();
        }
        if has_lost_cache {
            expect_acknowledged(&all, &mut opened.logs);
        }
        let mut unsettled = Unsettled::new();
        for (id, _) in &opened.logs {
            let records = match (own.accounts.get(id), all.accounts.get(id)) {
                (Some(own), Some(all)) => all.unsettled(&own.found),
                _ => Spans::default(),
            };
            // The leader of an empty log rules out the records of the others.
            if !records.is_empty() || continuity != Continuity::Unbroken {
                unsettled.insert(*id, records);
            }
        }
        unsettled
    }

    fn has_lost_cache(&self) -> bool {
        self.directories.iter().any(|directory| !directory.is_intact)
    }

    fn doubt(&self, continuity: Continuity, opened: &Opened) -> Option<Doubt> {
        let was_clean = self.directories.iter().all(|directory| directory.was_clean);
        match continuity {
            Continuity::Unbroken => None,
            Continuity::New if opened.is_damaged => Some(Doubt::DamagedLogs),
            // A new directory does not count as intact either.
            Continuity::New if opened.logs.is_empty() => None,
            Continuity::New if self.has_lost_cache() && !self.flushes_before_ack => {
                Some(Doubt::UnflushedLogs)
            }
            Continuity::New => None,
            // An orderly stop has synced the broker's entries.
            Continuity::Interrupted if was_clean => None,
            Continuity::Interrupted if !self.flushes_before_ack => Some(Doubt::UnflushedLogs),
            Continuity::Interrupted if opened.is_damaged || self.has_other_disk() => {
                Some(Doubt::DamagedLogs)
            }
            Continuity::Interrupted => None,
        }
    }

    /// Whether a directory is not known to have what the last process has acknowledged, as after its replacement.
    fn has_other_disk(&self) -> bool {
        self.directories.iter().any(|directory| !has_lost_nothing(&directory.path).unwrap_or(false))
    }
}

/// Waits for the disk.
pub(super) fn sync(dir: &Path, me: NodeId) {
    if let Err(error) = ledger::sync_entries(dir, me) {
        tracing::warn!(%error, dir = %dir.display(), "the ledger of --verify cannot be synced");
    }
}

fn logs_at_start(opened: &Opened) -> Vec<LogAtStart> {
    let complete: BTreeSet<&TopicPartition> = opened.complete.iter().collect();
    let mut logs = Vec::new();
    for (id, FoundLog { log, .. }) in &opened.logs {
        logs.push(LogAtStart {
            id: *id,
            records: by_epoch(log, log.start()..log.end()),
            start: if complete.contains(id) { Some(log.start()) } else { None },
            last_epoch: log.last_epoch(),
        });
    }
    logs
}

/// The ledger also knows the records that were committed after the last checkpoint.
fn expect_acknowledged(ledger: &Ledger, logs: &mut [(TopicPartition, FoundLog)]) {
    for (id, log) in logs {
        if let Some(last) = ledger.owed(*id).iter().filter(|span| span.is_certain()).last() {
            log.expect(EpochEnd { epoch: last.epoch, end: last.to });
        }
    }
}
