//! Makes sure at a start that the disks have free space.

use std::io;
use std::path::Path;

use crate::disk::dir_suffix::DirSuffix;
use crate::error::{Context, StorageError};
use crate::fs::{self, Mode};

/// A file without content. It occupies space until a node needs that to start, or for its checkpoints.
pub(crate) const BALLAST: &str = ".kraft_ballast";

/// Enough to start, to fetch the order to delete a topic, and to write the checkpoints without it.
const BALLAST_BYTES: u64 = 4 * 1024 * 1024;

/// A start writes checkpoints, indexes and metadata. With less space than this the process would
/// fail after it had become a leader.
const FREE_SPACE: u64 = BALLAST_BYTES / 2;

/// Leaves a ballast file in each of `dirs`, and reserves 2 MiB more for a moment. This also detects
/// quotas and read-only disks. If there is not enough space, files that wait for deletion are deleted first, because a
/// node that does not start would never delete them. Then the node does without the ballast.
///
/// # Errors
///
/// If there is not enough space even so, or nothing can be written.
pub fn ensure_free_space(dirs: &[&Path]) -> Result<(), StorageError> {
    let is_full =
        |result: &Result<(), StorageError>| result.as_ref().is_err_and(|error| error.is_full());
    let with_ballast = |dir: &Path| keep_ballast(dir).and_then(|()| reserve(dir));
    for dir in dirs {
        let mut found = with_ballast(dir);
        if is_full(&found) {
            // They may share a disk.
            dirs.iter().for_each(|dir| clear(dir));
            found = with_ballast(dir);
        }
        if is_full(&found) {
            // If this fails, the next reservation has the error.
            drop_ballast(dir);
            found = reserve(dir).inspect(|()| {
                tracing::warn!(dir = %dir.display(), "the disk is full: this node starts in the space of its ballast file");
            });
        }
        found?;
    }
    Ok(())
}

/// Returns whether there was one.
pub(crate) fn drop_ballast(dir: &Path) -> bool {
    fs::remove_file(dir.join(BALLAST)).is_ok()
}

/// Creates the ballast file of `dir`, unless it is complete.
///
/// # Errors
///
/// If there is not enough space, or nothing can be written.
pub fn keep_ballast(dir: &Path) -> Result<(), StorageError> {
    let path = dir.join(BALLAST);
    let file = fs::open_with(Mode::Create, &path).context("create", &path)?;
    // A copy of the directory may have the size without the blocks, so the size says nothing.
    file.reserve(BALLAST_BYTES).context("reserve 4 MiB for", &path)
}

/// The size of the file system with `dir`, and the part that this process could still fill, in
/// bytes.
///
/// # Errors
///
/// If the file system does not respond.
pub fn file_system_size(dir: &Path) -> io::Result<(u64, u64)> {
    fs::space(dir).map(|space| (space.total, space.free))
}

fn reserve(dir: &Path) -> Result<(), StorageError> {
    let path = dir.join(".room");
    let reserved = fs::create(&path).context("create", &path)?.reserve(FREE_SPACE);
    fs::remove_file(&path).context("delete", &path)?;
    reserved.context("reserve 2 MiB in", dir)
}

/// Deletes segments that retention or a truncation has renamed, and the contents of deleted logs'
/// directories. The directories themselves stay, because they show that the logs are not lost.
/// Directories that cannot be read (`lost+found`) are skipped; the next attempt to reserve space
/// shows whether enough was freed.
fn clear(dir: &Path) {
    let entries = |dir: &Path| fs::list(dir).unwrap_or_default();
    for log in entries(dir) {
        let is_deleted = DirSuffix::of(&log) == Some(DirSuffix::Deleted);
        for file in entries(&log) {
            if is_deleted || file.extension().is_some_and(|suffix| suffix == "deleted") {
                let _ = fs::remove_file(&file);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_ballast_stays_reserved() {
        let home = tempfile::tempdir().expect("a directory for the test");
        ensure_free_space(&[home.path()]).expect("there is room");
        assert_eq!(fs::list(home.path()).expect("it is there"), [home.path().join(BALLAST)]);
    }

    #[test]
    fn only_files_that_wait_for_deletion_are_deleted_for_space() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let files = [
            ("t-0", "00000000000000000007.log", true),
            ("t-0", "00000000000000000000.log.1.deleted", false),
            ("t-1.0123-delete", "00000000000000000000.log", false),
            ("t-2.4567-stray", "00000000000000000000.log", true),
        ];
        for (log, file, _) in files {
            std::fs::create_dir_all(home.path().join(log)).expect("a directory");
            std::fs::write(home.path().join(log).join(file), "records").expect("a file");
        }
        clear(home.path());
        for (log, file, is_kept) in files {
            let log = home.path().join(log);
            assert!(log.exists(), "{log:?}");
            assert_eq!(log.join(file).exists(), is_kept, "{file} in {log:?}");
        }
    }
}
