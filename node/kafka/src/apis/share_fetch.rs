//! ShareFetch: acknowledges records, and acquires the next ones (KIP-932, KIP-1206, KIP-1222).

use std::collections::{BTreeMap, BTreeSet};

use kraft_base::limits::WAITING_ITEM_BYTES;
use kraft_base::limits::budget::Taken;
use kraft_base::partitions::FileRanges;
use kraft_base::shares::Delivery;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::Refusal;
use kraft_model::quota::QuotaKind;
use kraft_model::share::{CLOSE, OPEN, Want};
use kraft_model::{ErrorCode, TopicId, TopicPartition};
use proto_kafka::protocol::Request;

use super::share_acknowledge::{Acknowledgements, Leaders, authorize, explained};
use super::wire::{NONE, refuse_faults, refused, string, timeout, topic_id, wire_id};
use super::{Api, Call, Reply, Throttled, Versions};
use crate::answer::{Answer, Held, encode_records};
use crate::call::{ByPartition, FetchLimits};

use kraft_messages::share_fetch_response::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchableTopicResponse,
};
use kraft_messages::{ShareFetchRequest, ShareFetchResponse};

/// The acquire modes.
const BATCH_OPTIMIZED: i8 = 0;
const RECORD_LIMIT: i8 = 1;

impl Api for ShareFetchRequest {
    const SERVED: Versions = 1..=2;

    async fn answer(self, call: &Call) -> Reply<ShareFetchResponse> {
        let (context, max_wait) = (&call.context, timeout(self.max_wait_ms));
        let (mut response, records) = match fetch(self, call).await {
            Ok(fetched) => fetched,
            Err(refusal) => {
                // S11: clients ask again at once.
                if refusal.code == ErrorCode::ShareSessionLimitReached {
                    drop(call.release());
                    let _ = tokio::time::timeout(max_wait, context.waits.interrupted()).await;
                }
                let (error_code, error_message) = refused(&refusal);
                return ShareFetchResponse { error_code, error_message, ..Default::default() }
                    .into();
            }
        };
        if let Some(metrics) = context.metrics() {
            metrics.count_error(Self::KEY, Self::first_error(&response));
        }
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        let bytes: usize = partitions.flat_map(|it| &it.records).map(|it| it.len()).sum();
        context.throttle.charge(QuotaKind::Fetch, bytes as f64);
        response.throttle_time_ms = context.throttle.settle();
        let frame =
            encode_records(&response, FileRanges::default(), call.correlation_id, call.version);
        Reply::Encoded(Answer { frame, held: Held::of_records(records, call.release()) })
    }
}

/// The response, and the memory of its records.
async fn fetch(
    request: ShareFetchRequest,
    call: &Call,
) -> Result<(ShareFetchResponse, Vec<Taken>), Refusal> {
    let group = authorize(call, request.group_id.as_ref())?;
    let ShareFetchRequest {
        share_session_epoch: epoch,
        max_wait_ms,
        min_bytes,
        max_bytes,
        max_records,
        ..
    } = request;
    let (renews, mode) = (request.is_renew_ack, request.share_acquire_mode);
    let (added, acknowledgements) = named(&request);
    refuse_faults([
        (
            epoch == OPEN && !acknowledgements.by_partition.is_empty(),
            "the first request of a share session acknowledges nothing",
        ),
        (
            renews && [max_wait_ms, min_bytes, max_bytes, max_records] != [0; 4],
            "a request that renews locks has 0 as its limits and its wait",
        ),
        (![BATCH_OPTIMIZED, RECORD_LIMIT].contains(&mode), "there is no such acquire mode"),
    ])?;
    let forgotten = Vec::from_iter(request.forgotten_topics_data.iter().flat_map(|it| {
        it.partitions
            .iter()
            .map(|&partition| TopicPartition { topic: topic_id(it.topic_id), partition })
    }));
    call.admit_acknowledgements(&acknowledgements.by_partition).await?;
    let member = request.member_id.as_deref().unwrap_or_default();
    let seated = call.share_session(group, member, epoch, &added, &forgotten)?;
    let (context, settings) = (&call.context, call.share_settings(group));
    // A request that waits counts as waiting memory. If that is full, it does not wait.
    let waiting = context.memory.waiting.try_take((added.len() + 1) * WAITING_ITEM_BYTES);
    let acknowledged = call.acknowledge(&seated, settings, acknowledgements.by_partition);
    drop((request, forgotten, waiting.as_ref().map(|_| call.release())));

    // As with Fetch, one request of a connection waits at a time.
    context.waits.end();
    let arrival = context.waits.arrive();
    let turn = context.fetches.lock().await;
    context.waits.begin(arrival);
    let mut acquired = ByPartition::new();
    // A49: a client above its quota gets no records, whose locks would run while it is delayed.
    if epoch != CLOSE && max_records > 0 && !context.throttle.is_in_debt(QuotaKind::Fetch) {
        let (member, records) = (seated.sharer.member, max_records.into());
        let want = Want { member, records, is_exact: mode == RECORD_LIMIT, has_others: false };
        let [min_bytes, max_bytes] =
            [min_bytes, max_bytes].map(|it| usize::try_from(it).unwrap_or(0));
        let max_wait = timeout(if waiting.is_some() { max_wait_ms } else { 0 });
        acquired = call
            .acquire(&seated, settings, want, FetchLimits { max_wait, min_bytes, max_bytes })
            .await;
    }
    drop((seated, turn));
    let listed = if epoch == OPEN { added } else { Vec::new() };
    let (response, mut memory) = respond(call, listed, &acknowledged.await, acquired);
    memory.extend(waiting);
    Ok((response.with_acquisition_lock_timeout_ms(settings.lock_ms), memory))
}

fn named(request: &ShareFetchRequest) -> (Vec<TopicPartition>, Acknowledgements) {
    let (mut partitions, mut all) = (Vec::new(), Acknowledgements::new(request.is_renew_ack));
    for topic in &request.topics {
        for it in &topic.partitions {
            let id =
                TopicPartition { topic: topic_id(topic.topic_id), partition: it.partition_index };
            partitions.push(id);
            if !it.acknowledgement_batches.is_empty() {
                let batches = it.acknowledgement_batches.iter();
                all.add(
                    id,
                    batches.map(|it| (it.first_offset, it.last_offset, &*it.acknowledge_types)),
                );
            }
        }
    }
    (partitions, all)
}

/// S12: Java takes the acknowledgements of a partition without an entry for failed.
fn respond(
    call: &Call,
    listed: Vec<TopicPartition>,
    acknowledged: &ByPartition<()>,
    mut acquired: ByPartition<Delivery>,
) -> (ShareFetchResponse, Vec<Taken>) {
    let (mut topics, mut leaders) = (BTreeMap::<TopicId, Vec<_>>::new(), Leaders::default());
    let mut memory = Vec::new();
    for id in acknowledged
        .keys()
        .chain(acquired.keys())
        .copied()
        .chain(listed)
        .collect_by_insert::<BTreeSet<_>>()
    {
        let (delivery, refusal) =
            (acquired.remove(&id).transpose(), acknowledged.get(&id).and_then(|it| it.err()));
        let error = delivery.as_ref().err().copied();
        let (leader_id, leader_epoch) = leaders.note(call, id, error.into_iter().chain(refusal));
        let mut entry = PartitionData {
            partition_index: id.partition,
            error_code: error.map_or(NONE, ErrorCode::code),
            acknowledge_error_code: refusal.map_or(NONE, ErrorCode::code),
            acknowledge_error_message: refusal.and_then(explained).map(string),
            current_leader: LeaderIdAndEpoch { leader_id, leader_epoch },
            ..Default::default()
        };
        if let Ok(Some(delivery)) = delivery {
            entry.records = Some(delivery.bytes);
            entry.acquired_records.extend(delivery.records.iter().map(|it| AcquiredRecords {
                first_offset: it.offsets.start.0,
                last_offset: it.offsets.end.0 - 1,
                delivery_count: it.count,
            }));
            memory.push(delivery.memory);
        }
        topics.entry(id.topic).or_default().push(entry);
    }
    let topics = topics
        .into_iter()
        .map(|(id, partitions)| ShareFetchableTopicResponse { topic_id: wire_id(id), partitions });
    let endpoints = leaders.endpoints(call).into_iter();
    let endpoints = endpoints.map(|it| NodeEndpoint {
        node_id: it.node_id,
        host: it.host,
        port: it.port,
        rack: it.rack,
    });
    (
        ShareFetchResponse::default()
            .with_responses(topics.collect())
            .with_node_endpoints(endpoints.collect()),
        memory,
    )
}
