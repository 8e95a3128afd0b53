//! The operations that processes run until they are stopped.

use kraft_model::{BrokerEpoch, TopicId, TopicPartition};

use crate::explore::{Random, explore};
use crate::journal;
use crate::voter::Voter;
use crate::witness::{T, Witness};
use kraft_simulation::disk::Missing;

#[derive(Clone, Copy)]
pub enum Story {
    /// Begins with an empty disk.
    New(fn(&mut Witness)),
    /// Begins with a running broker.
    Broker(fn(&mut Witness)),
    Voter(fn(&mut Voter)),
}

pub const STORIES: &[(&str, Story)] = &[
    ("the first start", Story::New(first_start)),
    ("appends", Story::Broker(append)),
    ("truncations", Story::Broker(truncate)),
    ("commits after a truncation", Story::Broker(commit_after_truncation)),
    ("retention", Story::Broker(retention)),
    ("a log that is fetched again", Story::Broker(restart_log)),
    ("a topic that is deleted and created again", Story::Broker(delete)),
    ("a killed process", Story::Broker(kill)),
    ("compaction", Story::Broker(compact)),
    ("orderly stops", Story::Broker(stop)),
    ("searches", Story::Broker(search)),
    ("flushes of a log that changes", Story::Broker(flush)),
    ("the journal", Story::Broker(journal::turns)),
    ("a journal that is held up", Story::Broker(journal::held_up)),
    ("truncations and the journal", Story::Broker(journal::truncations)),
    ("retention and the journal", Story::Broker(|witness| journaled(witness, retention))),
    ("a restarted log and the journal", Story::Broker(|witness| journaled(witness, restart_log))),
    ("deleted logs and the journal", Story::Broker(journal::deletions)),
    ("a journal that gives up its space", Story::Broker(journal::releases)),
    ("stops and the journal", Story::Broker(journal::stops)),
    ("votes", Story::Voter(vote)),
    ("metadata", Story::Voter(metadata)),
    ("snapshots", Story::Voter(snapshot)),
];

impl Story {
    /// The number of crashes, or the first broken promise.
    pub fn explore(self, missing: Missing, samples: u64) -> Result<usize, String> {
        match self.run(missing) {
            Run::Broker(witness) => explore(&witness.history, samples),
            Run::Voter(voter) => explore(&voter.history, samples),
        }
    }

    /// The places of all its fsyncs.
    pub fn syncs(self) -> Vec<String> {
        match self.run(Missing::Nothing) {
            Run::Broker(witness) => witness.history.disk.syncs(),
            Run::Voter(voter) => voter.history.disk.syncs(),
        }
    }

    fn run(self, missing: Missing) -> Run {
        fn after<T>(story: fn(&mut T), mut process: T) -> T {
            story(&mut process);
            process
        }
        match self {
            Story::New(story) => Run::Broker(after(story, Witness::new(missing)).into()),
            Story::Broker(story) => Run::Broker(after(story, Witness::running(missing)).into()),
            Story::Voter(story) => Run::Voter(after(story, Voter::new(missing)).into()),
        }
    }
}

/// A story that has run to its end.
enum Run {
    Broker(Box<Witness>),
    Voter(Box<Voter>),
}

fn journaled(witness: &mut Witness, story: fn(&mut Witness)) {
    witness.use_journal();
    story(witness);
}

fn first_start(witness: &mut Witness) {
    witness.format();
    witness.start(BrokerEpoch(1));
    witness.create(T);
    witness.append(T, 1, 10);
    witness.flush(T, |_| {});
    witness.checkpoint();
}

pub fn append(witness: &mut Witness) {
    witness.create(T);
    for round in 0..4 {
        [10, 300, 700, 20].into_iter().for_each(|size| witness.append(T, round, size));
        witness.checkpoint();
        witness.flush_segments(T);
        witness.commit(T, i64::from(round) * 4);
        if round == 2 {
            witness.flush(T, |witness| witness.append(T, round, 100));
        }
    }
}

pub fn truncate(witness: &mut Witness) {
    witness.create(T);
    (0..8).for_each(|_| witness.append(T, 1, 440));
    witness.flush(T, |_| {});
    (0..3).for_each(|_| witness.append(T, 1, 440));
    witness.checkpoint();
    witness.truncate(T, 10);
    (0..2).for_each(|_| witness.append(T, 2, 440));
    witness.truncate(T, 5);
    (0..4).for_each(|_| witness.append(T, 3, 440));
    witness.flush(T, |witness| witness.truncate(T, 6));
    witness.append(T, 4, 200);
    witness.checkpoint();
    witness.flush(T, |_| {});
    witness.checkpoint();
    witness.truncate(T, 3);
    witness.append(T, 5, 1200);
    witness.append(T, 5, 1200);
    witness.flush(T, |_| {});
}

fn commit_after_truncation(witness: &mut Witness) {
    witness.create(T);
    (0..3).for_each(|_| witness.append(T, 1, 10));
    witness.flush(T, |_| {});
    witness.truncate(T, 1);
    (0..2).for_each(|_| witness.append(T, 2, 10));
    witness.commit(T, 3);
    witness.checkpoint();
}

fn retention(witness: &mut Witness) {
    witness.create(T);
    (0..12).for_each(|_| witness.append(T, 1, 400));
    witness.commit(T, 12);
    witness.checkpoint();
    witness.advance_start(T, 5);
    witness.checkpoint();
    witness.flush(T, |witness| witness.advance_start(T, 8));
    witness.checkpoint();
    witness.advance_start(T, 12);
    witness.append(T, 2, 50);
    witness.commit(T, 13);
    witness.expire(T, 10_000);
    witness.checkpoint();
    witness.append(T, 2, 50);
}

fn restart_log(witness: &mut Witness) {
    witness.create(T);
    (0..6).for_each(|_| witness.append(T, 1, 500));
    witness.flush(T, |_| {});
    witness.checkpoint();
    witness.restart_at(T, 40);
    witness.append(T, 2, 50);
    witness.checkpoint();
    witness.flush(T, |witness| witness.restart_at(T, 2));
    witness.flush(T, |_| {});
    (0..6).for_each(|_| witness.append(T, 3, 500));
    witness.checkpoint();
}

pub fn delete(witness: &mut Witness) {
    // An id that differs in one letter would count as a damaged one.
    let again = TopicPartition { topic: TopicId(3 << 70 | 3), ..T };
    for id in [T, again] {
        witness.create(id);
        (0..3).for_each(|_| witness.append(id, 1, 500));
        witness.commit(id, 3);
        witness.checkpoint();
        witness.flush(id, |_| {});
        witness.advance_start(id, 1);
        witness.checkpoint();
        witness.delete(id);
    }
    witness.checkpoint();
}

fn kill(witness: &mut Witness) {
    witness.create(T);
    witness.append(T, 1, 500);
    witness.kill(BrokerEpoch(6));
    witness.flush(T, |_| {});
    (0..4).for_each(|_| witness.append(T, 1, 500));
    witness.flush(T, |_| {});
    witness.checkpoint();
}

fn compact(witness: &mut Witness) {
    witness.create(T);
    for round in 1..4 {
        for (number, key) in ["a", "b", "c", "a", "b", "a", "d", "a"].into_iter().enumerate() {
            witness.append_to(T, round, key, 100 + number * 70);
        }
        witness.flush(T, |_| {});
        witness.checkpoint();
        assert!(witness.clean(T) > 1, "there was something to compact");
        witness.append(T, round, 20);
        witness.checkpoint();
    }
    witness.truncate(T, 12);
    witness.append(T, 5, 20);
    witness.checkpoint();
}

pub fn stop(witness: &mut Witness) {
    witness.create(T);
    (0..5).for_each(|_| witness.append(T, 1, 500));
    witness.commit(T, 5);
    witness.stop();
    witness.start(BrokerEpoch(6));
    witness.append(T, 1, 10);
    witness.stop();
}

fn search(witness: &mut Witness) {
    witness.create(T);
    (0..6).for_each(|_| witness.append_batch(T, 1, &[("a", 200), ("b", 200)]));
    // This log takes the place of the other one's files in the cache.
    let other = TopicPartition { partition: 2, ..T };
    witness.create(other);
    witness.append(other, 1, 10);
    witness.search(T, |witness| {
        witness.truncate(T, 6);
        witness.append(T, 2, 440);
    });
    witness.append(T, 2, 440);
    witness.flush(T, |_| {});
    witness.append(T, 2, 440);
}

fn flush(witness: &mut Witness) {
    witness.create(T);
    (0..5).for_each(|_| witness.append(T, 1, 440));
    witness.flush_twice(T, |witness| {
        witness.truncate(T, 2);
        (0..3).for_each(|_| witness.append(T, 2, 440));
    });
    witness.flush(T, |witness| witness.append(T, 2, 440));
    witness.checkpoint();
}

/// Random operations, in an order in which a follower or a leader may need them.
pub fn anything(witness: &mut Witness, seed: u64) {
    let mut random = Random(seed);
    witness.create(T);
    let mut epoch = 1;
    for _ in 0..30 {
        let log = &witness.history.last().logs[&T];
        let (start, end, committed) = (log.present().start, log.present().end, log.high_watermark);
        let committed = committed.max(start);
        let mut between = |from: i64, to: i64| from + random.below((to - from + 1) as u64) as i64;
        let (new_start, uncommitted) = (between(start, committed), between(committed, end));
        let (key, size) = (["a", "b", "c"][between(0, 2) as usize], [9, 250, 438, 900]);
        let size = size[between(0, 3) as usize];
        match between(0, 15) {
            0..=5 => witness.append_to(T, epoch, key, size),
            6 => {
                witness.truncate(T, uncommitted);
                epoch += 1;
            }
            7 | 8 => witness.commit(T, uncommitted),
            9 => witness.flush(T, |_| {}),
            10 => witness.flush(T, |witness| witness.append(T, epoch, size)),
            11 => witness.flush_segments(T),
            12 => witness.checkpoint(),
            // Compacted batches that begin below the log's start are not compared.
            13 if seed.is_multiple_of(2) => witness.advance_start(T, new_start),
            13 | 14 if !seed.is_multiple_of(2) => drop(witness.clean(T)),
            _ => {
                witness.stop();
                witness.start(BrokerEpoch(i64::from(epoch) + 5));
            }
        }
    }
}

fn vote(voter: &mut Voter) {
    voter.vote(1, 1);
    voter.append(1, 10);
    voter.flush();
    voter.vote(2, 3);
    voter.vote(7, 2);
}

fn metadata(voter: &mut Voter) {
    for epoch in 1..4 {
        for size in [20, 440, 440, 700] {
            voter.append(epoch, size);
            voter.flush();
        }
        (0..3).for_each(|_| voter.append(epoch, 440));
        voter.truncate(i64::from(epoch) * 4 + 1);
        voter.delete_garbage();
    }
    voter.flush();
    voter.truncate(3);
    voter.append(5, 20);
}

fn snapshot(voter: &mut Voter) {
    (0..8).for_each(|_| voter.append(1, 500));
    voter.flush();
    voter.snapshot(5, 1);
    voter.delete_garbage();
    voter.append(2, 500);
    voter.flush();
    voter.fetch_snapshot(30, 3);
    voter.append(3, 10);
    voter.delete_garbage();
    voter.flush();
    voter.snapshot(31, 3);
    voter.flush();
    voter.delete_garbage();
}
