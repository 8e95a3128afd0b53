//! Steps the machines of a state, and carries the messages between them.

use std::cell::RefCell;
use std::rc::Rc;

use kraft_model::log::Log;
use kraft_model::metadata::partition::Brokers;
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    Effect, Effects, Event, Fetch, Fetched, Origin, Producers, Replica, Timer,
};
use kraft_model::{ErrorCode, NodeId, Offset, TopicPartition};

use super::controller::{Controller, NO_BUG, Request};
use super::fault::FaultKind;
use super::settings::Settings;
use super::state::{Host, State};
use crate::memo::Memo;
use crate::observed::{alter_response, fetch_outcome, objection, overrules, pauses};
use crate::replica::Broker;
use crate::shared::Shared;

/// The caches have 2 to the power of this number of slots.
const CACHE_BITS: u32 = 15;

/// What happens to one broker.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Input {
    Event(Event<SmallBatch>),
    Metadata(Shared<Controller>),
    Down(NodeId, FaultKind),
}

type Decisions = Memo<Controller, (usize, Request), Result<(), ErrorCode>>;

/// Brokers are named by their places in the list of replicas.
pub(super) struct Machines<'a> {
    settings: &'a Settings,
    steps: RefCell<Memo<Broker, Input, Rc<Effects>>>,
    decisions: RefCell<Decisions>,
}

impl Machines<'_> {
    pub(super) fn new(settings: &Settings) -> Machines<'_> {
        let (steps, decisions) = (Memo::new(CACHE_BITS), Memo::new(CACHE_BITS));
        Machines { settings, steps: RefCell::new(steps), decisions: RefCell::new(decisions) }
    }

    /// A partition without records, in which each follower has fetched from the leader.
    pub(super) fn healthy(&self) -> State {
        let host = |&id| {
            let broker = Shared::new(started(id, SmallLog::default()));
            Host { broker, fault: None, island: None }
        };
        let mut state = State {
            hosts: self.settings.brokers().iter().map(host).collect(),
            controller: Shared::new(Controller::new(self.settings)),
            sent: 0,
            acknowledged: Default::default(),
            turn: None,
        };
        self.replicate(&mut state);
        state
    }

    pub(super) fn write(&self, state: &mut State, index: usize) {
        let (request, batch) = (u64::from(state.sent), SmallBatch::new(state.sent, None));
        state.sent += 1;
        let (acks, origin) = (self.settings.acks, Origin::Client);
        self.step(state, index, Event::Append { request, batch, acks, origin });
    }

    pub(super) fn take_down(&self, state: &mut State, index: usize, fault: FaultKind) {
        self.give(state, index, Input::Down(self.settings.replicas[index].broker, fault));
    }

    /// The follower fetches once, if it reaches its leader. An objection and its response are part of that.
    pub(super) fn fetch(&self, state: &mut State, index: usize) {
        let follower = self.settings.replicas[index].broker;
        let Some((leader, position)) = state.hosts[index].broker.replica.fetching() else { return };
        let Some(broker_epoch) = state.controller.epoch(follower) else { return };
        let source = self.settings.index_of(leader);
        if !state.hosts[index].reaches(&state.hosts[source]) {
            return;
        }
        let fetch = Event::Fetch(Fetch { follower, broker_epoch, position });
        let effects = self.step(state, source, fetch);
        let Some(outcome) = fetch_outcome(&effects) else { return };
        let outcome = outcome.map(&mut |from| state.hosts[source].broker.log.read(*from));
        let answer = Fetched { position, outcome };
        let effects = self.step(state, index, Event::Fetched { leader, answer });
        let Some(objection) = objection(&effects) else { return };
        let objects = Event::Objection { follower, broker_epoch, objection };
        if overrules(&self.step(state, source, objects)) {
            self.step(state, index, Event::Overruled { leader, objection });
        }
    }

    /// The followers fetch until nothing changes any more.
    pub(super) fn replicate(&self, state: &mut State) {
        loop {
            self.talk_to_controller(state);
            let before = state.clone();
            (0..state.hosts.len()).for_each(|index| self.fetch(state, index));
            if *state == before {
                return;
            }
        }
    }

    /// The healthy brokers replay the metadata and send their requests, until the controller has nothing more to decide.
    pub(super) fn talk_to_controller(&self, state: &mut State) {
        loop {
            let before = state.controller.clone();
            for index in 0..state.hosts.len() {
                if state.hosts[index].fault.is_some() {
                    continue;
                }
                // Only a leader reads more of the metadata than the leader and its epoch.
                let replica = &state.hosts[index].broker.replica;
                if replica.is_leader()
                    || replica.leader_epoch() != state.controller.partition.leader_epoch
                {
                    self.give(state, index, Input::Metadata(state.controller.clone()));
                }
                let Broker { replica, log, .. } = &*state.hosts[index].broker;
                if let Some(proposal) = replica.open_proposal() {
                    let answer = self.ask(state, index, Request::AlterPartition(proposal));
                    self.step(state, index, alter_response(proposal, answer));
                } else if let Some(report) = replica.log_report(log) {
                    self.tell(state, index, Request::Report(report));
                }
            }
            if state.controller == before {
                return;
            }
        }
    }

    /// Gives the controller a request that it never refuses.
    pub(super) fn tell(&self, state: &mut State, index: usize, request: Request) {
        self.ask(state, index, request).expect("only an AlterPartition can be refused");
    }

    fn ask(&self, state: &mut State, index: usize, request: Request) -> Result<(), ErrorCode> {
        let decide = |known: &mut Controller, _| known.decide(index, request, self.settings.rules);
        self.decisions.borrow_mut().step(&mut state.controller, (index, request), decide)
    }

    fn step(&self, state: &mut State, index: usize, event: Event<SmallBatch>) -> Rc<Effects> {
        self.give(state, index, Input::Event(event))
    }

    /// Changes one broker, and notes which records it acknowledges.
    fn give(&self, state: &mut State, index: usize, input: Input) -> Rc<Effects> {
        let handle = |broker: &mut Broker, input| Rc::new(self.handle(broker, input));
        let effects = self.steps.borrow_mut().step(&mut state.hosts[index].broker, input, handle);
        for effect in effects.iter() {
            if let Effect::ProduceResponse { request, result: Ok(_) } = effect {
                state.acknowledged[*request as usize] = true;
            }
        }
        effects
    }

    /// The shell of a replica. Its flushes and its pauses take no time.
    fn handle(&self, broker: &mut Broker, input: Input) -> Effects {
        let (Broker { replica, log, .. }, mut effects) = (&mut *broker, Effects::new());
        match input {
            Input::Event(event) => replica.step(log, event, &mut effects),
            Input::Metadata(controller) => {
                if let Some(upgrade) = replica.upgrade_to(controller.level) {
                    replica.step(log, upgrade, &mut effects);
                }
                let view = Box::new(controller.view(self.settings));
                replica.step(log, Event::View(view), &mut effects);
            }
            Input::Down(id, fault) => {
                match fault {
                    FaultKind::CutOff | FaultKind::Crash => {}
                    FaultKind::PowerFailure => log.lose_tail(0),
                    FaultKind::LostDisk => *log = SmallLog::default(),
                }
                *broker = started(id, *log);
                return effects;
            }
        }
        if effects.contains(&Effect::Flush) {
            log.flush();
            replica.step(log, Event::Flushed(log.end()), &mut effects);
        }
        if pauses(&effects) {
            replica.step(log, Event::Timeout(Timer::FetchRetry), &mut effects);
        }
        replica.forget_irrelevant_state(false);
        effects
    }
}

/// A new process. Its checkpoint of the high watermark is older than the records, which is the worse case.
fn started(id: NodeId, log: SmallLog) -> Broker {
    let partition = TopicPartition::default();
    let replica = Replica::new(NO_BUG, partition, id, Offset::ZERO, Producers::default());
    Broker { stop: None, replica, log }
}
