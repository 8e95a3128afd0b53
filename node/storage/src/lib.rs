//! Logs on disk: Kafka's record batches in Kafka's segments, so that Kafka's own tools can read
//! them.
//!
//! ```text
//!  replica machine ──▶ PartitionLog ─┐                ┌─▶ page cache (append, truncate)
//!                                    ├─▶ SegmentedLog ┤
//!  quorum machine ───▶ MetadataLog ──┘                └─▶ FlushJob, ReadPlan, DeleteJob ...
//!                          │                              for threads that may wait for the disk
//! ```
//!
//! Read on: [`PartitionLog`] and [`MetadataLog`] are the logs of the machines, [`LogDirectory`] is
//! the directory that contains them, [`scan_segment`] finds the valid part of a segment after a
//! crash, and [`DataView`] and [`MetadataView`] read the logs of another process.

#![warn(unreachable_pub)]

mod aborted;
mod aborted_checksums;
mod aborted_rebuild;
mod aging;
mod appended;
mod checkpoint;
mod checksummed;
mod cleaner;
pub mod clock;
mod control;
pub mod descriptors;
mod dir_suffix;
mod directory;
mod durable;
mod error;
mod file_range;
mod files;
mod flush_limit;
mod free_space;
pub mod fs;
mod hole;
mod imprint;
mod index;
mod jobs;
mod lease;
mod level;
mod limits;
mod log;
mod log_path;
mod manager;
mod metadata_log;
mod offset_note;
mod partition;
mod producer_source;
mod producers;
mod quorum_state;
mod read;
mod read_plan;
mod reading;
mod recent;
mod recovery;
mod repair;
mod resume_point;
mod retention;
mod room;
mod scan;
mod segment;
mod session;
mod snapshot;
mod survey;
mod sysctl;
mod timestamp;
mod topic_file;
mod truncate;
mod truncation_notes;
mod valid;
mod verified;
mod verify;
mod view;
mod voters;
mod window;

pub use aborted::AbortedTransaction;
pub use checkpoint::{Checkpoint, PartitionOffsets};
pub use cleaner::{CleanJob, Cleaned, CleaningOrder};
pub use dir_suffix::{DirSuffix, count_strays, was_partition};
pub use directory::{
    LogDirectory, MetaProperties, format, format_as, format_voter, format_with, is_intact,
    name_cluster, read_cluster_name, read_meta, restore_meta, write_empty_checkpoints,
};
pub use durable::{read_if_there, replace_file, sync_parent};
pub use error::{StorageError, advice, causes, explain, is_disk_full};
pub use file_range::FileRange;
pub use files::OpenFiles;
pub use free_space::{ensure_free_space, file_system_size, keep_ballast};
pub use hole::Hole;
pub use jobs::{DeleteJob, FlushJob, Flushed};
pub use kraft_records::{BatchError, RecordBatch, Records};
pub use level::{raise_level, read_level};
pub use limits::SEGMENTS_AT_ONCE;
pub use log::{LogConfig, SegmentedLog};
pub use log_path::LogPath;
pub use manager::{
    Background, DirectoryState, FoundLog, LogManager, Mark, OpenError, Opened, Stray,
    read_high_watermarks, sync_names,
};
pub use metadata_log::{
    ForgetDamage, LogVersion, METADATA_LOG, MetadataCheck, MetadataLog, MetadataRecovery,
    read_commit_point,
};
pub use partition::PartitionLog;
pub use quorum_state::{read_quorum_state, set_quorum_epoch, write_quorum_state};
pub use read_plan::ReadPlan;
pub use recovery::{Damage, OpenState, Recovery, mark_as_reported};
pub use repair::{CheckJob, Checked, Findings, Flaw, RepairJob, Repaired};
pub use scan::{Scan, Verdict, former_end, scan_segment};
pub use snapshot::{SNAPSHOT_CHUNK, SnapshotReader, SnapshotWriter, Snapshots};
pub use timestamp::{TimestampHit, TimestampPlan};
pub use topic_file::read_topic;
pub use truncation_notes::DeleteTruncationNotes;
pub use view::{BatchView, DataView, Depth, MetadataBatch, MetadataView, Stop, find_replica};
pub use voters::{VoterEndpoint, VoterNode, decode as decode_voters};
