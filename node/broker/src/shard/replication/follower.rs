//! The follower's side: fetches from the leaders, and passes their responses to the replicas.

use kraft_base::limits::LINK_FULL_BACKOFF;
use kraft_config::CoordinatorKind;
use kraft_model::replica::{Event, FetchOutcome, Fetched};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_model::{ErrorCode, NodeId, Offset, TopicPartition};
use kraft_peer::{FetchedPartition, Message, verify};
use kraft_records::Records;

use super::Replication;
use crate::disk_space::LOOK;
use crate::replication::fetch_message;
use crate::shard::core::{Core, HostedReplica};
use crate::shard::metrics::add;

impl Replication {
    /// Handles a leader's response for one partition.
    pub(crate) fn fetched(&mut self, core: &mut Core, leader: NodeId, partition: FetchedPartition) {
        let FetchedPartition { id, position, outcome } = partition;
        let outcome = match outcome {
            FetchOutcome::Records { records: Some(records), high_watermark, log_start } => {
                self.fetchers.answered(leader, id, position);
                match verify(&records) {
                    Ok(()) => {
                        add(&core.metrics.replication_bytes_in, records.bytes.len());
                        self.count_fetched(core, id, records.bytes.len());
                        FetchOutcome::Records { records, high_watermark, log_start }
                    }
                    Err(error) => {
                        tracing::warn!(?id, %leader, %error, "received damaged records");
                        FetchOutcome::Refused(ErrorCode::CorruptMessage)
                    }
                }
            }
            FetchOutcome::Records { records: None, high_watermark, log_start } => {
                // For the machine, "no records" is an empty batch.
                let at = core.slots.get(&id).map_or(Offset::ZERO, HostedReplica::end);
                let records = Records::empty(at, -1);
                FetchOutcome::Records { records, high_watermark, log_start }
            }
            other => {
                self.fetchers.answered(leader, id, position);
                other.map(&mut |_| Records::empty(position.offset, -1))
            }
        };
        let outcome = self.without_excess(core, id, outcome);
        core.step(id, Event::Fetched { leader, answer: Fetched { position, outcome } });
    }

    /// Sends the positions that have changed in this turn to the leaders.
    pub(crate) fn send_fetches(&mut self, core: &Core) {
        let next = self.signs_of_life.next(core.now);
        for (leader, request) in self.fetchers.requests(core.now, next, core.broker_epoch()) {
            let request = fetch_message(core.index, &core.config, request);
            add(&core.metrics.peer_messages, 1);
            if core.outside.peers.send(leader, Message::ReplicaFetch(request)).is_err() {
                self.fetchers.unsent(leader, core.now + LINK_FULL_BACKOFF);
            }
        }
    }

    /// Removes the records from a leader's response if the disk is full, and fetches them again later. The rest counts:
    /// the leader's log start is what frees space.
    fn without_excess(
        &mut self,
        core: &mut Core,
        id: TopicPartition,
        mut outcome: FetchOutcome<Records>,
    ) -> FetchOutcome<Records> {
        if let FetchOutcome::Records { records, .. } = &mut outcome
            && !records.is_empty()
            && let Some(slot) = core.slots.get(&id)
            && !core.metrics.space.admits_follower(&slot.directory, records.bytes.len())
            && !CoordinatorKind::is_internal(&slot.topic)
            && &*slot.topic != SCHEMAS_TOPIC
        {
            *records = Records::empty(slot.end(), -1);
            self.fetch_later(core, id, LOOK);
            core.leave_isr_for_full_disk(id);
        }
        outcome
    }
}
