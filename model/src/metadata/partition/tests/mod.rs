//! Scenarios of one partition: each test applies events to it, step by step.

mod alter;
mod reassign;

use std::collections::BTreeMap;

use crate::inline::Nodes;
use crate::metadata::Partition;
use crate::{BrokerEpoch, Bug, EpochEnd, NodeId, Offset, Rules, Shipped, TopicPartition};

use super::{Brokers, Cause, Election, LogEnd, Policy, change};

const SAFE: Policy = Policy { min_isr: 2, unclean: false };

/// Registered brokers, and whether they are active.
#[derive(Default)]
struct BrokerStates(BTreeMap<NodeId, bool>);

impl Brokers for BrokerStates {
    fn is_active(&self, broker: NodeId) -> bool {
        self.0.get(&broker).copied().unwrap_or(false)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.0.contains_key(&broker).then_some(BrokerEpoch(i64::from(broker.0)))
    }

    /// Broker 3 has the longest log.
    fn log_end(&self, _: TopicPartition, broker: NodeId) -> LogEnd {
        LogEnd::Known(EpochEnd { epoch: 0, end: Offset(i64::from(broker.0 == 3)) })
    }
}

/// One partition and its brokers. The rules can contain a bug.
struct Scenario<R = Shipped> {
    partition: Partition,
    brokers: BrokerStates,
    policy: Policy,
    rules: R,
}

/// The rules with at most one bug.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Injected(Option<Bug>);

impl Rules for Injected {
    fn injects(self, bug: Bug) -> bool {
        self.0 == Some(bug)
    }
}

fn nodes(ids: &[i32]) -> Nodes {
    ids.iter().map(|&id| NodeId(id)).collect()
}

fn scenario(replicas: &[i32]) -> Scenario {
    scenario_with(Shipped, replicas)
}

fn scenario_with<R: Rules>(rules: R, replicas: &[i32]) -> Scenario<R> {
    let partition = Partition {
        replicas: nodes(replicas),
        isr: nodes(replicas),
        leader: Some(NodeId(replicas[0])),
        ..Default::default()
    };
    let brokers = BrokerStates((1..=5).map(|id| (NodeId(id), true)).collect());
    Scenario { partition, brokers, policy: SAFE, rules }
}

impl<R: Rules> Scenario<R> {
    fn apply(&mut self, cause: Cause) -> &mut Self {
        let id = TopicPartition::default();
        let change = change(id, &self.partition, cause, self.policy, &self.brokers, self.rules);
        if let Some(change) = change {
            self.partition.apply(&change).expect("there are epochs left");
        }
        self
    }

    fn fence(&mut self, id: i32) -> &mut Self {
        self.apply(Cause::Left(NodeId(id)));
        self.brokers.0.insert(NodeId(id), false);
        self
    }

    /// Back as the same process, or after an orderly stop: nothing was lost.
    fn unfence(&mut self, id: i32) -> &mut Self {
        self.brokers.0.insert(NodeId(id), true);
        self.apply(Cause::Elect(Election::Online))
    }

    fn unclean_restart(&mut self, id: i32) -> &mut Self {
        self.brokers.0.insert(NodeId(id), false);
        self.apply(Cause::LostTail(NodeId(id))).unfence(id)
    }

    fn isr(&mut self, isr: &[i32]) -> &mut Self {
        let recovering = false;
        self.apply(Cause::Altered { isr: nodes(isr), recovering })
    }

    fn reassign(&mut self, target: &[i32]) -> &mut Self {
        let cause = super::reassign(&self.partition, Some(nodes(target)), self.policy, self.rules);
        self.apply(cause.expect("the reassignment is allowed"))
    }

    fn is(&self, leader: Option<i32>, isr: &[i32], elr: &[i32], last: &[i32]) -> &Self {
        let Partition { leader: now, isr: isr_now, elr: elr_now, last_known_elr, .. } =
            self.partition;
        let found = (now.map(|leader| leader.0), isr_now, elr_now, last_known_elr);
        assert_eq!(found, (leader, nodes(isr), nodes(elr), nodes(last)));
        self
    }
}

#[test]
fn a_follower_that_is_fenced_leaves_the_isr_without_an_election() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.fence(3).is(Some(1), &[1, 2], &[], &[]);
    assert_eq!(scenario.partition.leader_epoch.0, 0, "shrinking alone bumps no leader epoch");
    assert_eq!(scenario.partition.partition_epoch.0, 1);
}

#[test]
fn a_fenced_leader_is_followed_by_the_first_member_in_replica_order() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.fence(1).is(Some(2), &[2, 3], &[], &[]);
    assert_eq!(scenario.partition.leader_epoch.0, 1);
    scenario.unfence(1).is(Some(2), &[2, 3], &[], &[]);
}

#[test]
fn events_without_effect_write_no_record() {
    let scenario = scenario(&[1, 2, 3]);
    let id = TopicPartition::default();
    for cause in [Cause::Left(NodeId(5)), Cause::Elect(Election::Preferred)] {
        assert_eq!(change(id, &scenario.partition, cause, SAFE, &scenario.brokers, Shipped), None);
    }
}

#[test]
fn below_min_isr_leaving_members_join_the_elr_and_can_be_elected_later() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.fence(3).fence(2).is(Some(1), &[1], &[2], &[]);
    scenario.fence(1).is(None, &[], &[2, 1], &[1]);
    scenario.unfence(3).is(None, &[], &[2, 1], &[1]);
    scenario.unfence(2).is(Some(2), &[2], &[1], &[]);
    scenario.isr(&[2, 3]).is(Some(2), &[2, 3], &[], &[]);
}

#[test]
fn an_unclean_restart_leaves_isr_and_elr() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.fence(3).fence(2).unclean_restart(2).is(Some(1), &[1], &[], &[]);
    scenario.unclean_restart(1).is(Some(1), &[1], &[], &[]);
    assert!(scenario.partition.recovering, "the first of two equal logs is elected as unclean");
}

#[test]
fn with_this_bug_an_unclean_replica_stays_eligible() {
    let mut scenario = scenario_with(Injected(Some(Bug::UncleanKeepsElr)), &[1, 2, 3]);
    scenario.fence(3).fence(2).unclean_restart(2).is(Some(1), &[1], &[2], &[]);
}

#[test]
fn after_all_brokers_were_killed_the_longest_log_is_elected_in_any_order_of_restart() {
    for order in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let mut scenario = scenario(&[1, 2, 3]);
        scenario.fence(1).fence(2).fence(3).is(None, &[], &[2, 3], &[3]);
        for id in order {
            scenario.unclean_restart(id);
        }
        scenario.is(Some(3), &[3], &[], &[]);
        assert!(scenario.partition.recovering);
    }
}

#[test]
fn without_eligible_replicas_an_election_waits_for_the_last_known_leader() {
    for missing in [1, 2, 3] {
        for order in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
            let mut scenario = scenario(&[1, 2, 3]);
            scenario.fence(1).fence(2).fence(3);
            for id in order.into_iter().filter(|&id| id != missing) {
                scenario.unclean_restart(id);
            }
            match missing {
                1 => scenario.is(Some(3), &[3], &[], &[]),
                // 2 was fenced while eligible: its log may be whole, so the others wait for it.
                2 => scenario.is(None, &[], &[2], &[3]),
                _ => scenario.is(None, &[], &[3], &[3]),
            };
            scenario.unclean_restart(missing).is(Some(3), &[3], &[], &[]);
        }
    }
}

#[test]
fn with_this_bug_a_dead_last_leader_is_elected() {
    let run = |rules| {
        let mut scenario = scenario_with(Injected(rules), &[1, 2]);
        scenario.fence(2).fence(1);
        scenario.apply(Cause::LostTail(NodeId(1))).apply(Cause::LostTail(NodeId(2)));
        scenario.partition.leader
    };
    assert_eq!(run(None), None);
    assert_eq!(run(Some(Bug::ElectDeadLastLeader)), Some(NodeId(1)));
}

#[test]
fn a_wiped_last_leader_is_not_elected() {
    let mut scenario = scenario(&[1]);
    scenario.fence(1).is(None, &[], &[1], &[1]);
    scenario.apply(Cause::LostLog(NodeId(1))).unfence(1).is(None, &[], &[], &[]);
}

#[test]
fn an_unclean_election_needs_the_topics_or_an_operators_permission() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.fence(3).fence(2).fence(1).unfence(3).is(None, &[], &[2, 1], &[1]);
    scenario.apply(Cause::Elect(Election::Unclean)).is(Some(3), &[3], &[], &[]);
    assert!(scenario.partition.recovering);

    let mut allowed = scenario_with(Shipped, &[1, 2, 3]);
    allowed.policy.unclean = true;
    allowed.fence(3).fence(2).fence(1).unfence(3).is(Some(3), &[3], &[], &[]);
}

#[test]
fn a_preferred_election_moves_the_leader_to_the_first_replica_in_sync() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.fence(1).unfence(1).apply(Cause::Elect(Election::Preferred));
    scenario.is(Some(2), &[2, 3], &[], &[]);
    scenario.isr(&[2, 3, 1]).apply(Cause::Elect(Election::Preferred));
    scenario.is(Some(1), &[2, 3, 1], &[], &[]);
}

#[test]
fn with_this_bug_any_replica_is_elected() {
    let mut scenario = scenario_with(Injected(Some(Bug::ElectAnyReplica)), &[1, 2, 3]);
    scenario.isr(&[1]).fence(1).is(Some(2), &[2], &[3, 1], &[]);
}

#[test]
fn removing_a_replica_raises_the_leader_epoch() {
    let mut scenario = scenario(&[1, 2, 3]);
    scenario.reassign(&[1, 2]).is(Some(1), &[1, 2], &[], &[]);
    assert_eq!(scenario.partition.leader_epoch.0, 1, "broker 3's fetches are fenced by it");
}

#[test]
fn one_min_isr_counts_the_replicas_of_this_partition() {
    let run = |rules| {
        let mut scenario = scenario_with(Injected(rules), &[1, 2]);
        scenario.policy.min_isr = 3;
        scenario.isr(&[1, 2]).fence(2).unfence(2).isr(&[1, 2]);
        scenario.fence(1).partition.elr
    };
    assert_eq!(run(None), nodes(&[1]));
    let mut large = scenario_with(Injected(Some(Bug::TwoMinIsrs)), &[1, 2]);
    large.policy.min_isr = 3;
    large.reassign(&[1]).is(Some(1), &[1], &[], &[]);
    large.reassign(&[1, 2]).isr(&[1, 2]).fence(2).is(Some(1), &[1], &[2], &[]);
    large.unfence(2).reassign(&[1, 2]).is(Some(1), &[1], &[2], &[]);
}
