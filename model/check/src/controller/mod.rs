//! The `controller` model: the controller's machine while brokers stop and return, leaders change
//! ISRs, operators reassign partitions, and the controller fails over.
//!
//! ```text
//!   brokers, leaders, operators ──▶ Controller<Mutated> ──▶ tail (appended) ──▶ committed
//!              ▲                          │                       │ failover: dropped
//!              └── responses ◀────────────┘                       ▼
//!   data: which replicas have the acknowledged records? ◀── committed changes
//! ```
//!
//! Some parts are simplified, without losing behaviour:
//!
//! * *The quorum* is a log with a committed prefix. A failover keeps any number of the uncommitted
//!   batches. The `quorum` model shows that a quorum does nothing else.
//! * *A standby controller* only replays committed records. It is created when it takes over, from
//!   a snapshot. The deposed machine can also become active again, with the state that it has kept.
//! * *Brokers* see committed metadata at once. Late requests have the same effect as late metadata,
//!   and the `cluster` model has brokers that lag behind.
//! * *Replicas* have no logs. `data` has the replicas that have every acknowledged record.
//! * *Offsets and epochs* that only grow are renumbered in every state, in the same order.

mod acknowledge;
mod actions;
mod answer;
mod apply;
mod checked;
mod config;
mod data;
mod describe;
mod invariants;
mod mutations;
#[cfg(test)]
mod negative_controls;
mod renumber;
mod state;
mod turn;

pub use actions::Action;
pub use config::{ControllerModel, ELR, FAILOVER, LIFE, REASSIGN, TOPICS, configurations};
pub use mutations::mutations;
pub use state::{Budget, State};

use stateright::Property;

use crate::frame::model;

model!(ControllerModel {
    initial: Self::initial,
    actions: Self::list_actions,
    next: |model, before, action| {
        let state = model.act(before, action);
        (state != *before).then_some(state)
    },
    properties: properties,
});

fn properties(model: &ControllerModel) -> Vec<Property<ControllerModel>> {
    let invariants = invariants::invariants().zip(INVARIANTS);
    let mut all: Vec<_> = invariants.map(|(name, &holds)| Property::always(name, holds)).collect();
    for &witness in model.witnesses {
        let at = witness as usize;
        all.push(Property::sometimes(state::Witness::ALL[at].1, WITNESSED[at]));
    }
    all
}

/// Stateright's properties are functions of the model and the state, so each property has a
/// function of its own.
type Condition = fn(&ControllerModel, &State) -> bool;

fn holds<const AT: u8>(_: &ControllerModel, state: &State) -> bool {
    state.violation != Some(AT)
}

fn is_witnessed<const AT: u8>(_: &ControllerModel, state: &State) -> bool {
    state.witnessed & (1 << AT) != 0
}

macro_rules! each {
    ($function:ident: $($at:literal)*) => { &[$($function::<$at>,)*] };
}

/// One for each invariant.
const INVARIANTS: &[Condition] = each!(holds: 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19
    20 21 22 23 24 25 26 27 28 29 30 31 32 33 34 35);

/// One for each witness.
const WITNESSED: &[Condition] = each!(is_witnessed: 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_invariant_and_every_witness_has_a_property() {
        assert!(invariants::invariants().count() <= INVARIANTS.len());
        assert_eq!(state::Witness::ALL.len(), WITNESSED.len());
    }
}
