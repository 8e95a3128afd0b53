//! Searching records by their timestamps.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_records::{BatchBuilder, Codec, Identity, RecordBatch, Records};
use kraft_storage::PartitionLog;

use crate::support::{Home, append, batch, small};

#[test]
fn a_timestamp_is_found_in_every_segment_even_with_a_damaged_index() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..100).for_each(|i| append(&mut log, 3, batch(2, 150, i * 10)));
    assert!(log.segment_count() > 3);
    let find = |log: &PartitionLog, time| {
        let hit = log.offset_for_timestamp(time).run().unwrap();
        hit.map(|hit| (hit.offset.0, hit.timestamp))
    };
    let all = |log: &PartitionLog| (0..101).map(|i| find(log, i * 10 - 5)).collect::<Vec<_>>();
    let right: Vec<_> = (0..100).map(|i| Some((i * 2, i * 10))).chain([None]).collect();
    assert_eq!(all(&log), right);
    assert_eq!(log.largest_timestamp().run().unwrap().map(|hit| hit.offset), Some(Offset(198)));

    for path in home.files(".timeindex").into_iter().chain(home.files(".index")) {
        let whole = std::fs::read(&path).unwrap();
        for at in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 0x06;
            std::fs::write(&path, flipped).unwrap();
            let probes = [1, 250, 495, 990];
            for time in probes {
                let expected = right[(time as usize).div_ceil(10)];
                assert_eq!(find(&log, time), expected, "{} byte {at}", path.display());
            }
            for offset in (0..200).step_by(2) {
                let read = log.read(Offset(offset), 1, log.end()).unwrap().run().unwrap();
                let first = RecordBatch::read(&read).unwrap();
                assert_eq!(first.base.0, offset, "{} byte {at}", path.display());
            }
        }
        std::fs::write(&path, whole).unwrap();
    }
}

#[test]
fn a_log_without_timestamps_has_no_latest_record() {
    let home = Home::new(small());
    let mut log = home.create();
    append(&mut log, 1, batch(2, 20, -1));
    assert!(log.largest_timestamp().run().unwrap().is_none());
}

#[test]
fn the_latest_record_is_not_a_deleted_one() {
    let home = Home::new(small());
    let mut log = home.create();
    let mut builder = BatchBuilder::new(1_000);
    [900, 100, 300, 150].into_iter().for_each(|time| builder.append(time, None, Some(b"v")));
    let sealed = builder.seal(Codec::None, Identity::NONE).unwrap();
    append(&mut log, 1, Records::parse(sealed.bytes).unwrap());
    append(&mut log, 1, batch(1, 20, 200));
    for (start, latest) in [(0, Some(0)), (1, Some(2)), (3, Some(4)), (4, Some(4)), (5, None)] {
        log.advance_start(Offset(start));
        let found = log.largest_timestamp().run().unwrap();
        assert_eq!(found.map(|hit| hit.offset.0), latest, "from {start} on");
    }
}

#[test]
fn a_timestamp_is_found_inside_a_batch_with_every_codec() {
    for codec in Codec::ALL {
        let home = Home::new(small());
        let mut log = home.create();
        append(&mut log, 1, batch(5, 20, 10));
        let mut builder = BatchBuilder::new(1_000);
        [100, 300, 200, 300].into_iter().for_each(|time| builder.append(time, None, Some(b"v")));
        let sealed = builder.seal(codec, Identity::NONE).unwrap();
        append(&mut log, 1, Records::parse(sealed.bytes).unwrap());
        let find = |time| log.offset_for_timestamp(time).run().unwrap().map(|hit| hit.offset.0);
        let found = [10, 11, 101, 201, 300, 301].map(find);
        assert_eq!(found, [Some(0), Some(5), Some(6), Some(6), Some(6), None], "{codec}");
        let largest = log.largest_timestamp().run().unwrap().unwrap();
        assert_eq!((largest.offset, largest.timestamp), (Offset(6), 300), "{codec}");
    }
}

#[test]
fn a_search_by_timestamp_survives_a_batch_that_cannot_be_decompressed() {
    let home = Home::new(small());
    let mut log = home.create();
    let mut bytes = batch(1, 20, 100).bytes.to_vec();
    bytes[22] = Codec::Zstd.id() as u8;
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    append(&mut log, 1, Records::parse(bytes.into()).unwrap());
    append(&mut log, 1, batch(1, 20, 200));
    let find = |time| log.offset_for_timestamp(time).run().unwrap().map(|hit| hit.offset.0);
    assert_eq!([50, 150].map(find), [Some(0), Some(1)]);
}
