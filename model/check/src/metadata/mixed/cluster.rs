//! A cluster with a partition in each condition, under each policy.

use kraft_model::NodeId;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{ElectionType, Partition, Request, ResourceKind};

use super::configs::set;
use super::partitions::{all_ids, proposal, proposals, reports};
use super::topics::configured;
use super::{LOOSE, PLAIN, STRICT, brokers, configs, forms, partitions, topics};
use crate::frame::Witness;
use crate::metadata::of_brokers::{alive, beat, epoch, join, process, running, silent};
use crate::metadata::of_operators::{alter, create, nodes, on};
use crate::metadata::of_partitions::{elect, ends, reassign, restart};
use crate::metadata::{Action, MetadataModel, State};

/// Only broker 2 has reported its logs.
pub(in crate::metadata) fn newest() -> State {
    let mut state = troubled(running());
    state.apply(Action::Ask(Request::ReportLogs(reports(&state, 2, ends(0, 5)))));
    state
}

/// Adds broker 4, which fails, and three topics with these partitions:
///
/// | partition | replicas | condition |
/// |---|---|---|
/// | 0 | from 1 and 2 to 3 and 2 | the new replica is in sync, and the one that stays is not |
/// | 1 | 1, 2, 3 | both followers are in the ELR |
/// | 2 | 1, 2, 4 | broker 2 leads, although broker 1 is in sync |
/// | 3 | 4, 3 | it has no leader, or one that recovers from an unclean election |
/// | 4 | from 4 and 3 to 2 and 3 | neither of those is in sync |
fn troubled(mut state: State) -> State {
    join(&mut state, process(4, 1));
    let topic = |name| on(name, &[&[1, 2], &[1, 2], &[2, 1], &[4, 3], &[4, 3]]);
    let strict = [(MIN_INSYNC_REPLICAS, "3"), (UNCLEAN_LEADER_ELECTION, "false")];
    let topics = vec![
        topic(PLAIN),
        configured(topic(STRICT), &strict),
        configured(topic(LOOSE), &[(UNCLEAN_LEADER_ELECTION, "true")]),
    ];
    let healthy = all_ids(&state);
    state = state.after([silent(3), Action::Ask(create(topics, false))]);
    state.apply(alive(&state, 3));
    for id in all_ids(&state).into_iter().filter(|id| !healthy.contains(id)) {
        let (target, isrs): (&[i32], &[&[i32]]) = match id.partition {
            // New partitions get as many replicas as the first one will have, so that number changes in one topic.
            0 if state.ghost.told.topic_id(STRICT) == Some(id.topic) => (&[3, 2, 4], &[&[1, 3]]),
            0 => (&[3, 2], &[&[1, 3]]),
            1 => (&[1, 2, 3], &[&[1, 2, 3], &[1]]),
            2 => (&[1, 2, 4], &[&[2, 1, 4]]),
            3 => continue,
            _ => (&[2, 3], &[]),
        };
        state.apply(reassign(&[id], Some(target)));
        for isr in isrs {
            let asked = proposal(&state, id, |_| nodes(isr).into_iter().collect());
            let leader = isr[0];
            state.apply(Action::Ask(proposals(leader, epoch(&state, leader), vec![asked])));
        }
    }
    state.apply(silent(4));
    state
}

/// Brokers stop, return and go, logs are reported, and the cluster's policy changes.
pub(in crate::metadata) fn events(state: &State) -> Vec<Action> {
    let for_all = |key, value| Action::Ask(alter(set(ResourceKind::Broker, "", key, value)));
    vec![
        beat(state, 1, epoch(state, 1), false, true),
        beat(state, 2, epoch(state, 2), false, true),
        alive(state, 4),
        restart(1, 2),
        restart(4, 2),
        Action::Ask(Request::UnregisterBroker { broker: NodeId(3) }),
        Action::Ask(Request::ReportLogs(reports(state, 3, ends(0, 7)))),
        elect(ElectionType::Unclean, None),
        for_all(MIN_INSYNC_REPLICAS, "1"),
        for_all(MIN_INSYNC_REPLICAS, "3"),
        for_all(UNCLEAN_LEADER_ELECTION, "true"),
    ]
}

pub(in crate::metadata) fn probes(state: &State) -> Vec<Action> {
    let requests = [
        configs::policies(),
        partitions::requests(state),
        brokers::requests(state),
        topics::requests(state),
    ];
    let mut probes = forms::probes(state, requests.concat());
    probes.extend(state.timers.iter().copied().map(Action::Expire));
    probes.extend((1..=4).map(brokers::death));
    probes.push(Action::Failover);
    probes
}

pub(in crate::metadata) const WITNESSES: &[Witness<MetadataModel>] = &[
    ("a partition has an ELR during a reassignment", |_, state| {
        has(state, |partition| partition.is_reassigning() && !partition.elr.is_empty())
    }),
    ("a partition has no leader during a reassignment", |_, state| {
        has(state, |partition| partition.is_reassigning() && partition.leader.is_none())
    }),
    ("a leader recovers", |_, state| has(state, |partition| partition.recovering)),
];

fn has(state: &State, condition: fn(&Partition) -> bool) -> bool {
    state.ghost.told.partitions().any(|(_, partition)| condition(partition))
}
