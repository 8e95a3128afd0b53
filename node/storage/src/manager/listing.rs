//! The contents of a log directory: directories of partitions, and leftovers.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_model::TopicPartition;
use kraft_model::collect::IndirectSort;

use super::found::{OpenError, io_error};
use super::offsets::Key;
use crate::disk::log_path::topic_partition;
use crate::fs;
use crate::{DirSuffix, read_topic, was_partition};

/// A partition's directory.
pub(super) struct PartitionDir {
    pub path: PathBuf,
    pub topic: Arc<str>,
    pub id: TopicPartition,
}

impl PartitionDir {
    pub(super) fn key(&self) -> Key {
        (self.topic.to_string(), self.id.partition)
    }
}

/// The content of a log directory.
#[derive(Default)]
pub(super) struct Listing {
    /// In order.
    pub partition_dirs: Vec<PartitionDir>,
    /// Partitions with records whose `partition.metadata` is missing or empty: their topic is unknown.
    pub unclaimed: Vec<(Key, PathBuf)>,
    /// Directories whose deletion or creation was not complete when the last process ended.
    pub doomed: Vec<PathBuf>,
    /// The deleted segments in the directories of `empty`, which no log will open.
    pub leftovers: Vec<PathBuf>,
    /// Partitions whose directory has nothing of value. They are created again when necessary.
    empty: BTreeSet<Key>,
    strays: Vec<PathBuf>,
}

impl Listing {
    /// Whether a log that is missing was deleted, or gave its name to a new one of which a power failure has left
    /// only the directory.
    pub(super) fn explains(&self, missing: &Key) -> bool {
        let (topic, partition) = missing;
        let is_there =
            |away: &[PathBuf]| away.iter().any(|path| was_partition(path, topic, *partition));
        is_there(&self.doomed) || self.empty.contains(missing) && is_there(&self.strays)
    }
}

/// Reads a log directory.
pub(super) fn list(directory: &Path) -> Result<Listing, OpenError> {
    let mut listing = Listing::default();
    let failed = |source| io_error("list", directory, directory, source);
    for path in fs::list(directory).map_err(failed)? {
        let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
        if !fs::is_dir(&path) {
            continue;
        }
        match (DirSuffix::of(&path), topic_partition(name)) {
            (Some(DirSuffix::Deleted | DirSuffix::Unfinished), _) => listing.doomed.push(path),
            (None, Some((topic, partition))) => {
                let found = read_topic(&path).map_err(|source| OpenError::Log {
                    directory: directory.to_owned(),
                    path: path.clone(),
                    source: source.into(),
                })?;
                if let Some(id) = found {
                    let (topic, id) = (topic.into(), TopicPartition { topic: id, partition });
                    listing.partition_dirs.push(PartitionDir { path, topic, id });
                } else if has_records(&path).map_err(failed)? {
                    listing.unclaimed.push(((topic.to_owned(), partition), path));
                } else {
                    listing.empty.insert((topic.to_owned(), partition));
                    let is_deleted =
                        |file: &PathBuf| file.extension().is_some_and(|suffix| suffix == "deleted");
                    let files = fs::list(&path).map_err(failed)?;
                    listing.leftovers.extend(files.into_iter().filter(is_deleted));
                }
            }
            (Some(DirSuffix::Stray), _) => listing.strays.push(path),
            (None, None) => {}
        }
    }
    listing.partition_dirs.indirect_sort_by_key(|partition_dir| partition_dir.id);
    Ok(listing)
}

/// Returns an error if a partition has two directories, for example after a copy to another disk.
/// Only the operator knows which log has the acknowledged records.
pub(super) fn none_twice<'a>(
    partition_dirs: impl Iterator<Item = &'a PartitionDir>,
) -> Result<(), OpenError> {
    let mut seen = BTreeMap::new();
    for partition_dir in partition_dirs {
        if let Some(first) = seen.insert(partition_dir.id, &partition_dir.path) {
            let directory = partition_dir.path.parent().unwrap_or(&partition_dir.path).to_owned();
            return Err(OpenError::Twice {
                directory,
                first: first.clone(),
                second: partition_dir.path.clone(),
            });
        }
    }
    Ok(())
}

/// Whether the segments of a partition contain anything.
pub(super) fn has_records(path: &Path) -> io::Result<bool> {
    for file in fs::list(path)? {
        let is_segment = file.extension().is_some_and(|suffix| suffix == "log");
        if is_segment && fs::status(&file)?.size > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}
