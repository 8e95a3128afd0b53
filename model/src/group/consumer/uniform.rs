//! The assignor `uniform`: all members get equally many partitions, and keep as many as possible of
//! those that they have.

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::limits::BALANCING_ROUNDS;
use crate::{TopicId, TopicPartition};

use super::candidate::{Candidate, by_topic};
use super::group::ConsumerGroup;
use super::record::Partitions;

/// N18
pub(super) fn assign(candidates: &[Candidate<'_>]) -> Vec<Partitions> {
    match candidates {
        [] => Vec::new(),
        [first, others @ ..] if others.iter().all(|it| it.topics == first.topics) => {
            share(candidates, all(&first.topics))
        }
        _ => Balance::new(candidates).finish(),
    }
}

/// The same targets as those of [`assign`], if all members have the same topics and each partition is in
/// one target. Only the members whose targets can change are read and returned.
pub(super) fn level(group: &ConsumerGroup) -> Vec<(String, Partitions)> {
    let tally = group.tally();
    let Shares { least, more, .. } = Shares::new(tally.load(), tally.members);
    let above = tally.loads.iter().filter(|&(&load, _)| load > least);
    let above: usize = above.map(|(_, ids)| ids.distinct()).sum();
    // Exactly `more` members have a further partition. The highest ids lose it, and the lowest get it.
    let (losing, gaining) = (above.saturating_sub(more), more.saturating_sub(above));
    let ids = tally.loads.iter().flat_map(|(&load, ids)| {
        let (skipped, affected) = if load == least + 1 {
            (0, losing)
        } else if load == least {
            (ids.distinct().saturating_sub(gaining), gaining)
        } else {
            (0, ids.distinct())
        };
        ids.keys().skip(skipped).take(affected).map(|id| &*id.0)
    });
    let last: BTreeMap<&str, &Partitions> =
        ids.filter_map(|id| group.member(id).map(|member| (id, member.target))).collect_by_insert();
    let mut shares = Shares::new(last.values().map(|target| target.len()).sum(), last.len());
    let mut free = Partitions::new();
    for target in last.values() {
        let lost = target.len() - shares.keep(target).len();
        free.extend(target.iter().rev().take(lost));
    }
    last.into_keys().map(str::to_owned).zip(shares.fill(free)).collect()
}

fn all(topics: &BTreeMap<TopicId, i32>) -> Partitions {
    let partitions = topics.iter().flat_map(|(&topic, &partitions)| {
        (0..partitions).map(move |partition| TopicPartition { topic, partition })
    });
    partitions.collect_by_insert()
}

/// Everybody can have every partition.
fn share(candidates: &[Candidate<'_>], mut free: Partitions) -> Vec<Partitions> {
    let mut shares = Shares::new(free.len(), candidates.len());
    for candidate in candidates {
        for partition in shares.keep(&(candidate.before & &free)) {
            free.remove(partition);
        }
    }
    shares.fill(free)
}

/// Equal shares. Those members that have more than the others keep what cannot be divided.
struct Shares {
    /// The partitions that each member gets at least.
    least: usize,
    /// So many members can still get a further one.
    more: usize,
    targets: Vec<Partitions>,
}

impl Shares {
    fn new(partitions: usize, members: usize) -> Shares {
        let members = members.max(1);
        Shares { least: partitions / members, more: partitions % members, targets: Vec::new() }
    }

    /// The next member has these partitions. Returns the first ones, which it keeps.
    fn keep(&mut self, own: &Partitions) -> &Partitions {
        let mut quota = self.least;
        if own.len() > quota && self.more > 0 {
            (quota, self.more) = (quota + 1, self.more - 1);
        }
        self.targets.push(own.iter().take(quota).copied().collect_by_insert());
        &self.targets[self.targets.len() - 1]
    }

    /// Gives out the partitions that no member has kept.
    fn fill(mut self, free: Partitions) -> Vec<Partitions> {
        let mut free = free.into_iter();
        let open = self.targets.iter_mut().filter(|target| target.len() <= self.least);
        for (place, target) in open.enumerate() {
            let quota = self.least + usize::from(place < self.more);
            target.extend(free.by_ref().take(quota - target.len()));
        }
        self.targets
    }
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
