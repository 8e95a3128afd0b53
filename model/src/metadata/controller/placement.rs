//! Places new replicas: spread over racks, then over brokers, active ones first.

use std::collections::{BTreeMap, BTreeSet};

use crate::NodeId;
use crate::collect::CollectByInsert;
use crate::inline::Nodes;
use crate::metadata::{Broker, Image, Refusal, Reluctance};
use crate::{ErrorCode, limits::MAX_REPLICAS};

/// A ring of brokers. Neighbours are in different racks if possible.
pub(super) struct Placer<'a> {
    /// The active brokers that are least reluctant to lead. The leaders of new partitions follow this ring.
    active: Vec<Candidate<'a>>,
    /// The other brokers. They are used only if there are not enough of the first kind.
    spare: Vec<Candidate<'a>>,
    /// P14: the number of drained brokers, which are in neither ring.
    drained: usize,
    /// The number of racks.
    racks: usize,
    /// The position on the ring. It begins at random, so that topics do not all begin with the same
    /// broker.
    position: usize,
}

#[derive(Clone, Copy)]
struct Candidate<'a> {
    id: NodeId,
    rack: Option<&'a str>,
}

impl<'a> Placer<'a> {
    pub(super) fn new(image: &'a Image, entropy: u64) -> Placer<'a> {
        let open = || image.brokers.values().filter(|broker| !image.is_drained(broker.id));
        let reluctance = |broker: &Broker| -> Option<Reluctance> {
            broker.is_active().then(|| image.reluctance_of(broker.id))
        };
        let least = open().filter_map(|broker| reluctance(broker)).min();
        let ring = |may_lead: bool| {
            let is_in_ring =
                |broker: &Broker| (least.is_some() && reluctance(broker) == least) == may_lead;
            let brokers = open().filter(|broker| is_in_ring(broker));
            interleaved(brokers.map(|it| Candidate { id: it.id, rack: it.rack.as_deref() }))
        };
        let (active, spare) = (ring(true), ring(false));
        let drained = image.brokers.len() - active.len() - spare.len();
        let position = (entropy % (active.len().max(1) as u64)) as usize;
        let racks: BTreeSet<_> = open().map(|it| it.rack.as_deref()).collect_by_insert();
        Placer { active, spare, drained, racks: racks.len(), position }
    }

    /// Replicas for `partitions` partitions, the preferred leader of each first.
    pub(super) fn place(&mut self, partitions: i32, factor: i16) -> Result<Vec<Nodes>, Refusal> {
        let refuse = |why: String| {
            let message = format!("Unable to replicate the partition {factor} time(s): {why}");
            Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message))
        };
        let wanted = usize::try_from(factor).unwrap_or(0);
        let known = self.active.len() + self.spare.len();
        if wanted == 0 || wanted > MAX_REPLICAS {
            return refuse(format!("it must be between 1 and {MAX_REPLICAS}."));
        }
        if wanted > known && self.drained > 0 {
            return refuse(format!(
                "Only {known} broker(s) take new replicas, because {} are drained. \
                 'kraft brokers drain ID --end' opens one again.",
                self.drained
            ));
        }
        if self.active.is_empty() {
            return refuse("All brokers are currently fenced or shutting down.".to_owned());
        }
        if wanted > known {
            return refuse(format!(
                "The target replication factor of {factor} cannot be reached because only \
                 {known} broker(s) are registered."
            ));
        }
        Ok((0..partitions).map(|_| self.next(wanted)).collect())
    }

    /// The leader is the next broker on the ring. The followers come after it, at a distance that
    /// grows with every round, so that a broker's partitions have different followers.
    fn next(&mut self, factor: usize) -> Nodes {
        let (len, position) = (self.active.len(), self.position);
        self.position += 1;
        let (leader, round) = (position % len, position / len);
        let others = (0..len - 1).map(|step| (leader + 1 + (round + step) % (len - 1)) % len);
        let order = std::iter::once(leader).chain(others).map(|at| self.active[at]);
        let mut chosen: Vec<Candidate> = Vec::with_capacity(factor);
        take_spread(order, self.racks, factor, &mut chosen);
        take_spread(self.spare.iter().copied(), self.racks, factor, &mut chosen);
        chosen.iter().map(|candidate| candidate.id).collect()
    }
}

/// Takes candidates in order until there are `factor`, always from a rack with the fewest so far:
/// each round takes one from every rack that has no more than the round's number. It checks no more
/// candidates than necessary, because a request can ask for thousands of partitions.
fn take_spread<'a>(
    order: impl Iterator<Item = Candidate<'a>> + Clone,
    racks: usize,
    factor: usize,
    chosen: &mut Vec<Candidate<'a>>,
) {
    for round in 0..factor {
        let mut served = 0;
        for candidate in order.clone() {
            if chosen.len() == factor {
                return;
            }
            if served == racks {
                break;
            }
            let of_rack = chosen.iter().filter(|other| other.rack == candidate.rack).count();
            if of_rack == round && chosen.iter().all(|other| other.id != candidate.id) {
                chosen.push(candidate);
                served += 1;
            }
        }
    }
}

/// Takes one broker of each rack in turn.
fn interleaved<'a>(brokers: impl Iterator<Item = Candidate<'a>>) -> Vec<Candidate<'a>> {
    let mut racks: BTreeMap<Option<&str>, Vec<Candidate>> = BTreeMap::new();
    for broker in brokers {
        racks.entry(broker.rack).or_default().push(broker);
    }
    let longest = racks.values().map(Vec::len).max().unwrap_or(0);
    let rounds = (0..longest).flat_map(|at| racks.values().filter_map(move |it| it.get(at)));
    rounds.copied().collect()
}
