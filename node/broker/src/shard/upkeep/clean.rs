//! Compaction on a shard: one log at a time, the dirtiest first.
//!
//! ```text
//!  look_for_dirt ──▶ wait for a turn ──▶ clean_next ──▶ job ──▶ cleaned ──▶ next job ... ──▶ look_for_dirt
//!                    (all shards)                       (a thread of its own)
//! ```

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_base::limits::{CLEANER_REST, MESSAGE_PARTITIONS};
use kraft_model::cleaner::{ReportedEnd, Reports, reportable_end};
use kraft_model::collect::CollectByInsert;
use kraft_model::{NodeId, Offset, Shipped, TopicPartition};
use kraft_peer::{CleanPoint, Message};
use kraft_storage::{CleanJob, Cleaned, CleaningOrder};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Upkeep;
use crate::shard::command::{CleanedLog, Command, UpkeepCommand};
use crate::shard::core::{Core, HostedReplica, Notice};
use crate::shard::metrics::add;

pub(super) struct Cleaner {
    /// The permits of all shards.
    turns: Arc<Semaphore>,
    /// When to search for dirty logs. `None` if no topic here is compacted, or while this shard
    /// waits for a permit or compacts a log.
    pub look_at: Option<Instant>,
    pub is_busy: bool,
    /// The partitions of compacted topics, so that a search costs nothing for the others.
    compacted: BTreeSet<TopicPartition>,
    /// Logs that could not be compacted, and when to try again.
    resting: HashMap<TopicPartition, Instant>,
    /// C12: how far other replicas have compacted their logs.
    others: Reports,
}

impl Cleaner {
    pub(super) fn new(turns: Arc<Semaphore>) -> Cleaner {
        let (resting, others) = (HashMap::new(), Reports::default());
        Cleaner {
            turns,
            look_at: None,
            is_busy: false,
            compacted: BTreeSet::new(),
            resting,
            others,
        }
    }

    /// This log must be compacted when it is dirty.
    pub(super) fn expect_dirt(&mut self, id: TopicPartition, now: Instant) {
        self.compacted.insert(id);
        if !self.is_busy {
            self.look_at.get_or_insert(now);
        }
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.look_at
    }
}

/// Gives this thread the lowest priority. Producers and consumers then wait less for a processor.
fn let_others_run_first() {
    // On other systems the priority is that of the whole process, and a simulation has only this thread.
    #[cfg(target_os = "linux")]
    if !kraft_platform::is_replaced()
        && let Err(error) = rustix::process::setpriority_process(None, 19)
    {
        tracing::debug!(%error, "a compaction runs with normal priority");
    }
}

impl Upkeep {
    /// C1: waits for a permit if a log is dirty enough.
    pub(super) fn look_for_dirt(&mut self, core: &Core) {
        if self.cleaner.look_at.is_none_or(|at| core.now < at) {
            return;
        }
        let now = core.now;
        self.cleaner.resting.retain(|_, until| *until > now);
        self.cleaner.others.retain(|id| core.slots.contains_key(&id));
        let is_compacted = |slot: &HostedReplica| slot.settings.cleaning.is_some();
        self.cleaner.compacted.retain(|id| core.slots.get(id).is_some_and(is_compacted));
        let is_expected = !self.cleaner.compacted.is_empty();
        let interval = core.live.cleaner.interval;
        let is_on = core.live.cleaner.threads > 0;
        self.cleaner.look_at = (is_expected && is_on).then(|| now + interval);
        if !is_on {
            return;
        }
        self.send_clean_points(core);
        if self.dirtiest(core).is_none() {
            return;
        }
        self.cleaner.look_at = None;
        self.cleaner.is_busy = true;
        let (turns, handle) = (Arc::clone(&self.cleaner.turns), core.handle.clone());
        drop(tokio::spawn(async move {
            if let Ok(turn) = turns.acquire_owned().await {
                handle.deliver(Command::Upkeep(UpkeepCommand::MayClean(turn)));
            }
        }));
    }

    fn compacted<'a>(
        &'a self,
        core: &'a Core,
    ) -> impl Iterator<Item = (&'a TopicPartition, &'a HostedReplica)> {
        self.cleaner.compacted.iter().filter_map(|id| core.slots.get_key_value(id))
    }

    /// C1: the log with the largest dirty part of those that are due.
    fn dirtiest(&self, core: &Core) -> Option<TopicPartition> {
        if let Some(chosen) = self.forced.as_ref().and_then(|forced| forced.chosen) {
            return Some(chosen);
        }
        let now = core.outside.aging.now();
        let dirt = |slot: &HostedReplica| {
            let policy = slot.settings.cleaning.filter(|_| !slot.log.has_holes());
            // W1: the age of records is unknown without a confirmed time.
            let policy = policy.filter(|it| now.is_confirmed || it.min_lag_ms == 0)?;
            let last_stable = slot.replica.last_stable();
            let dirt = slot.log.dirt(last_stable);
            // Reading the time takes a moment, and few topics have this limit.
            let is_limited = dirt.dirty_bytes > 0 && policy.max_lag_ms < i64::MAX;
            let oldest = if is_limited { slot.log.oldest_dirty_ms(last_stable) } else { None };
            core.outside
                .aging
                .cleaning_policy(policy)
                .is_due(dirt, oldest, now.ms)
                .then(|| dirt.ratio())
        };
        let slots = self
            .compacted(core)
            .filter(|(id, slot)| !slot.is_offline && !self.cleaner.resting.contains_key(id));
        let due = slots.filter_map(|(&id, slot)| Some((dirt(slot)?, Reverse(id))));
        due.max().map(|(_, Reverse(id))| id)
    }

    /// Compacts the log that is the dirtiest now.
    pub(super) fn clean_next(&mut self, core: &mut Core, turn: OwnedSemaphorePermit) {
        let Some(id) = self.dirtiest(core) else { return self.end_cleaning(core, None) };
        let config = core.live.cleaner;
        self.forced.iter_mut().for_each(|forced| forced.chosen = None);
        core.notify(Notice::Compacting(id));
        let policy = core
            .slots
            .get(&id)
            .and_then(|slot| slot.settings.cleaning)
            .map(|it| core.outside.aging.cleaning_policy(it));
        let now = core.outside.aging.now();
        // W1: all tombstones stay until the time is confirmed.
        let everywhere =
            if now.is_confirmed { self.clean_everywhere(core, id) } else { Offset::ZERO };
        let job = core.slots.get_mut(&id).and_then(|slot| {
            let order = CleaningOrder {
                policy: policy?,
                now_ms: now.ms,
                everywhere,
                producers: slot
                    .replica
                    .producers()
                    .entries()
                    .map(|producer| producer.id)
                    .collect_by_insert(),
                memory: config.memory,
                bytes_per_second: config.bytes_per_second,
            };
            slot.log.start_cleaning(order, slot.replica.last_stable())
        });
        match job {
            Some(job) => self.run_cleaning(core, id, job, turn),
            None => self.end_cleaning(core, Some((id, config.interval))),
        }
    }

    fn run_cleaning(
        &mut self,
        core: &mut Core,
        id: TopicPartition,
        job: Box<CleanJob>,
        turn: OwnedSemaphorePermit,
    ) {
        let Some(slot) = core.slots.get(&id) else { return self.end_cleaning(core, None) };
        let (log, handle) = (slot.log.number(), core.handle.clone());
        let thread = kraft_platform::spawn_thread("compaction", move || {
            let_others_run_first();
            let result = job.run();
            handle.deliver(Command::Upkeep(UpkeepCommand::Cleaned(CleanedLog {
                id,
                log,
                turn,
                result,
            })));
        });
        if let Err(error) = thread {
            tracing::warn!(%error, "no thread for a compaction");
            if let Some(slot) = core.slots.get_mut(&id) {
                slot.log.end_cleaning();
            }
            self.end_cleaning(core, Some((id, CLEANER_REST)));
        }
    }

    /// Puts the new segments in place, and continues.
    pub(super) fn cleaned(&mut self, core: &mut Core, cleaned: CleanedLog) {
        let CleanedLog { id, log, turn, result } = cleaned;
        let interval = core.live.cleaner.interval;
        let slot = core.slots.get_mut(&id).filter(|slot| slot.log.number() == log);
        let Some(slot) = slot else { return self.end_cleaning(core, None) };
        let (before, size_before) = (slot.log.clean_point(), slot.log.size());
        match result {
            Ok(cleaned @ (Cleaned::Group(..) | Cleaned::All(_))) => {
                let next = slot.log.cleaned(cleaned);
                let (end, size) = (slot.log.clean_point(), slot.log.size());
                add(&core.metrics.compacted_bytes, size_before.saturating_sub(size) as usize);
                // The next checkpoint deletes the segments that were replaced.
                self.unsaved.insert(id);
                if let Some(failure) = slot.log.failure() {
                    let failure = failure.into();
                    core.fail(id, &failure);
                    return self.end_cleaning(core, None);
                }
                if let Some(job) = next {
                    return self.run_cleaning(core, id, job, turn);
                }
                add(&core.metrics.compactions, 1);
                tracing::debug!(?id, %end, size, "compacted");
                // A log without progress must wait. Otherwise it would keep the others waiting.
                self.end_cleaning(core, (end == before).then_some((id, interval)));
            }
            Ok(Cleaned::Stopped) => self.end_cleaning(core, Some((id, interval))),
            Err(error) => {
                add(&core.metrics.compaction_failures, 1);
                let log = slot.log.dir();
                slot.log.end_cleaning();
                if error.is_damage() {
                    let all = slot.start()..slot.end();
                    core.notify(Notice::Suspect(id, all));
                }
                self.unsaved.insert(id);
                let error = kraft_storage::explain(&error);
                tracing::warn!(log = %log.display(), error, "a log cannot be compacted, so it grows");
                self.end_cleaning(core, Some((id, CLEANER_REST)));
            }
        }
    }

    /// Searches for the next log soon. The log in `rests` is excluded for this time.
    fn end_cleaning(&mut self, core: &Core, rests: Option<(TopicPartition, Duration)>) {
        let now = core.now;
        self.cleaner.is_busy = false;
        self.cleaner.look_at = Some(now);
        self.cleaner.resting.extend(rests.map(|(id, time)| (id, now + time)));
    }

    /// C12: sends the other replicas how far this one has compacted its logs. They need it again after each
    /// change of a partition.
    pub(super) fn send_clean_points(&self, core: &Core) {
        let mut messages: BTreeMap<NodeId, Vec<CleanPoint>> = BTreeMap::new();
        for (&id, slot) in self.compacted(core) {
            let end = reportable_end(Shipped, slot.log.clean_point(), slot.end());
            if slot.is_offline || slot.settings.cleaning.is_none() {
                continue;
            }
            let partition_epoch = slot.partition.partition_epoch;
            let point = CleanPoint { id, partition_epoch, end };
            let others = slot.partition.replicas.iter().filter(|replica| **replica != core.me());
            others.for_each(|&other| messages.entry(other).or_default().push(point));
        }
        for (peer, points) in messages {
            for points in points.chunks(MESSAGE_PARTITIONS) {
                if core.outside.peers.send(peer, Message::CleanPoints(points.to_vec())).is_err() {
                    core.ensure_link(peer);
                    break;
                }
            }
        }
    }

    pub(super) fn note_clean_points(&mut self, core: &Core, peer: NodeId, points: &[CleanPoint]) {
        let Some(broker) = core.image.brokers.get(&peer) else { return };
        for point in points {
            let slot = core.slots.get(&point.id);
            if slot.is_some_and(|slot| slot.partition.replicas.contains(&peer)) {
                let CleanPoint { id, partition_epoch, end } = *point;
                let report = ReportedEnd { partition_epoch, end };
                self.cleaner.others.note(id, peer, broker.epoch, report);
            }
        }
    }

    /// How far all other replicas of a partition have compacted their logs.
    pub(super) fn clean_everywhere(&self, core: &Core, id: TopicPartition) -> Offset {
        let Some(slot) = core.slots.get(&id) else { return Offset::ZERO };
        let epoch_of = |replica| core.image.brokers.get(&replica).map(|broker| broker.epoch);
        self.cleaner.others.everywhere(Shipped, id, &slot.partition, core.me(), epoch_of)
    }
}
