//! Gives up the parts of a damaged log that cannot be used, so that the node fetches them again (Q14).

use std::path::{Path, PathBuf};

use bytes::Bytes;
use kraft_model::log::Log;
use kraft_model::{Epoch, Offset};
use kraft_records::Records;

use super::damage::remember;
use super::{ForgetDamage, MetadataLog, MetadataRecovery};
use crate::error::{Context, StorageError};
use crate::fs;
use crate::log::LogConfig;
use crate::recovery::{Damage, segment_base};
use crate::state_files::durable;

/// As many as there are files that can keep a log from being opened.
const REPAIRS: usize = 3;

/// The most bytes after a snapshot that are taken from damaged files: three times the default between two snapshots.
const RESCUED_BYTES: u64 = 64 << 20;

impl MetadataLog {
    /// As [`MetadataLog::open`], if other nodes have the metadata. Files that keep the log from being opened are renamed, and
    /// it counts as damaged.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn open_to_refetch(
        dir: &Path,
        config: LogConfig,
    ) -> Result<(MetadataLog, MetadataRecovery), StorageError> {
        for _ in 0..REPAIRS {
            match MetadataLog::open(dir, config) {
                Err(StorageError::NoSnapshot { .. }) => set_segments_aside(dir)?,
                // That of the first voters. The leader's log has them, too.
                Err(StorageError::Snapshot { path, .. }) => set_snapshot_aside(&path)?,
                // The record of earlier damage. Only the leader's end can replace it.
                Err(StorageError::Checkpoint { .. }) => remember(dir, Offset(i64::MAX))?,
                opened => return opened,
            }
        }
        MetadataLog::open(dir, config)
    }

    /// If the snapshot covers the damage, the log continues with the later records in the files that were set aside, and
    /// needs no other node. Returns whether it is whole then. Waits for the disk.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn rescue_after_snapshot(&mut self, damage: &Damage) -> Result<bool, StorageError> {
        let (Some(snapshot), Some(former_end)) = (self.latest, self.damaged) else {
            return Ok(false);
        };
        if damage.at >= snapshot.end || self.log.end() != snapshot.end {
            return Ok(false);
        }
        if former_end > snapshot.end {
            let bytes =
                last_bytes(&damage.set_aside).context("read the log in", &self.log.dir())?;
            let base = snapshot.end.0.to_be_bytes();
            let starts = (0..bytes.len()).rev().filter(|at| bytes[*at..].starts_with(&base));
            let mut candidates = starts.filter_map(|at| Records::parse(bytes.slice(at..)).ok());
            let is_rest = |records: &Records| {
                let epochs = records.batches().map(|(_, batch)| batch.leader_epoch.0);
                records.end == former_end
                    && [snapshot.epoch.0].into_iter().chain(epochs).is_sorted()
            };
            let Some(records) = candidates.find(is_rest) else { return Ok(false) };
            self.append(records);
        }
        let flushed = self.log.flush_job().run()?;
        self.flushed_up_to(flushed).map_or(Ok(false), |forget| forget.run().map(|()| true))
    }

    /// Whether kraft has had a log in `dir`. Apache Kafka has no such file.
    pub fn was_opened(dir: &Path) -> bool {
        fs::exists(dir.join(super::recovery_point::NAME)).unwrap_or(false)
    }

    /// No checksum covers the epoch of a batch. But every epoch begins with a control batch, and none is above `highest`.
    /// Otherwise the log is damaged from there on. Returns whether it is. Waits for the disk.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn cut_at_wrong_epoch(&mut self, highest: Option<Epoch>) -> Result<bool, StorageError> {
        let (dir, snapshot) = (self.log.dir(), self.latest.unwrap_or_default());
        for (epoch, at) in self.log.epochs().entries().to_vec() {
            let goes_on = at == snapshot.end && epoch == snapshot.epoch.0;
            if at < snapshot.end || at >= self.log.end() || goes_on {
                continue;
            }
            let first = self.read_disk(at).context("read the log in", &dir)?;
            let is_control = first.batches().next().is_some_and(|(_, batch)| batch.is_control());
            if !is_control || highest.is_some_and(|highest| epoch > highest.0) {
                let end = self.log.end().max(self.damaged.unwrap_or_default());
                remember(&dir, end)?;
                self.damaged = Some(end);
                self.truncate(at);
                let flushed = self.log.flush_job().run()?;
                self.log.flushed_up_to(flushed);
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The log has all records of the leader's, and so all that this node has ever acknowledged and that can still be
    /// committed. Its former end may never be reached: it may be wrong, or that of records that were not committed.
    pub fn has_caught_up(&mut self) -> Option<ForgetDamage> {
        let is_flushed = self.log.flushed() >= self.log.end();
        self.damaged.take_if(|_| is_flushed)?;
        self.lower_recovery_point(self.log.end());
        Some(ForgetDamage { dir: self.log.dir() })
    }
}

/// The end of these files, one after the other.
fn last_bytes(paths: &[PathBuf]) -> std::io::Result<Bytes> {
    let (mut parts, mut room) = (Vec::new(), RESCUED_BYTES);
    for path in paths.iter().rev() {
        let file = fs::open(path)?;
        let size = file.size()?;
        let taken = size.min(room);
        parts.insert(0, file.read_at(size - taken, taken as usize)?);
        room -= taken;
    }
    Ok(parts.concat().into())
}

pub(super) fn set_snapshot_aside(path: &Path) -> Result<(), StorageError> {
    fs::rename(path, path.with_extension("checkpoint.damaged-snapshot")).context("rename", path)
}

/// The last one first, so that a kill leaves a log without a gap. The names tell the next start of the damage.
fn set_segments_aside(dir: &Path) -> Result<(), StorageError> {
    let mut paths = fs::list(dir).context("list", dir)?;
    paths.sort_unstable();
    for path in paths.iter().rev() {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if segment_base(&name).is_some() {
            fs::rename(path, path.with_extension("log.damaged")).context("rename", path)?;
        } else if name.ends_with("index") {
            fs::remove_file(path).context("delete", path)?;
        }
    }
    durable::sync_dir(dir).context("sync", dir)
}
