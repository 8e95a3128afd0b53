//! The log of a group coordinator, for all models that have one. Each model runs the other effects, and judges them.

use std::collections::BTreeMap;

use kraft_model::coordinator::Fold;
use kraft_model::group::{Effect, Event, GroupCoordinator, GroupState, Record, codec};
use kraft_model::{Epoch, Offset};

use crate::Mutated;

pub(crate) type Machine = GroupCoordinator<Mutated>;

/// Records that are committed together.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Batch {
    pub base: Offset,
    pub records: Vec<Record>,
}

impl Batch {
    fn committed(self) -> Event {
        let Batch { base, records } = self;
        Event::Committed { base, end: base.plus(records.len() as i64), records }
    }

    fn of(effect: &Effect) -> Option<Batch> {
        let Effect::Append { base, records } = effect else { return None };
        Some(Batch { base: *base, records: records.clone() })
    }
}

/// A coordinator whose batches wait for their commit. The methods return its effects, except the appends.
pub(crate) struct Host {
    pub machine: Machine,
    /// The uncommitted batches.
    pub tail: Vec<Batch>,
}

impl Host {
    pub(crate) fn step(&mut self, event: Event) -> Vec<Effect> {
        let mut effects = Vec::new();
        self.machine.step(event, &mut effects);
        effects.retain_mut(|effect| {
            let Effect::Append { base, records } = effect else { return true };
            self.tail.push(Batch { base: *base, records: std::mem::take(records) });
            false
        });
        effects
    }

    pub(crate) fn commit(&mut self, batches: usize) -> Vec<Effect> {
        let batches = Vec::from_iter(self.tail.drain(..batches));
        batches.into_iter().flat_map(|batch| self.step(batch.committed())).collect()
    }

    /// After [`Event::LostLeadership`], `next` takes over. It has the committed batches, and `kept` of the others.
    pub(crate) fn hand_over(&mut self, next: Machine, kept: usize) -> Vec<Effect> {
        self.tail.truncate(kept);
        let mut effects = self.commit(kept);
        let state = std::mem::replace(&mut self.machine, next).committed().clone();
        let next = state.end();
        effects.extend(self.step(Event::Loaded(Box::new(state))));
        effects.extend(self.step(Event::Lead { epoch: Epoch(1), next }));
        effects
    }

    /// No decision depends on the value of an offset, so the committed end becomes 0 in each state.
    pub(crate) fn forget_offsets(&mut self) {
        let base = self.machine.committed().end();
        let shifted = |offset: Offset| Offset(offset.since(base));
        renumber(&mut self.machine, shifted);
        self.tail.iter_mut().for_each(|batch| batch.base = shifted(batch.base));
    }
}

/// For models without the time before a commit: commits what these effects append, and adds the effects of that.
pub(crate) fn commit_at_once(machine: &mut Machine, effects: &mut Vec<Effect>) {
    let mut next = 0;
    while let Some(effect) = effects.get(next) {
        if let Some(batch) = Batch::of(effect) {
            machine.step(batch.committed(), effects);
        }
        next += 1;
    }
}

/// Changes each offset of its log that the coordinator knows.
pub(crate) fn renumber(machine: &mut Machine, new: impl Fn(Offset) -> Offset) {
    machine.states_mut().for_each(|state| state.skip_to(new(state.end())));
    machine.awaited_mut().for_each(|awaited| *awaited = new(*awaited));
}

/// A completely compacted log: the bytes of the last value of each key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct CompactedLog(pub BTreeMap<Vec<u8>, Vec<u8>>);

impl CompactedLog {
    pub(crate) fn append(&mut self, records: &[Record]) {
        for codec::Encoded { key, value } in records.iter().filter_map(codec::encode) {
            match value {
                Some(value) => self.0.insert(key, value),
                None => self.0.remove(&key),
            };
        }
    }

    /// What the next coordinator reads, or why it cannot. G15: the other shapes that the cleaner
    /// can leave must give the same state.
    pub(crate) fn load_each_shape(&self, end: Offset) -> Result<GroupState, String> {
        let (values, tombstones) = (self.read(true)?, self.read(false)?);
        let state = replayed(&values, end);
        let reversed = Vec::from_iter(values.iter().rev().cloned());
        let shapes = [
            ("in reverse order", vec![&reversed]),
            ("with earlier values", vec![&reversed, &values]),
            ("after tombstones whose values are gone", vec![&tombstones, &values]),
            ("after earlier values and their tombstones", vec![&values, &tombstones, &reversed]),
        ];
        for (shape, parts) in shapes {
            if replayed(parts.into_iter().flatten(), end) != state {
                return Err(format!("its records give another state {shape}"));
            }
        }
        for (shape, earlier) in [("alone", &Vec::new()), ("after their values", &values)] {
            if replayed(earlier.iter().chain(&tombstones), end) != replayed([], end) {
                return Err(format!("its tombstones leave something {shape}"));
            }
        }
        Ok(state)
    }

    /// The last value of each key, or a tombstone for it.
    fn read(&self, has_values: bool) -> Result<Vec<Record>, String> {
        let decode = |(key, value): (&Vec<u8>, &Vec<u8>)| {
            codec::decode(key, has_values.then_some(&value[..]))
                .map_err(|error| format!("{error:?}"))
        };
        self.0.iter().map(decode).collect()
    }
}

fn replayed<'a>(records: impl IntoIterator<Item = &'a Record>, end: Offset) -> GroupState {
    let mut state = GroupState::default();
    for record in records {
        let Ok(()) = state.replay(state.end(), record);
    }
    state.skip_to(end);
    state
}
