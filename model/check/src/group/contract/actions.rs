//! The actions of the model: which of them are possible in a state, and where they lead.

use kraft_model::collect::CollectByInsert;
use kraft_model::group::codec;

use crate::shared::Shared;

use super::bounds::{Contract, Fault, Role, START};
use super::invariants::UNCHANGED;
use super::spec::{Agreement, Generation, Phase, Spec, Stored};
use super::state::State;
use super::terms::{Id, Input, Sender, Timer};
use super::turn::Turn;
use super::wire::GROUPS;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Action {
    Input(Input),
    /// The log commits the records of the next decision.
    Committed,
    /// The log gets a record that is not the coordinator's.
    ControlRecord,
    /// The coordinator loses the leadership, and the first `kept` uncommitted batches survive. Then it
    /// leads again, or another broker does.
    Failover {
        kept: usize,
        is_another: bool,
    },
    /// Leads to another state only if a probe violates an invariant.
    Probes,
}

/// The most responses that wait for a commit.
const MAX_OWED: usize = 2;

impl Contract {
    pub(super) fn initial(&self) -> State {
        let mut stored = Stored::default();
        if self.generations.0 > 0 {
            let terms = Agreement { generation: self.generations.0, ..Agreement::default() };
            stored.generations.insert(GROUPS[0], Generation { terms, ..Generation::default() });
        }
        let keyed = stored.records().filter_map(|it| Some((codec::encode(&it)?.key, it)));
        let state = State {
            machine: self.coordinator(self.max_sizes.0),
            spec: Spec::load(stored.clone(), START, self.max_sizes.0),
            log: Shared::new(keyed.collect_by_insert()),
            committed: Shared::new(stored),
            tail: Vec::new(),
            owed: Vec::new(),
            faults: Vec::new(),
        };
        let mut turn = Turn::new(self, state);
        turn.load(self.max_sizes.0, false);
        turn.lead();
        turn.finish()
    }

    pub(super) fn list_actions(&self, state: &State, all: &mut Vec<Action>) {
        if !state.faults.is_empty() {
            return;
        }
        let mut inputs = self.others.to_vec();
        self.roles.iter().for_each(|role| self.list_requests(&state.spec, role, &mut inputs));
        let timers = state.spec.timers().into_keys().filter(|timer| match timer {
            Timer::Quiet(_) => true,
            Timer::Expiry => false,
            _ => self.has(Fault::Timeouts),
        });
        all.extend(inputs.into_iter().chain(timers.map(Input::Timeout)).map(Action::Input));
        if !state.tail.is_empty() {
            all.push(Action::Committed);
        } else if self.has(Fault::ControlRecords) {
            all.push(Action::ControlRecord);
        }
        if self.has(Fault::Failovers) {
            all.extend(failovers(state));
        }
        all.push(Action::Probes);
    }

    fn list_requests(&self, spec: &Spec, role: &Role, all: &mut Vec<Input>) {
        let own = role.sender(spec);
        let member = spec.members(role.group).find(|(id, _)| Some(*id) == own.member);
        let waiting = member.and_then(|(_, member)| member.step.request());
        for &connection in self.connections {
            let from = Sender { connection, ..own };
            if waiting.is_none() {
                all.extend(role.offers.iter().map(|&offer| Input::Join(from, offer)));
            }
            if member.is_some() {
                all.extend(self.commits.iter().map(|&commit| Input::Commit(from, commit)));
            }
            if member.is_some() && role.is_static {
                let restarted = Sender { member: None, ..from };
                all.extend(role.offers.iter().map(|&offer| Input::Join(restarted, offer)));
            }
        }
        if member.is_some() && waiting.is_none() && !spec.phase(role.group).is_preparing() {
            all.extend(self.plans.iter().map(|&plan| Input::Sync(own, None, plan)));
        }
        if own.member.is_some() && self.has(Fault::Leaves) {
            all.push(Input::Leave(own, None));
        }
        let closed = waiting.filter(|_| self.has(Fault::Breaks));
        all.extend(closed.map(|connection| Input::Disconnect(role.group, connection)));
    }

    /// `None` if the action changes nothing or leads beyond the bounds. It is judged in any case.
    pub(super) fn act(&self, before: &State, action: Action) -> Option<State> {
        if action == Action::Probes {
            return self.probe(before);
        }
        let after = self.enact(before, action);
        if !after.faults.is_empty() {
            return Some(after);
        }
        let (first, last) = self.generations;
        let is_allowed = |generation| generation <= last || (first > 0 && generation >= first);
        let live = after.spec.groups.values().map(|it| it.terms);
        let mut all = live.chain(after.spec.stored.generations.values().map(|it| it.terms));
        let is_within = all.all(|terms| is_allowed(terms.generation))
            && after.tail.len() <= self.lag
            && after.owed.len() <= MAX_OWED;
        (is_within && !is_same(before, &after)).then_some(after)
    }

    pub(super) fn enact(&self, before: &State, action: Action) -> State {
        let mut turn = Turn::new(self, before.clone());
        match action {
            Action::Input(input) => turn.play(input),
            Action::Committed => turn.commit(),
            Action::ControlRecord => turn.append_control_record(),
            Action::Failover { kept, is_another } => {
                turn.resign(kept);
                if is_another {
                    turn.load(self.max_sizes.1, true);
                }
                turn.lead();
            }
            Action::Probes => {}
        }
        let mut after = turn.finish();
        let (was, is) = (&before.machine, &after.machine);
        if is_same(before, &after) && (was.active(), was.latest()) != (is.active(), is.latest()) {
            after.faults.push((UNCHANGED, "the coordinator's state has changed".to_owned()));
        }
        after
    }
}

/// Whether the rules see no difference between the states, but for responses that wait.
fn is_same(before: &State, after: &State) -> bool {
    before.spec == after.spec && before.tail.len() == after.tail.len()
}

pub(super) fn failovers(state: &State) -> impl Iterator<Item = Action> {
    let both = |kept| [false, true].map(|is_another| Action::Failover { kept, is_another });
    (0..=state.tail.len()).flat_map(both)
}

impl Spec {
    pub(super) fn phase(&self, group: &str) -> Phase {
        self.groups.get(group).map_or(Phase::Empty, |group| group.phase)
    }
}

impl Role {
    /// The client with its present member id and generation.
    pub(super) fn sender(&self, spec: &Spec) -> Sender {
        let group = spec.groups.get(self.group);
        Sender {
            client: self.client,
            member: Id::all_of(self.client).find(|&id| group.is_some_and(|it| it.has(id))),
            instance: self.is_static.then_some(self.client),
            generation: group.map_or(0, |group| group.terms.generation),
            is_old: self.is_old,
            ..Sender::outside(self.group)
        }
    }
}
