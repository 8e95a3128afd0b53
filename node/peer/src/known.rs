//! Where the nodes of the cluster are reached according to reliable sources: the configuration, the
//! metadata, and controllers that those name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use kraft_model::NodeId;
use kraft_model::collect::CollectByInsert;

/// Host and port.
pub type Endpoint = (String, u16);

#[derive(Default)]
pub(super) struct Known {
    controllers: BTreeMap<NodeId, Endpoint>,
    brokers: BTreeMap<NodeId, Endpoint>,
    /// The addresses of their last links.
    seen: BTreeMap<NodeId, IpAddr>,
    /// All addresses above that are no host names.
    addresses: BTreeSet<IpAddr>,
}

impl Known {
    /// Returns whether anything is new.
    pub(crate) fn set_controllers(&mut self, controllers: BTreeMap<NodeId, Endpoint>) -> bool {
        let is_new = self.controllers != controllers;
        self.controllers = controllers;
        self.refresh();
        is_new
    }

    /// Returns whether anything is new.
    pub(crate) fn set_brokers(&mut self, brokers: BTreeMap<NodeId, Endpoint>) -> bool {
        let is_new = self.brokers != brokers;
        self.brokers = brokers;
        self.refresh();
        is_new
    }

    /// There was a link with the node at this address.
    pub(crate) fn seen(&mut self, node: NodeId, at: IpAddr) {
        if self.contains(node) && self.seen.insert(node, at) != Some(at) {
            self.refresh();
        }
    }

    pub(crate) fn controllers(&self) -> &BTreeMap<NodeId, Endpoint> {
        &self.controllers
    }

    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.controllers.contains_key(&node) || self.brokers.contains_key(&node)
    }

    pub(crate) fn has_other_than(&self, node: NodeId) -> bool {
        self.controllers.keys().chain(self.brokers.keys()).any(|other| *other != node)
    }

    pub(crate) fn endpoints(&self, node: NodeId) -> impl Iterator<Item = &Endpoint> {
        self.controllers.get(&node).into_iter().chain(self.brokers.get(&node))
    }

    pub(crate) fn has_address(&self, address: IpAddr) -> bool {
        self.addresses.contains(&address)
    }

    fn refresh(&mut self) {
        let Known { controllers, brokers, seen, addresses } = self;
        seen.retain(|node, _| controllers.contains_key(node) || brokers.contains_key(node));
        let named = controllers.values().chain(brokers.values());
        let named = named.filter_map(|(host, _)| host.parse::<IpAddr>().ok());
        *addresses = named.chain(seen.values().copied()).collect_by_insert();
    }
}
