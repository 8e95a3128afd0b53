//! All cases that Kafka also checks were tried with Kafka 4.3.1. Where Kafka accepts a batch, the
//! case says so.

use std::io::Write;

use bytes::{BufMut, BytesMut};
use kraft_varint as varint;

use super::*;

const NOW: i64 = 1_790_000_000_000;
const HOUR: i64 = 3_600_000;
const PLAIN: RecordRules =
    RecordRules { needs_keys: false, times: (i64::MIN, NOW + HOUR), max_bytes: 1_048_588 };

/// A record that may be malformed. Fields that are `None` get the right value.
#[derive(Default)]
struct Raw {
    offset: i64,
    time: i64,
    key: Option<&'static [u8]>,
    /// The length that is written before the key or the value, instead of the real one.
    key_length: Option<i64>,
    value_length: Option<i64>,
    header_count: i64,
    /// The bytes after the header count.
    headers: &'static [u8],
    length: Option<i64>,
}

impl Raw {
    fn put(&self, out: &mut BytesMut) {
        let mut body = BytesMut::from(&[0][..]);
        varint::put(&mut body, self.time);
        varint::put(&mut body, self.offset);
        let key_length = self.key.map_or(-1, |key| key.len() as i64);
        varint::put(&mut body, self.key_length.unwrap_or(key_length));
        body.put_slice(self.key.unwrap_or_default());
        varint::put(&mut body, self.value_length.unwrap_or(5));
        body.put_slice(b"value");
        varint::put(&mut body, self.header_count);
        body.put_slice(self.headers);
        varint::put(out, self.length.unwrap_or(body.len() as i64));
        out.put_slice(&body);
    }
}

fn at(offset: i64) -> Raw {
    Raw { offset, ..Raw::default() }
}

fn plain(records: &[Raw]) -> BytesMut {
    let mut out = BytesMut::new();
    records.iter().for_each(|record| record.put(&mut out));
    out
}

/// A batch of `count` records at [`NOW`] with this payload.
fn batch(codec: i16, count: i32, payload: &[u8]) -> BytesMut {
    let mut batch = BytesMut::new();
    batch.put_i64(0);
    batch.put_i32((HEADER - 12 + payload.len()) as i32);
    batch.put_i32(-1);
    batch.put_i8(2);
    batch.put_u32(0);
    batch.put_i16(codec);
    batch.put_i32(count - 1);
    batch.put_i64(NOW);
    batch.put_i64(NOW);
    batch.put_i64(-1);
    batch.put_i16(-1);
    batch.put_i32(-1);
    batch.put_i32(count);
    batch.put_slice(payload);
    batch
}

fn inspect(bytes: &[u8], rules: RecordRules) -> Result<i64, Refused> {
    let header = RecordBatch::read(bytes).expect("the header is as it should be");
    let mut scratch = Vec::new();
    let mut inspection = Inspection::new(header, bytes, rules, 2, &mut scratch)?;
    loop {
        if let Some(largest) = inspection.advance()? {
            return Ok(largest);
        }
    }
}

/// Checks the same records with every codec.
fn with_all_codecs(count: i32, plain: &[u8], mut check: impl FnMut(Result<i64, Refused>, Codec)) {
    for codec in Codec::ALL {
        let mut packed = Vec::new();
        codec.deflate(plain, &mut packed).expect("memory takes every write");
        check(inspect(&batch(codec.id(), count, &packed), PLAIN), codec);
    }
}

#[test]
fn records_that_match_their_header_are_accepted_with_every_codec() {
    let headers = b"\x02k\x02v\x04kk\x01\x00\x00"; // k: v, kk: null, "": ""
    let with_headers = Raw { offset: 1, header_count: 3, headers, ..Raw::default() };
    let late = Raw { offset: 2, time: 40, key: Some(b"k"), ..Raw::default() };
    let records = plain(&[at(0), with_headers, late, at(3)]);
    with_all_codecs(4, &records, |seen, codec| assert_eq!(seen, Ok(NOW + 40), "{codec}"));
    let many: Vec<Raw> = (0..200_000).map(at).collect();
    with_all_codecs(200_000, &plain(&many), |seen, codec| assert_eq!(seen, Ok(NOW), "{codec}"));
}

#[test]
fn records_that_do_not_match_their_header_are_refused_with_every_codec() {
    let raw = Raw::default;
    let cases: [(&str, i32, Vec<Raw>); 18] = [
        ("more than there are", 5, vec![at(0), at(1)]),
        ("none", 1, vec![]),
        ("fewer than there are", 1, vec![at(0), at(1)]),
        ("offsets that do not rise (taken by Kafka)", 2, vec![at(0), at(0)]),
        ("a gap (taken by Kafka)", 2, vec![at(0), at(2)]),
        ("a negative offset (taken by Kafka)", 1, vec![at(-1)]),
        ("an offset of 2^40", 1, vec![at(1 << 40)]),
        ("a negative length", 1, vec![Raw { length: Some(-100), ..raw() }]),
        ("no length", 1, vec![Raw { length: Some(0), ..raw() }]),
        ("a length too small", 1, vec![Raw { length: Some(9), ..raw() }]),
        ("a length too large", 1, vec![Raw { length: Some(300), ..raw() }]),
        ("a value beyond the record", 1, vec![Raw { value_length: Some(50), ..raw() }]),
        ("an impossible value", 1, vec![Raw { value_length: Some(-2), ..raw() }]),
        ("an impossible key (taken by Kafka)", 1, vec![Raw { key_length: Some(-7), ..raw() }]),
        ("fewer headers than it says", 1, vec![Raw { header_count: i64::from(i32::MAX), ..raw() }]),
        ("a negative count of headers", 1, vec![Raw { header_count: -1, ..raw() }]),
        (
            "a header without a key",
            1,
            vec![Raw { header_count: 1, headers: b"\x01\x02v", ..raw() }],
        ),
        ("bytes behind the headers", 1, vec![Raw { headers: b"abc", ..raw() }]),
    ];
    for (lie, count, records) in cases {
        with_all_codecs(count, &plain(&records), |seen, codec| {
            let is_refused = matches!(seen, Err(Refused::Malformed(_) | Refused::Unreadable(_)));
            assert!(is_refused, "{lie}, {codec}: {seen:?}");
        });
    }
}

#[test]
fn an_invalid_compressed_stream_is_refused() {
    for codec in &Codec::ALL[1..] {
        let mut packed = Vec::new();
        codec.deflate(&plain(&[at(0), at(1)]), &mut packed).expect("memory takes every write");
        let refused = |what: &str, bytes: &[u8]| {
            let seen = inspect(&batch(codec.id(), 2, bytes), PLAIN);
            let is_refused = matches!(seen, Err(Refused::Malformed(_) | Refused::Unreadable(_)));
            assert!(is_refused, "{codec}, {what}: {seen:?}");
        };
        refused("something else", b"something else, and long enough to be a header");
        refused("nothing", b"");
        (1..packed.len()).for_each(|end| refused("cut off", &packed[..end]));
        refused("bytes behind it", &[&packed[..], b"xyz"].concat());
    }
}

#[test]
fn a_gzip_stream_of_two_members_is_refused_because_only_java_reads_the_second() {
    let records = plain(&[at(0), at(1)]);
    let mut packed = Vec::new();
    for part in [&records[..10], &records[10..]] {
        Codec::Gzip.deflate(part, &mut packed).expect("memory takes every write");
    }
    assert!(inspect(&batch(1, 2, &packed), PLAIN).is_err());
}

#[test]
fn zstd_with_the_window_of_its_highest_level_is_accepted() {
    let mut encoder = zstd::stream::Encoder::new(Vec::new(), 22).expect("a level of zstd");
    encoder.write_all(&plain(&[at(0)])).expect("memory takes every write");
    let packed = encoder.finish().expect("memory takes every write");
    assert_eq!(inspect(&batch(4, 1, &packed), PLAIN), Ok(NOW));
}

#[test]
fn a_batch_that_decompresses_to_too_much_is_too_large_with_every_codec() {
    let free = FREE_INFLATED - 1_000;
    for codec in &Codec::ALL[1..] {
        for (size, fits) in [(free, true), (2 * free, true), (8 * free, false)] {
            let record = Raw { value_length: Some(size as i64), ..Raw::default() };
            let mut plain = BytesMut::new();
            let length = Some((size + 13) as i64);
            Raw { length, ..record }.put(&mut plain);
            plain.resize(size + 17, 0);
            let mut packed = Vec::new();
            codec.deflate(&plain, &mut packed).expect("memory takes every write");
            let seen = inspect(&batch(codec.id(), 1, &packed), PLAIN);
            let is_too_large = matches!(seen, Err(Refused::TooLarge(_)));
            assert_eq!(is_too_large, !fits, "{codec}, {size} bytes: {seen:?}");
        }
    }
}

#[test]
fn a_limited_number_of_invalid_records_is_listed() {
    let keyed = |offset, key| Raw { offset, key, ..Raw::default() };
    let rules = RecordRules { needs_keys: true, ..PLAIN };
    let some = plain(&[keyed(0, Some(b"")), at(1), keyed(2, Some(b"k")), at(3), at(4)]);
    let Err(Refused::Records { faults, count, worst }) = inspect(&batch(0, 5, &some), rules) else {
        panic!("three have no key");
    };
    assert_eq!((faults.iter().map(|it| it.index).collect(), count), (vec![1, 3], 3));
    assert_eq!(worst, Reason::NoKey);

    let ahead = Raw { offset: 1, time: 2 * HOUR, key: Some(b"k"), ..Raw::default() };
    let seen = inspect(&batch(0, 3, &plain(&[at(0), ahead, at(2)])), rules);
    assert!(matches!(seen, Err(Refused::Records { worst: Reason::Time { .. }, count: 3, .. })));
}

#[test]
fn timestamps_must_be_within_the_topics_limits_or_absent() {
    let rules = RecordRules { times: (NOW - HOUR, NOW + HOUR), ..PLAIN };
    let seen = |time: i64| {
        let record = Raw { time: time.wrapping_sub(NOW), ..Raw::default() };
        inspect(&batch(0, 1, &plain(&[record])), rules)
    };
    for time in [-1, NOW - HOUR, NOW, NOW + HOUR] {
        assert_eq!(seen(time), Ok(time));
    }
    for time in [i64::MIN, -2, 0, NOW - HOUR - 1, NOW + HOUR + 1, NOW * 1_000_000, i64::MAX] {
        assert!(matches!(seen(time), Err(Refused::Records { .. })), "{time}");
    }
}

#[test]
fn the_check_pauses_in_blocks_without_output_before_and_after_the_records() {
    let packed = |codec: Codec, plain: &[u8]| {
        let mut packed = Vec::new();
        codec.deflate(plain, &mut packed).expect("memory takes every write");
        packed
    };
    let record = plain(&[at(0)]);
    // Four empty blocks of ten bits, behind the header.
    let (gzip, empty_blocks) = (packed(Codec::Gzip, &record), [0x02, 0x08, 0x20, 0x80, 0x00]);
    let gzip = [&gzip[..10], &empty_blocks.repeat(200_000), &gzip[10..]].concat();
    let (zstd, empty_frames) =
        (packed(Codec::Zstd, &record), packed(Codec::Zstd, b"").repeat(100_000));
    let (before, after) = ([&empty_frames[..], &zstd].concat(), [zstd, empty_frames].concat());
    for (codec, payload) in [(Codec::Gzip, gzip), (Codec::Zstd, before), (Codec::Zstd, after)] {
        let (bytes, mut scratch) = (batch(codec.id(), 1, &payload), Vec::new());
        let header = RecordBatch::read(&bytes).expect("the header is as it should be");
        let mut inspection =
            Inspection::new(header, &bytes, PLAIN, 2, &mut scratch).expect("it has a codec");
        let mut pauses = 0;
        while inspection.advance().expect("the batch is valid").is_none() {
            pauses += 1;
        }
        assert!(pauses >= 4, "{codec}: {pauses}");
    }
}
