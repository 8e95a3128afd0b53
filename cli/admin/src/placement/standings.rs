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
}

/// The beginning or the end of an order for some brokers.
pub struct StandingChange {
    order: Order,
    edit: ListEdit,
    brokers: Vec<i32>,
    /// The cluster is known to have this order for one of the brokers.
    is_in_force: bool,
}

impl StandingChange {
    pub async fn store(&self, client: &Client) -> Result<(), Failure> {
        let ids = Vec::from_iter(self.brokers.iter().map(i32::to_string));
        let brokers = list(&self.brokers);
        let must_end = self.edit == ListEdit::Subtract && self.is_in_force;
        match client.edit_list_of_brokers(self.order.key(), self.edit, &ids).await {
            Err(error) if error.is_withheld() && !must_end => {
                // Still true: the replicas and leaders move as the plan shows.
                warn(format!("the cluster does not note the state of broker {brokers}: {error}"));
                Ok(())
            }
            stored => stored.doing(|| format!("cannot store the state of broker {brokers}")),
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

    /// `None` for other systems and older clusters, which cannot remember an order.
    pub fn change(
        &self,
        system: &System,
        order: Order,
        edit: ListEdit,
        brokers: &[i32],
    ) -> Option<StandingChange> {
        let is_in_force = brokers.iter().any(|&broker| self.has(order, broker));
        let change = StandingChange { order, edit, brokers: brokers.to_vec(), is_in_force };
        Standings::are_kept_by(system).then_some(change)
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
