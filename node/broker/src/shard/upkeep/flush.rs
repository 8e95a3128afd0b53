//! Flushes logs: by a commit of the journal if that has their records, and otherwise by syncing their segments.
//!
//! One commit runs at a time in each log directory, and the next one is collected meanwhile. `segment_syncs` has the other way.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use kraft_model::TopicPartition;
use kraft_model::log::Log;
use kraft_model::replica::Event;
use kraft_storage::{CommitJob, Committed, PartitionLog};
use tokio::task::JoinHandle;

use super::Upkeep;
use super::journals::announce_turn;
use super::segment_syncs::{Extent, SegmentSyncs, Urgency};
use crate::shard::command::{Command, FlushedLog, UpkeepCommand};
use crate::shard::core::Core;
use crate::shard::dependencies::DiskFailure;
use crate::shard::durability::Durability;

#[derive(Default)]
pub(super) struct Flushes {
    /// The logs that wait for the next commit.
    uncommitted: BTreeSet<TopicPartition>,
    /// By the log directory. One that hangs must not hold up the others.
    commits: BTreeMap<Arc<Path>, Running>,
    pub segments: SegmentSyncs,
    /// The consequence of the worst failure so far.
    durability: Durability,
}

/// A partition, the number of its log, and the job for it.
type LogCommit = (TopicPartition, u64, CommitJob);

/// A commit whose result has not been handled yet.
enum Running {
    OnThread(JoinHandle<Durability>),
    /// It had nothing to wait for.
    Over,
}

impl Flushes {
    /// An acknowledgement waits for this log.
    pub(super) fn want(&mut self, id: TopicPartition, log: &PartitionLog) {
        if log.is_in_journal() {
            self.uncommitted.insert(id);
        } else {
            self.segments.want(id, Urgency::Awaited, Extent::Everything);
        }
    }

    pub(super) fn want_full_segments(&mut self, id: TopicPartition, log: &PartitionLog) {
        if log.has_unflushed_segments() {
            self.segments.want(id, Urgency::Background, Extent::FullSegments);
        }
    }

    pub(super) fn forget(&mut self, id: TopicPartition) {
        self.uncommitted.remove(&id);
        self.segments.forget(id);
    }

    pub(super) fn failed(&mut self, consequence: Durability) {
        self.durability.lower_to(consequence);
    }

    /// Waits for the running jobs. Returns the worst result of all flushes.
    pub(super) async fn end(self) -> Durability {
        let Flushes { commits, segments, mut durability, .. } = self;
        let mut threads = segments.into_threads();
        for commit in commits.into_values() {
            if let Running::OnThread(thread) = commit {
                threads.push(thread);
            }
        }
        for thread in threads {
            // A job that has panicked has not flushed.
            durability.lower_to(thread.await.unwrap_or(Durability::Unknown));
        }
        durability
    }
}

impl Upkeep {
    /// Starts the next jobs on threads that may wait for the disk.
    pub(crate) fn start_flush(&mut self, core: &mut Core) {
        for (directory, jobs) in self.next_commits(core) {
            self.start_commit(core, directory, jobs);
        }
        self.flushes.segments.start(core);
    }

    /// Takes the waiting logs of the directories in which no commit runs.
    fn next_commits(&mut self, core: &Core) -> BTreeMap<Arc<Path>, Vec<LogCommit>> {
        let mut commits: BTreeMap<Arc<Path>, Vec<LogCommit>> = BTreeMap::new();
        let Flushes { uncommitted, commits: running, .. } = &mut self.flushes;
        if running.len() >= core.config.log_dirs.len() {
            return commits;
        }
        let must_wait = |id: &TopicPartition| {
            core.slots.get(id).is_some_and(|slot| running.contains_key(&slot.directory))
        };
        let (waiting, ready): (BTreeSet<_>, _) =
            std::mem::take(uncommitted).into_iter().partition(must_wait);
        *uncommitted = waiting;
        for id in ready {
            let Some(slot) = core.slots.get(&id) else { continue };
            match slot.log.commit_job() {
                Some(job) => {
                    let jobs = commits.entry(Arc::clone(&slot.directory)).or_default();
                    jobs.push((id, slot.log.number(), job));
                }
                None => self.flushes.want(id, &slot.log),
            }
        }
        commits
    }

    fn start_commit(&mut self, core: &Core, directory: Arc<Path>, jobs: Vec<LogCommit>) {
        let waits_for_disk = jobs.iter().any(|(.., job)| job.waits_for_disk());
        let (handle, committed_in) = (core.handle.clone(), Arc::clone(&directory));
        let awaited = waits_for_disk.then(|| core.outside.disk_jobs.begin());
        let commit = move || {
            let _awaited = awaited;
            let run = |(id, log, job): (_, _, CommitJob)| FlushedLog {
                id,
                log,
                result: job.run().map_err(DiskFailure::from),
            };
            let group: Vec<_> = jobs.into_iter().map(run).collect();
            let worst = Durability::of_group(&group);
            handle.deliver(Command::Upkeep(UpkeepCommand::Committed(committed_in, group)));
            worst
        };
        let running = if waits_for_disk {
            Running::OnThread(kraft_platform::spawn_blocking(commit))
        } else {
            commit();
            Running::Over
        };
        self.flushes.commits.insert(directory, running);
    }

    pub(super) fn committed(
        &mut self,
        core: &mut Core,
        directory: &Path,
        group: Vec<FlushedLog<Committed>>,
    ) {
        self.flushes.commits.remove(directory);
        for FlushedLog { id, log, result } in group {
            // If the partition was removed and added again, it has another log, and this result does not count.
            let slot = core.slots.get_mut(&id).filter(|slot| slot.log.number() == log);
            let Some(slot) = slot else { continue };
            match result.map(|committed| slot.log.committed(committed)) {
                Ok(true) => {
                    let to = slot.log.flushed();
                    core.step(id, Event::Flushed(to));
                }
                Ok(false) => self.flushes.want(id, &slot.log),
                Err(failure) => core.fail(id, &failure),
            }
        }
        announce_turn(&core.disks, &core.outside.router);
    }

    pub(super) fn flushed(&mut self, core: &mut Core, number: u64, group: Vec<FlushedLog>) {
        let awaited = self.flushes.segments.ended(number);
        for FlushedLog { id, log, result } in group {
            let slot = core.slots.get_mut(&id).filter(|slot| slot.log.number() == log);
            let Some(slot) = slot else { continue };
            match result {
                Ok(flushed) => {
                    slot.log.flushed_up_to(flushed);
                    let to = slot.log.flushed();
                    // With an old recovery point, the next start would scan these segments.
                    self.unsaved.insert(id);
                    // More segments may have become full. Compaction waits for their flush, and
                    // there may be no further append that requests it.
                    self.flushes.want_full_segments(id, &slot.log);
                    core.step(id, Event::Flushed(to));
                    core.follow_suspicion(id);
                }
                Err(failure) => core.fail(id, &failure),
            }
        }
        // The journal may have what these logs have got in the meantime.
        for id in awaited {
            if let Some(slot) = core.slots.get(&id).filter(|slot| !slot.is_offline) {
                self.flushes.want(id, &slot.log);
            }
        }
        announce_turn(&core.disks, &core.outside.router);
    }

    /// Syncs the segments of the logs that keep a journal from using its earlier file again.
    pub(super) fn free_journal(&mut self, core: &Core) {
        let slots = core.slots.iter();
        for (id, _) in slots.filter(|(_, slot)| !slot.is_offline && slot.log.holds_up_journal()) {
            self.flushes.segments.want(*id, Urgency::Background, Extent::Everything);
        }
    }
}
