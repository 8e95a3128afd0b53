//! The models `replica-unlimited`: three brokers and a few records, with any number of faults, epochs and steps.
//!
//! The other models bound their faults, and so miss a loss that takes one more. Here only the records and the lost disks
//! are counted. The states are finite because the epochs are [renumbered](crate::renumber) after each step, and the brokers
//! have no names (`symmetry.rs`). The price is that little is late:
//!
//! * Each broker replays the metadata at once. A broker that is down is like one that is slow, so it ends and registers in one step.
//! * A fetch, its response and an objection are one step. The response can be lost.
//! * A proposal and its response are one step, at any later time.
//!
//! The proof in `model/proofs/replication` has late messages and late metadata, and so have the bounded models.

mod actions;
mod decision;
mod describe;
#[cfg(test)]
mod negative_controls;
mod state;
mod symmetry;

use kraft_model::log::Log;

use crate::frame::{Invariant, Witness, model, properties};
use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

use super::controller::BROKERS;
use super::{COMPLETE, SAME};
use actions::Action;
use state::State;

/// One configuration. All have `min.insync.replicas=2`.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnlimitedModel {
    name: &'static str,
    rules: Mutated,
    records: u8,
    /// `log.flush=before-ack`, with any number of power failures. Otherwise a power failure counts as a lost disk.
    flush: bool,
    lost_disks: u8,
}

model!(UnlimitedModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| before.after(model, action),
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});

const REMAINS: &str = "an eligible replica remains";
const MATCHING: &str = "logs are equal up to a record of the same epoch";

const INVARIANTS: &[Invariant<UnlimitedModel>] = &[
    (
        COMPLETE,
        |model, state| state.eligible().all(|it| state.is_committed_on(it, model.flush)),
        "L1, L2, P6, D3: every member of the ISR and the ELR has synced all that was acknowledged or read",
    ),
    (
        REMAINS,
        |_, state| state.eligible().next().is_some(),
        "P6, L6, D3: only a broker that loses data stops being eligible beside an ISR that is too small",
    ),
    (
        SAME,
        |_, state| !state.has_read_two_records,
        "F2: consumers read only below the high watermark, where records never change",
    ),
    (
        MATCHING,
        |_, state| (0..BROKERS).all(|index| state.logs_match(index, (index + 1) % BROKERS)),
        "L4, L5: one leader appends in an epoch, and its followers first truncate what it lacks. The proofs assume this",
    ),
];

const WITNESSES: &[Witness<UnlimitedModel>] = &[
    ("all records are committed", |model, state| {
        state.committed.len() == usize::from(model.records)
    }),
    ("a leader resigns for a longer log", |_, state| {
        state.brokers.iter().any(|it| it.replica.successor().is_some())
    }),
    ("two logs have diverged", |_, state| {
        let first = |index: usize| state.brokers[index].log.records().first().map(|it| it.value);
        first(0).zip(first(1)).is_some_and(|(one, other)| one != other)
    }),
    ("the only eligible replica is in the ELR, and has records", |_, state| {
        state.controller.partition.isr.is_empty() && state.eligible().any(|it| it.log.end().0 > 0)
    }),
];

/// Two records, and any number of power failures.
const TWO_RECORDS: UnlimitedModel = UnlimitedModel {
    name: "replica-unlimited",
    rules: Mutated::SHIPPED,
    records: 2,
    flush: true,
    lost_disks: 0,
};

/// One broker loses its disk, which `min.insync.replicas=2` must withstand.
const LOST_DISK: UnlimitedModel =
    UnlimitedModel { name: "replica-unlimited-disk", flush: false, lost_disks: 1, ..TWO_RECORDS };

/// A third record lets a log continue one that has diverged from another.
const THREE_RECORDS: UnlimitedModel =
    UnlimitedModel { name: "replica-unlimited-3", records: 3, flush: false, ..TWO_RECORDS };

pub(super) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(TWO_RECORDS, Tier::Quick),
        configuration!(LOST_DISK, Tier::Full),
        configuration!(THREE_RECORDS, Tier::Full),
    ]
}

pub(super) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(HandoverClearsElr, LOST_DISK),
        mutation!(PowerFailureIsLoss, TWO_RECORDS),
        mutation!(SuccessorIsUnclean, THREE_RECORDS),
    ]
}
