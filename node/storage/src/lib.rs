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
//!
//! A module uses only those below it in this table.
//!
//! | module | job |
//! |---|---|
//! | `manager` | all log directories of a broker: opens, creates and deletes logs, and writes checkpoints |
//! | `directory` | one log directory: its format, its lock, and how its last process ended |
//! | `view` | reads the logs of another process |
//! | `partition`, `metadata_log` | the logs of the two machines |
//! | `quorum` | the quorum's files: its state, its snapshots and its voters |
//! | `recovery` | opens a log, and finds what a crash has left |
//! | `repair` | finds damaged records, and puts those of another replica in their place |
//! | `cleaner` | compaction |
//! | `log` | a log of segments: append, read, flush, truncate, retention; producers and transactions |
//! | `journal` | the write-ahead journal of a log directory |
//! | `segment` | one segment and its indexes |
//! | `read` | reads the batches in a file, and checks them |
//! | `state_files` | checkpoints and other small files |
//! | `disk` | the paths of logs, their open files, and free space |
//! | `error` | [`StorageError`], with advice for the operator |
//! | [`fs`] | the file system, real or simulated |
//! | [`descriptors`], [`clock`], `limits`, `sysctl` | what the process has of its machine |

#![warn(unreachable_pub)]

mod cleaner;
pub mod clock;
pub mod descriptors;
mod directory;
mod disk;
mod error;
pub mod fs;
mod journal;
mod limits;
mod log;
mod manager;
mod metadata_log;
mod partition;
mod probe;
mod quorum;
mod read;
mod recovery;
mod repair;
mod segment;
mod state_files;
mod sysctl;
mod view;

pub use cleaner::{CleanJob, Cleaned, CleaningOrder};
pub use directory::session::boot;
pub use directory::{
    LogDirectory, MetaProperties, format, format_as, format_voter, format_with, has_lost_nothing,
    is_intact, name_cluster, read_cluster_name, read_meta, restore_meta, set_quorum_epoch,
    write_empty_checkpoints,
};
pub(crate) use disk::dir_suffix::was_partition;
pub use disk::dir_suffix::{DirSuffix, count_strays};
pub use disk::free_space::{ensure_free_space, file_system_size, keep_ballast};
pub use disk::log_path::LogPath;
pub use disk::open_files::OpenFiles;
pub(crate) use error::is_disk_full;
pub use error::{StorageError, advice, causes, explain};
pub use journal::{CommitJob, Committed, JOURNAL_LOOK_INTERVAL};
pub use kraft_records::{BatchError, RecordBatch, Records};
pub use limits::SEGMENTS_AT_ONCE;
pub use log::jobs::{DeleteJob, FlushJob, Flushed};
pub use log::producers::aborted::AbortedTransaction;
pub use log::producers::snapshots::{decode as decode_producers, encode as encode_producers};
pub use log::timestamp::{TimestampHit, TimestampPlan};
pub use log::{LogConfig, SegmentedLog};
pub use manager::{
    Background, DirectoryState, FoundLog, LogManager, Mark, OpenError, Opened, Stray,
    lose_all_logs, lose_unsynced_records, pretend_reboot, read_high_watermarks,
};
pub use metadata_log::{
    ForgetDamage, LogVersion, METADATA_LOG, MetadataCheck, MetadataLog, MetadataRecovery,
    read_commit_point,
};
pub use partition::PartitionLog;
pub use probe::probe_disk;
pub use quorum::snapshot::{SnapshotReader, SnapshotWriter, Snapshots};
pub use quorum::state::{read_quorum_state, write_quorum_state};
pub use quorum::voters::{VoterEndpoint, VoterNode, decode as decode_voters};
pub use read::file_range::FileRange;
pub use read::plan::ReadPlan;
pub use read::scan::{Scan, Verdict, former_end, scan_segment};
pub use recovery::{Damage, OpenState, Recovery, mark_as_reported};
pub use repair::{CheckJob, Checked, Findings, Flaw, RepairJob, Repaired};
pub use segment::hole::Hole;
pub use state_files::checkpoint::{Checkpoint, PartitionOffsets};
pub use state_files::durable::{read_if_there, replace_file, sync_parent};
pub use state_files::level::{raise_level, read_level};
pub use state_files::topic_file::read_topic;
pub(crate) use state_files::truncation_notes::DeleteTruncationNotes;
pub use view::{BatchView, DataView, Depth, MetadataBatch, MetadataView, Stop, find_replica};
