//! The state of the model, and its actions.

use kraft_model::broker::{Event, PreviousEpoch, Timer};
use kraft_model::metadata::{
    self, BrokerRegistration, Controller, ControllerDefaults, Endpoint, Feature, FormatLevel,
    Request, Response, SecurityProtocol,
};
use kraft_model::{
    BrokerEpoch, ClusterId, DirectoryId, Epoch, ErrorCode, Incarnation, NodeId, Offset,
};

use super::config::LifecycleModel;
use super::process::{BROKER, Call, Process};
use crate::Mutated;
use crate::shared::Shared;

const CLUSTER: ClusterId = ClusterId(1);

/// The processes see two controllers. One machine decides for both.
pub(super) const CONTROLLERS: [NodeId; 2] = [NodeId(100), NodeId(101)];

/// A process that has not settled after so many steps never will.
const STEPS: usize = 400;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub controller: Shared<Controller<Mutated>>,
    /// Whether the controller's timer for the broker's session runs.
    pub has_session: bool,
    /// After each metadata batch: its end, and the broker's epoch and whether it is fenced.
    pub images: Vec<(Offset, Option<(BrokerEpoch, bool)>)>,
    pub processes: Vec<Process>,
    pub faults: u8,
}

/// Processes are indices.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Start(usize),
    Learn(usize, Option<NodeId>),
    /// The controller handles its request.
    Handle(usize),
    Receive(usize),
    /// Its request or the response is lost.
    Fail(usize),
    Timeout(usize, Timer),
    Replay(usize),
    Store(usize),
    Stop(usize),
    ExpireSession,
    Unregister,
}

impl State {
    pub(super) fn initial(model: &LifecycleModel) -> State {
        let defaults = ControllerDefaults::default();
        let controller = Controller::with_rules(CONTROLLERS[0], CLUSTER, defaults, model.rules);
        let mut state = State {
            controller: Shared::new(controller),
            has_session: false,
            images: Vec::new(),
            processes: vec![Process::new(model.rules, model.is_unfinished)],
            faults: model.faults,
        };
        state.control(metadata::Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        if model.has_rival {
            state.settle(0, |_| true);
            state.processes.push(Process::new(model.rules, false));
            state.apply(Action::Learn(1, Some(CONTROLLERS[0])));
            state.apply(Action::Replay(1));
        }
        state
    }

    pub(super) fn list_actions(&self, model: &LifecycleModel, actions: &mut Vec<Action>) {
        for (at, process) in self.processes.iter().enumerate().filter(|(_, it)| it.end.is_none()) {
            actions.extend(self.due_actions(at));
            actions.extend(process.timers.iter().map(|&timer| Action::Timeout(at, timer)));
            if process.call.is_some() {
                actions.push(Action::Fail(at));
            }
            if let Some(known) = process.controller {
                let other = CONTROLLERS.into_iter().find(|&other| other != known);
                actions.extend([Action::Learn(at, other), Action::Learn(at, None)]);
            }
            if model.stops && !process.is_asked_to_stop {
                actions.push(Action::Stop(at));
            }
        }
        actions.extend(self.has_session.then_some(Action::ExpireSession));
        actions.extend(self.registered().map(|_| Action::Unregister));
    }

    /// What happens to a process without any fault or timer.
    fn due_actions(&self, at: usize) -> impl Iterator<Item = Action> {
        let process = &self.processes[at];
        let due = [
            (!process.has_started).then_some(Action::Start(at)),
            process.controller.is_none().then_some(Action::Learn(at, Some(CONTROLLERS[0]))),
            (process.previous_epoch == PreviousEpoch::Storing).then_some(Action::Store(at)),
            process.call.as_ref().map(|call| match call {
                Call::Answered(_) => Action::Receive(at),
                _ => Action::Handle(at),
            }),
            (process.replayed < self.controller.committed().end).then_some(Action::Replay(at)),
        ];
        due.into_iter().flatten()
    }

    /// The number of faults in the step to `after`.
    pub(super) fn cost(&self, action: Action, after: &State) -> u8 {
        u8::from(match action {
            Action::Learn(at, _) => self.processes[at].controller.is_some(),
            Action::Handle(at) => {
                let call = &after.processes[at].call;
                matches!(call, Some(Call::Answered(Event::RegisterResponse(Some(Err(_))))))
            }
            Action::Timeout(_, timer) => timer == Timer::RequestTimeout,
            Action::Fail(_) | Action::ExpireSession | Action::Unregister => true,
            _ => false,
        })
    }

    pub(super) fn apply(&mut self, action: Action) {
        match action {
            Action::Start(at) => self.processes[at].step(Event::Started),
            Action::Learn(at, known) => self.processes[at].step(Event::Controller(known)),
            Action::Handle(at) => self.handle(at),
            Action::Receive(at) => {
                if let Some(Call::Answered(event)) = self.processes[at].call.clone() {
                    self.processes[at].step(event);
                }
            }
            Action::Fail(at) => {
                let [failure, _] = failures(&self.processes[at]);
                self.processes[at].step(failure);
            }
            Action::Timeout(at, timer) => self.processes[at].step(Event::Timeout(timer)),
            Action::Replay(at) => {
                let process = &mut self.processes[at];
                let next = self.images.iter().find(|(end, _)| *end > process.replayed);
                let Some(&(end, broker)) = next else { return };
                let own = broker.filter(|&(epoch, _)| Some(epoch) == process.epoch);
                process.step(Event::Metadata { end, fenced: own.map(|(_, fenced)| fenced) });
            }
            Action::Store(at) => self.processes[at].step(Event::PreviousEpochStored),
            Action::Stop(at) => self.processes[at].step(Event::Stop),
            Action::ExpireSession => {
                self.has_session = false;
                self.control(metadata::Event::Timeout(metadata::Timer::Session(BROKER)));
            }
            Action::Unregister => drop(self.ask(Request::UnregisterBroker { broker: BROKER })),
        }
    }

    /// Lets a process run without faults, until it has ended or waits for a regular heartbeat. `goes_on` gets each
    /// pause, and can prolong the run. Returns whether the run has come to an end.
    pub(super) fn settle(&mut self, at: usize, mut goes_on: impl FnMut(Timer) -> bool) -> bool {
        for _ in 0..STEPS {
            let process = &self.processes[at];
            let due = self.due_actions(at).next().or_else(|| {
                let is_regular =
                    |pause| process.epoch.is_some() && pause == Timer::Heartbeat { soon: false };
                let pause = process.pause().filter(|&pause| !is_regular(pause) && goes_on(pause));
                pause.map(|pause| Action::Timeout(at, pause))
            });
            match due.filter(|_| process.end.is_none()) {
                Some(action) => self.apply(action),
                None => return true,
            }
        }
        false
    }

    /// The broker's epoch in the committed metadata, and whether it is fenced.
    pub(super) fn registered(&self) -> Option<(BrokerEpoch, bool)> {
        self.controller.committed().broker(BROKER).map(|broker| (broker.epoch, broker.fenced))
    }

    fn handle(&mut self, at: usize) {
        let request = match self.processes[at].call {
            Some(Call::Register { is_repetition }) => registration(at, is_repetition),
            Some(Call::Heartbeat(heartbeat)) => Request::Heartbeat(heartbeat),
            Some(Call::Answered(_)) | None => return,
        };
        self.processes[at].call = self.ask(request).map(Call::Answered);
    }

    /// The controller's response, as a broker machine gets it.
    pub(super) fn ask(&mut self, request: Request) -> Option<Event> {
        match self.control(metadata::Event::Request { id: 0, request, entropy: 0 })? {
            Response::RegisterBroker(answer) => {
                Some(Event::RegisterResponse(Some(answer.map_err(|refusal| refusal.code))))
            }
            Response::Heartbeat(answer) => {
                Some(Event::HeartbeatResponse(Some(answer.map_err(|refusal| refusal.code))))
            }
            _ => None,
        }
    }

    /// Steps the controller, and commits its records. Returns its response.
    fn control(&mut self, event: metadata::Event) -> Option<Response> {
        use metadata::{Effect, Timer::Session};
        let (mut effects, mut response) = (Vec::new(), None);
        self.controller.change(|controller| controller.step(event, &mut effects));
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    let end = base.plus(records.len() as i64);
                    response = self.control(metadata::Event::Committed { base, records, end });
                    self.images.push((end, self.registered()));
                }
                Effect::Reply { response: reply, .. } => response = Some(reply),
                Effect::SetTimer(Session(_)) => self.has_session = true,
                Effect::CancelTimer(Session(_)) => self.has_session = false,
                _ => {}
            }
        }
        response
    }
}

/// The ways in which the request of a process can fail.
pub(super) fn failures(process: &Process) -> [Event; 2] {
    let error = ErrorCode::NotController;
    match process.call {
        Some(Call::Register { .. } | Call::Answered(Event::RegisterResponse(_))) => {
            [None, Some(Err(error))].map(Event::RegisterResponse)
        }
        _ => [None, Some(Err(error))].map(Event::HeartbeatResponse),
    }
}

pub(super) fn registration(process: usize, is_repetition: bool) -> Request {
    let (listener, host, port) = Default::default();
    Request::RegisterBroker(BrokerRegistration {
        cluster: CLUSTER,
        broker: BROKER,
        incarnation: Incarnation(if is_repetition { 9 } else { process as u128 + 1 }),
        endpoints: vec![Endpoint { listener, host, port, protocol: SecurityProtocol::Plaintext }],
        features: Feature::registered(FormatLevel::NEWEST),
        rack: None,
        directories: vec![DirectoryId(process as u128 + 1)],
        previous_epoch: BrokerEpoch::NONE,
        damaged: false,
    })
}
