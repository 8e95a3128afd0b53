//! Chooses preferred leaders, by the order of replicas.

use std::collections::{BTreeMap, VecDeque};

use crate::NodeId;

use super::planner::{Planner, Reason, Standing, scattered};

/// For each broker: to whom it can pass which partitions. It may have passed some of them already.
type Offers = Vec<BTreeMap<usize, Vec<usize>>>;

impl Planner<'_> {
    /// A broker may share no partition with one that leads too few. Then the brokers in between each pass one on.
    pub fn even_leaders(&mut self) {
        let mut led = self.led();
        let mut offers: Offers = vec![BTreeMap::new(); self.loads.len()];
        let mut order: Vec<usize> = (0..self.drafts.len()).collect();
        order.sort_unstable_by_key(|&partition| scattered(partition));
        order.into_iter().for_each(|partition| self.offer(partition, &mut offers));
        let mut givers: Vec<usize> = self.open().collect();
        while let Some(&giver) = givers.iter().max_by_key(|&&it| led[it]) {
            let path = self.path_from(giver, &led, &mut offers);
            let Some(&(_, taker)) = path.first() else {
                givers.retain(|&it| it != giver);
                continue;
            };
            led[giver] -= 1;
            led[taker] += 1;
            for (partition, broker) in path {
                self.prefer(partition, broker);
                self.offer(partition, &mut offers);
            }
        }
    }

    /// Gives the partitions whose preferred leader is not open to an open replica for which `may_lead` holds.
    pub fn demote(&mut self, may_lead: impl Fn(usize, NodeId) -> bool) {
        let mut led = self.led();
        for partition in 0..self.drafts.len() {
            let is_open = |it: &usize| self.loads[*it].standing == Standing::Open;
            let brokers = &self.drafts[partition].brokers;
            let able = brokers
                .iter()
                .copied()
                .filter(|it| is_open(it) && may_lead(partition, self.loads[*it].id));
            if let Some(next) = able.min_by_key(|&it| led[it]).filter(|_| !is_open(&brokers[0])) {
                led[next] += 1;
                self.prefer(partition, next);
            }
        }
    }

    fn led(&self) -> Vec<usize> {
        let mut led = vec![0; self.loads.len()];
        self.drafts.iter().filter_map(|it| it.brokers.first()).for_each(|&it| led[it] += 1);
        led
    }

    /// The previous leader comes last.
    fn prefer(&mut self, partition: usize, broker: usize) {
        let draft = &mut self.drafts[partition];
        draft.reason.get_or_insert(Reason::Leaders);
        draft.brokers.rotate_left(1);
        draft.brokers.sort_by_key(|&it| it != broker);
    }

    fn offer(&self, partition: usize, offers: &mut Offers) {
        let Some((&leader, followers)) = self.drafts[partition].brokers.split_first() else {
            return;
        };
        for &follower in followers.iter().filter(|&&it| self.loads[it].standing == Standing::Open) {
            offers[leader].entry(follower).or_default().push(partition);
        }
    }

    /// Partitions and their next leaders, backwards from the broker that leads fewest. Empty if that gains nothing.
    fn path_from(&self, giver: usize, led: &[usize], offers: &mut Offers) -> Vec<(usize, usize)> {
        let fewest = self.open().map(|it| led[it]).min();
        let mut reached_by = vec![None; led.len()];
        let (mut queue, mut taker) = (VecDeque::from([giver]), giver);
        while let Some(from) = queue.pop_front().filter(|_| Some(led[taker]) != fewest) {
            for (&to, partitions) in &mut offers[from] {
                while partitions.pop_if(|it| self.drafts[*it].brokers[0] != from).is_some() {}
                if let Some(&partition) =
                    partitions.last().filter(|_| to != giver && reached_by[to].is_none())
                {
                    reached_by[to] = Some((partition, from));
                    queue.push_back(to);
                    taker = std::cmp::min_by_key(taker, to, |&it| led[it]);
                }
            }
        }
        let (mut path, gains) = (Vec::new(), led[taker] + 1 < led[giver]);
        while let Some((partition, from)) = reached_by[taker].filter(|_| gains) {
            path.push((partition, taker));
            taker = from;
        }
        path
    }
}
