//! What a shard does when a disk is full. [`crate::disk_space`] has the thresholds.

use std::sync::Arc;

use kraft_model::group::OFFSETS_TOPIC;
use kraft_model::replica::{FetchOutcome, Origin};
use kraft_model::transaction::TRANSACTIONS_TOPIC;
use kraft_model::{ErrorCode, TopicPartition};

use super::Shard;
use super::hosted::HostedReplica;
use crate::disk_space::LOOK;
use kraft_records::Records;

impl Shard {
    pub(super) fn watch_space(&mut self) {
        self.metrics.space.look(self.now, &mut self.space_at);
        if self.metrics.space.is_full() {
            self.maintenance.hasten_retention();
        }
    }

    /// Refuses a producer's batch if the disk is full. Coordinators go on, so that consumers can commit and
    /// transactions can end.
    pub(super) fn admit(
        &self,
        slot: &HostedReplica,
        origin: Origin,
        bytes: usize,
    ) -> Result<(), ErrorCode> {
        let is_of_producer = matches!(origin, Origin::Client | Origin::Joined { .. });
        // The machine of a follower sends the producer to the leader.
        let is_refused = slot.replica.is_leader()
            && !self.metrics.space.admits_producer(&slot.directory, bytes)
            && is_of_producer;
        if is_refused { Err(ErrorCode::KafkaStorageError) } else { Ok(()) }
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
            && !matches!(&*slot.topic, OFFSETS_TOPIC | TRANSACTIONS_TOPIC)
        {
            *records = Records::empty(slot.end(), -1);
            self.fetch_later(id, LOOK);
        }
        outcome
    }

    /// Updates the metrics of stray logs, which an operator may delete at any time.
    pub(super) fn count_strays(&self) {
        let metrics = Arc::clone(&self.metrics);
        drop(kraft_platform::spawn_blocking(move || metrics.space.count_strays()));
    }
}
