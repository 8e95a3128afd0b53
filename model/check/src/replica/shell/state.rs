//! What the shells remember.

use kraft_model::replica::{Acks, FetchPosition, RequestId};
use kraft_model::{NodeId, Offset};

use crate::observed::RECORDS;
use crate::replica::controller::BROKERS;

/// The remaining part of each bound on the shells' events.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShellBudget {
    /// This many of the records can be sent with acks=0 or acks=1.
    pub(crate) weak_appends: u8,
    pub(crate) request_timeouts: u8,
    pub(crate) lag_timeouts: u8,
    pub(crate) alter_timeouts: u8,
    pub(crate) deletions: u8,
}

/// The shells of all brokers, and what they have told their clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Shells {
    pub(crate) brokers: [Shell; BROKERS],
    pub(crate) left: ShellBudget,
    /// DeleteRecords has confirmed that the records below this offset are gone.
    pub(crate) deleted: Offset,
    /// Whether a producer has got a response that is not true, or that it did not wait for.
    pub(crate) has_misinformed: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Shell {
    /// The produce requests that have no response yet.
    pub requests: Vec<Produce>,
    pub fetch: Option<(NodeId, FetchPosition)>,
    /// Whether the lag timer of each follower runs.
    pub lag_timers: [bool; BROKERS],
    pub has_retry_timer: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Produce {
    pub value: u8,
    pub acks: Acks,
}

impl Produce {
    /// Only ids below [`RECORDS`] count as acknowledged records that must survive.
    pub(crate) fn id(self) -> RequestId {
        let first = if self.acks == Acks::All { 0 } else { RECORDS as RequestId };
        first + RequestId::from(self.value)
    }
}
