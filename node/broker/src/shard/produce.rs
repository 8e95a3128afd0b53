//! Produce requests: passes batches to the replicas, and combines their results into one response.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kraft_model::replica::{Acks, Appended, Event, Origin, RequestId};
use kraft_model::{ErrorCode, TopicPartition};
use rustc_hash::FxHashMap;
use tokio::sync::oneshot;

use super::Shard;
use super::command::AppendPart;
use super::metrics::add;
use kraft_base::partitions::{ProduceItem, Produced};
use kraft_records::{RecordBatch, Records};

/// Requests with batches that have no result yet.
#[derive(Default)]
pub(super) struct Produces {
    next: u64,
    open: FxHashMap<u64, Produce>,
    deadlines: BTreeSet<(Instant, u64)>,
    /// When to remove requests whose clients no longer wait.
    look_at: Option<Instant>,
    /// Expired batches for which the turn that began at this time had no time left.
    overdue: Option<(Instant, Vec<(TopicPartition, RequestId)>)>,
}

/// The longest time for which a batch waits after its client has disconnected.
const DISCONNECT_CHECK: Duration = Duration::from_secs(1);

struct Produce {
    items: Vec<Item>,
    unanswered: usize,
    deadline: Option<Instant>,
    answer: Answer,
}

type Answer = oneshot::Sender<Vec<(usize, Result<Produced, ErrorCode>)>>;

struct Item {
    /// The position of the batch in the client's request.
    place: usize,
    id: TopicPartition,
    append_time_ms: i64,
    result: Option<Result<Produced, ErrorCode>>,
}

/// The request id of a machine contains the number of the produce request and the position of the
/// batch in it.
const PLACE_BITS: u32 = 20;

impl Produces {
    fn open(
        &mut self,
        items: Vec<Item>,
        deadline: Option<Instant>,
        answer: Answer,
        now: Instant,
    ) -> u64 {
        self.look_at.get_or_insert(now + DISCONNECT_CHECK);
        let number = self.next;
        self.next += 1;
        let unanswered = items.len();
        self.open.insert(number, Produce { items, unanswered, deadline, answer });
        self.deadlines.extend(deadline.map(|deadline| (deadline, number)));
        number
    }

    fn stamp(&mut self, request: RequestId, append_time_ms: i64) {
        if let Some(item) = self.item(request) {
            item.append_time_ms = append_time_ms;
        }
    }

    /// A batch has its result. The last one completes the response.
    pub fn reply(&mut self, request: RequestId, result: Result<Appended, ErrorCode>) {
        let Some(item) = self.item(request) else { return };
        if item.result.is_some() {
            return;
        }
        let append_time_ms = item.append_time_ms;
        item.result = Some(result.map(|appended| Produced {
            base: appended.base,
            append_time_ms,
            log_start: appended.log_start,
        }));
        let number = request >> PLACE_BITS;
        let Some(produce) = self.open.get_mut(&number) else { return };
        produce.unanswered -= 1;
        if produce.unanswered == 0
            && let Some(produce) = self.open.remove(&number)
        {
            if let Some(deadline) = produce.deadline {
                self.deadlines.remove(&(deadline, number));
            }
            produce.finish();
        }
    }

    /// The batches of requests whose timeout is over, or whose clients have disconnected.
    fn expired(&mut self, now: Instant) -> Vec<(TopicPartition, RequestId)> {
        if let Some((_, overdue)) = self.overdue.take() {
            return overdue;
        }
        let mut expired = Vec::new();
        if self.look_at.is_some_and(|at| at <= now) {
            let gone = self.open.iter().filter(|(_, produce)| produce.answer.is_closed());
            for (&number, produce) in gone {
                expired.extend(
                    produce.unanswered().map(|(id, place)| (id, request_id(number, place))),
                );
            }
            self.look_at = (!self.open.is_empty()).then_some(now + DISCONNECT_CHECK);
        }
        while let Some(&(deadline, number)) = self.deadlines.first()
            && deadline <= now
        {
            self.deadlines.pop_first();
            if let Some(produce) = self.open.get(&number) {
                expired.extend(
                    produce.unanswered().map(|(id, place)| (id, request_id(number, place))),
                );
            }
        }
        expired
    }

    /// The batches without a result in a partition that was removed from this shard.
    fn of(&self, id: TopicPartition) -> Vec<RequestId> {
        let mut requests = Vec::new();
        for (&number, produce) in &self.open {
            let of_partition = produce.unanswered().filter(|(of, _)| *of == id);
            requests.extend(of_partition.map(|(_, place)| request_id(number, place)));
        }
        requests
    }

    pub fn next_due(&self) -> Option<Instant> {
        let deadline = self.deadlines.first().map(|&(deadline, _)| deadline);
        let overdue = self.overdue.as_ref().map(|&(since, _)| since);
        deadline.into_iter().chain(self.look_at).chain(overdue).min()
    }

    fn item(&mut self, request: RequestId) -> Option<&mut Item> {
        let place = (request & ((1 << PLACE_BITS) - 1)) as usize;
        self.open.get_mut(&(request >> PLACE_BITS))?.items.get_mut(place)
    }
}

impl Produce {
    fn unanswered(&self) -> impl Iterator<Item = (TopicPartition, usize)> + '_ {
        let open = self.items.iter().enumerate().filter(|(_, item)| item.result.is_none());
        open.map(|(place, item)| (item.id, place))
    }

    fn finish(self) {
        let answer =
            |item: Item| (item.place, item.result.unwrap_or(Err(ErrorCode::UnknownServerError)));
        // The client may no longer wait.
        let _ = self.answer.send(self.items.into_iter().map(answer).collect());
    }
}

fn request_id(number: u64, place: usize) -> RequestId {
    number << PLACE_BITS | place as u64
}

impl Shard {
    pub(super) fn append(&mut self, part: AppendPart) {
        let AppendPart { items, acks, deadline, answer } = part;
        if items.is_empty() || items.len() >= 1 << PLACE_BITS {
            // Dropping the channel is an error for the sender.
            return;
        }
        let open = |(place, item): &(usize, ProduceItem)| Item {
            place: *place,
            id: item.partition,
            append_time_ms: -1,
            result: None,
        };
        let waiting = items.iter().map(open).collect();
        let number = self.produces.open(waiting, deadline, answer, self.now);
        for (place, (_, item)) in items.into_iter().enumerate() {
            let request = request_id(number, place);
            if let Err(error) = self.append_one(request, item, acks) {
                self.produces.reply(request, Err(error));
            }
        }
    }

    fn append_one(
        &mut self,
        request: RequestId,
        item: ProduceItem,
        acks: Acks,
    ) -> Result<(), ErrorCode> {
        let ProduceItem { partition: id, batch: bytes, origin } = item;
        let slot = self.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        slot.usable()?;
        let header = RecordBatch::read(&bytes).map_err(|_| ErrorCode::CorruptMessage)?;
        let is_mirrored = matches!(origin, Origin::Mirror { .. });
        if header.size != bytes.len() && !is_mirrored {
            return Err(ErrorCode::InvalidRecord);
        }
        if header.size > slot.settings.max_message_bytes && !is_mirrored {
            return Err(ErrorCode::MessageTooLarge);
        }
        // D10: the damaged records may be what shows that this batch is a duplicate, or that a transaction is open.
        if slot.log.has_holes() && self.repairs.is_likely(id) {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        if !self.admits(slot, origin, bytes.len()) {
            self.give_way(id);
            return Err(ErrorCode::KafkaStorageError);
        }
        if is_mirrored {
            let batch = Records::parse_unverified(bytes).map_err(|_| ErrorCode::CorruptMessage)?;
            add(&self.metrics.bytes_in, batch.bytes.len());
            self.step(id, Event::Append { request, batch, acks, origin });
            return Ok(());
        }
        let log_end = slot.end();
        let (base, end, last_epoch) = (header.base, header.end(), header.leader_epoch.0);
        let mut batch = Records { bytes, base, end, last_epoch };
        if slot.settings.log_append_time {
            let now_ms = self.outside.clock.now().ms;
            self.produces.stamp(request, now_ms);
            batch = batch.with_append_time(now_ms);
        }
        add(&self.metrics.bytes_in, batch.bytes.len());
        add(&self.metrics.batches_in, 1);
        self.metrics.topics.count(id.topic, |it| {
            add(&it.bytes_in, batch.bytes.len());
            add(&it.records_in, if header.is_control() { 0 } else { end.since(base) as usize });
        });
        self.keep_appends(id);
        self.step(id, Event::Append { request, batch, acks, origin });
        self.observe_append(id, RecordBatch { base: log_end, ..header }, acks);
        Ok(())
    }

    pub(super) fn expire_produces(&mut self, now: Instant) {
        let mut expired = self.produces.expired(now).into_iter().peekable();
        let mut slice = self.time_slice();
        while let Some((id, request)) = expired.next_if(|_| slice.allows_more()) {
            self.step(id, Event::RequestExpired(request));
            // The replica may not know the batch any more, but its request needs a response.
            self.produces.reply(request, Err(ErrorCode::RequestTimedOut));
        }
        self.produces.overdue = expired.peek().is_some().then(|| (now, expired.collect()));
    }

    /// The partition was removed from this shard, so its producers must find the new leader.
    pub(super) fn refuse_produces(&mut self, id: TopicPartition, error: ErrorCode) {
        for request in self.produces.of(id) {
            self.produces.reply(request, Err(error));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{ID, shard_with_short_slices};
    use super::*;

    #[test]
    fn expired_batches_continue_in_the_next_turn() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let mut shard = shard_with_short_slices(home.path());
        let item = |place| Item { place, id: ID, append_time_ms: -1, result: None };
        let (now, (answer, mut answered)) = (shard.now, oneshot::channel());
        shard.produces.open(vec![item(0), item(1)], Some(now), answer, now);
        shard.expire_produces(now);
        assert!(answered.is_empty());
        assert_eq!(shard.produces.next_due(), Some(now));
        shard.expire_produces(now);
        let results = answered.try_recv().expect("both batches have expired");
        assert!(
            results.iter().all(|(_, result)| matches!(result, Err(ErrorCode::RequestTimedOut)))
        );
    }
}
