//! The contract of classic groups: any sender may send any request at any time, and the coordinator
//! must do exactly what the rules promise.
//!
//! ```text
//!            ┌─▶ GroupCoordinator<Mutated> ──▶ responses, timers, records ─┐
//!   Input ───┤                                                             ├─▶ equal?
//!            └─▶ Spec ───────────────────────▶ responses, timers, records ─┘
//! ```
//!
//! The other models of groups have clients that follow the protocol, and show that its rules give
//! each partition one reader. These have no clients with a state, so they can vary much more.
//!
//! A configuration explores a few kinds of inputs (`actions.rs`). Many more are *probes*: they are
//! tried on a copy of each state and judged, but add no states (`probes.rs`).

mod actions;
mod bounds;
mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod probes;
mod spec;
mod state;
mod terms;
mod turn;
mod wire;

pub(super) use config::configurations;

use crate::frame::{model, properties};
use actions::Action;
use bounds::Contract;
use invariants::INVARIANTS;
use state::State;

model!(Contract {
    initial: Self::initial,
    actions: Self::list_actions,
    next: Self::act,
    properties: |model| properties(INVARIANTS, model.reaches.iter().copied()),
});
