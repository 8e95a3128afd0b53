//! Idempotent and transactional producers, as replicas and coordinators both know them: their ids,
//! their fields in a batch header, and the state that follows from a log.

mod batch_header;
mod identity;
mod producers;

pub use batch_header::{BatchHeader, BatchKind, Marker, ProducerBatch};
pub use identity::{Producer, TransactionVersion};
#[cfg(test)]
pub(crate) use producers::tests::{after, batch};
pub use producers::{EndedTransaction, ProducedBatch, ProducerEntry, ProducerStanding, Producers};
