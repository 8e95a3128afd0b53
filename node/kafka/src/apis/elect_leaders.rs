//! ElectLeaders: preferred or unclean elections on request (KIP-183, KIP-460, P8).

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::metadata::{ElectLeaders, ElectionType, Refusal};
use kraft_model::{ErrorCode, TopicPartition};
use proto_kafka::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use proto_kafka::messages::{ElectLeadersRequest, ElectLeadersResponse};

use super::wire::{NONE, PARTITION_BYTES, error_code, outcome, timeout, topic_name};
use super::{Api, Call, Granted, Operation, Versions, WholeCluster};

const UNCLEAN: i8 = 1;

type Outcomes = BTreeMap<String, BTreeMap<i32, Result<(), ErrorCode>>>;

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
        let (results, error) = match (&elected, &self.topic_partitions) {
            (Ok(outcomes), None) => {
                let topics = outcomes
                    .iter()
                    .map(|(name, all)| topic(name, all.iter().map(|(&index, &it)| (index, it))));
                (topics.collect(), NONE)
            }
            (_, named) => {
                let topics = named.iter().flatten().map(|wanted| {
                    let outcomes =
                        elected.as_ref().map(|outcomes| outcomes.get(wanted.topic.as_str()));
                    let outcome = |index| match outcomes {
                        Ok(outcomes) => outcomes.and_then(|all| all.get(&index).copied()),
                        Err(&error) => Some(Err(error)),
                    };
                    let unknown = Err(ErrorCode::UnknownTopicOrPartition);
                    topic(
                        &wanted.topic,
                        wanted
                            .partitions
                            .iter()
                            .map(|&index| (index, outcome(index).unwrap_or(unknown))),
                    )
                });
                // Version 0 has no error of the whole request.
                (topics.collect(), if call.version == 0 { NONE } else { error_code(&elected) })
            }
        };
        ElectLeadersResponse::default()
            .with_error_code(error)
            .with_replica_election_results(results)
    }
}

fn topic(
    name: &str,
    outcomes: impl Iterator<Item = (i32, Result<(), ErrorCode>)>,
) -> ReplicaElectionResult {
    let partitions = outcomes.map(|(index, result)| {
        let (error, message) = outcome(&result.map_err(|code| Refusal::new(code, explained(code))));
        PartitionResult::default()
            .with_partition_id(index)
            .with_error_code(error)
            .with_error_message(message)
    });
    ReplicaElectionResult::default()
        .with_topic(topic_name(name))
        .with_partition_result(partitions.collect())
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
    // The names of now: a topic that is deleted meanwhile keeps its name in the answer.
    let cluster = call.cluster();
    let partitions = request.topic_partitions.as_ref().map(|topics| {
        let mut known = BTreeSet::new();
        for wanted in topics {
            let Some(topic) = cluster.any_topic(granted, &wanted.topic) else { continue };
            let indexes =
                wanted.partitions.iter().filter(|index| topic.partitions.contains_key(index));
            known.extend(indexes.map(|&partition| TopicPartition { topic: topic.id, partition }));
        }
        Vec::from_iter(known)
    });
    let mut outcomes = Outcomes::new();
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
            outcomes.entry(name).or_default().insert(id.partition, result);
        }
    }
    Ok(outcomes)
}

fn explained(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::ElectionNotNeeded => "the partition has the leader that it should have",
        ErrorCode::PreferredLeaderNotAvailable => {
            "the first replica is not alive or not in sync, or it is suspected or in maintenance"
        }
        ErrorCode::EligibleLeadersNotAvailable => "no replica that is alive may lead",
        ErrorCode::UnknownTopicOrPartition => "there is no such partition",
        _ => code.name(),
    }
}
