//! Every order of writes, fetches, cleanings and elections over short logs, and what is lost if a
//! tombstone is removed too early.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::*;
use crate::metadata::Partition;
use crate::{NodeId, PartitionEpoch};

const REPLICAS: usize = 3;

/// The record of a log at an offset, if it was not removed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Written {
    Value,
    Tombstone,
    OtherKey,
}

/// A log of up to eight records: which are there is a bit each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
struct Log {
    end: u8,
    there: u8,
    /// The clean point, and the one of `delete.retention.ms` ago.
    clean: u8,
    clean_before: u8,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
struct State {
    written: Vec<Written>,
    logs: [Log; REPLICAS],
    /// How far each replica has cleaned its log, as the others know it.
    reports: [Option<ReportedEnd>; REPLICAS],
    /// Changes of the replicas.
    changes: i32,
    /// The third replica is added later.
    replicas: usize,
    leader: usize,
    /// A consumer that reads from the leader: its position, and the record that it takes for the
    /// key's value.
    read: u8,
    seen: Option<u8>,
    cleanings: u8,
    elections: u8,
    replacements: u8,
}

/// When tombstones are removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Removal {
    Shipped,
    /// C5: at the first cleaning.
    AtOnce,
    /// C12: after `delete.retention.ms`, as in Kafka.
    ByTime,
    /// C12: when each replica has received them.
    Received,
    /// C12: reports of an earlier set of replicas count too.
    OldReports,
}

fn bit(offset: u8) -> u8 {
    1 << offset
}

impl Log {
    fn holds(&self, offset: u8) -> bool {
        offset < self.end && self.there & bit(offset) != 0
    }

    /// The key's value from `from` on, for a reader that has seen `value` before.
    fn value(&self, written: &[Written], from: u8, value: Option<u8>) -> Option<u8> {
        (from..self.end).filter(|at| self.holds(*at)).fold(value, |value, at| {
            match written[at as usize] {
                Written::Value => Some(at),
                Written::Tombstone => None,
                Written::OtherKey => value,
            }
        })
    }

    fn clean(&mut self, written: &[Written], cleaning: Cleaning, from: u8) {
        let before = *self;
        let is_other = |at: u8| written[at as usize] == Written::OtherKey;
        let to = cleaning.end.0 as u8;
        for at in (0..to).filter(|at| before.holds(*at)) {
            let mut dirty = (from..to).filter(|other| before.holds(*other));
            let newest = dirty.rfind(|other| is_other(*other) == is_other(at));
            let newest = newest.map(|at| Offset(at.into()));
            let is_tombstone = written[at as usize] == Written::Tombstone;
            if !cleaning.keeps(Offset(at.into()), is_tombstone, newest) {
                self.there &= !bit(at);
            }
        }
        self.clean = self.clean.max(to);
    }
}

impl State {
    fn all(&self) -> impl Iterator<Item = &Log> {
        self.logs[..self.replicas].iter()
    }

    fn removable(&self, of: usize, to: u8, removal: Removal) -> u8 {
        let log = &self.logs[of];
        let least = |offset: fn(&Log) -> u8| self.all().map(offset).min().unwrap_or_default();
        match removal {
            Removal::Shipped => log.clean_before.min(self.clean_everywhere(of)),
            Removal::OldReports => {
                let ends = (0..self.replicas)
                    .filter(|other| *other != of)
                    .map(|other| self.reports[other].map_or(0, |report| report.end.0 as u8));
                log.clean_before.min(ends.min().unwrap_or_default())
            }
            Removal::AtOnce => to,
            Removal::ByTime => log.clean_before,
            Removal::Received => log.clean_before.min(least(|log| log.end)),
        }
    }

    fn report(&mut self, of: usize) {
        let end = Offset(self.logs[of].clean.into());
        let partition_epoch = PartitionEpoch(self.changes);
        self.reports[of] = Some(ReportedEnd { partition_epoch, end });
    }

    fn clean_everywhere(&self, of: usize) -> u8 {
        let partition = Partition {
            replicas: (0..self.replicas).map(|id| NodeId(id as i32)).collect(),
            partition_epoch: PartitionEpoch(self.changes),
            ..Partition::default()
        };
        let reported = |replica: NodeId| self.reports[replica.0 as usize];
        clean_everywhere(&partition, NodeId(of as i32), reported).0 as u8
    }

    /// Every state that can follow, with what happens.
    fn next(&self, removal: Removal, most: usize) -> Vec<(String, State)> {
        let mut next = Vec::new();
        let mut may = |what: String, change: &dyn Fn(&mut State)| {
            let mut state = self.clone();
            change(&mut state);
            next.push((what, state));
        };
        let leader = self.logs[self.leader];
        if self.written.len() < most {
            for written in [Written::Value, Written::Tombstone, Written::OtherKey] {
                may(format!("{written:?} is written at {}", leader.end), &|state| {
                    state.written.push(written);
                    let log = &mut state.logs[state.leader];
                    log.there |= bit(log.end);
                    log.end += 1;
                });
            }
        }
        if self.replicas < REPLICAS {
            may("an empty replica is added".to_owned(), &|state| {
                state.replicas += 1;
                state.changes += 1;
            });
        } else if self.replacements > 0 && self.leader != 2 {
            may("2 is removed, and added again with an empty log".to_owned(), &|state| {
                state.logs[2] = Log::default();
                state.changes += 1;
                state.replacements -= 1;
            });
        }
        for of in 0..self.replicas {
            let log = self.logs[of];
            // Each cleaning is reported at once: a later report only keeps tombstones for longer.
            if self.reports[of].is_some_and(|it| it.partition_epoch.0 < self.changes) {
                may(format!("{of} reports how far it is clean, after a change"), &|state| {
                    state.report(of);
                });
            }
            if log.end < leader.end {
                may(format!("{of} fetches offset {}", log.end), &|state| {
                    let log = &mut state.logs[of];
                    log.there |= leader.there & bit(log.end);
                    log.end += 1;
                });
            }
            // Everything before the end of a log in the ISR, except its last record, is committed.
            for to in 1..log.end.min(self.committed() + 1) {
                if self.cleanings == 0 {
                    break;
                }
                may(format!("{of} cleans below {to}"), &|state| {
                    let removable = Offset(state.removable(of, to, removal).into());
                    let cleaning =
                        Cleaning { end: Offset(to.into()), removable_tombstones: removable };
                    state.logs[of].clean(&state.written, cleaning, log.clean);
                    state.report(of);
                    state.cleanings -= 1;
                });
            }
            // Consumers read a tombstone within `delete.retention.ms`.
            if log.clean_before < log.clean && self.read >= log.clean {
                may(format!("delete.retention.ms pass at {of}"), &|state| {
                    state.logs[of].clean_before = log.clean;
                });
            }
            let is_caught_up = of != self.leader && log.end == leader.end;
            if is_caught_up && self.elections > 0 {
                may(format!("{of} is elected"), &|state| {
                    state.leader = of;
                    state.elections -= 1;
                });
            }
        }
        if self.read < self.committed() {
            may(format!("the consumer reads offset {}", self.read), &|state| {
                let part = Log { end: state.read + 1, ..leader };
                state.seen = part.value(&state.written, state.read, state.seen);
                state.read += 1;
            });
        }
        next
    }

    /// The first two replicas are in the ISR.
    fn committed(&self) -> u8 {
        self.logs[0].end.min(self.logs[1].end)
    }

    /// A consumer or replica that has read the whole log has the key's newest value.
    fn is_right(&self) -> bool {
        let end = self.written.len() as u8;
        let whole = Log { end, there: u8::MAX, ..Log::default() };
        let value = whole.value(&self.written, 0, None);
        let logs = self.all().filter(|log| log.end == end);
        let found = logs.map(|log| log.value(&self.written, 0, None));
        found.chain((self.read == end).then_some(self.seen)).all(|found| found == value)
    }
}

/// Two replicas with empty logs.
fn beginning() -> State {
    State { replicas: 2, cleanings: 3, elections: 1, ..State::default() }
}

/// All three replicas have a value, its tombstone and another record. One of them has cleaned its log.
fn cleaned_by_one() -> State {
    let log = Log { end: 3, there: 0b111, clean: 0, clean_before: 0 };
    let cleaned = Log { there: 0b110, clean: 2, ..log };
    let mut state = State {
        written: vec![Written::Value, Written::Tombstone, Written::OtherKey],
        logs: [log, log, cleaned],
        replicas: 3,
        read: 3,
        cleanings: 3,
        elections: 1,
        replacements: 1,
        ..State::default()
    };
    state.report(2);
    state
}

/// The number of states, or the shortest way to a wrong one.
fn explore(removal: Removal, first: State) -> Result<usize, Vec<String>> {
    let records = 3;
    let mut came_from: BTreeMap<State, Option<(State, String)>> = BTreeMap::new();
    came_from.insert(first.clone(), None);
    let mut queue = VecDeque::from([first]);
    while let Some(state) = queue.pop_front() {
        if !state.is_right() {
            let mut way = Vec::new();
            let mut at = &state;
            while let Some((before, what)) = &came_from[at] {
                way.insert(0, what.clone());
                at = before;
            }
            return Err(way);
        }
        for (what, next) in state.next(removal, records) {
            came_from.entry(next.clone()).or_insert_with(|| {
                queue.push_back(next);
                Some((state.clone(), what))
            });
        }
    }
    Ok(came_from.len())
}

#[test]
fn no_order_of_events_makes_a_deleted_key_return() {
    for (first, least) in [(beginning(), 10_000), (cleaned_by_one(), 1_000)] {
        let states = explore(Removal::Shipped, first).unwrap_or_else(|way| panic!("{way:#?}"));
        assert!(states > least, "{states}");
    }
}

#[test]
fn a_tombstone_that_is_removed_too_early_lets_its_key_return() {
    for removal in [Removal::AtOnce, Removal::ByTime, Removal::Received] {
        let way = explore(removal, beginning()).expect_err("the key returns");
        assert!(way.iter().any(|what| what.contains("cleans")), "{removal:?}: {way:#?}");
    }
    let way = explore(Removal::OldReports, cleaned_by_one()).expect_err("the key returns");
    assert!(way.iter().any(|what| what.contains("added again")), "{way:#?}");
}

#[test]
fn few_clean_points_show_since_when_a_record_is_clean() {
    let (mut points, retention, mut seen) = (CleanPoints::default(), 3_200, BTreeSet::new());
    for at in 1..10_000 {
        points.note(Offset(at), at, retention);
        assert_eq!(points.end(), Offset(at));
        assert!(points.points().len() < 40, "{points:?}");
        let end = points.end_at(at - retention).0;
        assert!(end <= (at - retention).max(0), "{end} was not clean at {}", at - retention);
        assert!(end + 2 * retention / 32 >= at - retention, "{end} at {at} is too low");
        seen.insert(end);
    }
    assert!(seen.len() > 50);
    assert_eq!(CleanPoints::from_points(points.points().to_vec()), Some(points.clone()));
    points.note(Offset(20_000), 5, retention);
    assert_eq!(points.end_at(5), Offset(20_000), "the clock was set back");
    assert_eq!(CleanPoints::from_points(vec![(Offset(5), 1), (Offset(5), 2)]), None);
}

#[test]
fn a_log_is_cleaned_if_enough_of_it_is_dirty_or_a_record_waits_too_long() {
    let policy = CleaningPolicy {
        min_dirty_ratio: 500_000,
        min_lag_ms: 10,
        max_lag_ms: 1_000,
        delete_retention_ms: 0,
    };
    let due = |clean_bytes, dirty_bytes, oldest| {
        policy.is_due(Dirt { clean_bytes, dirty_bytes }, oldest, 5_000)
    };
    assert!(due(0, 1, None) && due(99, 100, None) && !due(100, 100, None) && !due(0, 0, Some(0)));
    assert!(due(100, 1, Some(3_999)) && !due(100, 1, Some(4_000)));
    assert!(policy.is_old_enough(4_990, 5_000) && !policy.is_old_enough(4_991, 5_000));
    let unlimited = CleaningPolicy { min_lag_ms: 0, ..policy };
    assert!(unlimited.is_old_enough(9_000, 5_000), "a client's clock may be ahead");
}
