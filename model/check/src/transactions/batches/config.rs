//! The configurations of the model.

use crate::{Configuration, Mutated, Tier, configuration};

/// A condition that some state must meet; see `invariants.rs`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Witness {
    LastEpoch,
    Wrapped,
    Forgotten,
}

#[derive(Clone, Debug)]
pub(super) struct BatchesModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub producers: usize,
    /// The epoch and the sequence number with which a producer begins.
    pub first: (i16, i32),
    /// The largest number of records in a batch.
    pub records: i32,
    /// Whether producers also continue in the next epoch, and markers come from the next coordinator.
    pub has_epochs: bool,
    pub has_transactions: bool,
    pub batches: usize,
    /// How often the leader looks for idle producers.
    pub checks: u8,
    pub reaches: &'static [Witness],
}

/// One producer with plain batches, transactions and markers in the last epochs.
pub(super) const EPOCHS: BatchesModel = BatchesModel {
    name: "transactions-batches",
    rules: Mutated::SHIPPED,
    producers: 1,
    first: (i16::MAX - 2, 0),
    records: 1,
    has_epochs: true,
    has_transactions: true,
    batches: 4,
    checks: 0,
    reaches: &[Witness::LastEpoch],
};

/// More batches than the leader remembers, while the sequence numbers reach their end.
pub(super) const SEQUENCES: BatchesModel = BatchesModel {
    name: "transactions-batches-sequences",
    first: (1, i32::MAX - 2),
    records: 2,
    has_epochs: false,
    has_transactions: false,
    batches: 7,
    reaches: &[Witness::Wrapped],
    ..EPOCHS
};

/// Two producers become idle.
pub(super) const IDLE: BatchesModel = BatchesModel {
    name: "transactions-batches-idle",
    producers: 2,
    first: (1, 0),
    has_epochs: false,
    batches: 3,
    checks: 2,
    reaches: &[Witness::Forgotten],
    ..EPOCHS
};

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(EPOCHS, Tier::Quick),
        configuration!(SEQUENCES, Tier::Quick),
        configuration!(IDLE, Tier::Quick),
    ]
}
