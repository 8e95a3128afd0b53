//! What can happen next in a state, and what follows from it.

use kraft_model::NodeId;
use kraft_model::inline::Nodes;
use kraft_model::metadata::partition::Brokers;
use stateright::Model;

use super::controller::Request;
use super::fault::FaultKind;
use super::machines::Machines;
use super::settings::Settings;
use super::state::{RECORDS, State};

/// One step of a story.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// The producer sends its next record to a broker that leads, or believes that it does.
    Write(NodeId),
    /// A fault hits one broker, or those of a rack.
    Fault(FaultKind, Nodes),
    /// The broker starts again, or its network is back.
    Return(NodeId),
    /// The controller notices the broker's fault. Only stories with a race have this step of its own.
    Fence(NodeId),
    /// The follower fetches once. Only stories with a race have this step of its own.
    Fetch(NodeId),
}

/// Which orders of events a model has. Each pace has all those of the one before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Pace {
    /// As `Calm`, but each rack fails once, in a fixed order and with faults that get no milder. Then the brokers return, from either
    /// end of that order.
    InTurn,
    /// The cluster comes to rest after each step: faulty brokers are fenced, and the followers have fetched all that they can.
    Calm,
    /// Anything can happen between two fetches, and before the controller notices a fault.
    Racing,
}

pub(super) struct DurabilityModel<'a> {
    pub settings: &'a Settings,
    pub pace: Pace,
    machines: Machines<'a>,
    /// What one fault can hit. With `Pace::InTurn` this is also the order of the faults.
    targets: Vec<Nodes>,
}

impl DurabilityModel<'_> {
    pub(super) fn new(settings: &Settings, pace: Pace) -> DurabilityModel<'_> {
        // The largest rack fails last, because it can acknowledge records alone most easily. Among equals the leader's does.
        let mut targets = settings.racks();
        targets.reverse();
        targets.sort_by_key(|rack| rack.len());
        if pace != Pace::InTurn {
            targets.retain(|rack| rack.len() > 1);
            targets.splice(0..0, settings.brokers().iter().map(|&id| Nodes::from_iter([id])));
        }
        DurabilityModel { settings, pace, machines: Machines::new(settings), targets }
    }

    pub(super) fn initial(&self) -> State {
        self.machines.healthy()
    }

    /// Whether a record is acknowledged after these brokers have crashed.
    pub(super) fn writes_without(&self, down: &[NodeId]) -> bool {
        let crash = Action::Fault(FaultKind::Crash, down.iter().copied().collect());
        let Some(state) = self.next_state(&self.initial(), crash) else { return false };
        let leader = state.controller.partition.leader;
        let written = leader.and_then(|leader| self.next_state(&state, Action::Write(leader)));
        written.is_some_and(|state| state.acknowledged[0])
    }

    fn list_in_any_order(&self, state: &State, actions: &mut Vec<Action>) {
        for (host, &id) in state.hosts.iter().zip(&self.settings.brokers()) {
            if host.fault.is_some() {
                actions.push(Action::Return(id));
                actions.extend(state.controller.is_active(id).then_some(Action::Fence(id)));
            }
            if self.pace == Pace::Racing && host.broker.replica.is_follower() {
                actions.push(Action::Fetch(id));
            }
        }
        for &target in &self.targets {
            // A second fault of a broker that is down does nothing that it could not have done in place of the first.
            if target.iter().any(|&id| state.hosts[self.settings.index_of(id)].runs()) {
                actions.extend(FaultKind::ALL.map(|kind| Action::Fault(kind, target)));
            }
        }
    }

    fn list_in_turn(&self, state: &State, actions: &mut Vec<Action>) {
        let (faults, last) = state.turn.unwrap_or((0, FaultKind::CutOff));
        if let Some(&target) = self.targets.get(usize::from(faults)) {
            let kinds = FaultKind::ALL.into_iter().filter(|&kind| kind >= last);
            return actions.extend(kinds.map(|kind| Action::Fault(kind, target)));
        }
        let is_away = |id: &NodeId| state.hosts[self.settings.index_of(*id)].fault.is_some();
        let mut away = self.targets.iter().flatten().copied().filter(is_away);
        actions.extend(away.next().into_iter().chain(away.next_back()).map(Action::Return));
    }

    fn strike(&self, state: &mut State, kind: FaultKind, target: Nodes) {
        let island = self.targets.iter().position(|known| *known == target).map(|at| at as u8);
        for &id in &target {
            let index = self.settings.index_of(id);
            let host = &mut state.hosts[index];
            host.fault = host.fault.max(Some(kind));
            host.island = island.filter(|_| host.runs());
            if kind != FaultKind::CutOff {
                self.machines.take_down(state, index, kind);
            }
            if self.pace != Pace::Racing {
                self.machines.tell(state, index, Request::Fence);
            }
        }
        if self.pace == Pace::InTurn {
            state.turn = Some((state.turn.map_or(0, |(faults, _)| faults) + 1, kind));
        }
    }

    fn bring_back(&self, state: &mut State, index: usize) {
        let host = &mut state.hosts[index];
        host.island = None;
        if let Some(fault) = host.fault.take().filter(|&fault| fault != FaultKind::CutOff) {
            self.machines.tell(state, index, Request::Register(fault));
        }
        self.machines.tell(state, index, Request::Unfence);
    }
}

impl Model for DurabilityModel<'_> {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.initial()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for (host, &id) in state.hosts.iter().zip(&self.settings.brokers()) {
            if host.broker.replica.is_leader() && usize::from(state.sent) < RECORDS {
                actions.push(Action::Write(id));
            }
        }
        match self.pace {
            Pace::InTurn => self.list_in_turn(state, actions),
            Pace::Calm | Pace::Racing => self.list_in_any_order(state, actions),
        }
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let (mut state, index) = (before.clone(), |id| self.settings.index_of(id));
        match action {
            Action::Write(id) => self.machines.write(&mut state, index(id)),
            Action::Fault(kind, target) => self.strike(&mut state, kind, target),
            Action::Return(id) => self.bring_back(&mut state, index(id)),
            Action::Fence(id) => self.machines.tell(&mut state, index(id), Request::Fence),
            Action::Fetch(id) => self.machines.fetch(&mut state, index(id)),
        }
        match self.pace {
            Pace::InTurn | Pace::Calm => self.machines.replicate(&mut state),
            Pace::Racing => self.machines.talk_to_controller(&mut state),
        }
        // A refused write changes nothing. In a story without races, the producer also waits for each acknowledgement.
        let counts = match action {
            Action::Write(id) if self.pace == Pace::Racing => {
                state.hosts[index(id)].has(before.sent)
            }
            Action::Write(_) => state.acknowledged[usize::from(before.sent)],
            _ => true,
        };
        counts.then_some(state)
    }
}
