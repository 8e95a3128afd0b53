//! The configurations of the model.

use kraft_model::transaction::TransactionVersion::{self, One, Two};

use super::super::parts::group::Key;
use crate::{Configuration, Mutated, Tier, configuration};

/// A condition that some state must meet; see `invariants.rs`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Witness {
    Interleaved,
    Truncated,
    Overtaken,
    Compacted,
    ReplacedOpen,
}

#[derive(Clone, Debug)]
pub(super) struct PairModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// Those of the two producers.
    pub versions: [TransactionVersion; 2],
    /// The offsets that clients commit.
    pub keys: &'static [Key],
    /// Whether markers arrive in the step in which they are sent.
    pub marks_at_once: bool,
    /// Whether the follower fetches each batch in the step in which it is appended.
    pub fetches_at_once: bool,
    /// Whether the groups' coordinator also gets wrong requests, on a copy of each state.
    pub has_strays: bool,
    pub left: Budget,
    pub reaches: &'static [Witness],
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Budget {
    /// Batches in transactions.
    pub batches: u8,
    /// Offsets in transactions.
    pub offsets: u8,
    pub plain_batches: u8,
    /// Offsets that are committed without a transaction, or deleted.
    pub plain_offsets: u8,
    /// New processes that take a transactional id.
    pub replacements: u8,
    pub elections: u8,
    /// How often both coordinators load their compacted logs.
    pub reloads: u8,
}

const NOTHING: Budget = Budget {
    batches: 0,
    offsets: 0,
    plain_batches: 0,
    plain_offsets: 0,
    replacements: 0,
    elections: 0,
    reloads: 0,
};

/// Transactions with records and offsets, a new owner, and new coordinators.
pub(super) const PAIR: PairModel = PairModel {
    name: "transactions-pair",
    rules: Mutated::SHIPPED,
    versions: [Two, One],
    keys: &[("g", 0)],
    marks_at_once: false,
    fetches_at_once: true,
    has_strays: false,
    left: Budget { batches: 1, offsets: 1, replacements: 1, reloads: 1, ..NOTHING },
    reaches: &[Witness::ReplacedOpen],
};

/// Both producers have records and offsets.
pub(super) const BOTH: PairModel = PairModel {
    name: "transactions-pair-both",
    marks_at_once: true,
    left: Budget { batches: 2, offsets: 2, ..NOTHING },
    reaches: &[Witness::Interleaved, Witness::Overtaken],
    ..PAIR
};

/// Transactions and plain records in every order.
pub(super) const RECORDS: PairModel = PairModel {
    name: "transactions-pair-records",
    keys: &[],
    marks_at_once: true,
    left: Budget { batches: 3, plain_batches: 1, ..NOTHING },
    reaches: &[Witness::Interleaved],
    ..PAIR
};

/// The follower lags, and becomes the leader without the last records and markers.
pub(super) const ELECTION: PairModel = PairModel {
    name: "transactions-pair-election",
    fetches_at_once: false,
    left: Budget { batches: 3, elections: 1, ..NOTHING },
    reaches: &[Witness::Interleaved, Witness::Truncated],
    ..RECORDS
};

/// Transactions, plain commits and deletions of the same offset in every order.
pub(super) const OFFSET: PairModel = PairModel {
    name: "transactions-pair-offset",
    marks_at_once: true,
    has_strays: true,
    left: Budget { offsets: 3, plain_offsets: 1, ..NOTHING },
    reaches: &[Witness::Overtaken],
    ..PAIR
};

/// The same with three offsets of two groups.
pub(super) const GROUPS: PairModel = PairModel {
    name: "transactions-pair-groups",
    keys: &[("g", 0), ("g", 1), ("h", 0)],
    has_strays: false,
    left: Budget { offsets: 2, plain_offsets: 1, ..NOTHING },
    ..OFFSET
};

/// Clients continue after a compaction.
pub(super) const COMPACTION: PairModel = PairModel {
    name: "transactions-pair-compaction",
    has_strays: false,
    left: Budget { offsets: 2, plain_offsets: 2, reloads: 1, ..NOTHING },
    reaches: &[Witness::Compacted],
    ..OFFSET
};

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(PAIR, Tier::Quick),
        configuration!(BOTH, Tier::Quick),
        configuration!(RECORDS, Tier::Quick),
        configuration!(ELECTION, Tier::Quick),
        configuration!(OFFSET, Tier::Quick),
        configuration!(GROUPS, Tier::Quick),
        configuration!(COMPACTION, Tier::Quick),
    ]
}
