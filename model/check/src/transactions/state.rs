//! The state of the model: the coordinator, the uncommitted end of its log, the partitions and the
//! producers.

use crate::Mutated;
use crate::shared::Shared;
use kraft_model::Offset;
use kraft_model::transaction::{
    Outcome, Record, TransactionCoordinator, TransactionState, TransactionVersion,
};

use super::answer::Written;
use super::bounds::{Bits, Budget, CLIENTS, PARTITIONS, TRANSACTIONS};
use super::partition::Partition;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub machine: Shared<TransactionCoordinator<Mutated>>,
    /// Its predecessor, which does not know that it has been replaced, and can commit nothing.
    pub deposed: Option<Shared<TransactionCoordinator<Mutated>>>,
    /// The uncommitted batches.
    pub tail: Shared<Vec<Batch>>,
    pub partitions: [Partition; PARTITIONS],
    pub clients: [Client; CLIENTS],
    pub transactions: [Transaction; TRANSACTIONS],
    /// The markers that have not arrived everywhere. Each can arrive at any time.
    pub markers: Shared<Vec<Sent>>,
    /// An administrator's marker for the first partition, which the coordinator has allowed: its epoch, and the
    /// end of the producer's last record or marker at that time.
    pub by_hand: Option<(u8, Offset)>,
    /// Whether the coordinator's broker knows the second partition.
    pub knows_all: bool,
    /// Requests without a response, as bits by their ids.
    pub open: Bits,
    /// The state that is really committed, if the coordinator has taken more records for committed
    /// (`act-on-uncommitted`).
    pub sure: Option<Shared<TransactionState>>,
    /// The epoch of the last response to InitProducerId.
    pub owner: u8,
    /// The number of transactions that have begun.
    pub begun: u8,
    pub left: Budget,
    /// The last step has violated an invariant that the state after it does not show.
    pub broken: Option<Broken>,
}

/// A violation that is visible in a step, but not in the state after it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Broken {
    /// The coordinator has reported it.
    Own,
    /// A partition has a record of a transaction to which it did not belong.
    NotJoined,
    /// The replica of a partition has reported it.
    Replica,
    /// A replaced producer has changed something.
    Meddled,
    /// A transaction of a replaced producer is committed.
    NotFenced,
}

/// Records that are committed together.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Batch {
    pub base: Offset,
    pub records: Vec<Record>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Client {
    pub phase: Phase,
    pub epoch: u8,
    /// The epoch that it had before, if it has recovered from an error.
    pub expects: Option<u8>,
    /// All epochs that it has had.
    pub epochs: Bits,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Phase {
    #[default]
    New,
    /// Waits for the response to InitProducerId.
    Starts,
    Ready,
    /// Adds the partitions to the transaction. Only clients of version one do.
    Adds(u8),
    Writes(u8),
    /// Waits for the response to EndTxn.
    Ends(u8),
    /// Another producer has replaced it, or its transaction has timed out.
    Fenced,
}

/// A transaction, as the checker sees it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Transaction {
    pub epoch: u8,
    /// The sequence number of its records.
    pub sequence: u8,
    /// Whether its producer has taken that number back with the abort.
    pub(crate) is_dropped: bool,
    /// Whether the producer has sent its records.
    pub is_sent: bool,
    /// The partitions that have acknowledged its record.
    pub acknowledged: Bits,
    /// The partitions that a committed record names.
    pub joined: Bits,
    /// The outcome that the producer has asked for.
    pub asked: Option<Outcome>,
    /// The outcome of the first committed record with one.
    pub decided: Option<Outcome>,
    /// The outcome that the producer knows from a response.
    pub known: Option<Outcome>,
}

/// A marker on its way to these partitions.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Sent {
    pub log_end: Offset,
    pub epoch: u8,
    pub coordinator: u8,
    pub outcome: Outcome,
    pub version: TransactionVersion,
    pub partitions: Bits,
}

impl Transaction {
    /// Whether every partition has acknowledged its record.
    pub(crate) fn is_written(&self) -> bool {
        self.acknowledged.count_ones() as usize == PARTITIONS
    }
}

impl State {
    /// The state of each transaction's record in each partition.
    pub fn written(&self) -> [[Written; PARTITIONS]; TRANSACTIONS] {
        let partitions = self.partitions.each_ref().map(|it| it.leader.found().written);
        std::array::from_fn(|transaction| partitions.map(|written| written[transaction]))
    }

    /// Whether a transaction has ended with this outcome in a partition.
    pub fn has_ended(&self, outcome: Outcome) -> bool {
        self.written().as_flattened().contains(&Written::Ended(outcome))
    }
}
