//! The configurations of the model.

use kraft_model::transaction::TransactionVersion::{self, One, Two};

use super::super::parts::specification::MAX_TIMEOUT;
use crate::{Configuration, Mutated, Tier, configuration};

/// The time that passes in one step, and the shorter timeout of transactions.
pub(super) const SHORT: i32 = 3_000;

/// A condition that some state must meet; see `invariants.rs`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Witness {
    BothEnd,
    Waits,
    Expired,
    NewProducerId,
    TimerRuns,
    Corrected,
}

#[derive(Clone, Debug)]
pub(super) struct IdsModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub ids: usize,
    pub partitions: usize,
    /// The producer epoch with which the ids begin. With `None` they do not exist yet.
    pub epoch: Option<i16>,
    /// Those of the clients. A process may change between them.
    pub versions: &'static [TransactionVersion],
    /// The timeouts of new processes.
    pub timeouts: &'static [i32],
    /// Whether the clock can also be unconfirmed or set back.
    pub has_bad_clocks: bool,
    pub left: Budget,
    pub reaches: &'static [Witness],
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Budget {
    /// Requests that change something.
    pub requests: u8,
    /// Those of them that are InitProducerId.
    pub starts: u8,
    pub clocks: u8,
    /// Markers that a partition refuses.
    pub refusals: u8,
    pub failovers: u8,
}

const NOTHING: Budget = Budget { requests: 0, starts: 0, clocks: 0, refusals: 0, failovers: 0 };

/// The transactions of two ids have a partition in common.
pub(super) const TWO_IDS: IdsModel = IdsModel {
    name: "transactions-ids",
    rules: Mutated::SHIPPED,
    ids: 2,
    partitions: 1,
    epoch: Some(0),
    versions: &[Two],
    timeouts: &[MAX_TIMEOUT],
    has_bad_clocks: false,
    left: Budget { requests: 4, refusals: 1, ..NOTHING },
    reaches: &[Witness::BothEnd],
};

/// Processes replace each other with other timeouts and versions, and the id expires.
pub(super) const OWNERS: IdsModel = IdsModel {
    name: "transactions-ids-owners",
    ids: 1,
    epoch: None,
    versions: &[One, Two],
    timeouts: &[SHORT, MAX_TIMEOUT],
    left: Budget { requests: 4, starts: 3, clocks: 1, ..NOTHING },
    reaches: &[Witness::Waits, Witness::Expired],
    ..TWO_IDS
};

/// The epochs of a producer id are used up.
pub(super) const LAST_EPOCHS: IdsModel = IdsModel {
    name: "transactions-ids-last-epochs",
    epoch: Some(i16::MAX - 2),
    timeouts: &[SHORT],
    left: Budget { requests: 4, starts: 2, clocks: 1, ..NOTHING },
    reaches: &[Witness::NewProducerId],
    ..OWNERS
};

/// Two partitions refuse markers, or answer late, while another broker takes over.
pub(super) const MARKERS: IdsModel = IdsModel {
    name: "transactions-ids-markers",
    ids: 1,
    partitions: 2,
    versions: &[One],
    left: Budget { requests: 4, refusals: 2, failovers: 1, ..NOTHING },
    reaches: &[Witness::TimerRuns],
    ..TWO_IDS
};

/// The clock is unconfirmed, or is set back.
pub(super) const CLOCKS: IdsModel = IdsModel {
    name: "transactions-ids-clocks",
    partitions: 2,
    has_bad_clocks: true,
    left: Budget { requests: 2, clocks: 2, failovers: 1, ..NOTHING },
    reaches: &[Witness::Corrected],
    ..TWO_IDS
};

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(TWO_IDS, Tier::Quick),
        configuration!(OWNERS, Tier::Quick),
        configuration!(LAST_EPOCHS, Tier::Quick),
        configuration!(MARKERS, Tier::Quick),
        configuration!(CLOCKS, Tier::Quick),
    ]
}
