//! The upkeep of a shard's logs: flushes, checkpoints, retention, DeleteRecords, compaction, and the orderly stop.

mod clean;
mod deletions;
mod flush;
mod forced;
mod journals;
mod retention;
mod segment_syncs;
mod stop;
mod trim;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use kraft_model::TopicPartition;
use kraft_storage::JOURNAL_LOOK_INTERVAL;
use tokio::sync::Semaphore;

use super::command::UpkeepCommand;
use super::core::{Core, Notice};
use clean::Cleaner;
use deletions::Deletion;
use flush::Flushes;
use forced::ForcedMaintenance;
use retention::Schedule;

pub(crate) struct Upkeep {
    flushes: Flushes,
    /// The logs whose offsets or files have changed since their last checkpoint.
    unsaved: BTreeSet<TopicPartition>,
    schedule: Schedule,
    deletions: Vec<Deletion>,
    cleaner: Cleaner,
    forced: Option<ForcedMaintenance>,
    /// Whether a job divides a segment to free its deleted records.
    is_trimming: bool,
    /// When to measure the free space.
    space_at: Instant,
    /// When to look at the journals. `None` in all shards but the first.
    journals_at: Option<Instant>,
}

impl Upkeep {
    /// `cleaners` has a permit for each log of the broker that may be compacted at the same time.
    pub(crate) fn new(core: &Core, cleaners: Arc<Semaphore>) -> Upkeep {
        Upkeep {
            flushes: Flushes::default(),
            unsaved: BTreeSet::new(),
            schedule: Schedule::new(core.now, &core.config),
            deletions: Vec::new(),
            cleaner: Cleaner::new(cleaners),
            forced: None,
            is_trimming: false,
            space_at: core.now,
            journals_at: if core.is_first() {
                Some(core.now + JOURNAL_LOOK_INTERVAL)
            } else {
                None
            },
        }
    }

    pub(crate) fn begin_turn(&mut self, core: &Core) {
        core.metrics.space.look(core.now, &mut self.space_at);
        if core.metrics.space.is_full() {
            self.schedule.hasten_retention();
        }
    }

    pub(crate) fn handle(&mut self, core: &mut Core, command: UpkeepCommand) {
        match command {
            UpkeepCommand::Committed(directory, group) => self.committed(core, &directory, group),
            UpkeepCommand::Flushed { number, group } => self.flushed(core, number, group),
            UpkeepCommand::JournalTurned => self.free_journal(core),
            UpkeepCommand::DeleteRecords(question) => self.delete_records(core, question),
            UpkeepCommand::CleanPoints { peer, points } => {
                self.note_clean_points(core, peer, &points)
            }
            UpkeepCommand::MayClean(turn) => self.clean_next(core, turn),
            UpkeepCommand::Cleaned(cleaned) => self.cleaned(core, cleaned),
            UpkeepCommand::Trimmed(trimmed) => self.trimmed(core, trimmed),
            UpkeepCommand::Force(topic, answer) => self.force(core, topic.as_deref(), answer),
        }
    }

    pub(crate) fn notice(&mut self, core: &Core, notice: &Notice) {
        match *notice {
            Notice::Changed(id) | Notice::WantsCheckpoint(id) => _ = self.unsaved.insert(id),
            Notice::WantsFlush(id) => {
                core.slots.get(&id).inspect(|slot| self.flushes.want(id, &slot.log));
            }
            Notice::Applied(id)
                if core.slots.get(&id).is_some_and(|slot| slot.settings.cleaning.is_some()) =>
            {
                self.cleaner.expect_dirt(id, core.now);
            }
            Notice::DiskFailed(durability) => self.flushes.failed(durability),
            Notice::Offline(id) => self.flushes.forget(id),
            Notice::Removed(id) => {
                self.flushes.forget(id);
                self.unsaved.remove(&id);
            }
            _ => {}
        }
    }

    pub(crate) fn on_time(&mut self, core: &mut Core) {
        self.maintain(core);
        self.continue_forced(core);
        self.look_for_dirt(core);
        self.look_at_journals(core);
    }

    pub(crate) fn next_due(&self, core: &Core) -> Option<Instant> {
        let due = [
            core.metrics.space.is_full().then_some(self.space_at),
            self.schedule.next_due(!self.unsaved.is_empty()),
            self.cleaner.next_due(),
            self.journals_at,
            self.forced.as_ref().map(|_| core.now + forced::LOOK),
        ];
        due.into_iter().flatten().min()
    }
}

#[cfg(test)]
mod testing {
    use super::*;

    pub(super) fn upkeep(core: &Core) -> Upkeep {
        Upkeep::new(core, Arc::new(Semaphore::new(1)))
    }
}
