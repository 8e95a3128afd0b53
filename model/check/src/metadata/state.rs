//! The state of the model. Each step of the controller is compared with that of the ghost.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use kraft_model::Epoch;
use kraft_model::metadata::{
    Controller, ControllerDefaults, Effect, Event, Fenced, Image, Notice, Record, Refusal, Request,
    Response, Timer,
};

use super::ghost::{CLUSTER, Ghost, ME, Told, is_cluster_action};
use super::images::{endpoints, missed_changes, untouched};
use crate::Mutated;

pub(super) const ANSWER: &str = "a right request is granted, and a wrong one gets its error";
pub(super) const TOLD: &str = "clients are told what was acknowledged";
pub(super) const PLACED: &str = "new replicas are spread over racks and active brokers";
pub(super) const TIMERS: &str = "exactly those timers run that the state calls for";
pub(super) const REPORTED: &str =
    "the controller reports every fencing, and stops only without a next epoch";
pub(super) const SNAPSHOT: &str = "a snapshot and the log give the same image";
pub(super) const CHANGES: &str = "the changes between two images name every replica that differs";
pub(super) const MISFIT: &str = "a record that does not fit is refused, and changes nothing";
pub(super) const RESTORED: &str =
    "restored metadata has all that its copy has, and uses no number again";
pub(super) const VALID: &str = "the metadata is valid wherever a failover can cut the log";
pub(super) const IDLE: &str = "a step without a consequence leaves no trace";
pub(super) const WAITS: &str = "a response waits for the commit of all that its decision has read";

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub(super) machine: Controller<Mutated>,
    pub(super) defaults: ControllerDefaults,
    pub(super) ghost: Ghost,
    pub(super) timers: BTreeSet<Timer>,
    pub(super) steps: u8,
    /// The controller has ended its process.
    pub(super) is_stopped: bool,
    /// The violated invariants, and how.
    pub(super) broken: BTreeMap<&'static str, String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    Ask(Request),
    Notify(Notice),
    Expire(Timer),
    Failover,
    /// A failover after another controller has written a valid record.
    Inherit(Record),
    /// A record that is invalid after the log is offered to all who replay records.
    Offer(Record),
    /// A failover to metadata that takes too many steps to reach.
    Skip(Jump),
    /// The metadata is restored from a copy that was made in this epoch of the quorum.
    Restore(Epoch),
    /// Steps on a copy of the state. They lead to a state only if they violate an invariant.
    Probe(Vec<Action>),
    /// All these requests arrive before the records of the first are committed.
    Overlap(Vec<Request>),
}

/// A change of the metadata that stands for very many steps.
#[derive(Clone, Copy, Debug)]
pub struct Jump {
    pub(super) words: &'static str,
    pub(super) change: fn(&mut Image),
}

impl PartialEq for Jump {
    fn eq(&self, other: &Jump) -> bool {
        self.words == other.words
    }
}

impl Eq for Jump {}

/// What the controller has done in one step.
#[derive(Default)]
struct Done {
    records: Vec<Record>,
    /// The number of records in each batch.
    batches: Vec<usize>,
    responses: Vec<Response>,
    started: BTreeSet<Timer>,
    fenced: Vec<Fenced>,
}

impl State {
    /// A cluster without brokers.
    pub(super) fn fresh(defaults: ControllerDefaults) -> State {
        let machine = Controller::with_rules(ME, CLUSTER, defaults, Mutated::SHIPPED);
        let told = Told::of(machine.latest());
        let ghost = Ghost { told, peers: Default::default(), watch: Default::default() };
        let (timers, broken) = Default::default();
        let mut state =
            State { machine, defaults, ghost, timers, steps: 0, is_stopped: false, broken };
        state.apply(Action::Failover);
        state
    }

    pub(super) fn after(mut self, actions: impl IntoIterator<Item = Action>) -> State {
        actions.into_iter().for_each(|action| self.apply(action));
        self
    }

    pub(super) fn apply(&mut self, action: Action) {
        let end = self.machine.latest().end;
        match action {
            Action::Ask(request) => {
                self.compare(ANSWER, request.speaks_for().is_some(), is_cluster_action(&request));
                self.step(Event::Request { id: 0, request, entropy: end.0 as u64 });
            }
            Action::Notify(notice) => drop(self.step(Event::Notice(notice))),
            Action::Expire(timer) => {
                self.timers.remove(&timer);
                self.step(Event::Timeout(timer));
            }
            Action::Failover => {
                let loaded = Image::load(end, &self.machine.committed().records());
                self.fail_over(Event::Loaded(Box::new(loaded.unwrap_or_default())));
            }
            Action::Inherit(record) => self.inherit(record),
            Action::Offer(record) => self.offer(record),
            Action::Skip(jump) => self.skip(jump),
            Action::Restore(epoch) => self.restore(epoch),
            Action::Overlap(requests) => self.overlap(requests),
            Action::Probe(actions) => actions.into_iter().for_each(|action| self.apply(action)),
        }
    }

    /// `meanwhile` happens while the controller is not active.
    pub(super) fn fail_over(&mut self, meanwhile: Event) {
        self.step(Event::LostLeadership);
        self.step(meanwhile);
        self.step(Event::Lead { epoch: Epoch(1), next: self.machine.committed().end });
    }

    /// Returns the controller's responses.
    pub(super) fn step(&mut self, event: Event) -> Vec<Response> {
        // Not the latest image: it shares nothing with the committed one, so everything would count as changed.
        let (before, told) = (self.machine.committed().clone(), self.ghost.told.clone());
        let done = self.run(event.clone());
        let expected = self.ghost.step(&event, self.defaults, &told, self.machine.latest());
        self.compare(REPORTED, self.is_stopped, expected.is_exhausted);
        if self.is_stopped {
            self.compare(ANSWER, done.responses, Vec::new());
            self.compare(TOLD, Told::of(self.machine.committed()), told);
            return Vec::new();
        }
        self.judge_batches(&event, &done.batches);
        let mut records = done.records;
        self.compare(ANSWER, &done.responses[..], expected.response.as_slice());
        self.compare(PLACED, expected.is_misplaced, false);
        self.compare(REPORTED, done.fenced, expected.fenced);
        let is_active = self.machine.is_active();
        let due = if is_active { self.ghost.watch.timers(self.defaults) } else { BTreeSet::new() };
        self.compare(TIMERS, (self.timers.clone(), done.started), (due, expected.started));
        if let Event::Committed { records: inherited, .. } = event {
            records.extend(inherited);
        }
        if *self.machine.committed() != before || self.ghost.told != told {
            self.compare_image(&before, &records);
        }
        done.responses
    }

    /// Runs the event and its effects, as the controller's shell does.
    fn run(&mut self, event: Event) -> Done {
        let (mut done, mut effects) = (Done::default(), Vec::new());
        self.machine.step(event, &mut effects);
        while !effects.is_empty() && !self.is_stopped {
            match effects.remove(0) {
                Effect::Append { base, records } => {
                    let end = base.plus(records.len() as i64);
                    done.batches.push(records.len());
                    done.records.extend_from_slice(&records);
                    self.machine.step(Event::Committed { base, records, end }, &mut effects);
                }
                Effect::Reply { response, .. } => done.responses.push(without_messages(response)),
                Effect::SetTimer(timer) => {
                    self.timers.insert(timer);
                    done.started.insert(timer);
                }
                Effect::CancelTimer(timer) => drop(self.timers.remove(&timer)),
                Effect::Service(report) => done.fenced.push(report),
                Effect::Violation(_) => self.is_stopped = true,
            }
        }
        done
    }

    /// `records` have led from `before` to the committed image. There are none if it was loaded.
    fn compare_image(&mut self, before: &Image, records: &[Record]) {
        let after = self.machine.committed().clone();
        let found = Told::of(&after);
        if found != self.ghost.told {
            self.compare(TOLD, found, self.ghost.told.clone());
        }
        let (found, expected) = endpoints(&after, &self.ghost.told);
        self.compare(TOLD, found, expected);
        self.compare(SNAPSHOT, Image::load(after.end, &after.records()).as_ref(), Ok(&after));
        self.compare(CHANGES, missed_changes(before, &after), Vec::new());
        if !records.is_empty() {
            self.compare(CHANGES, untouched(before, &after, records), Vec::new());
            self.judge_records(before, &after, records);
        }
    }

    pub(super) fn compare<T: PartialEq + Debug>(
        &mut self,
        invariant: &'static str,
        found: T,
        expected: T,
    ) {
        if found != expected {
            let how = || contrast(&format!("{found:?}"), &format!("{expected:?}"));
            self.broken.entry(invariant).or_insert_with(how);
        }
    }
}

/// Both texts around their first difference.
fn contrast(found: &str, expected: &str) -> String {
    const AROUND: usize = 400;
    let same = found.chars().zip(expected.chars()).take_while(|(one, other)| one == other).count();
    let part = |text: &str| -> String {
        text.chars().skip(same.saturating_sub(AROUND)).take(2 * AROUND).collect()
    };
    format!("found:    {}\nexpected: {}", part(found), part(expected))
}

pub(super) fn without_messages(mut response: Response) -> Response {
    fn strip<T>(result: &mut Result<T, Refusal>) {
        if let Err(refusal) = result {
            *refusal = refusal.code.into();
        }
    }
    match &mut response {
        Response::RegisterBroker(it) => strip(it),
        Response::Heartbeat(it) => strip(it),
        Response::UnregisterBroker(it) | Response::UpdateFeatures(it) => strip(it),
        Response::DeleteAcls(it) => strip(it),
        Response::CreateTopics(all) => all.iter_mut().for_each(|it| strip(&mut it.1)),
        Response::DeleteTopics(all) => all.iter_mut().for_each(|it| strip(&mut it.1)),
        Response::CreatePartitions(all) | Response::AlterUsers(all) => {
            all.iter_mut().for_each(|it| strip(&mut it.1));
        }
        Response::AlterConfigs(all) => all.iter_mut().for_each(|it| strip(&mut it.2)),
        Response::ReassignPartitions(all) => all.iter_mut().for_each(|it| strip(&mut it.1)),
        Response::CreateAcls(all) | Response::AlterQuotas(all) => all.iter_mut().for_each(strip),
        _ => {}
    }
    response
}
