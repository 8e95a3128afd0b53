//! The brokers that a cluster of kraft has set aside: in maintenance, drained or suspected.

use std::collections::BTreeSet;

use kraft_client::{Client, ClientError, ListEdit, ResourceKind};
use kraft_model::NodeId;
use kraft_model::metadata::config::{DRAINED_BROKERS, MAINTENANCE_BROKERS, SUSPECTED_BROKERS};
use kraft_model::metadata::{Ailment, FORMAT_FEATURE, FormatLevel, Suspects, read_broker_ids};
use kraft_output::{Context, Failure, list, warn};

use crate::system::System;

/// A state that an operator gives a broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    Maintenance,
    Drain,
}

impl Order {
    fn key(self) -> &'static str {
        match self {
            Order::Maintenance => MAINTENANCE_BROKERS,
            Order::Drain => DRAINED_BROKERS,
        }
    }

    /// Stores that the order begins or ends for these brokers. Other systems and older clusters cannot remember it.
    pub async fn store(
        self,
        client: &Client,
        system: &System,
        edit: ListEdit,
        brokers: &[i32],
    ) -> Result<(), Failure> {
        if !Standings::are_kept_by(system) {
            return Ok(());
        }
        let ids = Vec::from_iter(brokers.iter().map(i32::to_string));
        match client.edit_list_of_brokers(self.key(), edit, &ids).await {
            Err(error) if error.is_withheld() => {
                // Still true: the replicas and leaders move as the plan shows.
                warn(format!(
                    "the cluster does not note the state of broker {}: {error}",
                    list(brokers)
                ));
                Ok(())
            }
            stored => {
                stored.doing(|| format!("cannot store the state of broker {}", list(brokers)))
            }
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Standings {
    in_maintenance: BTreeSet<NodeId>,
    drained: BTreeSet<NodeId>,
    suspects: Suspects,
}

impl Standings {
    fn are_kept_by(system: &System) -> bool {
        FormatLevel(system.level(FORMAT_FEATURE)) >= FormatLevel::STANDINGS
    }

    /// They are empty for a client that may not describe the cluster's configuration.
    pub async fn ask(client: &Client, system: &System) -> Result<Standings, ClientError> {
        if !Standings::are_kept_by(system) {
            return Ok(Standings::default());
        }
        // This turns the client away from a replaced broker, which does not know that it is suspected.
        client.metadata(Some(&[])).await?;
        let entries = match client.describe_configs(ResourceKind::Broker, "").await {
            Err(error) if error.is_withheld() => Vec::new(),
            entries => entries?,
        };
        let value = |key: &str| {
            let entry = entries.iter().find(|entry| entry.name == key);
            entry.and_then(|entry| entry.value.as_deref()).unwrap_or_default()
        };
        Ok(Standings {
            in_maintenance: read_broker_ids(value(MAINTENANCE_BROKERS)),
            drained: read_broker_ids(value(DRAINED_BROKERS)),
            suspects: Ailment::read_all(value(SUSPECTED_BROKERS)),
        })
    }

    pub fn has(&self, order: Order, broker: i32) -> bool {
        match order {
            Order::Maintenance => self.in_maintenance.contains(&NodeId(broker)),
            Order::Drain => self.drained.contains(&NodeId(broker)),
        }
    }

    pub fn ailment_of(&self, broker: i32) -> Option<Ailment> {
        self.suspects.get(&NodeId(broker)).copied()
    }

    /// For a plan that is made before the end is stored.
    pub fn end_maintenance(&mut self, broker: i32) {
        self.in_maintenance.remove(&NodeId(broker));
    }

    /// The brokers that get no replicas and no leaderships.
    pub fn set_aside(&self) -> impl Iterator<Item = i32> {
        let ordered = self.in_maintenance.union(&self.drained);
        ordered.chain(self.suspects.keys()).map(|broker| broker.0)
    }
}
