//! The path of a log's directory.
//!
//! The directory is renamed when its log is deleted or replaced by another log of the same name. At
//! that moment other threads may be flushing or searching. They use the path only within
//! [`LogPath::within`], and so always get the files of this log and never those of the next one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use kraft_model::metadata::METADATA_TOPIC;

use crate::descriptors::retry_for_descriptor;
use crate::disk::dir_suffix::{DirSuffix, suffixed_name};
use crate::error::{Context, StorageError};
use crate::fs::{self, File, Mode};

/// The path of one log, shared by all users of its files.
#[derive(Debug)]
pub struct LogPath {
    at: RwLock<At>,
}

#[derive(Debug)]
struct At {
    dir: PathBuf,
    is_deleted: bool,
}

impl LogPath {
    pub fn new(dir: &Path) -> Arc<LogPath> {
        Arc::new(LogPath { at: RwLock::new(At { dir: dir.to_owned(), is_deleted: false }) })
    }

    fn read(&self) -> RwLockReadGuard<'_, At> {
        self.at.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The present path, for messages only: the directory can be renamed at any time.
    pub fn dir(&self) -> PathBuf {
        self.read().dir.clone()
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.read().is_deleted
    }

    /// Calls `work` with the directory's path, and prevents renames during the call. `work` must
    /// not wait for the disk longer than a lookup takes. It is called again if no file descriptor
    /// is free.
    ///
    /// # Errors
    ///
    /// `NotFound` if the log is deleted; also those of `work`.
    pub(crate) fn within<T>(&self, mut work: impl FnMut(&Path) -> io::Result<T>) -> io::Result<T> {
        retry_for_descriptor(|| {
            let at = self.read();
            if at.is_deleted {
                return Err(io::Error::new(io::ErrorKind::NotFound, "the log is deleted"));
            }
            work(&at.dir)
        })
    }

    /// Replaces a file of the directory that can be made again from the log. A kill leaves the old
    /// or the new content. After a power failure it may be missing or incomplete, because waiting
    /// for the disk is not worth it.
    pub(crate) fn replace_file(&self, name: &str, content: &[u8]) -> io::Result<()> {
        let beside = format!("{name}.tmp");
        let create = |dir: &Path| File::open_with(Mode::Truncate, dir.join(&beside));
        let file = self.within(create)?;
        file.write_all_at(content, 0)?;
        drop(file);
        self.within(|dir| fs::rename(dir.join(&beside), dir.join(name)))
    }

    /// Syncs the directory, so that created, renamed and deleted files in it are durable.
    #[track_caller]
    pub(crate) fn sync(&self) -> io::Result<()> {
        self.within(|dir| File::open(dir))?.sync_all()
    }

    /// Renames the directory, so that its name is free, and returns the new path. A directory that
    /// was already renamed keeps its name, unless the log is now deleted.
    ///
    /// # Errors
    ///
    /// If it cannot be renamed.
    pub(crate) fn rename_as(&self, why: DirSuffix) -> io::Result<PathBuf> {
        let mut at = self.at.write().unwrap_or_else(PoisonError::into_inner);
        let has_given_way = DirSuffix::of(&at.dir).is_some();
        if !has_given_way || why == DirSuffix::Deleted {
            let away = suffixed_name(&at.dir, why);
            fs::rename(&at.dir, &away)?;
            at.dir = away;
        }
        at.is_deleted = why == DirSuffix::Deleted;
        Ok(at.dir.clone())
    }
}

/// Creates the directory `dir` with everything that `fill` puts into it, atomically: after a kill
/// it is complete or does not exist. `free_name` renames a directory that still has this name. It
/// is called last, so that the old log keeps its name if the disk is too full for the new one.
pub(crate) fn create_atomically(
    dir: &Path,
    fill: impl FnOnce(&Path) -> io::Result<()>,
    free_name: impl FnOnce() -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let unfinished = suffixed_name(dir, DirSuffix::Unfinished);
    fs::create_dir(&unfinished).context("create", dir)?;
    if let Err(error) = fill(&unfinished).context("create", dir).and_then(|()| free_name()) {
        let _ = fs::remove_dir_all(&unfinished);
        return Err(error);
    }
    // If this fails, the unfinished directory shows the next start that the old log is not lost.
    fs::rename(&unfinished, dir).context("create", dir)
}

/// The topic and the partition in a directory's name, such as `orders-3`. `None` for the metadata
/// log.
pub(crate) fn topic_partition(name: &str) -> Option<(&str, i32)> {
    let (topic, partition) = name.rsplit_once('-')?;
    let is_number = !partition.is_empty() && partition.bytes().all(|byte| byte.is_ascii_digit());
    if !is_number || topic.is_empty() || topic == METADATA_TOPIC {
        return None;
    }
    Some((topic, partition.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_keeps_its_name_if_its_replacement_cannot_be_created() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let dir = home.path().join("t-0");
        fs::create_dir(&dir).expect("a directory");
        let full = |_: &Path| Err(io::ErrorKind::StorageFull.into());
        let made = create_atomically(&dir, full, || panic!("the old log must keep its name"));
        assert!(made.is_err_and(|error| error.is_full()));
        assert_eq!(fs::list(home.path()).expect("a directory"), [dir]);
    }
}
