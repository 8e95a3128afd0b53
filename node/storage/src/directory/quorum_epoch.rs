//! Sets the quorum's epoch in the directory of a node that is down.

use std::path::Path;

use kraft_model::Epoch;
use kraft_model::raft::StoredState;

use super::lock;
use crate::error::StorageError;
use crate::metadata_log::METADATA_LOG;
use crate::quorum::state::write_quorum_state;
use crate::view::MetadataView;

/// Sets the quorum epoch of the node in this log directory, and removes its vote. Allowed only
/// while all nodes of the cluster are down, and all must get the same epoch.
///
/// # Errors
///
/// [`StorageError::Locked`] if the node is running, [`StorageError::EpochTooLow`] if its log has a
/// higher epoch.
pub fn set_quorum_epoch(dir: &Path, epoch: Epoch) -> Result<(), StorageError> {
    let _lock = lock(dir)?;
    let log = dir.join(METADATA_LOG);
    let view = MetadataView::read(&log)?;
    let snapshot = view.snapshots().list()?.last().map(|id| id.epoch.0);
    let found = view.batches.last().map(|batch| batch.records.last_epoch).max(snapshot);
    match found.filter(|found| *found > epoch.0) {
        Some(found) => Err(StorageError::EpochTooLow { dir: log, found }),
        None => write_quorum_state(&log, &StoredState { epoch, ..StoredState::default() }),
    }
}
