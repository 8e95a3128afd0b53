//! The answers of a partition's leader, and the transactions that its log shows.

use kraft_model::ErrorCode;
use kraft_model::replica::ProducerStanding;
use kraft_model::transaction::Outcome;

use super::bounds::TRANSACTIONS;

/// An answer of a leader.
pub enum Answer {
    /// The request with this number has succeeded or failed.
    Response(u64, Result<(), ErrorCode>),
    /// The coordinator must first add the partition to this transaction.
    Join(u8, ProducerStanding),
    Violation,
}

/// The facts that the invariants check. They follow from the log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Found {
    pub written: [Written; TRANSACTIONS],
    /// Whether the records of transactions are there once and in order.
    pub is_sorted: bool,
    /// Whether consumers see the decided transactions, and nothing else.
    pub(crate) is_stable: bool,
}

/// The state of a transaction's record in a partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Written {
    #[default]
    Nothing,
    Open,
    /// The marker after it has this outcome.
    Ended(Outcome),
}
