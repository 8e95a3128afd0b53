//! The part of the cluster's metadata that a client may see.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_config::TopicRules;
use kraft_config::effective::Effective;
use kraft_model::access::{Acl, AclFilter};
use kraft_model::metadata::{
    Broker, Feature, Image, ScramCredential, ScramMechanism, Topic, TopicRef,
};
use kraft_model::quota::Quotas;
use kraft_model::{ErrorCode, NodeId, Offset, TopicId, TopicPartition};

use super::Call;
use crate::access::{Granted, Operation, Resource, WholeCluster, authorize_cluster_or_topic};
use crate::fetch_session::TOPIC_IDS_VERSION;

/// The metadata that this broker had replayed when [`Call::cluster`] was called.
pub struct Cluster<'a> {
    call: &'a Call,
    image: Arc<Image>,
}

impl Call {
    pub fn cluster(&self) -> Cluster<'_> {
        Cluster { call: self, image: self.context.backend.image() }
    }
}

impl Cluster<'_> {
    /// Call this once for a topic, and not for each of its partitions: a name in a request can have 32 KB.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED or UNKNOWN_TOPIC_OR_PARTITION
    pub fn topic(&self, operation: Operation, name: &str) -> Result<Granted<&Topic>, ErrorCode> {
        let granted = self.call.authorize_topic(operation, name)?;
        let topic = self.by_name(name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        Ok(granted.with(topic))
    }

    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED or UNKNOWN_TOPIC_ID
    pub(crate) fn topic_by_id(
        &self,
        operation: Operation,
        id: TopicId,
    ) -> Result<Granted<&Topic>, ErrorCode> {
        let topic = self.image.topics.get(&id).ok_or(ErrorCode::UnknownTopicId)?;
        Ok(self.call.authorize_topic(operation, &topic.name)?.with(topic))
    }

    /// A42: deleting a topic needs DELETE on the cluster, or on the topic. Who may not describe a topic
    /// cannot name it. Returns its id, if this broker has it.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED or UNKNOWN_TOPIC_ID
    pub(crate) fn topic_to_delete(
        &self,
        topic: &TopicRef,
    ) -> Result<Granted<Option<TopicId>>, ErrorCode> {
        let name = match topic {
            TopicRef::Name(name) => name.as_str(),
            TopicRef::Id(id) => &self.image.topic(*id).ok_or(ErrorCode::UnknownTopicId)?.name,
        };
        let granted = authorize_cluster_or_topic(self.call.asking(), Operation::Delete, name)?;
        let is_visible = self.call.may(Operation::Describe, Resource::Topic(name))
            || self.call.may(Operation::Delete, Resource::Cluster);
        if !is_visible && matches!(topic, TopicRef::Name(_)) {
            self.call.authorize_topic(Operation::Describe, name)?;
        }
        Ok(granted.with(self.by_name(name).map(|topic| topic.id)))
    }

    /// The topic of a Fetch or Produce request, which has its name or its id, depending on the
    /// version.
    ///
    /// # Errors
    /// Those of [`Cluster::topic`] and [`Cluster::topic_by_id`]
    pub(crate) fn requested_topic(
        &self,
        operation: Operation,
        name: &str,
        id: TopicId,
    ) -> Result<Granted<&Topic>, ErrorCode> {
        match self.version() < TOPIC_IDS_VERSION {
            true => self.topic(operation, name),
            false => self.topic_by_id(operation, id),
        }
    }

    pub fn acls(&self, _: Granted<WholeCluster>, filter: &AclFilter) -> Vec<Acl> {
        self.image.acls.selected_by(filter)
    }

    /// The memory that all ACLs take.
    pub(crate) fn acl_bytes(&self) -> usize {
        self.image.acls.bytes()
    }

    pub fn quotas(&self, _: Granted<WholeCluster>) -> &Quotas {
        &self.image.quotas
    }

    /// The number of entities with quotas.
    pub(crate) fn quota_count(&self) -> usize {
        self.image.quotas.len()
    }

    /// The version of the client's request.
    pub fn version(&self) -> i16 {
        self.call.version
    }

    /// F3: the replica in the client's rack, if this broker leads the partition from another rack.
    /// A replica in the ISR has all records that a consumer can read.
    pub(crate) fn nearer_replica(&self, id: TopicPartition, rack: &str) -> Option<NodeId> {
        let config = self.call.config();
        if !config.rack_aware_reads || rack.is_empty() {
            return None;
        }
        let partition = self.image.partition(id)?;
        let is_there =
            |id: NodeId| self.broker(id).is_some_and(|it| it.rack.as_deref() == Some(rack));
        if partition.leader != Some(config.node_id) || is_there(config.node_id) {
            return None;
        }
        let mut nearer = partition.isr.iter().copied().filter(|&it| is_there(it));
        nearer.find(|&replica| self.is_reachable(replica))
    }

    /// The topics that the client may describe, by name.
    pub fn topics(&self) -> impl Iterator<Item = &Topic> {
        let named = self.image.topic_ids.iter();
        let allowed =
            named.filter(|(name, _)| self.call.may(Operation::Describe, Resource::Topic(name)));
        allowed.filter_map(|(_, id)| self.image.topics.get(id).map(AsRef::as_ref))
    }

    /// All topics, for requests that concern the whole cluster.
    pub(crate) fn every_topic(&self, _: Granted<WholeCluster>) -> impl Iterator<Item = &Topic> {
        self.image.topics.values().map(AsRef::as_ref)
    }

    /// Any topic, for requests that concern the whole cluster.
    pub(crate) fn any_topic(&self, _: Granted<WholeCluster>, name: &str) -> Option<&Topic> {
        self.by_name(name)
    }

    /// The name of any topic, for requests that concern the whole cluster.
    pub(crate) fn name_of(&self, _: Granted<WholeCluster>, id: TopicId) -> Option<&str> {
        self.image.topics.get(&id).map(|topic| &*topic.name)
    }

    /// The names of all users, repeated for each mechanism.
    pub fn users(&self, _: Granted<WholeCluster>) -> impl Iterator<Item = &str> {
        self.image.users.keys().map(|(user, _)| user.as_str())
    }

    pub(crate) fn user_count(&self) -> usize {
        self.image.users.len()
    }

    /// A user's passwords, at most one for each mechanism.
    pub(crate) fn credentials(
        &self,
        _: Granted<WholeCluster>,
        user: &str,
    ) -> impl Iterator<Item = (ScramMechanism, &ScramCredential)> {
        let found = ScramMechanism::ALL.map(|mechanism| {
            let credential = self.image.users.get(&(user.to_owned(), mechanism))?;
            Some((mechanism, &**credential))
        });
        found.into_iter().flatten()
    }

    fn by_name(&self, name: &str) -> Option<&Topic> {
        let id = self.image.topic_ids.get(name)?;
        self.image.topics.get(id).map(AsRef::as_ref)
    }

    pub(crate) fn topic_count(&self) -> usize {
        self.image.topics.len()
    }

    /// The memory for the names of all topics and configured resources, with `each` bytes more for each.
    pub(crate) fn resource_bytes(&self, each: usize) -> usize {
        let configured = self.image.configs.keys().map(|(_, name)| name.len());
        self.image
            .topic_ids
            .keys()
            .map(|name| name.len())
            .chain(configured)
            .map(|name| name + each)
            .sum()
    }

    pub(crate) fn partition_count(&self) -> usize {
        self.image.topics.values().map(|topic| topic.partitions.len()).sum()
    }

    /// All brokers. Clients need no permission for this.
    pub fn brokers(&self) -> impl Iterator<Item = &Broker> {
        self.image.brokers.values().map(AsRef::as_ref)
    }

    pub fn broker(&self, id: NodeId) -> Option<&Broker> {
        self.image.brokers.get(&id).map(AsRef::as_ref)
    }

    /// H6: whether this metadata is known to be out of date.
    pub(crate) fn is_outdated(&self) -> bool {
        self.call.context.backend.is_replaced()
    }

    /// Whether Metadata responses contain the broker: it is unfenced, was until recently, or is the one that
    /// responds. Clients replace the addresses that they know by this list, so it must lead them back here.
    pub(crate) fn is_listed(&self, broker: &Broker) -> bool {
        broker.id == self.call.config().node_id || self.call.context.backend.is_listed(broker)
    }

    /// The broker's host and port on the client's listener.
    pub fn endpoint<'b>(&self, broker: &'b Broker) -> Option<(&'b str, i32)> {
        let listener = &*self.call.context.origin.listener;
        let endpoint = broker.endpoints.iter().find(|endpoint| endpoint.listener == listener)?;
        Some((&endpoint.host, i32::from(endpoint.port)))
    }

    /// Those of the brokers that have the client's listener, with host and port.
    pub fn endpoints(
        &self,
        brokers: &BTreeSet<NodeId>,
    ) -> impl Iterator<Item = (&Broker, &str, i32)> {
        brokers.iter().filter_map(|&id| {
            let broker = self.broker(id)?;
            let (host, port) = self.endpoint(broker)?;
            Some((broker, host, port))
        })
    }

    /// Whether the client can reach the broker: it is unfenced, and has the client's listener.
    pub(crate) fn is_reachable(&self, id: NodeId) -> bool {
        self.broker(id).is_some_and(|broker| !broker.fenced && self.endpoint(broker).is_some())
    }

    /// The finalized features with their levels.
    pub fn features(&self) -> impl Iterator<Item = (&str, i16)> {
        self.image.features.iter().map(|(name, &level)| (name.as_str(), level))
    }

    /// The level of a feature that is in force.
    pub(crate) fn level_of(&self, feature: &Feature) -> i16 {
        feature.finalized(&self.image, self.call.config().voters.is_empty())
    }

    /// The offset after the last metadata record.
    pub fn end(&self) -> Offset {
        self.image.end
    }

    /// The configuration of a resource for which the client is authorized.
    pub fn configs<T>(&self, _: &Granted<T>) -> Effective<'_> {
        Effective { image: &self.image, config: self.call.config() }
    }

    /// The rules of the topic's configuration for batches.
    pub(crate) fn rules(&self, topic: &Granted<&Topic>) -> TopicRules {
        self.call.context.rules.of(topic, &self.image, self.call.config())
    }
}

impl Granted<&Topic> {
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION
    pub fn partition(self, index: i32) -> Result<Granted<TopicPartition>, ErrorCode> {
        match self.partitions.contains_key(&index) {
            true => Ok(self.with(TopicPartition { topic: self.id, partition: index })),
            false => Err(ErrorCode::UnknownTopicOrPartition),
        }
    }
}
