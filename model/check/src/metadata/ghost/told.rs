//! What clients are told about the cluster, as plain tables.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::access::Acl;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION, broker_name};
use kraft_model::metadata::partition::Policy;
use kraft_model::metadata::{
    Broker, Configs, ControllerDefaults, Image, Partition, ResourceKind, ScramCredential,
    ScramMechanism,
};
use kraft_model::quota::{Entity, Rates};
use kraft_model::{BrokerEpoch, NodeId, Secret, TopicId, TopicPartition};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Told {
    /// Only an unfenced broker is in controlled shutdown here.
    pub brokers: BTreeMap<NodeId, Broker>,
    pub topics: BTreeMap<TopicId, Topic>,
    pub configs: BTreeMap<(ResourceKind, String), Configs>,
    pub acls: BTreeSet<Acl>,
    pub users: BTreeMap<(String, ScramMechanism), ScramCredential>,
    pub salt_secret: Secret,
    pub quotas: BTreeMap<Entity, Rates>,
    pub features: BTreeMap<String, i16>,
    pub next_producer_id: i64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Topic {
    pub name: String,
    /// Each ISR and ELR is sorted.
    pub partitions: Vec<Partition>,
}

impl Told {
    /// What a broker with this image tells its clients.
    pub(crate) fn of(image: &Image) -> Told {
        let broker = |it: &Broker| Broker {
            in_controlled_shutdown: it.in_controlled_shutdown && !it.fenced,
            ..it.clone()
        };
        let topic = |it: &kraft_model::metadata::Topic| Topic {
            name: it.name.to_string(),
            partitions: it.partitions.values().copied().map(sorted).collect(),
        };
        Told {
            brokers: image.brokers.iter().map(|(&id, it)| (id, broker(it))).collect_by_insert(),
            topics: image.topics.iter().map(|(&id, it)| (id, topic(it))).collect_by_insert(),
            configs: image
                .configs
                .iter()
                .map(|(of, it)| (of.clone(), (**it).clone()))
                .collect_by_insert(),
            acls: image.acls.iter().collect_by_insert(),
            users: image
                .users
                .iter()
                .map(|(of, it)| (of.clone(), (**it).clone()))
                .collect_by_insert(),
            salt_secret: image.salt_secret.clone(),
            quotas: image
                .quotas
                .iter()
                .map(|(of, it)| (of.clone(), it.clone()))
                .collect_by_insert(),
            features: image
                .features
                .iter()
                .map(|(name, &level)| (name.clone(), level))
                .collect_by_insert(),
            next_producer_id: image.next_producer_id,
        }
    }

    pub(crate) fn is_active(&self, broker: NodeId) -> bool {
        self.brokers.get(&broker).is_some_and(|it| !it.fenced && !it.in_controlled_shutdown)
    }

    pub(crate) fn is_unfenced(&self, broker: NodeId) -> bool {
        self.brokers.get(&broker).is_some_and(|it| !it.fenced)
    }

    pub(crate) fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.brokers.get(&broker).map(|it| it.epoch)
    }

    pub(crate) fn topic_id(&self, name: &str) -> Option<TopicId> {
        self.topics.iter().find(|(_, it)| it.name == name).map(|(&id, _)| id)
    }

    pub(crate) fn partition(&self, id: TopicPartition) -> Option<&Partition> {
        self.topics.get(&id.topic)?.partitions.get(usize::try_from(id.partition).ok()?)
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &Partition)> {
        self.topics.iter().flat_map(|(&topic, it)| {
            (0..).map(move |partition| TopicPartition { topic, partition }).zip(&it.partitions)
        })
    }

    pub(crate) fn partitions_where(
        &self,
        is_wanted: impl Fn(&Partition) -> bool,
    ) -> Vec<TopicPartition> {
        self.partitions().filter(|(_, it)| is_wanted(it)).map(|(id, _)| id).collect()
    }

    pub(super) fn set_partition(&mut self, id: TopicPartition, partition: Partition) {
        let topic = self.topics.get_mut(&id.topic).expect("the partition's topic exists");
        topic.partitions[id.partition as usize] = sorted(partition);
    }

    /// The cluster's default for a key of topics.
    pub(super) fn default_of(&self, key: &str) -> Option<&String> {
        self.configs.get(&(ResourceKind::Broker, String::new()))?.get(broker_name(key))
    }

    /// A topic's own value, otherwise that of the cluster.
    pub(crate) fn value_of(&self, topic: TopicId, key: &str) -> Option<&String> {
        let own = self.configs.get(&(ResourceKind::Topic, self.topics[&topic].name.clone()));
        own.and_then(|own| own.get(key)).or_else(|| self.default_of(key))
    }

    pub(crate) fn policy(&self, topic: TopicId, defaults: ControllerDefaults) -> Policy {
        let min_isr = self.value_of(topic, MIN_INSYNC_REPLICAS).and_then(|it| it.parse().ok());
        let unclean = self.value_of(topic, UNCLEAN_LEADER_ELECTION).map(|it| it == "true");
        Policy {
            min_isr: min_isr.unwrap_or(defaults.min_insync_replicas),
            unclean: unclean.unwrap_or(defaults.unclean_leader_election),
        }
    }
}

pub(super) fn sorted(mut partition: Partition) -> Partition {
    partition.isr.sort_unstable();
    partition.elr.sort_unstable();
    partition
}
