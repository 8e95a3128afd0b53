//! The brokers that should not lead: those that operators have set aside (P14), and the suspected ones (H3).
//!
//! The lists are among the dynamic values of all brokers, so every Kafka client can read them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::NodeId;
use crate::collect::CollectByInsert;

use super::config::{self, DRAINED_BROKERS, MAINTENANCE_BROKERS, SUSPECTED_BROKERS};
use super::{ConfigRecord, Image, Record, ResourceKind};

/// Why a broker is suspected.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Ailment {
    /// It responds to no node in time.
    Silent,
    /// It responds to some nodes, but not to all other brokers.
    Links,
    /// Its syncs hang or crawl.
    Disk,
}

impl Ailment {
    const ALL: [Ailment; 3] = [Ailment::Silent, Ailment::Links, Ailment::Disk];

    pub fn name(self) -> &'static str {
        match self {
            Ailment::Silent => "silent",
            Ailment::Links => "links",
            Ailment::Disk => "disk",
        }
    }

    /// Reads the value of [`SUSPECTED_BROKERS`]: `4:silent,5:disk`. Other entries are left out.
    pub fn read_all(value: &str) -> Suspects {
        config::elements(value).filter_map(Ailment::read).collect_by_insert()
    }

    fn read(entry: &str) -> Option<(NodeId, Ailment)> {
        let (broker, name) = entry.split_once(':')?;
        let ailment = Ailment::ALL.into_iter().find(|ailment| ailment.name() == name)?;
        Some((NodeId(broker.parse().ok()?), ailment))
    }
}

impl fmt::Display for Ailment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Ailment::Silent => "it responds to no other node in time",
            Ailment::Links => "it does not reach all other brokers in time",
            Ailment::Disk => "its syncs hang or take seconds",
        })
    }
}

pub type Suspects = BTreeMap<NodeId, Ailment>;

/// Among the replicas that can be elected, the one with the least reluctance leads.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Reluctance {
    None,
    /// It is in maintenance, or drained.
    Ordered,
    Suspected,
}

/// Reads the value of [`MAINTENANCE_BROKERS`] or [`DRAINED_BROKERS`].
pub fn read_broker_ids(value: &str) -> BTreeSet<NodeId> {
    config::elements(value).filter_map(|id| id.parse().ok().map(NodeId)).collect_by_insert()
}

impl Image {
    fn of_all_brokers(&self, key: &str) -> &str {
        self.config(ResourceKind::Broker, "", key).unwrap_or_default()
    }

    pub fn suspects(&self) -> Suspects {
        Ailment::read_all(self.of_all_brokers(SUSPECTED_BROKERS))
    }

    /// `None` if the broker is not suspected.
    pub fn ailment_of(&self, broker: NodeId) -> Option<Ailment> {
        self.suspects().get(&broker).copied()
    }

    pub fn is_drained(&self, broker: NodeId) -> bool {
        read_broker_ids(self.of_all_brokers(DRAINED_BROKERS)).contains(&broker)
    }

    pub fn reluctance_of(&self, broker: NodeId) -> Reluctance {
        let in_maintenance = read_broker_ids(self.of_all_brokers(MAINTENANCE_BROKERS));
        if self.ailment_of(broker).is_some() {
            Reluctance::Suspected
        } else if in_maintenance.contains(&broker) || self.is_drained(broker) {
            Reluctance::Ordered
        } else {
            Reluctance::None
        }
    }

    /// The record that makes these the suspects, unless they are already.
    pub(super) fn record_of_suspects(&self, suspects: &Suspects) -> Option<Record> {
        let entries =
            suspects.iter().map(|(broker, ailment)| format!("{broker}:{}", ailment.name()));
        (*suspects != self.suspects()).then(|| list_record(SUSPECTED_BROKERS, entries))
    }

    /// The records that take an unregistered broker off all lists. The next one with its id is another broker.
    pub(super) fn records_that_unlist(&self, broker: NodeId) -> Vec<Record> {
        let mut suspects = self.suspects();
        suspects.remove(&broker);
        let mut records = Vec::from_iter(self.record_of_suspects(&suspects));
        for key in [MAINTENANCE_BROKERS, DRAINED_BROKERS] {
            let mut listed = read_broker_ids(self.of_all_brokers(key));
            if listed.remove(&broker) {
                records.push(list_record(key, listed.iter().map(NodeId::to_string)));
            }
        }
        records
    }
}

/// An empty list is not stored.
fn list_record(key: &str, entries: impl Iterator<Item = String>) -> Record {
    let value = Vec::from_iter(entries).join(",");
    Record::Config(ConfigRecord {
        kind: ResourceKind::Broker,
        resource: String::new(),
        name: key.to_owned(),
        value: (!value.is_empty()).then_some(value),
    })
}
