//! How much of a log the journal of its directory makes durable.
//!
//! ```text
//!   ──── synced in the segments ────┤ a gap ├──── in the journal ────┤
//!                                 synced   from                     end
//! ```
//!
//! The journal helps only if there is no gap. A large batch leaves one, because it is not written twice. So does a
//! truncation, because a replay only appends. The log then syncs its segments, and goes on with the journal afterwards.

use std::sync::Arc;

use kraft_model::{Offset, TopicPartition};

use super::{Commit, Entry, Journal, Outcome, Pin};
use crate::error::StorageError;

/// The link of a log to its journal.
#[derive(Debug)]
pub(crate) struct Journaled {
    journal: Arc<Journal>,
    id: TopicPartition,
    /// The segments are on disk up to here.
    synced: Offset,
    /// All records from here on are in the journal, or on their way to it.
    from: Offset,
    /// Counts the gaps, so that a commit from before one does not count.
    gaps: u64,
    /// Up to here a start finds the records, in the segments or in the journal.
    committed: Offset,
    /// The files with entries of this log, each with the end of its last one.
    pins: Vec<(Arc<Pin>, Offset)>,
    /// The journal may have entries of this log, pinned or not.
    has_entries: bool,
    /// The log's creation or its last truncation. A flush of the segments includes that.
    last_change: Option<Commit>,
}

impl Journaled {
    /// For a log whose files are on disk up to `synced`, as far as that is known.
    pub(crate) fn new(
        journal: Arc<Journal>,
        id: TopicPartition,
        synced: Option<Offset>,
    ) -> Journaled {
        Journaled {
            journal,
            id,
            synced: synced.unwrap_or(Offset::ZERO),
            from: synced.unwrap_or(Offset(1)),
            gaps: 0,
            committed: Offset::ZERO,
            pins: Vec::new(),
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
        let last_change = Some(journal.add_name());
        let mut log = Journaled { last_change, ..Journaled::new(journal, id, None) };
        if let Some(name) = topic_name
            && log.offer(&Entry::Created { topic_name: &[name.as_bytes()] }, name.len(), log.synced)
        {
            log.from = Offset::ZERO;
        }
        log
    }

    /// The segments have got these batches, with the offsets from `base` to `end`.
    pub(crate) fn appended(
        &mut self,
        previous_epoch: Option<i32>,
        batches: &[&[u8]],
        base: Offset,
        end: Offset,
    ) {
        let size = batches.iter().map(|piece| piece.len()).sum();
        if base < self.from || !self.offer(&Entry::Appended { previous_epoch, batches }, size, end)
        {
            self.leave_out(end);
        }
    }

    fn offer(&mut self, entry: &Entry<&[&[u8]]>, size: usize, end: Offset) -> bool {
        let Some(pin) = self.journal.offer(self.id, entry, size) else { return false };
        self.pins.pop_if(|(last, _)| Arc::ptr_eq(last, &pin));
        self.pins.push((pin, end));
        self.has_entries = true;
        true
    }

    /// The journal does not have all records below this offset.
    pub(crate) fn leave_out(&mut self, below: Offset) {
        self.from = self.from.max(below);
        self.gaps += 1;
    }

    /// The log keeps the records below `kept`, and continues at `end`. The next record is left out, so that its flush syncs this change.
    pub(crate) fn truncated(&mut self, kept: Offset, end: Offset) {
        if self.has_entries {
            self.last_change = Some(self.journal.add(self.id, &Entry::Truncated { to: kept }));
        }
        (self.synced, self.committed) = (self.synced.min(kept), self.committed.min(kept));
        self.pins.iter_mut().for_each(|(_, last)| *last = kept.min(*last));
        self.from = end.plus(1);
        self.gaps += 1;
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
        self.synced = self.synced.max(to);
        self.pins.retain(|(_, last)| *last > to);
    }

    pub(crate) fn committed(&self) -> Offset {
        self.committed
    }

    pub(crate) fn has_gap(&self) -> bool {
        self.synced < self.from
    }

    /// For a log that ends at `end`.
    pub(crate) fn commit_job(&self, end: Offset) -> Option<CommitJob> {
        (!self.has_gap()).then(|| CommitJob { commit: self.journal.commit(), end, gaps: self.gaps })
    }

    /// A job has ended, and the log now ends at `end`. Returns false if the journal had no room.
    pub(crate) fn job_ended(&mut self, job: &Committed, end: Offset) -> bool {
        match job.outcome {
            Outcome::Synced if job.gaps == self.gaps => self.committed = job.end,
            Outcome::Synced => {}
            Outcome::NoRoom => self.leave_out(end.plus(1)),
        }
        job.outcome == Outcome::Synced
    }

    pub(crate) fn pins(&self) -> impl Iterator<Item = &Pin> {
        self.pins.iter().map(|(pin, _)| &**pin)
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
    /// Whether [`CommitJob::run`] returns at once.
    pub fn is_done(&self) -> bool {
        self.commit.is_done()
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
