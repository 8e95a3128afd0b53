//! Record batches (Kafka's format 2) as bytes: headers, compression, reading, writing, and the
//! checks that a leader makes before it appends a client's batch. Shared by the node and the
//! client.
//!
//! ```text
//! client ──▶ RecordBatch::read ──▶ Inspection ──▶ Records ──▶ logs, followers
//!              header, CRC          every record    whole batches, not parsed again
//!
//! logs ──▶ Records ──▶ BatchIter ──▶ BatchView::for_each_record      BatchBuilder ──▶ SealedBatch
//! ```
//!
//! Reading and writing copy or allocate nothing for a single record. Decompression has a limit, so
//! a small batch cannot fill the memory.

#![warn(unreachable_pub)]

mod batch;
mod build;
mod codec;
mod inspect;
mod marker;
mod read;
mod record;
mod retain;
mod view;

pub use batch::{BatchError, HEADER, LENGTH_END, RecordBatch, Records, STAMP};
pub use build::{
    BatchBuilder, Identity, LONGEST_MARKER_BATCH, NewRecord, SealedBatch, marker_batch,
};
pub use codec::{Codec, Compression, InflateError, UnknownCodec};
pub use inspect::{Fault, Inspection, Reason, RecordRules, Refused};
pub use read::{MAX_INFLATED, RecordError, RecordReader, USUAL_INFLATED, records, values};
pub use record::Record;
pub use retain::{Retained, Rewritten};
pub use view::{BatchIter, BatchView};
