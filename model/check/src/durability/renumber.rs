//! [Renumbers](crate::renumber) the epochs of a state, so that a search need not visit the states of a healed cluster again.

use super::controller::Controller;
use super::settings::Settings;
use super::state::State;
use crate::memo::Memo;
use crate::renumber::Used;
use crate::replica::Broker;

/// The caches have 2 to the power of this number of slots.
const CACHE_BITS: u32 = 16;

pub(super) struct Renumbering<'a> {
    settings: &'a Settings,
    brokers: Memo<Broker, Option<Used>, Used>,
    controllers: Memo<Controller, Option<Used>, Used>,
}

impl Renumbering<'_> {
    pub(super) fn new(settings: &Settings) -> Renumbering<'_> {
        Renumbering { settings, brokers: Memo::new(CACHE_BITS), controllers: Memo::new(CACHE_BITS) }
    }

    pub(super) fn apply(&mut self, state: &mut State) {
        let used = self.pass(state, None);
        if used.has_gap() {
            self.pass(state, Some(used));
        }
    }

    /// Returns the numbers in use. With `ranks`, it also replaces each by its rank among those.
    fn pass(&mut self, state: &mut State, ranks: Option<Used>) -> Used {
        let index_of = |broker| self.settings.index_of(broker);
        let mut used = self.controllers.step(&mut state.controller, ranks, |controller, ranks| {
            Used::pass_over(ranks, index_of, |visit| controller.visit_epochs(visit))
        });
        for host in &mut state.hosts {
            used.add(&self.brokers.step(&mut host.broker, ranks, |broker, ranks| {
                Used::pass_over(ranks, index_of, |visit| broker.visit_epochs(visit))
            }));
        }
        used
    }
}
