//! AddPartitionsToTxn, AddOffsetsToTxn and EndTxn: the requests of a transactional producer (KIP-98, KIP-890).

use std::collections::BTreeSet;

use kraft_model::ErrorCode;
use kraft_model::group::OFFSETS_TOPIC;
use kraft_model::transaction::{Add, End, Outcome, Producer, TransactionVersion};
use proto_kafka::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use proto_kafka::messages::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse, EndTxnRequest, EndTxnResponse, ProducerId,
};

use super::wire::{fencing_error, is_internal, producer};
use super::{Api, Call, Operation, Versions};
use crate::call::CoordinatorKind;

/// The first version with PRODUCER_FENCED.
const FENCED_VERSION: i16 = 2;
/// The first version in which each transaction has an epoch of its own.
const OWN_EPOCH_VERSION: i16 = 5;

fn code(call: &Call, error: ErrorCode) -> i16 {
    fencing_error(error, call.version, FENCED_VERSION).code()
}

/// Later versions are for Apache Kafka's brokers. Those of kraft have their own protocol.
impl Api for AddPartitionsToTxnRequest {
    const SERVED: Versions = 0..=3;

    async fn answer(self, call: &Call) -> AddPartitionsToTxnResponse {
        let (refusal, mut checked) = match add(&self, call).await {
            Ok(()) => (None, Vec::new().into_iter()),
            Err(Refused::All(error)) => (Some(error), Vec::new().into_iter()),
            // T9: the transaction gets all partitions or none.
            Err(Refused::Some(checked)) => {
                (Some(ErrorCode::OperationNotAttempted), checked.into_iter())
            }
        };
        let topics = self.v3_and_below_topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|&index| {
                let error = checked.next().flatten().or(refusal);
                AddPartitionsToTxnPartitionResult::default()
                    .with_partition_index(index)
                    .with_partition_error_code(error.map_or(0, |error| code(call, error)))
            });
            AddPartitionsToTxnTopicResult::default()
                .with_name(topic.name.clone())
                .with_results_by_partition(partitions.collect())
        });
        AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(topics.collect())
    }
}

enum Refused {
    All(ErrorCode),
    /// For each partition of the request: why it cannot be written.
    Some(Vec<Option<ErrorCode>>),
}

async fn add(request: &AddPartitionsToTxnRequest, call: &Call) -> Result<(), Refused> {
    let id = &request.v3_and_below_transactional_id;
    let granted = call.authorize_transactional_id(Operation::Write, id).map_err(Refused::All)?;
    let cluster = call.cluster();
    let (mut partitions, mut checked) = (BTreeSet::new(), Vec::new());
    for topic in &request.v3_and_below_topics {
        let found = match is_internal(&topic.name) {
            true => Err(ErrorCode::TopicAuthorizationFailed),
            false => cluster.topic(Operation::Write, &topic.name),
        };
        for &index in &topic.partitions {
            let error = found.and_then(|found| found.partition(index)).err();
            if error.is_none() {
                partitions.insert((topic.name.to_string(), index));
            }
            checked.push(error);
        }
    }
    if checked.iter().any(Option::is_some) {
        return Err(Refused::Some(checked));
    }
    let producer = producer(request.v3_and_below_producer_id, request.v3_and_below_producer_epoch);
    let add = Add { id: id.to_string(), producer, partitions };
    call.add_to_transaction(granted.with(add)).await.map_err(Refused::All)
}

/// The group's partition of `__consumer_offsets` becomes part of the transaction.
impl Api for AddOffsetsToTxnRequest {
    const SERVED: Versions = 0..=4;

    async fn answer(self, call: &Call) -> AddOffsetsToTxnResponse {
        let added = add_offsets(&self, call).await;
        let error = added.map_or_else(|error| code(call, error), |()| 0);
        AddOffsetsToTxnResponse::default().with_error_code(error)
    }
}

async fn add_offsets(request: &AddOffsetsToTxnRequest, call: &Call) -> Result<(), ErrorCode> {
    let id = &request.transactional_id;
    let granted = call.authorize_transactional_id(Operation::Write, id)?;
    let group = call.authorize_group(Operation::Read, &request.group_id)?;
    let created = call.ensure_coordinators(CoordinatorKind::Group, group.with(())).await;
    created.map_err(|refusal| refusal.code)?;
    let at = call.offsets_partition(&request.group_id).ok_or(ErrorCode::CoordinatorNotAvailable)?;
    let partitions = BTreeSet::from([(OFFSETS_TOPIC.to_owned(), at.partition)]);
    let producer = producer(request.producer_id, request.producer_epoch);
    let add = Add { id: id.to_string(), producer, partitions };
    call.add_to_transaction(granted.with(add)).await
}

impl Api for EndTxnRequest {
    const SERVED: Versions = 0..=5;
    const FOR_CONTROLLER: bool = false;

    async fn answer(self, call: &Call) -> EndTxnResponse {
        match end(self, call).await {
            Ok(next) => EndTxnResponse::default()
                .with_producer_id(ProducerId(next.id.0))
                .with_producer_epoch(next.epoch.0),
            Err(error) => EndTxnResponse::default()
                .with_error_code(code(call, error))
                .with_producer_id(ProducerId(-1))
                .with_producer_epoch(-1),
        }
    }
}

async fn end(request: EndTxnRequest, call: &Call) -> Result<Producer, ErrorCode> {
    let id = &request.transactional_id;
    let granted = call.authorize_transactional_id(Operation::Write, id)?;
    let end = End {
        id: id.to_string(),
        producer: producer(request.producer_id, request.producer_epoch),
        outcome: if request.committed { Outcome::Commit } else { Outcome::Abort },
        version: match call.version >= OWN_EPOCH_VERSION {
            true => TransactionVersion::Two,
            false => TransactionVersion::One,
        },
        fresh: None,
    };
    call.end_transaction(granted.with(end)).await
}
