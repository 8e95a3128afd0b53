//! The links between this node and the brokers.

use std::collections::BTreeMap;

use crate::{Incarnation, NodeId};

/// The brokers with a link to this node, and their processes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Links(BTreeMap<NodeId, Incarnation>);

impl Links {
    pub fn opened(&mut self, broker: NodeId, incarnation: Incarnation) {
        self.0.insert(broker, incarnation);
    }

    pub fn closed(&mut self, broker: NodeId) {
        self.0.remove(&broker);
    }

    pub fn gone(&mut self, broker: NodeId, incarnation: Incarnation) {
        if self.leads_to(broker, incarnation) {
            self.closed(broker);
        }
    }

    pub(crate) fn leads_to(&self, broker: NodeId, incarnation: Incarnation) -> bool {
        self.0.get(&broker) == Some(&incarnation)
    }
}
