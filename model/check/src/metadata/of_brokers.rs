//! The first cluster, and what brokers and their links do.

use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    AlterPartition, BrokerHeartbeat, BrokerRegistration, ElectLeaders, ElectionType, Endpoint,
    Feature, Finding, FormatLevel, Inventory, IsrProposal, LogReport, Notice, ReassignPartition,
    ReportLogs, Request, SecurityProtocol,
};
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, EpochEnd, Incarnation, NodeId, Offset};

use super::ghost::CLUSTER;
use super::of_operators::{create, nodes, on};
use super::{Action, State};

/// That of broker 1: its registration follows the three records of a fresh cluster.
const FIRST_EPOCH: BrokerEpoch = BrokerEpoch(3);

/// Three active brokers, and a topic on the first two.
pub fn set_up(state: &mut State) {
    for id in 1..=3 {
        state.apply(Action::Ask(Request::RegisterBroker(process(id, 1))));
        state.apply(beat(state, id, epoch(state, id), false, false));
    }
    state.apply(Action::Ask(create(vec![on("a.b", &[&[1, 2]])], false)));
}

fn process(id: i32, run: u128) -> BrokerRegistration {
    let (listener, host, protocol) = (String::new(), String::new(), SecurityProtocol::Plaintext);
    BrokerRegistration {
        cluster: CLUSTER,
        broker: NodeId(id),
        incarnation: Incarnation(run),
        endpoints: vec![Endpoint { listener, host, port: 1, protocol }],
        features: Feature::registered(FormatLevel::NEWEST),
        rack: (id == 3).then(|| "other".to_owned()),
        directories: vec![DirectoryId(id as u128)],
        previous_epoch: BrokerEpoch::NONE,
        damaged: false,
    }
}

fn epoch(state: &State, id: i32) -> BrokerEpoch {
    state.ghost.told.epoch(NodeId(id)).unwrap_or(BrokerEpoch::NONE)
}

fn beat(
    state: &State,
    id: i32,
    epoch: BrokerEpoch,
    want_fence: bool,
    want_shutdown: bool,
) -> Action {
    let (broker, metadata_offset) = (NodeId(id), state.machine.latest().end);
    let heartbeat = BrokerHeartbeat { broker, epoch, metadata_offset, want_fence, want_shutdown };
    Action::Ask(Request::Heartbeat(heartbeat))
}

/// Broker 1 is replaced, and its first process lives on.
pub fn processes(state: &State) -> Vec<Action> {
    let (broker, new) = (NodeId(1), || process(1, 2));
    let clean = || BrokerRegistration { previous_epoch: FIRST_EPOCH, ..new() };
    let on_disks = |ids: &[u128]| {
        let directories = ids.iter().copied().map(DirectoryId).collect();
        BrokerRegistration { directories, ..new() }
    };
    let mut registrations = vec![process(1, 1), new(), clean(), process(-1, 1)];
    registrations.extend([&[][..], &[0], &[1, 1], &[2], &[9]].map(on_disks));
    registrations.extend([
        BrokerRegistration { damaged: true, ..clean() },
        BrokerRegistration { cluster: ClusterId(2), ..new() },
        BrokerRegistration { endpoints: Vec::new(), ..new() },
        BrokerRegistration { features: Vec::new(), ..new() },
        BrokerRegistration { features: Feature::registered(FormatLevel::REPAIRS), ..new() },
    ]);
    let mut requests: Vec<_> = registrations.into_iter().map(Request::RegisterBroker).collect();
    let logs = || state.machine.latest().partitions().map(|(id, _)| id);
    requests.extend([
        Request::RegisterWithLogs(clean(), Inventory::new(logs(), Offset::ZERO)),
        Request::RegisterWithLogs(clean(), Inventory::new([], state.machine.latest().end)),
        Request::UnregisterBroker { broker },
        Request::AllocateProducerIds { broker, epoch: FIRST_EPOCH },
        Request::AlterPartition(AlterPartition { broker, epoch: FIRST_EPOCH, partitions: vec![] }),
        Request::ReportLogs(ReportLogs { broker, epoch: FIRST_EPOCH, reports: Vec::new() }),
    ]);
    let mut actions: Vec<_> = requests.into_iter().map(Action::Ask).collect();
    for (fence, stop) in [(false, false), (true, false), (false, true), (true, true)] {
        actions.push(beat(state, 1, epoch(state, 1), fence, stop));
    }
    actions.push(beat(state, 1, FIRST_EPOCH, false, true));
    actions.push(Action::Notify(Notice::Connected { broker, incarnation: Incarnation(1) }));
    actions
}

/// Links open and close, and processes are taken for dead.
pub fn links(state: &State) -> Vec<Action> {
    let mut actions = vec![beat(state, 1, epoch(state, 1), false, false)];
    for (broker, incarnation) in
        [(1, 1), (2, 1), (1, 2)].map(|it| (NodeId(it.0), Incarnation(it.1)))
    {
        actions.push(Action::Notify(Notice::PeerGone { broker, incarnation }));
        actions.push(Action::Notify(Notice::Connected { broker, incarnation }));
    }
    actions.extend([1, 2].map(|id| Action::Notify(Notice::Disconnected { broker: NodeId(id) })));
    actions
}

/// Proposals, reassignments, elections and reports for the partition.
pub fn leaders(state: &State) -> Vec<Action> {
    let Some((id, it)) = state.machine.latest().partitions().next() else { return Vec::new() };
    let (broker, own) = (NodeId(1), epoch(state, 1));
    let (leader_epoch, partition_epoch) = (it.leader_epoch, it.partition_epoch);
    let mut requests = Vec::new();
    for members in [&[1][..], &[1, 2], &[1, 2, 3], &[1, 1], &[2]] {
        let asked: Nodes = nodes(members).into_iter().collect();
        // The same members keep their order, which the ghost does not know.
        let isr =
            if asked.len() == it.isr.len() && it.isr.is_subset(&asked) { it.isr } else { asked };
        let isr_epochs = isr.iter().map(|member| epoch(state, member.0)).collect();
        let one =
            IsrProposal { id, leader_epoch, partition_epoch, isr, isr_epochs, recovering: false };
        let partitions = vec![one, one];
        requests.push(Request::AlterPartition(AlterPartition { broker, epoch: own, partitions }));
    }
    for target in [None, Some(&[3, 2][..]), Some(&[2]), Some(&[9])] {
        let one =
            ReassignPartition { id, replicas: target.map(|it| nodes(it).into_iter().collect()) };
        requests.push(Request::ReassignPartitions { partitions: vec![one, one] });
    }
    for kind in [ElectionType::Preferred, ElectionType::Unclean] {
        let lists = [None, Some(vec![id, id])];
        requests.extend(
            lists.map(|partitions| Request::ElectLeaders(ElectLeaders { kind, partitions })),
        );
    }
    let lacks = Finding::Lacks { holder: NodeId(2), epoch: epoch(state, 2) };
    let ends = Finding::Ends(EpochEnd::default());
    for finding in [lacks, ends, Finding::Damaged, Finding::Full, Finding::Offline] {
        let reports = vec![LogReport { id, leader_epoch, finding }; 2];
        requests.push(Request::ReportLogs(ReportLogs { broker, epoch: own, reports }));
    }
    requests.into_iter().map(Action::Ask).chain([beat(state, 1, own, false, false)]).collect()
}
