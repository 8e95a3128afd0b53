//! The records of a coordinator in its partition.

use std::time::Duration;

use kraft_base::limits::CLIENT_FRAME;
use kraft_base::limits::budget::Budget;
use kraft_base::partitions::{FetchRead, ListOffset, ListedOffset};
use kraft_model::coordinator::RecordOf;
use kraft_model::shell::coordinator::Chunk;
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, LeaderEpoch, Offset, TopicPartition};
use kraft_records::{
    BatchBuilder, BatchIter, Codec, Identity, RecordBatch, RecordError, marker_batch,
};
use tokio::time::Instant;

use super::kind::{InTransaction, Kind};
use crate::shard::Partitions;

/// The pause after a failed read.
const RETRY: Duration = Duration::from_secs(1);
/// The shortest time between two reads without records. A shard with too many waiting fetches
/// answers at once.
const READ_PACE: Duration = Duration::from_millis(50);

/// Why records cannot be replayed.
#[derive(Debug, thiserror::Error)]
enum ReadError {
    #[error("{0}")]
    Fetch(#[from] ErrorCode),
    #[error("{0}")]
    Batch(#[from] RecordError),
    #[error("the record at offset {offset} is malformed: {reason}")]
    Record { offset: Offset, reason: String },
}

/// Committed records from `from` on, as soon as there are any. `None` if this broker is no longer
/// the leader in `epoch`.
pub(super) async fn read<K: Kind>(
    partitions: Partitions,
    id: TopicPartition,
    epoch: LeaderEpoch,
    from: Offset,
) -> Option<Chunk<RecordOf<K::Service>>> {
    // A batch is always read completely, whatever its size.
    let memory = Budget::for_large(CLIENT_FRAME);
    let fetch = async |from| Ok(partitions.read_as(id, epoch, from, &memory).await?);
    let start = async || partitions.list_offset(id, Some(epoch), ListOffset::Earliest).await;
    let stall = |at| partitions.metrics().stalls.cannot_read(id, epoch, at);
    read_by::<K, _>(id, from, fetch, start, stall).await
}

/// Repeats `fetch` until there are records. `start` returns the log's start. The result of `stall` is kept while
/// reads fail.
async fn read_by<K: Kind, Stall>(
    id: TopicPartition,
    mut from: Offset,
    fetch: impl AsyncFn(Offset) -> Result<FetchRead, ReadError>,
    start: impl AsyncFn() -> Result<ListedOffset, ErrorCode>,
    stall: impl Fn(Offset) -> Stall,
) -> Option<Chunk<RecordOf<K::Service>>> {
    let mut stalled = None;
    loop {
        let next = Instant::now() + READ_PACE;
        match fetch(from).await.and_then(|read| decode::<K>(from, read)) {
            Ok(chunk) if chunk.end > from => return Some(chunk),
            Ok(_) => stalled = None,
            Err(ReadError::Fetch(code)) if is_deposed(code) => return None,
            Err(ReadError::Fetch(ErrorCode::OffsetOutOfRange)) => {
                stalled = None;
                from = start().await.map_or(from, |start| Offset(start.offset).max(from));
            }
            Err(error) => {
                tracing::error!(
                    topic = K::TOPIC, partition = id.partition, %error,
                    "a coordinator cannot read its partition and refuses requests; it tries again"
                );
                stalled.get_or_insert_with(|| stall(from));
                tokio::time::sleep(RETRY).await;
            }
        }
        tokio::time::sleep_until(next).await;
    }
}

pub(super) fn is_deposed(code: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(
        code,
        NotLeaderOrFollower | FencedLeaderEpoch | UnknownLeaderEpoch | UnknownTopicOrPartition
    )
}

fn decode<K: Kind>(
    from: Offset,
    read: FetchRead,
) -> Result<Chunk<RecordOf<K::Service>>, ReadError> {
    let mut chunk = Chunk { batches: Vec::<(Offset, Vec<_>)>::new(), end: from };
    let (mut scratch, mut failed) = (Vec::new(), None);
    for batch in read.records.into_iter().flat_map(BatchIter::new) {
        let batch = batch?;
        let transaction = in_transaction(&batch.header);
        if let Some(marker @ InTransaction::Marker(..)) = transaction {
            let record = K::of_transaction(marker, None);
            let offset = batch.header.base;
            record.filter(|_| offset >= from).into_iter().for_each(|it| chunk.add(offset, it));
        } else if !batch.header.is_control() {
            batch.for_each_record(&mut scratch, |record| {
                let offset = record.offset;
                match K::decode(record.key.unwrap_or_default(), record.value) {
                    Ok(decoded) if offset >= from => {
                        let decoded = match transaction {
                            Some(batch) => K::of_transaction(batch, Some(decoded)),
                            None => Some(decoded),
                        };
                        decoded.into_iter().for_each(|decoded| chunk.add(offset, decoded));
                    }
                    Ok(_) => {}
                    Err(reason) => {
                        let reason = reason.to_string();
                        failed.get_or_insert(ReadError::Record { offset, reason });
                    }
                }
            })?;
        }
        if let Some(error) = failed {
            return Err(error);
        }
        chunk.end = Offset(batch.end_offset());
    }
    Ok(chunk)
}

fn in_transaction(batch: &RecordBatch) -> Option<InTransaction> {
    let producer = Producer { id: batch.producer_id, epoch: batch.producer_epoch };
    match batch.marker {
        Some(marker) => Some(InTransaction::Marker(producer, marker)),
        None => batch.is_transactional().then_some(InTransaction::Records(producer)),
    }
}

/// Appends records as one batch, if the leader epoch is still the one in which they were decided,
/// and waits for the commit.
pub(super) async fn append<K: Kind>(
    partitions: Partitions,
    id: TopicPartition,
    epoch: LeaderEpoch,
    records: Vec<RecordOf<K::Service>>,
) -> Result<Offset, ErrorCode> {
    let now = partitions.clock().now().ms;
    K::count(partitions.metrics(), &records);
    let transaction = records.first().and_then(K::in_transaction);
    if let Some(InTransaction::Marker(producer, marker)) = transaction {
        let batch = marker_batch(producer.id, producer.epoch, marker, now);
        return partitions.append_as(id, epoch, batch).await;
    }
    let mut builder = BatchBuilder::new(0);
    for record in &records {
        let (key, value) = K::encode(record).ok_or(ErrorCode::UnknownServerError)?;
        builder.append(now, Some(&key), value.as_deref());
    }
    let batch = match transaction {
        Some(InTransaction::Records(producer)) => builder.seal_transactional(Identity {
            producer_id: producer.id.0,
            producer_epoch: producer.epoch.0,
            base_sequence: 0,
        }),
        _ => {
            builder.seal(Codec::None, Identity::NONE).map_err(|_| ErrorCode::UnknownServerError)?
        }
    };
    partitions.append_as(id, epoch, batch.bytes).await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::super::groups::Groups;
    use super::*;

    #[tokio::test]
    async fn a_read_without_records_is_not_repeated_at_once() {
        let nothing = FetchRead {
            high_watermark: Offset(7),
            last_stable: Offset(7),
            below: Offset(7),
            log_start: Offset(2),
            diverging: None,
            records: Vec::new(),
            aborted: Vec::new(),
        };
        let start =
            async || Ok(ListedOffset { offset: 2, timestamp: -1, leader_epoch: LeaderEpoch(1) });
        for result in [Ok(nothing), Err(ErrorCode::OffsetOutOfRange)] {
            let reads = Cell::new(0);
            let fetch = async |_| {
                reads.set(reads.get() + 1);
                result.clone().map_err(ReadError::Fetch)
            };
            let read =
                read_by::<Groups, _>(TopicPartition::default(), Offset(7), fetch, start, drop);
            assert!(tokio::time::timeout(4 * READ_PACE, read).await.is_err());
            assert!((1..=5).contains(&reads.get()), "{} reads", reads.get());
        }
    }
}
