//! Requests to the coordinator of a transactional id, and its responses.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::producer::{Producer, TransactionVersion};
use crate::{ErrorCode, ProducerId};

use super::record::{Outcome, Partitions, Transaction};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Request {
    /// InitProducerId with a transactional id. Without one, any broker answers.
    Init(Init),
    /// Partitions become part of the transaction: AddPartitionsToTxn, or AddOffsetsToTxn with the
    /// partition of `__consumer_offsets`. For clients of version two, the partitions' brokers send it.
    Add(Add),
    /// Whether partitions are part of the transaction. The partitions' brokers ask this for clients
    /// of version one.
    Verify(Add),
    End(End),
    Describe {
        id: String,
    },
    /// Whether this coordinator still has to end a transaction of the producer in the partition (T19).
    WillEnd {
        producer: ProducerId,
        partition: (String, i32),
    },
    /// Which of these producers have committed the transaction of their epoch (T34).
    Committed(BTreeSet<Producer>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Init {
    pub id: String,
    /// How long a transaction may last, in milliseconds.
    pub timeout_ms: i32,
    /// The producer that the client has been. `None` for a new process.
    pub expected: Option<Producer>,
    /// An unused producer id, if an earlier response has asked for one.
    pub fresh: Option<ProducerId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Add {
    pub id: String,
    pub producer: Producer,
    pub partitions: Partitions,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct End {
    pub id: String,
    pub producer: Producer,
    pub outcome: Outcome,
    /// Two from version 5 of EndTxn on.
    pub version: TransactionVersion,
    /// As in [`Init`].
    pub fresh: Option<ProducerId>,
}

/// The response to the request with the same name.
///
/// Older clients do not know PRODUCER_FENCED. Their APIs replace it by INVALID_PRODUCER_EPOCH.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Response {
    Init(Result<Producer, ErrorCode>),
    Add(Result<(), ErrorCode>),
    /// The partitions that are not part of the transaction. They get TRANSACTION_ABORTABLE.
    Verify(Result<Partitions, ErrorCode>),
    /// The producer of the next transaction.
    End(Result<Producer, ErrorCode>),
    Describe(Result<Transaction, ErrorCode>),
    /// The same request is needed again, with a `fresh` producer id.
    NeedsProducerId,
    /// This broker does not coordinate the transactional id, or no longer does.
    NotCoordinator,
    WillEnd(bool),
    Committed(Vec<Producer>),
}
