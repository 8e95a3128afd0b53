//! Finds damage while the log is in use, and drops the damaged segments (Q14).

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_model::Offset;
use kraft_model::epochs::EpochCache;
use kraft_model::raft::SnapshotId;
use kraft_records::{BatchError, RecordBatch, Records};

use super::MetadataLog;
use crate::disk::open_files::FileKind;
use crate::fs;
use crate::quorum::snapshot::Snapshots;
use crate::read::scan::{ScanStart, Verdict, scan_below};

/// A check pauses after so many bytes, and so reads at most 50 MiB a second.
const BURST_BYTES: usize = 1 << 20;
const PAUSE: Duration = Duration::from_millis(20);

const WRONG_EPOCH: BatchError = BatchError::Malformed("a batch has the wrong leader epoch");

/// Changes whenever the log gives up a file, or a part of one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogVersion {
    truncations: u64,
    first_base: Offset,
    snapshot: Option<SnapshotId>,
}

/// Reads the segments and the latest snapshot. It opens them by their names, as the next process would.
#[derive(Debug)]
pub struct MetadataCheck {
    dir: PathBuf,
    /// The first offset of each segment, and then the log's end.
    boundaries: Vec<Offset>,
    start: Offset,
    epochs: EpochCache,
    snapshot: Option<SnapshotId>,
    /// The log lacks no records because of earlier damage.
    is_whole: bool,
}

impl MetadataCheck {
    /// Describes the first damage. That counts only if the [`LogVersion`] is still the same. Waits for the disk.
    pub fn run(self) -> Option<String> {
        let mut segments = self.boundaries.windows(2).filter(|pair| pair[0] < pair[1]);
        let in_segments = segments.find_map(|pair| {
            let path = FileKind::Log.path(&self.dir, pair[0].0);
            let found = self.check_segment(&path, pair[0], pair[1]).err()?;
            Some(format!("{}: {found}", path.display()))
        });
        let damage = in_segments.or_else(|| Snapshots::new(&self.dir).damage(self.snapshot?));
        if damage.is_none() && self.is_whole {
            self.delete_remains();
        }
        damage
    }

    /// The damaged files that repairs have set aside. The next check deletes those that stay.
    fn delete_remains(&self) {
        for path in fs::list(&self.dir).unwrap_or_default() {
            if path
                .extension()
                .is_some_and(|suffix| suffix == "mended" || suffix == "damaged-snapshot")
            {
                let _ = fs::remove_file(path);
            }
        }
    }

    fn check_segment(&self, path: &Path, base: Offset, end: Offset) -> io::Result<()> {
        let (mut unpaused, mut has_wrong_epoch) = (0, false);
        let scan =
            scan_below(&fs::open(path)?, ScanStart::of_segment(base), Some(end), |_, batch| {
                has_wrong_epoch |= !has_known_epoch(batch, self.start, &self.epochs);
                unpaused += batch.size;
                if unpaused >= BURST_BYTES {
                    unpaused = 0;
                    std::thread::sleep(PAUSE);
                }
            })?;
        match scan.verdict {
            Verdict::Damaged(error) => Err(io::Error::other(error)),
            _ if scan.end != end => {
                Err(io::Error::other(format!("it ends at {}, not {end}", scan.end)))
            }
            _ if has_wrong_epoch => Err(io::Error::other(WRONG_EPOCH)),
            _ => Ok(()),
        }
    }
}

fn has_known_epoch(batch: &RecordBatch, start: Offset, epochs: &EpochCache) -> bool {
    batch.base < start || epochs.epoch_at(batch.base) == Some(batch.leader_epoch.0)
}

impl MetadataLog {
    pub fn version(&self) -> LogVersion {
        let (truncations, first_base) = (self.truncations, self.log.first_base());
        LogVersion { truncations, first_base, snapshot: self.latest }
    }

    pub fn check_job(&self) -> MetadataCheck {
        let sealed = self.log.sealed.iter().map(|segment| segment.base);
        MetadataCheck {
            dir: self.log.dir(),
            boundaries: sealed.chain([self.log.active.base, self.log.end()]).collect(),
            start: self.log.start(),
            epochs: self.log.epochs().clone(),
            snapshot: self.latest,
            is_whole: self.damaged.is_none(),
        }
    }

    /// Checks what the checksums of batches do not cover: their offsets and epochs.
    pub(super) fn check_read(&self, from: Offset, records: &Records) -> Result<(), BatchError> {
        if !(records.base..records.end).contains(&from) {
            return Err(BatchError::Malformed("a batch has the wrong offset"));
        }
        let (start, epochs) = (self.log.start(), self.log.epochs());
        let is_right = records.batches().all(|(_, batch)| has_known_epoch(&batch, start, epochs));
        if is_right { Ok(()) } else { Err(WRONG_EPOCH) }
    }

    /// Why a read has failed since the last call.
    pub fn take_failed_read(&mut self) -> Option<String> {
        self.failed_read.take()
    }

    /// Later records go to a new segment, so that a snapshot up to the present end can replace all others.
    pub fn begin_segment(&mut self) {
        self.log.roll();
    }

    /// Deletes the segments below the log's start. A snapshot that ends at the start does not do this.
    pub fn drop_hidden_segments(&mut self) {
        let start = self.log.start;
        self.log.start = self.log.first_base();
        self.log.advance_start(start);
        self.log.start = start;
    }

    /// Writes the recovery point again if its file has another one. Returns whether it had.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn mend_recovery_point(&mut self) -> Result<bool, crate::StorageError> {
        self.recovery_point.mend()
    }

    /// The same for the commit point.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn mend_commit_point(&mut self) -> Result<bool, crate::StorageError> {
        self.commit_point.mend()
    }
}
