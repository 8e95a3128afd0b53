//! Reads the log for the fetches that wait at share partitions.

use std::ops::Range;
use std::sync::Arc;

use kraft_base::limits::budget::Taken;
use kraft_base::partitions::{FetchItem, FetchRead};
use kraft_base::shares::{Delivery, Demand};
use kraft_model::share::{Event, Read};
use kraft_model::{ErrorCode, Offset};

use super::Shares;
use super::batches::{acquired_batches, batches, stored};
use crate::shard::command::{Command, Key, ShareCommand, ShareFetchCursor, Waiter};
use crate::shard::core::{Core, Planned, Room};
use crate::shard::metrics::add;

/// Each read is larger than the estimate by so much, for the batches at its ends.
const MARGIN_BYTES: usize = 16 * 1024;

impl Shares {
    /// Handles expired timers, and serves the fetches that can go on.
    pub(crate) fn end_turn(&mut self, core: &mut Core) {
        if self.next_due(core).is_none_or(|due| due > core.now) {
            return;
        }
        let (now, mut slice) = (core.outside.stopwatch.ms_at(core.now), core.time_slice());
        while self.timers.first().is_some_and(|&(at, _)| at <= now)
            && let Some((_, key)) = self.timers.pop_first()
        {
            self.step_share(core, &key, Event::Timeout { now });
        }
        while slice.allows_more() {
            if let Some(key) = self.woken.pop_first() {
                self.serve_share(core, &key);
            } else if let Some(cursor) = self.cursors.pop_front() {
                self.visit_next(core, cursor);
            } else {
                break;
            }
        }
    }

    fn visit_next(&mut self, core: &mut Core, mut cursor: ShareFetchCursor) {
        let demand = cursor
            .demand
            .upgrade()
            .filter(|it| !it.sharer.has_left() && it.lock().room().is_some());
        let Some((demand, (id, visit))) = demand.zip(cursor.partitions.next()) else { return };
        let key = (id, Arc::clone(&demand.sharer.group));
        if let Err(error) = self.check_share_leader(core, &key) {
            demand.fail(id, error);
            return self.cursors.push_back(cursor);
        }
        self.join_share(core, &key, &demand, visit, &cursor.coordinators);
        let Some(waiters) = self.hosted.get_mut(&key).map(|it| &mut it.waiters) else {
            return;
        };
        if waiters.len() == waiters.capacity() {
            waiters.retain(|waiter| waiter.demand.strong_count() > 0);
            waiters.reserve(waiters.len());
        }
        waiters.push_back(Waiter { demand: Arc::downgrade(&demand), cursor: Some(cursor) });
        self.serve_share(core, &key);
    }

    /// The offsets that can be acquired.
    fn next_shared(&self, core: &Core, key: &Key) -> Option<Range<Offset>> {
        let (slot, hosted) = (core.slots.get(&key.0)?, self.hosted.get(key)?);
        let readable = slot.replica.readable(&slot.log, None).ok()?;
        hosted.machine.next(readable.high_watermark, readable.last_stable)
    }

    /// Reads for the longest waiting fetch. If there is nothing to read, all go on to their next partitions.
    fn serve_share(&mut self, core: &mut Core, key: &Key) {
        let led = self.check_share_leader(core, key).ok().and_then(|()| core.slots.get(&key.0));
        let Some(start) = led.map(|slot| slot.start()) else { return };
        let mut next = self.next_shared(core, key);
        if next.as_ref().is_some_and(|next| next.start < start) {
            self.step_share(core, key, Event::StartMoved(start));
            next = self.next_shared(core, key);
        }
        let Some(hosted) = self.hosted.get_mut(key).filter(|it| !it.is_reading) else {
            return;
        };
        let is_due = |waiter: &Waiter| {
            waiter.demand.upgrade().is_none_or(|it| hosted.machine.serves(it.sharer.member))
        };
        while let Some(next) = &next
            && let Some(first) = hosted.waiters.iter().position(is_due)
            && let Some(waiter) = hosted.waiters.remove(first)
        {
            let Some(demand) = waiter.demand.upgrade() else { continue };
            let Some((want, bytes)) = demand.lock().room() else { continue };
            let records = want.records.min(next.end.since(next.start)) as usize;
            let item = FetchItem {
                partition: key.0,
                offset: next.start,
                leader_epoch: None,
                last_epoch: None,
                max_bytes: bytes.min(records * hosted.record_bytes + MARGIN_BYTES),
                from_leader_only: true,
                only_check: false,
                committed_only: hosted.machine.settings().committed_only,
            };
            return self.read_shared(core, key, waiter, &demand, item);
        }
        self.cursors.extend(hosted.waiters.iter_mut().rev().map_while(|it| it.cursor.take()));
    }

    fn read_shared(
        &mut self,
        core: &mut Core,
        key: &Key,
        waiter: Waiter,
        demand: &Demand,
        item: FetchItem,
    ) {
        let Some((slot, hosted)) = core.slots.get(&key.0).zip(self.hosted.get_mut(key)) else {
            return;
        };
        hosted.is_reading = true;
        let (partition, metrics) = (hosted.handle(key), Arc::clone(&core.metrics));
        let mut room = Room { memory: demand.memory.nothing(), is_short: false };
        let planned = match room.read(slot, &item, item.max_bytes) {
            Ok(read) => Planned::new(&item, read, None, 0, &mut room, &metrics),
            Err(error) => Planned::Failed(error),
        };
        let (waits_for_device, on_failure) =
            (matches!(planned, Planned::Later(_)), core.on_failed_read());
        let finish = move || {
            let read = planned.finish(&item, &mut room, &metrics);
            let read = read.inspect_err(|_| on_failure(item.partition, item.offset));
            ShareCommand::Read(partition, waiter, read, room.memory)
        };
        if waits_for_device {
            let handle = core.handle.clone();
            drop(kraft_platform::spawn_blocking(move || {
                handle.deliver(Command::Share(Box::new(finish())))
            }));
        } else {
            self.handle(core, finish());
        }
    }

    pub(super) fn share_read(
        &mut self,
        core: &mut Core,
        key: &Key,
        waiter: Waiter,
        read: Result<FetchRead, ErrorCode>,
        memory: Taken,
    ) {
        let waits_on = waiter.demand.upgrade().is_some_and(|demand| match read {
            Ok(read) => {
                // The read may have had only batches that nobody gets.
                let before = self.next_shared(core, key);
                !self.acquire(core, key, &demand, read, memory)
                    && self.next_shared(core, key) != before
            }
            Err(_) => {
                demand.fail(key.0, ErrorCode::KafkaStorageError);
                false
            }
        });
        let Some(hosted) = self.hosted.get_mut(key) else { return };
        hosted.is_reading = false;
        match waiter {
            // Those with more partitions to visit stay together at the end of the queue.
            Waiter { cursor: Some(_), .. } if waits_on => hosted.waiters.push_back(waiter),
            _ if waits_on => hosted.waiters.push_front(waiter),
            _ => self.cursors.extend(waiter.cursor),
        }
        if !hosted.waiters.is_empty() {
            self.woken.insert(key.clone());
        }
    }

    /// Returns whether the demand has got records.
    fn acquire(
        &mut self,
        core: &mut Core,
        key: &Key,
        demand: &Demand,
        mut read: FetchRead,
        mut memory: Taken,
    ) -> bool {
        let bytes = read.records.pop().unwrap_or_default();
        let batches = self.next_shared(core, key).map_or(Vec::new(), |next| batches(&bytes, &next));
        if let Some(hosted) = self.hosted.get_mut(key) {
            let records: i64 = stored(&bytes).map(|(it, _)| it.end().since(it.base)).sum();
            hosted.record_bytes = bytes.len().div_ceil(records.max(1) as usize);
        }
        let aborted = read.aborted.iter().map(|it| (it.first, it.producer)).collect();
        let (read, now) = (Read { batches, aborted }, core.outside.stopwatch.ms_at(core.now));
        let mut filling = demand.lock();
        let event = filling.room().map(|(want, _)| Event::Read { want, read, now });
        let Some((records, is_alone)) = event.and_then(|event| self.step_share(core, key, event))
        else {
            return false;
        };
        memory.keep(bytes.len());
        let bytes = acquired_batches(&bytes, &records);
        for it in &records {
            add(&core.metrics.share_delivered, it.records() as usize);
            add(&core.metrics.share_redelivered, it.records() as usize * usize::from(it.count > 1));
        }
        add(&core.metrics.bytes_out, bytes.len());
        core.metrics.topics.count(key.0.topic, |it| add(&it.bytes_out, bytes.len()));
        filling.add(key.0, Delivery { bytes, records, memory }, is_alone);
        drop(filling);
        demand.end_wait();
        true
    }
}
