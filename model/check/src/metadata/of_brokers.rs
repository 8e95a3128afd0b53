//! The first cluster, and what brokers and their links do.

use kraft_model::metadata::{
    AlterPartition, BrokerHeartbeat, BrokerRegistration, ControllerDefaults, Endpoint, Feature,
    FormatLevel, Inventory, Notice, ReportLogs, Request, SecurityProtocol, Timer,
};
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, Incarnation, NodeId, Offset};

use super::ghost::CLUSTER;
use super::of_operators::{asked, create, on};
use super::{Action, State};

/// That of broker 1: its registration follows the three records of a fresh cluster.
const FIRST_EPOCH: BrokerEpoch = BrokerEpoch(3);

/// Kafka's, except that a partition can have too few replicas in sync.
pub(super) fn defaults() -> ControllerDefaults {
    ControllerDefaults { min_insync_replicas: 2, ..ControllerDefaults::default() }
}

/// Three active brokers, and a topic on the first two.
pub(super) fn running() -> State {
    with_brokers(State::fresh(defaults()), &[1, 2])
}

/// Adds three active brokers, and a topic with one partition on `replicas`.
pub(super) fn with_brokers(mut state: State, replicas: &[i32]) -> State {
    (1..=3).for_each(|id| join(&mut state, process(id, 1)));
    state.after([Action::Ask(create(vec![on("a.b", &[replicas])], false))])
}

/// The process registers and becomes active.
pub(super) fn join(state: &mut State, process: BrokerRegistration) {
    let id = process.broker.0;
    state.apply(Action::Ask(Request::RegisterBroker(process)));
    state.apply(alive(state, id));
}

pub(super) fn alive(state: &State, id: i32) -> Action {
    beat(state, id, epoch(state, id), false, false)
}

pub(super) fn silent(id: i32) -> Action {
    Action::Expire(Timer::Session(NodeId(id)))
}

pub(super) fn process(id: i32, run: u128) -> BrokerRegistration {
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

pub(super) fn epoch(state: &State, id: i32) -> BrokerEpoch {
    state.ghost.told.epoch(NodeId(id)).unwrap_or(BrokerEpoch::NONE)
}

pub(super) fn beat(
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
pub(super) fn processes(state: &State) -> Vec<Action> {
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
        BrokerRegistration { features: Feature::registered(FormatLevel::UNRECORDED), ..new() },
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

/// As [`running`], and broker 1 has the only replica of another topic.
pub(super) fn with_a_single_replica() -> State {
    running().after([Action::Ask(create(vec![on("t", &[&[1]])], false))])
}

/// The first two brokers run, stop and return.
pub(super) fn stops(state: &State) -> Vec<Action> {
    let stop = |id| beat(state, id, epoch(state, id), false, true);
    vec![alive(state, 1), alive(state, 2), stop(1), stop(2)]
}

/// D1: broker 1 starts again, after each kind of loss. B2: or it has replayed the metadata up to its registration.
pub(super) fn restarts(state: &State) -> Vec<Action> {
    let image = state.machine.latest();
    let logs: Vec<_> = image.partitions().map(|(id, _)| id).collect();
    let inventories = [
        (&logs[..], image.end),
        (&logs[..1], image.end),
        (&logs[1..], image.end),
        (&logs[..], Offset::ZERO),
    ];
    let mut requests = Vec::new();
    for previous_epoch in [FIRST_EPOCH, BrokerEpoch::NONE] {
        for (damaged, disks) in [(false, &[1][..]), (true, &[1]), (false, &[1, 9]), (false, &[9])] {
            let directories = disks.iter().copied().map(DirectoryId).collect();
            let new = BrokerRegistration { previous_epoch, damaged, directories, ..process(1, 2) };
            requests.extend(inventories.map(|(logs, end)| {
                Request::RegisterWithLogs(new.clone(), Inventory::new(logs.iter().copied(), end))
            }));
            requests.push(Request::RegisterBroker(new));
        }
    }
    let (broker, epoch, want_fence, want_shutdown) = (NodeId(1), FIRST_EPOCH, false, false);
    for metadata_offset in [epoch.0, epoch.0 + 1].map(Offset) {
        let beat = BrokerHeartbeat { broker, epoch, metadata_offset, want_fence, want_shutdown };
        requests.push(Request::Heartbeat(beat));
    }
    asked(requests)
}

/// Links open and close, and processes are taken for dead.
pub(super) fn links(state: &State) -> Vec<Action> {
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
