//! The state of the model, and the cached steps of its parts.

use std::cell::RefCell;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::rc::Rc;

use kraft_model::inline::InlineVec;
use kraft_model::log::Log;
use kraft_model::replica::small_log::SmallBatch;
use kraft_model::replica::{Effect, Effects, Event, Timer};
use kraft_model::{ErrorCode, NodeId, Offset};

use super::UnlimitedModel;
use super::decision::Decision;
use crate::Mutated;
use crate::memo::Memo;
use crate::observed::{RECORDS, pauses};
use crate::renumber::{Used, Visit};
use crate::replica::controller::{BROKERS, Controller, Stop, node};
use crate::replica::state::Broker;
use crate::shared::Shared;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(in crate::replica) struct State {
    pub(super) brokers: [Shared<Part<Broker>>; BROKERS],
    pub(super) controller: Shared<Part<Controller>>,
    /// The values of the records that a producer or a consumer knows as committed, by offset.
    pub(super) committed: InlineVec<u8, RECORDS>,
    pub(super) has_read_two_records: bool,
    pub(super) appended: u8,
    pub(super) lost_disks: u8,
}

/// A broker or the controller, with the epochs that it has in use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Part<T> {
    value: T,
    used: Used,
}

/// What happens to one broker.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Input {
    Event(Event<SmallBatch>),
    Metadata(Shared<Part<Controller>>),
    /// A flush covers one more record.
    Flush,
    /// A new process finds this many of the unflushed records, and this high watermark.
    Restart {
        stop: Stop,
        kept: u8,
        checkpoint: Offset,
    },
    LoseDisk,
}

/// A change of the numbers or the names in a part.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Relabel {
    Epochs(Used),
    Brokers(Names),
}

/// The new index of each broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Names(pub(super) [u8; BROKERS]);

impl Names {
    pub(super) fn of(self, index: usize) -> usize {
        self.0[index].into()
    }
}

/// The caches have 2 to the power of this number of slots.
const CACHE_BITS: u32 = 17;

/// With the model's `flush`.
type Steps = Memo<Part<Broker>, (Input, bool), Rc<Effects>>;
type Decisions = Memo<Part<Controller>, (Decision, Mutated, bool), Result<(), ErrorCode>>;

thread_local! {
    static STEPS: RefCell<Steps> = RefCell::new(Memo::new(CACHE_BITS));
    static DECISIONS: RefCell<Decisions> = RefCell::new(Memo::new(CACHE_BITS));
    static BROKER_LABELS: RefCell<Memo<Part<Broker>, Relabel, ()>> = RefCell::new(Memo::new(CACHE_BITS));
    static CONTROLLER_LABELS: RefCell<Memo<Part<Controller>, Relabel, ()>> = RefCell::new(Memo::new(CACHE_BITS));
}

impl State {
    pub(super) fn initial(model: &UnlimitedModel) -> State {
        let broker = |index| Shared::new(Part::new(Broker::new(index, model.rules)));
        let mut state = State {
            brokers: std::array::from_fn(broker),
            controller: Shared::new(Part::new(Controller::new())),
            committed: InlineVec::new(),
            has_read_two_records: false,
            appended: 0,
            lost_disks: 0,
        };
        state.replay(model);
        state
    }

    /// Changes one broker. Its clients get their responses, and read all that they can.
    pub(super) fn give(
        &mut self,
        model: &UnlimitedModel,
        index: usize,
        input: Input,
    ) -> Rc<Effects> {
        let effects = STEPS.with_borrow_mut(|steps| {
            steps.step(&mut self.brokers[index], (input, model.flush), |broker, (input, _)| {
                Rc::new(broker.change(|broker| handle(model, index, broker, input)))
            })
        });
        let Broker { replica, log, .. } = &**self.brokers[index];
        let acknowledged = effects.iter().filter_map(|effect| match effect {
            Effect::ProduceResponse { result: Ok(appended), .. } => Some(appended.base.plus(1)),
            _ => None,
        });
        let known = acknowledged.fold(replica.high_watermark(), Offset::max);
        for (offset, record) in log.records().iter().enumerate().take(known.0 as usize) {
            match self.committed.get(offset) {
                Some(&value) => self.has_read_two_records |= value != record.value,
                None => self.committed.push(record.value),
            }
        }
        effects
    }

    pub(super) fn step(
        &mut self,
        model: &UnlimitedModel,
        index: usize,
        event: Event<SmallBatch>,
    ) -> Rc<Effects> {
        self.give(model, index, Input::Event(event))
    }

    pub(super) fn decide(
        &mut self,
        model: &UnlimitedModel,
        decision: Decision,
    ) -> Result<(), ErrorCode> {
        let key = (decision, model.rules, model.flush);
        DECISIONS.with_borrow_mut(|decisions| {
            decisions.step(&mut self.controller, key, |controller, _| {
                controller.change(|controller| decision.make(model, controller))
            })
        })
    }

    /// All brokers replay the metadata.
    pub(super) fn replay(&mut self, model: &UnlimitedModel) {
        for index in 0..BROKERS {
            let replica = &self.brokers[index].replica;
            if replica.is_leader()
                || replica.leader_epoch() != self.controller.partition.leader_epoch
            {
                self.give(model, index, Input::Metadata(self.controller.clone()));
            }
        }
    }

    pub(super) fn renumber(&mut self) {
        let mut used = self.controller.used;
        self.brokers.iter().for_each(|broker| used.add(&broker.used));
        if used.has_gap() {
            self.relabel(Relabel::Epochs(used));
        }
    }

    pub(super) fn relabel(&mut self, relabel: Relabel) {
        BROKER_LABELS.with_borrow_mut(|labels| {
            self.brokers.iter_mut().for_each(|broker| labels.step(broker, relabel, Part::relabel));
        });
        CONTROLLER_LABELS
            .with_borrow_mut(|it| it.step(&mut self.controller, relabel, Part::relabel));
    }

    /// The members of the ISR and the ELR.
    pub(super) fn eligible(&self) -> impl Iterator<Item = &Broker> {
        let partition = &self.controller.partition;
        partition.isr.iter().chain(&partition.elr).map(|&id| &**self.brokers[index_of(id)])
    }

    pub(super) fn is_committed_on(&self, broker: &Broker, needs_flush: bool) -> bool {
        let end = if needs_flush { broker.log.flushed() } else { broker.log.end() };
        let values = broker.log.records().iter().take(end.0 as usize).map(|record| record.value);
        values.take(self.committed.len()).eq(self.committed.iter().copied())
    }

    pub(super) fn logs_match(&self, one: usize, other: usize) -> bool {
        let [one, other] = [one, other].map(|index| self.brokers[index].log.records());
        let last = one.iter().zip(other).rposition(|(own, its)| own.epoch == its.epoch);
        last.is_none_or(|last| one[..=last] == other[..=last])
    }
}

pub(super) fn index_of(broker: NodeId) -> usize {
    broker.0 as usize
}

/// The shell of a replica. Its pauses take no time.
fn handle(model: &UnlimitedModel, index: usize, broker: &mut Broker, input: Input) -> Effects {
    let (Broker { replica, log, .. }, mut effects) = (&mut *broker, Effects::new());
    match input {
        Input::Event(event) => replica.step(log, event, &mut effects),
        Input::Metadata(controller) => {
            replica.step(log, Event::View(Box::new(controller.view(model.flush))), &mut effects);
        }
        Input::Flush => {
            log.flush_to(log.flushed().plus(1));
            replica.step(log, Event::Flushed(log.flushed()), &mut effects);
        }
        Input::Restart { stop, kept, checkpoint } => {
            log.lose_tail(kept);
            broker.go_down(index, stop, checkpoint, model.rules);
            broker.stop = None;
            return effects;
        }
        Input::LoseDisk => {
            *broker = Broker::new(index, model.rules);
            return effects;
        }
    }
    if !model.flush {
        log.flush();
    }
    if pauses(&effects) {
        replica.step(log, Event::Timeout(Timer::FetchRetry), &mut effects);
    }
    replica.forget_irrelevant_state(false);
    replica.forget_what_is_never_late();
    effects
}

/// A broker or the controller.
pub(super) trait Labelled {
    fn visit(&mut self, visit: Visit<'_>);

    fn rename(&mut self, names: Names);
}

impl Labelled for Broker {
    fn visit(&mut self, visit: Visit<'_>) {
        self.visit_epochs(visit);
    }

    fn rename(&mut self, names: Names) {
        self.replica.rename(&|broker| node(names.of(index_of(broker))));
    }
}

impl Labelled for Controller {
    fn visit(&mut self, visit: Visit<'_>) {
        self.visit_epochs(visit);
    }

    fn rename(&mut self, names: Names) {
        Controller::rename(self, |index| names.of(index));
    }
}

impl<T: Labelled> Part<T> {
    fn new(value: T) -> Part<T> {
        let mut part = Part { value, used: Used::default() };
        part.change(|_| ());
        part
    }

    fn change<A>(&mut self, change: impl FnOnce(&mut T) -> A) -> A {
        let output = change(&mut self.value);
        self.used = Used::pass_over(None, index_of, |visit| self.value.visit(visit));
        output
    }

    fn relabel(&mut self, relabel: Relabel) {
        self.change(|value| match relabel {
            Relabel::Epochs(ranks) => {
                _ = Used::pass_over(Some(ranks), index_of, |visit| value.visit(visit))
            }
            Relabel::Brokers(names) => value.rename(names),
        });
    }
}

/// The epochs in use follow from the value.
impl<T: Hash> Hash for Part<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.value.hash(state);
    }
}

impl<T> Deref for Part<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}
