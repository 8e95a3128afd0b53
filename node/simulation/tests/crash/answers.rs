//! The queries of machines and clients to a log, besides reads. The answers follow from its records.

use kraft_model::limits::PRODUCER_BATCHES;
use kraft_model::log::Log;
use kraft_model::replica::{DataLog, ProducerEntry, Producers};
use kraft_model::{LeaderEpoch, Offset};
use kraft_records::{RecordBatch, Records, records};
use kraft_storage::{PartitionLog, TimestampHit};

use crate::Failure;

fn read(log: &PartitionLog, from: Offset, max_bytes: usize) -> Result<Records, Failure> {
    let plan = log.read(from, max_bytes, log.end())?;
    // A broker first reserves memory for it.
    plan.at_most();
    Ok(Records::parse(plan.run()?)?)
}

/// All records of a log, as a reader gets them.
pub fn read_all(log: &PartitionLog) -> Result<Vec<Records>, Failure> {
    let (mut next, end) = (log.start(), log.end());
    let mut all = Vec::new();
    while next < end {
        let found = read(log, next, 1 << 20)?;
        if found.is_empty() {
            return Err(format!("nothing at offset {next} of {end}").into());
        }
        next = found.end;
        all.push(found);
    }
    Ok(all)
}

/// Compares the answers of a log with its records.
pub fn check(log: &PartitionLog) -> Result<(), Failure> {
    let all = read_all(log)?;
    check_producers(log, &all)?;
    check_offsets(log, &all)?;
    check_times(log, &all)
}

/// I1: the state of the producers depends on the log alone.
fn check_producers(log: &PartitionLog, all: &[Records]) -> Result<(), Failure> {
    let mut expected = Producers::default();
    for header in all.iter().flat_map(PartitionLog::headers) {
        if header.base >= log.start() {
            expected.replay(&header);
        }
    }
    let found = log.producers_at(log.end());
    let ends_like = |expected: &ProducerEntry| {
        found.entries().any(|found| found.id == expected.id && remembers(found, expected))
    };
    let is_cleaned = log.start() > Offset::ZERO
        || all.iter().flat_map(Records::batches).any(|(_, it)| it.lacks_records());
    if found == expected || is_cleaned && expected.entries().all(ends_like) {
        return Ok(());
    }
    Err(format!("the producers are {found:?}, not {expected:?}").into())
}

/// Whether `found` has the latest batches of `in_log`. A snapshot may also have batches that were deleted since, or that
/// compaction has removed from between them (C7), and these take the places of older ones.
fn remembers(found: &ProducerEntry, in_log: &ProducerEntry) -> bool {
    let is_full = found.batches.len() == PRODUCER_BATCHES;
    let oldest = if is_full { found.batches[0].base } else { Offset::ZERO };
    let mut latest = in_log.batches.iter().filter(|batch| batch.base >= oldest);
    found.batches.last() == in_log.batches.last()
        && latest.all(|batch| found.batches.contains(batch))
}

/// Each batch is found by its last offset.
fn check_offsets(log: &PartitionLog, all: &[Records]) -> Result<(), Failure> {
    for (_, batch) in all.iter().flat_map(Records::batches) {
        let last = batch.last_offset();
        let found = read(log, last, 1)?;
        let first = found.batches().next().map(|(_, found)| found);
        // C11: a gap is returned from the offset on.
        let is_right = |found: RecordBatch| match batch.is_gap() {
            true => found.is_gap() && found.end() == batch.end(),
            false => found == batch,
        };
        if !first.is_some_and(is_right) {
            return Err(format!("offset {last} is not in {first:?}, but in {batch:?}").into());
        }
    }
    Ok(())
}

/// The first record since a time, and the first one with the latest time.
fn check_times(log: &PartitionLog, all: &[Records]) -> Result<(), Failure> {
    let mut times: Vec<(Offset, i64, LeaderEpoch)> = Vec::new();
    for part in all {
        for (at, batch) in part.batches() {
            for record in records(&part.bytes[at..at + batch.size]) {
                let record = record?;
                times.push((record.offset, record.timestamp_ms, batch.leader_epoch));
            }
        }
    }
    times.retain(|(offset, ..)| *offset >= log.start());
    let expected = |since: i64| {
        let first = times.iter().find(|(_, time, _)| *time >= since);
        first.map(|&(offset, timestamp, leader_epoch)| TimestampHit {
            offset,
            timestamp,
            leader_epoch,
        })
    };
    let latest = times.iter().map(|(_, time, _)| *time).max();
    let middle = times.get(times.len() / 2).map(|(_, time, _)| *time);
    for since in middle.into_iter().chain(latest).flat_map(|time| [time, time + 1]) {
        let found = log.offset_for_timestamp(since).run()?;
        if found != expected(since) {
            let expected = expected(since);
            return Err(format!("since {since} ms there is {found:?}, not {expected:?}").into());
        }
    }
    let found = log.largest_timestamp().run()?;
    match found == latest.and_then(expected) {
        true => Ok(()),
        false => Err(format!("{found:?} is not the latest record of {times:?}").into()),
    }
}
