//! Tends the journals of the log directories, which all shards share.

use std::path::Path;
use std::sync::Arc;

use kraft_storage::{JOURNAL_LOOK_INTERVAL, LogManager};

use super::Upkeep;
use crate::shard::command::{Command, UpkeepCommand};
use crate::shard::core::Core;
use crate::shard::dependencies::DiskFailure;
use crate::shard::router::ReplicationRouter;

impl Upkeep {
    /// Lets the journals give up what no log needs, if it is time. The first shard does that for all.
    pub(super) fn look_at_journals(&mut self, core: &Core) {
        if self.journals_at.is_none_or(|at| core.now < at) {
            return;
        }
        self.journals_at = Some(core.now + JOURNAL_LOOK_INTERVAL);
        let is_full = |dir: &Path| !core.metrics.space.admits_producer(dir, 0);
        for dir in core.disks.look_at_journals(is_full) {
            let disks = Arc::clone(&core.disks);
            let broker = Arc::clone(&core.outside.broker);
            let router = Arc::clone(&core.outside.router);
            drop(kraft_platform::spawn_blocking(move || match disks.release_journal(&dir) {
                Ok(()) => announce_turn(&disks, &router),
                Err(error) => broker.storage_failed(error.directory(), &DiskFailure::from(&error)),
            }));
        }
    }
}

/// Tells all shards if a journal has gone on to its other file. An idle one would not notice.
pub(super) fn announce_turn(disks: &LogManager, router: &ReplicationRouter) {
    if disks.take_journal_turn() {
        for shard in &router.shards {
            shard.deliver(Command::Upkeep(UpkeepCommand::JournalTurned));
        }
    }
}
