//! Replicas on a disk that has failed or is full (D4). [`crate::disk_space`] has the thresholds.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use kraft_base::limits::REPORT_INTERVAL;
use kraft_model::TopicPartition;
use kraft_model::metadata::{Finding, LogReport, Partition};
use kraft_model::replica::Timer;

use super::Core;
use super::gauges::Gauges;
use super::notice::Notice;
use crate::shard::dependencies::DiskFailure;
use crate::shard::durability::Durability;

/// If all disks are full, the leadership must not go round with each retry of a producer.
const RESIGN_PAUSE: Duration = Duration::from_secs(60);

impl Core {
    /// The partition's disk has failed. The partition sends no more responses, and the process
    /// ends unless it has other disks.
    pub(crate) fn fail(&mut self, id: TopicPartition, failure: &DiskFailure) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        // Also for a partition that is offline: an fsync can fail after the disk has become full.
        self.notices.push_back(Notice::DiskFailed(Durability::after(failure)));
        self.outside.broker.storage_failed(&slot.directory, failure);
        let (before, epoch) = (Gauges::of(slot), slot.replica.leader_epoch());
        if std::mem::replace(&mut slot.is_offline, true) {
            return;
        }
        self.count(id, before);
        self.report_leadership(id, epoch, false);
        self.timers.forget(id);
        self.watchers.changes.changed(id);
        self.notify(Notice::Offline(id));
    }

    pub(super) fn directory_failed(&mut self, directory: &Path, failure: &DiskFailure) {
        self.notify(Notice::DiskFailed(Durability::after(failure)));
        let slots = self.slots.iter().filter(|(_, slot)| *slot.directory == *directory);
        for id in slots.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.fail(id, failure);
            self.report_offline(id);
        }
    }

    /// The machine of such a replica takes no more steps. An only replica stays the leader: it is the one to return.
    pub(super) fn report_offline(&mut self, id: TopicPartition) {
        let slot = self.slots.get(&id).filter(|slot| self.disks.is_offline(&slot.directory));
        let Some(partition) = slot.map(|slot| slot.partition) else { return };
        let is_awaited = partition.depends_on(self.me()) || partition.leader.is_none();
        if is_awaited && partition.replicas.len() > 1 {
            let (leader_epoch, finding) = (partition.leader_epoch, Finding::Offline);
            self.notify(Notice::Report(LogReport { id, leader_epoch, finding }));
            self.timers.set(id, Timer::Report, self.now, REPORT_INTERVAL);
        }
    }

    /// D4: a replica that has refused records asks to leave the ISR, so that the others go on without it.
    pub(crate) fn leave_isr_for_full_disk(&mut self, id: TopicPartition) {
        let me = self.me();
        let Some(slot) = self.slots.get_mut(&id) else { return };
        let Partition { isr, leader_epoch, .. } = slot.partition;
        if isr.len() < 2 || !isr.contains(&me) {
            return;
        }
        if slot.replica.is_leader() {
            match slot.resigned_for_full_disk {
                // The report may have been lost.
                Some((epoch, _)) if epoch == leader_epoch => {}
                Some((_, at)) if self.now < at + RESIGN_PAUSE => return,
                _ => slot.resigned_for_full_disk = Some((leader_epoch, self.now)),
            }
        }
        self.notify(Notice::Report(LogReport { id, leader_epoch, finding: Finding::Full }));
    }

    /// Updates the metrics of stray logs, which an operator may delete at any time.
    pub(crate) fn count_strays(&self) {
        let metrics = Arc::clone(&self.metrics);
        drop(kraft_platform::spawn_blocking(move || metrics.space.count_strays()));
    }
}
