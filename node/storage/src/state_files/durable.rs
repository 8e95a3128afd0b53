//! Small files that are replaced atomically: write a temporary file, fsync it, rename it, and fsync
//! the directory. A crash leaves either the old or the new content.

use std::io;
use std::path::Path;

use crate::fs;

/// Replaces the content of `path`. It is durable when this returns.
#[track_caller]
pub fn replace_file(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".tmp");
    let beside = path.with_file_name(name);
    write(&beside, content)?;
    fs::rename(&beside, path)?;
    sync_parent(path)
}

/// Writes a file whose name is not durable yet.
#[track_caller]
pub(crate) fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    let file = fs::create(path)?;
    file.write_all_at(content, 0)?;
    file.sync_all()
}

/// Syncs the directory, so that created, renamed and deleted files in it are durable.
#[track_caller]
pub(crate) fn sync_dir(dir: &Path) -> io::Result<()> {
    fs::open(dir)?.sync_all()
}

/// Creates a directory and its missing parents. Their names are durable when this returns.
#[track_caller]
pub(crate) fn create_dir_all(dir: &Path) -> io::Result<()> {
    if fs::is_dir(dir) {
        return Ok(());
    }
    if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        create_dir_all(parent)?;
    }
    fs::create_dir_all(dir)?;
    sync_parent(dir)
}

/// Syncs the directory that contains `path`.
#[track_caller]
pub fn sync_parent(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_dir(parent),
        _ => sync_dir(Path::new(".")),
    }
}

/// Reads a file that may not exist.
pub fn read_if_there(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}
