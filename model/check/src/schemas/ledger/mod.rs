//! The models in which clients ask the registry for everything that it can do, and keep a ledger of its responses.
//!
//! ```text
//!   request ──▶ Registrar ── records ──▶ compacted log ──▶ the next leader
//!                   │ response                                   │
//!                   ▼                                            ▼
//!                Ledger ◀────── compared after each step ─── all queries
//! ```
//!
//! A request, its commit and its response are one step; the model `schemas` has the races between them. Each
//! configuration reaches its states with a few requests, and probes each state with many more.

mod config;
mod describe;
mod foreign;
mod invariants;
mod menus;
#[cfg(test)]
mod negative_controls;
mod obstacles;
mod queries;
mod request;
mod state;
mod told;
mod world;

pub(super) use config::configurations;

use crate::frame::{model, properties};
use crate::judged::Move;
use config::LedgerModel;
use invariants::INVARIANTS;
use state::{Input, State};

type Action = Move<Input>;

model!(LedgerModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| before.after(model, &action),
    properties: |model| properties(INVARIANTS, model.witnesses.iter().copied()),
});
