//! Maintenance: checkpoints, retention, deletion of files, the orderly stop.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kraft_config::NodeConfig;
use kraft_model::TopicPartition;
use kraft_model::replica::Event;
use kraft_storage::{Mark, PartitionLog, SEGMENTS_AT_ONCE, StorageError};
use tokio::sync::oneshot;

use super::Shard;
use super::dependencies::DiskFailure;
use super::durability::Durability;

#[cfg(test)]
mod tests;

/// The time from the start to the first retention, as in Kafka. It is not zero because the clock may be wrong after a boot.
const FIRST_RETENTION: Duration = Duration::from_secs(30);

/// The longest time between two rounds of retention while a disk is full.
const URGENT_RETENTION: Duration = Duration::from_secs(2);

pub(super) struct Maintenance {
    checkpoint_at: Instant,
    checkpoint_interval: Duration,
    retention_at: Instant,
    retention_interval: Duration,
    /// Earlier rounds are for a full disk, and take no record for old.
    first_retention_at: Instant,
    /// The partitions that the present round of retention has not reached yet.
    unchecked: Vec<TopicPartition>,
    /// When the next round may begin if a disk is full.
    urgent_at: Option<Instant>,
    /// Logs whose start has passed more segments than one step deletes, and when to continue with them.
    hidden: BTreeSet<TopicPartition>,
    hidden_at: Instant,
}

impl Maintenance {
    pub fn new(now: Instant, config: &NodeConfig) -> Maintenance {
        let checkpoint_interval = config.watermark_checkpoint_interval;
        let retention_interval = config.retention_check_interval;
        let first_retention_at = now + FIRST_RETENTION.min(retention_interval);
        Maintenance {
            checkpoint_at: now + checkpoint_interval,
            checkpoint_interval,
            retention_at: first_retention_at,
            first_retention_at,
            retention_interval,
            unchecked: Vec::new(),
            urgent_at: Some(now + URGENT_RETENTION),
            hidden: BTreeSet::new(),
            hidden_at: now,
        }
    }

    pub fn next_due(&self, is_moving: bool) -> Option<Instant> {
        let checkpoint = is_moving.then_some(self.checkpoint_at);
        let hidden = (!self.hidden.is_empty()).then_some(self.hidden_at);
        checkpoint.into_iter().chain(hidden).chain([self.retention_at]).min()
    }

    /// A disk is full, so a lower retention must not wait for `log.retention.check.interval.ms`.
    pub fn hasten_retention(&mut self) {
        if let Some(at) = self.urgent_at.take() {
            self.retention_at = self.retention_at.min(at);
        }
    }
}

impl Shard {
    pub(super) fn maintain(&mut self) {
        if self.now >= self.maintenance.checkpoint_at && !self.watermarks_moved.is_empty() {
            self.maintenance.checkpoint_at = self.now + self.maintenance.checkpoint_interval;
            self.checkpoint();
        }
        if self.now >= self.maintenance.retention_at {
            self.apply_retention();
        }
        if !self.maintenance.hidden.is_empty() && self.now >= self.maintenance.hidden_at {
            self.drop_hidden();
        }
    }

    /// Writes the checkpoints of changed partitions, and starts background work for their files.
    fn checkpoint(&mut self) {
        // The marks have the only list of the files that wait for their deletion.
        if !self.disks.takes_checkpoints() {
            return;
        }
        let moved = std::mem::take(&mut self.watermarks_moved);
        let mut marks = Vec::with_capacity(moved.len());
        for id in moved {
            // After a failed write, a log's offsets in memory may differ from its files.
            let slot = self.slots.get_mut(&id).filter(|slot| !slot.is_offline);
            let Some(slot) = slot else { continue };
            marks.push(slot.mark(id));
            self.maintenance.hidden.extend(slot.log.has_hidden_segments().then_some(id));
            // Full segments are flushed in the background, so that only one of them must be read
            // after a power failure. The same jobs write the resume point that the mark may ask for.
            self.flushes.want_full_segments(id, &slot.log);
        }
        let disks = std::sync::Arc::clone(&self.disks);
        let broker = std::sync::Arc::clone(&self.outside.broker);
        drop(kraft_platform::spawn_blocking(move || {
            if let Err(error) = disks.checkpoint(marks) {
                broker.storage_failed(error.directory(), &DiskFailure::from(&error));
            }
        }));
    }

    /// Begins or continues a round over all partitions. After each time slice it pauses for as long.
    fn apply_retention(&mut self) {
        let (mut slice, mut unchecked) =
            (self.short_slice(), std::mem::take(&mut self.maintenance.unchecked));
        if unchecked.is_empty() {
            unchecked.extend(self.slots.keys());
        }
        let is_early = self.now < self.maintenance.first_retention_at;
        // W1: without a confirmed time nothing is old, as in 1970.
        let now_ms = self.outside.clock.now().confirmed().filter(|_| !is_early).unwrap_or(0);
        while let Some(id) = unchecked.pop_if(|_| slice.allows_more()) {
            if self.expire_at(id, now_ms) {
                unchecked.push(id);
            }
        }
        self.maintenance.urgent_at = unchecked.is_empty().then(|| self.now + URGENT_RETENTION);
        if unchecked.is_empty() && self.is_first {
            self.count_strays();
        }
        self.maintenance.retention_at = match unchecked.is_empty() {
            true if is_early => self.maintenance.first_retention_at,
            true => self.now + self.maintenance.retention_interval,
            false => Instant::now() + self.config.short_slice(),
        };
        self.maintenance.unchecked = unchecked;
        self.disks.delete_doomed();
    }

    /// One step of retention. Returns whether more segments of the log may have expired.
    pub(super) fn expire_some(&mut self, id: TopicPartition) -> bool {
        self.expire_at(id, self.outside.clock.now().confirmed().unwrap_or(0))
    }

    fn expire_at(&mut self, id: TopicPartition, now_ms: i64) -> bool {
        let Some(slot) = self.slots.get(&id) else { return false };
        slot.log.forget_old_reads();
        let (segments, producers) = (slot.log.segment_count(), slot.replica.producers().len());
        self.delete_expired(id, now_ms);
        self.follow_suspicion(id);
        let Some(slot) = self.slots.get_mut(&id) else { return false };
        if slot.replica.producers().len() < producers {
            slot.log.producers_expired(slot.replica.producers());
        }
        slot.log.segment_count() + SEGMENTS_AT_ONCE <= segments
            || slot.replica.decides_retention() && !slot.is_offline && slot.log.is_measuring()
    }

    /// Deletes segments that DeleteRecords or a leader's start has hidden, in slices as retention does.
    fn drop_hidden(&mut self) {
        let mut slice = self.short_slice();
        while let Some(&id) = self.maintenance.hidden.first().filter(|_| slice.allows_more()) {
            let slot = self.slots.get_mut(&id).filter(|slot| !slot.is_offline);
            let Some(slot) = slot.filter(|slot| slot.log.has_hidden_segments()) else {
                self.maintenance.hidden.remove(&id);
                continue;
            };
            slot.log.drop_hidden();
            self.watermarks_moved.insert(id);
            if let Some(failure) = slot.log.failure().map(DiskFailure::from) {
                self.fail(id, &failure);
            }
        }
        self.maintenance.hidden_at = Instant::now() + self.config.short_slice();
    }

    /// Forgets old producers, and deletes committed records by age and size.
    fn delete_expired(&mut self, id: TopicPartition, now: i64) {
        if now > 0 {
            let expiration = self.live.producer_id_expiration.as_millis() as i64;
            let now = now.saturating_add(self.outside.faults.skipped_ms());
            self.step(id, Event::ProducersChecked { now, expiration });
        }
        let Some(slot) = self.slots.get_mut(&id).filter(|slot| !slot.is_offline) else { return };
        let is_full = !self.metrics.space.admits_producer(&slot.directory, 0);
        if is_full {
            slot.log.roll_for_room();
            self.flushes.want_full_segments(id, &slot.log);
        }
        if slot.replica.decides_retention() {
            slot.log.set_skips(self.outside.faults.skips());
            self.apply_retention_to(id, now, is_full);
        }
        if is_full {
            self.trim(id);
        }
    }

    /// On a full disk, retention also takes the beginning of a segment.
    fn apply_retention_to(&mut self, id: TopicPartition, now_ms: i64, is_full: bool) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        let committed = slot.replica.high_watermark();
        let start = slot.log.retention_start(now_ms, committed).and_then(|start| {
            match is_full && start == slot.start() {
                true => Ok(slot.log.expired_in_first_segment(now_ms)?.min(committed)),
                false => Ok(start),
            }
        });
        match start {
            Ok(start) => self.move_start(id, start),
            Err(error) => tracing::warn!(?id, %error, "cannot determine a log's age"),
        }
    }

    /// The orderly stop: flushes all logs, so that the next start need not read them. The machines
    /// take no more steps.
    pub(super) fn shut_down(&mut self, done: oneshot::Sender<Durability>) {
        if let Err(error) = self.recorder.end("the node has stopped") {
            tracing::error!(%error, "the end of the trace is missing");
        }
        let slots = std::mem::take(&mut self.slots);
        let found = std::mem::take(&mut self.found);
        let flushes = std::mem::take(&mut self.flushes);
        let disks = std::sync::Arc::clone(&self.disks);
        let close_all = move |mut durability: Durability| {
            let mut is_closed = |id, log: &mut PartitionLog| {
                let closed = close(id, log);
                durability.lower_to(Durability::of(&closed));
                closed.is_ok()
            };
            let mut marks = Vec::with_capacity(slots.len() + found.len());
            // `flushes` has the failures of those that are offline.
            for (id, mut slot) in slots.into_iter().filter(|(_, slot)| !slot.is_offline) {
                marks.extend(is_closed(id, &mut slot.log).then(|| slot.mark(id)));
            }
            // Logs that no metadata has mentioned were not flushed either.
            for (id, mut log) in found {
                marks.extend(is_closed(id, &mut log.log).then(|| Mark::of_found(id, &log)));
            }
            if let Err(error) = disks.last_checkpoint(marks) {
                tracing::error!(%error, "cannot write the checkpoints");
                durability.lower_to(Durability::after(&DiskFailure::from(&error)));
            }
            // The process may be ending for another reason.
            let _ = done.send(durability);
        };
        drop(tokio::spawn(async move {
            let durability = flushes.end().await;
            drop(kraft_platform::spawn_blocking(move || close_all(durability)));
        }));
    }
}

/// Flushes a log for the last time.
fn close(id: TopicPartition, log: &mut PartitionLog) -> Result<(), DiskFailure> {
    log.end_cleaning();
    if let Some(failure) = log.failure() {
        return Err(failure.into());
    }
    Ok(flush_all(log).inspect_err(|error| tracing::error!(?id, %error, "cannot flush a log"))?)
}

/// In several jobs, because each keeps its files open.
fn flush_all(log: &mut PartitionLog) -> Result<(), StorageError> {
    while let Some(job) = log.sealed_flush_job() {
        log.flushed_up_to(job.run()?);
    }
    let flushed = log.close_job().run()?;
    log.flushed_up_to(flushed);
    Ok(())
}
