//! The moves that must be made: off leaving brokers, to another replication factor, and apart into racks.

use std::cmp::Reverse;

use crate::NodeId;

use super::planner::{Planner, Reason, Standing};

impl Planner<'_> {
    /// Returns the partitions for which there are too few open brokers.
    pub fn evacuate(&mut self) -> Vec<usize> {
        let leaving =
            self.loads.iter().enumerate().filter(|(_, it)| it.standing == Standing::Leaving);
        let mut replicas: Vec<_> = leaving
            .flat_map(|(from, it)| it.visitors.iter().map(move |&partition| (partition, from)))
            .collect();
        // Brokers take them in turns, so that this order evens out the bytes, too.
        replicas.sort_by_key(|&(partition, _)| (Reverse(self.drafts[partition].bytes), partition));
        let mut stuck = Vec::new();
        for (partition, from) in replicas {
            match self.best_place(partition, None) {
                None => stuck.push(partition),
                to => self.shift(partition, Some(from), to, Reason::Drain),
            }
        }
        stuck.dedup();
        stuck
    }

    /// Moves one replica to the best of `takers`. False if none is free, or if an open broker's replica would go to a rack
    /// that has more of them.
    pub fn replace(&mut self, partition: usize, giver: NodeId, takers: &[NodeId]) -> bool {
        let from =
            self.drafts[partition].brokers.iter().copied().find(|&it| self.loads[it].id == giver);
        let to = self.best_among(
            self.open().filter(|&it| takers.contains(&self.loads[it].id)),
            partition,
            from,
        );
        let neighbours = |broker| self.neighbours(partition, broker, from);
        let is_good = from.zip(to).is_some_and(|(from, to)| {
            self.loads[from].standing != Standing::Open || neighbours(to) <= neighbours(from)
        });
        if is_good {
            self.shift(partition, from, to, Reason::Drain);
        }
        is_good
    }

    /// False if there are too few open brokers. Replicas outside `in_sync` go first, the preferred leader goes last.
    pub fn resize(&mut self, partition: usize, factor: usize, in_sync: &[NodeId]) -> bool {
        while self.drafts[partition].brokers.len() > factor {
            let brokers = &self.drafts[partition].brokers;
            let from = brokers.iter().copied().max_by_key(|&it| {
                let load = &self.loads[it];
                let neighbours = self.neighbours(partition, it, None);
                (
                    !in_sync.contains(&load.id),
                    it != brokers[0],
                    neighbours,
                    load.replicas,
                    load.bytes,
                )
            });
            self.shift(partition, from, None, Reason::Factor);
        }
        while self.drafts[partition].brokers.len() < factor {
            match self.best_place(partition, None) {
                None => return false,
                to => self.shift(partition, None, to, Reason::Factor),
            }
        }
        true
    }

    pub(crate) fn spread_over_racks(&mut self) {
        if self.racks.len() < 2 {
            return;
        }
        for partition in 0..self.drafts.len() {
            while !self.drafts[partition].is_pinned
                && let Some((from, to)) = self.better_spread(partition)
            {
                self.shift(partition, Some(from), Some(to), Reason::Racks);
            }
        }
    }

    fn better_spread(&self, partition: usize) -> Option<(usize, usize)> {
        let brokers = self.drafts[partition].brokers.iter().copied();
        let open = brokers.filter(|&it| self.loads[it].standing == Standing::Open);
        let crowded =
            open.map(|it| (self.neighbours(partition, it, Some(it)), self.loads[it].replicas, it));
        let (neighbours, _, from) = crowded.max().filter(|&(neighbours, ..)| neighbours > 0)?;
        let to = self.best_place(partition, Some(from))?;
        (self.neighbours(partition, to, Some(from)) < neighbours).then_some((from, to))
    }

    fn best_place(&self, partition: usize, replaced: Option<usize>) -> Option<usize> {
        self.best_among(self.open(), partition, replaced)
    }

    fn best_among(
        &self,
        brokers: impl Iterator<Item = usize>,
        partition: usize,
        replaced: Option<usize>,
    ) -> Option<usize> {
        let free = brokers.filter(|it| !self.drafts[partition].brokers.contains(it));
        free.min_by_key(|&it| {
            (
                self.neighbours(partition, it, replaced),
                self.loads[it].replicas,
                self.loads[it].bytes,
            )
        })
    }
}
