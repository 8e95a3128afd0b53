//! Writing a record batch (format 2).

use std::io;

use bytes::{BufMut, Bytes, BytesMut};
use kraft_model::replica::Marker;
use kraft_model::{Offset, ProducerEpoch, ProducerId};
use kraft_varint as varint;

use super::batch::{CONTROL, CRC_FROM, HEADER, LENGTH_END, Records, TRANSACTIONAL};
use super::codec::Codec;
use super::marker;

/// The idempotent producer, by which the broker recognises duplicates. `NONE` means no such
/// producer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Identity {
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub base_sequence: i32,
}

impl Identity {
    pub const NONE: Identity = Identity { producer_id: -1, producer_epoch: -1, base_sequence: -1 };
}

/// A record to write.
#[derive(Clone, Copy, Debug, Default)]
pub struct NewRecord<'a> {
    /// Milliseconds since the Unix epoch.
    pub timestamp_ms: i64,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: &'a [(&'a [u8], Option<&'a [u8]>)],
}

impl NewRecord<'_> {
    /// An upper limit for its size in a batch.
    pub fn bound(&self) -> usize {
        let length = |field: Option<&[u8]>| field.map_or(0, <[u8]>::len);
        // Two varints of at most 5 bytes each.
        let header = |(key, value): &(&[u8], Option<&[u8]>)| key.len() + length(*value) + 10;
        // Five varints of at most 5 bytes, one of at most 10, and the attributes byte.
        let headers: usize = self.headers.iter().map(header).sum();
        length(self.key) + length(self.value) + headers + 36
    }
}

/// A batch under construction: uncompressed records after space for the header.
#[derive(Debug)]
pub struct BatchBuilder {
    bytes: BytesMut,
    count: i32,
    base_timestamp_ms: i64,
    max_timestamp_ms: i64,
}

/// A complete batch, ready to be sent.
#[derive(Clone, Debug)]
pub struct SealedBatch {
    pub bytes: Bytes,
    pub count: i32,
}

impl BatchBuilder {
    /// Allocates `capacity` bytes at once.
    pub fn new(capacity: usize) -> BatchBuilder {
        let mut bytes = BytesMut::with_capacity(capacity.max(HEADER));
        bytes.put_bytes(0, HEADER);
        BatchBuilder { bytes, count: 0, base_timestamp_ms: 0, max_timestamp_ms: 0 }
    }

    pub fn count(&self) -> i32 {
        self.count
    }

    /// The present size with the header, before compression.
    pub fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Appends a record without headers.
    pub fn append(&mut self, timestamp_ms: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        self.push(&NewRecord { timestamp_ms, key, value, headers: &[] });
    }

    pub fn push(&mut self, record: &NewRecord<'_>) {
        let NewRecord { timestamp_ms, key, value, headers } = *record;
        if self.count == 0 {
            self.base_timestamp_ms = timestamp_ms;
            self.max_timestamp_ms = timestamp_ms;
        }
        self.max_timestamp_ms = self.max_timestamp_ms.max(timestamp_ms);
        let timestamp_delta = timestamp_ms - self.base_timestamp_ms;
        let offset_delta = i64::from(self.count);
        let header_size =
            |(key, value): &(&[u8], Option<&[u8]>)| field_size(Some(key)) + field_size(*value);
        // The attributes take a byte.
        let body = 1
            + varint::size(timestamp_delta)
            + varint::size(offset_delta)
            + field_size(key)
            + field_size(value)
            + varint::size(headers.len() as i64)
            + headers.iter().map(header_size).sum::<usize>();
        varint::put(&mut self.bytes, body as i64);
        self.bytes.put_u8(0);
        varint::put(&mut self.bytes, timestamp_delta);
        varint::put(&mut self.bytes, offset_delta);
        put_field(&mut self.bytes, key);
        put_field(&mut self.bytes, value);
        varint::put(&mut self.bytes, headers.len() as i64);
        for (key, value) in headers {
            put_field(&mut self.bytes, Some(key));
            put_field(&mut self.bytes, *value);
        }
        self.count += 1;
    }

    /// Compresses the records, and writes the header with its CRC. The broker sets base offset and
    /// leader epoch.
    pub fn seal(self, codec: Codec, identity: Identity) -> io::Result<SealedBatch> {
        let mut plain = self;
        if codec != Codec::None {
            let mut packed = vec![0; HEADER];
            codec.deflate(&plain.bytes[HEADER..], &mut packed)?;
            plain.bytes = BytesMut::from(&packed[..]);
        }
        Ok(plain.finish(codec.id(), identity))
    }

    /// An uncompressed batch that belongs to a transaction.
    pub fn seal_transactional(self, identity: Identity) -> SealedBatch {
        self.finish(TRANSACTIONAL, identity)
    }

    pub(super) fn finish(self, attributes: i16, identity: Identity) -> SealedBatch {
        let BatchBuilder { mut bytes, count, base_timestamp_ms, max_timestamp_ms } = self;
        let length = (bytes.len() - LENGTH_END) as i32;
        let mut header = &mut bytes[..HEADER];
        header.put_i64(0);
        header.put_i32(length);
        header.put_i32(-1);
        header.put_i8(2);
        header.put_u32(0);
        header.put_i16(attributes);
        header.put_i32(count - 1);
        header.put_i64(base_timestamp_ms);
        header.put_i64(max_timestamp_ms);
        header.put_i64(identity.producer_id);
        header.put_i16(identity.producer_epoch);
        header.put_i32(identity.base_sequence);
        header.put_i32(count);
        let crc = crc_fast::crc32_iscsi(&bytes[CRC_FROM..]);
        bytes[CRC_FROM - 4..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
        SealedBatch { bytes: bytes.freeze(), count }
    }
}

impl Records {
    /// An uncompressed batch with a record for each of `values`, without keys and with the same
    /// timestamp. Without `values` the result is empty, because a batch has at least one record.
    pub fn build<'a>(
        base: Offset,
        epoch: i32,
        timestamp_ms: i64,
        control: bool,
        values: impl Iterator<Item = &'a [u8]>,
    ) -> Records {
        Records::build_keyed(base, epoch, timestamp_ms, control, values.map(|v| (None, v)))
    }

    /// As [`Records::build`], with keys. Control records are distinguished by them.
    pub fn build_keyed<'a>(
        base: Offset,
        epoch: i32,
        timestamp_ms: i64,
        control: bool,
        records: impl Iterator<Item = (Option<&'a [u8]>, &'a [u8])>,
    ) -> Records {
        let mut builder = BatchBuilder::new(HEADER);
        records.for_each(|(key, value)| builder.append(timestamp_ms, key, Some(value)));
        if builder.count == 0 {
            return Records::empty(base, epoch);
        }
        let end = base.plus(i64::from(builder.count));
        let built = builder.finish(if control { CONTROL } else { 0 }, Identity::NONE);
        Records { bytes: built.bytes, base: Offset::ZERO, end, last_epoch: -1 }.stamp(base, epoch)
    }
}

/// The size of a batch with a marker.
pub(crate) const MARKER_BATCH: usize = HEADER + marker::SIZE;
/// Apache Kafka's compaction stores a delete horizon as a marker's base timestamp, so its record gets a long delta.
pub const LONGEST_MARKER_BATCH: usize = MARKER_BATCH + 9;

/// A batch with a marker, which ends the transaction of this producer.
pub fn marker_batch(id: ProducerId, epoch: ProducerEpoch, marker: Marker, now_ms: i64) -> Bytes {
    let (key, value) = marker::write(marker);
    let mut batch = BatchBuilder::new(MARKER_BATCH);
    batch.append(now_ms, Some(&key), Some(&value));
    let identity = Identity { producer_id: id.0, producer_epoch: epoch.0, base_sequence: -1 };
    batch.finish(CONTROL | TRANSACTIONAL, identity).bytes
}

fn field_size(field: Option<&[u8]>) -> usize {
    match field {
        Some(bytes) => varint::size(bytes.len() as i64) + bytes.len(),
        None => 1,
    }
}

pub(super) fn put_field(out: &mut BytesMut, field: Option<&[u8]>) {
    match field {
        Some(bytes) => {
            varint::put(out, bytes.len() as i64);
            out.put_slice(bytes);
        }
        None => varint::put(out, -1),
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::replica::BatchKind;

    use super::*;
    use crate::RecordBatch;

    #[test]
    fn a_marker_is_read_back_from_the_beginning_of_its_batch() {
        for commits in [false, true] {
            let marker = Marker { commits, coordinator_epoch: 7 };
            let batch = marker_batch(ProducerId(5), ProducerEpoch(3), marker, 1_700_000_000_000);
            assert_eq!(batch.len(), MARKER_BATCH);
            let read = RecordBatch::read(&batch).expect("a batch");
            read.verify(&batch).expect("its checksum");
            let producer = read.header().producer.expect("a producer");
            assert_eq!((producer.id, producer.epoch), (ProducerId(5), ProducerEpoch(3)));
            assert_eq!(producer.kind, BatchKind::Marker(marker));
        }
    }
}
