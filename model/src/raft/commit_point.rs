//! Whether a leader's log continues the copy of another node (Q15).
//!
//! Raft compares logs by their epochs and offsets. A controller that starts with an empty disk, or with an older copy of
//! its disk, uses these a second time, for other records. A checksum tells the two logs apart.

use serde::{Deserialize, Serialize};

use crate::{Epoch, Offset};

/// A committed batch of the metadata log. Each node stores the last one that it has replayed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct CommitPoint {
    /// The offset of the batch's first record.
    pub base: Offset,
    pub epoch: Epoch,
    /// The batch's own checksum, which covers its records and its timestamp.
    pub checksum: u32,
}

/// What a log has at the offset of a [`CommitPoint`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AtCommitPoint {
    /// The log begins later.
    Snapshot,
    Batch(CommitPoint),
    /// The log ends earlier.
    Nothing,
}

impl CommitPoint {
    /// Whether a leader whose log has `found` there may serve the node with this commit point. Every leader has all
    /// committed records. A snapshot cannot be compared, and that is also how restored metadata begins.
    pub fn is_continued_by(self, found: AtCommitPoint) -> bool {
        match found {
            AtCommitPoint::Snapshot => true,
            AtCommitPoint::Batch(batch) => batch == self,
            AtCommitPoint::Nothing => false,
        }
    }
}
