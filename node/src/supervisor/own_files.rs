//! What a node that starts does about damage to its metadata log and its stored vote (Q14).

use std::path::Path;

use kraft_config::NodeConfig;
use kraft_model::log::Log;
use kraft_model::metadata::FormatLevel;
use kraft_model::raft::StoredState;
use kraft_model::{Epoch, Offset};
use kraft_storage::{
    LogConfig, MetadataLog, MetadataRecovery, StorageError, read_level, read_quorum_state,
    write_quorum_state,
};
use tracing::error;

use crate::monitoring::metrics::Metrics;

/// Opens the metadata log in `dir`, and reads the stored vote.
///
/// # Errors
/// Only a person can repair the damage; also I/O errors.
pub(super) fn open(
    dir: &Path,
    log_config: LogConfig,
    config: &NodeConfig,
    metrics: &Metrics,
) -> Result<(MetadataLog, MetadataRecovery, StoredState), StorageError> {
    let controllers = config.voters.len().max(config.bootstrap_servers.len());
    let (mut log, mut recovery) = match !config.roles.controller || controllers > 1 {
        true => MetadataLog::open_to_refetch(dir, log_config)?,
        false => MetadataLog::open(dir, log_config)?,
    };
    for path in &recovery.damaged_snapshots {
        error!(path = %path.display(), "a metadata snapshot is damaged, and is not used: its disk may be failing");
    }
    for file in &recovery.damaged_files {
        error!(
            file,
            "a file beside the metadata log is damaged, and is written again: its disk may be failing"
        );
    }
    let is_damaged = recovery.damaged.is_some();
    if let Some(damage) = &recovery.log.damage
        && log.rescue_after_snapshot(damage)?
    {
        error!(path = %damage.file.display(), "a metadata segment is damaged, but a snapshot has these records: its disk may be failing");
    }
    let voters = if log.voters().is_empty() { config.voters.len() } else { log.voters().len() };
    // Only a vote for another node, or against one, can be given twice.
    let needs_vote = config.roles.controller && voters != 1;
    let (stored, has_lost_state) = match read_quorum_state(dir) {
        Err(error @ StorageError::QuorumState { .. }) if needs_vote => return Err(error),
        Err(StorageError::QuorumState { path, reason }) => {
            error!(path = %path.display(), reason, "the stored epoch is damaged, and is learned again");
            write_quorum_state(dir, &StoredState::default())?;
            (StoredState::default(), true)
        }
        read => (read?, false),
    };
    // If the log has a later epoch than the stored one, either can be wrong. A broker loses nothing if it is the stored one.
    let suspects_log = !config.roles.controller || needs_vote && is_damaged;
    log.cut_at_wrong_epoch(Some(stored.epoch).filter(|it| suspects_log && *it > Epoch(0)))?;
    recovery.damaged = log.damaged();
    if config.roles.controller {
        check_vote(dir, config, &log, stored, needs_vote)?;
    }
    let has_damage =
        is_damaged || recovery.damaged.is_some() || !recovery.damaged_snapshots.is_empty();
    if has_lost_state || has_damage || !recovery.damaged_files.is_empty() {
        metrics.metadata_damage.inc();
    }
    Ok((log, recovery, stored))
}

/// Q2: a controller stores an epoch before it gets records of it, and it raises the level of its directory only after it
/// has replayed records.
fn check_vote(
    dir: &Path,
    config: &NodeConfig,
    log: &MetadataLog,
    stored: StoredState,
    needs_vote: bool,
) -> Result<(), StorageError> {
    let is_empty = log.end() == Offset::ZERO && stored == StoredState::default();
    let level = read_level(&config.metadata_log_dir, FormatLevel::NEWEST)?;
    if is_empty && level > FormatLevel::UNRECORDED {
        return Err(StorageError::MetadataLost { dir: dir.to_owned() });
    }
    if needs_vote && stored.epoch.0 < log.last_epoch() {
        let reason =
            format!("it is missing or old, because the log has epoch {}", log.last_epoch());
        return Err(StorageError::QuorumState { path: dir.join("quorum-state"), reason });
    }
    Ok(())
}
