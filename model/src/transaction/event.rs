//! The events and effects of a transaction coordinator, in addition to those of every coordinator.

use serde::{Deserialize, Serialize};

use crate::producer::{Producer, TransactionVersion};
use crate::{Epoch, ErrorCode, Offset, coordinator};

use super::record::{Outcome, Partitions};
use super::service::TransactionService;

/// An event for the coordinator, active or not.
pub type Event = coordinator::Event<TransactionService>;

/// Something for the shell to do.
pub type Effect = coordinator::Effect<TransactionService>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Notice {
    /// The time in milliseconds since 1970. It comes about once a second, and is used for
    /// timestamps, timeouts (T12) and the age of transactional ids (T13).
    Clock(i64),
    /// A partition's answer to a marker, or an error if there was none. A partition whose topic does
    /// not exist any more needs no marker, so its result is `Ok`.
    ///
    /// `log_end` and `coordinator` are those of the marker.
    Marked {
        id: String,
        log_end: Offset,
        coordinator: Epoch,
        partition: (String, i32),
        result: Result<(), ErrorCode>,
    },
    /// The time of the next request, so that a transaction's timeout does not begin at the last [`Notice::Clock`].
    /// No deadline is checked.
    Now(i64),
    /// Comes instead of [`Notice::Clock`] while no majority has agreed on the time (W1). No id expires then, and timeouts
    /// are measured by the monotonic clock, `steady`.
    UnconfirmedClock { now: i64, steady: i64 },
}

/// Refused markers of this transactional id are sent again (T18). A new timer replaces the one with the
/// same id.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Timer {
    pub id: String,
    /// Milliseconds.
    pub after: u32,
}

/// An effect of this kind of coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// Sends the marker to the leaders of these partitions, with WriteTxnMarkers. The answer of each
    /// comes back as [`Notice::Marked`].
    WriteMarkers { marker: Marker, partitions: Partitions },
    /// For logs and metrics: a partition has refused a marker, because nothing of the transaction is
    /// open there (T18).
    MarkerRefused { id: String, partition: (String, i32) },
}

/// The end of a transaction in the log of a partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Marker {
    /// The transactional id.
    pub id: String,
    /// The end of the coordinator's log when it began to send the marker. So an answer does not
    /// count for a later transaction, even if a producer has one epoch for all.
    pub log_end: Offset,
    pub producer: Producer,
    /// The epoch of the coordinator. Partitions refuse markers of earlier ones.
    pub coordinator: Epoch,
    pub outcome: Outcome,
    pub version: TransactionVersion,
}
