//! Produce requests: checks each batch against its partition, and passes it to the replica.

mod pending;
mod recent;

use std::time::Instant;

use kraft_base::partitions::ProduceItem;
use kraft_model::replica::{Acks, Event, Origin, RequestId};
use kraft_model::{ErrorCode, TopicPartition};
use kraft_records::{RecordBatch, Records};

use super::command::AppendPart;
use super::core::{AwaitedBatch, Core, HostedReplica, Notice};
use super::metrics::add;
use pending::{PLACE_BITS, Pending, request_id};
use recent::RecentLogs;

#[derive(Default)]
pub(crate) struct Produces {
    pending: Pending,
    recent: RecentLogs,
}

impl Produces {
    pub(crate) fn begin_turn(&mut self, core: &mut Core) {
        self.recent.forget_old(core);
    }

    /// `is_in_repair`: whether other replicas will probably fill the holes of this log soon.
    pub(crate) fn append(
        &mut self,
        core: &mut Core,
        part: AppendPart,
        is_in_repair: impl Fn(TopicPartition) -> bool,
    ) {
        let AppendPart { items, acks, deadline, answer } = part;
        if items.is_empty() || items.len() >= 1 << PLACE_BITS {
            // Dropping the channel is an error for the sender.
            return;
        }
        // As in Kafka, a timeout limits the wait for followers, and not that for the leader's own disk.
        let has_followers =
            |id| core.slots.get(&id).is_some_and(|it| it.partition.replicas.len() > 1);
        let awaits_followers =
            acks == Acks::All && items.iter().any(|(_, it)| has_followers(it.partition));
        let deadline = deadline.filter(|_| awaits_followers);
        let waiting = items.iter().map(|(place, item)| (*place, item.partition));
        let number = self.pending.open(waiting, deadline, answer, core.now);
        if acks == Acks::All && core.keeps_ledger() {
            self.pending.hold_response(number);
        }
        for (place, (_, item)) in items.into_iter().enumerate() {
            let request = request_id(number, place);
            let appended = admit(core, &item, &is_in_repair).and_then(|header| match item.origin {
                Origin::Mirror { .. } => self.append_verbatim(core, request, item, acks),
                _ => {
                    self.append_batch(core, request, item, header, acks);
                    Ok(())
                }
            });
            if let Err(error) = appended {
                self.pending.reply(request, Err(error));
            }
        }
    }

    pub(crate) fn notice(&mut self, core: &mut Core, notice: &Notice) {
        match *notice {
            Notice::ProduceResponse(request, result) => {
                if let Some((appended, batch)) = result.ok().zip(self.pending.awaited(request)) {
                    core.note_acknowledged(batch, appended);
                }
                self.pending.reply(request, result);
            }
            Notice::Offline(id) => self.refuse(id, ErrorCode::KafkaStorageError),
            Notice::Removed(id) => self.refuse(id, ErrorCode::NotLeaderOrFollower),
            _ => {}
        }
    }

    /// Sends the responses that wait for the ledger of a local cluster. They share one write.
    pub(crate) fn send_held(&mut self, core: &mut Core) {
        core.write_ledger();
        self.pending.send_held();
    }

    /// Ends the batches whose timeout is over, or whose clients have disconnected.
    pub(crate) fn on_time(&mut self, core: &mut Core) {
        let mut expired = self.pending.expired(core.now).into_iter().peekable();
        let mut slice = core.time_slice();
        while let Some((id, request)) = expired.next_if(|_| slice.allows_more()) {
            core.step(id, Event::RequestExpired(request));
            // The replica may not know the batch any more, but its request needs a response.
            core.notify(Notice::ProduceResponse(request, Err(ErrorCode::RequestTimedOut)));
        }
        self.pending.postpone(core.now, expired.collect());
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.pending.next_due()
    }

    fn append_batch(
        &mut self,
        core: &mut Core,
        request: RequestId,
        item: ProduceItem,
        header: RecordBatch,
        acks: Acks,
    ) {
        let ProduceItem { partition: id, batch: bytes, origin } = item;
        let Some(slot) = core.slots.get_mut(&id) else { return };
        let log_end = slot.end();
        let (base, end, last_epoch) = (header.base, header.end(), header.leader_epoch.0);
        let mut batch = Records { bytes, base, end, last_epoch };
        if slot.settings.log_append_time {
            let now_ms = core.outside.clock.now().ms;
            self.pending.stamp(request, now_ms);
            batch = batch.with_append_time(now_ms);
        }
        add(&core.metrics.bytes_in, batch.bytes.len());
        add(&core.metrics.batches_in, 1);
        core.metrics.topics.count(id.topic, |it| {
            add(&it.bytes_in, batch.bytes.len());
            add(&it.records_in, if header.is_control() { 0 } else { end.since(base) as usize });
        });
        self.pending.describe(request, AwaitedBatch { id, origin, offsets: end.since(base) });
        self.recent.keep(id, &mut slot.log, core.now);
        let appended = Notice::Appended(id, RecordBatch { base: log_end, ..header }, acks);
        core.append(id, Event::Append { request, batch, acks, origin }, appended);
    }

    /// M1: the batches of a fixture, with the offsets and times that they have in another cluster.
    fn append_verbatim(
        &mut self,
        core: &mut Core,
        request: RequestId,
        item: ProduceItem,
        acks: Acks,
    ) -> Result<(), ErrorCode> {
        let ProduceItem { partition: id, batch: bytes, origin } = item;
        let batch = Records::parse_unverified(bytes).map_err(|_| ErrorCode::CorruptMessage)?;
        add(&core.metrics.bytes_in, batch.bytes.len());
        let offsets = batch.end.since(batch.base);
        self.pending.describe(request, AwaitedBatch { id, origin, offsets });
        core.step(id, Event::Append { request, batch, acks, origin });
        Ok(())
    }

    /// The partition's producers must find its new leader.
    fn refuse(&mut self, id: TopicPartition, error: ErrorCode) {
        for request in self.pending.of(id) {
            self.pending.reply(request, Err(error));
        }
    }
}

/// The header of a batch that its replica may get.
fn admit(
    core: &mut Core,
    item: &ProduceItem,
    is_in_repair: impl Fn(TopicPartition) -> bool,
) -> Result<RecordBatch, ErrorCode> {
    let ProduceItem { partition: id, batch: ref bytes, origin } = *item;
    let slot = core.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    slot.usable()?;
    let header = RecordBatch::read(bytes).map_err(|_| ErrorCode::CorruptMessage)?;
    let is_single = !matches!(origin, Origin::Mirror { .. });
    if is_single && header.size != bytes.len() {
        return Err(ErrorCode::InvalidRecord);
    }
    if is_single && header.size > slot.settings.max_message_bytes {
        return Err(ErrorCode::MessageTooLarge);
    }
    // D10: the damaged records may be what shows that this batch is a duplicate, or that a transaction is open.
    if slot.log.has_holes() && is_in_repair(id) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    if !has_room(core, slot, origin, bytes.len()) {
        core.leave_isr_for_full_disk(id);
        return Err(ErrorCode::KafkaStorageError);
    }
    Ok(header)
}

/// False for a producer's batch if the disk is full. Coordinators go on, so that consumers can commit and
/// transactions can end.
fn has_room(core: &Core, slot: &HostedReplica, origin: Origin, bytes: usize) -> bool {
    let is_of_producer =
        matches!(origin, Origin::Client | Origin::Joined { .. } | Origin::Mirror { .. });
    // The machine of a follower sends the producer to the leader.
    !slot.replica.is_leader()
        || core.metrics.space.admits_producer(&slot.directory, bytes)
        || !is_of_producer
}

#[cfg(test)]
mod tests {
    use kraft_model::metadata::Partition;
    use kraft_model::replica::View;
    use kraft_model::{BrokerEpoch, NodeId};
    use tokio::sync::oneshot;

    use super::*;
    use crate::shard::testing::{ID, batch, core, core_with_short_slices, create};

    /// Otherwise a report misses the duplicate after an error response.
    #[tokio::test]
    async fn the_notice_of_an_append_comes_before_its_response() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let ((mut core, _commands), me) = (core(home.path()), NodeId(1));
        create(&mut core);
        let replicas = [me].into_iter().collect();
        let partition =
            Partition { replicas, isr: replicas, leader: Some(me), ..Default::default() };
        let brokers = [(me, BrokerEpoch(1), true)].into_iter().collect();
        let view = View { partition, min_isr: 1, brokers, flush_before_ack: false };
        core.step(ID, Event::View(Box::new(view)));

        let batch = batch(0, 0, &[b"a"]).bytes;
        let items = vec![(0, ProduceItem { partition: ID, batch, origin: Origin::Client })];
        let part =
            AppendPart { items, acks: Acks::All, deadline: None, answer: oneshot::channel().0 };
        Produces::default().append(&mut core, part, |_| false);
        let notices = std::iter::from_fn(|| core.next_notice()).filter_map(|notice| match notice {
            Notice::Appended(..) => Some("appended"),
            Notice::ProduceResponse(_, Ok(_)) => Some("response"),
            _ => None,
        });
        assert_eq!(Vec::from_iter(notices), ["appended", "response"]);
    }

    /// Otherwise a kill could take an acknowledgement from the ledger.
    #[test]
    fn a_held_response_waits_until_it_is_sent() {
        let (mut pending, (answer, answered)) = (Pending::default(), oneshot::channel());
        let number = pending.open([(0, ID)].into_iter(), None, answer, Instant::now());
        pending.hold_response(number);
        let (base, log_start) = Default::default();
        let appended = kraft_model::replica::Appended { base, log_start, duplicate: false };
        pending.reply(request_id(number, 0), Ok(appended));
        assert!(answered.is_empty());
        pending.send_held();
        assert!(!answered.is_empty());
    }

    #[test]
    fn expired_batches_continue_in_the_next_turn() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut core, mut produces) = (core_with_short_slices(home.path()), Produces::default());
        let (now, (answer, mut answered)) = (core.now, oneshot::channel());
        produces.pending.open([(0, ID), (1, ID)].into_iter(), Some(now), answer, now);
        let mut turn = |produces: &mut Produces| {
            produces.on_time(&mut core);
            while let Some(notice) = core.next_notice() {
                produces.notice(&mut core, &notice);
            }
        };
        turn(&mut produces);
        assert!(answered.is_empty());
        assert_eq!(produces.next_due(), Some(now));
        turn(&mut produces);
        let results = answered.try_recv().expect("both batches have expired");
        assert!(
            results.iter().all(|(_, result)| matches!(result, Err(ErrorCode::RequestTimedOut)))
        );
    }
}
