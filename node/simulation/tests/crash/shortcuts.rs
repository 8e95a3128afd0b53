//! Crashes with resume points and the change log of checkpoints.

use std::path::Path;

use kraft_model::log::Log;
use kraft_model::{BrokerEpoch, Offset, TopicPartition};
use kraft_records::Records;
use kraft_simulation::disk::{Disk, Missing, State};
use kraft_storage::{fs, read_high_watermarks};

use crate::Failure;
use crate::explore::{Crash, Judged, explore, samples};
use crate::history::History;
use crate::process::{CONFIG, HOME, Process, first_start};
use crate::witness::{T, Witness};

#[test]
fn no_crash_around_a_resume_point_breaks_a_promise() {
    let mut witness = Witness::running(Missing::Nothing);
    let grow = |witness: &mut Witness, epoch, committed: i64| {
        (0..3).for_each(|_| witness.append(T, epoch, 140));
        witness.commit(T, committed);
        witness.checkpoint();
        (0..2).for_each(|_| witness.flush_segments(T));
        assert!(fs::exists(format!("{HOME}/t-0/{committed:020}.snapshot")).unwrap());
    };
    witness.create(T);
    grow(&mut witness, 1, 2);
    grow(&mut witness, 2, 4);
    witness.flush(T, |_| {});
    witness.truncate(T, 4);
    grow(&mut witness, 3, 6);
    witness.kill(BrokerEpoch(6));
    grow(&mut witness, 4, 10);
    grow(&mut witness, 4, 13);
    explore(&witness.history, samples()).unwrap_or_else(|problem| panic!("{problem}"));
}

/// The checkpoints have at least this high watermark.
#[derive(Clone)]
struct Checkpointed(Offset);

impl Judged for Checkpointed {
    fn judge(&self, crash: Crash) -> Result<(), Failure> {
        let stored = read_high_watermarks(Path::new(HOME))?[&("t".to_owned(), 0)];
        let process = Process::start()?;
        let found = if crash == Crash::Kill { process.logs[&T].high_watermark } else { stored };
        match process.has_damage || found < self.0 {
            true => Err(format!("{found} for {}; damage: {}", self.0, process.has_damage).into()),
            false => Ok(()),
        }
    }

    fn start(&mut self) -> Result<(), Failure> {
        Process::start().map(drop)
    }
}

#[test]
fn no_crash_loses_a_checkpoint_in_the_change_log() {
    let disk = Disk::insert(State::new());
    first_start().unwrap();
    let mut process = Process::start().unwrap();
    process.register(BrokerEpoch(5)).unwrap();
    (0..256)
        .for_each(|partition| process.create(TopicPartition { partition, ..T }, CONFIG).unwrap());
    process.save(T).unwrap();
    drop(process);
    let mut history = History::new(disk.state(), Checkpointed(Offset::ZERO), Missing::Nothing);
    let mut process = Process::start().unwrap();
    process.register(BrokerEpoch(6)).unwrap();
    // The first checkpoint of a process and that after a truncation are complete ones.
    for (end, is_journaled) in (1..).map(Offset).zip([false, true, true, false, true]) {
        let found = process.logs.get_mut(&T).unwrap();
        if !is_journaled {
            // The note of a truncation voids the offsets in its segment.
            history.promise(|promised| promised.0 = Offset::ZERO);
            found.log.truncate(end.plus(-1));
        }
        while found.log.end() <= end {
            found.log.append(Records::build(found.log.end(), 1, 1, false, [&b"a"[..]].into_iter()));
        }
        found.high_watermark = end;
        process.save(T).unwrap();
        history.promise(|promised| promised.0 = end);
        assert_eq!(fs::exists(format!("{HOME}/.kraft_journal")).unwrap(), is_journaled);
    }
    explore(&history, 1).unwrap_or_else(|problem| panic!("{problem}"));
}
