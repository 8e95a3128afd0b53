//! The fetch of one partition and its response (L4).

use serde::{Deserialize, Serialize};

use crate::producer::Producers;
use crate::{BrokerEpoch, EpochEnd, ErrorCode, LeaderEpoch, NodeId, Offset};

/// A follower's position: the content of its fetch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct FetchPosition {
    pub leader_epoch: LeaderEpoch,
    /// The follower's log end. With `log.flush` it is flushed up to here.
    pub offset: Offset,
    /// The leader epoch of the follower's last record; [`LeaderEpoch::UNKNOWN`] if it has none.
    pub last_epoch: LeaderEpoch,
    /// The follower's log start (F1).
    pub log_start: Offset,
}

/// A follower's fetch as the leader's replica receives it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Fetch {
    pub follower: NodeId,
    /// The broker epoch under which the follower fetches (L1).
    pub broker_epoch: BrokerEpoch,
    pub position: FetchPosition,
}

/// The leader's response. `B` is the log's batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Fetched<B> {
    /// The position in the fetch, by which the follower recognises a late response.
    pub position: FetchPosition,
    pub outcome: FetchOutcome<B>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum FetchOutcome<B> {
    /// The logs agree: the records from the position on (possibly none), and the leader's high
    /// watermark and log start.
    Records { records: B, high_watermark: Offset, log_start: Offset },
    /// The logs diverge before the position. This is the leader's largest epoch that is not above
    /// the follower's last one, and its end.
    Diverging(EpochEnd),
    /// The position is outside the leader's log, which begins and ends here (F1).
    OutOfRange { log_start: Offset, end: Offset },
    /// NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, ...
    Refused(ErrorCode),
    /// D3: the leader's log may lack committed records, and the follower's is longer.
    Shorter(ShorterLog),
    /// I1: as [`FetchOutcome::OutOfRange`], from a leader that knows producers of deleted records.
    OutOfRangeWithProducers { log_start: Offset, end: Offset, producers: Box<Producers> },
}

impl<B> FetchOutcome<B> {
    /// The same outcome with `f(records)` in place of the records.
    pub fn map<C>(&self, f: &mut impl FnMut(&B) -> C) -> FetchOutcome<C> {
        match self {
            FetchOutcome::Records { records, high_watermark, log_start } => FetchOutcome::Records {
                records: f(records),
                high_watermark: *high_watermark,
                log_start: *log_start,
            },
            FetchOutcome::Diverging(end) => FetchOutcome::Diverging(*end),
            FetchOutcome::OutOfRange { log_start, end } => {
                FetchOutcome::OutOfRange { log_start: *log_start, end: *end }
            }
            FetchOutcome::Refused(error) => FetchOutcome::Refused(*error),
            FetchOutcome::Shorter(leader) => FetchOutcome::Shorter(*leader),
            FetchOutcome::OutOfRangeWithProducers { log_start, end, producers } => {
                FetchOutcome::OutOfRangeWithProducers {
                    log_start: *log_start,
                    end: *end,
                    producers: producers.clone(),
                }
            }
        }
    }
}

/// D3: the log of a leader that has committed nothing in its epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ShorterLog {
    pub start: Offset,
    /// The part that a successor must have too, with the epoch of its last record, or [`LeaderEpoch::UNKNOWN`].
    pub kept: EpochEnd,
}

/// D3: a follower does not truncate its log to `at`, because records follow that are or may be committed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Objection {
    pub leader_epoch: LeaderEpoch,
    pub at: Offset,
    /// The follower's start, if it responds to [`FetchOutcome::Shorter`].
    pub log_start: Option<Offset>,
}
