use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use super::*;
use crate::NodeId;

const MB: u64 = 1_000_000;

#[derive(Clone)]
struct Cluster {
    hosts: Vec<Host>,
    partitions: Vec<Placed>,
}

impl Cluster {
    /// Broker N is in the rack with the Nth letter.
    fn of(racks: &str, partitions: &[(&[i32], u64)]) -> Cluster {
        let host = |(id, rack): (i32, char)| Host {
            id: NodeId(id),
            rack: Some(rack.into()),
            standing: Standing::Open,
        };
        let placed = |&(ids, bytes): &(&[i32], u64)| Placed {
            replicas: ids.iter().copied().map(NodeId).collect(),
            bytes,
        };
        Cluster {
            hosts: (0..).zip(racks.chars()).map(host).collect(),
            partitions: partitions.iter().map(placed).collect(),
        }
    }

    /// Topics of very different sizes, which the first `old` brokers have got in turns.
    fn grown(random: &mut Rng, racks: &str, old: i32, partitions: usize) -> Cluster {
        let mut cluster = Cluster::of(racks, &[]);
        let least = random.i32(1..=4);
        while cluster.partitions.len() < partitions {
            let (size, start, factor) =
                (MB << random.u32(0..10), random.i32(0..old), random.i32(least..=4).min(3));
            for first in start..start + random.i32(1..30) {
                let replicas = (first..first + factor).map(|it| NodeId(it % old)).collect();
                cluster.partitions.push(Placed { replicas, bytes: random.u64(size..2 * size) });
            }
        }
        cluster
    }

    /// Returns the bytes that were copied.
    fn apply(&mut self, steps: impl FnOnce(&mut Planner)) -> u64 {
        let mut planner = Planner::new(&self.hosts, &self.partitions);
        steps(&mut planner);
        let copied = planner.moves().into_iter().map(|Move { partition, replicas, .. }| {
            assert_eq!(BTreeSet::from_iter(&replicas).len(), replicas.len());
            let placed = &mut self.partitions[partition];
            let before = std::mem::replace(&mut placed.replicas, replicas);
            placed.bytes * placed.replicas.iter().filter(|it| !before.contains(it)).count() as u64
        });
        copied.sum()
    }

    fn sizes_on(&self, host: &Host) -> Vec<u64> {
        self.partitions
            .iter()
            .filter(|it| it.replicas.contains(&host.id))
            .map(|it| it.bytes)
            .collect()
    }

    fn bytes(&self) -> Vec<u64> {
        self.hosts.iter().map(|host| self.sizes_on(host).iter().sum()).collect()
    }

    fn led_by(&self, host: &Host) -> usize {
        self.partitions.iter().filter(|it| it.replicas[0] == host.id).count()
    }

    fn largest_difference_in_a_rack(&self, count: impl Fn(&Host) -> usize) -> usize {
        let mut racks = BTreeMap::<_, BTreeSet<usize>>::new();
        self.hosts.iter().for_each(|it| _ = racks.entry(&it.rack).or_default().insert(count(it)));
        racks.values().filter_map(|it| Some(it.last()? - it.first()?)).max().unwrap_or(0)
    }

    fn racks_of(&self, ids: impl Iterator<Item = NodeId>) -> usize {
        ids.map(|id| &self.hosts[id.0 as usize].rack).collect::<BTreeSet<_>>().len()
    }

    fn replicas(&self) -> Vec<Vec<i32>> {
        self.partitions.iter().map(|it| it.replicas.iter().map(|id| id.0).collect()).collect()
    }
}

#[test]
fn a_plan_copies_little_more_than_what_the_brokers_below_the_mean_lack() {
    let mut worst: f64 = 0.0;
    for seed in 0..200 {
        let random = &mut Rng::with_seed(seed);
        let (racks, old, new) =
            (["aaa", "abc"][random.usize(..2)], random.usize(1..5), random.usize(1..4));
        let partitions = random.usize(300..1500);
        let mut cluster =
            Cluster::grown(random, &racks.repeat(old + new), 3 * old as i32, partitions);
        let before = cluster.bytes();
        let mean = before.iter().sum::<u64>() / before.len() as u64;
        let bound: u64 = before.iter().map(|&bytes| mean.saturating_sub(bytes)).sum();
        let ratio = cluster.apply(|it| it.balance()) as f64 / bound as f64;
        assert!(ratio <= 1.1, "seed {seed}: {ratio}");
        worst = worst.max(ratio);
        let largest = cluster.partitions.iter().map(|it| it.bytes).max().unwrap_or(0);
        let after = cluster.bytes();
        assert!(
            after.iter().all(|it| it.abs_diff(mean) <= largest.max(mean / 10 + 1)),
            "seed {seed}: {after:?}"
        );
    }
    println!("at most {worst:.3} times the bound");
}

#[test]
fn any_racks_become_even_and_stay_so() {
    for seed in 0..500 {
        let random = &mut Rng::with_seed(seed);
        let (brokers, last_rack) = (random.i32(3..12), random.char('a'..='d'));
        let racks: String = (0..brokers).map(|_| random.char('a'..=last_rack)).collect();
        let (old, partitions) = (random.i32(3..=brokers), random.usize(1..200));
        let before = Cluster::grown(random, &racks, old, partitions);
        let mut cluster = before.clone();
        cluster.apply(|it| it.balance());
        let all_racks = cluster.racks_of(cluster.hosts.iter().map(|it| it.id));
        for (before, after) in before.partitions.iter().zip(&cluster.partitions) {
            assert_eq!(after.replicas.len(), before.replicas.len(), "seed {seed}");
            assert_eq!(
                cluster.racks_of(after.replicas.iter().copied()),
                all_racks.min(after.replicas.len()),
                "seed {seed}"
            );
        }
        assert!(
            cluster.largest_difference_in_a_rack(|it| cluster.sizes_on(it).len()) <= 1,
            "seed {seed}"
        );
        // Otherwise no order of the replicas may be even: a broker leads each partition of which it has the only one.
        let has_one_factor = before.partitions.iter().all(|it| it.replicas.len() == 3);
        assert!(
            !has_one_factor || cluster.largest_difference_in_a_rack(|it| cluster.led_by(it)) <= 1,
            "seed {seed}"
        );
        let even = cluster.replicas();
        cluster.apply(|it| it.balance());
        assert!(cluster.replicas() == even, "seed {seed}");
    }
}

#[test]
fn large_replicas_are_exchanged_for_small_ones() {
    let mut cluster =
        Cluster::of("aa", &[(&[0], 50 * MB), (&[0], 50 * MB), (&[1], MB), (&[1], MB)]);
    assert_eq!(cluster.apply(|it| it.balance()), 51 * MB);
    assert_eq!(cluster.bytes(), [51 * MB; 2]);
}

#[test]
fn a_drain_moves_only_the_leaving_replicas_and_keeps_the_spread() {
    let mut cluster =
        Cluster::of("abcbaa", &[(&[0, 1, 2], 5), (&[1, 4], 7), (&[0, 1, 2, 3, 4], 1)]);
    (cluster.hosts[0].standing, cluster.hosts[5].standing) = (Standing::Leaving, Standing::Closed);
    assert_eq!(cluster.apply(|it| assert_eq!(it.evacuate(), [2])), 5);
    assert_eq!(cluster.replicas()[0], [4, 1, 2]);
}

#[test]
fn a_lower_factor_drops_replicas_that_lag_and_then_those_that_share_a_rack() {
    let resized = |factor, in_sync: &[i32]| {
        let mut cluster = Cluster::of("aabc", &[(&[0, 1, 2], 1)]);
        let in_sync: Vec<_> = in_sync.iter().copied().map(NodeId).collect();
        cluster.apply(|it| assert_eq!(it.resize(0, factor, &in_sync), factor <= 4));
        cluster.replicas().remove(0)
    };
    assert_eq!(resized(2, &[0, 1, 2]), [0, 2]);
    assert_eq!(resized(2, &[1, 2]), [1, 2]);
    assert_eq!(resized(5, &[0]), [0, 1, 2, 3]);
}

#[test]
fn leaderships_are_passed_on_through_other_brokers() {
    let mut cluster = Cluster::of("aaa", &[(&[0], 1), (&[0, 1], 1), (&[1, 2], 1)]);
    assert_eq!(cluster.apply(|it| it.even_leaders()), 0);
    assert_eq!(cluster.replicas(), [vec![0], vec![1, 0], vec![2, 1]]);
}

#[test]
fn a_closed_broker_passes_its_leaderships_to_replicas_that_may_lead() {
    let mut cluster = Cluster::of("aaa", &[(&[0, 1, 2], 1), (&[0], 1), (&[2, 0], 1)]);
    cluster.hosts[0].standing = Standing::Closed;
    cluster.apply(|it| it.demote(|_, id| id != NodeId(1)));
    assert_eq!(cluster.replicas(), [vec![2, 1, 0], vec![0], vec![2, 0]]);
}
