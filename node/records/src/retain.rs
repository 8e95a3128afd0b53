//! Writes a batch again: without some records, as compaction does, or compressed in another way. It
//! keeps its first and last offset, its producer and its sequence numbers.

use bytes::{BufMut, BytesMut};
use kraft_model::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};
use kraft_varint as varint;

use super::batch::{CRC_FROM, HEADER, LENGTH_END, RecordBatch, TRANSACTIONAL};
use super::build::put_field;
use super::codec::{Codec, Compression};
use super::read::{MAX_INFLATED, RecordError, RecordReader, Step};
use super::record::Record;

/// The timestamp of a record without one.
const NO_TIME: i64 = -1;

/// The remainder of a batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Retained {
    /// Nothing was removed.
    All,
    /// The batch with the other records.
    Some(Vec<u8>),
    None,
}

/// The new contents of a record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rewritten {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// Records of a batch, not compressed.
struct Collected {
    bytes: BytesMut,
    count: i32,
    newest: i64,
}

/// The sequence number of a gap that is a hole.
const HOLE: i32 = -2;

impl RecordBatch {
    /// A batch without records, which takes the place of removed batches: the offsets of a log have
    /// no holes between batches.
    pub fn gap(base: Offset, end: Offset, leader_epoch: LeaderEpoch) -> RecordBatch {
        RecordBatch {
            base,
            size: HEADER,
            leader_epoch,
            crc: 0,
            attributes: 0,
            last_offset_delta: (end.since(base) - 1) as i32,
            base_timestamp: NO_TIME,
            max_timestamp: NO_TIME,
            producer_id: ProducerId(-1),
            producer_epoch: ProducerEpoch(-1),
            base_sequence: -1,
            record_count: 0,
            marker: None,
        }
    }

    /// A gap in the place of damaged records, until another replica supplies them. No reader may get past it.
    pub fn hole(base: Offset, end: Offset, leader_epoch: LeaderEpoch) -> RecordBatch {
        RecordBatch { base_sequence: HOLE, ..RecordBatch::gap(base, end, leader_epoch) }
    }

    /// M3: whether a log of Apache Kafka or kraft can serve a batch with this header.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn check_stored(&self) -> Result<(), &'static str> {
        let is_marker = self.marker.is_some() && self.size <= crate::build::LONGEST_MARKER_BATCH;
        if self.record_count < 0
            || self.record_count - 1 > self.last_offset_delta
            || self.last_offset_delta == i32::MAX
        {
            Err("its record count does not match its offsets")
        } else if self.codec().is_err() {
            Err("its compression type is unknown")
        } else if self.is_control() && self.record_count > 0 && !is_marker {
            Err("it is a control batch without a transaction's marker")
        } else if self.is_transactional() && self.producer_id.0 < 0 {
            Err("it is transactional, and has no producer id")
        } else if self.is_hole() || self.is_gap() && self.size != HEADER {
            Err("it stands for damaged records")
        } else {
            Ok(())
        }
    }

    pub fn is_hole(&self) -> bool {
        self.is_gap() && self.base_sequence == HOLE
    }

    /// Whether the batch only takes the place of removed ones.
    pub fn is_gap(&self) -> bool {
        self.record_count == 0 && self.producer_id.0 < 0 && !self.is_control()
    }

    /// Whether compaction has removed records from the batch.
    pub fn lacks_records(&self) -> bool {
        self.record_count <= self.last_offset_delta
    }

    /// A gap that contains `from` without the offsets before it. `None` if this batch is no gap or
    /// begins there anyway.
    pub fn gap_from(&self, from: Offset) -> Option<[u8; HEADER]> {
        let is_inside = self.base < from && from < self.end();
        (is_inside && self.is_gap())
            .then(|| RecordBatch::gap(from, self.end(), self.leader_epoch).without_records())
    }

    /// This batch without its records. It still shows which sequence numbers its producer has used.
    pub fn without_records(&self) -> [u8; HEADER] {
        let mut bytes = [0; HEADER];
        let attributes = self.attributes & !7;
        RecordBatch { size: HEADER, record_count: 0, attributes, ..*self }.write_over(&mut bytes);
        bytes
    }

    /// Makes `whole`, which is this batch, one of another producer.
    pub fn set_producer(&self, whole: &mut [u8], producer_id: ProducerId) {
        RecordBatch { producer_id, ..*self }.write_over(whole);
    }

    /// Makes `whole`, which is this batch, one of a producer without transactions.
    pub fn clear_transactional(&self, whole: &mut [u8]) {
        RecordBatch { attributes: self.attributes & !TRANSACTIONAL, ..*self }.write_over(whole);
    }

    /// The batch at the start of `bytes`, whose header this is, without the records that `keep`
    /// refuses. Compressed records are decompressed in `scratch`.
    ///
    /// # Errors
    /// If the records cannot be read or compressed again.
    pub fn retain(
        &self,
        bytes: &[u8],
        scratch: &mut Vec<u8>,
        mut keep: impl FnMut(&Record<'_>) -> bool,
    ) -> Result<Retained, RecordError> {
        let kept = self.collect(bytes, scratch, &mut keep)?;
        match kept.count {
            count if count == self.record_count => Ok(Retained::All),
            0 => Ok(Retained::None),
            _ => Ok(Retained::Some(self.pack(&kept, self.codec()?.into())?)),
        }
    }

    /// The batch at the start of `bytes`, whose header this is, with its records compressed this way.
    ///
    /// # Errors
    /// If the records cannot be read or compressed.
    pub fn recompress(
        &self,
        bytes: &[u8],
        scratch: &mut Vec<u8>,
        compression: Compression,
    ) -> Result<Vec<u8>, RecordError> {
        let all = self.collect(bytes, scratch, &mut |_| true)?;
        self.pack(&all, compression)
    }

    /// The batch at the start of `bytes`, whose header this is, with other contents. Offsets and times stay.
    ///
    /// # Errors
    /// If the records cannot be read or compressed again.
    pub fn rewrite(
        &self,
        bytes: &[u8],
        scratch: &mut Vec<u8>,
        mut change: impl FnMut(&Record<'_>) -> Rewritten,
    ) -> Result<Vec<u8>, RecordError> {
        let mut records = BytesMut::new();
        let all = self.collect(bytes, scratch, &mut |record| {
            let (Rewritten { key, value, headers }, mut body) =
                (change(record), BytesMut::from(&[0][..]));
            varint::put(&mut body, record.timestamp_ms.wrapping_sub(self.base_timestamp));
            varint::put(&mut body, record.offset.since(self.base));
            [key, value].iter().for_each(|it| put_field(&mut body, it.as_deref()));
            varint::put(&mut body, headers.len() as i64);
            for (name, value) in headers {
                [Some(name), value].iter().for_each(|it| put_field(&mut body, it.as_deref()));
            }
            varint::put(&mut records, body.len() as i64);
            records.put_slice(&body);
            true
        })?;
        self.pack(&Collected { bytes: records, ..all }, self.codec()?.into())
    }

    fn collect(
        &self,
        bytes: &[u8],
        scratch: &mut Vec<u8>,
        keep: &mut dyn FnMut(&Record<'_>) -> bool,
    ) -> Result<Collected, RecordError> {
        let mut reader = RecordReader::new(*self, bytes, MAX_INFLATED, scratch)?;
        let mut kept = Collected { bytes: BytesMut::new(), count: 0, newest: NO_TIME };
        loop {
            let body = match reader.step()? {
                Step::Record(body) => body,
                Step::Piece => continue,
                Step::End => return Ok(kept),
            };
            let record = reader.record(body.clone())?;
            if keep(&record) {
                kept.count += 1;
                kept.newest = kept.newest.max(record.timestamp_ms);
                varint::put(&mut kept.bytes, body.len() as i64);
                kept.bytes.put_slice(&reader.bytes()[body]);
            }
        }
    }

    fn pack(&self, kept: &Collected, compression: Compression) -> Result<Vec<u8>, RecordError> {
        let mut whole = vec![0; HEADER];
        let deflated = compression.deflate(&kept.bytes, &mut whole);
        deflated.map_err(|error| not_deflated(compression.codec, error))?;
        let max_timestamp = if self.has_append_time() { self.max_timestamp } else { kept.newest };
        let (size, record_count) = (whole.len(), kept.count);
        let attributes = self.attributes & !7 | compression.codec.id();
        let header = RecordBatch { size, record_count, max_timestamp, attributes, ..*self };
        header.write_over(&mut whole);
        Ok(whole)
    }

    /// Writes this header, with the checksum of `whole`, over the beginning of `whole`.
    fn write_over(&self, whole: &mut [u8]) {
        let mut header = &mut whole[..HEADER];
        header.put_i64(self.base.0);
        header.put_i32((self.size - LENGTH_END) as i32);
        header.put_i32(self.leader_epoch.0);
        header.put_i8(2);
        header.put_u32(0);
        header.put_i16(self.attributes);
        header.put_i32(self.last_offset_delta);
        header.put_i64(self.base_timestamp);
        header.put_i64(self.max_timestamp);
        header.put_i64(self.producer_id.0);
        header.put_i16(self.producer_epoch.0);
        header.put_i32(self.base_sequence);
        header.put_i32(self.record_count);
        let crc = crc_fast::crc32_iscsi(&whole[CRC_FROM..]);
        whole[CRC_FROM - 4..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
    }
}

fn not_deflated(codec: Codec, error: std::io::Error) -> RecordError {
    RecordError::Inflate { codec: codec.name(), reason: error.into() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, Identity, Records};

    fn batch(codec: Codec) -> (RecordBatch, bytes::Bytes) {
        let mut builder = BatchBuilder::new(256);
        for (at, key) in [b"a", b"b", b"c", b"a"].into_iter().enumerate() {
            builder.append(1_000 - at as i64, Some(key), Some(b"value"));
        }
        let identity = Identity { producer_id: 9, producer_epoch: 2, base_sequence: 40 };
        let sealed = builder.seal(codec, identity).expect("memory takes every write");
        let records = Records::parse(sealed.bytes).expect("one batch").stamp(Offset(70), 3);
        (RecordBatch::read(&records.bytes).expect("a batch"), records.bytes)
    }

    fn offsets(bytes: &[u8]) -> Vec<(i64, i64)> {
        let batch = RecordBatch::read(bytes).expect("a whole batch");
        batch.verify(bytes).expect("the checksum is that of the new content");
        let mut scratch = Vec::new();
        let mut reader =
            RecordReader::new(batch, bytes, MAX_INFLATED, &mut scratch).expect("opens");
        let mut found = Vec::new();
        while let Some(record) = reader.next().expect("each record is whole") {
            found.push((record.offset.0, record.timestamp_ms));
        }
        found
    }

    #[test]
    fn what_is_left_keeps_offsets_sequence_numbers_and_compression() {
        for codec in Codec::ALL {
            let (before, bytes) = batch(codec);
            let mut scratch = Vec::new();
            let left = before.retain(&bytes, &mut scratch, |record| record.key != Some(b"a"));
            let Ok(Retained::Some(left)) = left else { panic!("{codec}: {left:?}") };
            assert_eq!(offsets(&left), [(71, 999), (72, 998)]);
            let after = RecordBatch::read(&left).expect("a batch");
            assert_eq!(
                after.header().producer.map(|it| it.first_sequence..it.last_sequence),
                Some(40..43)
            );
            assert_eq!(
                (after.end(), after.leader_epoch.0, after.max_timestamp),
                (Offset(74), 3, 999)
            );
            assert_eq!(after.compression(), before.compression());
            assert!(after.lacks_records() && !before.lacks_records());
        }
    }

    #[test]
    fn a_batch_that_keeps_all_or_no_records_is_not_written_again() {
        let (head, bytes) = batch(Codec::Zstd);
        let mut scratch = Vec::new();
        assert_eq!(head.retain(&bytes, &mut scratch, |_| true), Ok(Retained::All));
        assert_eq!(head.retain(&bytes, &mut scratch, |_| false), Ok(Retained::None));
        let empty = head.without_records();
        assert_eq!(offsets(&empty), []);
        let empty = RecordBatch::read(&empty).expect("a batch");
        assert_eq!((empty.header(), empty.is_gap()), (head.header(), false));
    }

    #[test]
    fn a_batch_can_be_compressed_in_any_other_way() {
        for codec in Codec::ALL {
            let (before, bytes) = batch(codec);
            for (to, level) in Codec::ALL.into_iter().zip([None, Some(9), None, None, Some(1)]) {
                let compression = Compression { codec: to, level };
                let other = before.recompress(&bytes, &mut Vec::new(), compression);
                let other = other.expect("its records can be read");
                let after = RecordBatch::read(&other).expect("a batch");
                assert_eq!((after.codec(), after.header()), (Ok(to), before.header()));
                assert_eq!(offsets(&other), offsets(&bytes));
            }
        }
    }

    #[test]
    fn a_gap_can_begin_at_any_of_its_offsets() {
        let gap = RecordBatch::gap(Offset(5), Offset(20), LeaderEpoch(3));
        assert_eq!((gap.gap_from(Offset(5)), gap.gap_from(Offset(20))), (None, None));
        let rest = gap.gap_from(Offset(19)).expect("its last offset");
        let records = Records::parse(rest.to_vec().into()).expect("a valid batch");
        assert_eq!((records.base, records.end, records.last_epoch), (Offset(19), Offset(20), 3));
        assert_eq!(batch(Codec::None).0.gap_from(Offset(71)), None, "it has records");
    }
}
