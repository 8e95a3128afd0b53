//! Reading the logs of another process, which may be writing them at the same time. Nothing is
//! locked or changed.
//!
//! Records below a high watermark do not change, except that retention may delete the oldest. So a
//! partition's log is read up to a high watermark that was requested before; records above it may
//! be truncated and replaced during the read. A metadata log is read completely, and again if the
//! result is inconsistent, because its node may have truncated it in the meantime.

mod data;
mod metadata;

use std::path::{Path, PathBuf};

use kraft_model::{Offset, TopicId};

pub use data::{DataView, Depth};
pub use metadata::{MetadataBatch, MetadataView};

use super::error::{Context, StorageError};
use super::recovery::segment_base;
use crate::fs;
use crate::state_files::topic_file::read_topic;
use kraft_records::RecordBatch;

/// A batch, identified by its offsets, its epoch and its checksum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchView {
    pub base: Offset,
    /// Exclusive.
    pub end: Offset,
    pub epoch: i32,
    pub crc: u32,
    /// Whether compaction has removed none of its records.
    pub is_whole: bool,
}

impl From<&RecordBatch> for BatchView {
    fn from(batch: &RecordBatch) -> BatchView {
        let (base, end) = (batch.base, batch.end());
        let (epoch, is_whole) = (batch.leader_epoch.0, !batch.lacks_records());
        BatchView { base, end, epoch, crc: batch.crc, is_whole }
    }
}

/// Where and why reading a log stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stop {
    /// The offset of the next batch.
    pub at: Offset,
    pub file: PathBuf,
    pub position: u64,
    pub reason: String,
    /// Whether there was once a batch at this offset. If not, the log ends here, possibly in an
    /// incomplete write.
    pub is_damage: bool,
}

impl std::fmt::Display for Stop {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Stop { at, file, position, reason, .. } = self;
        write!(f, "{reason}, where offset {at} should be (byte {position} of {})", file.display())
    }
}

/// The directory of this partition's log in `dir`, if there is one.
///
/// # Errors
///
/// I/O errors.
pub fn find_replica(
    dir: &Path,
    name: &str,
    topic: TopicId,
    partition: i32,
) -> Result<Option<PathBuf>, StorageError> {
    let path = dir.join(format!("{name}-{partition}"));
    // There may still be a deleted topic's log with the same name.
    Ok((read_topic(&path)? == Some(topic)).then_some(path))
}

/// The base offsets of the segments in `dir`, in order. Empty if the directory does not exist.
pub(crate) fn segments(dir: &Path) -> Result<Vec<Offset>, StorageError> {
    let paths = match fs::list(dir) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        paths => paths.context("list", dir)?,
    };
    let mut bases = Vec::new();
    for path in paths {
        bases.extend(path.file_name().and_then(|name| segment_base(name.to_str()?)));
    }
    bases.sort_unstable();
    Ok(bases)
}
