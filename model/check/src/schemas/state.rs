//! The state of the model: the log, its leader, the clients, and what they were told.

use std::collections::BTreeMap;

use kraft_model::coordinator::Fold;
use kraft_model::schemas::{Change, Record, Registrar, Registry, RegistryService, Standing};
use kraft_model::{LeaderEpoch, NodeId, Offset};

use super::config::SchemasModel;
use super::wish::Wish;
use crate::Mutated;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    /// By their offsets. Compaction leaves `None`.
    pub log: Vec<Option<Record>>,
    /// Every later leader has so many records.
    pub committed: usize,
    /// That of the leader. After a failover it is lower than `committed`.
    pub high_watermark: usize,
    pub epoch_start: usize,
    /// The high watermark of a leader that does not know of its successor.
    pub deposed: Option<usize>,
    pub clients: Vec<Option<Attempt>>,
    pub write: Option<Write>,
    /// The GUID of each id that a client was told.
    pub told: BTreeMap<i32, u128>,
    /// The end of the last acknowledged change.
    pub acknowledged: usize,
    pub changes_left: u8,
    pub failovers_left: u8,
    pub foreign_left: u8,
    pub compactions_left: u8,
    pub broken: Option<Broken>,
}

/// A change without a response.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Attempt {
    pub wish: Wish,
    /// `None` until the node has read the registry for it, or again. With the live versions that it has compared.
    pub judged: Option<(Change, Vec<u128>)>,
}

/// The one change that the leader has decided on.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Write {
    pub client: usize,
    pub machine: Registrar<Mutated>,
    pub base: Offset,
    pub records: Vec<Record>,
    pub(crate) is_appended: bool,
}

/// What was wrong at the moment of a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Broken {
    SecondSchema,
    Lost,
    Unchecked,
    StaleRead,
    Compaction,
}

impl State {
    pub fn initial(model: &SchemasModel) -> State {
        State {
            log: Vec::new(),
            committed: 0,
            high_watermark: 0,
            epoch_start: 0,
            deposed: None,
            clients: vec![None; model.clients],
            write: None,
            told: BTreeMap::new(),
            acknowledged: 0,
            changes_left: model.changes,
            failovers_left: model.failovers,
            foreign_left: model.foreign,
            compactions_left: model.compactions,
            broken: None,
        }
    }

    /// What a process knows that has read the log up to `end`.
    pub fn replayed(&self, end: usize) -> Registry {
        let mut registry = Registry::default();
        for (offset, record) in (0..).zip(&self.log[..end]) {
            if let Some(record) = record {
                let Ok(()) = registry.replay(Offset(offset), record);
            }
        }
        registry.skip_to(Offset(end as i64));
        registry
    }

    pub fn whole(&self) -> Registry {
        self.replayed(self.log.len())
    }

    pub(super) fn machine(&self, model: &SchemasModel) -> Registrar<Mutated> {
        let mut machine = Registrar::of(RegistryService, model.rules);
        machine.states_mut().for_each(|it| *it = self.whole());
        machine
    }

    /// That of the present leader, which has one witness.
    pub(super) fn standing(&self, has_caught_up: bool) -> Standing {
        Standing {
            epoch: LeaderEpoch(0),
            high_watermark: Offset(self.high_watermark as i64),
            end: Offset(self.log.len() as i64),
            has_caught_up,
            witnesses: vec![NodeId(1)],
        }
    }

    pub(super) fn breaks(&mut self, is_broken: bool, what: Broken) {
        self.broken = self.broken.or(is_broken.then_some(what));
    }
}
