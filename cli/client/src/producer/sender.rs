//! The producer's background task: sends the batches that are ready, one request per leader, and handles
//! the responses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::produce_request::{PartitionProduceData, TopicProduceData};
use proto_kafka::messages::produce_response::PartitionProduceResponse;
use proto_kafka::messages::{ApiKey, ProduceRequest, ProduceResponse, TopicName};
use proto_kafka::protocol::StrBytes;
use tokio::task::JoinSet;

use super::buffer::{Buffer, State};
use super::config::{Acks, BatchReport};
use super::queue::Batch;
use crate::error::ClientError;
use crate::retry::jittered;
use crate::routing::Client;

/// Between attempts to find a partition's leader.
const REFRESH_PAUSE: Duration = Duration::from_millis(25);
/// The same while no record waits for it.
const IDLE_REFRESH: Duration = Duration::from_secs(1);
const SHORTEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Bytes of one request, well below the brokers' limit (`socket.request.max.bytes`).
const MAX_REQUEST: usize = 8 * 1024 * 1024;

/// The batches of one request, each with the index of its queue.
type BatchGroup = Vec<(usize, Batch)>;

enum Finished {
    Produced { group: BatchGroup, result: Result<Option<ProduceResponse>, ClientError> },
    Refreshed(Result<(), ClientError>),
}

struct Plan {
    /// By leader.
    groups: BTreeMap<i32, BatchGroup>,
    /// A ready partition that has no known leader.
    waiting: Option<i32>,
    /// Some partition has none, whether records wait for it or not.
    lacks_leaders: bool,
    wake_at: Option<Instant>,
    finished: bool,
}

/// Runs until the producer closes or fails.
pub(super) async fn run(buffer: Arc<Buffer>, client: Client, topic: String) {
    let mut tasks = JoinSet::new();
    let (mut refreshing, mut refreshed) = (false, Instant::now());
    let mut last_error: Option<ClientError> = None;
    // A leader that is cut off does not answer, and time must be left for its successor. Only idempotence makes that safe.
    let timeout = match buffer.config.idempotent {
        true => (buffer.config.delivery_timeout / 3).max(SHORTEST_TIMEOUT),
        false => Duration::MAX,
    };
    let timeout = timeout.min(client.options().request_timeout);
    loop {
        let plan = match plan(&buffer, &client, &topic) {
            Ok(plan) => plan,
            Err(error) => return buffer.fail(error),
        };
        for (leader, group) in plan.groups {
            let request = request(&buffer, &topic, &group);
            tasks.spawn(produce(client.clone(), leader, topic.clone(), request, group, timeout));
        }
        let is_due = plan.lacks_leaders && !plan.finished && refreshed.elapsed() > IDLE_REFRESH;
        if (plan.waiting.is_some() || is_due) && !refreshing {
            (refreshing, refreshed) = (true, Instant::now());
            tasks.spawn(refresh(client.clone(), topic.clone(), plan.waiting));
        }
        if plan.finished && tasks.is_empty() {
            return;
        }
        let deadline = plan.wake_at.unwrap_or_else(|| Instant::now() + Duration::from_secs(1));
        tokio::select! {
            () = buffer.work.notified() => {}
            () = tokio::time::sleep_until(deadline.into()) => {}
            Some(done) = tasks.join_next() => match done {
                Ok(Finished::Produced { group, result }) => {
                    if matches!(&result, Ok(Some(response)) if response.throttle_time_ms > 0) {
                        last_error = Some(ClientError::Throttled);
                    }
                    match handle_response(&buffer, &client, &topic, group, result) {
                        Ok(()) => {}
                        Err(Failed::Retriable(error)) => last_error = Some(error),
                        Err(Failed::Fatal(error)) => return buffer.fail(error),
                    }
                }
                Ok(Finished::Refreshed(result)) => {
                    refreshing = false;
                    match result {
                        Err(error) if !error.is_retriable() => return buffer.fail(error),
                        Err(error) => last_error = Some(error),
                        Ok(()) => {}
                    }
                }
                Err(_) => return,
            },
        }
        if let Some(error) = overdue(&buffer, &client, last_error.as_ref()) {
            return buffer.fail(error);
        }
    }
}

/// Takes every batch that may leave now, grouped by leader.
fn plan(buffer: &Buffer, client: &Client, topic: &str) -> Result<Plan, ClientError> {
    let config = &buffer.config;
    let now = Instant::now();
    let mut state = buffer.lock();
    let linger = if state.flushing || state.closing { Duration::ZERO } else { config.linger };
    let leaders = client.cached_leaders(topic);
    state.note_leaders(&leaders);
    let mut plan = Plan {
        groups: BTreeMap::new(),
        waiting: None,
        lacks_leaders: state.queues.iter().any(|queue| !queue.has_leader),
        wake_at: None,
        finished: state.closing,
    };
    let mut sizes: BTreeMap<i32, usize> = BTreeMap::new();
    for (position, queue) in state.queues.iter_mut().enumerate() {
        if !queue.is_ready(now, linger) {
            let until = queue.lingers_until(linger);
            plan.wake_at = [plan.wake_at, until].into_iter().flatten().min();
            continue;
        }
        let Some(leader) = leaders.of(queue.index) else {
            plan.waiting = Some(queue.index);
            continue;
        };
        let size = sizes.entry(leader).or_default();
        if *size > MAX_REQUEST {
            plan.wake_at = Some(now);
            continue;
        }
        let batch = queue.take(now, linger, config.codec).map_err(|error| ClientError::Encode {
            api: ApiKey::Produce,
            reason: format!("{} compression failed: {error}", config.codec.name()),
        })?;
        if let Some(batch) = batch {
            *size += batch.sealed.bytes.len();
            plan.groups.entry(leader).or_default().push((position, batch));
        }
        // A request holds one batch of each partition; the next request may follow at once.
        if queue.is_ready(now, linger) {
            plan.wake_at = Some(now);
        }
    }
    Ok(plan)
}

fn request(buffer: &Buffer, topic: &str, group: &BatchGroup) -> ProduceRequest {
    let state = buffer.lock();
    let partitions = group.iter().map(|(position, batch)| {
        PartitionProduceData::default()
            .with_index(state.queues[*position].index)
            .with_records(Some(batch.sealed.bytes.clone()))
    });
    let data = TopicProduceData::default()
        .with_name(TopicName(StrBytes::from_string(topic.to_owned())))
        .with_partition_data(partitions.collect());
    ProduceRequest::default()
        .with_transactional_id(None)
        .with_acks(buffer.config.acks.number())
        .with_timeout_ms(30_000)
        .with_topic_data(vec![data])
}

async fn produce(
    client: Client,
    leader: i32,
    topic: String,
    request: ProduceRequest,
    group: BatchGroup,
    timeout: Duration,
) -> Finished {
    let exchange = async {
        let connection = client.broker(leader).await?;
        match request.acks == Acks::None.number() {
            true => connection.send_only(&request).await.map(|()| None),
            false => connection.call(&request, timeout).await.map(Some),
        }
    };
    let sent = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let partitions = Vec::from_iter(sent.map(|partition| partition.index));
    let result =
        client.while_it_leads(leader, (&topic, &partitions), Duration::ZERO, exchange).await;
    Finished::Produced { group, result }
}

async fn refresh(client: Client, topic: String, waiting: Option<i32>) -> Finished {
    let result = client.refresh_leaders(&topic).await.and_then(|metadata| {
        match waiting.filter(|index| metadata.leaders().of(*index).is_none()) {
            Some(partition) => Err(ClientError::NoLeader { topic, partition }),
            None => Ok(()),
        }
    });
    // A dead leader stays in the metadata until the controller notices: do not ask in a tight loop.
    tokio::time::sleep(jittered(REFRESH_PAUSE)).await;
    Finished::Refreshed(result)
}

/// Why batches were not acknowledged.
enum Failed {
    /// They are sent again.
    Retriable(ClientError),
    /// The producer fails.
    Fatal(ClientError),
}

fn handle_response(
    buffer: &Buffer,
    client: &Client,
    topic: &str,
    group: BatchGroup,
    result: Result<Option<ProduceResponse>, ClientError>,
) -> Result<(), Failed> {
    let mut state = buffer.lock();
    let mut worst = Ok(());
    let topics = result.iter().flatten().flat_map(|response| &response.responses);
    let answers: BTreeMap<_, _> = topics
        .flat_map(|topic| &topic.partition_responses)
        .map(|it| (it.index, it))
        .collect_by_insert();
    for (position, batch) in group {
        let index = state.queues[position].index;
        let outcome = match &result {
            Ok(None) => Ok(None),
            Ok(Some(_)) => partition_result(answers.get(&index).copied(), index),
            Err(error) => Err(error.clone()),
        };
        match outcome {
            Ok(offset) => acknowledge(buffer, &mut state, position, &batch, offset),
            Err(error) if batch.sealed.count > 1 && is_too_large(&error) => {
                state.queues[position].shrink(batch.base_sequence);
            }
            Err(error) if may_retry(&state, position, &batch, &error) => {
                state.queues[position].fail(batch.base_sequence);
                client.forget_leader(topic, index);
                worst = Err(Failed::Retriable(error));
            }
            Err(error) => return Err(Failed::Fatal(error)),
        }
    }
    drop(state);
    buffer.progress.notify_waiters();
    worst
}

/// The result of one partition: the batch's first offset, if the broker names it.
fn partition_result(
    answer: Option<&PartitionProduceResponse>,
    index: i32,
) -> Result<Option<i64>, ClientError> {
    let result = answer.ok_or_else(|| ClientError::Incomplete {
        api: ApiKey::Produce,
        what: format!("partition {index}"),
    })?;
    // The broker has the batch: an earlier attempt was written, and its response was lost.
    if result.error_code == ErrorCode::DuplicateSequenceNumber.code() {
        return Ok(None);
    }
    ClientError::check(ApiKey::Produce, result.error_code, result.error_message.as_deref())?;
    Ok(Some(result.base_offset))
}

fn is_too_large(error: &ClientError) -> bool {
    let code = error.code().and_then(ErrorCode::from_code);
    matches!(code, Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge))
}

/// A batch that overtook an older one is refused as out of order; it is sent again after that one.
fn may_retry(state: &State, position: usize, batch: &Batch, error: &ClientError) -> bool {
    if error.code() == Some(ErrorCode::OutOfOrderSequenceNumber.code()) {
        return !state.queues[position].was_alone(batch.base_sequence);
    }
    error.is_retriable()
}

fn acknowledge(
    buffer: &Buffer,
    state: &mut State,
    position: usize,
    batch: &Batch,
    offset: Option<i64>,
) {
    let queue = &mut state.queues[position];
    let partition = queue.index;
    let Some(done) = queue.acknowledge(batch.base_sequence) else { return };
    state.buffered = state.buffered.saturating_sub(done.bytes);
    state.acknowledged += done.sealed.count as u64;
    if let Some(reports) = &buffer.config.reports {
        // The receiver of the reports may be dropped.
        let _ = reports.send(BatchReport {
            partition,
            offset,
            appended: done.appended,
            acknowledged: Instant::now(),
        });
    }
}

/// The delivery timeout of the oldest record, with the last failure as its reason.
fn overdue(
    buffer: &Buffer,
    client: &Client,
    last_error: Option<&ClientError>,
) -> Option<ClientError> {
    let timeout = buffer.config.delivery_timeout;
    let oldest = buffer.lock().queues.iter().filter_map(|queue| queue.oldest()).min()?;
    if let Some(error) = last_error {
        client.options().delays.note(oldest.elapsed(), error);
    }
    if oldest.elapsed() < timeout {
        return None;
    }
    let last = last_error.map_or_else(|| "none".to_owned(), ToString::to_string);
    Some(ClientError::Delivery { timeout_ms: timeout.as_millis(), last })
}
