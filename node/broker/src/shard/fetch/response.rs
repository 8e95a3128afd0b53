//! Plans the reads of a consumer's fetch, and sends its response.

use std::sync::Arc;

use bytes::Bytes;
use kraft_base::partitions::FetchedItem;
use kraft_model::{ErrorCode, Offset, TopicPartition};

use crate::shard::command::{FetchPart, FetchedPart};
use crate::shard::core::{Core, Planned, Room};
use crate::shard::metrics::{Metrics, add};

pub(super) struct Plan {
    pub reads: Vec<Planned>,
    pub room: Room,
    /// The bytes of all reads. One that was cut by its limit counts as if it had reached it.
    pub readable: usize,
}

/// The result for each item.
pub(super) fn plan(core: &Core, part: &FetchPart) -> Plan {
    let mut left = part.max_bytes;
    let mut room = Room { memory: part.memory.nothing(), is_short: false };
    let mut reads = Vec::with_capacity(part.items.len());
    let mut readable = 0;
    let (in_files, min_bytes) = (part.in_files.as_ref(), part.gathered.min_bytes);
    for (_, item) in &part.items {
        let slot = core.slots.get(&item.partition);
        let read = slot.ok_or(ErrorCode::UnknownTopicOrPartition);
        let read = match read.and_then(|slot| room.read(slot, item, left)) {
            Ok(read) => Planned::new(item, read, in_files, min_bytes, &mut room, &core.metrics),
            Err(error) => Planned::Failed(error),
        };
        let (size, limit) = (read.size(), item.max_bytes.min(left));
        readable += size;
        if readable < min_bytes && read.is_cut() {
            // The next batch does not fit, so waiting for more records does not help.
            readable += limit.saturating_sub(size);
        }
        left = left.saturating_sub(size);
        reads.push(read);
    }
    Plan { reads, room, readable }
}

pub(super) fn answer(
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
