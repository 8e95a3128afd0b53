//! Replaying records into an image (K4). An image depends only on the replayed records and their
//! order.

use std::sync::Arc;

use crate::coordinator::Fold;
use crate::inline::Nodes;
use crate::{BrokerEpoch, NodeId, Offset, TopicId, TopicPartition};

use super::image::metric_name;
use super::record::{
    BrokerRegistrationChange, ConfigRecord, PartitionChange, PartitionRecord, Record,
    RegisterBroker,
};
use super::{Broker, Image, Partition, ResourceKind, Topic};

/// A record that is invalid after those before it: the log is damaged, or was written by an unknown
/// version. The image does not change.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReplayError {
    #[error("offset {offset} was expected at {expected} or later")]
    OffsetWentBack { offset: Offset, expected: Offset },
    #[error("broker {0} is not registered")]
    UnknownBroker(NodeId),
    #[error("broker {broker} is registered under epoch {registered}, the record names {named}")]
    OtherBrokerEpoch { broker: NodeId, registered: BrokerEpoch, named: BrokerEpoch },
    #[error("topic {0} does not exist")]
    UnknownTopic(TopicId),
    #[error("topic '{0}' already exists")]
    TopicExists(String),
    #[error("partition {} of topic {} does not exist", .0.partition, .0.topic)]
    UnknownPartition(TopicPartition),
    #[error("partition {} of topic {} is not the topic's next one", .0.partition, .0.topic)]
    NotTheNextPartition(TopicPartition),
    #[error(
        "partition {} of topic {} has reached its last epoch: create the topic again", .0.partition, .0.topic
    )]
    NoEpochLeft(TopicPartition),
    #[error("producer ids would go back from {from} to {to}")]
    ProducerIdsWentBack { from: i64, to: i64 },
}

/// The part of the image that a record changes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Touched<'a> {
    Nothing,
    /// One partition.
    Partition(TopicPartition),
    /// A whole topic: it was created or deleted, or all of its partitions have changed.
    Topic(TopicId),
    /// A topic's configuration. This is a name, because the topic may have been deleted since.
    TopicConfig(&'a str),
    /// A broker's registration. It concerns the endpoints, and every partition with a replica on
    /// the broker.
    Broker(NodeId),
    /// A broker's dynamic configuration.
    BrokerConfig(&'a str),
    /// Anything that depends on a default of the cluster.
    Everything,
}

/// The part of the image that `record` changes.
pub fn touched(record: &Record) -> Touched<'_> {
    match record {
        Record::RegisterBroker(RegisterBroker { broker, .. })
        | Record::UnregisterBroker { broker, .. }
        | Record::BrokerRegistrationChange(BrokerRegistrationChange { broker, .. }) => {
            Touched::Broker(*broker)
        }
        Record::Topic { id, .. } | Record::RemoveTopic { id } => Touched::Topic(*id),
        Record::Partition(PartitionRecord { id, .. })
        | Record::PartitionChange(PartitionChange { id, .. }) => Touched::Partition(*id),
        Record::Config(ConfigRecord { kind: ResourceKind::Topic, resource, .. }) => {
            Touched::TopicConfig(resource)
        }
        Record::Config(ConfigRecord {
            kind: ResourceKind::Group | ResourceKind::ClientMetrics,
            ..
        }) => Touched::Nothing,
        Record::Config(ConfigRecord { resource, .. }) if resource.is_empty() => Touched::Everything,
        Record::Config(ConfigRecord { resource, .. }) => Touched::BrokerConfig(resource),
        Record::ClearElr { topic: Some(id) } => Touched::Topic(*id),
        Record::ClearElr { topic: None } => Touched::Everything,
        Record::RegisterController(_)
        | Record::FeatureLevel { .. }
        | Record::ProducerIds { .. }
        | Record::UserScramCredential { .. }
        | Record::RemoveUserScramCredential { .. }
        | Record::SaltSecret { .. }
        | Record::AccessControlEntry(_)
        | Record::RemoveAccessControlEntry(_)
        | Record::ClientQuota { .. }
        | Record::NoOp => Touched::Nothing,
    }
}

impl Image {
    /// Replays the record at `offset`. [`Image::end`] is then the next offset.
    pub fn replay(&mut self, offset: Offset, record: &Record) -> Result<(), ReplayError> {
        if offset < self.end {
            return Err(ReplayError::OffsetWentBack { offset, expected: self.end });
        }
        match record {
            Record::RegisterBroker(registration) => self.register(offset, registration),
            Record::UnregisterBroker { broker, epoch } => {
                self.broker_at(*broker, *epoch)?;
                self.brokers.remove(broker);
            }
            Record::BrokerRegistrationChange(change) => self.change_broker(change)?,
            Record::RegisterController(controller) => {
                self.controllers.insert(controller.controller, Arc::new(controller.clone()));
            }
            Record::Topic { id, name } => self.create_topic(*id, name)?,
            Record::RemoveTopic { id } => self.remove_topic(*id)?,
            Record::Partition(record) => self.create_partition(record)?,
            Record::PartitionChange(change) => self.change_partition(change)?,
            Record::Config(config) => self.configure(config),
            Record::FeatureLevel { name, level } => {
                self.features.insert(name.clone(), *level);
            }
            Record::ProducerIds { next, .. } => self.move_producer_ids(*next)?,
            Record::ClearElr { topic } => self.clear_elr(*topic)?,
            Record::UserScramCredential { user, mechanism, credential } => {
                self.users.insert((user.clone(), *mechanism), Arc::new(credential.clone()));
            }
            Record::RemoveUserScramCredential { user, mechanism } => {
                self.users.remove(&(user.clone(), *mechanism));
            }
            Record::SaltSecret { secret } => self.salt_secret = secret.clone(),
            Record::AccessControlEntry(acl) => self.acls.insert(acl.clone()),
            Record::RemoveAccessControlEntry(acl) => self.acls.remove(acl),
            Record::ClientQuota { entity, kind, rate } => self.quotas.set(entity, *kind, *rate),
            Record::NoOp => {}
        }
        self.end = offset.plus(1);
        Ok(())
    }

    /// The epoch of a registration is the offset of its record, unless the record contains an older
    /// one.
    fn register(&mut self, offset: Offset, record: &RegisterBroker) {
        let broker = Broker {
            id: record.broker,
            epoch: record.epoch.unwrap_or(BrokerEpoch(offset.0)),
            incarnation: record.incarnation,
            endpoints: record.endpoints.clone(),
            features: record.features.clone(),
            rack: record.rack.clone(),
            directories: record.directories.clone(),
            fenced: record.fenced,
            in_controlled_shutdown: record.in_controlled_shutdown,
        };
        self.brokers.insert(record.broker, Arc::new(broker));
    }

    fn broker_at(
        &mut self,
        id: NodeId,
        named: BrokerEpoch,
    ) -> Result<&mut Arc<Broker>, ReplayError> {
        let broker = self.brokers.get_mut(&id).ok_or(ReplayError::UnknownBroker(id))?;
        if broker.epoch != named {
            let registered = broker.epoch;
            return Err(ReplayError::OtherBrokerEpoch { broker: id, registered, named });
        }
        Ok(broker)
    }

    fn change_broker(&mut self, change: &BrokerRegistrationChange) -> Result<(), ReplayError> {
        let broker = Arc::make_mut(self.broker_at(change.broker, change.epoch)?);
        broker.fenced = change.fenced.unwrap_or(broker.fenced);
        broker.in_controlled_shutdown =
            change.in_controlled_shutdown.unwrap_or(broker.in_controlled_shutdown);
        Ok(())
    }

    fn create_topic(&mut self, id: TopicId, name: &str) -> Result<(), ReplayError> {
        if self.topics.contains_key(&id) || self.topic_ids.contains_key(name) {
            return Err(ReplayError::TopicExists(name.to_owned()));
        }
        let name: Arc<str> = Arc::from(name);
        self.topic_ids.insert(name.clone(), id);
        self.metric_names.extend(metric_name(&name).map(|written| (written, id)));
        self.topics.insert(id, Arc::new(Topic { id, name, partitions: Default::default() }));
        Ok(())
    }

    fn remove_topic(&mut self, id: TopicId) -> Result<(), ReplayError> {
        let topic = self.topics.remove(&id).ok_or(ReplayError::UnknownTopic(id))?;
        self.topic_ids.remove(&topic.name);
        if let Some(written) = metric_name(&topic.name) {
            self.metric_names.remove(&written);
        }
        self.configs.remove(&(ResourceKind::Topic, topic.name.to_string()));
        Ok(())
    }

    fn create_partition(&mut self, record: &PartitionRecord) -> Result<(), ReplayError> {
        let id = record.id;
        let topic = self.topics.get_mut(&id.topic).ok_or(ReplayError::UnknownTopic(id.topic))?;
        if usize::try_from(id.partition) != Ok(topic.partitions.len()) {
            return Err(ReplayError::NotTheNextPartition(id));
        }
        Arc::make_mut(topic).partitions.insert(id.partition, record.partition);
        Ok(())
    }

    fn change_partition(&mut self, change: &PartitionChange) -> Result<(), ReplayError> {
        let id = change.id;
        let topic = self.topics.get_mut(&id.topic).map(Arc::make_mut);
        let partition = topic.and_then(|it| it.partitions.get_mut(&id.partition));
        let partition = partition.ok_or(ReplayError::UnknownPartition(id))?;
        partition.apply(change).ok_or(ReplayError::NoEpochLeft(id))
    }

    /// A resource without configuration has no entry, so that equal images are equal values.
    fn configure(&mut self, record: &ConfigRecord) {
        let key = (record.kind, record.resource.clone());
        let mut configs = self.configs.remove(&key).unwrap_or_default();
        match &record.value {
            Some(value) => {
                Arc::make_mut(&mut configs).insert(record.name.clone(), value.clone());
            }
            None => {
                Arc::make_mut(&mut configs).remove(&record.name);
            }
        }
        if !configs.is_empty() {
            self.configs.insert(key, configs);
        }
    }

    /// K6: blocks are disjoint, because their start only grows.
    fn move_producer_ids(&mut self, next: i64) -> Result<(), ReplayError> {
        if next <= self.next_producer_id {
            let from = self.next_producer_id;
            return Err(ReplayError::ProducerIdsWentBack { from, to: next });
        }
        self.next_producer_id = next;
        Ok(())
    }

    /// P6: with a lower min.insync.replicas a leader can commit records without the ELR members, so
    /// their ELR is cleared. If the ISR is empty, nothing is committed, and the ELR stays: it may
    /// be the only way to make the partition available again.
    fn clear_elr(&mut self, topic: Option<TopicId>) -> Result<(), ReplayError> {
        match topic {
            None => self.topics.update(|_, topic| without_elr(topic).map(Arc::new)),
            Some(id) => {
                let topic = self.topics.get(&id).ok_or(ReplayError::UnknownTopic(id))?;
                if let Some(topic) = without_elr(topic) {
                    self.topics.insert(id, Arc::new(topic));
                }
            }
        }
        Ok(())
    }
}

impl Fold for Image {
    type Record = Record;
    type Error = ReplayError;

    fn end(&self) -> Offset {
        self.end
    }

    fn skip_to(&mut self, end: Offset) {
        self.end = end;
    }

    fn replay(&mut self, offset: Offset, record: &Record) -> Result<(), ReplayError> {
        Image::replay(self, offset, record)
    }

    fn weight(&self) -> usize {
        let partitions = self.topics.values().take(64).map(|topic| topic.partitions.len());
        self.topics.len() + self.brokers.len() + partitions.sum::<usize>()
    }
}

/// The topic with its ELRs cleared, where necessary. `None` if nothing changes.
fn without_elr(topic: &Topic) -> Option<Topic> {
    let is_due = |partition: &Partition| !partition.isr.is_empty() && !partition.elr.is_empty();
    if !topic.partitions.values().any(is_due) {
        return None;
    }
    let mut topic = topic.clone();
    let cleared = |it: &Partition| Partition { elr: Nodes::new(), ..*it };
    topic.partitions.update(|_, partition| is_due(partition).then(|| cleared(partition)));
    Some(topic)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The configuration of the empty broker name is the default for all topics.
    #[test]
    fn a_default_of_the_cluster_concerns_everything_and_a_brokers_own_value_only_that_broker() {
        let of = |kind, resource: &str| {
            let (resource, name) = (resource.to_owned(), "min.insync.replicas".to_owned());
            Record::Config(ConfigRecord { kind, resource, name, value: Some("2".to_owned()) })
        };
        assert_eq!(touched(&of(ResourceKind::Broker, "")), Touched::Everything);
        assert_eq!(touched(&of(ResourceKind::Broker, "1")), Touched::BrokerConfig("1"));
        assert_eq!(touched(&of(ResourceKind::Topic, "orders")), Touched::TopicConfig("orders"));
    }
}
