//! The `damage-repair` models: broker 0 searches for the damaged records of one segment, and decides what to write.
//!
//! The first steps choose the damage and the logs of the other replicas. These replicas answer truthfully, but may be
//! silent, and their messages may be spoiled or late. The invariants compare the result with what their logs have.

mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod state;

use crate::Mutated;
use crate::frame::{model, properties};
use invariants::{INVARIANTS, witnesses};
use state::{Action, State};

/// One configuration of the model.
#[derive(Clone, Debug)]
pub(super) struct RepairModel {
    name: &'static str,
    pub rules: Mutated,
    /// The damaged log has removed tombstones below this offset. If it is above 0, other logs may be older copies.
    purge_point: i64,
}

pub(super) const HOLES: RepairModel =
    RepairModel { name: "damage-repair", rules: Mutated::SHIPPED, purge_point: 0 };

pub(super) const OLDER_COPIES: RepairModel =
    RepairModel { name: "damage-repair-compacted", purge_point: 2, ..HOLES };

model!(RepairModel {
    initial: |_| State::default(),
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        (state != *before).then_some(state)
    },
    properties: |model| properties(INVARIANTS, witnesses(model)),
});
