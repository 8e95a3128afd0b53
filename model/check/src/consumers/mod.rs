//! The `consumers` model: a group of the consumer protocol (KIP-848), while partitions move between
//! its members, heartbeats and responses are lost or late, and other brokers take over.
//!
//! The simplifications, and why they hide no bug:
//!
//! * *The log* is one of which a prefix is committed, as in the `group` model.
//! * *Heartbeats arrive at once*: until then a client does nothing else. The exception is a
//!   heartbeat that arrives after a later one, and there is a budget for those. A response may take
//!   any time.
//! * *Members, topics and timers* change only in the scenario tests of `model/tests/machines/group`.

mod actions;
mod client;
mod config;
mod describe;
mod invariants;
pub mod membership;
#[cfg(test)]
mod negative_controls;
mod possible;
#[cfg(test)]
mod settles;
mod state;
mod turn;

pub use actions::Action;
pub use config::{ConsumerModel, configurations, mutations};
pub use invariants::{EPOCHS, GRANTED, are_epochs_in_order, is_granted_once};
pub use state::{Budget, State};
pub(crate) use turn::coordinator;

pub(super) use client::{answer_of, bits, heartbeat, partitions};
pub(super) use describe::{numbers, received};
pub(super) use state::{Bits, Client, GROUP, HeartbeatAnswer, IDS, Sent};

use crate::frame::{model, properties};
use invariants::INVARIANTS;

model!(ConsumerModel {
    initial: Self::initial,
    actions: Self::list_actions,
    next: Self::act,
    properties: |model| properties(
        INVARIANTS,
        model.reaches.iter().copied().map(invariants::witness)
    ),
});
