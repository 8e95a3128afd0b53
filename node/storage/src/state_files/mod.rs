//! The small files beside the segments, and the ways to write one so that a crash or damage shows.
//!
//! | file | job |
//! |---|---|
//! | `durable` | replaces a file atomically |
//! | `checksummed` | text files whose last line is a checksum |
//! | `checkpoint` | Kafka's checkpoints, such as `replication-offset-checkpoint` |
//! | `level` | the format level and the checksum in `meta.properties` |
//! | `sync_notes` | how far the segments are synced, for the power failures of local clusters |
//! | `topic_file` | `partition.metadata`, with the id of a log's topic |
//! | `truncation_notes` | show the next start that a log was shortened on purpose |

pub(crate) mod checkpoint;
pub(crate) mod checksummed;
pub(crate) mod durable;
pub(crate) mod level;
pub(crate) mod sync_notes;
pub(crate) mod topic_file;
pub(crate) mod truncation_notes;
