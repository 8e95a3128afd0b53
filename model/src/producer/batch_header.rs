//! The fields of a record batch that decisions depend on.

use serde::{Deserialize, Serialize};

use crate::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

/// The fields of a record batch that the machine reads.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct BatchHeader {
    pub base: Offset,
    /// Exclusive: the last record's offset + 1.
    pub end: Offset,
    pub epoch: LeaderEpoch,
    /// `None` for batches of producers that are not idempotent.
    pub producer: Option<ProducerBatch>,
}

/// The fields of an idempotent producer in a batch header (I1 to I4).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ProducerBatch {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
    pub first_sequence: i32,
    pub last_sequence: i32,
    /// The largest timestamp in the batch.
    pub timestamp: i64,
    pub kind: BatchKind,
}

/// The part of a batch in its producer's transactions.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum BatchKind {
    /// It belongs to no transaction.
    #[default]
    Plain,
    Transactional,
    /// The transaction coordinator has written it, to end the producer's transaction.
    Marker(Marker),
}

/// A control record that ends a transaction in this partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Marker {
    /// Otherwise the transaction is aborted.
    pub commits: bool,
    /// The leader epoch in which the transaction coordinator led its own log.
    pub coordinator_epoch: i32,
}
