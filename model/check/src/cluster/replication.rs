//! Produce requests, replication, and AlterPartition requests.

use std::cell::RefCell;
use std::rc::Rc;

use crate::memo::Memo;
use crate::observed::{alter_response, fetch_outcome, flushes_first, objection, overrules, pauses};
use crate::shared::Shared;
use kraft_model::LeaderEpoch;
use kraft_model::invariant::replica::leaders_high_watermark_never_falls;
use kraft_model::metadata::{ReportLogs, Request, RequestId, Response};
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    Acks, Effect, Effects, Event, Fetch, FetchOutcome, Fetched, Origin, Timer,
};

use super::action::Receiver;
use super::config::ClusterModel;
use super::quorum::{OPERATOR, alter_id, alter_request, report_id};
use super::state::{AlterMessage, Broker, LateCopy, State, node};

thread_local! {
    static STEPS: RefCell<Memo<Broker, Event<SmallBatch>, Rc<Effects>>> =
        RefCell::new(Memo::new(9));
}

impl ClusterModel {
    fn produce(&self, state: &mut State, leader: usize, value: u8) {
        let batch = SmallBatch::new(value, self.is_idempotent.then_some((1, value)));
        let (request, acks, origin) = (u64::from(value), Acks::All, Origin::Client);
        self.step(state, leader, Event::Append { request, batch, acks, origin });
    }

    pub(super) fn append(&self, state: &mut State, leader: usize) {
        state.left.appends -= 1;
        self.produce(state, leader, self.left.appends - state.left.appends - 1);
    }

    pub(super) fn resend(&self, state: &mut State, leader: usize) {
        state.left.resends -= 1;
        self.produce(state, leader, self.left.appends - state.left.appends - 1);
    }

    /// A fetch and its response, as one step. The response can be lost.
    pub(super) fn fetch(&self, state: &mut State, index: usize, lost: bool) {
        let broker = &state.brokers[index];
        let broker_epoch = broker.registration;
        let wanted = broker.replica.as_ref().and_then(|replica| replica.fetching());
        let Some((leader, position)) = wanted else { return };
        let fetch = Fetch { follower: node(index), broker_epoch, position };
        let at = leader.0 as usize;
        let effects = self.step(state, at, Event::Fetch(fetch));
        let answered = fetch_outcome(&effects);
        let (Some(outcome), Some(log), false) = (answered, state.brokers[at].disk, lost) else {
            return;
        };
        // A refusal has no effect: the follower repeats the fetch.
        if matches!(outcome, FetchOutcome::Refused(_)) {
            return;
        }
        let outcome = outcome.map(&mut |from| log.read(*from));
        let answer = Fetched { position, outcome };
        let effects = self.step(state, index, Event::Fetched { leader, answer });
        if flushes_first(&effects) {
            state.brokers[index].change(|broker| broker.disk.as_mut().map(SmallLog::flush));
        }
        if pauses(&effects) {
            self.step(state, index, Event::Timeout(Timer::FetchRetry));
        }
        let Some(objection) = objection(&effects) else { return };
        let event = Event::Objection { follower: node(index), broker_epoch, objection };
        if overrules(&self.step(state, at, event)) {
            self.step(state, index, Event::Overruled { leader, objection });
        }
    }

    pub(super) fn report(&self, state: &mut State, index: usize) {
        let broker = &state.brokers[index];
        let reports = Vec::from_iter(broker.log_report());
        let request = ReportLogs { broker: node(index), epoch: broker.registration, reports };
        state.brokers[index].change(|broker| broker.is_reporting = true);
        self.request(state, Receiver::Active, report_id(index), Request::ReportLogs(request));
    }

    pub(super) fn find_silent(&self, state: &mut State, leader: usize, follower: usize) {
        let before = state.brokers[leader].replica.clone();
        self.step(state, leader, Event::FollowerSilent(node(follower)));
        if state.brokers[leader].replica != before {
            state.left.silences -= 1;
        }
    }

    /// A controller handles an AlterPartition.
    pub(super) fn decide(&self, state: &mut State, index: usize, to: Receiver) {
        let Some(&AlterMessage::Request { run, sender, proposal }) = state.alters[index].as_deref()
        else {
            return;
        };
        let id = alter_id(index, run);
        let before = (to == Receiver::Deposed).then(|| state.clone());
        state.alters[index] = Some(Shared::new(AlterMessage::AwaitingCommit { id, proposal }));
        self.request(state, to, id, alter_request(index, sender, proposal));
        if let Some(before) = before.filter(|_| self.awaits_commit(state, index, id)) {
            *state = before;
        } else if state.brokers[index].run != run || !state.brokers[index].is_up() {
            // The process that has sent the request is gone.
            state.alters[index] = None;
        }
    }

    fn awaits_commit(&self, state: &State, index: usize, wanted: RequestId) -> bool {
        matches!(state.alters[index].as_deref(), Some(AlterMessage::AwaitingCommit { id, .. }) if *id == wanted)
    }

    /// The first copy of a repeated AlterPartition arrives.
    pub(super) fn decide_late(&self, state: &mut State) {
        let Some(late_copy) = state.late_copy.take() else { return };
        let LateCopy { from, sender, proposal } = *late_copy;
        let request = alter_request(usize::from(from), sender, proposal);
        self.request(state, Receiver::Active, OPERATOR, request);
    }

    /// The controller has responded to an AlterPartition. If the request failed as a whole, it is
    /// sent again at once (L3).
    pub(super) fn alteration_decided(
        &self,
        state: &mut State,
        index: usize,
        id: RequestId,
        response: Response,
    ) {
        let Some(&AlterMessage::AwaitingCommit { id: awaited, proposal }) =
            state.alters[index].as_deref()
        else {
            return;
        };
        if awaited != id {
            return;
        }
        let answers = match response {
            Response::AlterPartition(Ok(answers)) => answers,
            _ => Vec::new(),
        };
        state.alters[index] = answers
            .first()
            .map(|&(_, answer)| Shared::new(AlterMessage::Response { proposal, answer }));
    }

    /// The leader receives the response.
    pub(super) fn receive_alter_response(&self, state: &mut State, index: usize) {
        let Some(&AlterMessage::Response { proposal, answer }) = state.alters[index].as_deref()
        else {
            return;
        };
        state.alters[index] = None;
        self.step(state, index, alter_response(proposal, answer));
    }

    /// The link breaks, and the request is sent again. The first copy is lost or late, or the
    /// controller has handled it already.
    pub(super) fn repeat(&self, state: &mut State, index: usize) {
        state.left.repeats -= 1;
        if let Some(&AlterMessage::Request { sender, proposal, .. }) =
            state.alters[index].as_deref()
        {
            let late_copy = LateCopy { from: index as u8, sender, proposal };
            state.late_copy = Some(Shared::new(late_copy));
        }
        state.alters[index] = None;
    }

    /// Steps a broker's replica, and updates the history.
    pub(super) fn step(
        &self,
        state: &mut State,
        index: usize,
        event: Event<SmallBatch>,
    ) -> Rc<Effects> {
        let State { brokers, history, .. } = state;
        let before = leadership(&brokers[index]);
        let effects = STEPS.with_borrow_mut(|steps| {
            steps.step(&mut brokers[index], event, |Broker { replica, disk, .. }, event| {
                let mut effects = Effects::new();
                if let (Some(replica), Some(log)) = (replica, disk) {
                    replica.step(log, event, &mut effects);
                    replica.forget_irrelevant_state(true);
                }
                Rc::new(effects)
            })
        });
        let broker = &brokers[index];
        history.high_watermark_fell |=
            !leaders_high_watermark_never_falls(before, leadership(broker));
        history.observed.note(&**broker, &effects);
        for effect in effects.iter() {
            if let Effect::Reject { why: invariant, .. } | Effect::Violation(invariant) = effect {
                history.violation = Some(invariant);
            } else if let Effect::Object { objection, .. } = effect
                && objection.log_start.is_none()
            {
                history.violation = Some("a leader lacks records that its follower has committed");
            }
        }
        effects
    }

    /// Sends the AlterPartition requests that leaders are waiting to send, if their connections are
    /// free.
    pub(super) fn send_waiting_requests(&self, state: &mut State) {
        for index in 0..state.brokers.len() {
            if state.alters[index].is_some() {
                continue;
            }
            let Broker { run, registration, ref replica, .. } = *state.brokers[index];
            if let Some(proposal) = replica.as_ref().and_then(|replica| replica.open_proposal()) {
                let request = AlterMessage::Request { run, sender: registration, proposal };
                state.alters[index] = Some(Shared::new(request));
            }
        }
    }
}

/// The leader epoch if the broker leads, and its high watermark.
fn leadership(broker: &Broker) -> (Option<LeaderEpoch>, kraft_model::Offset) {
    let Some(replica) = &broker.replica else { return (None, kraft_model::Offset::ZERO) };
    (replica.is_leader().then(|| replica.leader_epoch()), replica.high_watermark())
}
