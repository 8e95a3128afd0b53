//! One log directory of a broker: its checkpoints, the names of its logs, and the logs to delete.
//!
//! A shard never waits for the disk here: the locks that it takes are held for a rename at most.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_model::Offset;
use kraft_model::collect::CollectByInsert;

use super::Background;
use super::changes::ChangeLog;
use super::found::{DirectoryState, OpenError, io_error};
use super::listing::{Listing, PartitionDir, has_records, list};
use super::offsets::{Key, Offsets};
use crate::disk::free_space::drop_ballast;
use crate::journal::Journal;
use crate::state_files::durable;
use crate::state_files::topic_file;
use crate::state_files::truncation_notes::has_truncation_notes;
use crate::{Checkpoint, DeleteJob, DirSuffix, LogPath, OpenState, PartitionOffsets, StorageError};
use crate::{FlushJob, fs, is_disk_full, read_topic};

pub(super) struct Directory {
    pub path: Arc<Path>,
    pub was_clean: bool,
    pub is_intact: bool,
    /// The number of partitions in this directory. New partitions go to the directory with the
    /// fewest.
    pub count: AtomicUsize,
    /// Each log has noted its start in a file of its own. The releases without `.kraft_checkpoint` did not.
    pub has_start_notes: bool,
    /// A write has failed. Nothing in the directory is changed any more.
    pub is_offline: AtomicBool,
    pub journal: Arc<Journal>,
    offsets: Mutex<Offsets>,
    /// Locked while the name of a log passes to another log, because the two logs may belong to
    /// different shards. Locked before `offsets`.
    names: Mutex<()>,
    /// Locked while the checkpoints are written. Locked before `offsets`.
    /// Without a change log the next write is a complete one: at first, and after a failure.
    writing: Mutex<Option<ChangeLog>>,
    /// Logs to delete when the checkpoints no longer contain them.
    doomed: Mutex<Vec<DeleteJob>>,
    background: Background,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Directory {
    pub(super) fn new(
        found: DirectoryState,
        background: Background,
    ) -> Result<Arc<Directory>, OpenError> {
        let DirectoryState { path, was_clean, is_intact } = found;
        fs::create_dir_all(&path).map_err(|source| io_error("create", &path, &path, source))?;
        let offsets = Offsets::read(&path)?;
        let path: Arc<Path> = path.into();
        Ok(Arc::new(Directory {
            journal: Journal::of(Arc::clone(&path)),
            path,
            // Without checkpoints it is unknown whether the logs are complete.
            was_clean: was_clean && !offsets.is_lost,
            is_intact: is_intact && !offsets.is_lost,
            count: AtomicUsize::new(0),
            has_start_notes: offsets.has_own_file,
            is_offline: AtomicBool::new(false),
            offsets: Mutex::new(offsets),
            names: Mutex::default(),
            writing: Mutex::default(),
            doomed: Mutex::default(),
            background,
        }))
    }

    pub(super) fn offsets(&self) -> MutexGuard<'_, Offsets> {
        lock(&self.offsets)
    }

    pub(super) fn names(&self) -> MutexGuard<'_, ()> {
        lock(&self.names)
    }

    /// Lists the logs. Directories with unfinished deletions are scheduled for deletion.
    pub(super) fn list(&self) -> Result<Listing, OpenError> {
        let mut listing = list(&self.path)?;
        if self.restore_topic_files(&listing)? {
            listing = list(&self.path)?;
        }
        lock(&self.doomed).extend(listing.doomed.iter().cloned().map(DeleteJob::of));
        lock(&self.doomed).extend(listing.leftovers.iter().cloned().map(DeleteJob::of_file));
        Ok(listing)
    }

    /// D7: writes each `partition.metadata` again that is unreadable or differs from the checkpoint in one letter. With any
    /// other id, the log is that of another topic with this name. Returns whether it has written any.
    fn restore_topic_files(&self, listing: &Listing) -> Result<bool, OpenError> {
        let mut topics = if self.is_intact { self.offsets().topics() } else { Vec::new() };
        let found: BTreeMap<_, _> = listing
            .partition_dirs
            .iter()
            .map(|partition_dir| (partition_dir.key(), partition_dir.id.topic))
            .collect_by_insert();
        topics.retain(|(key, topic)| found.get(key) != Some(topic));
        let mut has_written = false;
        for ((name, partition), topic) in topics {
            let path = self.path.join(format!("{name}-{partition}"));
            let is_damaged = match read_topic(&path) {
                Ok(Some(found)) => {
                    let (found, right) = (found.to_string(), topic.to_string());
                    found.chars().zip(right.chars()).filter(|(one, other)| one != other).count()
                        == 1
                }
                Ok(None) => has_records(&path).unwrap_or(false) && !has_truncation_notes(&path),
                Err(_) => false,
            };
            if is_damaged {
                let restored = topic_file::restore(&LogPath::new(&path), topic);
                restored.map_err(|source| io_error("repair", &self.path, &path, source))?;
                has_written = true;
            }
        }
        Ok(has_written)
    }

    /// Removes and returns the checkpoints of logs that are not in this directory. If they stayed,
    /// they could later look like a lost log, or be used for a new log with the same name.
    pub(super) fn forget_missing(&self, listing: &Listing) -> BTreeMap<Key, OpenState> {
        self.offsets().forget_others(
            &listing.partition_dirs.iter().map(PartitionDir::key).collect_by_insert(),
        )
    }

    /// Whether a missing log with these checkpoints is lost. After a kill it always is, because it
    /// may have got its first records after the checkpoint. After a power failure unflushed
    /// records are expected to be missing, which may be the whole log.
    pub(super) fn has_lost(&self, state: &OpenState) -> bool {
        let OpenState { recovery_point, log_start, high_watermark, .. } = *state;
        let had_records = recovery_point.max(log_start).max(high_watermark) > Offset::ZERO;
        if self.is_intact { had_records || !self.was_clean } else { recovery_point > log_start }
    }

    /// Makes the names of all logs durable. An earlier process may have been killed before it did that,
    /// and no later flush does.
    pub(super) fn sync_names(&self) -> Result<(), OpenError> {
        let synced = durable::sync_dir(&self.path);
        synced.map_err(|source| io_error("sync", &self.path, &self.path, source))
    }

    /// Adds the changes to the change log if that is enough, and writes the checkpoints otherwise. Waits for the disk.
    pub(super) fn write_changes(&self) -> Result<(), OpenError> {
        self.checkpoint_journal()?;
        let mut writing = lock(&self.writing);
        let changes =
            writing.as_ref().and_then(|change_log| self.offsets().take_changes(change_log));
        if let Some((change_log, changes)) = writing.take().zip(changes) {
            match change_log.append(&self.path, &changes) {
                Ok(change_log) => {
                    *writing = Some(change_log);
                    return Ok(());
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound || is_disk_full(&error) => {}
                Err(error) => {
                    return Err(io_error("write checkpoints in", &self.path, &self.path, error));
                }
            }
        }
        drop(writing);
        self.write()
    }

    /// Writes the checkpoints completely. Waits for the disk.
    pub(super) fn write(&self) -> Result<(), OpenError> {
        let mut change_log = lock(&self.writing);
        *change_log = None;
        let marks = self.offsets().begin_write();
        self.checkpoint_journal()?;
        let write = || marks.write(&self.path);
        // Deleted logs and segments free their space only after this.
        let written = match write() {
            Err(error) if error.is_full() && drop_ballast(&self.path) => write(),
            written => written,
        };
        *change_log = Some(written.map_err(|source| self.failed(source))?);
        self.offsets().written();
        Ok(())
    }

    /// The journal must have the removals and truncations of logs before the checkpoints forget them.
    fn checkpoint_journal(&self) -> Result<(), OpenError> {
        self.journal.checkpoint().map_err(|source| self.failed(source))
    }

    /// Syncs a log that is set aside, because the journal no longer stands in for its segments.
    pub(super) fn sync_stray(&self, job: FlushJob) {
        (self.background)(Box::new(move || {
            if let Err(error) = job.run() {
                tracing::warn!(%error, "cannot flush a stray log");
            }
        }));
    }

    /// After a power failure, logs may begin and end before their checkpoints. If the process is
    /// killed when only the log starts are written again, the old recovery points would look like
    /// lost records. So they are removed first.
    pub(super) fn forget_recovery_points(&self) -> Result<(), OpenError> {
        let written = Checkpoint::RecoveryPoint.write(&self.path, &PartitionOffsets::new());
        written.map_err(|source| self.failed(source))
    }

    pub(super) fn failed(&self, source: StorageError) -> OpenError {
        let directory = self.path.to_path_buf();
        OpenError::Log { path: directory.clone(), directory, source: source.into() }
    }

    /// Renames a directory with the name of a new log. It belongs to an earlier topic whose shard
    /// has not released it yet, or it is unknown. The caller has locked [`Directory::names`].
    pub(super) fn free_name(
        &self,
        path: &Path,
        owner: Option<Arc<LogPath>>,
    ) -> Result<(), StorageError> {
        let failed =
            |operation| move |source| StorageError::Io { operation, path: path.to_owned(), source };
        if let Some(place) = owner {
            return match place.rename_as(DirSuffix::Stray) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    Err(failed("set aside")(error))
                }
                _ => Ok(()),
            };
        }
        if !fs::exists(path).map_err(failed("look for"))? {
            return Ok(());
        }
        // On macOS the name may lead to the log of another topic, which is in use.
        let mut alike = fs::list(&self.path).map_err(failed("list"))?;
        alike.retain(|entry| entry.as_os_str().eq_ignore_ascii_case(path));
        if matches!(&alike[..], [other] if other != path) {
            let why = "the name of another topic differs only in case, which this file system \
                       ignores; move the log directory to a case-sensitive volume";
            return Err(failed("create")(io::Error::new(io::ErrorKind::AlreadyExists, why)));
        }
        if has_records(path).map_err(failed("list"))? {
            let away =
                LogPath::new(path).rename_as(DirSuffix::Stray).map_err(failed("set aside"))?;
            report_stray(&away, "it was found where a new log is to be made");
            return Ok(());
        }
        fs::remove_dir_all(path).map_err(failed("delete"))
    }

    /// Removes what a power failure has left of a log that begins again in another directory: no topic, and no record.
    pub(super) fn remove_remains(&self, name: &str) {
        let (path, _alone) = (self.path.join(name), self.names());
        let is_worthless = fs::is_dir(&path)
            && matches!((read_topic(&path), has_records(&path)), (Ok(None), Ok(false)));
        if is_worthless && let Err(error) = fs::remove_dir_all(&path) {
            tracing::warn!(path = %path.display(), %error, "cannot delete the remains of a log");
        }
    }

    /// Schedules the deletion of a renamed log.
    pub(super) fn doom(self: &Arc<Directory>, job: DeleteJob) {
        let mut doomed = lock(&self.doomed);
        doomed.push(job);
        // The first log starts the task that deletes all of them.
        let is_first = doomed.len() == 1;
        drop(doomed);
        if is_first {
            self.schedule_deletions();
        }
    }

    pub(super) fn schedule_deletions(self: &Arc<Directory>) {
        if lock(&self.doomed).is_empty() {
            return;
        }
        let directory = Arc::clone(self);
        (self.background)(Box::new(move || directory.delete_doomed()));
    }

    /// A directory that waits for its deletion proves that its log is not lost. So it is deleted
    /// only when the checkpoints no longer contain the log.
    fn delete_doomed(&self) {
        let doomed = std::mem::take(&mut *lock(&self.doomed));
        if doomed.is_empty() {
            return;
        }
        if let Err(error) = self.write() {
            let error = crate::explain(&error);
            tracing::warn!(error, "the files of deleted partitions remain until the next attempt");
            lock(&self.doomed).extend(doomed);
            return;
        }
        for job in doomed {
            if let Err(error) = job.run() {
                tracing::warn!(%error, "cannot delete a partition");
            }
        }
    }
}

/// Reports a log without a partition to the operator, once.
pub(super) fn report_stray(kept_as: &Path, why: &str) {
    tracing::warn!(
        log = %kept_as.display(),
        "a log belongs to no partition of this broker and is kept under this name: {why}. \
         `kraft log dump --records` shows what is in its .log files; delete the directory if you do \
         not need it"
    );
}
