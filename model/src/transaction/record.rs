//! The records of `__transaction_state`.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::producer::{Producer, TransactionVersion};
use crate::{ProducerEpoch, ProducerId};

/// The state of a transactional id, which replaces the earlier one. `None` deletes the id.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Record {
    pub id: String,
    pub transaction: Option<Transaction>,
}

/// The producer of a transactional id, and its last transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Transaction {
    pub producer: Producer,
    /// The producer id with which the same owner had the epoch before this one (T8). `None` if
    /// another owner had it.
    pub previous: Option<ProducerId>,
    /// The producer id of the next transaction, if the epochs of this one are used up (T6).
    pub next: Option<ProducerId>,
    /// How long a transaction may last, in milliseconds.
    pub timeout: i32,
    pub phase: Phase,
    /// Where the transaction has records, or may have some.
    pub partitions: Partitions,
    /// In milliseconds since 1970, as the next one.
    pub updated: i64,
    /// When the first partition was added. `None` before that.
    pub started: Option<i64>,
    /// That of the request which has ended the last transaction.
    pub version: TransactionVersion,
}

/// Partitions by topic and number, as in Kafka's records.
pub type Partitions = BTreeSet<(String, i32)>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Phase {
    /// The producer has had no transaction in this epoch.
    Empty,
    Ongoing,
    /// The outcome is decided, and the partitions get their markers.
    Prepare(Outcome),
    /// Every partition has its marker.
    Complete(Outcome),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Outcome {
    Commit,
    Abort,
}

impl Transaction {
    /// The producer with which the owner begins its next transaction.
    pub fn current(&self) -> Producer {
        self.next.map_or(self.producer, Producer::first)
    }

    /// T8: the producer that the same owner was before. It still is, if it does not know the
    /// response to its last request.
    pub fn before(&self) -> Option<Producer> {
        let id = self.previous?;
        let epoch = match id == self.producer.id {
            true => ProducerEpoch(self.producer.epoch.0 - 1),
            false => Producer::LAST_EPOCH,
        };
        Some(Producer { id, epoch })
    }

    /// Whether the caller has the present epoch, or the last one before an epoch that no client
    /// gets (T6).
    pub fn is_current(&self, caller: Producer) -> bool {
        let current = self.current();
        caller == current || (current.epoch > Producer::LAST_EPOCH && self.before() == Some(caller))
    }
}

impl Record {
    /// Roughly the size of the record in the log, in bytes.
    pub fn size(&self) -> usize {
        let partitions = self.transaction.iter().flat_map(|it| &it.partitions);
        128 + self.id.len() + partitions.map(|(topic, _)| topic.len() + 8).sum::<usize>()
    }
}
