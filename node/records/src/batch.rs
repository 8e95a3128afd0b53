//! Record batches as raw bytes (Kafka's format v2), and their headers.
//!
//! ```text
//!  0 baseOffset i64 | 8 batchLength i32 | 12 partitionLeaderEpoch i32 | 16 magic i8 | 17 crc u32
//! 21 attributes i16 | 23 lastOffsetDelta i32 | 27 baseTimestamp i64 | 35 maxTimestamp i64
//! 43 producerId i64 | 51 producerEpoch i16 | 53 baseSequence i32 | 57 recordCount i32 | 61 records
//! ```
//!
//! The CRC (crc32c) covers everything from `attributes` on. A leader can therefore write base
//! offset and leader epoch without calculating it again.

use bytes::{Bytes, BytesMut};
use kraft_model::log::Extent;
use kraft_model::replica::{BatchHeader, BatchKind, Marker, ProducerBatch};
use kraft_model::trace::BatchSummary;
use kraft_model::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::marker;

/// The length of a batch's header.
pub const HEADER: usize = 61;
/// The part of a batch that `batchLength` does not count.
pub const LENGTH_END: usize = 12;
/// The beginning of a batch, which a leader overwrites: base offset, length, leader epoch.
pub const STAMP: usize = 16;

/// The CRC covers the batch from here on: attributes.
pub(super) const CRC_FROM: usize = 21;

const LOG_APPEND_TIME: i16 = 0x08;
pub(super) const TRANSACTIONAL: i16 = 0x10;
pub(super) const CONTROL: i16 = 0x20;

/// One or more whole record batches in offset order. Both kinds of log use it as their `Batch`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Records {
    /// Whole batches in order. Empty if there are no records.
    pub bytes: Bytes,
    pub base: Offset,
    /// Exclusive.
    pub end: Offset,
    pub last_epoch: i32,
}

impl Extent for Records {
    fn base(&self) -> Offset {
        self.base
    }

    fn end(&self) -> Offset {
        self.end
    }

    fn last_epoch(&self) -> i32 {
        self.last_epoch
    }
}

impl Records {
    /// No records, at offset `at`.
    pub fn empty(at: Offset, last_epoch: i32) -> Records {
        Records { bytes: Bytes::new(), base: at, end: at, last_epoch }
    }

    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Parses bytes from outside: one or more whole batches with valid CRCs, each beginning where
    /// the one before ends.
    pub fn parse(bytes: Bytes) -> Result<Records, BatchError> {
        Records::parse_with(bytes, true)
    }

    /// As [`Records::parse`], for bytes whose CRCs were already checked.
    pub fn parse_unverified(bytes: Bytes) -> Result<Records, BatchError> {
        Records::parse_with(bytes, false)
    }

    fn parse_with(bytes: Bytes, verify: bool) -> Result<Records, BatchError> {
        let first = RecordBatch::read(&bytes)?;
        let (mut position, mut end, mut last_epoch) = (0, first.base, first.leader_epoch);
        while position < bytes.len() {
            let rest = &bytes[position..];
            let batch = RecordBatch::read(rest)?;
            if batch.base != end {
                return Err(BatchError::Malformed(
                    "a batch does not begin where the previous one ends",
                ));
            }
            if verify {
                batch.verify(rest)?;
            }
            position += batch.size;
            end = batch.end();
            last_epoch = batch.leader_epoch;
        }
        Ok(Records { bytes, base: first.base, end, last_epoch: last_epoch.0 })
    }

    /// The batches with their positions in `bytes`, in order. Stops at bytes that are not a batch.
    pub fn batches(&self) -> impl Iterator<Item = (usize, RecordBatch)> + '_ {
        let mut position = 0;
        std::iter::from_fn(move || {
            let batch = RecordBatch::read(&self.bytes[position..]).ok()?;
            let at = position;
            position += batch.size;
            Some((at, batch))
        })
    }

    /// The batches without their records, for a trace.
    pub fn extents(&self) -> BatchSummary {
        let batches = self.batches().map(|(_, batch)| (batch.header(), batch.crc));
        BatchSummary::of_batches((self.base, self.end, self.last_epoch), batches)
    }

    /// As [`Records::extents`], for a chunk of a snapshot, which may begin and end inside a batch.
    pub fn chunk_extents(&self) -> BatchSummary {
        BatchSummary::of_chunk((self.base, self.end, self.last_epoch), &self.bytes)
    }

    /// Sets the batches' offsets, from `base` on, and their epoch. If the bytes are shared they are
    /// copied first; those of a new request are not.
    #[must_use]
    pub fn stamp(self, base: Offset, epoch: i32) -> Records {
        let batches: Vec<_> = self.batches().collect();
        let mut bytes = into_mut(self.bytes);
        let mut next = base;
        for (at, batch) in batches {
            bytes[at..at + STAMP].copy_from_slice(&batch.stamped(next, epoch));
            next = next.plus(i64::from(batch.last_offset_delta) + 1);
        }
        Records { bytes: bytes.freeze(), base, end: next, last_epoch: epoch }
    }

    /// Sets the timestamp of all records to the broker's time
    /// (`message.timestamp.type=LogAppendTime`). Only the header and its CRC change.
    #[must_use]
    pub fn with_append_time(self, now_ms: i64) -> Records {
        let batches: Vec<_> = self.batches().collect();
        let mut bytes = into_mut(self.bytes);
        for (at, batch) in batches {
            let whole = &mut bytes[at..at + batch.size];
            batch.set_time(whole, batch.attributes | LOG_APPEND_TIME, now_ms);
        }
        Records { bytes: bytes.freeze(), ..self }
    }
}

fn into_mut(bytes: Bytes) -> BytesMut {
    bytes.try_into_mut().unwrap_or_else(|shared| BytesMut::from(&shared[..]))
}

/// The header of a record batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordBatch {
    pub base: Offset,
    /// The length of the whole batch, including the header.
    pub size: usize,
    pub leader_epoch: LeaderEpoch,
    pub crc: u32,
    pub attributes: i16,
    pub last_offset_delta: i32,
    pub base_timestamp: i64,
    pub max_timestamp: i64,
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    pub base_sequence: i32,
    pub record_count: i32,
    /// In a control batch that ends a transaction. Unknown if only the header was read.
    pub marker: Option<Marker>,
}

/// Why bytes are not a record batch.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    #[error("{have} bytes end inside a record batch")]
    Short { have: usize },
    #[error("batch length {0} is impossible")]
    Length(i32),
    #[error("record format {0} is not supported, only format 2 (since Kafka 0.11)")]
    Magic(i8),
    #[error("checksum is {found:#010x}, the header says {expected:#010x}")]
    Crc { expected: u32, found: u32 },
    #[error("{0}")]
    Malformed(&'static str),
}

fn i16_at(bytes: &[u8], at: usize) -> i16 {
    i16::from_be_bytes([bytes[at], bytes[at + 1]])
}

fn i32_at(bytes: &[u8], at: usize) -> i32 {
    i32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn i64_at(bytes: &[u8], at: usize) -> i64 {
    let mut eight = [0; 8];
    eight.copy_from_slice(&bytes[at..at + 8]);
    i64::from_be_bytes(eight)
}

impl RecordBatch {
    /// Reads the header at the start of `bytes`, which must contain the whole batch. Does not check
    /// the CRC: see [`RecordBatch::verify`].
    pub fn read(bytes: &[u8]) -> Result<RecordBatch, BatchError> {
        let batch = RecordBatch::read_header(bytes)?;
        if bytes.len() < batch.size {
            return Err(BatchError::Short { have: bytes.len() });
        }
        Ok(batch)
    }

    /// Reads the header at the start of `bytes`, which may end after it. To find a transaction's marker,
    /// `bytes` must have [`LONGEST_MARKER_BATCH`](crate::LONGEST_MARKER_BATCH) bytes of a control batch.
    pub fn read_header(bytes: &[u8]) -> Result<RecordBatch, BatchError> {
        if bytes.len() < HEADER {
            return Err(BatchError::Short { have: bytes.len() });
        }
        let length = i32_at(bytes, 8);
        if length < (HEADER - LENGTH_END) as i32 {
            return Err(BatchError::Length(length));
        }
        let magic = bytes[16] as i8;
        if magic != 2 {
            return Err(BatchError::Magic(magic));
        }
        let size = LENGTH_END + length as usize;
        let attributes = i16_at(bytes, 21);
        let marker = match attributes & CONTROL {
            0 => None,
            _ => marker::read(&bytes[HEADER..size.min(bytes.len())]),
        };
        let batch = RecordBatch {
            base: Offset(i64_at(bytes, 0)),
            size,
            leader_epoch: LeaderEpoch(i32_at(bytes, 12)),
            crc: i32_at(bytes, 17) as u32,
            attributes,
            last_offset_delta: i32_at(bytes, 23),
            base_timestamp: i64_at(bytes, 27),
            max_timestamp: i64_at(bytes, 35),
            producer_id: ProducerId(i64_at(bytes, 43)),
            producer_epoch: ProducerEpoch(i16_at(bytes, 51)),
            base_sequence: i32_at(bytes, 53),
            record_count: i32_at(bytes, 57),
            marker,
        };
        if batch.last_offset_delta < 0 {
            return Err(BatchError::Malformed("the last offset delta is negative"));
        }
        if batch.base.0 < 0 || batch.base.0.checked_add(1 << 31).is_none() {
            return Err(BatchError::Malformed("the base offset is out of range"));
        }
        Ok(batch)
    }

    /// Checks the CRC of the batch at the start of `bytes`.
    pub fn verify(&self, bytes: &[u8]) -> Result<(), BatchError> {
        let Some(covered) = bytes.get(CRC_FROM..self.size) else {
            return Err(BatchError::Short { have: bytes.len() });
        };
        let found = crc_fast::crc32_iscsi(covered);
        if found == self.crc { Ok(()) } else { Err(BatchError::Crc { expected: self.crc, found }) }
    }

    /// Exclusive.
    pub fn end(&self) -> Offset {
        self.base.plus(i64::from(self.last_offset_delta) + 1)
    }

    /// The first [`STAMP`] bytes of this batch with another base offset and leader epoch. The CRC
    /// does not cover them.
    pub fn stamped(&self, base: Offset, epoch: i32) -> [u8; STAMP] {
        let mut stamp = [0; STAMP];
        stamp[..8].copy_from_slice(&base.0.to_be_bytes());
        stamp[8..12].copy_from_slice(&((self.size - LENGTH_END) as i32).to_be_bytes());
        stamp[12..].copy_from_slice(&epoch.to_be_bytes());
        stamp
    }

    /// The batch in `bytes` with another largest timestamp.
    pub fn with_max_timestamp(&self, bytes: Bytes, max_timestamp: i64) -> Bytes {
        let mut bytes = into_mut(bytes);
        self.set_time(&mut bytes, self.attributes, max_timestamp);
        bytes.freeze()
    }

    fn set_time(&self, whole: &mut [u8], attributes: i16, max_timestamp: i64) {
        whole[21..23].copy_from_slice(&attributes.to_be_bytes());
        whole[35..43].copy_from_slice(&max_timestamp.to_be_bytes());
        let crc = crc_fast::crc32_iscsi(&whole[CRC_FROM..]);
        whole[17..21].copy_from_slice(&crc.to_be_bytes());
    }

    /// The fields that the machines read.
    pub fn header(&self) -> BatchHeader {
        let kind = match self.marker {
            Some(marker) => BatchKind::Marker(marker),
            None if self.is_transactional() => BatchKind::Transactional,
            None => BatchKind::Plain,
        };
        let is_produced = self.producer_id.0 >= 0 && (!self.is_control() || self.marker.is_some());
        let producer = is_produced.then(|| ProducerBatch {
            id: self.producer_id,
            epoch: self.producer_epoch,
            first_sequence: self.base_sequence,
            last_sequence: add_sequence(self.base_sequence, self.last_offset_delta),
            timestamp: self.max_timestamp,
            kind,
        });
        BatchHeader { base: self.base, end: self.end(), epoch: self.leader_epoch, producer }
    }

    /// The offset of the last record.
    pub fn last_offset(&self) -> Offset {
        self.base.plus(i64::from(self.last_offset_delta))
    }

    /// 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.
    pub fn compression(&self) -> i16 {
        self.attributes & 7
    }

    /// Whether all records have the broker's time, which is `max_timestamp`.
    pub fn has_append_time(&self) -> bool {
        self.attributes & LOG_APPEND_TIME != 0
    }

    pub fn is_transactional(&self) -> bool {
        self.attributes & TRANSACTIONAL != 0
    }

    pub fn is_control(&self) -> bool {
        self.attributes & CONTROL != 0
    }
}

/// Sequence numbers wrap at 2^31 (I3).
fn add_sequence(first: i32, delta: i32) -> i32 {
    if first < 0 {
        return first;
    }
    ((i64::from(first) + i64::from(delta)) & 0x7fff_ffff) as i32
}
