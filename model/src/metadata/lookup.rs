//! Looking up parts of an image.

use crate::{BrokerEpoch, Bug, NodeId, Rules, TopicId, TopicPartition};

use super::config::{self, MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use super::partition::{Brokers, Policy};
use super::record::Endpoint;
use super::{Broker, Image, Partition, Reluctance, ResourceKind, Topic, View, effective_min_isr};

impl Image {
    pub fn topic(&self, id: TopicId) -> Option<&Topic> {
        self.topics.get(&id).map(|topic| &**topic)
    }

    pub fn topic_named(&self, name: &str) -> Option<&Topic> {
        self.topic(*self.topic_ids.get(name)?)
    }

    pub fn partition(&self, id: TopicPartition) -> Option<&Partition> {
        self.topic(id.topic)?.partitions.get(&id.partition)
    }

    /// Every partition, by topic id and number.
    pub fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &Partition)> {
        self.topics.values().flat_map(|topic| topic.numbered())
    }

    pub fn broker(&self, id: NodeId) -> Option<&Broker> {
        self.brokers.get(&id).map(|broker| &**broker)
    }

    /// The endpoint of the broker's listener with this name.
    pub fn endpoint(&self, broker: NodeId, listener: &str) -> Option<&Endpoint> {
        self.broker(broker)?.endpoints.iter().find(|endpoint| endpoint.listener == listener)
    }

    /// The active brokers (B5) in the order of their ids.
    pub fn active_brokers(&self) -> impl Iterator<Item = &Broker> {
        self.brokers.values().map(|broker| &**broker).filter(|broker| broker.is_active())
    }

    /// The dynamic value of exactly this resource.
    pub fn config(&self, kind: ResourceKind, resource: &str, name: &str) -> Option<&str> {
        let configs = self.configs.get(&(kind, resource.to_owned()))?;
        configs.get(name).map(String::as_str)
    }

    /// The value that applies to a topic: its own, otherwise the cluster's dynamic default under
    /// the broker's name for the key, otherwise `default` from the node's configuration.
    pub fn topic_config<'a>(&'a self, topic: &str, name: &str, default: &'a str) -> &'a str {
        self.config(ResourceKind::Topic, topic, name)
            .or_else(|| self.config(ResourceKind::Broker, "", config::broker_name(name)))
            .unwrap_or(default)
    }

    /// The part of a topic's configuration that concerns leaders and ISRs. `default` is the node's
    /// configuration.
    pub fn policy(&self, topic: &str, default: Policy) -> Policy {
        let text = |name| {
            self.config(ResourceKind::Topic, topic, name)
                .or_else(|| self.config(ResourceKind::Broker, "", config::broker_name(name)))
        };
        let parsed = |name| text(name).and_then(|value| value.trim().parse::<i32>().ok());
        Policy {
            min_isr: parsed(MIN_INSYNC_REPLICAS).unwrap_or(default.min_isr),
            unclean: text(UNCLEAN_LEADER_ELECTION)
                .map_or(default.unclean, |value| value.trim().eq_ignore_ascii_case("true")),
        }
    }

    /// False while the `min.insync.replicas` of all brokers is the 1 with which a cluster begins if no file has the key.
    pub fn has_chosen_min_isr(&self) -> bool {
        let stored = |name| self.config(ResourceKind::Broker, "", name);
        stored(MIN_INSYNC_REPLICAS).is_some_and(|value| value.trim() != "1")
            || stored(config::MIN_ISR_OF_ONE_IS_CHOSEN).is_some()
    }

    /// Whether `broker` with the epoch `registration` can act on this image (L6). In an image from
    /// before its registration it may be the leader of an epoch from which it has lost records in a
    /// restart.
    pub fn is_current_for<R: Rules>(
        &self,
        rules: R,
        broker: NodeId,
        registration: BrokerEpoch,
    ) -> bool {
        self.epoch(broker) == Some(registration) || rules.injects(Bug::ViewWithoutRegistration)
    }

    /// The part of the image that a replica of this partition needs. `None` if there is no such
    /// partition. `default_min_isr` is the node's configuration, and `flush_before_ack` the topic's.
    pub fn replica_view(
        &self,
        rules: impl Rules,
        id: TopicPartition,
        default_min_isr: i32,
        flush_before_ack: bool,
    ) -> Option<View> {
        let topic = self.topic(id.topic)?;
        let partition = *topic.partitions.get(&id.partition)?;
        let default = Policy { min_isr: default_min_isr, unclean: false };
        let min_isr = self.policy(&topic.name, default).min_isr;
        // H5: a suspect returns to the ISR only if writes need it.
        let is_large_enough = partition.isr.len() >= effective_min_isr(min_isr, &partition);
        let suspects = self.suspects();
        let is_kept_out = |broker: NodeId| {
            suspects.contains_key(&broker)
                && !partition.isr.contains(&broker)
                && (is_large_enough || rules.injects(Bug::NeededSuspectStaysOut))
                && !rules.injects(Bug::SuspectRejoins)
        };
        let brokers = partition
            .replicas
            .iter()
            .filter_map(|&replica| self.broker(replica))
            .map(|broker| (broker.id, broker.epoch, broker.is_active() && !is_kept_out(broker.id)))
            .collect();
        Some(View { partition, min_isr, brokers, flush_before_ack })
    }
}

impl Topic {
    /// The partitions with their ids.
    pub fn numbered(&self) -> impl Iterator<Item = (TopicPartition, &Partition)> {
        let id = |number| TopicPartition { topic: self.id, partition: number };
        self.partitions.iter().map(move |(&number, partition)| (id(number), partition))
    }
}

impl Brokers for Image {
    fn is_active(&self, broker: NodeId) -> bool {
        self.broker(broker).is_some_and(Broker::is_active)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.broker(broker).map(|broker| broker.epoch)
    }

    fn reluctance(&self, broker: NodeId) -> Reluctance {
        self.reluctance_of(broker)
    }
}
