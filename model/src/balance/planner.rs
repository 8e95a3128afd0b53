//! A placement of replicas while it is planned.

use std::collections::BTreeMap;

use crate::NodeId;

/// A broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    pub id: NodeId,
    pub rack: Option<String>,
    pub standing: Standing,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It gives and takes replicas.
    Open,
    /// It keeps its replicas, and gets no others.
    Closed,
    /// It must give all replicas away.
    Leaving,
}

/// A partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Placed {
    /// The preferred leader is the first.
    pub replicas: Vec<NodeId>,
    /// Of one replica.
    pub bytes: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    /// Its place among the planner's partitions.
    pub partition: usize,
    pub replicas: Vec<NodeId>,
    pub reason: Reason,
}

/// The first step that has changed a partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reason {
    Drain,
    Factor,
    Racks,
    Replicas,
    Bytes,
    Leaders,
}

impl Reason {
    pub fn name(self) -> &'static str {
        match self {
            Reason::Drain => "drain",
            Reason::Factor => "factor",
            Reason::Racks => "racks",
            Reason::Replicas => "replicas",
            Reason::Bytes => "bytes",
            Reason::Leaders => "leaders",
        }
    }
}

/// Brokers, racks and partitions are known by their places.
pub struct Planner<'a> {
    before: &'a [Placed],
    pub(super) loads: Vec<Load>,
    pub(super) drafts: Vec<Draft>,
    /// The open brokers of each rack.
    pub(super) racks: Vec<Vec<usize>>,
}

pub(super) struct Load {
    pub id: NodeId,
    pub rack: usize,
    pub standing: Standing,
    pub replicas: usize,
    pub bytes: u64,
    /// The partitions that it has or had.
    pub visitors: Vec<usize>,
}

pub(super) struct Draft {
    pub brokers: Vec<usize>,
    pub bytes: u64,
    pub reason: Option<Reason>,
    pub is_pinned: bool,
}

/// Sizes come from brokers. Up to this one, 16 TiB, a million of them have a sum.
const LARGEST: u64 = 1 << 44;

impl<'a> Planner<'a> {
    /// A broker that has replicas and is not among `hosts` is closed.
    pub fn new(hosts: &[Host], partitions: &'a [Placed]) -> Planner<'a> {
        let mut planner =
            Planner { before: partitions, loads: vec![], drafts: vec![], racks: vec![] };
        let (mut places, mut racks) = (BTreeMap::new(), BTreeMap::new());
        let mut enter = |planner: &mut Planner, id, rack, standing| {
            *places.entry(id).or_insert_with(|| {
                let (place, next_rack) = (planner.loads.len(), racks.len());
                let rack = *racks.entry(rack).or_insert(next_rack);
                planner.racks.resize(racks.len(), Vec::new());
                planner.racks[rack].extend((standing == Standing::Open).then_some(place));
                planner.loads.push(Load {
                    id,
                    rack,
                    standing,
                    replicas: 0,
                    bytes: 0,
                    visitors: vec![],
                });
                place
            })
        };
        for host in hosts {
            enter(&mut planner, host.id, host.rack.as_deref(), host.standing);
        }
        for (partition, placed) in partitions.iter().enumerate() {
            planner.drafts.push(Draft {
                brokers: vec![],
                bytes: placed.bytes.min(LARGEST),
                reason: None,
                is_pinned: false,
            });
            for &id in &placed.replicas {
                let broker = enter(&mut planner, id, None, Standing::Closed);
                planner.drafts[partition].brokers.push(broker);
                planner.count_in(partition, broker);
            }
        }
        planner
    }

    pub fn moves(&self) -> Vec<Move> {
        let changed = self.drafts.iter().enumerate().filter_map(|(partition, draft)| {
            let reason = draft.reason?;
            let replicas: Vec<_> = self.replicas(partition).collect();
            (replicas != self.before[partition].replicas).then_some(Move {
                partition,
                replicas,
                reason,
            })
        });
        changed.collect()
    }

    /// A balance leaves the replicas of this partition where they are.
    pub fn pin(&mut self, partition: usize) {
        self.drafts[partition].is_pinned = true;
    }

    /// As planned so far.
    pub fn replicas(&self, partition: usize) -> impl Iterator<Item = NodeId> {
        self.drafts[partition].brokers.iter().map(|&it| self.loads[it].id)
    }

    pub(super) fn open(&self) -> impl Iterator<Item = usize> + Clone + '_ {
        self.racks.iter().flatten().copied()
    }

    /// The replicas of the partition in the rack of this broker that stay, apart from `except`.
    pub(super) fn neighbours(
        &self,
        partition: usize,
        broker: usize,
        except: Option<usize>,
    ) -> usize {
        let others = self.drafts[partition].brokers.iter().filter(|&&it| Some(it) != except);
        let staying =
            others.map(|&it| &self.loads[it]).filter(|it| it.standing != Standing::Leaving);
        staying.filter(|it| it.rack == self.loads[broker].rack).count()
    }

    /// Adds a replica, removes one, or puts one in the place of the other.
    pub(super) fn shift(
        &mut self,
        partition: usize,
        from: Option<usize>,
        to: Option<usize>,
        reason: Reason,
    ) {
        let draft = &mut self.drafts[partition];
        draft.reason.get_or_insert(reason);
        let mut at = draft.brokers.len();
        if let Some(found) = draft.brokers.iter().position(|&it| Some(it) == from) {
            let load = &mut self.loads[draft.brokers.remove(found)];
            (load.replicas, load.bytes, at) = (load.replicas - 1, load.bytes - draft.bytes, found);
        }
        if let Some(to) = to {
            draft.brokers.insert(at, to);
            self.count_in(partition, to);
        }
    }

    fn count_in(&mut self, partition: usize, broker: usize) {
        let load = &mut self.loads[broker];
        load.replicas += 1;
        load.bytes += self.drafts[partition].bytes;
        load.visitors.push(partition);
    }
}

/// An order in which to choose among equals. The partitions of a topic are neighbours; the golden ratio scatters them, so
/// that all topics give some.
pub(super) fn scattered(partition: usize) -> u32 {
    (partition as u32).wrapping_mul(0x9E37_79B9)
}
