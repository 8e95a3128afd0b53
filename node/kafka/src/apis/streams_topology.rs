//! The topology in a StreamsGroupHeartbeat, and the creation of its internal topics.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_model::ErrorCode;
use kraft_model::collect::{CollectByInsert, IndirectSort};
use kraft_model::group::streams::{InternalTopic, Subtopology, Topology};
use kraft_model::metadata::{NewTopic, Refusal};
use proto_kafka::messages::TopicName;

use super::wire::{check_topic_name, invalid, is_internal};
use super::{Call, Operation};
use crate::call::AboveQuota;
use kraft_messages::streams_group_heartbeat_request as wire;

/// How long the creation may delay a heartbeat. The next one tries again.
const CREATION_TIME: Duration = Duration::from_secs(2);

/// Equal topologies have the same form here, in whichever order a client lists their parts.
pub(super) fn read(call: &Call, topology: &wire::Topology) -> Result<Topology, Refusal> {
    let mut subtopologies =
        topology.subtopologies.iter().map(subtopology).collect::<Result<Vec<_>, _>>()?;
    subtopologies.indirect_sort_by(|one, other| one.id.cmp(&other.id));
    let topology = Topology { epoch: topology.epoch, subtopologies };
    for name in topology.topics() {
        call.authorize_topic(Operation::Describe, name)?;
    }
    Ok(topology)
}

fn subtopology(it: &wire::Subtopology) -> Result<Subtopology, Refusal> {
    if !it.source_topic_regex.is_empty() {
        return Err(invalid(
            "streams groups have no patterns for source topics; use group.protocol=classic",
        ));
    }
    let copartitioned = it.copartition_groups.iter().map(|group| {
        let sources = group.source_topics.iter().map(|&at| it.source_topics.get(at as usize));
        let others = group.repartition_source_topics.iter();
        let others = others.map(|&at| Some(&it.repartition_source_topics.get(at as usize)?.name));
        let unknown = || wrong("a copartition group names a topic that its subtopology lacks");
        sources.chain(others).map(|found| name(found.ok_or_else(unknown)?)).collect()
    });
    Ok(Subtopology {
        id: it.subtopology_id.to_string(),
        sources: it.source_topics.iter().map(name).collect::<Result<_, _>>()?,
        repartition_sinks: it.repartition_sink_topics.iter().map(name).collect::<Result<_, _>>()?,
        repartition_sources: internal(&it.repartition_source_topics)?,
        changelogs: internal(&it.state_changelog_topics)?,
        copartitioned: Vec::from_iter(copartitioned.collect::<Result<BTreeSet<_>, Refusal>>()?),
    })
}

fn internal(topics: &[wire::TopicInfo]) -> Result<Vec<InternalTopic>, Refusal> {
    let mut all = Vec::new();
    for it @ &wire::TopicInfo { partitions, replication_factor, .. } in topics {
        all.push(InternalTopic {
            name: name(&it.name)?,
            partitions,
            replication_factor,
            configs: pairs(&it.topic_configs),
        });
    }
    all.indirect_sort_by(|one, other| one.name.cmp(&other.name));
    Ok(all)
}

pub(super) fn pairs(pairs: &[wire::KeyValue]) -> BTreeMap<String, String> {
    pairs.iter().map(|it| (it.key.to_string(), it.value.to_string())).collect_by_insert()
}

fn name(topic: &TopicName) -> Result<String, Refusal> {
    check_topic_name(topic).map_err(|refusal| wrong(&refusal.message))?;
    match is_internal(topic) {
        true => Err(wrong("a topology cannot use the topics of coordinators")),
        false => Ok(topic.to_string()),
    }
}

fn wrong(message: &str) -> Refusal {
    Refusal::new(ErrorCode::StreamsInvalidTopology, message)
}

/// S33: with the member's permissions and quota.
pub(super) async fn create(call: &Call, topics: Vec<InternalTopic>) -> Result<(), String> {
    let mut granted = Vec::new();
    for InternalTopic { name, partitions, replication_factor, configs } in topics {
        let allowed = call
            .authorize_new_topic(&name)
            .map_err(|_| format!("the client may not create {name}"))?;
        granted.push(allowed.with(NewTopic {
            name: name.clone(),
            partitions: Some(partitions),
            replication_factor: Some(replication_factor).filter(|&factor| factor > 0),
            assignments: Vec::new(),
            configs: configs.into_iter().collect(),
        }));
    }
    let results = call.create_topics(granted, false, AboveQuota::Refused, CREATION_TIME).await;
    for (name, result) in results.map_err(|refusal| refusal.message)? {
        if let Some(refusal) = result.err().filter(|it| it.code != ErrorCode::TopicAlreadyExists) {
            return Err(format!("{name}: {}", refusal.message));
        }
    }
    Ok(())
}
