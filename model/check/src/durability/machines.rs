//! Steps the machines of a state, and carries the messages between them.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use kraft_model::log::Log;
use kraft_model::metadata::partition::Brokers;
use kraft_model::proof::Findings;
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    Effect, Effects, Event, Fetch, Fetched, Origin, Producers, Replica, Timer,
};
use kraft_model::{ErrorCode, NodeId, Offset, TopicPartition};

use super::controller::{Controller, Request};
use super::fault::Trouble;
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
    Down(NodeId, Trouble),
}

type Decisions = Memo<Controller, (usize, Request), Result<(), ErrorCode>>;

/// Brokers are named by their places in the list of replicas.
pub(super) struct Machines<'a> {
    settings: &'a Settings,
    steps: RefCell<Memo<Broker, Input, Rc<Effects>>>,
    decisions: RefCell<Decisions>,
    pub findings: Cell<Findings>,
}

impl Machines<'_> {
    pub(super) fn new(settings: &Settings) -> Machines<'_> {
        let (steps, decisions) = (Memo::new(CACHE_BITS), Memo::new(CACHE_BITS));
        let (steps, decisions) = (RefCell::new(steps), RefCell::new(decisions));
        Findings::take();
        Machines { settings, steps, decisions, findings: Cell::default() }
    }

    /// Many stories leave the proof on purpose, and a step with pending findings would not be cached.
    fn keep_findings(&self) {
        let (earlier, new) = (self.findings.get(), Findings::take());
        let (broken, departure) =
            (earlier.broken.or(new.broken), earlier.departure.or(new.departure));
        self.findings.set(Findings { broken, departure });
    }

    /// A partition without records, in which each follower has fetched from the leader.
    pub(super) fn healthy(&self) -> State {
        let host = |&id| {
            let broker = Shared::new(self.started(id, SmallLog::default(), Offset::ZERO));
            Host { broker, trouble: None, island: None }
        };
        let hosts = self.settings.brokers().iter().map(host).collect();
        let mut state = State::new(hosts, Controller::new(self.settings));
        self.come_to_rest(&mut state);
        state
    }

    pub(super) fn write(&self, state: &mut State, index: usize) {
        let (request, batch) = (u64::from(state.sent), SmallBatch::new(state.sent, None));
        state.sent += 1;
        let (acks, origin) = (self.settings.acks, Origin::Client);
        self.step(state, index, Event::Append { request, batch, acks, origin });
    }

    pub(super) fn take_down(&self, state: &mut State, index: usize, trouble: Trouble) {
        self.give(state, index, Input::Down(self.settings.replicas[index].broker, trouble));
    }

    /// The follower fetches one record, if it reaches its leader. An objection and its response are part of that.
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
        let outcome = outcome.map(&mut |from| {
            let batch = state.hosts[source].broker.log.read(*from);
            SmallBatch { records: batch.records.iter().take(1).copied().collect(), ..batch }
        });
        let answer = Fetched { position, outcome };
        let effects = self.step(state, index, Event::Fetched { leader, answer });
        let Some(objection) = objection(&effects) else { return };
        let objects = Event::Objection { follower, broker_epoch, objection };
        if overrules(&self.step(state, source, objects)) {
            self.step(state, index, Event::Overruled { leader, objection });
        }
    }

    /// The leader that can remove this follower from the ISR, because only their link is cut.
    pub(super) fn leader_without(&self, state: &State, index: usize) -> Option<usize> {
        let partition = &state.controller.partition;
        let source = self.settings.index_of(partition.leader?);
        let (leader, follower) = (&state.hosts[source], &state.hosts[index]);
        let is_cut = leader.reaches_controller()
            && follower.reaches_controller()
            && !leader.reaches(follower);
        (is_cut && partition.isr.contains(&self.settings.replicas[index].broker)).then_some(source)
    }

    /// The leader's time for this follower is over. It removes only one that lags.
    pub(super) fn shrink(&self, state: &mut State, index: usize) {
        if let Some(source) = self.leader_without(state, index) {
            self.step(state, source, Event::FollowerSilent(self.settings.replicas[index].broker));
        }
    }

    /// Everything happens that needs only time, until nothing changes any more.
    pub(super) fn come_to_rest(&self, state: &mut State) {
        let brokers = self.settings.brokers();
        for (index, &id) in brokers.iter().enumerate() {
            if !state.hosts[index].reaches_controller() && state.controller.is_active(id) {
                self.tell(state, index, Request::Fence);
            }
        }
        loop {
            self.talk_to_controller(state);
            let before = state.clone();
            for index in 0..brokers.len() {
                self.fetch(state, index);
                self.shrink(state, index);
            }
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
                if !state.hosts[index].reaches_controller() {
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
        let decide = |known: &mut Controller, _| {
            let answer = known.decide(index, request, self.settings);
            self.keep_findings();
            answer
        };
        self.decisions.borrow_mut().step(&mut state.controller, (index, request), decide)
    }

    fn step(&self, state: &mut State, index: usize, event: Event<SmallBatch>) -> Rc<Effects> {
        self.give(state, index, Input::Event(event))
    }

    /// Changes one broker, and notes which records it acknowledges.
    fn give(&self, state: &mut State, index: usize, input: Input) -> Rc<Effects> {
        let handle = |broker: &mut Broker, input| {
            let effects = self.handle(broker, input);
            self.keep_findings();
            Rc::new(effects)
        };
        let effects = self.steps.borrow_mut().step(&mut state.hosts[index].broker, input, handle);
        for effect in effects.iter() {
            if let Effect::ProduceResponse { request, result: Ok(_) } = effect {
                state.acknowledge(*request as u8);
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
                let view = Box::new(controller.view(self.settings));
                replica.step(log, Event::View(view), &mut effects);
            }
            Input::Down(id, trouble) => {
                // Only a clean stop writes a checkpoint. An old one is the worse case.
                let mut high_watermark = Offset::ZERO;
                match trouble {
                    Trouble::CutFromReplicas | Trouble::CutOff | Trouble::Crashed => {}
                    Trouble::PowerFailure => log.lose_tail(0),
                    Trouble::LostDisk => *log = SmallLog::default(),
                    Trouble::Stopped => {
                        log.flush();
                        high_watermark = replica.high_watermark();
                    }
                }
                *broker = self.started(id, *log, high_watermark);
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

    /// A new process.
    fn started(&self, id: NodeId, log: SmallLog, high_watermark: Offset) -> Broker {
        let (rules, partition) = (self.settings.rules.of_machines(), TopicPartition::default());
        let replica = Replica::new(rules, partition, id, high_watermark, Producers::default());
        Broker { stop: None, replica, log }
    }
}
