//! The coordinator of transactions: the producers with transactional ids, and the outcome of each
//! transaction.
//!
//! ```text
//!   InitProducerId ──▶ Empty ◀────────────────────────────────┐ the next owner
//!   AddPartitionsToTxn ──▶ Ongoing ──▶ EndTxn, or a timeout   │
//!                             ▲               │               │
//!                             │               ▼               │
//!                          Complete ◀──── Prepare: the outcome is decided
//!                                 every partition has its marker
//! ```
//!
//! A transactional id belongs to one partition of `__transaction_state`, and the leader of that partition
//! coordinates it ([`partition_of`]). Each partition has a [`TransactionCoordinator`] of its own, which is
//! a [`Coordinator`](crate::coordinator::Coordinator):
//!
//! | what | where | lasts |
//! |---|---|---|
//! | each id's producer, and the state of its last transaction | `state.rs` | as long as the log |
//! | markers that are not written yet, requests that wait for them, deadlines | `active.rs` | until leadership is lost |
//!
//! The shell writes the markers ([`Action::WriteMarkers`]), and gets new producer ids from the
//! controller ([`Response::NeedsProducerId`]).

mod active;
#[cfg(feature = "check")]
mod checked;
pub mod codec;
mod config;
mod deadlines;
mod end;
mod event;
pub mod hanging;
mod init;
mod join;
mod joining;
mod markers;
mod operations;
mod record;
mod request;
mod service;
mod state;
mod traced;

pub use crate::coordinator::{TRANSACTIONS_TOPIC, partition_of};
pub use crate::producer::{Producer, TransactionVersion};
pub use config::TransactionConfig;
pub use event::{Action, Effect, Event, Marker, Notice, Timer};
pub use joining::{
    Joining, check_coordinator, check_partitions, coordinator_epoch, destination, outside, question,
};
pub use record::{Outcome, Partitions, Phase, Record, Transaction};
pub use request::*;
pub use service::{TransactionCoordinator, TransactionService};
pub use state::TransactionState;
pub use traced::Start;
