//! The metadata log as the quorum machine sees it: [`Log`], and what only a quorum needs.

use serde::{Deserialize, Serialize};

use super::{Extent, Log};
use crate::inline::InlineVec;
use crate::limits::MAX_VOTERS;
use crate::{Epoch, NodeId, Offset, ReplicaKey};

/// A snapshot is named by its exclusive end, and by the epoch of the last record below it (Q11).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct SnapshotId {
    pub end: Offset,
    pub epoch: Epoch,
}

/// The voters, in the order in which they joined.
pub type Voters = InlineVec<ReplicaKey, MAX_VOTERS>;

/// A Voters record of the log (Q12).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct VotersRecord {
    /// Its offset in the log. [`VotersRecord::BOOTSTRAP`] if the log was formatted with these
    /// voters; below the log's start if they are from a snapshot.
    pub offset: Offset,
    pub voters: Voters,
}

impl VotersRecord {
    /// The offset that represents the voters with which the log was formatted: before all records.
    pub const BOOTSTRAP: Offset = Offset(-1);
}

/// What the [check of steps](crate::proof) needs to know of a log, beside its offsets and epochs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogFacts {
    /// The last Voters record.
    pub voters: Option<VotersRecord>,
    pub is_damaged: bool,
}

/// The metadata log. [`Log::append`] is for batches from another leader,
/// [`RaftLog::append_as_leader`] for this node's own.
pub trait RaftLog: Log<Batch: Extent> {
    /// The records from `from` on (at or above the log's start, below its end): at least one batch,
    /// and no more than the shell's size limit.
    fn read(&self, from: Offset) -> Self::Batch;

    /// Appends the controller's records in `epoch`.
    fn append_as_leader(&mut self, epoch: Epoch, batch: Self::Batch);

    /// Appends the LeaderChange record with which an epoch begins (Q5).
    fn append_leader_change(&mut self, epoch: Epoch, leader: NodeId);

    /// The last Voters record below `end`. If there is none: the voters of the latest snapshot, or
    /// those with which the log was formatted. `None` if the log knows no voters: the quorum is
    /// static (kraft.version 0), or the node has not fetched anything yet. Called after every
    /// change of the log, so it must not search the records.
    fn voters_below(&self, end: Offset) -> Option<VotersRecord>;

    /// Appends a Voters record (Q12). The log adds the voters' endpoints, from the record before or
    /// from the shell.
    fn append_voters(&mut self, epoch: Epoch, voters: &Voters);

    /// The latest durable snapshot.
    fn snapshot(&self) -> Option<SnapshotId>;

    /// The chunk of `snapshot` at byte `position`, and whether it is the last one; `None` if there
    /// is no such snapshot or it is shorter. The extent of a chunk counts bytes: its base is
    /// `position`, and the next chunk begins at its end.
    fn read_snapshot(&self, snapshot: SnapshotId, position: u64) -> Option<(Self::Batch, bool)>;

    /// Whether the log was damaged and has not yet been fetched again up to its former end. Until
    /// then the node does not vote and is not a candidate (Q3): a majority that includes it might
    /// lack the committed records that it has lost.
    fn is_damaged(&self) -> bool;

    /// Not for the machine: a trace does not record this call, so that it does not depend on the check of steps.
    fn facts(&self) -> LogFacts {
        LogFacts { voters: self.voters_below(self.end()), is_damaged: self.is_damaged() }
    }

    /// The snapshot replaces the log below its end. A log that is shorter than the snapshot or
    /// differs from it continues, empty, at the snapshot's end (Q11).
    fn cut_to_snapshot(&mut self, snapshot: SnapshotId);
}

/// Whether a snapshot covers all records that the log no longer has (KAFKA-14240).
pub(crate) fn is_covered(log: &impl RaftLog) -> bool {
    log.start() == Offset::ZERO || log.snapshot().is_some_and(|id| id.end >= log.start())
}
