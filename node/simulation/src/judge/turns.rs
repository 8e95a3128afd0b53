//! A commit of the journal serves all logs of a shard that wait in its directory, so that busy ones starve no other.
//!
//! Syncs of segments run beside each other and end in any order. A test of their queue shows that each log has its turn there.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_model::replica::Event;
use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_records::Records;

use super::verdict::{Verdict, ensure};

const FAIR: &str = "a log with new records gets its turn on the disk";
/// Another log may be in the running commit, and before this one in the next. One more is tolerated.
const MOST_TURNS: u32 = 3;

type ReplicaId = (NodeId, TopicPartition);

#[derive(Default)]
pub(super) struct Turns {
    /// The shard of the present step.
    pub shard: u32,
    /// The log directory of the present step. Each commits by itself.
    pub directory: PathBuf,
    /// The end of the log before the present step.
    end: Offset,
    waiting: BTreeMap<ReplicaId, Waiting>,
    /// How far each log was last reported as flushed.
    flushed: BTreeMap<ReplicaId, Offset>,
}

struct Waiting {
    queue: (NodeId, u32, PathBuf),
    /// How often each other log of the queue was flushed meanwhile.
    others: BTreeMap<TopicPartition, u32>,
}

impl Turns {
    pub(super) fn before_step(
        &mut self,
        place: ReplicaId,
        (end, recovery_point): (Offset, Offset),
        event: &Event<Records>,
    ) -> Verdict {
        self.end = end;
        if matches!(event, Event::Flushed(_) | Event::ReplicaRemoved) {
            self.waiting.remove(&place);
        }
        let &Event::Flushed(to) = event else { return Ok(()) };
        let is_commit = self.flushed.insert(place, to) != Some(to) && to > recovery_point;
        if !is_commit {
            return Ok(());
        }
        let queue = (place.0, self.shard, self.directory.clone());
        for ((node, id), waiting) in self.waiting.iter_mut().filter(|(_, it)| it.queue == queue) {
            let turns = waiting.others.entry(place.1).or_default();
            *turns += 1;
            ensure(*turns <= MOST_TURNS, FAIR, || {
                format!("node {node} has flushed {:?} {turns} times before {id:?}", place.1)
            })?;
        }
        Ok(())
    }

    pub(super) fn after_step(&mut self, place: ReplicaId, end: Offset, is_in_journal: bool) {
        if !is_in_journal {
            self.waiting.remove(&place);
        } else if end > self.end {
            let queue = (place.0, self.shard, self.directory.clone());
            self.waiting.entry(place).or_insert(Waiting { queue, others: BTreeMap::new() });
        }
    }

    pub(super) fn ended(&mut self, node: NodeId) {
        self.waiting.retain(|(of, _), _| *of != node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_flushes_of_the_same_shard_overtake_a_log() {
        let place =
            |node, partition| (NodeId(node), TopicPartition { partition, ..Default::default() });
        let is_fair = |(node, shard, flushes)| {
            let mut turns = Turns::default();
            turns.after_step(place(1, 0), Offset(1), true);
            turns.shard = shard;
            (1..=flushes).map(Offset).all(|to| {
                turns.before_step(place(node, 1), (to, Offset::ZERO), &Event::Flushed(to)).is_ok()
            })
        };
        let cases = [(1, 0, 3), (1, 0, 4), (1, 1, 4), (2, 0, 4)];
        assert_eq!(cases.map(is_fair), [true, false, true, true]);
    }
}
