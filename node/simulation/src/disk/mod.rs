//! A disk in memory, which loses in a power failure what Linux may lose.
//!
//! * Without an fsync of the file, each changed block may have any of its versions, and the size
//!   may be ahead of the content, which is then zeros.
//! * Without an fsync of the directory, a new, changed or removed name may be lost. The journal
//!   keeps the order in which names and sizes change, and makes a rename atomic.
//!
//! After each change the disk keeps a copy of itself, so that a test can stop its processes there.

mod content;
mod damage;
mod handle;
mod harm;
mod pieces;
mod state;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard};

use kraft_storage::fs::claims::Claims;
use kraft_storage::fs::{self, File, FileSystem, Mode, OpenFile, Space, Status};

use content::Content;
pub use damage::{Damaged, is_derived};
use handle::Handle;
pub(crate) use harm::Harm;
use pieces::Pause;
use state::Inode;
pub use state::State;

/// The disk after a change.
#[derive(Clone)]
pub struct Moment {
    pub after: String,
    pub state: State,
    /// The number that [`Disk::mark`] has set.
    pub mark: usize,
    /// A process can be killed here, but the disk cannot tell this from the end of the operation.
    pub is_within: bool,
}

/// A safeguard that is missing: the operation has no effect.
#[derive(Clone, Default)]
pub enum Missing {
    #[default]
    Nothing,
    /// Each fsync from this place in the source.
    Sync(String),
    /// The creation of files with this ending.
    Create(&'static str),
    /// The deletion of files with this ending.
    Remove(&'static str),
    /// A file that gets a name with this ending is deleted.
    Rename(&'static str),
}

struct Inner {
    state: State,
    /// `None` while nobody needs them, because they take time.
    moments: Option<Vec<Moment>>,
    mark: usize,
    missing: Missing,
    /// The place in the source of each fsync.
    syncs: Vec<String>,
    /// How many more files and writes the disk has room for.
    room: usize,
    /// How many more files can be synced.
    good_syncs: usize,
    /// A write or an fsync has failed.
    has_failed: bool,
    /// The remaining content of the file whose fsync has failed: the kernel has dropped the rest.
    dropped: Option<(Inode, Content)>,
    pause: Option<Pause>,
    open_files: usize,
}

#[derive(Clone)]
pub struct Disk(Arc<Mutex<Inner>>, Arc<Claims>);

impl Disk {
    /// This thread uses the disk from now on.
    pub fn insert(state: State) -> Disk {
        let (missing, syncs) = (Missing::Nothing, Vec::new());
        let inner = Inner {
            state,
            moments: None,
            mark: 0,
            missing,
            syncs,
            room: usize::MAX,
            good_syncs: usize::MAX,
            has_failed: false,
            dropped: None,
            pause: None,
            open_files: 0,
        };
        let disk = Disk(Arc::new(Mutex::new(inner)), Arc::default());
        fs::replace(Some(Rc::new(disk.clone())));
        disk
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap()
    }

    pub fn state(&self) -> State {
        self.lock().state.clone()
    }

    /// Identifies the file that has this name now.
    pub(crate) fn inode(&self, path: &Path) -> Option<u64> {
        self.lock().state.find(path).ok()
    }

    pub(crate) fn open_files(&self) -> usize {
        self.lock().open_files
    }

    /// The disk has changed while processes use it.
    pub fn set_state(&self, state: State) {
        self.lock().state = state;
    }

    /// Undoes what `work` does to the disk.
    pub fn undone<T>(&self, work: impl FnOnce() -> T) -> T {
        let (state, moments) = (self.state(), self.lock().moments.take());
        let result = work();
        let mut inner = self.lock();
        (inner.state, inner.moments) = (state, moments);
        result
    }

    /// This moment and later ones get this number.
    pub fn mark(&self, mark: usize) {
        self.lock().mark = mark;
        let shown = || "an operation that is complete, or about to begin".to_owned();
        self.change(shown, |_| Ok(())).unwrap();
    }

    /// From now on this safeguard is missing, and every moment is kept.
    pub fn record(&self, missing: Missing) {
        let mut inner = self.lock();
        (inner.missing, inner.moments) = (missing, Some(Vec::new()));
    }

    pub fn moments(&self) -> Vec<Moment> {
        self.lock().moments.clone().unwrap_or_default()
    }

    /// The disk will be full after this many new files and writes.
    pub fn set_room(&self, room: usize) {
        self.lock().room = room;
    }

    /// Takes some room. False for the last write, which is incomplete.
    fn take_room(&self) -> io::Result<bool> {
        let mut inner = self.lock();
        let Some(room) = inner.room.checked_sub(1) else {
            inner.has_failed = true;
            return Err(ErrorKind::StorageFull.into());
        };
        inner.room = room;
        Ok(room > 0)
    }

    /// One fsync fails after this many, and the kernel drops what it should have written.
    pub fn fail_sync_after(&self, good: usize) {
        self.lock().good_syncs = good;
    }

    /// Whether an fsync will fail.
    pub(crate) fn will_fail(&self) -> bool {
        self.lock().good_syncs < usize::MAX / 2
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.lock().has_failed
    }

    /// Whether an fsync has failed. A disk that was only full has lost nothing.
    pub(crate) fn has_lost_data(&self) -> bool {
        self.lock().dropped.is_some()
    }

    /// The content for the next process, if this one is killed.
    pub fn left(&self) -> State {
        let inner = self.lock();
        let mut state = inner.state.clone();
        if let Some((inode, content)) = &inner.dropped
            && let Ok(file) = state.file_mut(*inode)
        {
            *file = content.clone();
        }
        state
    }

    fn take_sync(&self, inode: Inode) -> io::Result<()> {
        let mut inner = self.lock();
        let Some(good) = inner.good_syncs.checked_sub(1) else {
            let left =
                inner.state.file(inode)?.survivor(u64::MAX, &mut |all| fastrand::usize(..all));
            (inner.good_syncs, inner.has_failed) = (usize::MAX, true);
            inner.dropped = Some((inode, left));
            // File systems that allocate late report a lack of space in this way.
            let kind = if fastrand::bool() { ErrorKind::Other } else { ErrorKind::StorageFull };
            return Err(io::Error::new(kind, "the disk has failed"));
        };
        inner.good_syncs = good;
        Ok(())
    }

    /// The place in the source of each fsync.
    pub fn syncs(&self) -> Vec<String> {
        self.lock().syncs.clone()
    }

    fn change<T>(
        &self,
        after: impl Fn() -> String,
        change: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut inner = self.lock();
        let result = change(&mut inner.state)?;
        if tracing::enabled!(tracing::Level::TRACE) {
            tracing::trace!("{}", after());
        }
        let Inner { state, moments, mark, .. } = &mut *inner;
        if let Some(moments) = moments {
            let (state, mark) = (state.clone(), *mark);
            moments.push(Moment { after: after(), state, mark, is_within: false });
        }
        Ok(result)
    }
}

fn ends(path: &Path, end: &str) -> bool {
    path.to_string_lossy().ends_with(end)
}

impl FileSystem for Disk {
    fn open(&self, path: &Path, mode: Mode) -> io::Result<File> {
        let _operation = self.operate();
        let found = self.lock().state.find(path);
        let is_missing = matches!(self.lock().missing, Missing::Create(end) if ends(path, end));
        let inode = match (found, mode) {
            (Ok(_), Mode::New) => return Err(ErrorKind::AlreadyExists.into()),
            (Ok(inode), Mode::Truncate) => {
                let shown = || format!("emptying {}", path.display());
                self.change(shown, |state| state.file_mut(inode).map(|file| file.set_len(0)))?;
                inode
            }
            (Ok(inode), _) => inode,
            (Err(error), Mode::Read | Mode::Write) => return Err(error),
            (Err(_), _) => {
                self.take_room()?;
                let shown = || format!("creating {}", path.display());
                let inode = self.change(shown, |state| state.create(path, false))?;
                if is_missing {
                    self.change(String::new, |state| state.remove(path, false))?;
                }
                inode
            }
        };
        Ok(File::Other(Box::new(Handle::open(self, inode, path.to_owned()))))
    }

    fn status(&self, path: &Path) -> io::Result<Status> {
        let inode = self.lock().state.find(path)?;
        Handle::open(self, inode, PathBuf::new()).status()
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        let _operation = self.operate();
        let inner = self.lock();
        let names = inner.state.list(inner.state.find(dir)?)?;
        Ok(names.map(|name| dir.join(name)).collect())
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        let _operation = self.operate();
        self.take_room()?;
        let shown = || format!("creating the directory {}", dir.display());
        self.change(shown, |state| state.create(dir, true).map(drop))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let _operation = self.operate();
        if matches!(self.lock().missing, Missing::Rename(end) if ends(to, end)) {
            return self.remove_dir_all(from);
        }
        let shown = || format!("renaming {} to {}", from.display(), to.display());
        self.change(shown, |state| state.rename(from, to))
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let _operation = self.operate();
        if matches!(self.lock().missing, Missing::Remove(end) if ends(path, end)) {
            return Ok(());
        }
        self.change(|| format!("deleting {}", path.display()), |state| state.remove(path, false))
    }

    fn remove_dir_all(&self, dir: &Path) -> io::Result<()> {
        for path in self.list(dir)? {
            if fs::is_dir(&path) { self.remove_dir_all(&path) } else { self.remove_file(&path) }?;
        }
        self.change(|| format!("deleting {}", dir.display()), |state| state.remove(dir, true))
    }

    /// Each file or write that fits counts as 16 MiB. So brokers refuse producers when 64 are left, and the disk can
    /// still become full between two looks.
    fn space(&self, _: &Path) -> io::Result<Space> {
        let total = 1 << 40;
        Ok(Space { total, free: (self.lock().room as u64).saturating_mul(16 << 20).min(total) })
    }

    fn claims(&self) -> &Claims {
        &self.1
    }
}
