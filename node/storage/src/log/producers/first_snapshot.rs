//! I1: the snapshot at the base of a log's first segment. It is all that remains of the producers of deleted records.
//!
//! So it is written before those records go, and unlike other snapshots it is synced: at once if the log must outlast a power
//! failure, and otherwise by the next flush job.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use kraft_model::Offset;
use kraft_model::replica::Producers;

use crate::error::StorageError;
use crate::fs::{self, File};
use crate::log::SegmentedLog;
use crate::log::producers::snapshots::{self, Expired};

impl SegmentedLog {
    /// The segments below `base` are about to be deleted. The flush that writes the snapshot there may not have run yet.
    pub(crate) fn keep_producers_below(&mut self, base: Offset, expired: Option<Expired>) {
        if base <= self.first_base() || self.failure().is_some() {
            return;
        }
        let (covered, stored) = snapshots::latest_snapshot(&self.home.place, base);
        if covered == base {
            if !stored.is_empty() {
                self.sync_first_snapshot(base);
            }
            return;
        }
        // The state of the producers behind a hole is not known.
        if self.holes().first().is_some_and(|hole| hole.from < base) {
            return;
        }
        let Ok(mut producers) = self.try_producers_at(base) else { return };
        if let Some(expired) = expired {
            producers = expired.remove_from(producers, base);
        }
        self.write_first_snapshot(base, &producers);
    }

    /// The log is about to begin at `base`. A failure does not prevent that, because deleting records is what frees a full disk.
    pub(crate) fn write_first_snapshot(&mut self, base: Offset, producers: &Producers) {
        let place = &self.home.place;
        if producers.is_empty() {
            return snapshots::remove_snapshots_at(place, &[base]);
        }
        // In place: a running flush job may use the temporary name, and an incomplete snapshot fails its checksum.
        let name = snapshots::snapshot_name(base);
        let content = snapshots::encode(producers);
        match place.within(|dir| fs::write(dir.join(&name), &content)) {
            Ok(()) => self.sync_first_snapshot(base),
            Err(error) => {
                tracing::warn!(log = %self.dir().display(), %error, "the producers of deleted records will not outlast this process");
            }
        }
    }

    /// The removal of the records reaches the disk after the file's name.
    fn sync_first_snapshot(&mut self, base: Offset) {
        self.unsynced_snapshot = Some(base);
        if !self.config.flushes_before_ack {
            return;
        }
        let synced = match self.take_unsynced_snapshot() {
            Some(Ok((path, snapshot))) => {
                snapshot.sync_data().map_err(|source| StorageError::Flush { path, source })
            }
            Some(Err(error)) => Err(error),
            None => Ok(()),
        };
        if let Err(error) = synced {
            self.fail(error);
        }
    }

    /// The file for a flush job, which must sync the directory too.
    pub(crate) fn take_unsynced_snapshot(
        &mut self,
    ) -> Option<Result<(PathBuf, Arc<File>), StorageError>> {
        let name = snapshots::snapshot_name(self.unsynced_snapshot.take()?);
        let path = self.dir().join(&name);
        match self.home.place.within(|dir| File::open(dir.join(&name))) {
            Ok(file) => Some(Ok((path, Arc::new(file)))),
            // The log begins elsewhere by now.
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(source) => Some(Err(StorageError::Flush { path, source })),
        }
    }
}
