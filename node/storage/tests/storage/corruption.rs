//! Random corruption: a log can always be opened, all records that can be read are unchanged, and
//! every loss is reported.

use std::collections::BTreeMap;

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_storage::{Damage, OpenState, PartitionLog, Verdict, mark_as_reported, scan_segment};

use crate::support::{Home, Random, append, batch, directory, read_all, small};

fn corrupt(home: &Home, random: &mut Random) -> String {
    let mut files = home.files(".log");
    files.extend(home.files("index"));
    files.extend(home.files(".snapshot"));
    files.extend(home.files("leader-epoch-checkpoint"));
    let path = &files[random.below(files.len() as u64) as usize];
    let mut bytes = std::fs::read(path).unwrap();
    let at = random.below(bytes.len().max(1) as u64) as usize;
    let what = random.below(5);
    match what {
        0 => bytes.truncate(at),
        1 => bytes[at..].fill(0),
        2 if at < bytes.len() => bytes[at] ^= 1 << random.below(8),
        3 => bytes.extend((0..random.below(200)).map(|i| (i * 31) as u8)),
        _ => {
            let end = (at + random.below(100) as usize).min(bytes.len());
            bytes[at..end].iter_mut().for_each(|byte| *byte = random.below(256) as u8);
        }
    }
    std::fs::write(path, bytes).unwrap();
    format!("{what} at {at} of {}", path.display())
}

/// The batches outside the holes, by their base offsets.
fn readable_batches(log: &PartitionLog) -> BTreeMap<Offset, Vec<u8>> {
    let (mut from, mut all) = (log.start(), BTreeMap::new());
    while let Some(records) = read_all(log, log.first_outside_holes(from).min(log.end())) {
        for (at, batch) in records.batches() {
            all.insert(batch.base, records.bytes[at..at + batch.size].to_vec());
        }
        from = records.end;
    }
    all
}

#[test]
fn corruption_changes_no_record_and_every_loss_is_reported() {
    for seed in 0..400 {
        let mut random = Random(seed);
        let home = Home::new(small());
        let mut log = home.create();
        for i in 0..10 + random.below(40) as i64 {
            let count = 1 + random.below(3) as usize;
            append(&mut log, (i / 9) as i32, batch(count, random.below(500) as usize, i));
        }
        let whole = readable_batches(&log);
        let end = log.end();
        home.close(log);
        let done = corrupt(&home, &mut random);
        let context = format!("seed {seed}: {done}");
        let state = OpenState { recovery_point: end, scan_all: true, ..OpenState::default() };
        let (log, recovery) = home.open(state);
        let found = readable_batches(&log);
        for (base, bytes) in &whole {
            match found.get(base) {
                // The leader epoch is the only field that no checksum covers.
                Some(read) => assert_eq!(
                    (&read[..12], &read[16..]),
                    (&bytes[..12], &bytes[16..]),
                    "{context}"
                ),
                None => {
                    let is_in_hole = log.first_outside_holes(*base) > *base;
                    assert!(is_in_hole || *base >= log.end(), "{context}: {base} is missing");
                }
            }
        }
        assert!(found.keys().all(|base| whole.contains_key(base)), "{context}");
        assert_eq!(log.end() < end, recovery.damage.is_some(), "{context}: {recovery:?}");
        let from = log.end();
        drop(log);
        if let Some(Damage { set_aside, .. }) = recovery.damage
            && !set_aside.is_empty()
        {
            let (_, recovery) = home.crash();
            let found = recovery.damage.map(|damage| damage.set_aside);
            assert_eq!(found.unwrap_or_default().len(), set_aside.len(), "{context}: found again");
            mark_as_reported(&set_aside).unwrap();
        }
        let (again, recovery) = home.crash();
        assert_eq!(
            (again.end(), recovery.damage),
            (from, None),
            "{context}: after it was reported"
        );
    }
}

#[test]
fn a_scan_accepts_any_bytes() {
    let dir = directory();
    let path = dir.path().join("segment");
    let valid = batch(2, 100, 1).bytes;
    for seed in 0..2000 {
        let mut random = Random(seed);
        let mut bytes = Vec::new();
        for _ in 0..random.below(5) {
            match random.below(3) {
                0 => bytes.extend_from_slice(&valid),
                1 => bytes.extend((0..random.below(150)).map(|_| random.0 as u8)),
                _ => bytes.extend_from_slice(&valid[..random.below(valid.len() as u64) as usize]),
            }
        }
        std::fs::write(&path, &bytes).unwrap();
        let file = kraft_storage::fs::open(&path).unwrap();
        let scan = scan_segment(&file, Offset::ZERO, |_, _| {}).unwrap();
        assert!(scan.valid_bytes <= scan.size);
        assert_eq!(scan.verdict == Verdict::Whole, scan.valid_bytes == scan.size);
    }
}
