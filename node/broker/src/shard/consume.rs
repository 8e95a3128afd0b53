//! Fetches of consumers, which are answered at once or wait for enough records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use bytes::Bytes;
use kraft_model::{ErrorCode, Offset, TopicPartition};
use rustc_hash::{FxHashMap, FxHashSet};
use tokio::sync::{Notify, oneshot};

use super::Shard;
use super::metrics::{Metrics, add};
use super::reads::{InFiles, Planned, Room};
use kraft_base::limits::budget::{Budget, Taken};
use kraft_base::limits::{DISCARDED_READS_PER_TURN, HELD_FETCHES_PER_SHARD, NO_ROOM_WAIT};
use kraft_base::partitions::{FetchItem, FetchedItem};

#[cfg(test)]
mod tests;

/// The part of a client's fetch for one shard, with the positions in the request.
pub(crate) struct FetchPart {
    /// Identifies the fetch on all shards.
    pub number: u64,
    pub items: Vec<(usize, FetchItem)>,
    pub max_bytes: usize,
    pub deadline: Instant,
    /// The budget for the records. Memory is taken before they are read.
    pub memory: Arc<Budget>,
    pub in_files: Option<InFiles>,
    pub gathered: Arc<Gathered>,
    pub answer: oneshot::Sender<FetchedPart>,
}

#[derive(Default)]
pub(crate) struct FetchedPart {
    pub items: Vec<(usize, FetchedItem)>,
    pub memory: Option<Taken>,
    /// There are records, but no memory to read any of them.
    pub lacks_room: bool,
}

/// The bytes that all shards together have for one fetch.
pub(crate) struct Gathered {
    min_bytes: usize,
    bytes: AtomicUsize,
    /// Notified when one shard has responded, so that the others respond too.
    pub answered: Notify,
}

impl Gathered {
    pub fn new(min_bytes: usize) -> Gathered {
        Gathered { min_bytes, bytes: AtomicUsize::new(0), answered: Notify::new() }
    }

    /// Whether there may be enough bytes if this shard has `now` instead of `before`.
    fn would_do(&self, before: usize, now: usize) -> bool {
        self.bytes.load(Ordering::Relaxed) - before + now >= self.min_bytes
    }

    /// This shard has `now` bytes instead of `before`. Returns whether all shards together have
    /// enough.
    fn update(&self, before: usize, now: usize) -> bool {
        self.bytes.fetch_add(now, Ordering::Relaxed);
        let all = self.bytes.fetch_sub(before, Ordering::Relaxed) - before;
        all >= self.min_bytes
    }
}

/// Fetches that wait for records.
#[derive(Default)]
pub(super) struct HeldFetches {
    by_number: FxHashMap<u64, Held>,
    deadlines: BTreeSet<(Instant, u64)>,
    waiting_for: FxHashMap<TopicPartition, FxHashSet<u64>>,
    /// Fetches with a changed partition in this turn.
    woken: BTreeSet<u64>,
    /// A turn had no time for the woken fetches from this number on. The time is that of its beginning.
    postponed: Option<(u64, Instant)>,
    /// The bytes that fetches have read in this turn, and dropped in order to wait for more.
    discarded: usize,
    /// The number of waiting fetches in the metrics.
    reported: usize,
}

struct Held {
    part: FetchPart,
    counted: usize,
}

impl HeldFetches {
    /// The partition has new records or watermarks.
    pub fn changed(&mut self, id: TopicPartition) {
        if let Some(numbers) = self.waiting_for.get(&id) {
            self.woken.extend(numbers);
        }
    }

    pub fn next_due(&self) -> Option<Instant> {
        let deadline = self.deadlines.first().map(|&(deadline, _)| deadline);
        self.postponed.map(|(_, at)| at).or(deadline)
    }

    fn hold(&mut self, held: Held) {
        let number = held.part.number;
        for (_, item) in &held.part.items {
            self.waiting_for.entry(item.partition).or_default().insert(number);
        }
        self.deadlines.insert((held.part.deadline, number));
        self.by_number.insert(number, held);
    }

    fn release(&mut self, number: u64) -> Option<Held> {
        let held = self.by_number.remove(&number)?;
        self.deadlines.remove(&(held.part.deadline, number));
        for (_, item) in &held.part.items {
            if let Some(numbers) = self.waiting_for.get_mut(&item.partition) {
                numbers.remove(&number);
                if numbers.is_empty() {
                    self.waiting_for.remove(&item.partition);
                }
            }
        }
        Some(held)
    }
}

impl Shard {
    pub(super) fn fetch(&mut self, part: FetchPart) {
        let is_full = self.held.by_number.len() >= HELD_FETCHES_PER_SHARD;
        self.try_complete(Held { part, counted: 0 }, is_full);
    }

    /// Answers a waiting fetch with the present records.
    pub(super) fn complete_now(&mut self, number: u64) {
        if let Some(held) = self.held.release(number) {
            self.try_complete(held, true);
        }
    }

    /// Handles the fetches with changed partitions again.
    pub(super) fn wake_fetches(&mut self) {
        if !self.held.woken.is_empty() {
            self.complete_woken();
        }
        self.held.discarded = 0;
        let now = self.held.by_number.len();
        let before = std::mem::replace(&mut self.held.reported, now);
        self.metrics.fetches_waiting.fetch_add(now as i64 - before as i64, Ordering::Relaxed);
    }

    /// Begins where the last turn has stopped, so that fetches that are woken again and again starve no others.
    fn complete_woken(&mut self) {
        let (mut slice, mut earlier) = (self.time_slice(), std::mem::take(&mut self.held.woken));
        let later = earlier.split_off(&self.held.postponed.take().map_or(0, |(first, _)| first));
        let mut numbers = later.into_iter().chain(earlier).peekable();
        while let Some(number) = numbers.next_if(|_| slice.allows_more()) {
            if let Some(held) = self.held.release(number) {
                self.try_complete(held, false);
            }
        }
        self.held.postponed = numbers.peek().map(|&first| (first, self.now));
        self.held.woken.extend(numbers);
    }

    pub(super) fn expire_fetches(&mut self, now: Instant) {
        let mut slice = self.time_slice();
        while let Some(&(deadline, number)) = self.held.deadlines.first()
            && deadline <= now
            && slice.allows_more()
        {
            self.complete_now(number);
        }
    }

    /// Responds if there are enough records, if there is an error, or at the deadline. Otherwise
    /// the fetch waits.
    fn try_complete(&mut self, mut held: Held, answer_now: bool) {
        if held.part.answer.is_closed() {
            return;
        }
        let is_over = answer_now || self.now >= held.part.deadline;
        if !is_over && !self.may_have_enough(&held) {
            return self.held.hold(held);
        }
        let Plan { reads, room, readable } = self.plan(&held.part);
        let must_answer = reads.iter().any(Planned::ends_the_wait);
        let is_full = readable >= held.part.max_bytes;
        let is_enough = held.part.gathered.update(held.counted, readable);
        held.counted = readable;
        // Only a response keeps its memory, which limits the reads of one user.
        let read: usize = reads.iter().map(Planned::size).sum();
        let is_over = is_over || read > 0 && self.held.discarded >= DISCARDED_READS_PER_TURN;
        if is_over || must_answer || is_full || is_enough || (room.is_short && readable > 0) {
            return answer(
                held.part,
                reads,
                room,
                Arc::clone(&self.metrics),
                self.on_failed_read(),
            );
        }
        self.held.discarded += read;
        if room.is_short {
            // No event shows when there is memory for the records again.
            held.part.deadline = held.part.deadline.min(self.now + NO_ROOM_WAIT);
        }
        self.held.hold(held);
    }

    /// Whether it makes sense to read. Otherwise the records for a consumer that waits for 8 MiB
    /// would be read again after each new batch.
    fn may_have_enough(&self, held: &Held) -> bool {
        if held.part.gathered.min_bytes <= 1 {
            return true;
        }
        let mut bytes = 0;
        for (_, item) in &held.part.items {
            let read =
                self.slots.get(&item.partition).map(|slot| slot.client_read(item, usize::MAX));
            match read {
                Some(Ok(read)) if read.diverging.is_none() && read.plan.is_tail() => {
                    bytes += read.at_most;
                }
                // Each of these ends the wait.
                _ => return true,
            }
        }
        held.part.gathered.would_do(held.counted, bytes)
    }

    /// The result for each item.
    fn plan(&self, part: &FetchPart) -> Plan {
        let mut left = part.max_bytes;
        let mut room = Room { memory: part.memory.nothing(), is_short: false };
        let mut reads = Vec::with_capacity(part.items.len());
        let mut readable = 0;
        for (_, item) in &part.items {
            let slot = self.slots.get(&item.partition);
            let read = slot.ok_or(ErrorCode::UnknownTopicOrPartition);
            let read = match read.and_then(|slot| room.read(slot, item, left)) {
                Ok(read) => {
                    Planned::new(item, read, part.in_files.as_ref(), &mut room, &self.metrics)
                }
                Err(error) => Planned::Failed(error),
            };
            let (size, limit) = (read.size(), item.max_bytes.min(left));
            readable += size;
            if readable < part.gathered.min_bytes && read.is_cut() {
                // The next batch does not fit, so waiting for more records does not help.
                readable += limit.saturating_sub(size);
            }
            left = left.saturating_sub(size);
            reads.push(read);
        }
        Plan { reads, room, readable }
    }
}

struct Plan {
    reads: Vec<Planned>,
    room: Room,
    /// The bytes of all reads. One that was cut by its limit counts as if it had reached it.
    readable: usize,
}

fn answer(
    part: FetchPart,
    planned: Vec<Planned>,
    mut room: Room,
    metrics: Arc<Metrics>,
    on_failed_read: impl Fn(TopicPartition, Offset) + Send + 'static,
) {
    let FetchPart { items, gathered, answer, .. } = part;
    let waits_for_device = planned.iter().any(|plan| matches!(plan, Planned::Later(_)));
    let finish = move || {
        if answer.is_closed() {
            return;
        }
        let mut fetched = Vec::with_capacity(items.len());
        let mut bytes = 0;
        for ((place, item), plan) in items.into_iter().zip(planned) {
            let result = plan.finish(&item, &mut room, &metrics);
            let size = result.iter().flat_map(|read| &read.records).map(Bytes::len).sum();
            if size > 0 {
                bytes += size;
                metrics.topics.count(item.partition.topic, |it| add(&it.bytes_out, size));
            }
            if matches!(result, Err(ErrorCode::KafkaStorageError)) {
                on_failed_read(item.partition, item.offset);
            }
            fetched.push((place, FetchedItem { partition: item.partition, result }));
        }
        add(&metrics.bytes_out, bytes);
        let Room { mut memory, is_short } = room;
        memory.keep(bytes);
        let lacks_room = is_short && bytes == 0;
        // The client may no longer wait.
        let _ = answer.send(FetchedPart { items: fetched, memory: Some(memory), lacks_room });
        gathered.answered.notify_one();
    };
    if waits_for_device {
        // The closure sends the response.
        drop(kraft_platform::spawn_blocking(finish));
    } else {
        finish();
    }
}

/// Splits the items of a request by shard. Each keeps its position in the request.
pub(super) fn by_shard<T>(
    items: Vec<T>,
    shard_of: impl Fn(&T) -> usize,
) -> BTreeMap<usize, Vec<(usize, T)>> {
    let mut parts: BTreeMap<usize, Vec<(usize, T)>> = BTreeMap::new();
    for (place, item) in items.into_iter().enumerate() {
        parts.entry(shard_of(&item)).or_default().push((place, item));
    }
    parts
}
