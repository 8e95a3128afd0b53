//! Requests about all partitions at once, so that each request meets each condition.

use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    AlterPartition, ElectLeaders, ElectionType, Finding, IsrProposal, LogReport, Partition,
    ReassignPartition, ReportLogs, Request,
};
use kraft_model::{BrokerEpoch, NodeId, TopicPartition};

use crate::metadata::State;
use crate::metadata::of_brokers::epoch;
use crate::metadata::of_operators::nodes;
use crate::metadata::of_partitions::ends;

pub(super) fn all_ids(state: &State) -> Vec<TopicPartition> {
    state.ghost.told.partitions_where(|_| true)
}

pub(super) fn requests(state: &State) -> Vec<Request> {
    let mut requests = of_operators(state);
    for broker in 1..=4 {
        requests.extend(isr_changes(state, broker));
        requests.extend(findings(state, broker).into_iter().map(Request::ReportLogs));
    }
    requests
}

fn of_operators(state: &State) -> Vec<Request> {
    let ids = all_ids(state);
    let unknown = TopicPartition { partition: 9, ..ids[0] };
    let untidy = [&[unknown], &ids[1..], &ids[..]].concat();
    let mut requests = Vec::new();
    for kind in [ElectionType::Preferred, ElectionType::Unclean] {
        let named = [&[], &ids[..4], &ids[..], &untidy[..]].map(|ids| Some(ids.to_vec()));
        for partitions in named.into_iter().chain([None]) {
            requests.push(Request::ElectLeaders(ElectLeaders { kind, partitions }));
        }
    }
    let to = |ids: &[TopicPartition], replicas| -> Vec<ReassignPartition> {
        ids.iter().map(|&id| ReassignPartition { id, replicas }).collect()
    };
    let mut lists = vec![to(&ids, None), to(&untidy, None)];
    let right: [&[i32]; 9] =
        [&[1], &[2], &[3], &[4], &[2, 1], &[3, 1], &[2, 3], &[3, 2, 1], &[4, 3, 2, 1]];
    for target in right.into_iter().chain([&[][..], &[1, 1], &[1, 9]]) {
        let target = Some(nodes(target).into_iter().collect());
        lists.push(to(&ids, target));
        lists.push([to(&untidy, target), to(&ids, None)].concat());
    }
    // Each partition has another target than its neighbours.
    let targets = right.map(|target| Some(nodes(target).into_iter().collect()));
    let targets = targets.into_iter().chain([None, Some(Nodes::default())]).cycle();
    let mixed = ids.iter().rev().zip(targets);
    lists.push(mixed.map(|(&id, replicas)| ReassignPartition { id, replicas }).collect());
    requests.extend(lists.into_iter().map(|partitions| Request::ReassignPartitions { partitions }));
    requests
}

/// A proposal with the present epochs.
pub(super) fn proposal(
    state: &State,
    id: TopicPartition,
    members: impl Fn(&Partition) -> Nodes,
) -> IsrProposal {
    let partition = state.machine.latest().partition(id).expect("the partition exists");
    let Partition { leader_epoch, partition_epoch, .. } = *partition;
    let isr = members(partition);
    let isr_epochs = isr.iter().map(|member| epoch(state, member.0)).collect();
    IsrProposal { id, leader_epoch, partition_epoch, isr, isr_epochs, recovering: false }
}

pub(super) fn proposals(sender: i32, epoch: BrokerEpoch, partitions: Vec<IsrProposal>) -> Request {
    Request::AlterPartition(AlterPartition { broker: NodeId(sender), epoch, partitions })
}

/// The ISR stays, or one broker joins it or leaves it. A leader also sends each proposal with one unusual field.
fn isr_changes(state: &State, sender: i32) -> Vec<Request> {
    let oddities: [fn(&mut IsrProposal); 6] = [
        |asked| asked.recovering = true,
        |asked| asked.leader_epoch.0 -= 1,
        |asked| asked.partition_epoch.0 -= 1,
        |asked| asked.isr_epochs.fill(BrokerEpoch::NONE),
        |asked| asked.isr_epochs.iter_mut().take(1).for_each(|first| first.0 -= 1),
        |asked| asked.isr_epochs.iter_mut().rev().take(1).for_each(|last| last.0 += 1),
    ];
    let led = state.ghost.told.partitions_where(|led| led.leader == Some(NodeId(sender)));
    let own = epoch(state, sender);
    let mut requests = Vec::new();
    for toggled in (0..=4).map(NodeId) {
        let members = |partition: &Partition| {
            let mut isr = partition.isr.without(&[toggled]);
            if toggled.0 > 0 && isr == partition.isr {
                isr.push(toggled);
            }
            isr
        };
        let about = |ids: &[TopicPartition]| -> Vec<IsrProposal> {
            ids.iter().map(|&id| proposal(state, id, members)).collect()
        };
        requests.push(proposals(sender, own, about(&all_ids(state)).repeat(2)));
        if led.is_empty() || toggled.0 == sender {
            continue;
        }
        requests.push(proposals(sender, BrokerEpoch(own.0 - 1), about(&led)));
        for oddity in oddities {
            let mut odd = about(&led);
            odd.iter_mut().for_each(oddity);
            requests.push(proposals(sender, own, [odd, about(&led)].concat()));
        }
    }
    requests
}

/// The sender reports the same about each partition, also about those of which it has no replica.
pub(super) fn reports(state: &State, sender: i32, finding: Finding) -> ReportLogs {
    let report = |(id, partition): (_, &Partition)| LogReport {
        id,
        leader_epoch: partition.leader_epoch,
        finding,
    };
    let reports = state.ghost.told.partitions().map(report).collect();
    ReportLogs { broker: NodeId(sender), epoch: epoch(state, sender), reports }
}

/// Each finding also comes from an earlier process, and from an earlier leader epoch. That one must not hide a later report.
fn findings(state: &State, sender: i32) -> Vec<ReportLogs> {
    let lacks = |holder, age: i64| Finding::Lacks {
        holder: NodeId(holder),
        epoch: BrokerEpoch(epoch(state, holder).0 - age),
    };
    let troubles = [Finding::Damaged, Finding::Full, Finding::Offline];
    let others = [ends(0, 3), ends(0, 9), lacks(3, 0), lacks(3, 1), lacks(4, 0)];
    let mut all = Vec::new();
    for finding in troubles.into_iter().chain(others) {
        let right = reports(state, sender, finding);
        let mut late = right.clone();
        late.reports.iter_mut().for_each(|report| report.leader_epoch.0 -= 1);
        late.reports.extend(reports(state, sender, ends(0, 4)).reports);
        all.push(ReportLogs { epoch: BrokerEpoch(right.epoch.0 - 1), ..right.clone() });
        all.extend([right, late]);
    }
    all
}
