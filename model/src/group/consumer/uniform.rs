//! The assignor `uniform`: all members get equally many partitions, and keep as many as possible of
//! those that they have.

use std::collections::BTreeMap;

use crate::limits::BALANCING_ROUNDS;
use crate::{TopicId, TopicPartition};

use super::candidate::{Candidate, by_topic};
use super::record::Partitions;

/// N18
pub fn assign(candidates: &[Candidate<'_>]) -> Vec<Partitions> {
    match candidates {
        [] => Vec::new(),
        [first, others @ ..] if others.iter().all(|it| it.topics == first.topics) => {
            share(candidates, all(&first.topics))
        }
        _ => Balance::new(candidates).finish(),
    }
}

fn all(topics: &BTreeMap<TopicId, i32>) -> Partitions {
    let partitions = topics.iter().flat_map(|(&topic, &partitions)| {
        (0..partitions).map(move |partition| TopicPartition { topic, partition })
    });
    partitions.collect()
}

/// Everybody can have every partition. Those members that have more than the others keep what
/// cannot be divided.
fn share(candidates: &[Candidate<'_>], mut free: Partitions) -> Vec<Partitions> {
    let (least, mut more) = (free.len() / candidates.len(), free.len() % candidates.len());
    let mut targets: Vec<(usize, Partitions)> = Vec::new();
    for candidate in candidates {
        let mut target = candidate.before & &free;
        let mut quota = least;
        if target.len() > least && more > 0 {
            (quota, more) = (quota + 1, more - 1);
        }
        while target.len() > quota {
            target.pop_last();
        }
        for partition in &target {
            free.remove(partition);
        }
        targets.push((quota, target));
    }
    let mut free = free.into_iter();
    let targets = targets.into_iter().map(|(mut quota, mut target)| {
        if quota == least && more > 0 {
            (quota, more) = (quota + 1, more - 1);
        }
        target.extend(free.by_ref().take(quota - target.len()));
        target
    });
    targets.collect()
}

/// The members subscribe to different topics.
struct Balance {
    topics: BTreeMap<TopicId, (i32, Vec<usize>)>,
    /// Members by their places.
    owners: BTreeMap<TopicPartition, usize>,
    /// How many partitions each member has.
    loads: Vec<usize>,
}

impl Balance {
    /// Everybody keeps what it has, if that is still there and it still subscribes to it.
    fn new(candidates: &[Candidate<'_>]) -> Balance {
        let mut owners = BTreeMap::new();
        let mut loads = vec![0; candidates.len()];
        for (place, candidate) in candidates.iter().enumerate() {
            let is_there = |it: &&TopicPartition| {
                candidate.topics.get(&it.topic).is_some_and(|&count| it.partition < count)
            };
            for &partition in candidate.before.iter().filter(is_there) {
                owners.entry(partition).or_insert_with(|| {
                    loads[place] += 1;
                    place
                });
            }
        }
        Balance { topics: by_topic(candidates), owners, loads }
    }

    fn finish(mut self) -> Vec<Partitions> {
        for _ in 0..BALANCING_ROUNDS {
            if !self.improve() {
                break;
            }
        }
        let mut targets = vec![Partitions::new(); self.loads.len()];
        for (partition, place) in self.owners {
            targets[place].insert(partition);
        }
        targets
    }

    /// Gives partitions without a member, and those of members with at least two more, to the
    /// subscribers that have the fewest. Returns whether there were any.
    fn improve(&mut self) -> bool {
        let mut has_changed = false;
        for (&topic, (partitions, subscribers)) in &self.topics {
            let fewest = |loads: &[usize]| {
                subscribers.iter().copied().min_by_key(|&place| loads[place]).unwrap_or_default()
            };
            let mut least = fewest(&self.loads);
            for partition in 0..*partitions {
                let partition = TopicPartition { topic, partition };
                let owner = self.owners.get(&partition).copied();
                if owner.is_some_and(|owner| self.loads[owner] < self.loads[least] + 2) {
                    continue;
                }
                self.owners.insert(partition, least);
                self.loads[least] += 1;
                if let Some(owner) = owner {
                    self.loads[owner] -= 1;
                }
                least = fewest(&self.loads);
                has_changed = true;
            }
        }
        has_changed
    }
}
