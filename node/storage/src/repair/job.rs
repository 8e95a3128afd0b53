//! What a repair needs to know of its log.

use kraft_model::Offset;
use kraft_model::epochs::EpochCache;
use kraft_records::Records;

use crate::log::lease::Lease;
use crate::log::producers::aborted_checksums::Checksum;
use crate::segment::hole::Hole;
use crate::segment::{LogFiles, Segment};

/// Prepares a new segment, on a thread that may wait for the disk.
pub struct RepairJob {
    pub(super) log: LogFiles,
    pub(super) lease: Lease,
    pub(super) segment: Segment,
    /// Records below the log's start need no repair.
    pub(super) start: Offset,
    /// The holes that already have their files.
    pub(super) bridged: Vec<Hole>,
    pub(super) epochs: EpochCache,
    pub(super) interval_bytes: u32,
    /// That of the segment's index of aborted transactions.
    pub(super) aborted: Option<Checksum>,
    /// C15: the segment's own batches count only if nothing better will come.
    pub(super) is_outdated: bool,
    pub(super) compaction_marker: Option<u64>,
    /// Nothing is damaged. The segment is divided at the log's start, so that its deleted beginning can go.
    pub(super) divides_at_start: bool,
    /// Committed records of other replicas, in order.
    pub patch: Vec<Records>,
    /// Records that are still missing are given up: they leave a gap, as compacted ones do.
    pub accepts_loss: bool,
    /// Batches of which only the leader epoch is wrong get that of the log. For records that no other replica has.
    pub corrects_epochs: bool,
}
