//! C14: a log from an older copy must not go on where the others have removed tombstones and markers.
//!
//! ```text
//!  leader     │ gap │ bob │ gap │ ...      the second gap was the tombstone of ada
//!  old copy   │ ada │ bob │     ▲ the leader's purge point
//! ```

use serde::{Deserialize, Serialize};

use crate::{Bug, Offset, Rules};

/// Below this offset a log may lack tombstones and markers, and has none of the records that these have ended.
///
/// A cleaning raises it only to where all replicas have cleaned their logs (C12). So a replica that ends below it is either
/// copying the log from its start, or has gone back in time.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct PurgePoint(pub Offset);

/// What a replica does when it learns the purge point of another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purging {
    Nothing,
    /// It takes that point, which is true of its log.
    Adopt,
    /// It begins with an empty log.
    Discard,
}

/// The offsets of the log whose replica learns a purge point.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PurgedLog {
    pub start: Offset,
    pub end: Offset,
    pub clean_point: Offset,
    pub purge_point: PurgePoint,
}

impl PurgePoint {
    /// Whether a leader with this point sends records from `offset` on to a follower with that one.
    pub fn serves(self, rules: impl Rules, follower: PurgePoint, offset: Offset) -> bool {
        offset >= self.0 || follower >= self || rules.injects(Bug::OldCopyContinues)
    }

    /// What this point of another replica means for `log`.
    pub fn applied_to(self, log: PurgedLog) -> Purging {
        if log.purge_point >= self {
            Purging::Nothing
        } else if log.start == log.end || log.clean_point >= self.0 {
            Purging::Adopt
        } else if log.end < self.0 {
            Purging::Discard
        } else {
            // It has the tombstones itself, and perhaps still their records.
            Purging::Nothing
        }
    }
}
