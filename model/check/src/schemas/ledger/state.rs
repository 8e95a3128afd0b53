//! The state of the model, and its steps.

use kraft_model::coordinator::Fold;
use kraft_model::schemas::{
    Basis, Change, Effect, Event, Key, Outcome, Record, Refusal, Registrar, Registry,
    RegistryService,
};
use kraft_model::{Epoch, Offset};

use super::Action;
use super::LedgerModel;
use super::foreign::Foreign;
use super::invariants::{ALLOWED, ANSWERED, KEPT, NUMBERED, READ, REPEATED, RESOLVED, TRUE_REASON};
use super::queries::{compare, compare_names};
use super::request::{Request, Wanted};
use super::told::{Compared, Ledger};
use super::world::{Scope, Slot};
use crate::Mutated;
use crate::judged::{Findings, Move, ensure};

/// Each step begins at this offset, so that states do not differ in offsets alone.
const BASE: Offset = Offset(100);

pub(super) type Response = Result<Outcome, Refusal>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Input {
    Ask(Request),
    /// The leader is deposed before a commit, and is then asked again.
    Interrupt(Request),
    /// The node compares a schema, and other changes may overtake its registration.
    Compare(Wanted),
    /// That registration reaches the machine.
    Submit,
    /// The other registry with this number writes to the log.
    Write(u8, Foreign),
    /// A client uses unusual names.
    Name,
}

/// A registration on its way to the machine.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Pending {
    pub wanted: Wanted,
    pub(crate) compared: Compared,
    basis: Basis,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct State {
    /// It has replayed every record.
    pub registry: Registry,
    /// The records that compaction leaves.
    pub compacted: Vec<Record>,
    pub told: Ledger,
    pub pending: Option<Pending>,
    pub steps: u8,
    pub findings: Findings,
}

impl State {
    pub(super) fn initial(model: &LedgerModel) -> State {
        let mut state = State::default();
        state.registry.skip_to(BASE);
        for input in model.prelude {
            state.apply(model, *input);
        }
        state
    }

    pub(super) fn list_actions(&self, model: &LedgerModel, actions: &mut Vec<Action>) {
        if !self.findings.is_empty() {
            return;
        }
        let kind = if self.steps < model.depth { Move::Step } else { Move::Probe };
        actions.extend(model.steps.iter().copied().map(kind));
        let probes = model.probes.iter().flat_map(|menu| menu());
        actions.extend(probes.filter(|probe| !model.steps.contains(probe)).map(Move::Probe));
        actions.extend(self.pending.is_some().then_some(Move::Probe(Input::Submit)));
    }

    pub(super) fn after(&self, model: &LedgerModel, action: &Action) -> Option<State> {
        let (input, mut state) = (*action.event(), self.clone());
        state.apply(model, input);
        let is_gone = |target: Slot| state.registry.version(&target.place()).is_none();
        if !model.has_unruly_writers && state.told.referenced().any(is_gone) {
            state.findings.note(RESOLVED, Err("a live version refers to one that is gone"));
        }
        let is_new = matches!(action, Move::Step(_)) && state != *self;
        state.steps += 1;
        (is_new || !state.findings.is_empty()).then_some(state)
    }

    /// Returns the response, if the input is a request that gets one.
    pub(super) fn apply(&mut self, model: &LedgerModel, input: Input) -> Option<Response> {
        match input {
            Input::Ask(request) => {
                return self.ask(model, request, request.change(&self.registry), false);
            }
            Input::Submit => {
                let Pending { wanted, compared, basis } = self.pending.take()?;
                let is_stale = compared != self.told.compared(wanted);
                return self.ask(model, Request::Register(wanted), wanted.change(basis), is_stale);
            }
            Input::Interrupt(request) => self.interrupt(model, request),
            Input::Compare(wanted) => {
                let (compared, basis) = (self.told.compared(wanted), wanted.basis(&self.registry));
                self.pending.get_or_insert(Pending { wanted, compared, basis });
            }
            Input::Write(writer, foreign)
                if model.has_unruly_writers || foreign.is_orderly(&self.told) =>
            {
                let records = foreign.records(writer);
                replay(&mut self.registry, &records);
                self.compact(model, &records);
                foreign.tell(&mut self.told);
                self.read(model, records.len());
            }
            Input::Write(..) => {}
            Input::Name => self.findings.note(READ, compare_names()),
        }
        None
    }

    fn leader(&self, model: &LedgerModel, effects: &mut Vec<Effect>) -> Registrar<Mutated> {
        let mut machine = Registrar::of(RegistryService, model.rules);
        machine.step(Event::Loaded(Box::new(self.registry.clone())), effects);
        machine.step(Event::Lead { epoch: Epoch(0), next: BASE }, effects);
        machine
    }

    fn ask(
        &mut self,
        model: &LedgerModel,
        request: Request,
        change: Change,
        is_stale: bool,
    ) -> Option<Response> {
        let (mut effects, mut written) = (Vec::new(), Vec::new());
        let mut machine = self.leader(model, &mut effects);
        machine.step(Event::Request { id: 1, request: change, entropy: 0 }, &mut effects);
        if let [Effect::Append { base: BASE, records }] = &effects[..] {
            written.clone_from(records);
            effects.clear();
            let (records, end) = (written.clone(), BASE.plus(written.len() as i64));
            machine.step(Event::Committed { base: BASE, records, end }, &mut effects);
        }
        let [Effect::Reply { id: 1, response }] = &effects[..] else {
            self.findings.note(ANSWERED, Err("the change is not one batch, and then one response"));
            return None;
        };
        self.judge(request, response, is_stale, &written);
        self.compact(model, &written);
        if let Ok(outcome) = response {
            self.told.note(request, outcome);
        }
        if response.is_ok() || !written.is_empty() {
            self.registry = machine.committed().clone();
            self.read(model, written.len());
        }
        Some(response.clone())
    }

    fn judge(&mut self, request: Request, response: &Response, is_stale: bool, written: &[Record]) {
        let State { told, findings, .. } = self;
        if let Some(entry) = told.repeated(request) {
            let same = Ok(Outcome::Registered { id: entry.id, version: entry.slot.number });
            let is_same = *response == same && written.is_empty();
            return findings.note(REPEATED, ensure(is_same, "the subject has this schema already"));
        }
        let obstacles = if is_stale { vec![Refusal::Stale] } else { told.obstacles(request) };
        match response {
            Ok(outcome) => {
                findings
                    .note(ALLOWED, ensure(obstacles.is_empty(), "the request had to be refused"));
                findings.note(NUMBERED, told.judge_outcome(request, outcome));
            }
            Err(reason) => {
                findings.note(TRUE_REASON, ensure(obstacles.contains(reason), "that is not so"))
            }
        }
    }

    /// The request comes twice, so that the second response depends on the uncommitted records of the first.
    fn interrupt(&mut self, model: &LedgerModel, request: Request) {
        let mut effects = Vec::new();
        let mut machine = self.leader(model, &mut effects);
        let ask = |id| Event::Request { id, request: request.change(&self.registry), entropy: 0 };
        for event in [ask(1), ask(2), Event::LostLeadership, ask(3)] {
            machine.step(event, &mut effects);
        }
        if matches!(effects.first(), Some(Effect::Append { .. })) {
            effects.retain(|effect| !matches!(effect, Effect::Append { .. }));
            let refusals =
                [1, 2, 3].map(|id| Effect::Reply { id, response: Err(Refusal::NotLeader) });
            self.findings.note(
                ANSWERED,
                ensure(effects == refusals, "a client is not sent to the next leader"),
            );
            self.findings.note(READ, compare(machine.latest(), &self.told));
        }
    }

    /// A long decision takes several batches, and a failover may keep only the first ones. So no record may lose an id.
    fn compact(&mut self, model: &LedgerModel, records: &[Record]) {
        if model.has_unruly_writers {
            return;
        }
        for (count, record) in (1..).zip(records) {
            self.compacted
                .retain(|old| (&old.key, &old.spelling) != (&record.key, &record.spelling));
            if record.value.is_some() {
                let at = self.compacted.partition_point(|old| lane(&old.key) <= lane(&record.key));
                self.compacted.insert(at, record.clone());
            } else if count < records.len() {
                let next = self.successor();
                let is_kept = |context: &Scope| {
                    next.highest_id(context.context_name()) >= self.told.highest_id(*context)
                };
                let are_kept = Scope::CONTEXTS.iter().all(is_kept);
                self.findings
                    .note(KEPT, ensure(are_kept, "a part of the decision loses the highest id"));
            }
        }
    }

    fn successor(&self) -> Registry {
        let mut registry = Registry::default();
        replay(&mut registry, &self.compacted);
        registry.skip_to(BASE);
        registry
    }

    /// Reads from the leader after so many new records, and from a successor that has only the compacted log.
    fn read(&mut self, model: &LedgerModel, records: usize) {
        let is_at_end = self.registry.end() == BASE.plus(records as i64);
        self.findings.note(READ, ensure(is_at_end, "the registry is not at the end of its log"));
        self.registry.skip_to(BASE);
        self.findings.note(READ, compare(&self.registry, &self.told));
        if records > 0 && !model.has_unruly_writers {
            let successor = self.successor();
            if successor != self.registry {
                let verdict = compare(&successor, &self.told);
                self.findings.note(
                    KEPT,
                    verdict.and(Err("the new leader has another state than the old one")),
                );
            }
        }
    }
}

fn replay(registry: &mut Registry, records: &[Record]) {
    for record in records {
        let Ok(()) = registry.replay(registry.end(), record);
    }
}

/// The order of records counts only within a lane. The compacted log is sorted by lanes, which saves states.
#[derive(PartialEq, PartialOrd)]
enum Lane<'a> {
    Key(&'a Key),
    Subject(&'a str),
}

fn lane(key: &Key) -> Lane<'_> {
    match key {
        Key::Version((subject, _)) | Key::DeleteSubject(subject) => Lane::Subject(subject),
        other => Lane::Key(other),
    }
}
