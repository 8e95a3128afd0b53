//! Elections without an eligible replica, reassignments, and wrong requests about a partition.

use kraft_model::inline::Nodes;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{
    AlterPartition, ElectLeaders, ElectionType, Finding, IsrProposal, LogReport, Partition,
    ReassignPartition, ReportLogs, Request,
};
use kraft_model::{
    BrokerEpoch, EpochEnd, LeaderEpoch, NodeId, Offset, PartitionEpoch, TopicId, TopicPartition,
};

use super::of_brokers::{alive, defaults, epoch, process, running, silent, with_brokers};
use super::of_operators::{nodes, set_for_topic};
use super::{Action, State};

/// The partition with which every model begins, with its ISR in the controller's order.
pub(super) fn first(state: &State) -> (TopicPartition, Partition) {
    let topic = state.machine.latest().topic_named("a.b").expect("the first topic exists");
    (TopicPartition { topic: topic.id, partition: 0 }, topic.partitions[&0])
}

fn proposal(state: &State, members: &[i32]) -> IsrProposal {
    let (id, Partition { isr, leader_epoch, partition_epoch, .. }) = first(state);
    let asked: Nodes = nodes(members).into_iter().collect();
    // The same members keep their order, which the ghost does not know.
    let isr = if asked.len() == isr.len() && isr.is_subset(&asked) { isr } else { asked };
    let isr_epochs = isr.iter().map(|member| epoch(state, member.0)).collect();
    IsrProposal { id, leader_epoch, partition_epoch, isr, isr_epochs, recovering: false }
}

/// The leader, or the broker that would like to be it.
fn leader(state: &State) -> i32 {
    first(state).1.leader.map_or(1, |it| it.0)
}

fn send(state: &State, sender: i32, partitions: Vec<IsrProposal>) -> Action {
    let (broker, epoch) = (NodeId(sender), epoch(state, sender));
    Action::Ask(Request::AlterPartition(AlterPartition { broker, epoch, partitions }))
}

pub(super) fn propose(state: &State, members: &[i32]) -> Action {
    send(state, leader(state), vec![proposal(state, members)])
}

pub(super) fn reassign(ids: &[TopicPartition], target: Option<&[i32]>) -> Action {
    let replicas = target.map(|it| nodes(it).into_iter().collect());
    let partitions = ids.iter().map(|&id| ReassignPartition { id, replicas }).collect();
    Action::Ask(Request::ReassignPartitions { partitions })
}

pub(super) fn elect(kind: ElectionType, partitions: Option<Vec<TopicPartition>>) -> Action {
    Action::Ask(Request::ElectLeaders(ElectLeaders { kind, partitions }))
}

fn tell(state: &State, sender: i32, reports: Vec<LogReport>) -> Action {
    let (broker, epoch) = (NodeId(sender), epoch(state, sender));
    Action::Ask(Request::ReportLogs(ReportLogs { broker, epoch, reports }))
}

fn report(state: &State, sender: i32, finding: Finding) -> Action {
    let (id, Partition { leader_epoch, .. }) = first(state);
    tell(state, sender, vec![LogReport { id, leader_epoch, finding }])
}

pub(super) fn ends(epoch: i32, end: i64) -> Finding {
    Finding::Ends(EpochEnd { epoch, end: Offset(end) })
}

pub(super) fn restart(id: i32, run: u128) -> Action {
    Action::Ask(Request::RegisterBroker(process(id, run)))
}

/// Each is sent twice in its request.
pub(super) fn leaders(state: &State) -> Vec<Action> {
    let (id, Partition { leader_epoch, .. }) = first(state);
    let isrs = [&[1][..], &[1, 2], &[1, 2, 3], &[1, 1], &[2]];
    let mut actions = Vec::from(isrs.map(|it| send(state, 1, vec![proposal(state, it); 2])));
    actions
        .extend([None, Some(&[3, 2][..]), Some(&[2]), Some(&[9])].map(|it| reassign(&[id; 2], it)));
    for kind in [ElectionType::Preferred, ElectionType::Unclean] {
        actions.extend([None, Some(vec![id; 2])].map(|it| elect(kind, it)));
    }
    let lacks = Finding::Lacks { holder: NodeId(2), epoch: epoch(state, 2) };
    for finding in [lacks, ends(0, 0), Finding::Damaged, Finding::Full, Finding::Offline] {
        actions.push(tell(state, 1, vec![LogReport { id, leader_epoch, finding }; 2]));
    }
    actions.push(alive(state, 1));
    actions
}

/// Requests with one wrong or unusual field each.
pub(super) fn mistakes(state: &State) -> Vec<Action> {
    let ((id, it), leader) = (first(state), leader(state));
    let (right, all) = (proposal(state, &[leader]), proposal(state, &[1, 2]));
    let unknown =
        [TopicPartition { topic: TopicId(1), ..id }, TopicPartition { partition: 1, ..id }];
    let mut proposals = vec![
        IsrProposal { isr_epochs: all.isr_epochs, ..right },
        IsrProposal { recovering: true, ..right },
        IsrProposal { recovering: true, ..all },
        IsrProposal { id: unknown[0], ..right },
        IsrProposal { id: unknown[1], ..right },
    ];
    for seen in [BrokerEpoch::NONE, epoch(state, leader)] {
        proposals.push(IsrProposal { isr_epochs: [seen; 2].into_iter().collect(), ..all });
    }
    let gone = LogReport { id, leader_epoch: it.leader_epoch, finding: Finding::Offline };
    let mut reports = Vec::from(unknown.map(|id| LogReport { id, ..gone }));
    for by in [-1, 1] {
        let leader_epoch = LeaderEpoch(it.leader_epoch.0 + by);
        let partition_epoch = PartitionEpoch(it.partition_epoch.0 + by);
        proposals.push(IsrProposal { leader_epoch, ..right });
        proposals.push(IsrProposal { partition_epoch, ..right });
        reports.push(LogReport { leader_epoch, ..gone });
    }
    let mut actions: Vec<_> =
        proposals.into_iter().map(|it| send(state, leader, vec![it])).collect();
    actions.push(tell(state, leader, reports));
    for (sender, holder, of) in [(leader, 3, 3), (leader, 2, 1), (3, 2, 2), (2, 1, 1)] {
        let finding = Finding::Lacks { holder: NodeId(holder), epoch: epoch(state, of) };
        actions.push(report(state, sender, finding));
    }
    actions
        .extend([Finding::Damaged, Finding::Full, Finding::Offline].map(|it| report(state, 2, it)));
    actions.push(reassign(&unknown, Some(&[1])));
    actions.push(elect(ElectionType::Unclean, Some(unknown.into())));
    actions
}

/// All three replicas have failed, and none is eligible. The last leader, broker 1, has registered again, and the others
/// are active.
pub(super) fn leaderless() -> State {
    let state = with_brokers(State::fresh(defaults()), &[1, 2, 3]);
    let state = state.after([silent(3), silent(2), silent(1), restart(2, 2), restart(1, 2)]);
    let returns = [alive(&state, 2), alive(&state, 3)];
    state.after(returns)
}

/// D2: the replicas report their logs. The latest epoch is not that of the highest offset.
pub(super) fn reports(state: &State) -> Vec<Action> {
    let findings = [(1, ends(1, 5)), (2, ends(1, 7)), (3, ends(2, 6)), (3, Finding::Offline)];
    let mut actions = Vec::from(findings.map(|(sender, it)| report(state, sender, it)));
    actions.extend([alive(state, 1), set_for_topic(UNCLEAN_LEADER_ELECTION, "true")]);
    actions
}

/// An operator asks for elections, or the last log is reported: equal to another one, shorter, or without records.
pub(super) fn elections(state: &State) -> Vec<Action> {
    let mut actions =
        Vec::from([ElectionType::Preferred, ElectionType::Unclean].map(|it| elect(it, None)));
    actions
        .extend([ends(1, 7), ends(0, 9), ends(-1, 6), ends(-1, 8)].map(|it| report(state, 3, it)));
    // The report of the last process does not count for the next one.
    let returned = state.clone().after([restart(2, 3)]);
    let unclean = elect(ElectionType::Unclean, None);
    actions.push(Action::Probe(vec![restart(2, 3), alive(&returned, 2), unclean]));
    actions
}

/// The partition moves from brokers 1 and 2 to 3 and 2, and only the leader is in sync.
pub(super) fn moving() -> State {
    let state = running();
    let begin = reassign(&[first(&state).0], Some(&[3, 2]));
    let state = state.after([begin]);
    let shrink = propose(&state, &[1]);
    state.after([shrink])
}

/// P7: the ISR grows and shrinks, and the policy and the target change.
pub(super) fn moves(state: &State) -> Vec<Action> {
    let (id, partition) = first(state);
    let toggled = |broker: i32| {
        let is_member = |it: &i32| partition.isr.contains(&NodeId(*it)) != (*it == broker);
        propose(state, &(1..=3).filter(is_member).collect::<Vec<_>>())
    };
    let mut actions = Vec::from([1, 2, 3].map(toggled));
    actions.push(set_for_topic(UNCLEAN_LEADER_ELECTION, "true"));
    actions.extend(["1", "3"].map(|it| set_for_topic(MIN_INSYNC_REPLICAS, it)));
    actions.push(reassign(&[id], None));
    actions
}

/// The reassignment is cancelled, or gets another target.
pub(super) fn retargets(state: &State) -> Vec<Action> {
    let targets = [None, Some(&[2][..]), Some(&[3]), Some(&[2, 1]), Some(&[3, 1])];
    targets.map(|it| reassign(&[first(state).0], it)).into()
}
