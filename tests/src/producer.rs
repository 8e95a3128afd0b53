//! Record batches, encoded and decoded by the protocol crate, as an independent check of kraft's
//! own code.

use std::time::{SystemTime, UNIX_EPOCH};

use bytes::{Bytes, BytesMut};
use proto_kafka::records::{
    Compression, Record, RecordBatchDecoder, RecordBatchEncoder, RecordEncodeOptions, TimestampType,
};

/// The fields of a batch header that identify the producer.
#[derive(Clone, Copy, Debug)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
    pub sequence: i32,
}

impl Producer {
    /// No idempotence.
    pub const NONE: Producer = Producer { id: -1, epoch: -1, sequence: -1 };
}

/// One uncompressed batch (format 2) with these values.
///
/// # Panics
/// If the codec rejects them.
pub fn batch(values: &[&[u8]], producer: Producer) -> Bytes {
    encode(values, producer, false)
}

/// The same as a part of the producer's transaction.
///
/// # Panics
/// As [`batch`].
pub fn transactional_batch(values: &[&[u8]], producer: Producer) -> Bytes {
    encode(values, producer, true)
}

fn encode(values: &[&[u8]], producer: Producer, transactional: bool) -> Bytes {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64;
    batch_at(values, producer, transactional, now)
}

/// A batch with this timestamp.
///
/// # Panics
/// As [`batch`].
pub fn batch_at(
    values: &[&[u8]],
    producer: Producer,
    transactional: bool,
    timestamp: i64,
) -> Bytes {
    let record = |(delta, value): (i32, &&[u8])| Record {
        transactional,
        control: false,
        delete_horizon_ms: None,
        partition_leader_epoch: -1,
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        timestamp_type: TimestampType::Creation,
        offset: delta.into(),
        sequence: if producer.sequence < 0 { -1 } else { producer.sequence + delta },
        timestamp,
        key: None,
        value: Some(Bytes::copy_from_slice(value)),
        headers: Vec::new(),
    };
    let records: Vec<Record> = (0..).zip(values).map(record).collect();
    let options = RecordEncodeOptions { version: 2, compression: Compression::None };
    let mut batch = BytesMut::new();
    RecordBatchEncoder::encode(&mut batch, &records, &options).expect("records of one producer");
    batch.freeze()
}

/// The records of several uncompressed batches: offset and value.
///
/// # Panics
/// If a batch is incomplete, or its checksum is wrong.
pub fn values(bytes: &Bytes) -> Vec<(i64, Vec<u8>)> {
    let batches = RecordBatchDecoder::decode_all(&mut bytes.clone()).expect("whole batches");
    let records = batches.into_iter().flat_map(|batch| batch.records);
    records.map(|record| (record.offset, record.value.unwrap_or_default().to_vec())).collect()
}
