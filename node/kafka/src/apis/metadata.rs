//! Metadata: the brokers, the topics, and the leaders of partitions. Creates missing topics if the client wants it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use kraft_base::limits::AUTO_CREATION_ENDS;
use kraft_base::schemas_topic::schemas_topic;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{Broker, NewTopic, Partition, Topic};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_model::{ErrorCode, TopicId};
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use proto_kafka::messages::{BrokerId, MetadataRequest, MetadataResponse, TopicName};

use super::repeats::keep_first;
use super::wire::{
    NO_OPERATIONS, NONE, PARTITION_BYTES, broker_ids, check_topic_name, is_internal, leader_id,
    string, topic_id, topic_name, wire_id,
};
use super::{Api, Call, Granted, Operation, Versions};
use crate::api::Reply;
use crate::call::{AboveQuota, Cluster};

/// How long a missing topic's creation may hold the answer up; the client asks again anyway.
const AUTO_CREATE_TIME: Duration = Duration::from_secs(2);
/// Topics that one request may create.
const AUTO_CREATE_TOPICS: usize = 100;
/// The first version in which topics may be named by id (KIP-516).
const ID_VERSION: i16 = 12;

impl Api for MetadataRequest {
    const SERVED: Versions = 0..=13;

    fn drop_repeats(&mut self) {
        if let Some(topics) = &mut self.topics {
            keep_first(topics, |topic| (name(topic).cloned(), topic.topic_id));
        }
    }

    fn answer_bytes(&self, call: &Call) -> usize {
        let cluster = call.cluster();
        let named = self.topics.as_ref().filter(|topics| !topics.is_empty());
        let of_topic = |wanted: &MetadataRequestTopic| {
            find(&cluster, wanted).map_or(0, |topic| topic.partitions.len())
        };
        let partitions = named
            .map_or_else(|| cluster.partition_count(), |topics| topics.iter().map(of_topic).sum());
        partitions * PARTITION_BYTES
    }

    async fn answer(self, call: &Call) -> Reply<MetadataResponse> {
        let all = match &self.topics {
            None => true,
            // Version 0 has no null, so that an empty list means all.
            Some(topics) => topics.is_empty() && call.version == 0,
        };
        let wanted = self.topics.unwrap_or_default();
        if call.context.is_bootstrapping.take() && wanted.is_empty() && !all {
            call.await_first_group_coordinator().await;
        }
        // As in Kafka with KRaft, a topic that this request creates is unknown to its response.
        let cluster = call.cluster();
        let refused = if self.allow_auto_topic_creation && call.config().auto_create_topics {
            create_missing(call, &cluster, &wanted).await
        } else {
            BTreeMap::new()
        };
        let cluster = if call.config().lists_created_topics { call.cluster() } else { cluster };
        let view = View(&cluster);
        let brokers = view.brokers(|broker| cluster.is_listed(broker));
        if brokers.is_empty() {
            // After an empty list librdkafka has no address left, and never connects again.
            return Reply::Close("no registered broker advertises the listener of this connection");
        }
        let mut topics: Vec<MetadataResponseTopic> = if all {
            cluster.topics().map(|topic| view.topic(topic)).collect()
        } else {
            wanted.iter().map(|topic| view.wanted(topic, call.version, &refused)).collect()
        };
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        let missing = topics.iter().filter(|topic| topic.error_code == unknown);
        for name in missing.flat_map(|topic| &topic.name).take(AUTO_CREATE_TOPICS) {
            if !is_internal(name) && check_topic_name(name).is_ok() {
                call.observe_unknown_topic(name);
            }
        }
        if self.include_topic_authorized_operations {
            let denied = ErrorCode::TopicAuthorizationFailed.code();
            for topic in topics.iter_mut().filter(|topic| topic.error_code != denied) {
                let Some(name) = &topic.name else { continue };
                topic.topic_authorized_operations = call.topic_operations(name);
            }
        }
        let operations = match self.include_cluster_authorized_operations {
            true => call.cluster_operations(),
            false => NO_OPERATIONS,
        };
        // Without a controller, admin clients ask another broker.
        let can_forward = view.brokers(|broker| !broker.fenced && !cluster.is_outdated());
        let response = MetadataResponse::default()
            .with_cluster_id(Some(string(&call.cluster_name())))
            .with_controller_id(any_broker(&can_forward))
            .with_brokers(brokers)
            .with_topics(topics)
            .with_cluster_authorized_operations(operations);
        Reply::Response(response)
    }
}

/// The name, unless the topic is wanted by its id. Java clients leave the name empty then, and do not send null.
fn name(wanted: &MetadataRequestTopic) -> Option<&TopicName> {
    wanted.name.as_ref().filter(|_| wanted.topic_id.is_nil())
}

/// The topic of this name or, without a name, of this id.
fn find<'a>(
    cluster: &'a Cluster<'_>,
    wanted: &MetadataRequestTopic,
) -> Result<Granted<&'a Topic>, ErrorCode> {
    match name(wanted) {
        Some(name) => cluster.topic(Operation::Describe, name),
        None => cluster.topic_by_id(Operation::Describe, topic_id(wanted.topic_id)),
    }
}

/// Controllers do not serve clients; every broker forwards requests to them. So this names one broker after
/// another, which spreads the requests.
fn any_broker(brokers: &[MetadataResponseBroker]) -> BrokerId {
    static TURN: AtomicUsize = AtomicUsize::new(0);
    match brokers.len() {
        0 => BrokerId(-1),
        count => brokers[TURN.fetch_add(1, Ordering::Relaxed) % count].node_id,
    }
}

/// Creates the topics that do not exist; returns the error of each that the client may not create.
async fn create_missing(
    call: &Call,
    cluster: &Cluster<'_>,
    wanted: &[MetadataRequestTopic],
) -> BTreeMap<String, ErrorCode> {
    if cluster.topic_count() >= AUTO_CREATION_ENDS {
        return BTreeMap::new();
    }
    let is_missing = |name: &str| {
        let found = cluster.topic(Operation::Describe, name);
        found.is_err_and(|error| error == ErrorCode::UnknownTopicOrPartition)
    };
    let missing: BTreeSet<&str> = wanted
        .iter()
        .filter_map(|topic| name(topic).map(|name| name.as_str()))
        // The topics of coordinators have another form than those of clients.
        .filter(|name| is_missing(name) && !is_internal(name) && check_topic_name(name).is_ok())
        .take(AUTO_CREATE_TOPICS)
        .collect_by_insert();
    let mut errors = BTreeMap::new();
    let mut topics = Vec::new();
    for name in missing {
        match call.authorize_new_topic(name) {
            Ok(granted) => topics.push(granted.with(new_topic(call, name))),
            Err(denied) => drop(errors.insert(name.to_owned(), denied)),
        }
    }
    let results = call.create_topics(topics, false, AboveQuota::Refused, AUTO_CREATE_TIME).await;
    for (name, result) in results.unwrap_or_default() {
        // Another request may have created it, and this broker not know it yet.
        let exists =
            result.as_ref().err().is_none_or(|it| it.code == ErrorCode::TopicAlreadyExists);
        if exists && call.config().lists_created_topics {
            errors.insert(name.clone(), ErrorCode::LeaderNotAvailable);
        }
        if result.is_ok() {
            call.observe_auto_creation(&name);
        }
        if let Err(refusal) = result
            && refusal.code != ErrorCode::TopicAlreadyExists
            && refusal.code != ErrorCode::ThrottlingQuotaExceeded
        {
            tracing::warn!(
                topic = name,
                "cannot create a topic automatically: {}",
                refusal.message
            );
        }
    }
    errors
}

/// As in Kafka, the broker's file comes before the controller's.
fn new_topic(call: &Call, name: &str) -> NewTopic {
    if name == SCHEMAS_TOPIC {
        return schemas_topic(call.config().offsets_topic.replication_factor);
    }
    NewTopic {
        name: name.to_owned(),
        partitions: call.config().given_number("num.partitions"),
        replication_factor: call.config().given_number("default.replication.factor"),
        assignments: Vec::new(),
        configs: Vec::new(),
    }
}

/// The cluster in the form of the response.
struct View<'a>(&'a Cluster<'a>);

impl View<'_> {
    fn brokers(&self, which: impl Fn(&Broker) -> bool) -> Vec<MetadataResponseBroker> {
        let brokers = self.0.brokers().filter(|broker| which(broker));
        brokers.filter_map(|broker| self.broker(broker)).collect()
    }

    fn broker(&self, broker: &Broker) -> Option<MetadataResponseBroker> {
        let (host, port) = self.0.endpoint(broker)?;
        Some(
            MetadataResponseBroker::default()
                .with_node_id(BrokerId(broker.id.0))
                .with_host(string(host))
                .with_port(port)
                .with_rack(broker.rack.as_deref().map(string)),
        )
    }

    /// A topic that the request names, or why there is none; `refused` has the errors of its creation.
    fn wanted(
        &self,
        wanted: &MetadataRequestTopic,
        version: i16,
        refused: &BTreeMap<String, ErrorCode>,
    ) -> MetadataResponseTopic {
        let id = topic_id(wanted.topic_id);
        if name(wanted).is_none() && version < ID_VERSION {
            // Versions 10 and 11 carry ids, but answer by name only.
            return failed(ErrorCode::InvalidRequest, Some(""), id);
        }
        let error = match find(self.0, wanted) {
            Ok(topic) => return self.topic(&topic),
            Err(error) => error,
        };
        let Some(name) = name(wanted) else { return failed(error, None, id) };
        let error = match refused.get(name.as_str()) {
            Some(refused) => *refused,
            None if error == ErrorCode::UnknownTopicOrPartition
                && check_topic_name(name).is_err() =>
            {
                ErrorCode::InvalidTopic
            }
            None => error,
        };
        failed(error, Some(name), TopicId::ZERO)
    }

    fn topic(&self, topic: &Topic) -> MetadataResponseTopic {
        let partitions = topic.partitions.iter();
        let partitions = partitions.map(|(&index, partition)| self.partition(index, partition));
        MetadataResponseTopic::default()
            .with_name(Some(topic_name(&topic.name)))
            .with_topic_id(wire_id(topic.id))
            .with_is_internal(is_internal(&topic.name))
            .with_partitions(partitions.collect())
            .with_topic_authorized_operations(NO_OPERATIONS)
    }

    fn partition(&self, index: i32, partition: &Partition) -> MetadataResponsePartition {
        let leader = partition.leader.filter(|&leader| self.0.is_reachable(leader));
        let error = match leader {
            Some(_) => NONE,
            None => ErrorCode::LeaderNotAvailable.code(),
        };
        MetadataResponsePartition::default()
            .with_error_code(error)
            .with_partition_index(index)
            .with_leader_id(leader_id(leader))
            .with_leader_epoch(partition.leader_epoch.0)
            .with_replica_nodes(broker_ids(&partition.replicas))
            .with_isr_nodes(broker_ids(&partition.isr))
            .with_offline_replicas(
                partition
                    .replicas
                    .iter()
                    .filter(|&&replica| !self.0.is_reachable(replica))
                    .map(|replica| BrokerId(replica.0))
                    .collect(),
            )
    }
}

fn failed(error: ErrorCode, name: Option<&str>, id: TopicId) -> MetadataResponseTopic {
    MetadataResponseTopic::default()
        .with_error_code(error.code())
        .with_name(name.map(topic_name))
        .with_topic_id(wire_id(id))
        .with_is_internal(name.is_some_and(is_internal))
        .with_topic_authorized_operations(NO_OPERATIONS)
}
