//! An open file.

use std::fs;
use std::io::{self, IoSlice};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::panic::Location;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use rustix::buffer::spare_capacity;
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;

use super::{Mode, claims, skips_syncs, with};

/// An open file, or an open directory that will be synced.
#[derive(Debug)]
pub enum File {
    /// Of the kernel, on macOS too.
    Linux(fs::File),
    /// Of the file system that has [replaced](super::replace) Linux.
    Other(Box<dyn OpenFile>),
}

/// The metadata of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Status {
    pub size: u64,
    pub modified: SystemTime,
    /// Identifies the file, whatever its name is.
    pub inode: u64,
    pub is_dir: bool,
}

/// A file of another file system.
pub trait OpenFile: std::fmt::Debug + Send + Sync {
    fn status(&self) -> io::Result<Status>;
    /// May read less than all of `bytes`, and nothing only at the file's end.
    fn read_at(&self, bytes: &mut [u8], position: u64) -> io::Result<usize>;
    /// May write less than all of `bytes`.
    fn write_at(&self, bytes: &[u8], position: u64) -> io::Result<usize>;
    fn set_len(&self, size: u64) -> io::Result<()>;
    fn set_modified(&self, time: SystemTime) -> io::Result<()>;
    /// `place` is the caller in the source, so that a test can leave out each fsync alone.
    fn sync(&self, place: &'static Location<'static>) -> io::Result<()>;
    /// Whether no other process has locked the file.
    fn lock(&self) -> io::Result<bool>;
}

impl From<fs::File> for File {
    fn from(file: fs::File) -> File {
        File::Linux(file)
    }
}

impl TryFrom<fs::Metadata> for Status {
    type Error = io::Error;

    fn try_from(found: fs::Metadata) -> io::Result<Status> {
        let (size, inode, is_dir) = (found.len(), found.ino(), found.is_dir());
        Ok(Status { size, modified: found.modified()?, inode, is_dir })
    }
}

impl File {
    pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
        File::open_with(Mode::Read, path)
    }

    pub(crate) fn open_with(mode: Mode, path: impl AsRef<Path>) -> io::Result<File> {
        with(|fs| fs.open(path.as_ref(), mode))
    }

    pub fn status(&self) -> io::Result<Status> {
        match self {
            File::Linux(file) => file.metadata()?.try_into(),
            File::Other(file) => file.status(),
        }
    }

    pub fn size(&self) -> io::Result<u64> {
        Ok(self.status()?.size)
    }

    /// Exactly `count` bytes at `position`. Their memory is not zeroed first.
    pub fn read_at(&self, position: u64, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.read_on(&mut bytes, position, count)?;
        Ok(bytes)
    }

    /// Extends `bytes`, which are those at `position`, to exactly `count`.
    pub(crate) fn read_on(
        &self,
        bytes: &mut Vec<u8>,
        position: u64,
        count: usize,
    ) -> io::Result<()> {
        bytes.reserve_exact(count.saturating_sub(bytes.len()));
        while bytes.len() < count {
            if self.read_more(bytes, position)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        bytes.truncate(count);
        Ok(())
    }

    /// The whole file. Files of the kernel do not know their size.
    pub fn read_all(&self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(self.size()? as usize + 1);
        while self.read_more(&mut bytes, 0)? > 0 {
            bytes.reserve(1);
        }
        Ok(bytes)
    }

    /// Continues to read a part of the file that begins at `position`, as far as `bytes` has room.
    fn read_more(&self, bytes: &mut Vec<u8>, position: u64) -> io::Result<usize> {
        let before = bytes.len();
        let at = position + before as u64;
        match self {
            File::Linux(file) => loop {
                match rustix::io::pread(file, spare_capacity(bytes), at) {
                    Err(Errno::INTR) => bytes.truncate(before),
                    read => return Ok(read?),
                }
            },
            File::Other(file) => {
                bytes.resize(bytes.capacity(), 0);
                let read = file.read_at(&mut bytes[before..], at);
                bytes.truncate(before + *read.as_ref().unwrap_or(&0));
                read
            }
        }
    }

    /// Fills `bytes` from the file at `position`.
    pub fn read_exact_at(&self, bytes: &mut [u8], position: u64) -> io::Result<()> {
        match self {
            File::Linux(file) => file.read_exact_at(bytes, position),
            File::Other(_) => {
                bytes.copy_from_slice(&self.read_at(position, bytes.len())?);
                Ok(())
            }
        }
    }

    /// False if a read at this position would wait for the device. Not every system tells.
    pub(crate) fn is_cached(&self, position: u64) -> bool {
        match self {
            File::Linux(file) => is_cached(file, position),
            File::Other(_) => true,
        }
    }

    pub fn write_all_at(&self, bytes: &[u8], position: u64) -> io::Result<()> {
        self.write_all_vectored_at(&mut [IoSlice::new(bytes)], position)
    }

    /// Writes all `pieces`, one after the other.
    pub(crate) fn write_all_vectored_at(
        &self,
        pieces: &mut [IoSlice<'_>],
        position: u64,
    ) -> io::Result<()> {
        write_all(pieces, position, |pieces, position| match self {
            File::Linux(file) => Ok(rustix::io::pwritev(file, pieces, position)?),
            File::Other(file) => {
                let bytes: Vec<u8> =
                    pieces.iter().flat_map(|piece| piece.iter().copied()).collect();
                file.write_at(&bytes, position)
            }
        })
    }

    pub fn set_len(&self, size: u64) -> io::Result<()> {
        match self {
            File::Linux(file) => file.set_len(size),
            File::Other(file) => file.set_len(size),
        }
    }

    /// Reserves space for the first `size` bytes of a file, if the file system can.
    pub fn reserve(&self, size: u64) -> io::Result<()> {
        match self {
            File::Linux(file) => match fallocate(file, FallocateFlags::empty(), 0, size) {
                // These are two numbers on macOS.
                Err(error) if [Errno::OPNOTSUPP, Errno::NOTSUP].contains(&error) => Ok(()),
                result => Ok(result?),
            },
            File::Other(_) => Ok(()),
        }
    }

    pub fn set_modified(&self, time: SystemTime) -> io::Result<()> {
        match self {
            File::Linux(file) => file.set_modified(time),
            File::Other(file) => file.set_modified(time),
        }
    }

    /// Waits until the file is on disk, but not its name: that belongs to the directory. On macOS
    /// `std` uses F_FULLFSYNC, because fsync leaves data in the drive's cache there.
    #[track_caller]
    pub fn sync_all(&self) -> io::Result<()> {
        super::delay::wait();
        let synced = match self {
            File::Linux(_) if skips_syncs() => Ok(()),
            File::Linux(file) => counted(file.sync_all()),
            File::Other(file) => file.sync(Location::caller()),
        };
        synced.inspect_err(claims::fsync_failed)
    }

    /// As [`File::sync_all`], without times and permissions.
    #[track_caller]
    pub(crate) fn sync_data(&self) -> io::Result<()> {
        super::delay::wait();
        let synced = match self {
            File::Linux(_) if skips_syncs() => Ok(()),
            File::Linux(file) => counted(file.sync_data()),
            File::Other(file) => file.sync(Location::caller()),
        };
        synced.inspect_err(claims::fsync_failed)
    }

    /// Locks the file for this process until it is closed. False if another process has locked it.
    pub fn lock(&self) -> io::Result<bool> {
        match self {
            File::Linux(file) => match file.try_lock() {
                Ok(()) => Ok(true),
                Err(fs::TryLockError::WouldBlock) => Ok(false),
                Err(fs::TryLockError::Error(error)) => Err(error),
            },
            File::Other(file) => file.lock(),
        }
    }
}

static SYNCS: AtomicU64 = AtomicU64::new(0);

/// The fsyncs that this process has made through this module.
pub fn syncs() -> u64 {
    SYNCS.load(Ordering::Relaxed)
}

fn counted(synced: io::Result<()>) -> io::Result<()> {
    SYNCS.fetch_add(1, Ordering::Relaxed);
    synced
}

#[cfg(target_os = "linux")]
fn is_cached(file: &fs::File, position: u64) -> bool {
    use rustix::io::{ReadWriteFlags, preadv2};
    let mut byte = [0];
    let into = &mut [io::IoSliceMut::new(&mut byte)];
    preadv2(file, into, position, ReadWriteFlags::NOWAIT) != Err(Errno::AGAIN)
}

#[cfg(not(target_os = "linux"))]
fn is_cached(_: &fs::File, _: u64) -> bool {
    true
}

/// Writes all of `pieces` at `position`. `write` may write less than all at a time.
fn write_all(
    mut pieces: &mut [IoSlice<'_>],
    mut position: u64,
    mut write: impl FnMut(&[IoSlice<'_>], u64) -> io::Result<usize>,
) -> io::Result<()> {
    // Removes empty ones.
    IoSlice::advance_slices(&mut pieces, 0);
    while !pieces.is_empty() {
        match write(pieces, position) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => {
                position += count as u64;
                IoSlice::advance_slices(&mut pieces, count);
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
