//! ElectLeaders: preferred or unclean elections on request (KIP-183, KIP-460, P8).

use std::collections::BTreeMap;

use kraft_model::metadata::{ElectLeaders, ElectionType, Refusal};
use kraft_model::{ErrorCode, TopicPartition};
use proto_kafka::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use proto_kafka::messages::{ElectLeadersRequest, ElectLeadersResponse};

use super::wire::{PARTITION_BYTES, outcome, timeout, topic_name};
use super::{Api, Call, Granted, Operation, Versions, WholeCluster};

const UNCLEAN: i8 = 1;

type Outcomes = BTreeMap<String, Vec<(i32, Result<(), Refusal>)>>;

impl Api for ElectLeadersRequest {
    const SERVED: Versions = 0..=2;
    const FOR_CONTROLLER: bool = true;

    fn answer_bytes(&self, call: &Call) -> usize {
        let all = || call.cluster().partition_count() * PARTITION_BYTES;
        if self.topic_partitions.is_none() { all() } else { 0 }
    }

    async fn answer(self, call: &Call) -> ElectLeadersResponse {
        let elected = match call.authorize_cluster(Operation::Alter) {
            Ok(granted) => elect(call, granted, &self).await,
            Err(denied) => Err(denied),
        };
        let outcomes = match elected {
            Ok(outcomes) => outcomes,
            // Version 0 has no error of the whole request.
            Err(error) if call.version == 0 => of_all(&self, error),
            Err(error) => return ElectLeadersResponse::default().with_error_code(error.code()),
        };
        let results = outcomes.into_iter().map(|(topic, partitions)| {
            let partitions = partitions.iter().map(|(index, result)| {
                let (error, message) = outcome(result);
                PartitionResult::default()
                    .with_partition_id(*index)
                    .with_error_code(error)
                    .with_error_message(message)
            });
            ReplicaElectionResult::default()
                .with_topic(topic_name(&topic))
                .with_partition_result(partitions.collect())
        });
        ElectLeadersResponse::default().with_replica_election_results(results.collect())
    }
}

/// Has the controller elect leaders for those partitions that exist.
async fn elect(
    call: &Call,
    granted: Granted<WholeCluster>,
    request: &ElectLeadersRequest,
) -> Result<Outcomes, ErrorCode> {
    let kind = match request.election_type {
        0 => ElectionType::Preferred,
        UNCLEAN => ElectionType::Unclean,
        _ => return Err(ErrorCode::InvalidRequest),
    };
    let mut outcomes = Outcomes::new();
    // The names of now: a topic that is deleted meanwhile keeps its name in the answer.
    let cluster = call.cluster();
    let partitions = request.topic_partitions.as_ref().map(|topics| {
        let mut known = Vec::new();
        for topic in topics {
            let found = cluster.any_topic(granted, &topic.topic);
            let mut unknown = Vec::new();
            outcomes.entry(topic.topic.to_string()).or_default();
            for &partition in &topic.partitions {
                match found.filter(|found| found.partitions.contains_key(&partition)) {
                    Some(found) => known.push(TopicPartition { topic: found.id, partition }),
                    None => unknown.push(partition),
                }
            }
            record(&mut outcomes, &topic.topic, &unknown, Err(ErrorCode::UnknownTopicOrPartition));
        }
        known
    });
    if partitions.as_ref().is_some_and(Vec::is_empty) {
        return Ok(outcomes);
    }
    let are_named = partitions.is_some();
    let wanted = granted.with(ElectLeaders { kind, partitions });
    let results = call.elect_leaders(wanted, timeout(request.timeout_ms)).await;
    for (id, result) in results.map_err(|refusal| refusal.code)? {
        // A request for all partitions is answered with those that needed an election.
        if are_named || result != Err(ErrorCode::ElectionNotNeeded) {
            let name = cluster.name_of(granted, id.topic);
            let name = name.map_or_else(|| id.topic.to_string(), str::to_owned);
            record(&mut outcomes, &name, &[id.partition], result);
        }
    }
    Ok(outcomes)
}

/// The same error for each partition that the request names.
fn of_all(request: &ElectLeadersRequest, error: ErrorCode) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for topic in request.topic_partitions.iter().flatten() {
        record(&mut outcomes, &topic.topic, &topic.partitions, Err(error));
    }
    outcomes
}

fn record(outcomes: &mut Outcomes, topic: &str, indexes: &[i32], result: Result<(), ErrorCode>) {
    if !indexes.is_empty() {
        let result = result.map_err(|code| Refusal::new(code, explained(code)));
        let results = indexes.iter().map(|&index| (index, result.clone()));
        outcomes.entry(topic.to_owned()).or_default().extend(results);
    }
}

fn explained(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::ElectionNotNeeded => "the partition has the leader that it should have",
        ErrorCode::PreferredLeaderNotAvailable => "the first replica is not alive or not in sync",
        ErrorCode::EligibleLeadersNotAvailable => "no replica that is alive may lead",
        ErrorCode::UnknownTopicOrPartition => "there is no such partition",
        _ => code.name(),
    }
}
