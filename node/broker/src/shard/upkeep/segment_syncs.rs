//! Syncs the segments of logs, in groups that run beside each other.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use kraft_model::TopicPartition;
use kraft_storage::FlushJob;
use tokio::task::JoinHandle;

use crate::shard::command::{Command, FlushedLog, UpkeepCommand};
use crate::shard::core::Core;
use crate::shard::dependencies::DiskFailure;
use crate::shard::durability::Durability;

/// The groups of a shard for which acknowledgements may wait at the same time. A file system serves concurrent syncs together.
const AWAITED_GROUPS: usize = 4;

/// The logs of the one group that nobody waits for. A log that is needed meanwhile waits for all of them.
const BACKGROUND_LOGS: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Urgency {
    Awaited,
    Background,
}

/// The part of a log to sync.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Extent {
    FullSegments,
    Everything,
}

/// A job keeps files open, so it is made only when its log has its turn.
#[derive(Default)]
pub(super) struct SegmentSyncs {
    awaited: Queue,
    background: Queue,
    /// The running groups by their numbers.
    groups: BTreeMap<u64, Group>,
    started: u64,
    /// The logs of these groups. A job counts on the one before it, so a log is in one group at most.
    busy: BTreeSet<TopicPartition>,
}

struct Group {
    urgency: Urgency,
    logs: Vec<TopicPartition>,
    thread: JoinHandle<Durability>,
}

#[derive(Default)]
pub(super) struct Queue {
    wanted: BTreeMap<TopicPartition, Extent>,
    /// The log that had the last turn.
    last: TopicPartition,
}

impl Queue {
    pub(super) fn want(&mut self, id: TopicPartition, extent: Extent) {
        let wanted = self.wanted.entry(id).or_insert(extent);
        *wanted = extent.max(*wanted);
    }

    /// Takes out the log after the previous one, so that each log has its turn even if the first ones
    /// are wanted again at once.
    pub(super) fn next_turn(
        &mut self,
        busy: &BTreeSet<TopicPartition>,
    ) -> Option<(TopicPartition, Extent)> {
        let after = self.wanted.range((Bound::Excluded(self.last), Bound::Unbounded));
        self.last = *after.chain(&self.wanted).find(|(id, _)| !busy.contains(id))?.0;
        self.wanted.remove_entry(&self.last)
    }
}

impl SegmentSyncs {
    pub(super) fn want(&mut self, id: TopicPartition, urgency: Urgency, extent: Extent) {
        match urgency {
            Urgency::Awaited => self.awaited.want(id, extent),
            Urgency::Background => self.background.want(id, extent),
        }
    }

    pub(super) fn forget(&mut self, id: TopicPartition) {
        self.awaited.wanted.remove(&id);
        self.background.wanted.remove(&id);
    }

    /// A group has ended. Takes out those of its logs for which somebody waits again.
    pub(super) fn ended(&mut self, number: u64) -> Vec<TopicPartition> {
        let mut logs = self.groups.remove(&number).map(|group| group.logs).unwrap_or_default();
        logs.iter().for_each(|id| _ = self.busy.remove(id));
        logs.retain(|id| self.awaited.wanted.remove(id).is_some());
        logs
    }

    pub(super) fn into_threads(self) -> Vec<JoinHandle<Durability>> {
        self.groups.into_values().map(|group| group.thread).collect()
    }

    #[cfg(test)]
    pub(super) fn is_idle(&self) -> bool {
        self.groups.is_empty()
            && self.awaited.wanted.is_empty()
            && self.background.wanted.is_empty()
    }

    /// Starts as many groups as may run.
    pub(super) fn start(&mut self, core: &mut Core) {
        for free in (1..=AWAITED_GROUPS - self.running(Urgency::Awaited)).rev() {
            self.start_group(core, Urgency::Awaited, self.awaited.wanted.len().div_ceil(free));
        }
        if self.running(Urgency::Background) == 0 {
            self.start_group(core, Urgency::Background, BACKGROUND_LOGS);
        }
    }

    fn running(&self, urgency: Urgency) -> usize {
        self.groups.values().filter(|group| group.urgency == urgency).count()
    }

    fn start_group(&mut self, core: &mut Core, urgency: Urgency, most_logs: usize) {
        let jobs = self.next_jobs(core, urgency, most_logs);
        if jobs.is_empty() {
            return;
        }
        self.started += 1;
        let (number, handle) = (self.started, core.handle.clone());
        let logs = jobs.iter().map(|(id, ..)| *id).collect();
        let awaited = (urgency == Urgency::Awaited).then(|| core.outside.disk_jobs.begin());
        let thread = kraft_platform::spawn_blocking(move || {
            let _awaited = awaited;
            let run = |(id, log, job): (_, _, FlushJob)| FlushedLog {
                id,
                log,
                result: job.run().map_err(DiskFailure::from),
            };
            let group: Vec<_> = jobs.into_iter().map(run).collect();
            let worst = Durability::of_group(&group);
            handle.deliver(Command::Upkeep(UpkeepCommand::Flushed { number, group }));
            worst
        });
        self.groups.insert(number, Group { urgency, logs, thread });
    }

    /// The jobs of the logs that have their turn, each with its log's number. The groups of all shards
    /// together keep about half of `open.files` open.
    fn next_jobs(
        &mut self,
        core: &mut Core,
        urgency: Urgency,
        most_logs: usize,
    ) -> Vec<(TopicPartition, u64, FlushJob)> {
        let queue = match urgency {
            Urgency::Awaited => &mut self.awaited,
            Urgency::Background => &mut self.background,
        };
        let groups = core.outside.router.shards.len() * (AWAITED_GROUPS + 1);
        let most_files = core.config.open_files.div_ceil(2 * groups);
        let (mut jobs, mut files) = (Vec::new(), 0);
        while files < most_files
            && jobs.len() < most_logs
            && let Some((id, extent)) = queue.next_turn(&self.busy)
        {
            let Some(slot) = core.slots.get_mut(&id) else { continue };
            let job = match extent {
                Extent::FullSegments => slot.log.sealed_flush_job(),
                Extent::Everything if slot.log.has_flush_backlog() => {
                    queue.want(id, extent);
                    slot.log.sealed_flush_job()
                }
                Extent::Everything => Some(slot.log.flush_job()),
            };
            if let Some(job) = job {
                files += job.open_files();
                jobs.push((id, slot.log.number(), job));
                self.busy.insert(id);
            }
        }
        jobs
    }
}
