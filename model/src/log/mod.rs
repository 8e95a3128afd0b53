//! The log that a machine replicates, as the machine sees it.
//!
//! The quorum's metadata log and a partition's data log have the same interface. In the node it has
//! segments on disk behind it, in the checker a short vector whose unflushed end a crash may
//! remove. Appends and truncations are visible at once. They are *durable* only up to
//! [`Log::flushed`]; the shell moves that offset and reports it as an event.

mod data;
mod metadata;

pub use data::DataLog;
pub(crate) use metadata::is_covered;
pub use metadata::{LogFacts, RaftLog, SnapshotId, Voters, VotersRecord};

use crate::{EpochEnd, Offset};

/// A log as its machine sees it. Offsets count records. An epoch is a quorum epoch in the metadata
/// log, and a leader epoch in a partition's log.
pub trait Log {
    /// Consecutive records with their epochs. In the node these are record batches as raw bytes;
    /// the machine reads only their offsets and last epoch.
    type Batch: Clone;

    /// The offset of the first record that is kept.
    fn start(&self) -> Offset;

    /// The offset after the last record.
    fn end(&self) -> Offset;

    /// Everything below this offset is on disk.
    fn flushed(&self) -> Offset;

    /// The epoch of the last record, or of the snapshot below [`Log::start`]; 0 in an empty log.
    fn last_epoch(&self) -> i32;

    /// The largest epoch in the log that is not above `epoch`, and its end. If the log has only
    /// later epochs: `epoch` itself and the log's start.
    fn end_of_epoch(&self, epoch: i32) -> EpochEnd;

    /// Appends records that came from a leader. The caller has checked that they begin at
    /// [`Log::end`].
    fn append(&mut self, batch: Self::Batch);

    /// Removes all records from `to` on; `to` is not below [`Log::start`]. A batch that contains
    /// `to` is removed whole. If the log starts inside that batch, it is empty afterwards and
    /// continues at `to`.
    fn truncate(&mut self, to: Offset);

    /// Removes all records; the empty log continues at `start` (F1 for data, Q11 for metadata).
    fn restart_at(&mut self, start: Offset);

    /// Whether a write has failed. The other functions are then meaningless, and the shell drops the effects of the step.
    fn has_failed(&self) -> bool {
        false
    }
}

/// [`Log::flushed`] on a disk after [`Log::restart_at`], until the next flush: even the empty log has a start that is not
/// flushed yet.
pub fn flushed_after_restart(start: Offset) -> Offset {
    Offset((start.0 - 1).max(0))
}

/// Offsets and epoch of a batch: all that a machine reads of it.
pub trait Extent {
    /// The offset of the first record.
    fn base(&self) -> Offset;

    /// The offset after the last record.
    fn end(&self) -> Offset;

    /// The epoch of the last record.
    fn last_epoch(&self) -> i32;
}
