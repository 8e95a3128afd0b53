//! The topics of the cells: their creation, configuration, leaders and ISRs.

use std::collections::BTreeMap;

use kraft_tests::Cluster;
use kraft_tests::wire::topic_name;
use proto_kafka::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use proto_kafka::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use proto_kafka::messages::elect_leaders_request::TopicPartitions;
use proto_kafka::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::metadata_response::MetadataResponsePartition;
use proto_kafka::messages::*;
use proto_kafka::protocol::StrBytes;

use super::run::{BROKERS, OTHERS, Run, Trial, Trials, VICTIM, any, call, find};

const TOPIC_ALREADY_EXISTS: i16 = 36;
const TOPIC_RESOURCE: i8 = 2;

pub fn text(text: impl ToString) -> StrBytes {
    StrBytes::from_string(text.to_string())
}

pub fn no_error(code: i16) -> Result<(), String> {
    if code == 0 { Ok(()) } else { Err(format!("error {code}")) }
}

fn replicas(leader: i32) -> Vec<BrokerId> {
    let others = BROKERS.into_iter().filter(|id| *id != leader);
    [leader].into_iter().chain(others).map(BrokerId).collect()
}

/// The first partitions of these topics according to a broker.
pub fn describe<'a>(
    cluster: &Cluster,
    broker: i32,
    topics: impl Iterator<Item = &'a str>,
) -> BTreeMap<String, MetadataResponsePartition> {
    let topic = |name| MetadataRequestTopic::default().with_name(Some(topic_name(name)));
    let request = MetadataRequest::default()
        .with_topics(Some(topics.map(topic).collect()))
        .with_allow_auto_topic_creation(false);
    let topics = call(cluster, broker, 9, &request).map(|it| it.topics).unwrap_or_default();
    topics
        .into_iter()
        .filter_map(|mut it| Some((it.name?.to_string(), it.partitions.pop()?)))
        .collect()
}

/// The trials that each broker leads.
pub fn by_leader<'a>(cluster: &Cluster, trials: &'a mut Trials) -> BTreeMap<i32, Trials<'a>> {
    let partitions = describe(cluster, OTHERS[0], trials.iter().map(|it| it.name.as_str()));
    let mut led: BTreeMap<i32, Trials> = BTreeMap::new();
    for trial in trials {
        match partitions.get(&trial.name).map(|it| it.leader_id.0).filter(|id| *id >= 0) {
            Some(leader) => led.entry(leader).or_default().push(trial),
            None => trial.waits("no leader"),
        }
    }
    led
}

/// The trials that `leader` leads with all replicas in sync. For the others it asks for that.
pub fn led_by<'a>(
    cluster: &Cluster,
    trials: &'a mut Trials,
    leader: impl Fn(&Trial) -> i32,
) -> Trials<'a> {
    let asked = trials.first().map_or(VICTIM, |it| leader(it));
    let partitions = describe(cluster, asked, trials.iter().map(|it| it.name.as_str()));
    let (mut led, mut reorder, mut elect) = (Vec::new(), Vec::new(), Vec::new());
    for trial in trials {
        let Some(partition) = partitions.get(&trial.name) else { continue };
        let (wanted, isr, name) = (leader(trial), &partition.isr_nodes, topic_name(&trial.name));
        if partition.replica_nodes.first() != Some(&BrokerId(wanted)) {
            let order = ReassignablePartition::default().with_replicas(Some(replicas(wanted)));
            reorder.push(
                ReassignableTopic::default().with_name(name.clone()).with_partitions(vec![order]),
            );
        }
        if isr.len() < BROKERS.len() {
            trial.waits(format!(
                "a replica is not in sync: leader {}, ISR {isr:?}",
                partition.leader_id.0
            ));
        } else if partition.leader_id.0 != wanted {
            trial.waits(format!("broker {wanted} does not stay the leader"));
            elect.push(TopicPartitions::default().with_topic(name).with_partitions(vec![0]));
        } else {
            led.push(&mut **trial);
        }
    }
    if !reorder.is_empty() {
        call(
            cluster,
            asked,
            0,
            &AlterPartitionReassignmentsRequest::default().with_topics(reorder),
        );
    }
    if !elect.is_empty() {
        call(cluster, asked, 1, &ElectLeadersRequest::default().with_topic_partitions(Some(elect)));
    }
    led
}

impl Run {
    pub fn create_topics(
        &mut self,
        leader: impl Fn(&Trial) -> i32,
        configs: impl Fn(&Trial) -> Vec<(&'static str, String)>,
    ) {
        let config = |(key, value): (&str, String)| {
            CreatableTopicConfig::default().with_name(text(key)).with_value(Some(text(value)))
        };
        let topic = |trial: &&mut Trial| {
            let assignment =
                CreatableReplicaAssignment::default().with_broker_ids(replicas(leader(trial)));
            CreatableTopic::default()
                .with_name(topic_name(&trial.name))
                .with_num_partitions(-1)
                .with_replication_factor(-1)
                .with_assignments(vec![assignment])
                .with_configs(configs(trial).into_iter().map(config).collect())
        };
        self.step("the topic is created", any, |cluster, trials| {
            let request =
                CreateTopicsRequest::default().with_topics(trials.iter().map(topic).collect());
            for topic in call(cluster, VICTIM, 4, &request).into_iter().flat_map(|it| it.topics) {
                let code =
                    if topic.error_code == TOPIC_ALREADY_EXISTS { 0 } else { topic.error_code };
                find(trials, &topic.name).awaits(no_error(code));
            }
        });
    }

    pub fn configure(&mut self, wanted: impl Fn(&Trial) -> bool, key: &str, value: i64) {
        let config = AlterableConfig::default().with_name(text(key)).with_value(Some(text(value)));
        let resource = |trial: &&mut Trial| {
            AlterConfigsResource::default()
                .with_resource_type(TOPIC_RESOURCE)
                .with_resource_name(text(&trial.name))
                .with_configs(vec![config.clone()])
        };
        self.step("the topic is configured", wanted, |cluster, trials| {
            let resources = trials.iter().map(resource).collect();
            let request = IncrementalAlterConfigsRequest::default().with_resources(resources);
            for topic in
                call(cluster, OTHERS[0], 1, &request).into_iter().flat_map(|it| it.responses)
            {
                find(trials, &topic.resource_name).awaits(no_error(topic.error_code));
            }
        });
    }

    pub fn make_leader(&mut self, leader: impl Fn(&Trial) -> i32) {
        self.step("the leader changes", any, |cluster, trials| {
            led_by(cluster, trials, &leader).into_iter().for_each(|trial| trial.ends(Ok(())));
        });
    }

    /// According to the victim, which knows that it has left the ISRs when it serves again.
    pub fn wait_for_isr(&mut self, size: usize) {
        self.step(&format!("the ISR has {size} replicas"), any, |cluster, trials| {
            let partitions = describe(cluster, VICTIM, trials.iter().map(|it| it.name.as_str()));
            for (name, MetadataResponsePartition { leader_id, isr_nodes, .. }) in partitions {
                let is_right = isr_nodes.len() == size && leader_id.0 >= 0;
                let why = || format!("it has not: leader {}, ISR {isr_nodes:?}", leader_id.0);
                find(trials, &name).awaits(is_right.then_some(()).ok_or_else(why));
            }
        });
    }
}
