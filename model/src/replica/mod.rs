//! One partition on one broker: rules L1 to L7 (leader and follower), I1 to I5 (idempotent
//! producers), T23 to T30 (transactions), F1, F2, M1 to M4 (mirror topics), and D2 to D6 (logs that may be wrong).
//!
//! ```text
//!                 ┌── Append, Fetch (by followers) ─────┐
//!   metadata ──▶ Leader  ◀── View names the leader ──▶  Follower ◀── Fetched (from the leader)
//!                 └── ProduceResponse, AlterPartition   └── Fetch
//! ```
//!
//! Read on: [`Event`], [`Effect`], then [`View`], the part of the metadata that a replica knows,
//! and [`Replica`], which has one file for each role.

#[cfg(feature = "check")]
mod checked;
mod event;
mod first_batches;
mod follower;
mod isr;
mod leader;
mod machine;
mod message;
mod mirror;
mod producer_checks;
mod progress;
#[cfg(feature = "check")]
mod projected;
mod proof;
mod query;
mod recovery;
mod role;
#[cfg(any(test, feature = "check"))]
pub mod small_log;
mod step;
#[cfg(test)]
mod tests;
mod traced;
mod transactions;
mod waiting;

pub use crate::log::DataLog;
pub use crate::metadata::View;
pub use crate::producer::{
    BatchHeader, BatchKind, EndedTransaction, Marker, ProducedBatch, ProducerBatch, ProducerEntry,
    ProducerStanding, Producers,
};
#[cfg(feature = "check")]
pub use checked::EpochMut;
pub use event::{Acks, Appended, Effect, Effects, Event, Origin, RequestId, Timer};
pub use machine::{Replica, initial_high_watermark};
pub use message::{Fetch, FetchOutcome, FetchPosition, Fetched, Objection, ShorterLog};
#[cfg(feature = "check")]
pub use projected::{FollowerState, LeaderState};
pub use query::Readable;
pub use traced::Start;
