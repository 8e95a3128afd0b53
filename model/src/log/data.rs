//! A partition's log as a replica sees it: [`Log`], and what only a partition needs.

use crate::producer::{BatchHeader, EndedTransaction, Producers};
use crate::{LeaderEpoch, Offset};

use super::{Extent, Log};

/// A partition's log. A `Batch` holds one or more record batches. A client's has exactly one,
/// without offsets.
pub trait DataLog: Log<Batch: Extent> {
    /// Assigns offsets from the log's end on, sets `epoch`, and appends.
    fn append_as_leader(&mut self, epoch: LeaderEpoch, batch: Self::Batch);

    /// The headers of the record batches in `batch`, in order.
    fn headers(batch: &Self::Batch) -> impl Iterator<Item = BatchHeader> + '_;

    /// The producer state after all records below `to` (I1).
    fn producers_at(&self, to: Offset) -> Producers;

    /// I1: as [`Log::restart_at`]. `producers` are the state below `start`, with which [`DataLog::producers_at`] then begins,
    /// also in the next process. A log that lives only in memory need not keep them.
    fn restart_with(&mut self, start: Offset, _producers: &Producers) {
        self.restart_at(start);
    }

    /// T28: notes an aborted transaction whose marker was appended just now, for consumers that read
    /// only committed records. Before the next such transaction, all records below `stable` are decided.
    fn note_aborted(&mut self, _aborted: &EndedTransaction, _stable: Offset) {}

    /// Removes the records below `start`, because of retention or because the leader's log starts
    /// there.
    fn advance_start(&mut self, start: Offset);
}
