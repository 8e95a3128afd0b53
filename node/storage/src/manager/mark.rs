//! What a log contributes to the checkpoints.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kraft_model::log::Log;
use kraft_model::{Offset, TopicPartition};

use super::found::FoundLog;
use crate::{DeleteJob, DeleteTruncationNotes, PartitionLog};

/// The checkpointed offsets of a partition.
pub struct Mark {
    pub(super) directory: Arc<Path>,
    pub(super) topic: Arc<str>,
    pub(super) id: TopicPartition,
    /// The log's number.
    pub(super) log: u64,
    pub(super) high_watermark: Offset,
    pub(super) recovery_point: Offset,
    pub(super) log_start: Offset,
    /// That of the last committed record, or -1.
    pub(super) epoch: i32,
    /// When it was taken; see [`next_number`].
    pub(super) taken: u64,
    /// Notes about truncations that can be deleted when this mark was written.
    pub(super) cuts: Option<DeleteTruncationNotes>,
    /// Old segments that can be deleted then. Until then they show that the log's first records are not lost.
    pub(super) garbage: Option<DeleteJob>,
}

impl Mark {
    /// For a log that no metadata has mentioned yet.
    pub fn of_found(id: TopicPartition, found: &FoundLog) -> Mark {
        Mark {
            directory: Arc::clone(&found.directory),
            topic: Arc::clone(&found.topic),
            id,
            log: found.log.number(),
            high_watermark: found.high_watermark,
            recovery_point: found.log.recovery_point(),
            log_start: found.log.start(),
            epoch: committed_epoch(&found.log, found.high_watermark),
            taken: next_number(),
            cuts: None,
            garbage: None,
        }
    }

    /// For a log that is in use, in this log directory.
    pub fn of(
        id: TopicPartition,
        topic: &Arc<str>,
        directory: &Arc<Path>,
        log: &mut PartitionLog,
        high_watermark: Offset,
    ) -> Mark {
        log.checkpointed(high_watermark);
        Mark {
            directory: Arc::clone(directory),
            topic: Arc::clone(topic),
            id,
            log: log.number(),
            high_watermark,
            recovery_point: log.recovery_point(),
            log_start: log.start(),
            epoch: committed_epoch(log, high_watermark),
            taken: next_number(),
            cuts: log.take_truncation_notes(),
            garbage: log.take_garbage(),
        }
    }
}

/// The epoch of the last record below `high_watermark`. It is -1 if there is none, or a hole may have changed it.
pub(super) fn committed_epoch(log: &PartitionLog, high_watermark: Offset) -> i32 {
    let is_known = !log.has_holes() && high_watermark > log.start() && high_watermark <= log.end();
    log.epoch_at(high_watermark.plus(-1)).filter(|_| is_known).map_or(-1, |epoch| epoch.0)
}

/// Numbers the marks in the order in which they are taken, because they may be written in another
/// order.
pub(super) fn next_number() -> u64 {
    static TAKEN: AtomicU64 = AtomicU64::new(1);
    TAKEN.fetch_add(1, Ordering::Relaxed)
}
