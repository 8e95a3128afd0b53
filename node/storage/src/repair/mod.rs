//! D9: finds damaged records, and replaces them by those of another replica.
//!
//! ```text
//!  log (its shard's thread)                 job (a thread that may wait for the disk)
//!  check_job ──────────────────────────────▶ reads one segment and its indexes
//!  checked: holes, new indexes ◀────────────
//!        ... the shard fetches the records of the holes ...
//!  repair_job ─────────────────────────────▶ writes the segment again, as the cleaner does
//!  repaired: the segment is in place ◀──────
//! ```
//!
//! The records behind a hole stay, because no other replica may have them. A start that finds damage runs the second
//! job without any records: the segment gets a gap batch, and a file notes that the gap is a [`Hole`](crate::Hole).

mod check;
mod derived;
mod holes;
mod job;
mod replace;
mod rewrite;
mod writer;

pub use check::{CheckJob, Checked, Findings, Flaw};
pub use job::RepairJob;
pub use rewrite::Repaired;
