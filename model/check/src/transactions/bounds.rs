//! The producers, partitions and transactions of the model, and the number of its faults.

use kraft_model::transaction::{Partitions, Producer};
use kraft_model::{ProducerEpoch, ProducerId};

/// The transactional id of this model.
pub(super) const ID: &str = "t";

/// The only producer id of this model.
pub(super) const PRODUCER: ProducerId = ProducerId(1);

pub(super) const CLIENTS: usize = 2;
pub(super) const PARTITIONS: usize = 2;

/// The largest number of transactions.
pub(super) const TRANSACTIONS: usize = 3;

/// A set of partitions, transactions or epochs, as bits.
pub(super) type Bits = u16;

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Budget {
    /// Transactions that time out.
    pub timeouts: u8,
    pub failovers: u8,
    /// Producers that continue after an error in the next epoch.
    pub recoveries: u8,
    /// Partitions that do not wait for the coordinator any longer.
    pub hurries: u8,
    /// Markers and acknowledged records that arrive again.
    pub repeats: u8,
    /// Partitions that get another leader.
    pub elections: u8,
    /// Markers of an administrator.
    pub by_hand: u8,
}

pub(super) fn producer(epoch: u8) -> Producer {
    Producer { id: PRODUCER, epoch: ProducerEpoch(epoch.into()) }
}

/// A set of partitions as bits.
pub(super) fn partitions(named: &Partitions) -> Bits {
    named.iter().fold(0, |all, (_, partition)| all | 1 << partition)
}

pub(super) fn name(partition: usize) -> (String, i32) {
    assert!(partition < PARTITIONS);
    (String::new(), partition as i32)
}
