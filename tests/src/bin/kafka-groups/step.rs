//! The steps of a sequence, and their outcomes.

use std::collections::BTreeMap;

use kraft_model::coordinator::RequestId;
use kraft_model::group::{KnownTopic, Record, Request, Response, codec};

/// When every sequence begins, in milliseconds since 1970.
pub const BEGINNING: i64 = 1_800_000_000_000;

/// The group of the consumer protocol.
pub const CONSUMERS: &str = "balanced";

/// The records at the beginning of the log. A new group of the consumer protocol begins with epoch 1
/// in Kafka and with epoch 0 in kraft, so this one exists already.
pub fn first_records() -> Vec<Record> {
    // The types of the records with the epoch of the group and with that of the assignment.
    let records = [3, 6].map(|kind| {
        let key = [&[0, kind, 0, CONSUMERS.len() as u8], CONSUMERS.as_bytes()].concat();
        codec::decode(&key, Some(&[0, 0, 0, 0, 0, 1, 0])).expect("a record of a group")
    });
    records.to_vec()
}

/// One step, for both coordinators. Timers that are due by then run first.
#[derive(Clone, Debug)]
pub struct Step {
    /// Milliseconds since 1970.
    pub at: i64,
    pub action: Action,
    /// Whether the step belongs to the one before it: neither is left out without the other.
    pub is_tied: bool,
}

#[derive(Clone, Debug)]
pub enum Action {
    /// A request in this version of its API.
    Request { request: Request, version: i16, entropy: u64 },
    /// Only time passes.
    Wait,
    /// Another broker takes over, with the same log.
    FailOver,
    /// The broker loses the leadership and gets it back. It has not read the log yet.
    BeginLeading,
    /// The first of the unfinished reads of the log ends.
    Load,
    /// The topic is new, or has more partitions.
    Topic(KnownTopic),
}

/// The output of a coordinator in a step.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Outcome {
    /// Responses to requests of this and earlier steps. A request has the number of its step.
    pub responses: BTreeMap<RequestId, Response>,
    pub records: Vec<Record>,
}
