//! The files of a ledger. Later releases must read them.
//!
//! | name | content | after a power failure |
//! |---|---|---|
//! | `NODE-SHARD`, `NODE-SHARD-b` | a shard's latest entries | lacks those of the last seconds: see `start` |
//! | `NODE-SHARD-sum` | the sum of its earlier entries | is whole: it is synced before they leave their file |
//! | `NODE.found` | what a broker's logs had at a start | is whole, or `NODE.boot` is still the old one |
//! | `NODE.boot` | the boot and the mount of that start | differs from the present ones |
//! | `NODE.topics` | the names and deletions of topics | may lack the last ones, which the node replays again |
//! | `*.behind` | nothing: the name is that of a [`Flaw`] | |
//! | `earlier`, `NODE.volume` | of 0.2.0: the first entries, and the brokers whose records they have | |

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use kraft_model::NodeId;
use kraft_storage::descriptors::retry_for_descriptor;

use super::Flaw;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Entries,
    Sum,
    Found,
    Beginning,
    Topics,
    Started(NodeId),
    Flaw(Flaw),
    /// Such as the draft of a file.
    Other,
}

impl Kind {
    fn of(name: &str) -> Kind {
        let parts: Vec<&str> = name.split('.').collect();
        match parts[..] {
            ["earlier"] => Kind::Beginning,
            [stem] if stem.ends_with("-sum") => Kind::Sum,
            [_] => Kind::Entries,
            [_, "found"] => Kind::Found,
            [_, "topics"] => Kind::Topics,
            [node, "boot" | "volume"] => match node.parse() {
                Ok(node) => Kind::Started(NodeId(node)),
                Err(_) => Kind::Other,
            },
            [_, "behind"] => Kind::Flaw(Flaw::UnflushedLogs),
            [_, "logs", "behind"] => Kind::Flaw(Flaw::DamagedLogs),
            [.., "behind"] => Kind::Flaw(Flaw::Unwritten),
            _ => Kind::Other,
        }
    }
}

pub(super) struct LedgerFile {
    pub path: PathBuf,
    pub kind: Kind,
}

pub(super) fn list(dir: &Path) -> io::Result<Vec<LedgerFile>> {
    let mut files = Vec::new();
    for file in retry_for_descriptor(|| fs::read_dir(dir))? {
        let file = file?;
        let kind = Kind::of(&file.file_name().to_string_lossy());
        files.push(LedgerFile { path: file.path(), kind });
    }
    Ok(files)
}

/// The files to which the shards of a broker append, or have appended.
pub(super) fn entries_of(dir: &Path, node: NodeId) -> io::Result<Vec<PathBuf>> {
    let prefix = format!("{node}-");
    let mut paths = Vec::new();
    for file in list(dir)? {
        let name = file.path.file_name().unwrap_or_default().to_string_lossy();
        if file.kind == Kind::Entries && name.starts_with(&prefix) {
            paths.push(file.path);
        }
    }
    Ok(paths)
}

/// The mark of entries that wait for this file. It names the process, because the next one does not have them.
pub(super) fn unwritten_mark(file: &Path) -> PathBuf {
    let mut path = file.as_os_str().to_owned();
    path.push(format!(".{}.behind", std::process::id()));
    path.into()
}

/// Makes the entries of all shards of a broker durable. Waits for the disk.
///
/// # Errors
/// If a file cannot be synced.
pub fn sync_entries(dir: &Path, node: NodeId) -> io::Result<()> {
    let paths = entries_of(dir, node)?;
    if paths.is_empty() {
        return Ok(());
    }
    sync_with_names(dir, &paths)
}

/// Syncs those of the files that exist, and then their directory.
pub(super) fn sync_with_names(dir: &Path, paths: &[PathBuf]) -> io::Result<()> {
    if kraft_storage::fs::skips_syncs() {
        return Ok(());
    }
    for path in paths.iter().filter(|path| path.exists()) {
        retry_for_descriptor(|| File::open(path))?.sync_all()?;
    }
    retry_for_descriptor(|| File::open(dir))?.sync_all()
}
