//! All log directories of a broker: opens, creates and deletes logs, and writes the checkpoints.

mod accidents;
mod changes;
mod checked_offsets;
mod directory;
mod found;
mod listing;
mod losses;
mod mark;
mod offsets;
mod opening;
mod replaying;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_model::replica::Producers;
use kraft_model::{Offset, TopicPartition};

use crate::journal::Journaled;
use crate::limits::JournalLimits;
use crate::{
    DeleteJob, DeleteTruncationNotes, DirSuffix, LogConfig, LogPath, OpenFiles, PartitionLog,
};

use directory::{Directory, report_stray};
use found::io_error;
use losses::Losses;
use offsets::{Key, key};

pub use accidents::{lose_all_logs, lose_unsynced_records, pretend_reboot};
pub use changes::read_high_watermarks;
pub use found::{DirectoryState, FoundLog, OpenError};
pub use mark::Mark;
pub use opening::Opened;

/// Runs work that waits for the disk, on another thread.
pub type Background = fn(Box<dyn FnOnce() + Send>);

/// A log that may belong to no partition.
pub struct Stray {
    pub id: TopicPartition,
    pub topic: Arc<str>,
    pub log: PartitionLog,
}

/// The log directories of a broker.
pub struct LogManager {
    directories: Vec<Arc<Directory>>,
    files: Arc<OpenFiles>,
    journal_limits: JournalLimits,
    /// Losses that were found when the logs were opened, until the controller has the registration.
    losses: Mutex<Losses>,
    /// Whether the broker has registered. Until then the checkpoints are not written, because they
    /// may be the only evidence of a loss.
    is_registered: AtomicBool,
    /// Partitions that the broker has lost while their logs were in an offline directory.
    stranded: Mutex<BTreeSet<TopicPartition>>,
}

impl LogManager {
    /// `open_files` limits the files of all logs that are open at the same time.
    ///
    /// # Errors
    ///
    /// If the checkpoints of a directory cannot be read.
    pub fn new(
        directories: Vec<DirectoryState>,
        open_files: usize,
        background: Background,
    ) -> Result<LogManager, OpenError> {
        let directories = directories.into_iter().map(|at| Directory::new(at, background));
        let directories = directories.collect::<Result<_, _>>()?;
        Ok(LogManager {
            directories,
            files: OpenFiles::new(open_files),
            journal_limits: JournalLimits::default(),
            losses: Mutex::default(),
            is_registered: AtomicBool::new(false),
            stranded: Mutex::default(),
        })
    }

    /// `log.journal.bytes`: the most that the journal of each directory takes.
    #[must_use]
    pub fn with_journal_bytes(self, bytes: u64) -> LogManager {
        LogManager { journal_limits: JournalLimits { bytes }, ..self }
    }

    /// Whether a journal has turned to its other file since the last call. Flush each log then that
    /// [holds it up](PartitionLog::holds_up_journal).
    pub fn take_journal_turn(&self) -> bool {
        self.directories.iter().filter(|directory| directory.journal.take_turn()).count() > 0
    }

    /// Call this once in each [`JOURNAL_LOOK_INTERVAL`](crate::JOURNAL_LOOK_INTERVAL). Returns the directories for which
    /// [`LogManager::release_journal`] has work.
    pub fn look_at_journals(&self, is_full: impl Fn(&Path) -> bool) -> Vec<Arc<Path>> {
        let mut due = Vec::new();
        for directory in self.online() {
            if directory.journal.look(is_full(&directory.path)) {
                due.push(Arc::clone(&directory.path));
            }
        }
        due
    }

    /// Lets the journal of a directory give up what no log needs. It may [turn](LogManager::take_journal_turn) for that. Waits
    /// for the disk.
    pub fn release_journal(&self, path: &Path) -> Result<(), OpenError> {
        match self.online().find(|directory| *directory.path == *path) {
            Some(directory) => {
                directory.journal.release().map_err(|source| directory.failed(source))
            }
            None => Ok(()),
        }
    }

    /// Empties the journals at an orderly stop, when all logs are flushed. Waits for the disk.
    pub fn close_journals(&self) -> Result<(), OpenError> {
        self.online().try_for_each(|at| at.journal.close().map_err(|source| at.failed(source)))
    }

    /// D4: gives up a directory that has failed, and returns whether this is news. `None` if the broker cannot go on
    /// without it: it is the last one, or the controller could not be told.
    pub fn take_offline(&self, path: &Path) -> Option<bool> {
        let _alone = self.losses();
        let failed = self.directories.iter().find(|directory| *directory.path == *path)?;
        let may_go_on = self.is_registered.load(Ordering::Acquire)
            && self.online().any(|other| !Arc::ptr_eq(other, failed));
        may_go_on.then(|| !failed.is_offline.swap(true, Ordering::AcqRel))
    }

    pub fn is_offline(&self, path: &Path) -> bool {
        !self.online().any(|directory| *directory.path == *path)
    }

    fn online(&self) -> impl Iterator<Item = &Arc<Directory>> {
        self.directories.iter().filter(|directory| !directory.is_offline.load(Ordering::Acquire))
    }

    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.directories.iter().map(|directory| &*directory.path)
    }

    fn losses(&self) -> MutexGuard<'_, Losses> {
        self.losses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn directory_of(&self, log: &PartitionLog) -> Option<&Arc<Directory>> {
        let path = log.dir();
        self.online().find(|one| path.parent() == Some(&*one.path))
    }

    /// The directory of a log that is about to be removed, unless it has to stay because that is offline.
    fn leaving(&self, log: &PartitionLog, id: TopicPartition) -> Option<&Arc<Directory>> {
        let directory = self.directory_of(log);
        self.stranded().extend(directory.is_none().then_some(id));
        directory
    }

    fn stranded(&self) -> MutexGuard<'_, BTreeSet<TopicPartition>> {
        self.stranded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether [`LogManager::checkpoint`] writes anything yet.
    pub fn takes_checkpoints(&self) -> bool {
        self.is_registered.load(Ordering::Acquire)
    }

    /// The controller has the registration with the losses, so the checkpoints are written again
    /// from the logs. This must come before the registration is recorded on disk, because the next
    /// process then trusts the checkpoints. Waits for the disk.
    pub fn losses_are_known(&self) -> Result<(), OpenError> {
        if self.is_registered.load(Ordering::Acquire) {
            return Ok(());
        }
        let losses = std::mem::take(&mut *self.losses());
        let (behind, others): (Vec<_>, Vec<_>) =
            self.directories.iter().partition(|directory| directory.offsets().is_behind());
        let is_due = losses.is_any() || !behind.is_empty();
        // If a log was moved to another directory, the new checkpoint is written before the old one
        // is removed.
        for directory in others.into_iter().chain(behind) {
            if !directory.is_intact {
                directory.forget_recovery_points()?;
            }
            if is_due || !directory.is_intact || !directory.has_start_notes {
                directory.write()?;
            }
        }
        losses.mark_as_reported();
        self.is_registered.store(true, Ordering::Release);
        self.delete_doomed();
        Ok(())
    }

    /// Deletes the renamed logs in the background, including those whose deletion has failed
    /// before. This writes the checkpoints, so it does nothing before the broker has registered.
    pub fn delete_doomed(&self) {
        if !self.is_registered.load(Ordering::Acquire) {
            return;
        }
        self.online().for_each(Directory::schedule_deletions);
    }

    /// Creates the log of a new partition, in the directory with the fewest partitions. Nothing of
    /// it is flushed yet. `metadata` is the end of the metadata that contains the partition.
    ///
    /// Returns `None` if its topic has been deleted since, and a later one has its name: shards handle new metadata at
    /// different times. Also if an offline directory still has a log of it, because the next start would find two.
    pub fn create(
        &self,
        topic: &Arc<str>,
        id: TopicPartition,
        metadata: Offset,
        config: LogConfig,
    ) -> Result<Option<FoundLog>, OpenError> {
        self.create_avoiding(topic, id, metadata, config, |_| false)
    }

    /// As [`LogManager::create`], but in a full directory only if all are, or if a log with its name has just been there.
    pub fn create_avoiding(
        &self,
        topic: &Arc<str>,
        id: TopicPartition,
        metadata: Offset,
        config: LogConfig,
        is_full: impl Fn(&Path) -> bool,
    ) -> Result<Option<FoundLog>, OpenError> {
        if self.stranded().contains(&id) {
            return Ok(None);
        }
        let key = key(topic, id);
        // Only in the directory of its predecessor does a log displace that. Elsewhere the next start could find both.
        let directory = self.online().min_by_key(|one| {
            (!one.offsets().may_have(&key), is_full(&one.path), one.count.load(Ordering::Relaxed))
        });
        let directory = directory.ok_or_else(|| {
            let none = io::Error::new(io::ErrorKind::NotFound, "there is no log directory");
            io_error("create a log in", Path::new(""), Path::new(""), none)
        })?;
        let name = format!("{topic}-{}", id.partition);
        let others = self.online().filter(|other| !Arc::ptr_eq(other, directory));
        others.for_each(|other| other.remove_remains(&name));
        let path = directory.path.join(name);
        let _alone = directory.names();
        let Some((owner, is_named)) = self.take_name(directory, &key, metadata) else {
            return Ok(None);
        };
        let files = Arc::clone(&self.files);
        let free_name = || directory.free_name(&path, owner);
        let log = PartitionLog::create(&path, id.topic, config, files, is_named, free_name);
        let mut log = log.map_err(|source| {
            let directory = directory.path.to_path_buf();
            OpenError::Log { directory, path: path.clone(), source: source.into() }
        })?;
        // A replay could not tell this log's directory from that of its predecessor.
        let topic_name = Some(&**topic).filter(|_| config.flushes_before_ack && !is_named);
        log.join_journal(Journaled::created(Arc::clone(&directory.journal), id, topic_name));
        let place = Arc::clone(log.place());
        let committed = self.online().find_map(|one| one.offsets().take_vanished(&key, id.topic));
        directory.offsets().assign_name(key, log.number(), place, metadata);
        directory.count.fetch_add(1, Ordering::Relaxed);
        let mut created = FoundLog {
            topic: Arc::clone(topic),
            log,
            high_watermark: Offset::ZERO,
            producers: Producers::default(),
            ending: Vec::new(),
            missing: None,
            has_lost_journal: false,
            directory: Arc::clone(&directory.path),
        };
        if let Some(committed) = committed {
            created.expect(committed);
        }
        Ok(Some(created))
    }

    /// Before a log is created in `home`: returns the log that has this name there, and whether the
    /// checkpoints or the journal of any directory may still contain an earlier log with this name. `None` if a
    /// later topic has the name.
    fn take_name(
        &self,
        home: &Arc<Directory>,
        key: &Key,
        metadata: Offset,
    ) -> Option<(Option<Arc<LogPath>>, bool)> {
        let (owner, mut is_named) = home.offsets().take_name(key, metadata)?;
        for other in self.directories.iter().filter(|other| !Arc::ptr_eq(other, home)) {
            let (_, is_named_there) = other.offsets().take_name(key, metadata)?;
            is_named |= is_named_there;
        }
        is_named |= owner.is_some();
        Some((owner, is_named))
    }

    /// Renames a partition's directory at once, and deletes it in the background.
    pub fn delete(&self, mut log: PartitionLog, topic: &Arc<str>, id: TopicPartition) {
        let Some(directory) = self.leaving(&log, id) else { return };
        let _alone = directory.names();
        directory.count.fetch_sub(1, Ordering::Relaxed);
        let (path, number) = (log.dir(), log.number());
        let journaled = log.leave_journal();
        let renamed = log.delete();
        journaled.inspect(Journaled::removed);
        directory.offsets().release_name(&key(topic, id), number);
        match renamed {
            Ok(job) => directory.doom(job),
            Err(error) => {
                tracing::warn!(path = %path.display(), %error, "cannot delete a partition");
            }
        }
    }

    /// Renames the logs of partitions that the metadata does not assign to this broker. Waits for
    /// the disk.
    pub fn set_aside(&self, strays: Vec<Stray>, why: &str) {
        for Stray { id, topic, log } in &strays {
            if let Some(directory) = self.directory_of(log) {
                directory.count.fetch_sub(1, Ordering::Relaxed);
                directory.offsets().retire(&key(topic, *id), log.number());
            }
        }
        // The checkpoints must not contain a renamed log, because it would look lost.
        for directory in self.online() {
            if let Err(error) = directory.write() {
                tracing::warn!(%error, "logs without a partition keep their names");
                return;
            }
        }
        strays.into_iter().for_each(|stray| self.rename_stray(stray, why));
    }

    /// Renames a log at once, because a new log of its partition follows.
    pub fn replace(&self, stray: Stray, why: &str) {
        self.directory_of(&stray.log)
            .inspect(|directory| _ = directory.count.fetch_sub(1, Ordering::Relaxed));
        self.rename_stray(stray, why);
    }

    fn rename_stray(&self, Stray { id, topic, mut log }: Stray, why: &str) {
        let Some(directory) = self.leaving(&log, id) else { return };
        let _alone = directory.names();
        let renamed = log.place().rename_as(DirSuffix::Stray);
        if log.depends_on_journal() {
            directory.sync_stray(log.flush_job());
        }
        log.leave_journal().inspect(Journaled::removed);
        directory.offsets().release_name(&key(&topic, id), log.number());
        match renamed {
            Ok(kept_as) => report_stray(&kept_as, why),
            Err(error) => {
                let path = log.dir();
                tracing::warn!(path = %path.display(), %error, "cannot rename a stray log");
            }
        }
    }

    /// Writes the checkpoints with these marks, and deletes what the logs no longer need then. Waits for the disk.
    pub fn checkpoint(&self, marks: Vec<Mark>) -> Result<(), OpenError> {
        self.write_marks(marks, Directory::write_changes)
    }

    /// As [`LogManager::checkpoint`], for an orderly stop: it leaves no change log, so that Kafka's files are up to date.
    pub fn last_checkpoint(&self, marks: Vec<Mark>) -> Result<(), OpenError> {
        self.write_marks(marks, Directory::write)
    }

    fn write_marks(
        &self,
        marks: Vec<Mark>,
        write: fn(&Directory) -> Result<(), OpenError>,
    ) -> Result<(), OpenError> {
        if !self.is_registered.load(Ordering::Acquire) {
            return Ok(());
        }
        for directory in self.online() {
            let marks = marks.iter().filter(|mark| mark.directory == directory.path);
            let mut offsets = directory.offsets();
            let noted = marks.map(|mark| offsets.note(mark)).count();
            drop(offsets);
            if noted > 0 {
                write(directory)?;
            }
        }
        for Mark { cuts, garbage, .. } in
            marks.into_iter().filter(|mark| !self.is_offline(&mark.directory))
        {
            cuts.into_iter().for_each(DeleteTruncationNotes::run);
            if let Some(Err(error)) = garbage.map(DeleteJob::run) {
                tracing::warn!(%error, "cannot delete old segments");
            }
        }
        Ok(())
    }
}
