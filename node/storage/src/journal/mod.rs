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
//!
//! `manager::replaying` has its part in a start.

mod entry;
mod file;
mod journaled;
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
pub(crate) use journaled::Journaled;
pub use journaled::{CommitJob, Committed};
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
    /// Whether [`Commit::run`] would not wait for the disk.
    pub(crate) fn is_done(&self) -> bool {
        self.journal.state().synced >= self.changes
    }

    /// Waits for the disk. Of the threads that wait at the same time, one syncs for all.
    pub(crate) fn run(&self) -> Result<Outcome, StorageError> {
        let journal = &self.journal;
        let must_wait = |state: &mut State| state.is_writing && state.synced < self.changes;
        let state = journal.wait_while(must_wait);
        if state.synced >= self.changes {
            return Ok(Outcome::Synced);
        }
        journal.write(state, |_| Ok(()))
    }
}

impl Journal {
    /// A journal that takes no records yet.
    pub(crate) fn of(dir: Arc<Path>) -> Arc<Journal> {
        let (state, is_free, has_turned) = Default::default();
        Arc::new(Journal { dir, state, is_free, has_turned })
    }

    /// Creates the files that are missing, and empties the others. Call this when the segments have all entries on disk.
    pub(crate) fn prepare(dir: &Path) -> Result<(), StorageError> {
        Writer::open_empty(dir).map(drop)
    }

    /// As [`Journal::prepare`], and takes records from now on.
    pub(crate) fn begin(&self, limits: JournalLimits) -> Result<(), StorageError> {
        let writer = Writer::open_empty(&self.dir)?;
        let mut state = self.state();
        (state.writer, state.limits, state.room) = (Some(writer), limits, limits.file());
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

    /// Adds an entry with `size` bytes of content, unless it is large or there is no room. Its log must keep the pin until its
    /// segments have the same on disk.
    pub(crate) fn offer(
        &self,
        id: TopicPartition,
        entry: &Entry<&[&[u8]]>,
        size: usize,
    ) -> Option<Arc<Pin>> {
        let mut state = self.state();
        let fits = (state.pending.len() + size) as u64 + JournalLimits::OVERHEAD <= state.room;
        (fits && size as u64 <= state.limits.entry() || fs::skips_syncs()).then(|| {
            state.add(id, entry);
            Arc::clone(&state.present)
        })
    }

    /// The directory of a log was created or renamed. The next commit syncs that.
    pub(crate) fn add_name(self: &Arc<Journal>) -> Commit {
        let mut state = self.state();
        state.has_new_names = true;
        state.added += u64::from(!fs::skips_syncs());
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
        self.write(self.wait_while(|state| state.is_writing), Writer::note_length).map(drop)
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

    /// Writes what is pending, and then calls `finish`. No lock is held while the disk works.
    fn write(
        &self,
        mut state: MutexGuard<'_, State>,
        finish: fn(&mut Writer) -> Result<(), StorageError>,
    ) -> Result<Outcome, StorageError> {
        if let Some(failure) = &state.failure {
            let source = io::Error::other(failure.clone());
            return Err(StorageError::Flush { path: self.dir.to_path_buf(), source });
        }
        if state.turn_if_due() {
            self.has_turned.store(true, Ordering::Release);
        }
        let (mut writer, added, step) = (state.writer.take(), state.added, state.limits.step());
        let mut entries = std::mem::take(&mut state.pending);
        let has_new_names = std::mem::take(&mut state.has_new_names);
        state.room = state.room.saturating_sub(entries.len() as u64 + JournalLimits::OVERHEAD);
        state.is_writing = true;
        drop(state);

        let written = self.sync_names(has_new_names).and_then(|()| match &mut writer {
            Some(writer) => writer.append(&mut entries, step).and_then(|()| finish(writer)),
            None => Ok(()),
        });

        let mut state = self.state();
        let used = writer.as_ref().map_or(u64::MAX, Writer::used);
        (state.writer, state.is_writing) = (writer, false);
        self.is_free.notify_all();
        match written {
            Ok(()) => {
                (state.synced, state.room) = (added, state.limits.file().saturating_sub(used));
                Ok(Outcome::Synced)
            }
            Err(error) if error.is_full() => {
                entries.append(&mut state.pending);
                (state.pending, state.room) = (entries, 0);
                Ok(Outcome::NoRoom)
            }
            Err(error) => {
                (state.failure, state.room) = (Some(explain(&error)), 0);
                Err(error)
            }
        }
    }

    /// Without the name of its directory, a log is not found after a power failure.
    fn sync_names(&self, has_new_names: bool) -> Result<(), StorageError> {
        let synced = if has_new_names { durable::sync_dir(&self.dir) } else { Ok(()) };
        synced.map_err(|source| StorageError::Flush { path: self.dir.to_path_buf(), source })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_while(&self, condition: impl FnMut(&mut State) -> bool) -> MutexGuard<'_, State> {
        self.is_free.wait_while(self.state(), condition).unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// A process that skips its syncs has no use for a second copy in the page cache.
    fn add(&mut self, id: TopicPartition, entry: &Entry<&[&[u8]]>) {
        if !fs::skips_syncs() {
            entry.put(id, &mut self.pending);
            self.added += 1;
        }
    }

    /// The pending entries may go to the new file although they pin the old one, because that is always free first.
    fn turn_if_due(&mut self) -> bool {
        let logs = Arc::strong_count(&self.present) as u64;
        let Some(writer) = &mut self.writer else { return false };
        let is_due = writer.used() >= self.limits.turn(logs) && self.earlier.strong_count() == 0;
        if is_due {
            writer.turn();
            let earlier = std::mem::take(&mut self.present);
            earlier.is_earlier.store(true, Ordering::Release);
            self.earlier = Arc::downgrade(&earlier);
        }
        is_due
    }
}
