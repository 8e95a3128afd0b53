//! The write-ahead journal of a log directory: one sync makes the appends to all its logs durable.
//!
//! ```text
//!   shards ──append──▶ segments in the page cache ─────── synced much later ───────┐
//!      └─────add─────▶ pending entries ──Commit──▶ present file     earlier file ◀─┘ free again
//! ```
//!
//! Two files take turns. A log [`Pin`]s each file that has entries which its segments lack on disk. When the present file is
//! large enough and nothing pins the other, they change places, and the logs that pin the earlier one are asked to sync their
//! segments. If that takes too long, or the disk is full, the journal refuses records, and each log syncs its own.
//!
//! | file | job |
//! |---|---|
//! | `entry`, `file` | the format |
//! | `writer` | writes frames to the two files |
//! | `replay` | reads what the last process has left |
//! | `journaled` | how much of one log the journal covers |
//! | `release` | when a journal with few writes is emptied |
//!
//! `manager::replaying` has its part in a start. `docs/internals/durability.md` says what a power failure leaves at each step.

mod entry;
mod file;
mod journaled;
mod release;
mod replay;
#[cfg(test)]
mod tests;
mod writer;

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};

use kraft_model::TopicPartition;

use crate::error::{StorageError, explain};
use crate::fs;
use crate::limits::JournalLimits;
use crate::state_files::durable;
pub(crate) use entry::Entry;
pub use journaled::{CommitJob, Committed};
pub(crate) use journaled::{Coverage, Journaled};
pub use release::JOURNAL_LOOK_INTERVAL;
use release::{Phase, Release};
pub(crate) use replay::{Appended, Replay};
use writer::Writer;

pub(crate) const FILES: [&str; 2] = [".kraft_wal_0", ".kraft_wal_1"];

/// Keeps one file of the journal from being used again.
#[derive(Debug, Default)]
pub(crate) struct Pin {
    is_earlier: AtomicBool,
}

impl Pin {
    /// Whether the journal has gone on to the other file, and waits for this one.
    pub(crate) fn is_earlier(&self) -> bool {
        self.is_earlier.load(Ordering::Acquire)
    }
}

#[derive(Debug)]
pub(crate) struct Journal {
    dir: Arc<Path>,
    state: Mutex<State>,
    /// A thread has given the writer back.
    is_free: Condvar,
    /// The files have changed places, and the logs have not been told yet.
    has_turned: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    /// The entries of the next frame.
    pending: Vec<u8>,
    /// A log was created or renamed since the directory was last synced.
    has_new_names: bool,
    /// The number of changes so far, and of those that are on disk.
    added: u64,
    synced: u64,
    /// How many more bytes the present file takes. None before [`Journal::begin`], and on a full disk.
    room: u64,
    limits: JournalLimits,
    present: Arc<Pin>,
    earlier: Weak<Pin>,
    /// A thread takes it while it waits for the disk.
    writer: Option<Writer>,
    is_writing: bool,
    /// After a failed write or sync, no later one counts.
    failure: Option<String>,
    release: Release,
}

/// What one thread writes while it has the writer.
struct Work {
    /// `None` before [`Journal::begin`] and after [`Journal::close`].
    writer: Option<Writer>,
    entries: Vec<u8>,
    has_new_names: bool,
    /// The number of changes that are on disk afterwards.
    changes: u64,
    /// The most room to write in advance.
    step: u64,
}

/// What a write does besides appending the pending entries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Chore {
    Nothing,
    /// Notes in the header how long the present file is.
    NoteLength,
    /// Empties the earlier file, if nothing pins it.
    ClearEarlier,
    /// Lets the files change places although the present one is small, if nothing pins the earlier one.
    Turn,
}

/// Makes the changes durable that were added to a journal before it was created.
#[derive(Clone, Debug)]
pub(crate) struct Commit {
    journal: Arc<Journal>,
    changes: u64,
}

/// The result of a commit on a disk that works.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    Synced,
    /// Only the names of new logs are durable. The entries wait for the next commit.
    NoRoom,
}

impl Commit {
    /// Whether [`Commit::run`] has to wait for a sync.
    pub(crate) fn waits_for_disk(&self) -> bool {
        !fs::skips_syncs() && self.journal.state().synced < self.changes
    }

    /// Waits for the disk. Of the threads that wait at the same time, one syncs for all.
    pub(crate) fn run(&self) -> Result<Outcome, StorageError> {
        let journal = &self.journal;
        let must_wait = |state: &mut State| state.is_writing && state.synced < self.changes;
        let state = journal.wait_while(must_wait);
        if state.synced >= self.changes {
            return Ok(Outcome::Synced);
        }
        journal.write(state, Chore::Nothing)
    }
}

impl Journal {
    /// A journal that takes no records yet.
    pub(crate) fn of(dir: Arc<Path>) -> Arc<Journal> {
        Arc::new(Journal {
            dir,
            state: Mutex::default(),
            is_free: Condvar::new(),
            has_turned: AtomicBool::new(false),
        })
    }

    /// Creates the files that are missing, and empties the others. Call this when the segments have all entries on disk.
    pub(crate) fn prepare(dir: &Path) -> Result<(), StorageError> {
        Writer::open_empty(dir).map(drop)
    }

    /// As [`Journal::prepare`], and takes records from now on.
    pub(crate) fn begin(&self, limits: JournalLimits) -> Result<(), StorageError> {
        let writer = Writer::open_empty(&self.dir)?;
        let mut state = self.state();
        state.writer = Some(writer);
        state.limits = limits;
        state.room = limits.file();
        // The files may be new.
        state.has_new_names = true;
        Ok(())
    }

    /// Adds a change of a log that must not get lost, because it makes earlier entries void.
    pub(crate) fn add(self: &Arc<Journal>, id: TopicPartition, entry: &Entry<&[&[u8]]>) -> Commit {
        let mut state = self.state();
        state.add(id, entry);
        self.commit_of(&state)
    }

    /// Adds an entry, unless it is large or there is no room. Its log must keep the pin until its segments have the same on disk.
    pub(crate) fn offer(&self, id: TopicPartition, entry: &Entry<&[&[u8]]>) -> Option<Arc<Pin>> {
        let size = entry.content_bytes() as u64;
        let mut state = self.state();
        let frame_bytes = state.pending.len() as u64 + size + JournalLimits::OVERHEAD;
        if size > state.limits.entry() || frame_bytes > state.room {
            return None;
        }
        state.add(id, entry);
        Some(Arc::clone(&state.present))
    }

    /// The directory of a log was created or renamed. The next commit syncs that.
    pub(crate) fn add_name(self: &Arc<Journal>) -> Commit {
        let mut state = self.state();
        state.has_new_names = true;
        state.added += 1;
        self.commit_of(&state)
    }

    /// The commit of all changes so far.
    pub(crate) fn commit(self: &Arc<Journal>) -> Commit {
        self.commit_of(&self.state())
    }

    fn commit_of(self: &Arc<Journal>, state: &State) -> Commit {
        Commit { journal: Arc::clone(self), changes: state.added }
    }

    /// Commits, and notes how long the file is. A journal that has refused records looks for room again. Waits for the disk.
    pub(crate) fn checkpoint(&self) -> Result<(), StorageError> {
        self.write_when_free(Chore::NoteLength)
    }

    /// Call this once in each [`JOURNAL_LOOK_INTERVAL`]. Returns whether [`Journal::release`] has work.
    pub(crate) fn look(&self, is_disk_full: bool) -> bool {
        let mut state = self.state();
        state.release.look(is_disk_full);
        state.release.phase != Phase::NotDue && state.is_earlier_free()
    }

    /// Takes the next step towards empty files. Waits for the disk.
    pub(crate) fn release(&self) -> Result<(), StorageError> {
        let phase = self.state().release.phase;
        if phase == Phase::Turn {
            // The earlier file may have old frames behind its last ones, and pending entries belong into the present one.
            self.write_when_free(Chore::ClearEarlier)?;
            self.write_when_free(Chore::Turn)?;
        }
        self.write_when_free(Chore::ClearEarlier)
    }

    /// Empties the files at an orderly stop, when all logs are synced. Waits for the disk.
    pub(crate) fn close(&self) -> Result<(), StorageError> {
        let mut state = self.wait_while(|state| state.is_writing);
        state.room = 0;
        state.writer.take().map_or(Ok(()), Writer::clear)
    }

    /// Whether the files have changed places since the last call.
    pub(crate) fn take_turn(&self) -> bool {
        self.has_turned.swap(false, Ordering::AcqRel)
    }

    fn write_when_free(&self, chore: Chore) -> Result<(), StorageError> {
        let state = self.wait_while(|state| state.is_writing);
        self.write(state, chore)?;
        Ok(())
    }

    /// Writes what is pending. No lock is held while the disk works.
    fn write(
        &self,
        mut state: MutexGuard<'_, State>,
        mut chore: Chore,
    ) -> Result<Outcome, StorageError> {
        if let Some(failure) = &state.failure {
            let source = io::Error::other(failure.clone());
            return Err(StorageError::Flush { path: self.dir.to_path_buf(), source });
        }
        if !state.is_earlier_free() && matches!(chore, Chore::ClearEarlier | Chore::Turn) {
            chore = Chore::Nothing;
        }
        match (chore, state.release.phase) {
            (Chore::ClearEarlier, Phase::Clear) => state.release.phase = Phase::NotDue,
            (Chore::Turn, _) => state.release.phase = Phase::Clear,
            _ => {}
        }
        if chore == Chore::Turn || chore != Chore::ClearEarlier && state.is_turn_due() {
            state.turn();
            self.has_turned.store(true, Ordering::Release);
        }
        let mut work = state.begin_work();
        drop(state);

        let written = work.run(&self.dir, chore);

        let outcome = self.state().end_work(work, written);
        self.is_free.notify_all();
        outcome
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_while(&self, condition: impl FnMut(&mut State) -> bool) -> MutexGuard<'_, State> {
        self.is_free.wait_while(self.state(), condition).unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn add(&mut self, id: TopicPartition, entry: &Entry<&[&[u8]]>) {
        entry.put(id, &mut self.pending);
        self.added += 1;
        self.release.entry_added(matches!(entry, Entry::Removed));
    }

    /// Whether the segments have on disk all that the earlier file has.
    fn is_earlier_free(&self) -> bool {
        self.earlier.strong_count() == 0
    }

    fn is_turn_due(&self) -> bool {
        let Some(writer) = &self.writer else { return false };
        let logs = Arc::strong_count(&self.present) as u64;
        writer.used() >= self.limits.turn(logs) && self.is_earlier_free()
    }

    /// The pending entries may go to the new file although they pin the old one, because that is always free first.
    fn turn(&mut self) {
        let Some(writer) = &mut self.writer else { return };
        writer.turn();
        let earlier = std::mem::take(&mut self.present);
        earlier.is_earlier.store(true, Ordering::Release);
        self.earlier = Arc::downgrade(&earlier);
    }

    fn begin_work(&mut self) -> Work {
        let entries = std::mem::take(&mut self.pending);
        self.room = self.room.saturating_sub(entries.len() as u64 + JournalLimits::OVERHEAD);
        self.is_writing = true;
        Work {
            writer: self.writer.take(),
            entries,
            has_new_names: std::mem::take(&mut self.has_new_names),
            changes: self.added,
            step: self.limits.step(),
        }
    }

    fn end_work(
        &mut self,
        mut work: Work,
        written: Result<(), StorageError>,
    ) -> Result<Outcome, StorageError> {
        self.writer = work.writer;
        self.is_writing = false;
        self.room = 0;
        match written {
            Ok(()) => {
                self.synced = work.changes;
                if let Some(writer) = &self.writer {
                    self.room = self.limits.file().saturating_sub(writer.used());
                }
                Ok(Outcome::Synced)
            }
            Err(error) if error.is_full() => {
                work.entries.append(&mut self.pending);
                self.pending = work.entries;
                Ok(Outcome::NoRoom)
            }
            Err(error) => {
                self.failure = Some(explain(&error));
                Err(error)
            }
        }
    }
}

impl Work {
    fn run(&mut self, dir: &Path, chore: Chore) -> Result<(), StorageError> {
        // Without the name of its directory, a log is not found after a power failure.
        if self.has_new_names {
            let unflushed = |source| StorageError::Flush { path: dir.to_owned(), source };
            durable::sync_dir(dir).map_err(unflushed)?;
        }
        let Some(writer) = &mut self.writer else { return Ok(()) };
        // This comes first, because it makes room on a full disk.
        if chore == Chore::ClearEarlier {
            writer.clear_earlier()?;
        }
        writer.append(&mut self.entries, self.step)?;
        if chore == Chore::NoteLength {
            writer.note_length()?;
        }
        Ok(())
    }
}
