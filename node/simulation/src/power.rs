//! Checks on a copy of a disk what recovery would find after a power failure.
//!
//! A real power failure ends a process, so it is rare, and hides what other ones would have lost. These cost nothing
//! but time, and come when they are most dangerous: right after a log has reported that its records are on disk,
//! and right after the first checkpoints that follow a truncation.

use std::error::Error;
use std::time::Duration;

use fastrand::Rng;
use kraft_config::NodeConfig;
use kraft_node::supervisor::Identity;
use kraft_storage::{DirectoryState, LogConfig, LogDirectory, LogManager};
use tracing::error_span;

use crate::disk::{Disk, State};
use crate::errors;
use crate::judge::{Found, FoundLog, Layout};

/// A flush is checked with probability 1/N. The first flush of a log is checked more often.
const FLUSHES: u8 = 30;
const FIRST_FLUSHES: u8 = 4;

/// A truncation may not be on disk for about this long.
pub(crate) const AFTER_TRUNCATION: Duration = Duration::from_secs(1);

const OPEN_FILES: usize = 20;

/// Whether to look at a power failure after a flush.
pub(crate) fn is_due(random: &mut Rng, is_first: bool) -> bool {
    random.u8(..if is_first { FIRST_FLUSHES } else { FLUSHES }) == 0
}

/// The state that a broker's disk would have after a power failure.
pub(crate) fn fail(disk: &State, random: &mut Rng) -> State {
    // The worst case for a missing fsync is a disk that has written nothing else.
    match random.u8(..4) {
        0 => disk.after_power_failure(&mut |versions| random.usize(..versions)),
        1 => disk.after_power_failure(&mut |versions| match random.u8(..8) {
            0 => random.usize(..versions),
            _ => 0,
        }),
        2 => lose_last_changes(disk, random),
        _ => disk.after_power_failure(&mut |_| 0),
    }
}

/// A disk that has written everything up to a recent moment, and after that only what was synced.
pub(crate) fn lose_last_changes(disk: &State, random: &mut Rng) -> State {
    let most = 1 << random.u8(4..12);
    // The first choice is that of the moment.
    let mut lost = random.usize(..most);
    disk.after_power_failure(&mut |versions| {
        (versions - 1).saturating_sub(std::mem::take(&mut lost))
    })
}

/// The logs that the next process of this broker finds.
///
/// # Errors
/// If it would not start, or would report damage.
pub(crate) fn open(disk: State, config: &NodeConfig) -> Result<Found, String> {
    Disk::insert(disk);
    // Its errors are not those of a process in this cluster.
    let opened = error_span!("after a power failure").in_scope(|| open_logs(config));
    let promise = "a broker starts after a power failure and finds no damage";
    opened.map_err(|error| format!("{promise}: {error}"))
}

fn open_logs(config: &NodeConfig) -> Result<Found, Box<dyn Error>> {
    let mut identity = Identity::open(config)?;
    identity.data().iter().try_for_each(LogDirectory::begin)?;
    identity.notice_lost_caches()?;
    let directories = identity.data().iter().map(DirectoryState::from).collect();
    // Nothing is left to do for other threads, because this process ends here.
    let manager = LogManager::new(directories, OPEN_FILES, drop)?;
    // Unless the journal shows that a disk has lost its cache, the other missing writes cannot be told from damage.
    let is_unnoticed = identity.data().iter().any(seems_only_killed);
    let open_all = || manager.open_all(LogConfig::default(), 1);
    let opened = if is_unnoticed { errors::excuse(open_all) } else { open_all() }?;
    if opened.has_damage && !is_unnoticed {
        return Err("there is damage".into());
    }
    let logs = opened.logs.iter().map(|(id, found)| {
        (*id, FoundLog { layout: Layout::of(&found.log), high_watermark: found.high_watermark })
    });
    Ok(logs.collect())
}

fn seems_only_killed(directory: &LogDirectory) -> bool {
    directory.intact.is_some() && directory.clean_stop.is_none()
}
