//! A limited number of open files: a broker with 10,000 partitions has 30,000 files, and cannot
//! keep a descriptor for each.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use rustc_hash::FxHashMap;

use crate::disk::log_path::LogPath;
use crate::fs::{File, Mode};

/// The suffix of damaged segments until the damage was reported.
pub(crate) const DAMAGED: &str = ".log.damaged";
/// Their suffix afterwards.
pub(crate) const REPORTED: &str = ".log.damaged.reported";

/// A cache of open files, shared by all logs of a process. Files are reference counted: one that
/// was evicted or deleted stays usable for its users.
#[derive(Debug)]
pub struct OpenFiles {
    capacity: usize,
    next_log: AtomicU64,
    cache: Mutex<Cache>,
}

#[derive(Debug, Default)]
struct Cache {
    open: FxHashMap<FileKey, Entry>,
    /// The order for second-chance eviction. The keys of removed files stay here until their turn,
    /// so the length of this queue is limited, not that of the map.
    order: VecDeque<FileKey>,
    /// How many files were removed from the cache.
    forgotten: u64,
}

#[derive(Debug)]
struct Entry {
    file: Arc<File>,
    used: bool,
}

/// Identifies a file of a log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct FileKey {
    pub log: u64,
    pub base: i64,
    pub kind: FileKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum FileKind {
    Log,
    OffsetIndex,
    TimeIndex,
    /// Aborted transactions. Only segments with an abort marker have this file.
    Aborted,
}

impl FileKind {
    pub(crate) const ALL: [FileKind; 4] =
        [FileKind::Log, FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::Aborted];

    pub(crate) fn suffix(self) -> &'static str {
        match self {
            FileKind::Log => "log",
            FileKind::OffsetIndex => "index",
            FileKind::TimeIndex => "timeindex",
            FileKind::Aborted => "txnindex",
        }
    }

    pub(crate) fn path(self, dir: &Path, base: i64) -> PathBuf {
        dir.join(format!("{base:020}.{}", self.suffix()))
    }
}

impl OpenFiles {
    /// A cache of at most `capacity` files (`open_files`), but at least one.
    pub fn new(capacity: usize) -> Arc<OpenFiles> {
        Arc::new(OpenFiles {
            capacity: capacity.max(1),
            next_log: AtomicU64::new(0),
            cache: Mutex::default(),
        })
    }

    /// The number of files in the cache.
    pub fn open_count(&self) -> usize {
        self.lock().open.len()
    }

    /// A number for a new log, which distinguishes its files from those of other logs.
    pub(crate) fn new_log(&self) -> u64 {
        self.next_log.fetch_add(1, Ordering::Relaxed)
    }

    /// Opens the file for reading and writing, unless it is open already. Creates it if `create` is
    /// set.
    pub(crate) fn open(
        &self,
        key: FileKey,
        place: &LogPath,
        create: bool,
    ) -> io::Result<Arc<File>> {
        let forgotten = match self.look_up(key) {
            Ok(file) => return Ok(file),
            Err(forgotten) => forgotten,
        };
        let mode = if create { Mode::Create } else { Mode::Write };
        let file = place.within(|dir| File::open_with(mode, key.kind.path(dir, key.base)))?;
        let file = Arc::new(file);
        self.keep(key, &file, forgotten);
        Ok(file)
    }

    /// The open file, or the present value of `forgotten`.
    fn look_up(&self, key: FileKey) -> Result<Arc<File>, u64> {
        let mut cache = self.lock();
        match cache.open.get_mut(&key) {
            Some(entry) => {
                entry.used = true;
                Ok(entry.file.clone())
            }
            None => Err(cache.forgotten),
        }
    }

    /// Adds a newly opened file to the cache. `forgotten` is the value from before it was opened.
    /// If it has changed, this file may have been deleted or renamed, and its name may belong to a
    /// new file. Then it is not cached.
    fn keep(&self, key: FileKey, file: &Arc<File>, forgotten: u64) {
        let mut cache = self.lock();
        if cache.forgotten != forgotten {
            return;
        }
        let evicted = cache.make_room(self.capacity);
        if cache.open.insert(key, Entry { file: file.clone(), used: false }).is_none() {
            cache.order.push_back(key);
        }
        drop(cache);
        drop(evicted); // closing a file may take time, so not under the lock
    }

    /// Removes a file that *was* renamed or deleted. Before that it would be too early, because
    /// another thread could open it again.
    pub(crate) fn forget(&self, key: FileKey) {
        let mut cache = self.lock();
        cache.forgotten += 1;
        let closed = cache.open.remove(&key);
        drop(cache);
        drop(closed);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Cache> {
        // The map is consistent between any two statements that change it.
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cache {
    fn make_room(&mut self, capacity: usize) -> Vec<Entry> {
        let mut evicted = Vec::new();
        while self.order.len() >= capacity {
            let Some(oldest) = self.order.pop_front() else { break };
            match self.open.get_mut(&oldest) {
                Some(entry) if entry.used => {
                    entry.used = false;
                    self.order.push_back(oldest);
                }
                Some(_) => evicted.extend(self.open.remove(&oldest)),
                None => {}
            }
        }
        evicted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_stays_bounded_and_evicted_files_remain_usable() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let (files, place) = (OpenFiles::new(4), LogPath::new(dir.path()));
        let key = |base| FileKey { log: 0, base, kind: FileKind::Log };
        let first = files.open(key(0), &place, true).expect("opens");
        for base in 1..100 {
            files.open(key(base), &place, true).expect("opens");
            if base % 3 == 0 {
                files.forget(key(base));
            }
            assert!(files.open_count() <= 4);
        }
        first.write_all_at(b"still mine", 0).expect("the handle still writes");
    }

    #[test]
    fn a_file_that_is_deleted_while_it_is_opened_is_not_cached() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let files = OpenFiles::new(4);
        let key = FileKey { log: 0, base: 0, kind: FileKind::Log };
        let path = key.kind.path(dir.path(), 0);
        // A reader starts to open the file ...
        let forgotten = files.look_up(key).expect_err("it is not open yet");
        let old = Arc::new(File::open_with(Mode::Create, &path).expect("is made"));
        // ... while the log deletes it and creates another one.
        std::fs::remove_file(&path).expect("is there");
        files.forget(key);
        files.keep(key, &old, forgotten);
        let new = files.open(key, &LogPath::new(dir.path()), true).expect("opens");
        new.write_all_at(b"new", 0).expect("writes");
        assert_eq!(std::fs::read(&path).expect("is there"), b"new");
    }
}
