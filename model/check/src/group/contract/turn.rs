//! One action: events for the coordinator, and the comparison of its effects with the expected ones.

use std::collections::BTreeMap;
use std::fmt::Debug;

use kraft_model::collect::CollectByInsert;
use kraft_model::coordinator::{Fold, RequestId};
use kraft_model::group::{
    Effect, Event, GroupConfig, GroupCoordinator, Record, Request, Response, codec,
};
use kraft_model::{Epoch, Offset};

use crate::host::renumber;
use crate::shared::Shared;
use crate::{Mutated, charges};

use super::bounds::Contract;
use super::invariants::{
    ANSWERED, DURABLE, EXPIRY, LOG, MEMBERS, OFFSETS, OWN, RELOAD, TIMERS, VIEWS,
};
use super::spec::{Expected, MAX_TEXT, RETENTION, Spec, Stored};
use super::state::{Batch, Owed, State};
use super::terms::{Id, Input, Timer};
use super::wire::{Circumstances, GROUPS};

/// No decision depends on the value of an offset, so this is the committed end in each state.
const BASE: Offset = Offset(0);

/// The state during an action.
pub(super) struct Turn<'a> {
    model: &'a Contract,
    pub state: State,
    /// The end of the committed records, and that of all.
    committed: Offset,
    end: Offset,
    /// The records of this decision.
    appended: Vec<Record>,
    /// The running timers, each with its length if it has begun in this decision.
    timers: BTreeMap<Timer, Option<u32>>,
}

impl Contract {
    /// A coordinator that is not active, without any history.
    pub(super) fn coordinator(&self, max_size: usize) -> Shared<GroupCoordinator<Mutated>> {
        let (max_offset_metadata, offsets_retention) = (MAX_TEXT, RETENTION);
        let config = GroupConfig::default();
        let config = GroupConfig { max_size, max_offset_metadata, offsets_retention, ..config };
        Shared::new(GroupCoordinator::with_rules(config, 0, self.rules))
    }
}

impl<'a> Turn<'a> {
    pub(super) fn new(model: &'a Contract, state: State) -> Turn<'a> {
        let end = BASE.plus(state.tail.iter().map(Batch::length).sum());
        let timers = state.spec.timers().into_keys().map(|timer| (timer, None)).collect_by_insert();
        Turn { model, state, committed: BASE, end, appended: Vec::new(), timers }
    }

    /// Gives an input to the coordinator and to the specification.
    pub(super) fn play(&mut self, input: Input) {
        let (around, earlier) = (self.circumstances(input), self.state.tail.len());
        let Expected { responses, renewed } = self.state.spec.apply(input, &around);
        if let Input::Timeout(timer) = input {
            self.timers.remove(&timer);
        }
        let before: Vec<Timer> = self.timers.keys().copied().collect();
        let is_housekeeping = matches!(input, Input::Housekeeping(_));
        let mut replies = Vec::new();
        for event in input.events(&around) {
            replies.extend(self.step(event));
        }
        self.end_batch(if is_housekeeping { EXPIRY } else { LOG }, input);
        let all = self.state.tail.len();
        for (request, response) in responses {
            let (earliest, latest) = match response {
                // G32
                Response::Heartbeat(_) => (0, 0),
                // A refusal does not depend on what it causes.
                Response::Join(Err(_)) | Response::Sync(Err(_)) | Response::NotCoordinator => {
                    (earlier, all)
                }
                _ => (all, all),
            };
            self.state.owed.push(Owed { request, response, earliest, latest });
        }
        self.receive(replies);
        self.check_timers(|timer| match timer {
            Timer::Expiry => is_housekeeping,
            _ => renewed.contains(&timer) || !before.contains(&timer),
        });
        if self.model.lag == 0 {
            self.commit_all();
        }
    }

    fn circumstances(&self, input: Input) -> Circumstances {
        let spec = &self.state.spec;
        let mut around =
            Circumstances { request: 0, fresh: Id { client: 0, number: 0 }, members: Vec::new() };
        if let Input::Join(from, _) | Input::Sync(from, ..) = input {
            let stored = self.state.tail.iter().map(|it| &it.stored).chain([&self.state.committed]);
            let is_logged = |id| stored.clone().any(|it| it.has_member(from.group, id));
            let mut ids = Id::all_of(from.instance.unwrap_or(from.client));
            let fresh = ids.find(|&id| !spec.knows(from.group, id) && !is_logged(id));
            around.fresh = fresh.expect("a client has more ids than it can use");
            around.members = spec.members(from.group).map(|(id, _)| id).collect();
            around.request = 1 + u64::from(from.client);
        }
        let open = || spec.waiting().chain(self.state.owed.iter().map(|it| it.request));
        while open().any(|request| request == around.request) {
            around.request += 10;
        }
        around
    }

    /// Carries out the effects of an event, and returns its responses.
    fn step(&mut self, event: Event) -> Vec<(RequestId, Response)> {
        let (mut effects, mut replies) = (Vec::new(), Vec::new());
        let charged = self.state.machine.change(|it| charges::step(it, event, &mut effects));
        charged.unwrap_or_else(|how| self.fault(OWN, how));
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    let end = self.end;
                    self.expect(OWN, "the offset of a batch", &end, &base);
                    self.end = end.plus(records.len() as i64);
                    self.appended.extend(records);
                }
                Effect::Reply { id, response } => replies.push((id, response)),
                Effect::SetTimer(timer) => match Timer::of(&timer.key) {
                    Some(key) => drop(self.timers.insert(key, Some(timer.after))),
                    None => self.fault(TIMERS, format!("{timer:?} is of no member")),
                },
                Effect::CancelTimer(timer) => {
                    Timer::of(&timer.key).and_then(|key| self.timers.remove(&key));
                }
                Effect::Violation(text) => self.fault(OWN, text.to_owned()),
                Effect::Service(_) => {}
            }
        }
        replies
    }

    /// A decision has records if it changes what is stored. Only a commit may repeat them.
    fn end_batch(&mut self, invariant: &'static str, input: Input) {
        let State { tail, committed, spec, .. } = &self.state;
        let is_changed = **tail.last().map_or(committed, |it| &it.stored) != spec.stored;
        if self.appended.is_empty() {
            if is_changed {
                self.fault(invariant, format!("nothing is written for {:?}", spec.stored));
            }
            return;
        }
        let (records, stored) = (std::mem::take(&mut self.appended), spec.stored.clone());
        if !is_changed && !matches!(input, Input::Commit(..)) {
            self.fault(invariant, format!("nothing changes, but it writes {records:?}"));
        }
        self.state.tail.push(Batch { records, stored: Shared::new(stored), invariant });
    }

    fn receive(&mut self, replies: Vec<(RequestId, Response)>) {
        for (request, mut response) in replies {
            let Some(at) = self.state.owed.iter().position(|it| it.request == request) else {
                self.fault(ANSWERED, format!("no response is due, but it sends {response:?}"));
                continue;
            };
            let owed = self.state.owed.remove(at);
            if let Response::ListGroups(groups) = &mut response {
                groups.sort_by(|one, other| one.group.cmp(&other.group));
            }
            self.expect(invariant_of(&owed.response), "a response", &owed.response, &response);
            if owed.earliest > 0 {
                self.fault(DURABLE, format!("before the commit it sends {response:?}"));
            }
        }
        if let Some(missing) = self.state.owed.iter().find(|it| it.latest == 0) {
            self.fault(ANSWERED, format!("it does not send {:?}", missing.response));
        }
    }

    fn check_timers(&mut self, begins: impl Fn(Timer) -> bool) {
        let expected = self.state.spec.timers().into_iter();
        let expected = expected.map(|(timer, ms)| (timer, begins(timer).then_some(ms as u32)));
        let expected: BTreeMap<_, _> = expected.collect_by_insert();
        let running = std::mem::take(&mut self.timers);
        self.expect(TIMERS, "the timers, with the lengths of new ones", &expected, &running);
        self.timers = running;
        self.timers.values_mut().for_each(|length| *length = None);
    }

    pub(super) fn append_control_record(&mut self) {
        let stored = Shared::new(self.state.spec.stored.clone());
        self.state.tail.push(Batch { records: Vec::new(), stored, invariant: LOG });
        self.end = self.end.plus(1);
        self.tell(Event::Appended { end: self.end });
    }

    /// An event for which the specification expects no responses of its own.
    fn tell(&mut self, event: Event) {
        let replies = self.step(event);
        self.receive(replies);
        if !self.appended.is_empty() {
            self.fault(LOG, format!("it writes {:?} without a reason", self.appended));
        }
    }

    pub(super) fn commit_all(&mut self) {
        while !self.state.tail.is_empty() {
            self.commit();
        }
    }

    /// Commits the next batch. Its records reach the log in Kafka's format.
    pub(super) fn commit(&mut self) {
        let batch = self.state.tail.remove(0);
        for codec::Encoded { key, value } in batch.records.iter().filter_map(codec::encode) {
            match codec::decode(&key, value.as_deref()) {
                Ok(record) if value.is_some() => {
                    drop(self.state.log.change(|it| it.insert(key, record)))
                }
                Ok(_) => drop(self.state.log.change(|log| log.remove(&key))),
                Err(error) => self.fault(LOG, format!("a record cannot be read: {error:?}")),
            }
        }
        let (log, expected) = (self.state.log.clone(), batch.stored.records().collect::<Vec<_>>());
        let (expected, log): (Vec<_>, Vec<_>) = (expected.iter().collect(), log.values().collect());
        self.expect(batch.invariant, "the compacted log", &expected, &log);
        for owed in &mut self.state.owed {
            owed.earliest = owed.earliest.saturating_sub(1);
            owed.latest = owed.latest.saturating_sub(1);
        }
        let (base, end) = (self.committed, self.committed.plus(batch.length()));
        (self.committed, self.state.committed) = (end, batch.stored);
        self.tell(Event::Committed { base, records: batch.records, end });
    }

    /// K2: the coordinator refuses all requests and ends its timers. `kept` batches survive.
    pub(super) fn resign(&mut self, kept: usize) {
        let State { spec, owed, .. } = &mut self.state;
        let refused =
            |request| Owed { request, response: Response::NotCoordinator, earliest: 0, latest: 0 };
        *owed = spec.waiting().chain(owed.iter().map(|it| it.request)).map(refused).collect();
        self.tell(Event::LostLeadership);
        self.state.owed.push(refused(0));
        self.tell(Event::Request { id: 0, request: Request::ListGroups, entropy: 0 });
        self.tell(Timer::Expiry.event());
        self.tell(Event::Appended { end: self.end.plus(1) });
        let running = std::mem::take(&mut self.timers);
        self.expect(TIMERS, "the timers without the leadership", &BTreeMap::new(), &running);
        self.state.tail.truncate(kept);
        self.commit_all();
    }

    /// G15: another broker reads the compacted log, in which any order of the keys is possible.
    /// With `compares` it must find the committed state of the present one.
    pub(super) fn load(&mut self, max_size: usize, compares: bool) {
        let mut before = self.state.machine.committed().clone();
        for is_reversed in [true, false] {
            let mut records: Vec<Record> = self.state.log.values().cloned().collect();
            if is_reversed {
                records.reverse();
            }
            let records = with_leftovers(records);
            self.committed = BASE.plus(records.len() as i64);
            self.state.machine = self.model.coordinator(max_size);
            self.tell(Event::Committed { base: BASE, records, end: self.committed });
            // A read may begin below the end of the last one.
            let records = vec![Record::Group { group: GROUPS[0].to_owned(), metadata: None }];
            self.tell(Event::Committed { base: BASE, records, end: BASE.plus(1) });
            before.skip_to(self.committed);
            if compares {
                let loaded = self.state.machine.clone();
                self.expect(RELOAD, "the loaded state", &before, loaded.committed());
            }
        }
        self.state.spec.max_size = max_size;
        self.tell(self.state.spec.time.event());
    }

    pub(super) fn lead(&mut self) {
        let Spec { time, max_size, .. } = self.state.spec;
        self.state.spec = Spec::load(Stored::clone(&self.state.committed), time, max_size);
        self.end = self.committed;
        self.timers.clear();
        self.tell(Event::Lead { epoch: Epoch(1), next: self.end });
        self.check_timers(|_| true);
    }

    pub(super) fn finish(mut self) -> State {
        if self.committed != BASE {
            let shifted = |offset: Offset| BASE.plus(offset.since(self.committed));
            self.state.machine.change(|machine| renumber(machine, shifted));
        }
        self.state
    }

    fn expect<T: PartialEq + Debug>(
        &mut self,
        invariant: &'static str,
        what: &str,
        due: &T,
        is: &T,
    ) {
        if due != is {
            let [due, is] = [due, is].map(|it| format!("{it:?}"));
            self.fault(invariant, format!("{what}:\nexpected {due:.1000}\nbut got  {is:.1000}"));
        }
    }

    fn fault(&mut self, invariant: &'static str, text: String) {
        self.state.faults.push((invariant, format!("{text:.2500}")));
    }
}

fn invariant_of(response: &Response) -> &'static str {
    match response {
        Response::CommitOffsets(_) | Response::FetchOffsets(_) => OFFSETS,
        Response::DeleteOffsets(_)
        | Response::DeleteGroup(_)
        | Response::DescribeGroup(_)
        | Response::DescribeConsumerGroup(_)
        | Response::ListGroups(_) => VIEWS,
        _ => MEMBERS,
    }
}

/// Adds tombstones whose records compaction has removed, and a record of another kind of group.
fn with_leftovers(records: Vec<Record>) -> Vec<Record> {
    let (group, topic) = (GROUPS[0].to_owned(), "t".to_owned());
    let offset = Record::Offset { group: group.clone(), topic, partition: 9, stored: None };
    let first = [offset.clone(), Record::Group { group, metadata: None }];
    first.into_iter().chain(records).chain([offset, Record::Other]).collect()
}
