//! The effects of each action on the state.

use std::cell::RefCell;
use std::rc::Rc;

use kraft_model::invariant::replica::leaders_high_watermark_never_falls;
use kraft_model::log::{Extent, Log};
use kraft_model::replica::small_log::SmallBatch;
use kraft_model::replica::{
    Acks, Effects, Event, Fetch, FetchOutcome, FetchPosition, Fetched, Objection, Timer,
};
use kraft_model::{BrokerEpoch, LeaderEpoch, NodeId, Offset};

use super::action::Action;
use super::config::ReplicaModel;
use super::controller::{BROKERS, Controller, Stop, node};
use super::shell::{Shell, Shells};
use super::state::{AlterMessage, Broker, FetchMessage, History, State};
use crate::memo::Memo;
use crate::observed::{alter_response, fetch_outcome, flushes_first, objection, overrules, pauses};
use crate::shared::Shared;

/// The input of a replica's step.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Input {
    Event(Event<SmallBatch>),
    /// The present metadata, and whether records are flushed before they are acknowledged.
    Metadata(Shared<Controller>, bool),
}

/// The key of a cached step.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Step {
    input: Input,
    has_lag_timers: bool,
}

thread_local! {
    static STEPS: RefCell<Memo<Broker, Step, Rc<Effects>>> = RefCell::new(Memo::new(9));
}

impl ReplicaModel {
    pub(super) fn initial(&self) -> State {
        let rules = self.rules;
        let mut state = State {
            brokers: std::array::from_fn(|index| Shared::new(Broker::new(index, rules))),
            controller: Shared::new(Controller::new()),
            fetches: Default::default(),
            alters: Default::default(),
            history: History::default(),
            left: self.left,
            shells: self.shells.map(|left| Shared::new(Shells { left, ..Shells::default() })),
        };
        if !self.is_fresh {
            (0..BROKERS).for_each(|index| self.replay(&mut state, index));
        }
        self.send_waiting_requests(&mut state);
        for action in self.prelude {
            self.act(&mut state, *action);
            self.send_waiting_requests(&mut state);
        }
        state
    }

    pub(super) fn act(&self, state: &mut State, action: Action) {
        match action {
            Action::Append { leader } => self.append(state, usize::from(leader), Acks::All),
            Action::Resend { leader } => self.resend(state, usize::from(leader)),
            Action::AppendLate { leader } => self.append_late(state, usize::from(leader)),
            Action::Replay { broker } => self.replay(state, usize::from(broker)),
            Action::Fetch { follower, leader } => {
                self.fetch(state, usize::from(follower), usize::from(leader));
            }
            Action::AnswerFetch { follower, leader } => {
                self.serve(state, usize::from(follower), usize::from(leader));
            }
            Action::ReceiveFetchResponse { follower, leader } => {
                self.take(state, usize::from(follower), usize::from(leader));
            }
            Action::LoseFetch { follower, leader } => {
                state.fetches[usize::from(follower)][usize::from(leader)] = None;
            }
            Action::Decide { leader } => self.decide(state, usize::from(leader)),
            Action::ReceiveAlterResponse { leader } => {
                self.receive_alter_response(state, usize::from(leader))
            }
            Action::LoseAlter { leader } => state.alters[usize::from(leader)] = None,
            Action::RetryAlter { leader } => {
                self.expire_timer(state, usize::from(leader), Timer::AlterRetry);
            }
            Action::FindSilent { leader, follower } => {
                self.find_silent(state, usize::from(leader), usize::from(follower));
            }
            Action::Flush { broker } => {
                let index = usize::from(broker);
                state.brokers[index].change(|broker| broker.log.flush());
                let end = state.brokers[index].log.end();
                self.step(state, index, Event::Flushed(end));
            }
            Action::Fence { broker } => {
                state.left.fences -= 1;
                state.controller.change(|it| it.fence(usize::from(broker), self.rules));
            }
            Action::Unfence { broker } => {
                state.controller.change(|it| it.unfence(usize::from(broker), self.rules));
            }
            Action::Stop { broker } => {
                state.left.clean_stops -= 1;
                self.go_down(state, usize::from(broker), Stop::Clean);
            }
            Action::Crash { broker, kept } => {
                state.left.lossy_stops -= 1;
                state.brokers[usize::from(broker)].change(|broker| broker.log.lose_tail(kept));
                self.go_down(state, usize::from(broker), Stop::Lossy);
            }
            Action::Restart { broker } => self.restart(state, usize::from(broker)),
            Action::Report { broker } => {
                let (index, State { brokers, controller, .. }) = (usize::from(broker), state);
                controller.change(|it| self.report(it, index, &brokers[index]));
            }
            Action::AppendWithAcks0 { leader } => {
                self.append_weakly(state, leader.into(), Acks::None)
            }
            Action::AppendWithAcks1 { leader } => {
                self.append_weakly(state, leader.into(), Acks::Leader)
            }
            Action::ExpireRequest { leader, place } => {
                self.expire_request(state, leader.into(), place.into())
            }
            Action::ExpireLag { leader, follower } => {
                self.expire_lag(state, leader.into(), follower.into())
            }
            Action::ExpireAlter { leader } => self.expire_alter(state, leader.into()),
            Action::FailFetch { follower } => self.fail_fetch(state, follower.into()),
            Action::DeleteRecords { leader } => self.delete_records(state, leader.into()),
        }
    }

    pub(super) fn report(&self, controller: &mut Controller, index: usize, broker: &Broker) {
        if let Some(report) = broker.replica.log_report(&broker.log) {
            controller.report(index, report, self.rules);
        }
    }

    fn replay(&self, state: &mut State, index: usize) {
        let metadata = Input::Metadata(state.controller.clone(), self.flush);
        self.step_input(state, index, metadata);
    }

    /// A fetch, its response, and an objection with its own response, as one step.
    fn fetch(&self, state: &mut State, follower: usize, leader: usize) {
        let Some((_, fetch)) = self.wanted(state, follower) else { return };
        let Some(answer) = self.answer(state, &fetch, leader) else { return };
        if let Some(objection) = self.receive(state, follower, leader, answer)
            && self.object(state, (follower, fetch.broker_epoch), leader, objection)
        {
            self.step(state, follower, Event::Overruled { leader: node(leader), objection });
        }
    }

    /// The follower gets a response. Returns its objection, if it has one.
    fn receive(
        &self,
        state: &mut State,
        follower: usize,
        leader: usize,
        answer: Fetched<SmallBatch>,
    ) -> Option<Objection> {
        let effects = self.step(state, follower, Event::Fetched { leader: node(leader), answer });
        if flushes_first(&effects) {
            state.brokers[follower].change(|broker| broker.log.flush());
        }
        if pauses(&effects) {
            self.step(state, follower, Event::Timeout(Timer::FetchRetry));
        }
        objection(&effects)
    }

    /// The leader gets an objection. Returns whether it overrules the follower.
    fn object(
        &self,
        state: &mut State,
        (follower, broker_epoch): (usize, BrokerEpoch),
        leader: usize,
        objection: Objection,
    ) -> bool {
        let event = Event::Objection { follower: node(follower), broker_epoch, objection };
        overrules(&self.step(state, leader, event))
    }

    fn serve(&self, state: &mut State, follower: usize, leader: usize) {
        let fetch = match state.fetches[follower][leader].as_deref() {
            Some(&FetchMessage::Request(fetch)) => fetch,
            Some(&FetchMessage::Objection(epoch, objection)) => {
                let is_overruled = self.object(state, (follower, epoch), leader, objection);
                let response =
                    is_overruled.then(|| Shared::new(FetchMessage::Overruled(objection)));
                state.fetches[follower][leader] = response;
                return;
            }
            _ => return,
        };
        if let Some(answer) = self.answer(state, &fetch, leader) {
            state.fetches[follower][leader] = Some(Shared::new(FetchMessage::Response(answer)));
        } else if !self.is_wanted(state, &fetch, leader as u8) {
            state.fetches[follower][leader] = None;
        }
    }

    /// The leader's response, if it has an effect.
    fn answer(
        &self,
        state: &mut State,
        fetch: &Fetch,
        leader: usize,
    ) -> Option<Fetched<SmallBatch>> {
        let effects = self.step(state, leader, Event::Fetch(*fetch));
        let outcome = fetch_outcome(&effects)?;
        let log = &state.brokers[leader].log;
        let outcome = outcome.map(&mut |from| log.read(*from));
        let follower = &state.brokers[fetch.follower.0 as usize];
        let position = fetch.position;
        has_news(&outcome, follower).then_some(Fetched { position, outcome })
    }

    fn take(&self, state: &mut State, follower: usize, leader: usize) {
        let exchange = state.fetches[follower][leader].take();
        match exchange.as_deref() {
            Some(FetchMessage::Response(answer)) => {
                let epoch = state.controller.broker_epoch(follower);
                let objection = self.receive(state, follower, leader, answer.clone());
                let next = objection.map(|it| Shared::new(FetchMessage::Objection(epoch, it)));
                state.fetches[follower][leader] = next;
            }
            Some(&FetchMessage::Overruled(objection)) => {
                self.step(state, follower, Event::Overruled { leader: node(leader), objection });
            }
            _ => {}
        }
    }

    fn decide(&self, state: &mut State, leader: usize) {
        let Some(&AlterMessage::Request { sender, proposal }) = state.alters[leader].as_deref()
        else {
            return;
        };
        let decide = |it: &mut Controller| it.alter(leader, sender, &proposal, self.rules);
        let answer = state.controller.change(decide);
        let answered = Shared::new(AlterMessage::Response { proposal, answer });
        state.alters[leader] = state.brokers[leader].is_up().then_some(answered);
    }

    fn receive_alter_response(&self, state: &mut State, leader: usize) {
        let Some(&AlterMessage::Response { proposal, answer }) = state.alters[leader].as_deref()
        else {
            return;
        };
        state.alters[leader] = None;
        self.step(state, leader, alter_response(proposal, answer));
    }

    fn find_silent(&self, state: &mut State, leader: usize, follower: usize) {
        let before = state.brokers[leader].replica.clone();
        self.step(state, leader, Event::FollowerSilent(node(follower)));
        if state.brokers[leader].replica != before {
            state.left.silences -= 1;
        }
    }

    /// The process ends. Its connections break, but an AlterPartition that it has sent can still
    /// arrive.
    fn go_down(&self, state: &mut State, index: usize, stop: Stop) {
        let checkpoint = state.brokers[index].replica.high_watermark();
        state.brokers[index].change(|broker| broker.go_down(index, stop, checkpoint, self.rules));
        state.change_shells(|shells| shells.brokers[index] = Shell::default());
        if matches!(state.alters[index].as_deref(), Some(AlterMessage::Response { .. })) {
            state.alters[index] = None;
        }
        for other in 0..BROKERS {
            state.fetches[index][other] = None;
            state.fetches[other][index] = None;
        }
    }

    /// B1: the broker registers, and ignores older metadata.
    fn restart(&self, state: &mut State, index: usize) {
        let Some(stop) = state.brokers[index].stop else { return };
        state.brokers[index].change(|broker| broker.stop = None);
        state.alters[index] = None;
        state.controller.change(|it| it.register(index, stop, self.flush, self.rules));
        self.replay(state, index);
    }

    /// Steps a broker's replica, and updates the history.
    pub(super) fn step(
        &self,
        state: &mut State,
        index: usize,
        event: Event<SmallBatch>,
    ) -> Rc<Effects> {
        self.step_input(state, index, Input::Event(event))
    }

    fn step_input(&self, state: &mut State, index: usize, input: Input) -> Rc<Effects> {
        let State { brokers, history, .. } = state;
        let before = leadership(&brokers[index]);
        let step = Step { input, has_lag_timers: self.has_lag_timers() };
        let effects = STEPS.with_borrow_mut(|steps| {
            steps.step(&mut brokers[index], step, |Broker { replica, log, .. }, step| {
                let event = match step.input {
                    Input::Event(event) => event,
                    Input::Metadata(now, flush) => Event::View(Box::new(now.view(flush))),
                };
                let mut effects = Effects::new();
                replica.step(log, event, &mut effects);
                if !(step.has_lag_timers && replica.is_leader()) {
                    replica.forget_irrelevant_state(false);
                }
                Rc::new(effects)
            })
        });
        let broker = &brokers[index];
        history.high_watermark_fell |=
            !leaders_high_watermark_never_falls(before, leadership(broker));
        history.observed.note(&**broker, &effects);
        if self.left.resends > 0 {
            // A duplicate is acknowledged also if its original was deleted, on this broker or only on an earlier leader.
            let starts = brokers.iter().map(|broker| broker.log.start());
            history.observed.forget_acknowledged_below(starts.max().unwrap_or_default());
        }
        self.run_effects(state, index, &effects);
        effects
    }

    /// Sends the requests that brokers are waiting to send, if their connections are free.
    pub(super) fn send_waiting_requests(&self, state: &mut State) {
        for index in 0..BROKERS {
            if self.fetches_in_flight {
                self.ask(state, index);
            }
            if state.alters[index].is_none()
                && let Some(proposal) = state.brokers[index].replica.open_proposal()
            {
                let sender = state.controller.broker_epoch(index);
                let request = AlterMessage::Request { sender, proposal };
                state.alters[index] = Some(Shared::new(request));
            }
        }
    }

    /// Sends the follower's fetch, unless one is in flight to that leader.
    fn ask(&self, state: &mut State, index: usize) {
        let Some((leader, fetch)) = self.wanted(state, index) else { return };
        state.fetches[index][leader]
            .get_or_insert_with(|| Shared::new(FetchMessage::Request(fetch)));
    }

    pub(super) fn open_fetch(
        &self,
        state: &State,
        index: usize,
    ) -> Option<(NodeId, FetchPosition)> {
        match state.shell(index) {
            Some(shell) => shell.fetch,
            None => state.brokers[index].replica.fetching(),
        }
    }

    /// The follower's leader and its next fetch.
    fn wanted(&self, state: &State, index: usize) -> Option<(usize, Fetch)> {
        let (leader, position) = self.open_fetch(state, index)?;
        let broker_epoch = state.controller.broker_epoch(index);
        Some((leader.0 as usize, Fetch { follower: node(index), broker_epoch, position }))
    }

    /// Whether the follower still waits for the response to this fetch.
    pub(super) fn is_wanted(&self, state: &State, fetch: &Fetch, leader: u8) -> bool {
        let follower = &state.brokers[fetch.follower.0 as usize];
        follower.replica.fetching() == Some((node(usize::from(leader)), fetch.position))
    }
}

/// The leader epoch if the broker leads, and its high watermark.
fn leadership(Broker { replica, .. }: &Broker) -> (Option<LeaderEpoch>, Offset) {
    (replica.is_leader().then(|| replica.leader_epoch()), replica.high_watermark())
}

/// Whether a response has an effect on the follower. A refusal has none: the follower repeats the
/// fetch. A fetch without new records and without a higher high watermark or start is parked.
fn has_news(outcome: &FetchOutcome<SmallBatch>, follower: &Broker) -> bool {
    match outcome {
        FetchOutcome::Records { records, high_watermark, log_start } => {
            records.end() > records.base()
                || *high_watermark > follower.replica.high_watermark()
                || *log_start > follower.log.start()
        }
        FetchOutcome::Diverging(_)
        | FetchOutcome::OutOfRange { .. }
        | FetchOutcome::OutOfRangeWithProducers { .. }
        | FetchOutcome::Shorter(_) => true,
        FetchOutcome::Refused(_) => false,
    }
}
