//! The state of the model. Each step of the controller is compared with that of the ghost.

use std::collections::BTreeSet;
use std::fmt::Debug;

use kraft_model::metadata::{
    Controller, ControllerDefaults, Effect, Event, FormatLevel, Image, Notice, Refusal, Request,
    Response, Timer,
};
use kraft_model::{Epoch, NodeId, TopicPartition};

use super::ghost::{CLUSTER, Ghost, ME, Told};
use crate::Mutated;

pub const ANSWER: &str = "a right request is granted, and a wrong one gets its error";
pub const TOLD: &str = "clients are told what was acknowledged";
pub const PLACED: &str = "new replicas are spread over racks and active brokers";
pub const TIMERS: &str = "exactly those timers run that the state calls for";
pub const REPORTED: &str = "the controller reports every fencing, and no violation";
pub const SNAPSHOT: &str = "a snapshot and the log give the same image";
pub const CHANGES: &str = "the changes between two images name every replica that differs";

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub(super) machine: Controller<Mutated>,
    pub(super) ghost: Ghost,
    pub(super) timers: BTreeSet<Timer>,
    pub(super) steps: u8,
    /// The first violated invariant, and how.
    pub(super) broken: Option<(&'static str, String)>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    Ask(Request),
    Notify(Notice),
    Expire(Timer),
    Failover,
}

fn defaults() -> ControllerDefaults {
    ControllerDefaults { min_insync_replicas: 2, ..ControllerDefaults::default() }
}

impl State {
    /// A cluster without brokers.
    pub(super) fn fresh() -> State {
        let machine = Controller::with_rules(ME, CLUSTER, defaults(), Mutated(None));
        let told = Told::of(machine.latest());
        let ghost = Ghost { told, peers: Default::default(), watch: Default::default() };
        let mut state = State { machine, ghost, timers: BTreeSet::new(), steps: 0, broken: None };
        state.step(Event::Notice(Notice::Linked { node: ME, newest: FormatLevel::NEWEST }));
        state.apply(Action::Failover);
        state
    }

    pub(super) fn apply(&mut self, action: Action) {
        let end = self.machine.latest().end;
        match action {
            Action::Ask(request) => {
                self.step(Event::Request { id: 0, request, entropy: end.0 as u64 })
            }
            Action::Notify(notice) => self.step(Event::Notice(notice)),
            Action::Expire(timer) => {
                self.timers.remove(&timer);
                self.step(Event::Timeout(timer));
            }
            Action::Failover => {
                self.step(Event::LostLeadership);
                let image = self.machine.committed();
                let loaded = Image::load(end, &image.records()).unwrap_or_default();
                self.step(Event::Loaded(Box::new(loaded)));
                self.step(Event::Lead { epoch: Epoch(1), next: end });
            }
        }
    }

    fn step(&mut self, event: Event) {
        let (before, told) = (self.machine.latest().clone(), self.ghost.told.clone());
        let (mut effects, mut responses) = (Vec::new(), Vec::new());
        let (mut started, mut fenced, mut is_stopped) = (BTreeSet::new(), Vec::new(), false);
        self.machine.step(event.clone(), &mut effects);
        let expected = self.ghost.step(&event, defaults(), &told, self.machine.latest());
        while !effects.is_empty() {
            match effects.remove(0) {
                Effect::Append { base, records } => {
                    let end = base.plus(records.len() as i64);
                    self.machine.step(Event::Committed { base, records, end }, &mut effects);
                }
                Effect::Reply { response, .. } => responses.push(without_messages(response)),
                Effect::SetTimer(timer) => {
                    self.timers.insert(timer);
                    started.insert(timer);
                }
                Effect::CancelTimer(timer) => drop(self.timers.remove(&timer)),
                Effect::Service(report) => fenced.push(report),
                Effect::Violation(_) => is_stopped = true,
            }
        }
        self.compare(ANSWER, responses, Vec::from_iter(expected.response));
        self.compare(PLACED, expected.is_misplaced, false);
        let after = self.machine.committed().clone();
        if after != before || self.ghost.told != told {
            self.compare(TOLD, Told::of(&after), self.ghost.told.clone());
            self.compare(SNAPSHOT, Image::load(after.end, &after.records()).as_ref(), Ok(&after));
            self.compare(CHANGES, missed_changes(&before, &after), Vec::new());
        }
        let is_active = self.machine.is_active();
        let due = if is_active { self.ghost.watch.timers(defaults()) } else { BTreeSet::new() };
        self.compare(TIMERS, (self.timers.clone(), started), (due, expected.started));
        self.compare(REPORTED, (fenced, is_stopped), (expected.fenced, expected.is_exhausted));
    }

    fn compare<T: PartialEq + Debug>(&mut self, invariant: &'static str, found: T, expected: T) {
        if self.broken.is_none() && found != expected {
            self.broken = Some((invariant, format!("found:    {found:?}\nexpected: {expected:?}")));
        }
    }
}

/// The replicas that have changed or are gone, of which their broker would not learn.
fn missed_changes(before: &Image, after: &Image) -> Vec<(NodeId, TopicPartition)> {
    let mut missed = Vec::new();
    for me in (1..=3).map(NodeId) {
        let changes = after.changes_since(before, me);
        for (id, _) in before.partitions().chain(after.partitions()) {
            let view = |image: &Image| {
                let view = image.replica_view(id, 1, false)?;
                let retention =
                    image.topic_config(&image.topic(id.topic)?.name, "retention.ms", "");
                view.partition.replicas.contains(&me).then(|| (view, retention.to_owned()))
            };
            let (was, is) = (view(before), view(after));
            let is_gone = was.is_some() && is.is_none();
            let is_unnamed = is.is_some() && was != is && !changes.present.contains(&id);
            if is_unnamed || is_gone != changes.gone.contains(&id) {
                missed.push((me, id));
            }
        }
    }
    missed
}

fn without_messages(mut response: Response) -> Response {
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
