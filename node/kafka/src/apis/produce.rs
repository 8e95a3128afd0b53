//! Produce: one record batch per partition into the log, as bytes (KIP-98, KIP-951).
//!
//! Each batch is checked before anything is appended (`kafka/batches.rs`).

use std::collections::{BTreeSet, HashMap, HashSet};

use kraft_model::metadata::{Refusal, Topic};
use kraft_model::replica::{Acks, Origin};
use kraft_model::transaction::TransactionVersion;
use kraft_model::{ErrorCode, NodeId};
use proto_kafka::messages::produce_request::{PartitionProduceData, TopicProduceData};
use proto_kafka::messages::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
    TopicProduceResponse,
};
use proto_kafka::messages::{BrokerId, ProduceRequest, ProduceResponse};

use super::wire::{
    PARTITION_BYTES, is_internal, leader_id, refused, string, timeout, topic_id, topic_name,
};
use super::{Api, Call, Granted, Operation, Reply, Versions, verbatim};
use crate::batches::{Checker, InvalidRecord, Rejected, admit};
use crate::call::Cluster;

use kraft_base::limits::{BUDGET_SMALL, RECORD_ERROR_BYTES, RECORD_ERRORS};
use kraft_base::partitions::{ProduceItem, Produced};
use kraft_config::TopicRules;
use kraft_messages::VERBATIM_TAG;
use kraft_records::RecordBatch;

/// The first version that names the new leader (KIP-951).
const LEADER_VERSION: i16 = 10;

type Outcome = Result<Produced, Rejected>;

impl Api for ProduceRequest {
    const SERVED: Versions = 3..=13;
    /// 0 to 2 are refused, but older librdkafka takes compression away from a broker that does not
    /// name them (KAFKA-18659).
    const ADVERTISED_FROM: i16 = 0;

    /// A few acknowledgements need no memory beside what is left of their request, and most requests have few.
    fn answer_bytes(&self, _call: &Call) -> usize {
        let partitions: usize =
            self.topic_data.iter().map(|topic| topic.partition_data.len()).sum();
        let bytes = partitions * PARTITION_BYTES;
        if bytes > BUDGET_SMALL { bytes } else { 0 }
    }

    async fn answer(self, call: &Call) -> Reply<ProduceResponse> {
        let acks = acks(self.acks);
        let id = self.transactional_id.as_deref();
        let id = id.map(|id| call.authorize_transactional_id(Operation::Write, id)).transpose();
        let form = match self.unknown_tagged_fields.contains_key(&VERBATIM_TAG) {
            true => verbatim::origin(call, &self),
            false => whole_request(&self, acks).and_then(|()| Ok(id.map(|_| Origin::Client)?)),
        };
        // Checking large batches takes a while: this keeps batches in the order of their requests.
        let place = call.place_among_produces().await;
        let mut batches = Batches::check(call, &self.topic_data, &form).await;
        if let Ok(Some(id)) = id {
            batches.join_transaction(call, id).await;
        }
        let (is_silent, patience) = (self.acks == 0, timeout(self.timeout_ms));
        let transaction = self.transactional_id.as_ref().map(|id| id.to_string());
        let topics = without_frame(self);
        let names = topics.iter().map(|topic| topic.name.len());
        let names = names.chain(transaction.as_ref().map(String::len)).sum();
        let order = call.hand_over_batches(place, batches.verdicts.len(), names);
        let acks = acks.unwrap_or(Acks::None);
        let appended = call.produce(transaction, batches.accepted, acks, patience, order).await;
        let outcomes = outcomes(batches.verdicts, appended);
        if let Some(metrics) = call.context.metrics().filter(|_| is_silent) {
            let refused = outcomes.iter().find_map(|it| it.as_ref().err());
            metrics.count_error(
                <Self as proto_kafka::protocol::Request>::KEY,
                refused.map(|it| it.refusal.code.code()),
            );
        }
        match is_silent {
            true if outcomes.iter().all(Result::is_ok) => Reply::Silent,
            true => Reply::Close("a batch of a request without acknowledgement was refused"),
            false => respond(call, &topics, outcomes).into(),
        }
    }
}

/// The batches of a request.
struct Batches {
    /// One for each batch, in the order of the request.
    verdicts: Vec<Result<(), Rejected>>,
    /// Those whose verdict is `Ok`, in the same order.
    accepted: Vec<Granted<ProduceItem>>,
}

impl Batches {
    /// `form` is the verdict on the request as a whole.
    async fn check(
        call: &Call,
        topics: &[TopicProduceData],
        form: &Result<Origin, Refusal>,
    ) -> Batches {
        let cluster = call.cluster();
        let (mut verdicts, mut accepted) = (Vec::new(), Vec::new());
        let mut room = RECORD_ERRORS;
        let mut seen = HashMap::<_, HashSet<i32>>::new();
        for topic in topics {
            let found =
                cluster.requested_topic(Operation::Write, &topic.name, topic_id(topic.topic_id));
            let found = found.and_then(not_internal);
            let found = found.map(|found| (found, cluster.rules(&found)));
            let seen = seen.entry((&topic.name, topic.topic_id)).or_default();
            for data in &topic.partition_data {
                let item = match form {
                    // Each batch takes its time on the partition's thread. No client names a partition twice.
                    Ok(_) if !seen.insert(data.index) => Err(ErrorCode::InvalidRequest.into()),
                    Ok(Origin::Client) => check(call, found, data, room).await,
                    Ok(origin) => verbatim::check(found.map(|(topic, _)| topic), data, *origin)
                        .map_err(Rejected::from),
                    Err(refusal) => Err(refusal.clone().into()),
                };
                room -= item.as_ref().map_or_else(|rejected| rejected.records.len(), |_| 0);
                verdicts.push(item.map(|item| accepted.push(item)));
            }
        }
        if !call.reserve((RECORD_ERRORS - room) * RECORD_ERROR_BYTES) {
            // The batches are refused either way.
            verdicts
                .iter_mut()
                .filter_map(|it| it.as_mut().err())
                .for_each(|it| it.records.clear());
        }
        Batches { verdicts, accepted }
    }

    /// Refuses the batches that cannot become a part of the transaction.
    async fn join_transaction(&mut self, call: &Call, id: Granted<&str>) {
        let refused = call.join_transaction(id, &mut self.accepted, version(call)).await;
        let mut is_refused = refused.iter().map(Option::is_some);
        self.accepted.retain(|_| is_refused.next() != Some(true));
        for (verdict, refused) in self.verdicts.iter_mut().filter(|it| it.is_ok()).zip(refused) {
            *verdict = refused.map_or(Ok(()), |code| Err(code.into()));
        }
    }
}

/// The outcome of each batch, from its verdict and the results of the accepted ones.
fn outcomes(
    verdicts: Vec<Result<(), Rejected>>,
    appended: Vec<Result<Produced, ErrorCode>>,
) -> Vec<Outcome> {
    let mut appended = appended.into_iter();
    let mut next = || appended.next().unwrap_or(Err(ErrorCode::UnknownServerError));
    verdicts
        .into_iter()
        .map(|verdict| verdict.and_then(|()| Ok(next().map_err(verbatim::explain)?)))
        .collect()
}

/// Only coordinators write to internal topics: their state follows from the records there.
fn not_internal(topic: Granted<&Topic>) -> Result<Granted<&Topic>, ErrorCode> {
    if is_internal(&topic.name) { Err(ErrorCode::InvalidTopic) } else { Ok(topic) }
}

/// The names and indexes that the answer repeats, without the request's frame. Each string of the request is a part of it.
fn without_frame(request: ProduceRequest) -> Vec<TopicProduceData> {
    let topics = request.topic_data.into_iter().map(|topic| {
        let indexes = topic.partition_data.iter().map(|data| data.index);
        let partitions = indexes.map(|index| PartitionProduceData::default().with_index(index));
        TopicProduceData::default()
            .with_name(topic_name(&topic.name))
            .with_topic_id(topic.topic_id)
            .with_partition_data(partitions.collect())
    });
    topics.collect()
}

/// T20: since this version, the first batch makes a partition a part of the transaction.
const JOINING_VERSION: i16 = 12;

fn version(call: &Call) -> TransactionVersion {
    match call.version >= JOINING_VERSION {
        true => TransactionVersion::Two,
        false => TransactionVersion::One,
    }
}

fn acks(acks: i16) -> Option<Acks> {
    match acks {
        0 => Some(Acks::None),
        1 => Some(Acks::Leader),
        -1 => Some(Acks::All),
        _ => None,
    }
}

fn whole_request(request: &ProduceRequest, acks: Option<Acks>) -> Result<(), Refusal> {
    if acks.is_none() {
        let message = format!("acks is {}; 0, 1 and -1 (all) are possible", request.acks);
        return Err(Refusal::new(ErrorCode::InvalidRequiredAcks, message));
    }
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let mut batches = partitions.filter_map(|data| data.records.as_ref());
    if request.transactional_id.is_none()
        && batches.any(|it| RecordBatch::read(it).is_ok_and(|batch| batch.is_transactional()))
    {
        return Err(ErrorCode::TransactionalIdAuthorizationFailed.into());
    }
    Ok(())
}

async fn check(
    call: &Call,
    topic: Result<(Granted<&Topic>, TopicRules), ErrorCode>,
    data: &PartitionProduceData,
    room: usize,
) -> Result<Granted<ProduceItem>, Rejected> {
    let (topic, rules) = topic?;
    let partition = topic.partition(data.index)?;

    let batch = data.records.clone().unwrap_or_default();
    let (turns, size) = (&call.context.memory.turns, batch.len());
    let (cluster_ms, decompressed_bytes) = (call.now_ms(), call.config().max_decompressed_bytes);
    let checker = Checker { version: call.version, cluster_ms, decompressed_bytes, turns };
    let batch = admit(batch, &rules, room, checker).await?;
    call.check_schemas(&topic.name, &batch, rules.needs_schemas, room).await?;
    // The request's memory covers only the batch as it was sent.
    if !call.reserve(batch.len().saturating_sub(size)) {
        let message =
            "the broker has no memory for the batch with the topic's compression.type now";
        return Err(Refusal::new(ErrorCode::RequestTimedOut, message).into());
    }
    Ok(partition.with(ProduceItem { partition: *partition, batch, origin: Origin::Client }))
}

fn respond(call: &Call, topics: &[TopicProduceData], outcomes: Vec<Outcome>) -> ProduceResponse {
    // The metadata of now: a batch may have been refused because of newer ones than the request began with.
    let cluster = call.cluster();
    let mut outcomes = outcomes.into_iter();
    let mut moved_to = BTreeSet::new();
    let mut responses = Vec::with_capacity(topics.len());
    for topic in topics.iter().filter(|topic| !topic.partition_data.is_empty()) {
        let mut partitions = Vec::with_capacity(topic.partition_data.len());
        for (data, outcome) in topic.partition_data.iter().zip(outcomes.by_ref()) {
            let hint = call.version >= LEADER_VERSION
                && outcome
                    .as_ref()
                    .is_err_and(|e| e.refusal.code == ErrorCode::NotLeaderOrFollower);
            let mut answer = partition(data.index, outcome);
            if hint && let Some((leader, current)) = current(&cluster, topic, data.index) {
                moved_to.extend(leader);
                answer = answer.with_current_leader(current);
            }
            partitions.push(answer);
        }
        responses.push(
            TopicProduceResponse::default()
                .with_name(topic.name.clone())
                .with_topic_id(topic.topic_id)
                .with_partition_responses(partitions),
        );
    }
    let endpoints = node_endpoints(&cluster, &moved_to);
    ProduceResponse::default().with_responses(responses).with_node_endpoints(endpoints)
}

fn partition(index: i32, outcome: Outcome) -> PartitionProduceResponse {
    let answer = PartitionProduceResponse::default().with_index(index);
    match outcome {
        Ok(produced) => answer
            .with_base_offset(produced.base.0)
            .with_log_append_time_ms(produced.append_time_ms)
            .with_log_start_offset(produced.log_start.0),
        Err(Rejected { refusal, records }) => {
            let (code, message) = refused(&refusal);
            answer
                .with_record_errors(records.iter().map(record_error).collect())
                .with_error_code(code)
                .with_error_message(message)
                .with_base_offset(-1)
                .with_log_append_time_ms(-1)
                .with_log_start_offset(-1)
        }
    }
}

fn record_error(record: &InvalidRecord) -> BatchIndexAndErrorMessage {
    BatchIndexAndErrorMessage::default()
        .with_batch_index(record.index)
        .with_batch_index_error_message(Some(string(&record.why)))
}

fn current(
    cluster: &Cluster<'_>,
    topic: &TopicProduceData,
    index: i32,
) -> Option<(Option<NodeId>, LeaderIdAndEpoch)> {
    let id = topic_id(topic.topic_id);
    let topic = cluster.requested_topic(Operation::Write, &topic.name, id).ok()?;
    let partition = topic.partitions.get(&index)?;
    let current = LeaderIdAndEpoch::default()
        .with_leader_id(leader_id(partition.leader))
        .with_leader_epoch(partition.leader_epoch.0);
    Some((partition.leader, current))
}

fn node_endpoints(cluster: &Cluster<'_>, nodes: &BTreeSet<NodeId>) -> Vec<NodeEndpoint> {
    let endpoints = cluster.endpoints(nodes).map(|(broker, host, port)| {
        NodeEndpoint::default()
            .with_node_id(BrokerId(broker.id.0))
            .with_host(string(host))
            .with_port(port)
            .with_rack(broker.rack.as_deref().map(string))
    });
    endpoints.collect()
}
