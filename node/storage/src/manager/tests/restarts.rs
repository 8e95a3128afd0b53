//! What a start reads, and what it still finds.

use kraft_model::replica::{DataLog, Marker};
use kraft_model::{ProducerEpoch, ProducerId};
use kraft_records::{BatchBuilder, Identity, marker_batch};

use super::counting::count;
use super::*;

const SEGMENT: &str = "t-0/00000000000000000000.log";

/// A process with one log, in which two producers commit and abort overlapping transactions.
struct Writer {
    home: tempfile::TempDir,
    disks: LogManager,
    found: FoundLog,
}

impl Writer {
    fn new() -> Writer {
        let home = tempfile::tempdir().expect("a temporary directory");
        let disks = registered(home.path(), false).0;
        let found = new(&disks, 1, LogConfig::default());
        Writer { home, disks, found }
    }

    /// With a resume point behind these batches, and a few more records.
    fn after(batches: usize) -> Writer {
        let mut writer = Writer::new();
        writer.write(batches + 3, 64_000);
        writer.checkpoint(3);
        writer.write(12, 100);
        writer
    }

    fn write(&mut self, batches: usize, size: usize) {
        let FoundLog { log, producers, .. } = &mut self.found;
        for at in (log.end().0..).take(batches) {
            let mut batch = BatchBuilder::new(0);
            batch.append(at, None, Some(&vec![7; size]));
            let (producer_id, marker) =
                (at % 2, Marker { commits: at % 3 == 0, coordinator_epoch: 1 });
            let identity = Identity { producer_id, producer_epoch: 0, base_sequence: at as i32 };
            let bytes = match at % 5 {
                1 => marker_batch(ProducerId(producer_id), ProducerEpoch(0), marker, at),
                _ => batch.seal_transactional(identity).bytes,
            };
            let records =
                Records::parse(bytes).expect("a batch").stamp(Offset(at), i32::from(at > 9));
            let header = PartitionLog::headers(&records).next().expect("a batch");
            log.append(records);
            if let Some((ended, stable)) = producers.replay_and_look(&header)
                && !ended.commits
            {
                log.note_aborted(&ended, stable);
            }
        }
    }

    fn checkpoint(&mut self, uncommitted: i64) {
        self.found.high_watermark = self.found.log.end().plus(-uncommitted);
        self.disks.checkpoint(vec![mark_of(&mut self.found, 1)]).expect("it is written");
        while let Some(job) = self.found.log.sealed_flush_job() {
            self.found.log.flushed_up_to(job.run().expect("it is flushed"));
        }
    }

    /// After `change`, the next process knows all that this one does. Returns the part of the log that it has read.
    fn restart(self, was_clean: bool, change: impl FnOnce(&Path)) -> f64 {
        let knowledge = |FoundLog { log, producers, .. }: &FoundLog| {
            let aborted = log.aborted_transactions(Offset::ZERO, log.end()).expect("an index");
            let hit = |time| log.offset_for_timestamp(time).run().expect("a search");
            let of_offsets: Vec<_> =
                (0..log.end().0).map(|at| (log.epoch_at(Offset(at)), hit(at))).collect();
            (log.size(), producers.clone(), aborted, of_offsets)
        };
        let known = knowledge(&self.found);
        change(self.home.path());
        let ((_, opened), work) = count(|| registered(self.home.path(), was_clean));
        assert!(!opened.has_damage);
        assert_eq!(knowledge(&opened.logs[0].1), known);
        println!("{} of {} bytes", work.read, self.found.log.size());
        work.read as f64 / self.found.log.size() as f64
    }

    fn damaged(&self, change: impl FnOnce(&mut Vec<u8>)) -> Opened {
        edit(&self.home.path().join(SEGMENT), change);
        registered(self.home.path(), false).1
    }
}

#[test]
fn a_start_after_a_kill_reads_a_hundredth_of_the_log_also_after_an_interrupted_write() {
    for torn in [0, 5_000] {
        let tear = |home: &Path| {
            let next = batch(1_015, 1, &[&[7; 9_000]]);
            edit(&home.join(SEGMENT), |bytes| bytes.extend(&next.bytes[..torn]));
        };
        let read = Writer::after(1_000).restart(false, tear);
        assert!(read < 0.01, "{read}");
    }
}

#[test]
fn a_resume_point_serves_after_its_segment_has_become_full() {
    let mut writer = Writer::after(1_000);
    writer.found.log.set_config(LogConfig { segment_bytes: 9_000, ..LogConfig::default() });
    writer.write(12, 100);
    let read = writer.restart(false, |_| {});
    assert!(read < 0.01, "{read}");
}

#[test]
fn a_start_after_an_orderly_stop_does_not_walk_the_segment_to_its_uncommitted_records() {
    let mut writer = Writer::after(1_000);
    writer.found.log.close_job().run().expect("it is flushed");
    let read = writer.restart(true, |_| {});
    assert!(read < 0.005, "{read}");
}

#[test]
fn a_start_after_an_orderly_stop_reads_a_thousandth_of_the_log() {
    let mut writer = Writer::after(3_000);
    writer.found.log.close_job().run().expect("it is flushed");
    writer.checkpoint(0);
    let read = writer.restart(true, |_| {});
    assert!(read < 0.001, "{read}");
}

#[test]
fn a_log_keeps_two_resume_points_and_gets_none_for_a_few_records() {
    let mut writer = Writer::new();
    for size in [64_000, 64_000, 64_000, 100] {
        writer.write(30, size);
        writer.checkpoint(0);
    }
    let kept =
        BTreeSet::from_iter(crate::log::producers::snapshots::snapshots(writer.found.log.place()));
    assert_eq!(kept, [Offset(60), Offset(90)].into());
}

#[test]
fn no_damaged_file_of_a_resume_point_changes_what_a_start_knows() {
    for name in [".index", ".timeindex", ".txnindex", ".snapshot", "-checksums", "-checkpoint"] {
        for damage in DAMAGES {
            Writer::after(40).restart(false, |home| damage(&entries(&home.join("t-0"), name)[0]));
        }
    }
}

#[test]
fn a_log_that_ends_below_its_resume_point_has_lost_records() {
    assert!(Writer::after(40).damaged(|bytes| bytes.truncate(1_000_000)).is_damaged);
}

#[test]
fn the_checkpoint_outvotes_the_epoch_of_the_last_batch_before_the_scan() {
    for bit in [0, 1, 31] {
        let mut writer = Writer::new();
        writer.write(10, 100);
        let epoch = writer.found.log.size() as usize + 12;
        writer.write(1, 100);
        writer.found.log.roll();
        writer.write(3, 100);
        (0..2).for_each(|_| writer.checkpoint(0));
        let opened = writer.damaged(|bytes| bytes[epoch + 3 - bit / 8] ^= 1 << (bit % 8));
        let epochs = |log: &PartitionLog| [9, 10, 11, 13].map(|at| log.epoch_at(Offset(at)));
        assert_eq!(epochs(&opened.logs[0].1.log), epochs(&writer.found.log), "bit {bit}");
    }
}

/// A checkpoint that is wrong about one batch looks like a batch with a wrong epoch. Only another replica can tell.
#[test]
fn a_batch_whose_epoch_is_outvoted_is_a_hole_from_the_start() {
    for (start, was_clean) in [(9, false), (9, true), (11, false), (11, true)] {
        let mut writer = Writer::new();
        writer.write(14, 100);
        writer.found.log.roll();
        writer.write(3, 100);
        (0..2).for_each(|_| writer.checkpoint(0));
        let checkpoint = writer.found.log.dir().join(crate::state_files::checkpoint::EPOCHS);
        edit(&checkpoint, |text| {
            assert_eq!(text, b"0\n2\n0 0\n1 10\n");
            *text = format!("0\n2\n0 0\n1 {start}\n").into();
        });
        let opened = registered(writer.home.path(), was_clean).1;
        let from = Offset(start.min(10));
        let holes = [crate::Hole { from, to: from.plus(1) }];
        assert_eq!(opened.logs[0].1.log.holes(), holes, "{start} {was_clean}");
    }
}

/// A power failure can leave empty snapshots.
#[test]
fn a_repair_corrects_the_aborted_transactions_behind_empty_snapshots() {
    let mut writer = Writer::new();
    for batches in [5, 4, 5] {
        writer.write(batches, 100);
        writer.found.log.roll();
    }
    writer.write(3, 100);
    (0..2).for_each(|_| writer.checkpoint(0));
    let aborted = |log: &PartitionLog| log.aborted_transactions(Offset::ZERO, log.end()).ok();
    let before = &writer.found.log;
    let expected = aborted(before).expect("an index");
    let first = before.read(Offset::ZERO, 1 << 20, Offset(5)).and_then(|plan| plan.run());
    let first = Records::parse(first.expect("a segment")).expect("batches");
    for at in [5, 9] {
        edit(&before.dir().join(format!("{at:020}.snapshot")), Vec::clear);
    }
    let mut opened = writer.damaged(|bytes| bytes.truncate(200));
    let log = &mut opened.logs[0].1.log;
    assert_eq!(log.holes(), [crate::Hole { from: Offset(1), to: Offset(5) }]);
    let mut job = log.repair_job(Offset::ZERO).expect("a job");
    job.patch.push(first);
    assert!(log.repaired(job.run().expect("a repair")) && !log.has_holes());
    assert_eq!(aborted(log), Some(expected));
}

#[test]
fn a_start_finds_damage_behind_the_resume_point() {
    let opened =
        Writer::after(40).damaged(|bytes| *bytes.iter_mut().nth_back(9_000).expect("a byte") ^= 1);
    assert!(opened.logs[0].1.log.has_holes());
}

#[test]
fn reads_and_checks_find_damage_below_the_resume_point() {
    let writer = Writer::after(40);
    let mut opened = writer.damaged(|bytes| bytes[9_000] ^= 1);
    let log = &mut opened.logs[0].1.log;
    assert!(log.read(Offset::ZERO, 1, log.end()).and_then(|plan| plan.run()).is_err());
    log.checked(log.check_job(Offset::ZERO).run().expect("a check"));
    assert_eq!(log.holes(), [crate::Hole { from: Offset(0), to: Offset(1) }]);
}

#[test]
fn a_resume_point_is_void_after_a_power_failure() {
    let writer = Writer::after(40);
    let disks = disks(writer.home.path(), false);
    let (_, work) = count(|| disks.open_all(LogConfig::default(), 1).expect("it opens"));
    assert!(work.read >= writer.found.log.size());
    assert!(entries(&writer.found.log.dir(), ".snapshot").is_empty());
}

#[test]
fn an_empty_log_is_opened_with_four_lookups() {
    let mut writer = Writer::new();
    writer.checkpoint(0);
    let (_, mut work) = count(|| registered(writer.home.path(), false));
    work.paths.retain(|path| path.starts_with(writer.found.log.dir()));
    assert_eq!(work.paths.len(), 4, "{work:?}");
}
