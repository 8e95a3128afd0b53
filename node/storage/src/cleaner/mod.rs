//! Compaction: rewrites the segments of a log without the records that newer ones have replaced.
//!
//! ```text
//!  log (its shard's thread)                 job (a thread that may wait for the disk)
//!  start_cleaning ─────────────────────────▶ read the dirty part into a map of keys
//!                                            rewrite some segments:   <base>.cleaned/
//!                                            complete and on disk:    <base>-<end>.swap/
//!  put the new segment in place ◀─────────── a group of segments is ready
//!                                 ─────────▶ the next group ...
//!  the clean point moves ◀──────────────────  all are done: clean-points
//! ```
//!
//! C10: a start deletes what is `.cleaned`, and puts in place what is `.swap`. A log that changes its
//! segments itself, by a truncation or by retention, first revokes the job's [`Lease`](crate::log::lease::Lease).

mod batches;
mod job;
mod keys;
mod markers;
mod output;
mod points;
mod staging;
mod swap;

pub(super) use job::Group;
pub use job::{CleanJob, Cleaned, CleaningOrder};
pub(super) use output::Output;
pub(super) use staging::{Staging, Swap, is_unfinished};
pub(super) use swap::REPLACED;
