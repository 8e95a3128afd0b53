//! What a broker's process can send, whether it is active, stopping, fenced or unregistered.

use kraft_model::metadata::{
    BrokerHeartbeat, BrokerRegistration, Inventory, Notice, ReportSpace, Request,
};
use kraft_model::{BrokerEpoch, DirectoryId, Incarnation, NodeId, Offset};

use super::partitions::all_ids;
use crate::frame::Witness;
use crate::metadata::of_brokers::{alive, beat, epoch, process, running};
use crate::metadata::of_operators::asked;
use crate::metadata::of_partitions::restart;
use crate::metadata::{Action, MetadataModel, State};

pub(super) fn requests(state: &State) -> Vec<Request> {
    let metadata_offset = state.machine.latest().end;
    let mut requests = Vec::new();
    for id in 1..=4 {
        let (broker, own) = (NodeId(id), epoch(state, id));
        requests.extend(registrations(state, id));
        requests.push(Request::UnregisterBroker { broker });
        requests.push(Request::Heartbeat(replayed(state, id, Offset(own.0))));
        for epoch in [own, BrokerEpoch(own.0 - 1), BrokerEpoch(own.0 + 1), BrokerEpoch::NONE] {
            requests.push(Request::AllocateProducerIds { broker, epoch });
            let space = ReportSpace { broker, epoch, metadata_offset, room: 0, logs: Vec::new() };
            requests.push(Request::ReportSpace(space));
            for want_fence in [false, true] {
                requests.extend([false, true].map(|want_shutdown| {
                    let usual = replayed(state, id, metadata_offset);
                    Request::Heartbeat(BrokerHeartbeat {
                        epoch,
                        want_fence,
                        want_shutdown,
                        ..usual
                    })
                }));
            }
        }
    }
    requests
}

fn replayed(state: &State, id: i32, metadata_offset: Offset) -> BrokerHeartbeat {
    let (broker, epoch) = (NodeId(id), epoch(state, id));
    BrokerHeartbeat { broker, epoch, metadata_offset, want_fence: false, want_shutdown: false }
}

fn on_disks(disks: &[i32], process: BrokerRegistration) -> BrokerRegistration {
    let directories = disks.iter().map(|&disk| DirectoryId(disk as u128)).collect();
    BrokerRegistration { directories, ..process }
}

fn after_clean_stop(state: &State, id: i32) -> BrokerRegistration {
    BrokerRegistration { previous_epoch: epoch(state, id), ..process(id, 3) }
}

/// The same process has other details, or a new one comes after each kind of loss.
fn registrations(state: &State, id: i32) -> Vec<Request> {
    let clean = || after_clean_stop(state, id);
    let damaged = BrokerRegistration { damaged: true, ..clean() };
    let mut moved = on_disks(&[9, id], process(id, 1));
    moved.rack = Some("new".to_owned());
    moved.endpoints[0].port += 1;
    let plain = [
        moved,
        on_disks(&[9], process(id, 1)),
        on_disks(&[id, id % 4 + 1], process(id, 1)),
        BrokerRegistration { features: Vec::new(), ..process(id, 1) },
        BrokerRegistration { previous_epoch: BrokerEpoch(epoch(state, id).0 - 1), ..clean() },
        BrokerRegistration { previous_epoch: BrokerEpoch(epoch(state, id).0 + 1), ..clean() },
        on_disks(&[9], clean()),
        damaged.clone(),
        clean(),
    ];
    let mut requests = Vec::from(plain.map(Request::RegisterBroker));
    let half = Inventory::new(all_ids(state).into_iter().step_by(2), state.machine.latest().end);
    for process in [process(id, 1), process(id, 3), damaged, clean()] {
        requests.push(Request::RegisterWithLogs(process, half.clone()));
    }
    requests.push(rolled_back(state, id));
    requests
}

fn rolled_back(state: &State, id: i32) -> Request {
    let logs = Inventory::new(all_ids(state), Offset(1));
    Request::RegisterWithLogs(after_clean_stop(state, id), logs)
}

/// The broker's first process is taken for dead.
pub(super) fn death(id: i32) -> Action {
    Action::Notify(Notice::PeerGone { broker: NodeId(id), incarnation: Incarnation(1) })
}

fn with_two_disks(run: u128) -> Request {
    Request::RegisterBroker(on_disks(&[2, 8], process(2, run)))
}

/// Broker 1 stops. It waits only for broker 2, which has two disks, to replay that.
pub(in crate::metadata) fn stopping() -> State {
    let mut state = running().after([Action::Ask(with_two_disks(1))]);
    state.apply(beat(&state, 1, epoch(&state, 1), false, true));
    state.apply(alive(&state, 3));
    state
}

/// Heartbeats are late, and processes register again, die and are replaced.
pub(in crate::metadata) fn interruptions(state: &State) -> Vec<Action> {
    let behind = replayed(state, 2, state.machine.latest().end.plus(-1));
    let mut actions = asked(vec![Request::Heartbeat(behind), with_two_disks(1), with_two_disks(2)]);
    actions.extend([alive(state, 1), alive(state, 2), restart(1, 1), death(1), death(2)]);
    actions.push(beat(state, 2, epoch(state, 2), false, true));
    let link = Notice::Connected { broker: NodeId(2), incarnation: Incarnation(1) };
    actions.push(Action::Notify(link));
    actions
}

/// The outcomes of these depend on what the controller remembers beside the metadata.
pub(in crate::metadata) fn consequences(state: &State) -> Vec<Action> {
    let with = |disks| Request::RegisterBroker(on_disks(disks, after_clean_stop(state, 2)));
    let mut probes = asked(vec![with(&[8, 2]), with(&[2]), rolled_back(state, 1)]);
    probes.extend([beat(state, 1, epoch(state, 1), false, true), death(3)]);
    probes
}

pub(in crate::metadata) const WITNESSES: &[Witness<MetadataModel>] =
    &[("a broker is active again after its stop", |_, state| {
        state.ghost.told.is_active(NodeId(1))
    })];
