//! What can happen next in a state, and what follows from it.

use kraft_model::NodeId;
use kraft_model::inline::Nodes;
use kraft_model::metadata::partition::Brokers;
use kraft_model::proof::Findings;

use super::controller::Request;
use super::fault::{FaultKind, Trouble};
use super::machines::Machines;
use super::settings::Settings;
use super::state::State;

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
    /// The follower fetches one record. Only stories with a race have this step of its own.
    Fetch(NodeId),
    /// The leader, or its rack, loses its links to the other replicas, and still reaches the controller. This is one network cut.
    CutFromReplicas(Nodes),
    /// The leader removes a follower that lags from the ISR. Only stories with a race have this step of its own.
    Shrink(NodeId),
    /// A planned restart begins: the broker hands over what it leads, and stops cleanly. This is no fault.
    Stop(NodeId),
    /// The preferred replica is elected again. This is no fault.
    Elect(NodeId),
}

impl Action {
    /// The kind of fault that this step is, if any.
    pub fn fault(self) -> Option<FaultKind> {
        match self {
            Action::Fault(kind, _) => Some(kind),
            Action::CutFromReplicas(_) => Some(FaultKind::CutOff),
            _ => None,
        }
    }
}

/// What happens after a step without a further one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Pace {
    /// The cluster comes to rest: faulty brokers are fenced, the followers fetch all that they can, and the others leave the ISR.
    Calm,
    /// Nothing does. So anything can happen between two fetches, and before the controller notices a fault.
    Racing,
}

/// How much may happen, apart from faults.
#[derive(Clone, Copy)]
pub(super) struct Scope {
    /// At most 8.
    pub records: u8,
    pub restarts: u8,
    /// One fault may hit all brokers of a rack.
    pub has_rack_faults: bool,
}

impl Scope {
    /// Two records are enough for a second leader to commit another one in the place of the first.
    pub(super) const BROKERS: Scope = Scope { records: 2, restarts: 1, has_rack_faults: false };
    pub(super) const RACKS: Scope = Scope { has_rack_faults: true, ..Scope::BROKERS };
}

pub(super) struct DurabilityModel<'a> {
    pub settings: &'a Settings,
    pub scope: Scope,
    pub initial: State,
    machines: Machines<'a>,
    /// What one fault can hit.
    targets: Vec<Nodes>,
}

impl DurabilityModel<'_> {
    pub(super) fn new(settings: &Settings, scope: Scope) -> DurabilityModel<'_> {
        let alone = |&id| Nodes::from_iter([id]);
        let mut targets = Vec::from_iter(settings.brokers().iter().map(alone));
        if scope.has_rack_faults {
            targets.extend(settings.racks().into_iter().filter(|rack| rack.len() > 1));
        }
        let machines = Machines::new(settings);
        DurabilityModel { settings, scope, initial: machines.healthy(), machines, targets }
    }

    /// What the check of steps has found in all steps so far.
    pub(super) fn findings(&self) -> Findings {
        self.machines.findings.get()
    }

    pub(super) fn actions(&self, state: &State, pace: Pace) -> Vec<Action> {
        let (mut actions, partition) = (Vec::with_capacity(32), &state.controller.partition);
        for (host, &id) in state.hosts.iter().zip(&self.settings.brokers()) {
            if host.broker.replica.is_leader() && state.sent < self.scope.records {
                actions.push(Action::Write(id));
            }
            if host.trouble.is_some() {
                actions.push(Action::Return(id));
            }
            if state.restarts < self.scope.restarts && host.reaches_controller() {
                actions.push(Action::Stop(id));
            }
        }
        let preferred = partition.replicas[0];
        if partition.leader != Some(preferred) && partition.isr.contains(&preferred) {
            actions.push(Action::Elect(preferred));
        }
        if pace == Pace::Racing {
            self.list_races(state, &mut actions);
        }
        self.list_faults(state, &mut actions);
        actions
    }

    fn list_races(&self, state: &State, actions: &mut Vec<Action>) {
        let brokers = self.settings.brokers();
        for (index, (host, &id)) in state.hosts.iter().zip(&brokers).enumerate() {
            if !host.reaches_controller() && state.controller.is_active(id) {
                actions.push(Action::Fence(id));
            }
            if host.broker.replica.is_follower() {
                actions.push(Action::Fetch(id));
            }
            if self.machines.leader_without(state, index).is_some() {
                actions.push(Action::Shrink(id));
            }
        }
    }

    fn list_faults(&self, state: &State, actions: &mut Vec<Action>) {
        let host = |id: &NodeId| &state.hosts[self.settings.index_of(*id)];
        for &target in &self.targets {
            // A second fault of a broker that is down does nothing that it could not have done in place of the first.
            if target.iter().any(|id| host(id).runs()) {
                actions.extend(FaultKind::ALL.map(|kind| Action::Fault(kind, target)));
            }
            // A follower that loses only these links leaves the ISR like one that is cut off.
            let leader = state.controller.partition.leader.filter(|id| target.contains(id));
            if leader.is_some_and(|id| host(&id).trouble.is_none())
                && target.len() < state.hosts.len()
            {
                actions.push(Action::CutFromReplicas(target));
            }
        }
    }

    /// The state after one of its [`actions`](Self::actions). `None` for a write that does not count.
    pub(super) fn after(&self, before: &State, action: Action, pace: Pace) -> Option<State> {
        let (mut state, index) = (before.clone(), |id| self.settings.index_of(id));
        match action {
            Action::Write(id) => self.machines.write(&mut state, index(id)),
            Action::Fault(kind, target) => self.strike(&mut state, kind.into(), target),
            Action::CutFromReplicas(target) => {
                self.strike(&mut state, Trouble::CutFromReplicas, target)
            }
            Action::Stop(id) => {
                state.restarts += 1;
                self.strike(&mut state, Trouble::Stopped, Nodes::from_iter([id]));
                self.machines.tell(&mut state, index(id), Request::Fence);
            }
            Action::Return(id) => self.bring_back(&mut state, index(id)),
            Action::Fence(id) => self.machines.tell(&mut state, index(id), Request::Fence),
            Action::Elect(id) => self.machines.tell(&mut state, index(id), Request::Prefer),
            Action::Fetch(id) => self.machines.fetch(&mut state, index(id)),
            Action::Shrink(id) => self.machines.shrink(&mut state, index(id)),
        }
        match pace {
            Pace::Calm => self.machines.come_to_rest(&mut state),
            Pace::Racing => self.machines.talk_to_controller(&mut state),
        }
        // A refused write changes nothing. In a story without races, the producer also waits for each acknowledgement.
        let counts = match action {
            Action::Write(id) if pace == Pace::Racing => state.hosts[index(id)].has(before.sent),
            Action::Write(_) => state.is_acknowledged(before.sent),
            _ => true,
        };
        counts.then_some(state)
    }

    fn strike(&self, state: &mut State, trouble: Trouble, target: Nodes) {
        let island = self.targets.iter().position(|known| *known == target).map(|at| at as u8);
        for &id in &target {
            let index = self.settings.index_of(id);
            let host = &mut state.hosts[index];
            let is_worse = host.trouble < Some(trouble);
            host.trouble = host.trouble.max(Some(trouble));
            host.island = island.filter(|_| host.runs());
            if is_worse && !host.runs() {
                self.machines.take_down(state, index, trouble);
            }
        }
    }

    fn bring_back(&self, state: &mut State, index: usize) {
        let host = &mut state.hosts[index];
        host.island = None;
        if let Some(trouble) = host.trouble.take().filter(|&trouble| trouble >= Trouble::Crashed) {
            self.machines.tell(state, index, Request::Register(trouble));
        }
        self.machines.tell(state, index, Request::Unfence);
    }
}
