//! A producer's id and epoch, and how its transactions use epochs.

use serde::{Deserialize, Serialize};

use crate::{ProducerEpoch, ProducerId};

/// A producer id with its epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Producer {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
}

/// How the client uses epochs (`transaction.version`).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub enum TransactionVersion {
    /// A producer keeps its epoch for all its transactions.
    #[default]
    One,
    /// Each transaction has an epoch of its own (KIP-890).
    Two,
}

impl Producer {
    /// T6: the last epoch of a client. The one after it only fences the client.
    pub const LAST_EPOCH: ProducerEpoch = ProducerEpoch(i16::MAX - 1);

    pub(crate) fn is_used_up(self) -> bool {
        self.epoch >= Producer::LAST_EPOCH
    }

    /// T6: the producer in the next epoch, or `fresh` if its epochs are used up.
    pub fn next(self, fresh: Option<ProducerId>) -> Option<Producer> {
        match self.is_used_up() {
            true => fresh.map(Producer::first),
            false => Some(self.fenced()),
        }
    }

    pub fn first(id: ProducerId) -> Producer {
        Producer { id, epoch: ProducerEpoch(0) }
    }

    /// The same producer in the next epoch, even if no client can have that one.
    pub fn fenced(self) -> Producer {
        Producer { epoch: ProducerEpoch(self.epoch.0.saturating_add(1)), ..self }
    }
}
