//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

#[derive(Clone, Debug)]
pub(super) struct ForgottenModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// The sequence number of the first batch. Each batch has two records.
    pub first: i32,
    /// Those of each transaction.
    pub batches: i32,
    pub transactions: u8,
    pub elections: u8,
}

pub(super) const FORGOTTEN: ForgottenModel = ForgottenModel {
    name: "transactions-forgotten",
    rules: Mutated::SHIPPED,
    first: 2,
    batches: 3,
    transactions: 2,
    elections: 1,
};

/// The sequence numbers reach their end in the first batch.
pub(super) const WRAP: ForgottenModel = ForgottenModel {
    name: "transactions-forgotten-wrap",
    first: i32::MAX,
    elections: 0,
    ..FORGOTTEN
};

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![configuration!(FORGOTTEN, Tier::Quick), configuration!(WRAP, Tier::Quick)]
}

pub(crate) fn mutations() -> Vec<Mutation> {
    vec![mutation!(FirstBatchAtOnce, FORGOTTEN)]
}
