//! Work that waits for the disk, separated from the log so that another thread can do it.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use kraft_model::Offset;

use crate::disk::dir_suffix::DirSuffix;
use crate::disk::log_path::LogPath;
use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::fs::{self, File};
use crate::journal::{Commit, Journaled};
use crate::limits::FLUSH_SEGMENTS;
use crate::log::SegmentedLog;
use crate::log::flush_limit::FlushLimit;
use crate::log::producers::aborted_checksums;
use crate::log::producers::resume_point::ResumeJob;
use crate::log::producers::snapshots::{self, Expired};
use crate::log::producers::source::ProducerHeaders;
use crate::state_files::{checkpoint, sync_notes};

/// The size of an active segment from which a producer snapshot at a stop costs less than checking its batches at the start.
const SNAPSHOT_WORTH: u64 = 128 << 10;

/// Flushes a log up to its end at the time when the job was created. Report success to the log's
/// `flushed_up_to`. After a failure the state of the disk is unknown, since a second fsync may
/// wrongly succeed, so the process must stop.
#[derive(Debug)]
pub struct FlushJob {
    pub(crate) end: Offset,
    place: Arc<LogPath>,
    /// The log's creation or truncation in the journal.
    last_change: Option<Commit>,
    files: Vec<Result<(PathBuf, Arc<File>), StorageError>>,
    /// Sync the directory first: it contains the record of a truncation, which must be durable
    /// before the truncated file.
    sync_dir_first: bool,
    sync_dir: bool,
    /// The names and contents of small files to replace.
    texts: Vec<(&'static str, String)>,
    /// Producer snapshots to write at the ends of newly sealed segments.
    producers: Vec<(Offset, ProducerHeaders)>,
    limit: FlushLimit,
    /// The producers that the snapshots leave out.
    expired: Option<Expired>,
    pub(crate) resume_point: Option<ResumeJob>,
    /// See [`LogConfig::notes_syncs`](crate::LogConfig::notes_syncs).
    notes_sync: bool,
}

/// The result of a successful flush job, for [`SegmentedLog::flushed_up_to`].
#[derive(Debug)]
pub struct Flushed {
    end: Offset,
    limit: FlushLimit,
}

impl Flushed {
    /// Whether the flush counts for this offset, and so has not begun before the log restarted there.
    pub(crate) fn reaches(&self, offset: Offset) -> bool {
        self.limit.apply(self.end) >= offset
    }
}

impl FlushJob {
    /// The offset up to which the log is flushed after this job.
    pub fn end(&self) -> Offset {
        self.end
    }

    pub(crate) fn without(self, expired: Option<Expired>) -> FlushJob {
        FlushJob { expired, ..self }
    }

    /// The number of files that stay open until this job is run.
    pub fn open_files(&self) -> usize {
        self.files.len()
    }

    /// Flushes. Waits for the disk.
    ///
    /// # Errors
    ///
    /// [`StorageError::Flush`], or a file cannot be written. The log must not be used after it.
    pub fn run(self) -> Result<Flushed, StorageError> {
        let place = &*self.place;
        let in_place = |result: io::Result<()>| match result {
            // A deleted log need not be flushed.
            Err(_) if place.is_deleted() => Ok(()),
            result => result.map_err(|source| StorageError::Flush { path: place.dir(), source }),
        };
        // If the journal has no room, a replay may bring truncated records back, but only where no others have replaced them.
        self.last_change.as_ref().map(Commit::run).transpose()?;
        if self.sync_dir_first {
            in_place(place.sync())?;
        }
        for file in self.files {
            let (path, file) = file?;
            file.sync_data().map_err(|source| StorageError::Flush { path, source })?;
        }
        for (name, text) in self.texts {
            match place.replace_file(name, text.as_bytes()) {
                Err(_) if place.is_deleted() => {}
                // No fsync has failed, so a full disk has lost nothing.
                written => written.context("write", &place.dir().join(name))?,
            }
        }
        for (at, source) in self.producers {
            snapshots::write_snapshot(at, &source, &self.limit, self.expired)?;
        }
        if self.sync_dir {
            in_place(place.sync())?;
        }
        if let Some(Err(error)) =
            self.resume_point.map(|job| job.run(place, &self.limit, self.expired))
        {
            tracing::debug!(log = %place.dir().display(), %error, "no resume point was written");
        }
        if self.notes_sync {
            sync_notes::write(place, self.end)?;
        }
        Ok(Flushed { end: self.end, limit: self.limit })
    }
}

/// Deletes files that a log has renamed. For large files this takes time.
#[derive(Debug)]
pub struct DeleteJob {
    files: Vec<PathBuf>,
    dir: Option<PathBuf>,
}

impl DeleteJob {
    /// Deletes a directory that was renamed ([`DirSuffix`]).
    pub fn of(dir: PathBuf) -> DeleteJob {
        DeleteJob { files: Vec::new(), dir: Some(dir) }
    }

    pub(crate) fn of_file(file: PathBuf) -> DeleteJob {
        DeleteJob { files: vec![file], dir: None }
    }

    /// # Errors
    ///
    /// The first file that could not be deleted. The others are deleted.
    pub fn run(self) -> Result<(), StorageError> {
        let mut result = Ok(());
        for path in self.files {
            let deleted = match fs::remove_file(&path) {
                // A new segment that did not replace others is in a directory of its own.
                Err(error) if error.kind() == io::ErrorKind::IsADirectory => {
                    fs::remove_dir_all(&path)
                }
                deleted => deleted,
            };
            if let Err(source) = deleted
                && source.kind() != io::ErrorKind::NotFound
                && result.is_ok()
            {
                result = Err(StorageError::Io { operation: "delete", path, source });
            }
        }
        match self.dir {
            Some(dir) => result.and(fs::remove_dir_all(&dir).context("delete", &dir)),
            None => result,
        }
    }
}

impl SegmentedLog {
    /// A job that flushes the whole log.
    pub fn flush_job(&mut self) -> FlushJob {
        self.flush_job_to(self.end())
    }

    /// A job that flushes the oldest sealed segments that are not flushed yet. Call this after appends,
    /// until there is no job, so that the next start has to scan one segment and not many.
    pub fn sealed_flush_job(&mut self) -> Option<FlushJob> {
        let end = self.end_of_backlog_job().unwrap_or(self.active.base);
        self.has_unflushed_segments().then(|| self.flush_job_to(end))
    }

    /// The end of the next job, if the unflushed segments are too many for one.
    pub(crate) fn end_of_backlog_job(&self) -> Option<Offset> {
        let second = self.sealed.partition_point(|segment| segment.base <= self.flushed);
        self.sealed.get(second + FLUSH_SEGMENTS - 1).map(|segment| segment.base)
    }

    pub(crate) fn has_unflushed_segments(&self) -> bool {
        self.active.base > self.flushed
    }

    fn flush_job_to(&mut self, end: Offset) -> FlushJob {
        let mut files: Vec<_> = std::mem::take(&mut self.extra_sync)
            .into_iter()
            .map(|(name, text)| {
                let path = self.home.place.dir().join(name);
                let open = || self.home.place.within(|dir| File::open(dir.join(name)));
                let opened = match open() {
                    // D7: a missing file is damage, and no failure of its disk.
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {
                        self.names_changed = true;
                        self.home
                            .place
                            .within(|dir| fs::write(dir.join(name), &text))
                            .and_then(|()| open())
                    }
                    opened => opened,
                };
                match opened {
                    Ok(file) => Ok((path, Arc::new(file))),
                    Err(source) => Err(StorageError::Flush { path, source }),
                }
            })
            .collect();
        if let Some(snapshot) = self.take_unsynced_snapshot() {
            files.push(snapshot);
            self.names_changed = true;
        }
        let mut sealed_ends: Vec<Offset> = Vec::new();
        let ends = self.sealed.iter().skip(1).map(|s| s.base).chain([self.active.base]);
        let below = ends.clone().take_while(|segment_end| *segment_end <= end).count();
        for (segment, segment_end) in self.sealed.iter().zip(ends).take(below) {
            if segment_end > self.flushed || segment.is_unsynced {
                files.extend(self.handles(segment.base, &FileKind::ALL));
                sealed_ends.push(segment_end);
            }
        }
        if end > self.active.base && self.active.size > 0 {
            files.extend(self.handles(self.active.base, &[FileKind::Log]));
            if self.with_aborted.contains_key(&self.active.base) {
                files.extend(self.handles(self.active.base, &[FileKind::Aborted]));
            }
        }
        self.sealed.iter_mut().take(below).for_each(|segment| segment.is_unsynced = false);
        let checksums =
            sealed_ends.last().and_then(|_| self.aborted_checksums(end.min(self.active.base)));
        let producers = sealed_ends.into_iter().filter_map(|at| self.snapshot_order(at)).collect();
        self.header_digests.forget_below(self.segment_base(self.flushed));
        let epochs = std::mem::take(&mut self.epochs_changed)
            .then(|| (checkpoint::EPOCHS, checkpoint::epochs_text(self.epochs.entries())));
        FlushJob {
            end,
            place: self.home.place.clone(),
            last_change: self.journaled.as_deref().and_then(Journaled::last_change),
            files,
            sync_dir_first: !self.truncation_notes.is_empty(),
            sync_dir: std::mem::take(&mut self.names_changed),
            texts: epochs.into_iter().chain(checksums).collect(),
            producers,
            limit: self.flush_limits.for_job(),
            expired: None,
            resume_point: None,
            notes_sync: self.config.notes_syncs,
        }
    }

    /// A job that flushes no records, and counts for no offset.
    pub(crate) fn empty_job(&mut self) -> FlushJob {
        let snapshot = self.take_unsynced_snapshot();
        let sync_dir = snapshot.is_some();
        FlushJob {
            end: Offset(-1),
            place: self.home.place.clone(),
            last_change: None,
            files: snapshot.into_iter().collect(),
            sync_dir_first: false,
            sync_dir,
            texts: Vec::new(),
            producers: Vec::new(),
            limit: self.flush_limits.for_job(),
            expired: None,
            resume_point: None,
            notes_sync: false,
        }
    }

    /// The state of the producers behind a hole is not known.
    fn snapshot_order(&self, at: Offset) -> Option<(Offset, ProducerHeaders)> {
        let is_known = self.holes().first().is_none_or(|hole| at <= hole.from);
        is_known.then(|| (at, ProducerHeaders::below(self, at)))
    }

    /// The file for the segments that begin below `end`. A log without aborted transactions needs none.
    pub(crate) fn aborted_checksums(&mut self, end: Offset) -> Option<(&'static str, String)> {
        self.has_aborted_checksums |= !self.with_aborted.is_empty();
        let text = || (aborted_checksums::NAME, aborted_checksums::text(&self.with_aborted, end));
        self.has_aborted_checksums.then(text)
    }

    fn handles(
        &self,
        base: Offset,
        kinds: &[FileKind],
    ) -> Vec<Result<(PathBuf, Arc<File>), StorageError>> {
        // A small segment has no index. A missing sealed segment is a hole (D9), and no failure of its disk.
        let may_lack = |kind| kind != FileKind::Log || self.may_repair && base < self.active.base;
        let open = |kind: &FileKind| {
            let path = self.home.path(*kind, base);
            match self.home.open(*kind, base) {
                Ok(file) => Some(Ok((path, file))),
                Err(error) if error.kind() == io::ErrorKind::NotFound && may_lack(*kind) => None,
                Err(source) => Some(Err(StorageError::Flush { path, source })),
            }
        };
        kinds.iter().filter_map(open).collect()
    }

    /// A flush job has succeeded. If the log was truncated since, [`SegmentedLog::flushed`] stays
    /// below the job's end, and another job is needed.
    pub fn flushed_up_to(&mut self, flushed: Flushed) {
        let end = flushed.limit.apply(flushed.end);
        self.flushed = self.flushed.max(end.min(self.end()));
        self.journaled.iter_mut().for_each(|journaled| journaled.segments_synced(end));
    }

    pub(crate) fn has_garbage(&self) -> bool {
        !self.garbage.is_empty()
    }

    /// A job that deletes the renamed files, if there are any.
    pub fn take_garbage(&mut self) -> Option<DeleteJob> {
        self.has_garbage()
            .then(|| DeleteJob { files: std::mem::take(&mut self.garbage), dir: None })
    }

    /// Renames the log's directory, so that its name is free, and returns the job that deletes it.
    pub(crate) fn into_garbage(self) -> Result<DeleteJob, StorageError> {
        let away = self.home.place.rename_as(DirSuffix::Deleted).context("rename", &self.dir())?;
        let bases = self.sealed.iter().map(|segment| segment.base).chain([self.active.base]);
        for key in bases.flat_map(|base| FileKind::ALL.map(|kind| self.home.key(kind, base))) {
            self.home.files.forget(key);
        }
        Ok(DeleteJob::of(away))
    }

    /// The job of an orderly stop: flushes everything including the indexes, and writes a producer
    /// snapshot if the active segment is large.
    pub fn close_job(&mut self) -> FlushJob {
        let end = self.end();
        let spilled = self.active.finish(&self.home);
        let mut job = self.flush_job();
        if self.active.size > 0 {
            job.files.extend(self.handles(self.active.base, &FileKind::ALL));
            if let Err(source) = spilled {
                let path = self.home.path(FileKind::OffsetIndex, self.active.base);
                job.files.push(Err(StorageError::Io { operation: "write", path, source }));
            }
        }
        if self.active.size > SNAPSHOT_WORTH {
            job.producers.extend(self.snapshot_order(end));
        }
        job.texts.extend(self.aborted_checksums(end));
        job
    }
}
