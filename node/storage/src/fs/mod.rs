//! The file system, as far as logs and checkpoints use it.
//!
//! It has two implementations: Linux, and one in the tests that is in memory and loses in a power
//! failure what was not synced ([`replace`]). An open [`File`] knows to which it belongs, so reads
//! and appends do not ask.
//!
//! The functions of this module wait for a file descriptor, so that a lack of them is not mistaken
//! for a broken disk (see [`retry_for_descriptor`]). Those of [`File`] do not.

pub mod claims;
mod delay;
mod file;
mod linux;

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

use claims::Claims;
pub use delay::delay_syncs;
pub use file::{File, OpenFile, Status, syncs};
pub(crate) use linux::Linux;

use crate::descriptors::retry_for_descriptor;

/// How a file is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// For reading. Only this opens directories, too.
    Read,
    /// For reading and writing. The file exists.
    Write,
    /// For reading and writing. A missing file is created.
    Create,
    /// As `Create`, but the file is then empty.
    Truncate,
    /// As `Create`, but an existing file is an error.
    New,
}

/// The size of a file system, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Space {
    pub total: u64,
    /// The part that this process could still fill.
    pub free: u64,
}

/// The operations on paths. Their results and errors are those of `std::fs`.
pub trait FileSystem {
    fn open(&self, path: &Path, mode: Mode) -> io::Result<File>;
    fn status(&self, path: &Path) -> io::Result<Status>;
    /// The paths of all entries, in any order.
    fn list(&self, dir: &Path) -> io::Result<Vec<PathBuf>>;
    fn create_dir(&self, dir: &Path) -> io::Result<()>;
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    fn remove_dir_all(&self, dir: &Path) -> io::Result<()>;
    /// That of the file system with `dir`.
    fn space(&self, _dir: &Path) -> io::Result<Space> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Those of the process that uses this file system.
    fn claims(&self) -> &Claims;
}

thread_local! {
    static REPLACED: RefCell<Option<Rc<dyn FileSystem>>> = const { RefCell::new(None) };
}

/// For tests: this thread uses another file system from now on, or Linux again.
pub fn replace(other: Option<Rc<dyn FileSystem>>) {
    REPLACED.set(other);
}

/// Whether this thread uses another file system. Other threads do not.
pub fn is_replaced() -> bool {
    REPLACED.with_borrow(Option::is_some)
}

static SKIPS_SYNCS: AtomicBool = AtomicBool::new(false);

/// This process makes no fsync from now on. Only for data that is deleted when its processes end: a
/// killed process loses nothing by it, but a power failure can leave any file damaged.
pub fn skip_syncs() {
    SKIPS_SYNCS.store(true, Ordering::Relaxed);
}

pub fn skips_syncs() -> bool {
    SKIPS_SYNCS.load(Ordering::Relaxed)
}

fn with<T>(work: impl FnOnce(&dyn FileSystem) -> T) -> T {
    REPLACED.with_borrow(|replaced| match replaced {
        Some(other) => work(&**other),
        None => work(&Linux),
    })
}

pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
    open_with(Mode::Read, path)
}

/// Truncates the file if it exists.
pub fn create(path: impl AsRef<Path>) -> io::Result<File> {
    open_with(Mode::Truncate, path)
}

pub(crate) fn open_with(mode: Mode, path: impl AsRef<Path>) -> io::Result<File> {
    retry_for_descriptor(|| File::open_with(mode, &path))
}

pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    open(path)?.read_all()
}

pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    let text = String::from_utf8(read(path)?);
    text.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

pub fn write(path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
    create(path)?.write_all_at(content.as_ref(), 0)
}

pub fn status(path: impl AsRef<Path>) -> io::Result<Status> {
    with(|fs| fs.status(path.as_ref()))
}

pub fn space(dir: impl AsRef<Path>) -> io::Result<Space> {
    with(|fs| fs.space(dir.as_ref()))
}

pub fn exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match status(path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

pub fn is_dir(path: impl AsRef<Path>) -> bool {
    status(path).is_ok_and(|status| status.is_dir)
}

/// The paths of all entries of a directory, in any order.
pub fn list(dir: impl AsRef<Path>) -> io::Result<Vec<PathBuf>> {
    retry_for_descriptor(|| with(|fs| fs.list(dir.as_ref())))
}

pub fn create_dir(dir: impl AsRef<Path>) -> io::Result<()> {
    with(|fs| fs.create_dir(dir.as_ref()))
}

/// Creates the missing parents of `dir`, too. It may exist already.
pub fn create_dir_all(dir: impl AsRef<Path>) -> io::Result<()> {
    let dir = dir.as_ref();
    match (create_dir(dir), dir.parent()) {
        (Err(error), Some(parent)) if error.kind() == io::ErrorKind::NotFound => {
            create_dir_all(parent)?;
            create_dir(dir)
        }
        (Err(_), _) if is_dir(dir) => Ok(()),
        (created, _) => created,
    }
}

pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    with(|fs| fs.rename(from.as_ref(), to.as_ref()))
}

pub fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    with(|fs| fs.remove_file(path.as_ref()))
}

pub fn remove_dir_all(dir: impl AsRef<Path>) -> io::Result<()> {
    retry_for_descriptor(|| with(|fs| fs.remove_dir_all(dir.as_ref())))
}
