//! The controller's configuration, and the first records of a cluster.

use serde::{Deserialize, Serialize};

use crate::metadata::config::MIN_INSYNC_REPLICAS;
use crate::metadata::{
    ConfigRecord, METADATA_VERSION, METADATA_VERSION_FEATURE, Record, ResourceKind,
};

/// Two of three: an acknowledged record outlives any one broker, and writes go on without it.
pub(super) const SAFE_REPLICAS: usize = 3;
pub(super) const SAFE_MIN_ISR: i32 = 2;

/// The part of the node's configuration that the controller uses.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ControllerDefaults {
    /// `num.partitions`
    pub num_partitions: i32,
    /// `default.replication.factor`. Without it a topic gets `SAFE_REPLICAS`, or one replica on each broker if there are fewer.
    pub default_replication_factor: Option<i16>,
    /// Whether a new topic with `SAFE_REPLICAS` gets `SAFE_MIN_ISR`, unless somebody has chosen a minimum for it or for the cluster.
    pub raises_min_isr: bool,
    /// `min.insync.replicas`. A new cluster has it in its metadata as the default, so that
    /// controllers and brokers use the same value (KAFKA-16540).
    pub min_insync_replicas: i32,
    /// `unclean.leader.election.enable`
    pub unclean_leader_election: bool,
    /// `auto.leader.rebalance.enable`
    pub auto_leader_rebalance: bool,
    /// `delete.topic.enable`
    pub delete_topics: bool,
    /// `legacy.clients.enable`
    pub legacy_clients: bool,
}

impl Default for ControllerDefaults {
    /// Kafka's.
    fn default() -> ControllerDefaults {
        ControllerDefaults {
            num_partitions: 1,
            default_replication_factor: Some(1),
            raises_min_isr: false,
            min_insync_replicas: 1,
            unclean_leader_election: false,
            auto_leader_rebalance: true,
            delete_topics: true,
            legacy_clients: false,
        }
    }
}

/// K3: the first records of a fresh cluster.
pub(super) fn bootstrap(defaults: &ControllerDefaults) -> Vec<Record> {
    let min_insync_replicas = ConfigRecord {
        kind: ResourceKind::Broker,
        resource: String::new(),
        name: MIN_INSYNC_REPLICAS.to_owned(),
        value: Some(defaults.min_insync_replicas.max(1).to_string()),
    };
    vec![
        Record::FeatureLevel { name: METADATA_VERSION_FEATURE.to_owned(), level: METADATA_VERSION },
        Record::Config(min_insync_replicas),
    ]
}
