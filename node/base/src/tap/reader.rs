//! The reader's side of a tap. It locks the file, so the nodes notice its end even after a kill.

use std::fs::{self, File};
use std::io::{self, Read, Seek};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::event::Entry;

const CHUNK: u64 = 256 << 10;

/// Dropping it deletes the file.
pub struct TapReader {
    path: PathBuf,
    file: File,
    /// The beginning of an entry that is not complete yet.
    rest: Vec<u8>,
    freed: u64,
    is_at_end: bool,
}

impl TapReader {
    /// # Errors
    /// If the file exists, or cannot be created.
    pub fn create(path: &Path) -> io::Result<TapReader> {
        let file =
            File::options().read(true).write(true).create_new(true).mode(0o600).open(path)?;
        file.lock()?;
        Ok(TapReader { path: path.to_owned(), file, rest: Vec::new(), freed: 0, is_at_end: true })
    }

    /// Whether this tap has its reader.
    pub fn reads(tap: &File) -> bool {
        tap.try_lock_shared().is_err()
    }

    /// Whether the last read has got all that there was.
    pub fn is_at_end(&self) -> bool {
        self.is_at_end
    }

    /// Some of the new entries.
    ///
    /// # Errors
    /// If the file cannot be read.
    // With `inline`, the decoder of all events is compiled in the commands that read a tap, which are not optimised.
    #[inline]
    pub fn read(&mut self) -> io::Result<Vec<Entry>> {
        self.is_at_end = (&self.file).take(CHUNK).read_to_end(&mut self.rest)? < CHUNK as usize;
        let whole = self.rest.iter().rposition(|byte| *byte == 0).map_or(0, |last| last + 1);
        let frames =
            self.rest[..whole].split_mut(|byte| *byte == 0).filter(|frame| !frame.is_empty());
        let entries = frames.filter_map(|frame| postcard::from_bytes_cobs(frame).ok()).collect();
        self.rest.drain(..whole);
        let read = self.file.stream_position()? / CHUNK * CHUNK;
        if read > self.freed {
            #[cfg(target_os = "linux")]
            {
                use rustix::fs::{FallocateFlags as Flags, fallocate};
                // On a file system without holes the file grows until the nodes report a gap.
                let _ = fallocate(
                    &self.file,
                    Flags::PUNCH_HOLE | Flags::KEEP_SIZE,
                    self.freed,
                    read - self.freed,
                );
            }
            self.freed = read;
        }
        Ok(entries)
    }
}

impl Drop for TapReader {
    fn drop(&mut self) {
        // After a restart of the cluster, the name may be that of another reader's file.
        if self.file.metadata().is_ok_and(|it| it.nlink() > 0) {
            let _ = fs::remove_file(&self.path);
        }
    }
}
