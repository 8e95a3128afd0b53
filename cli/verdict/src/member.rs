//! This module follows one member of a group, to know whether it can be blamed for its end.
//!
//! It can if its last heartbeat has succeeded, and nothing has failed since. Some clients cannot
//! leave during a rebalance, so such an end counts only if it recurs in a group that nobody ever leaves.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use kraft_base::tap::{Entry, Event};
use kraft_model::ErrorCode;
use kraft_model::group::{ConsumerMetadata, Request, Response};

/// A node that is told to stop still takes new connections for a while, and answers on the old ones
/// for longer. A success within these times after a fault does not show that the member is well.
const AFTERMATH_OF_NEW_MS: i64 = 1_000;
const AFTERMATH_OF_OLD_MS: i64 = 3_000;

/// When the coordinator moves, librdkafka may send a heartbeat to the new one and still believe for
/// this long that it has none. If it is closed in that time, it does not leave.
const RECONNECTING_MS: i64 = 1_000;

#[derive(Clone, Default)]
pub(crate) struct Member {
    pub client: String,
    pub terms: Terms,
    /// The node and the connection of its last request.
    pub node: i32,
    pub connection: u64,
    /// The time of its first request on that connection.
    connected_ms: i64,
    /// Whether it has had another connection before that one.
    has_reconnected: bool,
    pub joined_ms: i64,
    /// The time of its last request, or of the end of its connection.
    pub last_seen_ms: i64,
    /// Whether it works with a steady coordinator, so that nothing keeps it from leaving in order.
    pub is_well: bool,
    /// Whether it has a steady coordinator, and takes part in a rebalance.
    is_rebalancing: bool,
    /// Whether its connection has ended.
    pub is_closed: bool,
}

/// What a member says when it joins.
#[derive(Clone, Copy, Default)]
pub(crate) struct Terms {
    /// Its `max.poll.interval.ms`, which it sends as its rebalance timeout.
    pub poll_interval_ms: i64,
    /// The hash of the topics to which it subscribes.
    pub subscription: u64,
    /// Static members, Kafka Streams and Kafka Connect keep their places on purpose.
    should_leave: bool,
}

impl Terms {
    /// Returns `None` unless the request joins a group.
    pub(crate) fn of(request: &Request) -> Option<Terms> {
        match request {
            Request::Join(join) => {
                let is_streams = join.protocols.iter().any(|protocol| protocol.name == "stream");
                let is_consumer = join.protocol_type == "consumer" && !is_streams;
                let first_protocol = join.protocols.first();
                let metadata =
                    first_protocol.and_then(|first| ConsumerMetadata::read(&first.metadata).ok());
                Some(Terms {
                    poll_interval_ms: join.rebalance_timeout.into(),
                    subscription: hash_of(metadata.unwrap_or_default().topics),
                    should_leave: is_consumer && join.instance.is_none(),
                })
            }
            Request::ConsumerHeartbeat(beat) if beat.epoch == 0 => {
                let names = beat.topics.iter().flatten().chain(&beat.pattern);
                Some(Terms {
                    poll_interval_ms: beat.rebalance_timeout?.into(),
                    subscription: hash_of(names.filter(|name| !name.is_empty()).cloned().collect()),
                    should_leave: beat.instance.is_none(),
                })
            }
            Request::StreamsHeartbeat(beat) if beat.common.epoch == 0 => Some(Terms {
                poll_interval_ms: beat.common.rebalance_timeout?.into(),
                subscription: hash_of(Vec::new()),
                should_leave: false,
            }),
            _ => None,
        }
    }
}

impl Member {
    /// Notes a request of the member. It has a `response` only if it has succeeded. `fault_ms` is
    /// the time of the node's last fault.
    pub(crate) fn asked(
        &mut self,
        entry: &Entry,
        request: &Request,
        response: Option<&Response>,
        fault_ms: Option<i64>,
    ) {
        if self.connection != entry.connection {
            self.excuse();
            self.node = entry.node;
            self.connection = entry.connection;
            self.has_reconnected = self.last_seen_ms > 0;
            self.connected_ms = entry.at_ms;
        }
        self.last_seen_ms = entry.at_ms;
        self.is_closed = false;
        if response.is_some_and(leaves_cooperative_member_idle) {
            self.terms.should_leave = false;
        }
        // If librdkafka is closed while it has no coordinator, it finishes its commits, but does not
        // leave. So a successful request about offsets does not show that the member is well.
        let has_succeeded = response.is_some();
        if has_succeeded && matches!(request, Request::CommitOffsets(_) | Request::FetchOffsets(_))
        {
            return;
        }
        let is_reconnecting =
            self.has_reconnected && entry.at_ms - self.connected_ms < RECONNECTING_MS;
        let is_steady = !is_reconnecting
            && fault_ms.is_none_or(|fault_ms| entry.at_ms > self.end_of_aftermath(fault_ms));
        let joins = matches!(request, Request::Join(_));
        self.is_rebalancing = is_steady && (joins || is_told_to_rejoin(entry));
        self.is_well = is_steady && has_succeeded && !joins;
    }

    fn end_of_aftermath(&self, fault_ms: i64) -> i64 {
        let is_old_connection = self.connected_ms <= fault_ms;
        fault_ms + if is_old_connection { AFTERMATH_OF_OLD_MS } else { AFTERMATH_OF_NEW_MS }
    }

    /// Frees the member from blame until its next successful request.
    pub(crate) fn excuse(&mut self) {
        self.is_well = false;
        self.is_rebalancing = false;
    }

    /// The member's process has ended. If its connection was not seen to close, nobody knows how.
    pub(crate) fn client_ended(&mut self) {
        if !self.is_closed {
            self.excuse();
        }
        self.is_closed = true;
    }

    pub(crate) fn has_ended_in_rebalance(&self) -> bool {
        self.is_rebalancing && self.is_closed && self.terms.should_leave
    }

    /// Whether it has ended without leaving, although it should have left and could have.
    pub(crate) fn has_vanished(&self) -> bool {
        self.is_well && self.is_closed && self.terms.should_leave
    }
}

/// Returns a hash that does not depend on the order of the topics.
fn hash_of(topics: Vec<String>) -> u64 {
    let mut sorted = BTreeSet::new();
    sorted.extend(topics);
    BuildHasherDefault::<DefaultHasher>::new().hash_one(sorted)
}

/// librdkafka does not leave when it is closed after such an assignment.
fn leaves_cooperative_member_idle(response: &Response) -> bool {
    let Response::Sync(Ok(synced)) = response else { return false };
    // An assignment begins with two bytes of its version, and four of its number of topics.
    let has_no_topic = synced.assignment.get(2..6).is_none_or(|count| count == [0; 4]);
    synced.protocol == "cooperative-sticky" && has_no_topic
}

fn is_told_to_rejoin(entry: &Entry) -> bool {
    use Response::{CommitOffsets, Heartbeat, Sync};
    let Event::Group { response: Some(response), .. } = &entry.event else { return false };
    match **response {
        Ok(Heartbeat(Err(error)) | CommitOffsets(Err(error)) | Sync(Err(error))) => {
            error == ErrorCode::RebalanceInProgress
        }
        _ => false,
    }
}
