//! A start after a power failure that has left only the journal, and the checkpoints.

use kraft_model::replica::DataLog;
use kraft_model::{EpochEnd, LeaderEpoch};

use super::*;
use crate::journal::FILES;

const SEGMENT: &str = "t-0/00000000000000000000.log";

fn without_timestamp() -> Records {
    Records::build(Offset::ZERO, -1, -1, false, [&b"a"[..]].into_iter())
}

/// A directory that has promised to lose nothing, with six committed records that its segment has lost.
fn after_power_failure(flushes_before_ack: bool) -> tempfile::TempDir {
    let home = tempfile::tempdir().expect("a directory for the test");
    let disks = running(home.path());
    fs::write(home.path().join(".kraft_flushed"), "5 every-boot\n").expect("it is written");
    let mut found = new(&disks, 1, LogConfig { flushes_before_ack, ..LogConfig::default() });
    (0..6).for_each(|_| found.log.append_as_leader(LeaderEpoch(1), without_timestamp()));
    if let Some(job) = found.log.commit_job() {
        assert!(found.log.committed(job.run().expect("the disk works")));
        assert_eq!((found.log.flushed(), found.log.recovery_point()), (SIX, Offset::ZERO));
    }
    found.high_watermark = SIX;
    disks.checkpoint(vec![mark_of(&mut found, 1)]).expect("they are written");
    edit(&home.path().join(SEGMENT), |bytes| bytes.truncate(bytes.len() / 3));
    home
}

#[test]
fn the_journal_restores_the_records_and_the_topic_of_a_new_log() {
    let home = after_power_failure(true);
    edit(&home.path().join("t-0/partition.metadata"), Vec::clear);
    let (_, opened) = open(home.path(), false);
    let [(found_id, found)] = &opened.logs[..] else { panic!("there is one log") };
    assert_eq!((*found_id, found.log.end(), found.missing), (id(1), SIX, None));
    assert_eq!((opened.has_damage, &opened.complete[..]), (false, &[id(1)][..]));
}

#[test]
fn no_log_counts_as_complete_beside_a_damaged_or_missing_journal() {
    let last_frame = |path: &Path| {
        edit(path, |bytes| *bytes.iter_mut().rfind(|byte| **byte != 0).expect("a frame") ^= 1);
    };
    for (number, damage) in DAMAGES.into_iter().chain([last_frame as fn(&Path)]).enumerate() {
        let home = after_power_failure(true);
        let files = FILES.map(|name| home.path().join(name));
        damage(
            files
                .iter()
                .max_by_key(|file| fs::read(file).ok().map(|bytes| bytes.len()))
                .expect("two"),
        );
        let (disks, opened) = open(home.path(), false);
        assert!(opened.is_damaged && opened.complete.is_empty(), "damage {number}");
        disks.losses_are_known().expect("the checkpoints are written");
        assert!(!open(home.path(), false).1.has_damage, "damage {number}, when it is known");
    }
}

#[test]
fn without_the_journal_the_checkpoint_tells_what_is_lost_and_what_is_committed() {
    let home = after_power_failure(false);
    let (_, opened) = open(home.path(), false);
    let [(_, found)] = &opened.logs[..] else { panic!("there is one log") };
    let committed = EpochEnd { epoch: 1, end: SIX };
    assert_eq!(
        (found.missing, found.log.lacks(committed)),
        (Some(committed), Some(Offset(2)..SIX))
    );
    assert_eq!(found.high_watermark, Offset(2), "so no leader truncates these two in silence");
}

#[test]
fn replayed_records_without_timestamps_do_not_age_by_the_clock_of_the_boot() {
    let home = after_power_failure(true);
    let (_, mut opened) = open(home.path(), false);
    let log = &mut opened.logs[0].1.log;
    // The clock was a month behind.
    let (month, week) = (30 * 24 * 3_600_000, LogConfig::default().retention_ms);
    let confirmed = crate::clock::now_ms() + month;
    let starts =
        [0, confirmed, confirmed + week + 1000].map(|now| log.retention_start(now, SIX).ok());
    assert_eq!(starts, [Offset::ZERO, Offset::ZERO, SIX].map(Some));
}

#[test]
fn a_start_replays_the_journal_although_the_directory_claims_to_be_intact() {
    let home = after_power_failure(true);
    let (_, opened) = open(home.path(), true);
    assert_eq!((opened.logs[0].1.log.end(), opened.has_damage), (SIX, false));
}

#[test]
fn a_write_that_was_torn_inside_a_sector_is_no_damage_if_the_journal_has_it() {
    let home = after_power_failure(true);
    edit(&home.path().join(SEGMENT), |bytes| *bytes.last_mut().expect("a batch") ^= 1);
    let (_, opened) = open(home.path(), false);
    assert_eq!((opened.logs[0].1.log.end(), opened.has_damage), (SIX, false));
}

#[test]
fn the_records_of_a_lost_log_outlast_the_journal() {
    let home = after_power_failure(true);
    fs::remove_dir_all(home.path().join("t-0")).expect("it is there");
    assert!(open(home.path(), true).1.is_damaged);
    let saved = home.path().join(format!("{}-0.00000000000000000000.log.journaled", id(1).topic));
    let saved = Records::parse(fs::read(saved).expect("they are saved").into());
    assert_eq!(saved.map(|records| records.end), Ok(SIX));
}

#[test]
fn records_behind_a_gap_outlast_the_journal() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let disks = running(home.path());
    let mut found = new(&disks, 1, LogConfig { flushes_before_ack: true, ..LogConfig::default() });
    let large = Records::build(Offset::ZERO, -1, -1, false, [&[7; 200_000][..]].into_iter());
    found.log.append_as_leader(LeaderEpoch(1), large);
    found.log.append_as_leader(LeaderEpoch(1), without_timestamp());
    disks.checkpoint(vec![mark_of(&mut found, 1)]).expect("they are written");
    edit(&home.path().join(SEGMENT), Vec::clear);
    assert_eq!(open(home.path(), false).1.logs[0].1.log.end(), Offset::ZERO);
    let saved = fs::read(home.path().join("t-0/00000000000000000001.log.journaled"));
    let saved = Records::parse(saved.expect("it is saved").into());
    assert_eq!(saved.map(|records| records.base..records.end), Ok(Offset(1)..Offset(2)));
}
