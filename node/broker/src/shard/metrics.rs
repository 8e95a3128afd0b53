//! Counters of a broker's partitions, for the metrics endpoint.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use super::traffic::TopicTraffic;
use crate::disk_space::DiskSpace;
use crate::stalls::Stalls;

/// Written by the shards and read by the metrics endpoint. Two values may be from different
/// moments.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Bytes that producers appended.
    pub bytes_in: AtomicU64,
    /// Bytes that consumers read.
    pub bytes_out: AtomicU64,
    /// Bytes that were read from logs for consumers. Far more than `bytes_out` if reads are
    /// repeated.
    pub bytes_read: AtomicU64,
    /// Consumers' fetches that wait for records.
    pub fetches_waiting: AtomicI64,
    /// Bytes that this broker's followers appended, and that it sent to other brokers' followers.
    pub replication_bytes_in: AtomicU64,
    pub replication_bytes_out: AtomicU64,
    /// Record batches that producers appended.
    pub batches_in: AtomicU64,
    pub isr_shrinks: AtomicU64,
    pub isr_expands: AtomicU64,
    /// Replicas on this broker, partitions that it leads, and those of them whose ISR lacks a
    /// replica or is smaller than min.insync.replicas.
    pub replicas: AtomicI64,
    pub leaders: AtomicI64,
    pub under_replicated: AtomicI64,
    pub under_min_isr: AtomicI64,
    /// Replicas in a directory that has failed, and those with holes.
    pub offline: AtomicI64,
    pub damaged: AtomicI64,
    pub bytes_scrubbed: AtomicU64,
    pub damage_found: AtomicU64,
    /// Logs that are whole again, and the bytes that other replicas have sent for that.
    pub repairs: AtomicU64,
    pub bytes_repaired: AtomicU64,
    /// Committed records that a leader has overruled (D3).
    pub records_given_up: AtomicU64,
    /// Messages to other brokers. An idle broker sends one for each session every `max_wait_ms`.
    pub peer_messages: AtomicU64,
    /// Turns of the shards. An idle broker has few.
    pub turns: AtomicU64,
    pub space: DiskSpace,
    pub stalls: Stalls,
    pub topics: TopicTraffic,
    /// Logs that were compacted, the bytes that this has removed, and attempts that have failed.
    pub compactions: AtomicU64,
    pub compacted_bytes: AtomicU64,
    pub compaction_failures: AtomicU64,
    /// Of the groups that this broker coordinates.
    pub rebalances: AtomicU64,
    /// Records that members of share groups have got, those of them that were delivered before, and those that have reached
    /// the delivery limit.
    pub share_delivered: AtomicU64,
    pub share_redelivered: AtomicU64,
    pub share_dropped: AtomicU64,
}

pub(super) fn add(counter: &AtomicU64, count: usize) {
    counter.fetch_add(count as u64, Ordering::Relaxed);
}

/// Changes a gauge by the difference between two states of a partition.
pub(super) fn shift(gauge: &AtomicI64, before: bool, after: bool) {
    let change = i64::from(after) - i64::from(before);
    if change != 0 {
        gauge.fetch_add(change, Ordering::Relaxed);
    }
}
