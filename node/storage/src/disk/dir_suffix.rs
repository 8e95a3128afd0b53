//! Names of directories that do not belong to a partition, or no longer do:
//! `orders-0.1f2e...-stray`, as in Kafka.

use std::path::{Path, PathBuf};

use crate::fs;

/// The longest file name, in bytes.
const MAX_FILE_NAME: usize = 255;

/// Why a log's directory does not have the partition's name. This is the end of its name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DirSuffix {
    /// The topic was deleted or the replica was moved. The directory will be deleted.
    Deleted,
    /// The metadata does not contain this log. It is kept, and the operator decides.
    Stray,
    /// The directory is being created.
    Unfinished,
}

impl DirSuffix {
    const ALL: [DirSuffix; 3] = [DirSuffix::Deleted, DirSuffix::Stray, DirSuffix::Unfinished];

    fn suffix(self) -> &'static str {
        match self {
            DirSuffix::Deleted => "-delete",
            DirSuffix::Stray => "-stray",
            DirSuffix::Unfinished => "-new",
        }
    }

    /// The suffix of `dir`, if it has one.
    pub fn of(dir: &Path) -> Option<DirSuffix> {
        let name = dir.file_name()?.to_str()?;
        DirSuffix::ALL.into_iter().find(|away| name.ends_with(away.suffix()))
    }
}

/// A unique new name for a partition's directory.
pub(crate) fn suffixed_name(dir: &Path, why: DirSuffix) -> PathBuf {
    let (topic, partition) = partition_of(dir).unwrap_or_default();
    let id = uuid::Uuid::new_v4().simple();
    let rest = format!("-{partition}.{id}{}", why.suffix());
    // Topic names are ASCII. The longest ones must be shortened to make room for the rest.
    let topic: String = topic.chars().take(MAX_FILE_NAME - rest.len()).collect();
    dir.with_file_name(topic + &rest)
}

/// Topic and partition of a directory, whether or not it was renamed.
fn partition_of(dir: &Path) -> Option<(&str, &str)> {
    let name = dir.file_name()?.to_str()?;
    let name = match DirSuffix::of(dir) {
        Some(_) => {
            let (original, _suffix) = name.rsplit_once('.')?;
            original
        }
        None => name,
    };
    name.rsplit_once('-')
}

/// Whether the renamed directory `dir` belonged to this partition.
pub(crate) fn was_partition(dir: &Path, topic: &str, partition: i32) -> bool {
    let is_cut = dir.file_name().is_some_and(|name| name.len() == MAX_FILE_NAME);
    partition_of(dir).is_some_and(|(found, number)| {
        let is_topic = found == topic || (is_cut && topic.starts_with(found));
        is_topic && number.parse() == Ok(partition)
    })
}

/// The number of stray logs in a log directory, and their bytes, as far as they can be read. Waits for the disk.
pub fn count_strays(dir: &Path) -> (u64, u64) {
    let entries = |dir: &Path| fs::list(dir).unwrap_or_default();
    let mut strays = entries(dir);
    strays.retain(|log| DirSuffix::of(log) == Some(DirSuffix::Stray));
    let files = strays.iter().flat_map(|log| entries(log));
    (
        strays.len() as u64,
        files.filter_map(|file| fs::status(file).ok()).map(|status| status.size).sum(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_directory_keeps_the_name_of_its_partition() {
        for topic in ["a", "a.b-1", &"x".repeat(249)] {
            let dir = PathBuf::from(format!("/data/{topic}-12"));
            assert_eq!(DirSuffix::of(&dir), None);
            let stray = suffixed_name(&dir, DirSuffix::Stray);
            let deleted = suffixed_name(&stray, DirSuffix::Deleted);
            for (path, why) in [(&stray, DirSuffix::Stray), (&deleted, DirSuffix::Deleted)] {
                assert!(path.file_name().expect("a name").len() <= MAX_FILE_NAME);
                assert_eq!((path.parent(), DirSuffix::of(path)), (dir.parent(), Some(why)));
                assert!(was_partition(path, topic, 12));
                assert!(!was_partition(path, topic, 1) && !was_partition(path, "b", 12));
            }
        }
    }
}
