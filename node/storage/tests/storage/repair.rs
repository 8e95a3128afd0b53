//! Damaged segments get their records again from the log of another replica.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_records::Records;
use kraft_storage::{Hole, OpenFiles, OpenState, PartitionLog};

use crate::support::{Home, TOPIC, append, batch, change, read_all, small};

/// Thirty batches of four records, in several segments. The last ten have the second epoch.
fn replica() -> (Home, PartitionLog) {
    let home = Home::new(small());
    let mut log = home.create();
    (0..30).for_each(|i| append(&mut log, 1 + i32::from(i >= 20), batch(4, 100, i)));
    (home, log)
}

fn check_first_segment(log: &mut PartitionLog) -> Vec<Hole> {
    let checked = log.check_job(log.start()).run().unwrap();
    log.checked(checked).unwrap().holes
}

fn repair_first_segment(log: &mut PartitionLog, patch: Option<Records>) {
    let mut job = log.repair_job(log.start()).unwrap();
    job.patch.extend(patch);
    assert!(log.repaired(job.run().unwrap()));
}

#[test]
fn a_damaged_batch_in_which_the_log_starts_is_replaced_also_after_a_failed_attempt() {
    let ((home, mut log), (_other, healthy)) = (replica(), replica());
    log.advance_start(Offset(1));
    change(&home.files(".log")[0], |bytes| bytes[100] ^= 1);
    assert_eq!(check_first_segment(&mut log), [Hole { from: Offset(1), to: Offset(4) }]);
    repair_first_segment(&mut log, None);
    repair_first_segment(&mut log, read_all(&healthy, Offset(1)));
    assert_eq!(log.holes(), []);
    assert_eq!(read_all(&log, Offset(1)), read_all(&healthy, Offset(1)));
}

#[test]
fn a_changed_epoch_at_the_end_of_a_segment_does_not_hide_the_later_epochs() {
    let ((home, log), (_other, healthy)) = (replica(), replica());
    let (size, end) = (batch(4, 100, 0).bytes.len(), log.segment_end(Offset::ZERO));
    drop(log);
    change(&home.files(".log")[0], |bytes| {
        let epoch = bytes.len() - size + 15;
        bytes[epoch] ^= 8;
    });
    let (mut log, _) = home.open(OpenState::default());
    assert_eq!((log.last_epoch(), log.end_of_epoch(1)), (2, healthy.end_of_epoch(1)));
    assert_eq!(log.holes(), [Hole { from: Offset(end.0 - 4), to: end }]);
    repair_first_segment(&mut log, read_all(&healthy, Offset::ZERO));
    assert_eq!(read_all(&log, Offset::ZERO), read_all(&healthy, Offset::ZERO));
}

#[test]
fn a_segment_that_is_removed_before_its_flush_is_a_hole_and_no_failed_disk() {
    let home = Home::new(small());
    let files = OpenFiles::new(2);
    let mut log =
        PartitionLog::create(&home.path(), TOPIC, home.config, files, false, || Ok(())).unwrap();
    (0..100).for_each(|i| append(&mut log, 1, batch(4, 100, i)));
    std::fs::remove_file(&home.files(".log")[0]).unwrap();
    log.sealed_flush_job().unwrap().run().unwrap();
    let to = log.segment_end(Offset::ZERO);
    assert_eq!(check_first_segment(&mut log), [Hole { from: Offset::ZERO, to }]);
}
