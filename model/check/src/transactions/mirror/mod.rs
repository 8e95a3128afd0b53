//! The `mirror` models: the log of another cluster is copied into a partition with two replicas (M1 to M12).
//!
//! The source has a committed transaction whose marker lies behind an open one, a hole, and a group beyond its end.
//! Any request of the sender may arrive again later. Meanwhile leaders change, a producer and a transaction coordinator
//! of the target try to write, and an operator may promote the topic too early.

mod actions;
mod config;
mod describe;
mod invariants;
mod log;
#[cfg(test)]
mod negative_controls;
mod partition;
mod source;
mod state;

pub(crate) use config::{configurations, mutations};

use crate::frame::{model, properties};
use actions::Action;
use config::MirrorModel;
use state::State;

model!(MirrorModel {
    initial: Self::initial,
    actions: Self::list_actions,
    next: Self::act,
    properties: |_| properties(invariants::INVARIANTS, invariants::WITNESSES.iter().copied()),
});
