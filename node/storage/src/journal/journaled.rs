//! How much of a log the journal of its directory makes durable.
//!
//! ```text
//!   ──── synced in the segments ────┤ a gap ├──── in the journal ────┤ the log's end
//! ```
//!
//! The journal helps only if there is no gap. A large batch leaves one, because it is not written twice. So does a
//! truncation, because a replay only appends. The log then syncs its segments, and goes on with the journal afterwards.

use std::ops::Range;
use std::sync::Arc;

use kraft_model::{Offset, TopicPartition};

use super::{Commit, Entry, Journal, Outcome, Pin};
use crate::error::StorageError;

/// Whether the journal has all records of a log that its segments may lack on disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Coverage {
    Whole,
    /// It has only the records from this offset on. The gap closes when the segments are synced up to here.
    GapBelow(Offset),
}

impl Coverage {
    /// For a log that ends at `end`, and whose files have changes that no sync has covered. The next record is left out of
    /// the journal, so that its flush syncs these changes, too.
    pub(crate) fn after_next_record(end: Offset) -> Coverage {
        Coverage::GapBelow(end.plus(1))
    }
}

/// The link of a log to its journal.
#[derive(Debug)]
pub(crate) struct Journaled {
    journal: Arc<Journal>,
    id: TopicPartition,
    coverage: Coverage,
    /// Counts the gaps, so that a commit from before one does not count.
    gaps: u64,
    /// Up to here a start finds the records, in the segments or in the journal.
    committed: Offset,
    pinned: Vec<PinnedFile>,
    /// The journal may have entries of this log, pinned or not.
    has_entries: bool,
    /// The log's creation or its last truncation. A flush of the segments includes that.
    last_change: Option<Commit>,
}

/// A file of the journal that has entries of the log.
#[derive(Debug)]
struct PinnedFile {
    pin: Arc<Pin>,
    /// The file is needed until the segments are synced up to here.
    end: Offset,
}

impl Journaled {
    pub(crate) fn new(journal: Arc<Journal>, id: TopicPartition, coverage: Coverage) -> Journaled {
        Journaled {
            journal,
            id,
            coverage,
            gaps: 0,
            committed: Offset::ZERO,
            pinned: Vec::new(),
            has_entries: false,
            last_change: None,
        }
    }

    /// For a log that was just created. With the `topic_name`, a replay can write its `partition.metadata`.
    pub(crate) fn created(
        journal: Arc<Journal>,
        id: TopicPartition,
        topic_name: Option<&str>,
    ) -> Journaled {
        let creation = journal.add_name();
        let mut log = Journaled::new(journal, id, Coverage::after_next_record(Offset::ZERO));
        log.last_change = Some(creation);
        if let Some(name) = topic_name {
            let entry = Entry::Created { topic_name: &[name.as_bytes()][..] };
            if log.offer(&entry, Offset::ZERO) {
                log.coverage = Coverage::Whole;
            }
        }
        log
    }

    /// The segments have got these batches, which have these offsets.
    pub(crate) fn appended(
        &mut self,
        previous_epoch: Option<i32>,
        batches: &[&[u8]],
        offsets: Range<Offset>,
    ) {
        let is_in_gap = matches!(self.coverage, Coverage::GapBelow(end) if offsets.start < end);
        if is_in_gap || !self.offer(&Entry::Appended { previous_epoch, batches }, offsets.end) {
            self.leave_out(offsets.end);
        }
    }

    /// Returns whether the journal has taken the entry, after which the log ends at `end`.
    fn offer(&mut self, entry: &Entry<&[&[u8]]>, end: Offset) -> bool {
        let Some(pin) = self.journal.offer(self.id, entry) else { return false };
        match self.pinned.last_mut() {
            Some(last) if Arc::ptr_eq(&last.pin, &pin) => last.end = end,
            _ => self.pinned.push(PinnedFile { pin, end }),
        }
        self.has_entries = true;
        true
    }

    /// The journal lacks the last records of the log, which ends at `end`.
    pub(crate) fn leave_out(&mut self, end: Offset) {
        self.open_gap(Coverage::GapBelow(end));
    }

    fn open_gap(&mut self, coverage: Coverage) {
        self.coverage = coverage;
        self.gaps += 1;
    }

    /// The log keeps the records below `kept`, and continues at `end`.
    pub(crate) fn truncated(&mut self, kept: Offset, end: Offset) {
        if self.has_entries {
            self.last_change = Some(self.journal.add(self.id, &Entry::Truncated { to: kept }));
        }
        self.committed = self.committed.min(kept);
        for file in &mut self.pinned {
            file.end = file.end.min(kept);
        }
        self.open_gap(Coverage::after_next_record(end));
    }

    /// The log's directory was renamed. The commit syncs that first, or a replay would find the log without its last records.
    pub(crate) fn removed(&self) {
        if self.has_entries {
            self.journal.add_name();
            self.journal.add(self.id, &Entry::Removed);
        }
    }

    pub(crate) fn last_change(&self) -> Option<Commit> {
        self.last_change.clone()
    }

    /// A flush of the segments has reached this offset.
    pub(crate) fn segments_synced(&mut self, to: Offset) {
        if matches!(self.coverage, Coverage::GapBelow(end) if end <= to) {
            self.coverage = Coverage::Whole;
        }
        self.pinned.retain(|file| file.end > to);
    }

    pub(crate) fn committed(&self) -> Offset {
        self.committed
    }

    pub(crate) fn has_gap(&self) -> bool {
        self.coverage != Coverage::Whole
    }

    /// For a log that ends at `end`. With a gap, no commit makes it durable.
    pub(crate) fn commit_job(&self, end: Offset) -> Option<CommitJob> {
        if self.has_gap() {
            return None;
        }
        Some(CommitJob { commit: self.journal.commit(), end, gaps: self.gaps })
    }

    /// A job has ended, and the log now ends at `end`. Returns false if the journal had no room.
    pub(crate) fn job_ended(&mut self, job: &Committed, end: Offset) -> bool {
        match job.outcome {
            Outcome::Synced if job.gaps == self.gaps => self.committed = job.end,
            Outcome::Synced => {}
            Outcome::NoRoom => self.open_gap(Coverage::after_next_record(end)),
        }
        job.outcome == Outcome::Synced
    }

    pub(crate) fn pins(&self) -> impl Iterator<Item = &Pin> {
        self.pinned.iter().map(|file| &*file.pin)
    }
}

/// Makes a log durable by a sync of the journal. The jobs of many logs share one sync.
#[derive(Debug)]
pub struct CommitJob {
    commit: Commit,
    end: Offset,
    gaps: u64,
}

/// The result of such a job, for [`PartitionLog::committed`](crate::PartitionLog::committed).
#[derive(Debug)]
pub struct Committed {
    outcome: Outcome,
    end: Offset,
    gaps: u64,
}

impl CommitJob {
    /// Whether [`CommitJob::run`] has to wait for a sync.
    pub fn waits_for_disk(&self) -> bool {
        self.commit.waits_for_disk()
    }

    /// Waits for the disk.
    ///
    /// # Errors
    ///
    /// The journal cannot be written or synced. No log of its directory must be used after it.
    pub fn run(self) -> Result<Committed, StorageError> {
        Ok(Committed { outcome: self.commit.run()?, end: self.end, gaps: self.gaps })
    }
}
