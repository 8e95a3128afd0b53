//! The part of a share partition that outlives its leader.

use serde::{Deserialize, Serialize};

use crate::{LeaderEpoch, Offset};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Progress {
    /// The offsets are those of this leader's log (S30). `None` if an administrator has chosen them.
    pub epoch: Option<LeaderEpoch>,
    /// All records below it are finished.
    pub start: Offset,
    /// Ascending. S13: a record in none of them has not been delivered.
    pub spans: Vec<Span>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Span {
    pub first: Offset,
    pub end: Offset,
    pub fate: Fate,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Fate {
    /// It has come back from so many deliveries.
    Returned(i16),
    Finished,
}

/// S27: a progress with its place among all versions of it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Store {
    /// Identifies the load. Only the last one may store.
    pub grant: Offset,
    /// Counts the stores since that load.
    pub number: i64,
    pub progress: Progress,
}

impl Progress {
    pub fn at(start: Offset, epoch: Option<LeaderEpoch>) -> Progress {
        Progress { epoch, start, spans: Vec::new() }
    }

    /// Roughly its bytes, in memory and in the log.
    pub fn size(&self) -> usize {
        64 + size_of_val(&self.spans[..])
    }
}
