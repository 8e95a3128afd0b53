//! Producer snapshots: the state of the idempotent producers at an offset (I1), so that a start
//! reads only the batches behind it.
//!
//! The file has Kafka's format (`<offset>.snapshot`, version 1), which contains each producer's
//! last batch. After the part that Kafka reads come the last five batches of each producer, for the
//! duplicate check (I1, I2):
//!
//! ```text
//! version i16 | crc32c u32 of the rest | count i32 | Kafka's entries | "KRF2" | batches of each entry
//! ```

use std::collections::BTreeSet;
use std::io;

use bytes::{Buf, BufMut};
use kraft_model::inline::InlineVec;
use kraft_model::replica::{ProducedBatch, ProducerEntry, Producers};
use kraft_model::{Offset, ProducerEpoch, ProducerId};

use crate::disk::log_path::LogPath;
use crate::error::{StorageError, is_damage};
use crate::fs;
use crate::log::SegmentedLog;
use crate::log::flush_limit::FlushLimit;
use crate::log::producers::source::ProducerHeaders;

const VERSION: u16 = 1;
const CRC_END: usize = 6;
const KAFKA_ENTRY: usize = 46;
const OWN_MARK: &[u8; 4] = b"KRF2";

/// The producers that a replica has forgotten. It forgets those first whose last batches are furthest back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Expired {
    /// Those whose last batch or marker ends below this, unless they have an open transaction.
    below: Offset,
    /// The log's end at that time. In an earlier snapshot, a producer that is still known may end below too.
    as_of: Offset,
}

impl Expired {
    /// All but the `known` ones, in a log that ends at `end`.
    pub(crate) fn all_but(known: &Producers, end: Offset) -> Expired {
        let idle = known.entries().filter(|entry| entry.transaction.is_none());
        Expired { below: idle.map(|entry| entry.end).min().unwrap_or(end.plus(1)), as_of: end }
    }

    /// The `producers` at the offset `at`, without the expired ones.
    pub(crate) fn remove_from(self, producers: Producers, at: Offset) -> Producers {
        if at < self.as_of {
            return producers;
        }
        let stays = |entry: &&ProducerEntry| entry.transaction.is_some() || entry.end >= self.below;
        Producers::from_entries(producers.entries().filter(stays).copied())
    }
}

/// Writes the snapshot at `at`, unless it exists or the log was truncated below `at`.
pub(crate) fn write_snapshot(
    at: Offset,
    source: &ProducerHeaders,
    limit: &FlushLimit,
    expired: Option<Expired>,
) -> Result<(), StorageError> {
    let (place, name) = (&source.home.place, snapshot_name(at));
    let failed = |source| {
        let path = place.dir().join(&name);
        StorageError::Io { operation: "write", path, source }
    };
    match place.within(|dir| fs::exists(dir.join(&name))) {
        Ok(true) => return Ok(()),
        Ok(false) => {}
        Err(_) if place.is_deleted() => return Ok(()),
        Err(error) => return Err(failed(error)),
    }
    let (from, mut producers) = latest_snapshot(place, at);
    let found = source.visit(from, |header| {
        if header.end <= at {
            producers.replay(&header);
        }
    });
    match found {
        Ok(()) => {}
        Err(error) if is_no_failure(&error) => return Ok(()),
        Err(error) => return Err(failed(error)),
    }
    if let Some(expired) = expired {
        producers = expired.remove_from(producers, at);
    }
    match place.replace_file(&name, &encode(&producers)) {
        Err(_) if place.is_deleted() => return Ok(()),
        written => written.map_err(failed)?,
    }
    if limit.covers(at) {
        return Ok(());
    }
    match place.within(|dir| fs::remove_file(dir.join(&name))) {
        // The truncation has already removed it.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(failed),
    }
}

/// C7: the first offsets of the batches below `at` that the producer state needs. `source` ends there.
/// Only `known` producers need any.
pub(crate) fn last_batches(
    source: &ProducerHeaders,
    at: Offset,
    known: &BTreeSet<ProducerId>,
) -> io::Result<BTreeSet<Offset>> {
    let (from, mut producers) = latest_snapshot(&source.home.place, at);
    source.visit(from, |header| {
        producers.replay(&header);
    })?;
    Ok(kraft_model::cleaner::last_batches(&producers, known))
}

/// Retention or a truncation may have removed data in the meantime, or it is damaged. No snapshot
/// is written then; the next start reads the batches from the log.
fn is_no_failure(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::NotFound || is_damage(error)
}

/// The newest valid snapshot at or below `at`; otherwise an empty state at offset 0.
pub(crate) fn latest_snapshot(place: &LogPath, at: Offset) -> (Offset, Producers) {
    let mut known = if at > Offset::ZERO { snapshots(place) } else { Vec::new() };
    known.retain(|end| *end <= at);
    known.sort_unstable();
    for end in known.into_iter().rev() {
        let content = place.within(|dir| fs::read(dir.join(snapshot_name(end)))).ok();
        // The name has no checksum.
        let fits = |producers: &Producers| !producers.entries().any(|entry| entry.end > end);
        if let Some(producers) = content.and_then(|content| decode(&content)).filter(fits) {
            return (end, producers);
        }
    }
    (Offset::ZERO, Producers::default())
}

/// Deletes the snapshots above `end`, whose batches were truncated. If that fails, they are deleted
/// at the next start.
pub(crate) fn remove_snapshots_above(place: &LogPath, end: Offset) {
    remove_snapshots(place, |at| at > end);
}

/// Deletes the snapshots below the first segment, whose batches the log no longer has.
pub(crate) fn remove_snapshots_below(place: &LogPath, base: Offset) {
    remove_snapshots(place, |at| at < base);
}

pub(crate) fn remove_snapshots(place: &LogPath, is_void: impl Fn(Offset) -> bool) {
    let void: Vec<Offset> = snapshots(place).into_iter().filter(|at| is_void(*at)).collect();
    remove_snapshots_at(place, &void);
}

/// Deletes the snapshots at these offsets, if they exist.
pub(crate) fn remove_snapshots_at(place: &LogPath, offsets: &[Offset]) {
    for &at in offsets {
        let _ = place.within(|dir| fs::remove_file(dir.join(snapshot_name(at))));
    }
}

/// Whether there is a valid snapshot at this offset. A power failure can leave an empty file.
pub(crate) fn has_snapshot(place: &LogPath, at: Offset) -> bool {
    if !place.within(|dir| fs::exists(dir.join(snapshot_name(at)))).unwrap_or(false) {
        return false;
    }
    let (latest, ..) = latest_snapshot(place, at);
    latest == at
}

pub(crate) fn snapshot_name(at: Offset) -> String {
    format!("{:020}.snapshot", at.0)
}

/// The offset in a snapshot's name.
pub(crate) fn snapshot_offset(name: &str) -> Option<Offset> {
    let digits = name.strip_suffix(".snapshot").filter(|digits| digits.len() == 20)?;
    digits.parse().ok().map(Offset)
}

pub(crate) fn snapshots(place: &LogPath) -> Vec<Offset> {
    let Ok(paths) = place.within(|dir| fs::list(dir)) else { return Vec::new() };
    paths.iter().filter_map(|path| snapshot_offset(path.file_name()?.to_str()?)).collect()
}

/// The content of a snapshot. Leaders send their producers in this form too.
pub fn encode(producers: &Producers) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.put_u16(VERSION);
    bytes.put_u32(0); // the CRC is set below
    bytes.put_i32(producers.len() as i32);
    for entry in producers.entries() {
        let last = entry.batches.last();
        bytes.put_i64(entry.id.0);
        bytes.put_i16(entry.epoch.0);
        bytes.put_i32(last.map_or(-1, |last| last.last_sequence));
        bytes.put_i64(entry.end.0 - 1);
        bytes.put_i32(last.map_or(0, |last| (last.end.since(last.base) - 1) as i32));
        bytes.put_i64(entry.timestamp);
        bytes.put_i32(entry.coordinator_epoch);
        bytes.put_i64(entry.transaction.map_or(-1, |first| first.0));
    }
    bytes.put_slice(OWN_MARK);
    for entry in producers.entries() {
        bytes.put_u8(entry.batches.len() as u8);
        for batch in &entry.batches {
            bytes.put_i32(batch.first_sequence);
            bytes.put_i32(batch.last_sequence);
            bytes.put_i64(batch.base.0);
            bytes.put_i64(batch.end.0);
        }
    }
    let crc = crc32c::crc32c(&bytes[CRC_END..]);
    bytes[2..CRC_END].copy_from_slice(&crc.to_be_bytes());
    bytes
}

/// The state in a snapshot; `None` if it is damaged or was not written by this version.
pub fn decode(bytes: &[u8]) -> Option<Producers> {
    let mut rest = bytes;
    if rest.try_get_u16().ok()? != VERSION || rest.try_get_u32().ok()? != crc32c::crc32c(rest) {
        return None;
    }
    let count = usize::try_from(rest.try_get_i32().ok()?).ok()?;
    let (entries, rest) = rest.split_at_checked(count.checked_mul(KAFKA_ENTRY)?)?;
    let mut batches = rest.strip_prefix(OWN_MARK)?;
    let entries = entries.chunks_exact(KAFKA_ENTRY).map(|entry| decode_entry(entry, &mut batches));
    let entries: Option<Vec<_>> = entries.collect();
    batches.is_empty().then(|| entries.map(Producers::from_entries))?
}

/// Decodes an entry of [`KAFKA_ENTRY`] bytes, and takes its batches from the front of `batches`.
fn decode_entry(mut entry: &[u8], batches: &mut &[u8]) -> Option<ProducerEntry> {
    let (id, epoch) = (ProducerId(entry.get_i64()), ProducerEpoch(entry.get_i16()));
    entry.advance(4); // the last sequence number
    let end = Offset(entry.get_i64() + 1);
    entry.advance(4); // the length of the last batch
    let (timestamp, coordinator_epoch) = (entry.get_i64(), entry.get_i32());
    let transaction = Some(entry.get_i64()).filter(|first| *first >= 0).map(Offset);
    let mut last = InlineVec::new();
    for _ in 0..batches.try_get_u8().ok()? {
        let batch = ProducedBatch {
            first_sequence: batches.try_get_i32().ok()?,
            last_sequence: batches.try_get_i32().ok()?,
            base: Offset(batches.try_get_i64().ok()?),
            end: Offset(batches.try_get_i64().ok()?),
        };
        last.try_push(batch).ok()?;
    }
    let idle_since = None;
    Some(ProducerEntry {
        id,
        epoch,
        batches: last,
        end,
        timestamp,
        transaction,
        coordinator_epoch,
        idle_since,
    })
}

impl SegmentedLog {
    /// Deletes the snapshots inside flushed segments: those of segments that compaction has merged, of orderly stops, and
    /// of resume points. The one at the segment's base serves instead.
    pub(crate) fn remove_inner_snapshots(&self) {
        if self.sealed.is_empty() {
            return;
        }
        let is_base = |at| self.sealed.binary_search_by_key(&at, |segment| segment.base).is_ok();
        let unflushed = self.segment_base(self.flushed);
        remove_snapshots(&self.home.place, |at| at < unflushed && !is_base(at));
    }

    /// I1: the producer state after all records below `to`. If the log can repair damage on the way, the state ends there
    /// until the repair, as it does at a hole.
    pub fn producers_at(&self, to: Offset) -> Producers {
        let (producers, replayed) = self.replay_up_to(to);
        if let Err(source) = replayed
            && !(self.may_repair && is_no_failure(&source))
        {
            let path = self.dir();
            self.fail(StorageError::Io { operation: "read the batches in", path, source });
        }
        producers
    }

    pub(crate) fn try_producers_at(&self, to: Offset) -> io::Result<Producers> {
        let (producers, replayed) = self.replay_up_to(to);
        replayed.map(|()| producers)
    }

    fn replay_up_to(&self, to: Offset) -> (Producers, io::Result<()>) {
        let (covered, mut producers) = latest_snapshot(&self.home.place, to);
        let replayed = ProducerHeaders::below(self, to).visit(covered, |header| {
            if header.end <= to {
                producers.replay(&header);
            }
        });
        (producers, replayed)
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::LeaderEpoch;
    use kraft_model::replica::{BatchHeader, BatchKind, Marker, ProducerBatch};

    use super::*;

    #[test]
    fn a_snapshot_has_the_whole_state_and_detects_every_flipped_byte() {
        let mut producers = Producers::default();
        let marker = BatchKind::Marker(Marker { commits: true, coordinator_epoch: 4 });
        let kinds = [BatchKind::Plain, BatchKind::Transactional, marker];
        for (base, id) in (0..20).zip([0, 1, 2].into_iter().cycle()) {
            let kind = if base > 15 { kinds[id as usize] } else { BatchKind::Plain };
            producers.replay(&header(base, id, kind));
        }
        assert_eq!(producers.first_open(), Some(Offset(16)));
        let bytes = encode(&producers);
        assert_eq!(decode(&bytes), Some(producers));
        for at in 0..bytes.len() {
            let mut flipped = bytes.clone();
            flipped[at] ^= 4;
            assert_eq!(decode(&flipped), None, "byte {at}");
        }
    }

    fn header(base: i64, id: i64, kind: BatchKind) -> BatchHeader {
        let producer = ProducerBatch {
            id: ProducerId(id),
            epoch: ProducerEpoch(3),
            first_sequence: base as i32,
            last_sequence: base as i32 + 1,
            timestamp: 99,
            kind,
        };
        let (base, end) = (Offset(base), Offset(base + 1));
        BatchHeader { base, end, epoch: LeaderEpoch(1), producer: Some(producer) }
    }
}
