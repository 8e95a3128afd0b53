//! Log compaction: which log is cleaned, and which records a cleaning removes.
//!
//! ```text
//!  0                   clean point              end            high watermark
//!  │ one record of each key │ dirty: the key map │ not yet cleaned │
//! ```
//!
//! A cleaning reads the dirty part into a map from each key to its newest record ([`Survey`]), and then removes
//! all older records of these keys, in both parts ([`Sweep`]). These functions decide; files and memory are the
//! node's.

mod batches;
mod clean_points;
mod everywhere;
mod passes;
mod policy;
mod purged;
#[cfg(test)]
mod tests;

pub use batches::{Aborts, BatchOutline, last_batches};
pub use clean_points::CleanPoints;
pub use everywhere::{ReportedEnd, Reports, clean_everywhere, reportable_end};
pub use passes::{Fate, Reading, Survey, Sweep};
pub use policy::{Cleaning, CleaningPolicy, Dirt, is_cleanable};
pub use purged::{PurgePoint, PurgedLog, Purging};
