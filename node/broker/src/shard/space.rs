//! What a shard does when a disk is full. [`crate::disk_space`] has the thresholds.

use std::sync::Arc;
use std::time::Duration;

use kraft_config::CoordinatorKind;
use kraft_model::TopicPartition;
use kraft_model::metadata::{Finding, LogReport, Partition};
use kraft_model::replica::{FetchOutcome, Origin};

use super::Shard;
use super::hosted::HostedReplica;
use crate::disk_space::LOOK;
use kraft_records::Records;

/// If all disks are full, the leadership must not go round with each retry of a producer.
const GIVE_WAY_PAUSE: Duration = Duration::from_secs(60);

impl Shard {
    pub(super) fn watch_space(&mut self) {
        self.metrics.space.look(self.now, &mut self.space_at);
        if self.metrics.space.is_full() {
            self.maintenance.hasten_retention();
        }
    }

    /// False for a producer's batch if the disk is full. Coordinators go on, so that consumers can commit and
    /// transactions can end.
    pub(super) fn admits(&self, slot: &HostedReplica, origin: Origin, bytes: usize) -> bool {
        let is_of_producer =
            matches!(origin, Origin::Client | Origin::Joined { .. } | Origin::Mirror { .. });
        // The machine of a follower sends the producer to the leader.
        !slot.replica.is_leader()
            || self.metrics.space.admits_producer(&slot.directory, bytes)
            || !is_of_producer
    }

    /// D4: a replica that has refused records asks to leave the ISR, so that the others go on without it.
    pub(super) fn give_way(&mut self, id: TopicPartition) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        let Partition { isr, leader_epoch, .. } = slot.partition;
        if !slot.replica.may_report() || isr.len() < 2 || !isr.contains(&self.me) {
            return;
        }
        if slot.replica.is_leader() {
            match slot.gave_way {
                // The report may have been lost.
                Some((epoch, _)) if epoch == leader_epoch => {}
                Some((_, at)) if self.now < at + GIVE_WAY_PAUSE => return,
                _ => slot.gave_way = Some((leader_epoch, self.now)),
            }
        }
        self.reports.add(LogReport { id, leader_epoch, finding: Finding::Full });
    }

    /// Removes the records from a leader's response if the disk is full, and fetches them again later. The rest counts:
    /// the leader's log start is what frees space.
    pub(super) fn without_excess(
        &mut self,
        id: TopicPartition,
        mut outcome: FetchOutcome<Records>,
    ) -> FetchOutcome<Records> {
        if let FetchOutcome::Records { records, .. } = &mut outcome
            && !records.is_empty()
            && let Some(slot) = self.slots.get(&id)
            && !self.metrics.space.admits_follower(&slot.directory, records.bytes.len())
            && !CoordinatorKind::is_internal(&slot.topic)
        {
            *records = Records::empty(slot.end(), -1);
            self.fetch_later(id, LOOK);
            self.give_way(id);
        }
        outcome
    }

    /// Updates the metrics of stray logs, which an operator may delete at any time.
    pub(super) fn count_strays(&self) {
        let metrics = Arc::clone(&self.metrics);
        drop(kraft_platform::spawn_blocking(move || metrics.space.count_strays()));
    }
}
