//! The coordinator machine.

use std::collections::VecDeque;

use crate::{Bug, Epoch, Machine, Offset, Rules, Shipped, variants};

use super::fold::Fold;
use super::service::{Effect, Event, RecordOf, RequestId, Service, Step, Unfinished, Waiting};

/// One node's coordinator over one log. It is active while its node leads the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Coordinator<S: Service, R = Shipped> {
    pub(super) service: S,
    pub(super) rules: R,
    pub(super) committed: S::State,
    pub(super) leading: Option<Leading<S>>,
}

/// State that exists only while the node leads the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Leading<S: Service> {
    pub latest: S::State,
    /// Effects that wait for a commit, in the order of the log.
    pub waiting: VecDeque<Waiting<S>>,
    pub active: S::Active,
}

impl<S: Service, R: Rules> Coordinator<S, R> {
    /// A coordinator that is not active, without committed records.
    pub fn of(service: S, rules: R) -> Self {
        Coordinator { service, rules, committed: S::State::default(), leading: None }
    }

    pub fn service(&self) -> &S {
        &self.service
    }

    /// The state after the committed records. It is used for queries that do not need the latest
    /// decisions.
    pub fn committed(&self) -> &S::State {
        &self.committed
    }

    /// The state for decisions: the committed one, or on an active coordinator also with the
    /// records that it has appended since. Its end is the offset of the next record.
    pub fn latest(&self) -> &S::State {
        self.leading.as_ref().map_or(&self.committed, |leading| &leading.latest)
    }

    /// The response to the latest request, if it waits for a commit.
    pub fn waiting_response(&self, request: RequestId) -> Option<&S::Response> {
        match &self.leading.as_ref()?.waiting.back()?.effect {
            Effect::Reply { id, response } if *id == request => Some(response),
            _ => None,
        }
    }

    pub fn is_active(&self) -> bool {
        self.leading.is_some()
    }

    /// Handles an event, and appends its effects to `fx`.
    pub fn step(&mut self, event: Event<S>, fx: &mut Vec<Effect<S>>) {
        variants::note(&event);
        match event {
            Event::Committed { base, records, end } => self.on_committed(base, &records, end, fx),
            Event::Loaded(state) => self.on_loaded(*state, fx),
            Event::Lead { epoch, next } => self.on_lead(epoch, next, fx),
            Event::Appended { end } => self.on_appended(end),
            Event::LostLeadership => self.on_lost_leadership(fx),
            Event::Request { id, request, entropy } => match self.decide(fx) {
                Some((service, active, mut step)) => {
                    variants::note(&request);
                    service.request(active, id, request, entropy, &mut step);
                }
                None => fx.push(Effect::Reply { id, response: S::not_active() }),
            },
            Event::Timeout(timer) => {
                if let Some((service, active, mut step)) = self.decide(fx) {
                    variants::note(&timer);
                    service.timeout(active, timer, &mut step);
                }
            }
            Event::Notice(notice) => {
                self.service.note(&notice);
                if let Some((service, active, mut step)) = self.decide(fx) {
                    variants::note(&notice);
                    service.notice(active, notice, &mut step);
                }
            }
        }
        variants::note_each(fx);
    }

    /// The arguments for the decisions of an active coordinator.
    pub(super) fn decide<'a>(
        &'a mut self,
        fx: &'a mut Vec<Effect<S>>,
    ) -> Option<(&'a S, &'a mut S::Active, Step<'a, S, R>)> {
        let Leading { latest, waiting, active } = self.leading.as_mut()?;
        let (committed, rules) = (self.committed.end(), self.rules);
        Some((&self.service, active, Step { latest, committed, waiting, rules, fx }))
    }

    fn on_committed(
        &mut self,
        base: Offset,
        records: &[RecordOf<S>],
        end: Offset,
        fx: &mut Vec<Effect<S>>,
    ) {
        for (index, record) in (0..).zip(records) {
            let offset = base.plus(index);
            if offset >= self.committed.end() && self.committed.replay(offset, record).is_err() {
                fx.push(Effect::Violation("a committed record does not fit the ones before it"));
                return;
            }
        }
        skip_to(&mut self.committed, end);
        if let Some(Leading { latest, waiting, .. }) = &mut self.leading {
            let committed = self.committed.end();
            // The log may have a record at its end that this coordinator did not append.
            skip_to(latest, committed);
            let due = waiting.partition_point(|waiting| waiting.until <= committed);
            fx.extend(waiting.drain(..due).map(|waiting| waiting.effect));
        }
    }

    fn on_loaded(&mut self, state: S::State, fx: &mut Vec<Effect<S>>) {
        if self.is_active() {
            fx.push(Effect::Violation("a snapshot replaces the state of an active coordinator"));
            return;
        }
        self.committed = state;
    }

    /// K3: all records of earlier leaders are committed now, and so in the committed state.
    fn on_lead(&mut self, epoch: Epoch, next: Offset, fx: &mut Vec<Effect<S>>) {
        self.on_lost_leadership(fx);
        let committed = self.committed.end();
        if next < committed {
            fx.push(Effect::Violation("the log of a new leader ends below what is committed"));
            return;
        }
        let (mut latest, mut waiting) = (self.committed.clone(), VecDeque::new());
        latest.skip_to(next);
        let (rules, waits) = (self.rules, &mut waiting);
        let mut step = Step { latest: &mut latest, committed, waiting: waits, rules, fx };
        let active = self.service.lead(epoch, &mut step);
        self.leading = Some(Leading { latest, waiting, active });
    }

    /// The next record of this coordinator comes after the new one in the log.
    fn on_appended(&mut self, end: Offset) {
        if let Some(leading) = &mut self.leading {
            skip_to(&mut leading.latest, end);
        }
    }

    /// K2: the next leader may overwrite uncommitted records, so no client can receive a response
    /// for them.
    fn on_lost_leadership(&mut self, fx: &mut Vec<Effect<S>>) {
        let Some(Leading { latest, mut waiting, active }) = self.leading.take() else { return };
        if self.rules.injects(Bug::KeepOverlay) {
            self.committed = latest;
        }
        if self.rules.injects(Bug::DeposedResponds) {
            fx.extend(waiting.drain(..).map(|waiting| waiting.effect));
        }
        let Unfinished { requests, timers } = S::resign(active);
        let unanswered = waiting.into_iter().filter_map(|waiting| match waiting.effect {
            Effect::Reply { id, .. } => Some(id),
            _ => None,
        });
        let ids = unanswered.chain(requests);
        fx.extend(ids.map(|id| Effect::Reply { id, response: S::not_active() }));
        fx.extend(timers.into_iter().map(Effect::CancelTimer));
    }
}

fn skip_to(state: &mut impl Fold, end: Offset) {
    if state.end() < end {
        state.skip_to(end);
    }
}

impl<S: Service, R: Rules, L> Machine<L> for Coordinator<S, R> {
    type Event = Event<S>;
    type Effect = Effect<S>;

    fn step(&mut self, _: &mut L, event: Event<S>, fx: &mut Vec<Effect<S>>) {
        Coordinator::step(self, event, fx);
    }
}
