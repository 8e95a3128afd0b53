//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};
use kraft_model::transaction::TransactionVersion;

use super::bounds::Budget;
use super::mirror;

/// A condition that some state must meet; see `invariants.rs`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Witness {
    Committed,
    Aborted,
    TakenOver,
    TimedOut,
    Replaced,
    Recovered,
    Retried,
}

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub clients: u8,
    pub transactions: u8,
    /// That of the clients.
    pub version: TransactionVersion,
    /// The largest number of uncommitted batches of the coordinator. With 0 they are committed at once.
    pub lag: usize,
    /// Whether partitions append a record as soon as the coordinator has answered.
    pub is_prompt: bool,
    /// The replicas of each partition. A single one commits its records at once.
    pub replicas: i32,
    /// Whether the second partition has offsets of a consumer group.
    pub has_offsets: bool,
    /// Whether the coordinator's broker learns of the second partition only later.
    pub is_new: bool,
    /// Whether a producer that aborts without all acknowledgements keeps its epoch, and uses the same sequence numbers
    /// again, as librdkafka does.
    pub reuses_sequences: bool,
    /// Whether a coordinator never learns that it has been replaced.
    pub keeps_deposed: bool,
    pub left: Budget,
    pub reaches: &'static [Witness],
}

pub(super) const NOTHING: Budget = Budget {
    timeouts: 0,
    failovers: 0,
    recoveries: 0,
    hurries: 0,
    repeats: 0,
    elections: 0,
    by_hand: 0,
};

/// One producer without faults.
pub(super) const CALM: TransactionModel = TransactionModel {
    name: "transactions",
    rules: Mutated::SHIPPED,
    clients: 1,
    transactions: 3,
    version: TransactionVersion::Two,
    lag: 0,
    is_prompt: false,
    replicas: 1,
    has_offsets: false,
    is_new: false,
    reuses_sequences: false,
    keeps_deposed: false,
    left: Budget { hurries: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::Aborted],
};

/// A transaction times out, and another broker takes over, with or without the last records.
pub(super) const FAILOVER: TransactionModel = TransactionModel {
    name: "transactions-failover",
    transactions: 2,
    lag: 1,
    is_prompt: true,
    left: Budget { timeouts: 1, failovers: 1, ..NOTHING },
    reaches: &[Witness::TakenOver, Witness::TimedOut],
    ..CALM
};

/// Another producer starts with the same transactional id.
pub(super) const OWNERS: TransactionModel = TransactionModel {
    name: "transactions-owners",
    clients: 2,
    transactions: 2,
    left: Budget { timeouts: 1, ..NOTHING },
    reaches: &[Witness::Replaced],
    ..CALM
};

/// The same when producers continue after errors.
pub(super) const RECOVERY: TransactionModel = TransactionModel {
    name: "transactions-recovery",
    left: Budget { recoveries: 2, ..NOTHING },
    reaches: &[Witness::Recovered],
    ..OWNERS
};

/// The leaders of the partitions change, with or without their last records.
pub(super) const ELECTIONS: TransactionModel = TransactionModel {
    name: "transactions-elections",
    transactions: 2,
    replicas: 2,
    left: Budget { elections: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::Retried],
    ..CALM
};

/// A group commits offsets in the transactions.
pub(super) const OFFSETS: TransactionModel =
    TransactionModel { name: "transactions-offsets", has_offsets: true, ..ELECTIONS };

/// Records, markers and requests arrive again.
pub(super) const REPEATS: TransactionModel = TransactionModel {
    name: "transactions-repeats",
    transactions: 2,
    left: Budget { repeats: 2, hurries: 1, ..NOTHING },
    reaches: &[Witness::Committed],
    ..CALM
};

/// Clients of version one, which have one epoch for all transactions.
pub(super) const OLDER: TransactionModel = TransactionModel {
    name: "transactions-older",
    transactions: 2,
    version: TransactionVersion::One,
    lag: 1,
    left: Budget { hurries: 1, failovers: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::TakenOver],
    ..CALM
};

/// The same clients while the leaders of the partitions change.
pub(super) const OLDER_ELECTIONS: TransactionModel = TransactionModel {
    name: "transactions-older-elections",
    lag: 0,
    replicas: 2,
    left: Budget { elections: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::Retried],
    ..OLDER
};

/// Such a client uses the sequence numbers of an aborted transaction again.
const OLDER_REUSE: TransactionModel = TransactionModel {
    name: "transactions-older-reuse",
    transactions: 3,
    lag: 0,
    reuses_sequences: true,
    left: Budget { recoveries: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::Recovered],
    ..OLDER
};

/// A replaced coordinator still gets requests about records and a marker by hand.
const DEPOSED: TransactionModel = TransactionModel {
    name: "transactions-deposed",
    transactions: 2,
    is_prompt: true,
    keeps_deposed: true,
    left: Budget { failovers: 1, by_hand: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::TakenOver],
    ..CALM
};

/// The same for clients of version one, which also commit offsets.
const OLDER_DEPOSED: TransactionModel = TransactionModel {
    name: "transactions-older-deposed",
    version: TransactionVersion::One,
    has_offsets: true,
    ..DEPOSED
};

/// An administrator aborts a transaction of such a client by hand.
pub(super) const BY_HAND: TransactionModel = TransactionModel {
    name: "transactions-by-hand",
    lag: 0,
    left: Budget { by_hand: 1, timeouts: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::TimedOut],
    ..OLDER
};

/// The coordinator's broker learns of a partition after clients have begun to write to it.
pub(super) const NEW: TransactionModel = TransactionModel {
    name: "transactions-new-partition",
    transactions: 1,
    is_new: true,
    left: NOTHING,
    reaches: &[Witness::Aborted],
    ..CALM
};

/// Two other brokers take over one after the other.
pub(super) const FAILOVERS: TransactionModel = TransactionModel {
    name: "transactions-failovers",
    left: Budget { timeouts: 1, failovers: 2, ..NOTHING },
    ..FAILOVER
};

/// Another producer and another broker.
pub(super) const WIDE: TransactionModel = TransactionModel {
    name: "transactions-wide",
    clients: 2,
    reaches: &[Witness::TakenOver, Witness::TimedOut, Witness::Replaced],
    ..FAILOVER
};

/// More transactions.
pub(super) const LONG: TransactionModel = TransactionModel {
    name: "transactions-long",
    transactions: 3,
    left: Budget { failovers: 1, ..NOTHING },
    reaches: &[Witness::Committed, Witness::TakenOver],
    ..FAILOVER
};

/// The configurations that must hold, the quick ones first.
pub fn configurations() -> Vec<Configuration> {
    let races = [
        configuration!(CALM, Tier::Quick),
        configuration!(FAILOVER, Tier::Quick),
        configuration!(OWNERS, Tier::Quick),
        configuration!(RECOVERY, Tier::Quick),
        configuration!(NEW, Tier::Quick),
        configuration!(REPEATS, Tier::Quick),
        configuration!(ELECTIONS, Tier::Quick),
        configuration!(OFFSETS, Tier::Quick),
        configuration!(OLDER, Tier::Quick),
        configuration!(OLDER_ELECTIONS, Tier::Quick),
        configuration!(OLDER_REUSE, Tier::Quick),
        configuration!(DEPOSED, Tier::Quick),
        configuration!(OLDER_DEPOSED, Tier::Quick),
        configuration!(BY_HAND, Tier::Quick),
        configuration!(FAILOVERS, Tier::Quick),
        configuration!(LONG, Tier::Full),
        configuration!(WIDE, Tier::Full),
    ];
    mirror::configurations().into_iter().chain(races).collect()
}

/// Known bugs of transactions, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    let races = [
        mutation!(ReplyBeforeCommit, FAILOVER),
        mutation!(ReplyBeforeCommit, OFFSETS),
        mutation!(DeposedResponds, FAILOVER),
        mutation!(MarkersBeforeCommit, FAILOVER),
        mutation!(FencedInitAborts, RECOVERY),
        mutation!(InitSkipsAbort, OWNERS),
        mutation!(FencedTwice, OWNERS),
        mutation!(EpochStays, CALM),
        mutation!(RetryIgnoresOutcome, FAILOVER),
        mutation!(TimeoutKeepsEpoch, FAILOVER),
        mutation!(ActOnUncommitted, FAILOVERS),
        mutation!(FailoverForgetsMarkers, FAILOVER),
        mutation!(CompleteEarly, CALM),
        mutation!(UnknownPartitionJoins, NEW),
        mutation!(MarkerEpochEqual, REPEATS),
        mutation!(NoCoordinatorEpoch, OLDER),
        mutation!(MarkerNeedsState, CALM),
        mutation!(StateBeforeAppend, CALM),
        mutation!(LateAnswerJoins, OLDER),
        mutation!(StaleMarkerCounts, OLDER),
        mutation!(DuplicateAcrossMarker, OLDER_REUSE),
        mutation!(DeposedRepeatsEnd, OLDER_DEPOSED),
        mutation!(DeposedRepeatsAdd, OLDER_DEPOSED),
        mutation!(DeposedVerifies, OLDER_DEPOSED),
        mutation!(AbortKnownTransaction, BY_HAND),
        mutation!(LateRepair, BY_HAND),
        mutation!(DeposedAbandons, DEPOSED),
        mutation!(GuessLostCommit, BY_HAND),
    ];
    races.into_iter().chain(mirror::mutations()).collect()
}
