//! Arbitrary bytes as the payload of a client's batch. The batch is accepted or refused without a
//! panic and within the memory limits. If it is accepted, all its records can be read.
#![no_main]

use std::alloc::System;

use bytes::{BufMut, Bytes, BytesMut};
use cap::Cap;
use kraft_records::{BatchIter, Codec, HEADER, Inspection, RecordBatch, RecordRules, Refused};
use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

const RULES: RecordRules =
    RecordRules { needs_keys: false, times: (-1, 1 << 40), max_bytes: 1 << 20 };

/// The first three bytes are the number of records, the compression, and whether the rest is
/// compressed here. If it is not, decompression itself gets arbitrary input.
fn batch(bytes: &[u8]) -> Option<Bytes> {
    let (&[count, codec, is_plain], payload) = bytes.split_first_chunk()?;
    let codec = Codec::from_id(i16::from(codec % 5))?;
    let mut packed = Vec::new();
    if is_plain % 2 == 0 {
        packed.extend_from_slice(payload);
    } else {
        codec.deflate(payload, &mut packed).expect("memory takes every write");
    }
    let mut batch = BytesMut::zeroed(HEADER);
    let mut header = &mut batch[8..];
    header.put_i32((HEADER - 12 + packed.len()) as i32);
    header.put_i32(-1);
    header.put_i8(2);
    header.put_u32(0);
    header.put_i16(codec.id());
    header.put_i32(i32::from(count));
    batch[57..61].copy_from_slice(&(i32::from(count) + 1).to_be_bytes());
    batch.extend_from_slice(&packed);
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    Some(batch.freeze())
}

fn inspect(header: RecordBatch, batch: &Bytes) -> Result<i64, Refused> {
    let mut scratch = Vec::new();
    let mut inspection = Inspection::new(header, batch, RULES, 3, &mut scratch)?;
    loop {
        if let Some(largest) = inspection.advance()? {
            return Ok(largest);
        }
    }
}

fuzz_target!(|bytes: &[u8]| {
    let Some(batch) = batch(bytes) else { return };
    let header = RecordBatch::read(&batch).expect("a good header");
    // Twice the limit for decompressed data, because vectors double, and the largest blocks of LZ4.
    let bound = ALLOCATOR.allocated() + 2 * ((4 << 20) + 100 * batch.len()) + (16 << 20);
    ALLOCATOR.set_limit(bound).expect("the limit is above what is in use");
    let taken = inspect(header, &batch);
    ALLOCATOR.set_limit(usize::MAX).expect("no limit");
    let Ok(largest) = taken else { return };
    let view = BatchIter::new(batch).next().expect("one batch").expect("a good header");
    let (mut next, mut seen) = (0, -1);
    view.for_each_record(&mut Vec::new(), |record| {
        assert_eq!(record.offset.0, next);
        (next, seen) = (next + 1, record.timestamp_ms.max(seen));
    })
    .expect("what was taken can be read");
    assert_eq!((next, seen), (i64::from(header.record_count), largest));
});
