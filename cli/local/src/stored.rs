//! The files that commands keep for later: a cluster's description, configurations, certificates and profiles.
//!
//! Each is replaced as a whole, and is on disk before the command goes on. A temporary cluster skips the syncs.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use kraft_storage::fs::File;
use kraft_storage::sync_parent;

/// The mode of a file that only its owner may read.
pub const PRIVATE: u32 = 0o600;
/// The mode of any other file, before the umask.
pub const PUBLIC: u32 = 0o666;

/// Creates or replaces a file. A reader, a kill and a power failure each find the old content or the new one.
pub fn write(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    Replacement::write(path, content, mode)?.commit()
}

/// Syncs the names of a new directory and of those above it, which may be new too.
pub fn keep_directory(dir: &Path) -> io::Result<()> {
    let sync = |dir| match sync_parent(dir) {
        // Nothing was created in a directory that this user cannot read, or in a file system without syncs.
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::PermissionDenied
                    | ErrorKind::InvalidInput
                    | ErrorKind::ReadOnlyFilesystem
            ) =>
        {
            Ok(())
        }
        synced => synced,
    };
    dir.canonicalize()?.ancestors().filter(|dir| dir.parent().is_some()).try_for_each(sync)
}

/// The next version of a file, which waits beside it. Dropping it leaves the file as it is.
pub(crate) struct Replacement {
    file: PathBuf,
    next: PathBuf,
}

impl Replacement {
    pub(crate) fn write(file: &Path, content: &[u8], mode: u32) -> io::Result<Replacement> {
        let mut next = file.as_os_str().to_owned();
        next.push(format!(".{}.new", std::process::id()));
        let replacement = Replacement { file: file.to_owned(), next: next.into() };
        // The file of an interrupted command may have another mode. Usually there is none.
        let _ = fs::remove_file(&replacement.next);
        let mut opened =
            OpenOptions::new().write(true).create_new(true).mode(mode).open(&replacement.next)?;
        opened.write_all(content)?;
        File::from(opened).sync_all()?;
        Ok(replacement)
    }

    pub(crate) fn commit(self) -> io::Result<()> {
        fs::rename(&self.next, &self.file)?;
        sync_parent(&self.file)
    }
}

impl Drop for Replacement {
    fn drop(&mut self) {
        // After a commit there is none.
        let _ = fs::remove_file(&self.next);
    }
}
