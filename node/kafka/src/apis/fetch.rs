//! Fetch: record batches as bytes, from the one that holds the asked offset on.
//!
//! There are no incremental sessions (KIP-227): every answer has session 0, so that clients
//! name all their partitions each time. Followers do not fetch here; they use the peer protocol.

use std::time::Duration;

use bytes::Bytes;
use kraft_base::limits::WAITING_ITEM_BYTES;
use kraft_base::partitions::{FetchItem, FetchRead, FetchedItem};
use kraft_model::metadata::{Partition, Topic};
use kraft_model::quota::QuotaKind;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset};
use kraft_records::RecordBatch;
use proto_kafka::messages::fetch_request::FetchPartition;
use proto_kafka::messages::fetch_response::FetchableTopicResponse;
use proto_kafka::messages::{FetchRequest, FetchResponse, TopicName};
use proto_kafka::protocol::Encodable;
use uuid::Uuid;

use super::fetched::{Leaders, partition, preferred};
use super::repeats::keep_last_partitions;
use super::wire::{READ_COMMITTED, leader_epoch, timeout, topic_id, topic_name};
use super::{Api, Call, Granted, Operation, Reply, Versions};
use crate::answer::{Answer, Held, encode_records};
use crate::call::{Cluster, FetchLimits};

const FIRST_EPOCH: i32 = 0;
const FINAL_EPOCH: i32 = -1;
/// The first version whose clients may read from a follower (KIP-392).
const FOLLOWER_VERSION: i16 = 11;

impl Api for FetchRequest {
    const SERVED: Versions = 4..=18;

    fn drop_repeats(&mut self) {
        keep_last_partitions(
            &mut self.topics,
            |t| (t.topic.clone(), t.topic_id),
            |t| &mut t.partitions,
            |p| p.partition,
        );
    }

    async fn answer(self, call: &Call) -> Reply<FetchResponse> {
        if let Some(error) = session_error(&self, call.version) {
            return FetchResponse::default().with_error_code(error.code()).into();
        }
        let context = &call.context;
        // Clients send no second Fetch while the first waits. If one does, the first ends, so that only one holds
        // records.
        context.waits.end();
        let arrival = context.waits.arrive();
        let turn = context.fetches.clone().lock_owned().await;
        if context.throttle.is_in_debt(QuotaKind::Fetch) {
            return throttled(call);
        }
        let (asked, items) = Asked::of(&call.cluster(), self, call.version < FOLLOWER_VERSION);
        // A waiting fetch releases its request's frame. Its list of partitions and topic names counts as waiting
        // memory until the response is sent. If that memory is full, the fetch does not wait.
        let bytes = asked.partitions() * WAITING_ITEM_BYTES + asked.names();
        let waiting = context.memory.waiting.try_take(bytes);
        let request = call.release().filter(|_| waiting.is_none());
        // A client must not wait for records to receive an error.
        let waits = asked.is_sound && waiting.is_some();
        let max_wait = if waits { asked.limits.max_wait } else { Duration::ZERO };
        context.waits.begin(arrival);
        let fetched = call.fetch(items, FetchLimits { max_wait, ..asked.limits }).await;
        // The client's other connections may have used the quota during the wait.
        if context.throttle.is_in_debt(QuotaKind::Fetch) {
            return throttled(call);
        }
        let held = Held::of_fetch(fetched.memory, turn, waiting, request);
        let mut response = asked.answer(&call.cluster(), fetched.items);
        if context.throttle.has(QuotaKind::Fetch) {
            let bytes = response.compute_size(call.version).unwrap_or_default();
            context.throttle.charge(QuotaKind::Fetch, bytes as f64);
        }
        response.throttle_time_ms = context.throttle.settle();
        let frame = encode_records(&response, call.correlation_id, call.version);
        Reply::Encoded(Answer { frame, held })
    }
}

/// A49: a client above its quota gets no partitions. Clients accept that only together with a throttle time.
fn throttled(call: &Call) -> Reply<FetchResponse> {
    let throttle = &call.context.throttle;
    throttle.charge(QuotaKind::Fetch, 0.0);
    let response = FetchResponse::default().with_throttle_time_ms(throttle.settle().max(1));
    let frame = encode_records(&response, call.correlation_id, call.version);
    Reply::Encoded(Answer { frame, held: Held::default() })
}

/// Epoch 0 asks for a new session and gets none; epoch -1 wants none or ends one. Any other request continues a session,
/// and there are none.
fn session_error(request: &FetchRequest, version: i16) -> Option<ErrorCode> {
    let is_whole = version < 7 || matches!(request.session_epoch, FIRST_EPOCH | FINAL_EPOCH);
    (!is_whole).then_some(ErrorCode::FetchSessionIdNotFound)
}

/// The parts of a request that its answer needs, without the request's frame.
struct Asked {
    topics: Vec<WantedTopic>,
    /// No partition is refused already, or has a nearer replica.
    is_sound: bool,
    committed_only: bool,
    limits: FetchLimits,
}

/// A topic with its name or its id, depending on the version.
struct WantedTopic {
    name: TopicName,
    id: Uuid,
    partitions: Vec<Wanted>,
}

struct Wanted {
    index: i32,
    place: Result<Place, ErrorCode>,
}

struct Place {
    /// The index among the partitions that are fetched here.
    index: usize,
    /// The broker from which the client should fetch, if it has this offset (F3).
    nearer: Option<(NodeId, Offset)>,
    max_bytes: usize,
    last_epoch: Option<LeaderEpoch>,
}

impl Place {
    /// Applies the rules that concern more than the log. `left` is what remains of the request's limit, or `None` before
    /// the first records: only their first batch may exceed the limits, so that the client makes progress.
    fn judge(
        &self,
        mut read: FetchRead,
        current: Option<&Partition>,
        (left, all): (&mut Option<usize>, usize),
    ) -> Result<FetchRead, ErrorCode> {
        if read.diverging.is_some()
            && current.is_some_and(|it| self.last_epoch > Some(it.leader_epoch))
        {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let Some(Ok(first)) = read.records.first().map(|bytes| RecordBatch::read(bytes)) else {
            return Ok(read);
        };
        if left.is_some_and(|left| first.size > left.min(self.max_bytes)) {
            (read.records, read.aborted) = Default::default();
        }
        *left = Some(left.unwrap_or(all).saturating_sub(read.records.iter().map(Bytes::len).sum()));
        Ok(read)
    }
}

impl Asked {
    fn of(
        cluster: &Cluster<'_>,
        request: FetchRequest,
        from_leader_only: bool,
    ) -> (Asked, Vec<Granted<FetchItem>>) {
        let mut items = Vec::new();
        let mut is_sound = true;
        let committed_only = request.isolation_level == READ_COMMITTED;
        let is_replica = request.replica_id.0 >= 0 || request.replica_state.replica_id.0 >= 0;
        let topics = request.topics.iter().map(|topic| {
            let found =
                cluster.requested_topic(Operation::Read, &topic.topic, topic_id(topic.topic_id));
            let partitions = topic.partitions.iter().map(|wanted| {
                let item = match is_replica {
                    true => Err(ErrorCode::InvalidRequest),
                    false => found.and_then(|topic| item(topic, wanted, from_leader_only)),
                };
                let place = item.map(|item| {
                    let nearer = cluster.nearer_replica(item.partition, &request.rack_id);
                    let nearer = nearer.map(|replica| (replica, item.offset));
                    let asked = FetchItem { only_check: nearer.is_some(), committed_only, ..*item };
                    items.push(item.with(asked));
                    Place {
                        index: items.len() - 1,
                        nearer,
                        max_bytes: item.max_bytes,
                        last_epoch: item.last_epoch,
                    }
                });
                is_sound &= matches!(place, Ok(Place { nearer: None, .. }));
                Wanted { index: wanted.partition, place }
            });
            let partitions = partitions.collect();
            WantedTopic { name: topic_name(&topic.topic), id: topic.topic_id, partitions }
        });
        let topics = topics.collect();
        let asked = Asked {
            topics,
            is_sound,
            committed_only,
            limits: FetchLimits {
                max_wait: timeout(request.max_wait_ms),
                min_bytes: usize::try_from(request.min_bytes).unwrap_or(0),
                max_bytes: usize::try_from(request.max_bytes).unwrap_or(0),
            },
        };
        (asked, items)
    }

    /// The bytes of the topics' names, which the answer repeats.
    fn names(&self) -> usize {
        self.topics.iter().map(|topic| topic.name.len()).sum()
    }

    fn partitions(&self) -> usize {
        self.topics.iter().map(|topic| topic.partitions.len()).sum()
    }

    fn answer(self, cluster: &Cluster<'_>, fetched: Vec<FetchedItem>) -> FetchResponse {
        let mut fetched: Vec<_> = fetched.into_iter().map(|item| Some(item.result)).collect();
        let committed_only = self.committed_only;
        let (mut leaders, mut left) = (Leaders::of_version(cluster.version()), None);
        let topics = self.topics.into_iter().map(|WantedTopic { name, id, partitions }| {
            let found = cluster.requested_topic(Operation::Read, &name, topic_id(id)).ok();
            let partitions = partitions.into_iter().map(|Wanted { index, place }| {
                let current = found.as_deref().and_then(|topic| topic.partitions.get(&index));
                let nearer = place.as_ref().ok().and_then(|place| place.nearer);
                let read = place.and_then(|place| {
                    let read = fetched.get_mut(place.index).and_then(Option::take);
                    let read = read.unwrap_or(Err(ErrorCode::UnknownServerError))?;
                    place.judge(read, current, (&mut left, self.limits.max_bytes))
                });
                if let (Some((replica, offset)), Ok(read)) = (nearer, &read)
                    && read.is_everywhere(offset)
                {
                    return preferred(index, replica);
                }
                partition(index, read, committed_only, current, &mut leaders)
            });
            let partitions = partitions.collect();
            let answer = FetchableTopicResponse::default().with_topic(name).with_topic_id(id);
            answer.with_partitions(partitions)
        });
        let topics = topics.collect();
        FetchResponse::default()
            .with_responses(topics)
            .with_node_endpoints(leaders.endpoints(cluster))
    }
}

fn item(
    topic: Granted<&Topic>,
    wanted: &FetchPartition,
    from_leader_only: bool,
) -> Result<Granted<FetchItem>, ErrorCode> {
    let partition = topic.partition(wanted.partition)?;
    if wanted.fetch_offset < 0 {
        return Err(ErrorCode::OffsetOutOfRange);
    }
    Ok(partition.with(FetchItem {
        partition: *partition,
        offset: Offset(wanted.fetch_offset),
        leader_epoch: leader_epoch(wanted.current_leader_epoch),
        last_epoch: leader_epoch(wanted.last_fetched_epoch),
        max_bytes: usize::try_from(wanted.partition_max_bytes).unwrap_or(0),
        from_leader_only,
        only_check: false,
        committed_only: false,
    }))
}
