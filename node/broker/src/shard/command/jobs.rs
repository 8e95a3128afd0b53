//! The results of jobs that have waited for the disk on another thread.

use std::time::Instant;

use kraft_model::{Offset, TopicPartition};
use kraft_storage::{Checked, Cleaned, Flushed, Repaired, StorageError};
use tokio::sync::OwnedSemaphorePermit;

use crate::shard::dependencies::DiskFailure;

/// The result of one log's flush.
pub(crate) struct FlushedLog<T = Flushed> {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    pub result: Result<T, DiskFailure>,
}

/// The result of a job that compacts a log.
pub(crate) struct CleanedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    pub turn: OwnedSemaphorePermit,
    pub result: Result<Cleaned, StorageError>,
}

/// The result of the check of one segment.
pub(crate) struct CheckedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    /// The version of its segments.
    pub version: u64,
    pub from: Offset,
    /// A failed read was its reason.
    pub is_urgent: bool,
    pub bytes: u64,
    pub began: Instant,
    pub result: Result<Checked, StorageError>,
}

/// The result of the repair of one segment.
pub(crate) struct RepairedLog {
    pub id: TopicPartition,
    /// The log's number. The partition may have another log now.
    pub log: u64,
    /// Those from other replicas.
    pub bytes: usize,
    pub result: Result<Repaired, StorageError>,
}
