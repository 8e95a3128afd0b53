//! Produce requests that wait: combines the results of their batches into one response.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kraft_base::partitions::Produced;
use kraft_model::replica::{Appended, RequestId};
use kraft_model::{ErrorCode, TopicPartition};
use rustc_hash::FxHashMap;
use tokio::sync::oneshot;

use crate::shard::core::AwaitedBatch;

/// Requests with batches that have no result yet.
#[derive(Default)]
pub(super) struct Pending {
    next: u64,
    open: FxHashMap<u64, Produce>,
    deadlines: BTreeSet<(Instant, u64)>,
    /// When to remove requests whose clients no longer wait.
    look_at: Option<Instant>,
    /// Expired batches for which the turn that began at this time had no time left.
    overdue: Option<(Instant, Vec<(TopicPartition, RequestId)>)>,
    /// Complete responses that wait for the ledger.
    held: Vec<Produce>,
}

/// The longest time for which a batch waits after its client has disconnected.
const DISCONNECT_CHECK: Duration = Duration::from_secs(1);

struct Produce {
    items: Vec<Item>,
    unanswered: usize,
    deadline: Option<Instant>,
    answer: Answer,
    /// Its acknowledgements go into the ledger of a local cluster, before the client can have them.
    is_held: bool,
}

type Answer = oneshot::Sender<Vec<(usize, Result<Produced, ErrorCode>)>>;

struct Item {
    /// The position of the batch in the client's request.
    place: usize,
    id: TopicPartition,
    append_time_ms: i64,
    awaited: Option<AwaitedBatch>,
    result: Option<Result<Produced, ErrorCode>>,
}

/// The request id of a machine contains the number of the produce request and the position of the
/// batch in it.
pub(super) const PLACE_BITS: u32 = 20;

impl Pending {
    pub(super) fn open(
        &mut self,
        items: impl Iterator<Item = (usize, TopicPartition)>,
        deadline: Option<Instant>,
        answer: Answer,
        now: Instant,
    ) -> u64 {
        self.look_at.get_or_insert(now + DISCONNECT_CHECK);
        let number = self.next;
        self.next += 1;
        let items = Vec::from_iter(items.map(|(place, id)| Item {
            place,
            id,
            append_time_ms: -1,
            awaited: None,
            result: None,
        }));
        let unanswered = items.len();
        self.open.insert(number, Produce { items, unanswered, deadline, answer, is_held: false });
        self.deadlines.extend(deadline.map(|deadline| (deadline, number)));
        number
    }

    pub(super) fn stamp(&mut self, request: RequestId, append_time_ms: i64) {
        if let Some(item) = self.item(request) {
            item.append_time_ms = append_time_ms;
        }
    }

    pub(super) fn hold_response(&mut self, number: u64) {
        if let Some(produce) = self.open.get_mut(&number) {
            produce.is_held = true;
        }
    }

    pub(super) fn describe(&mut self, request: RequestId, batch: AwaitedBatch) {
        if let Some(item) = self.item(request) {
            item.awaited = Some(batch);
        }
    }

    /// The batch, if its response is held and it has no result yet.
    pub(super) fn awaited(&mut self, request: RequestId) -> Option<AwaitedBatch> {
        if !self.open.get(&(request >> PLACE_BITS))?.is_held {
            return None;
        }
        self.item(request).filter(|item| item.result.is_none())?.awaited
    }

    pub(super) fn send_held(&mut self) {
        self.held.drain(..).for_each(Produce::finish);
    }

    /// A batch has its result. The last one completes the response.
    pub(super) fn reply(&mut self, request: RequestId, result: Result<Appended, ErrorCode>) {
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
            match produce.is_held {
                true => self.held.push(produce),
                false => produce.finish(),
            }
        }
    }

    /// The batches of requests whose timeout is over, or whose clients have disconnected.
    pub(super) fn expired(&mut self, now: Instant) -> Vec<(TopicPartition, RequestId)> {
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

    /// The turn that began at `now` has no time left for these expired batches.
    pub(super) fn postpone(&mut self, now: Instant, overdue: Vec<(TopicPartition, RequestId)>) {
        self.overdue = (!overdue.is_empty()).then_some((now, overdue));
    }

    /// The batches without a result in this partition.
    pub(super) fn of(&self, id: TopicPartition) -> Vec<RequestId> {
        let mut requests = Vec::new();
        for (&number, produce) in &self.open {
            let of_partition = produce.unanswered().filter(|(of, _)| *of == id);
            requests.extend(of_partition.map(|(_, place)| request_id(number, place)));
        }
        requests
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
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

pub(super) fn request_id(number: u64, place: usize) -> RequestId {
    number << PLACE_BITS | place as u64
}
