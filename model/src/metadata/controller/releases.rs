//! The releases that the nodes run, as far as this node has seen them (K7, K8).

use std::collections::BTreeMap;
use std::fmt;

use crate::inline::Nodes;
use crate::metadata::{FormatLevel, Image};
use crate::{Bug, NodeId, Rules};

/// The voters, and the release of each node, this one included.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Releases {
    pub voters: Nodes,
    /// The voters are not in the configuration.
    pub is_dynamic: bool,
    seen: BTreeMap<NodeId, Seen>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Seen {
    newest: FormatLevel,
    is_linked: bool,
}

/// The nodes that keep a cluster from a level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Obstacles {
    level: FormatLevel,
    /// They do not support the level.
    old: Vec<NodeId>,
    /// They may come back with any release.
    absent: Vec<NodeId>,
}

impl Releases {
    pub(super) fn linked(&mut self, node: NodeId, newest: FormatLevel) {
        self.seen.insert(node, Seen { newest, is_linked: true });
    }

    pub(super) fn unlinked(&mut self, node: NodeId, is_member: bool) {
        match self.seen.get_mut(&node) {
            Some(seen) if is_member => seen.is_linked = false,
            _ => drop(self.seen.remove(&node)),
        }
    }

    /// The newest level of the node's last known process.
    pub(super) fn newest(&self, node: NodeId) -> Option<FormatLevel> {
        self.seen.get(&node).map(|seen| seen.newest)
    }

    /// The nodes that are known not to support `level`.
    pub(super) fn lacking(
        &self,
        image: &Image,
        level: FormatLevel,
        rules: impl Rules,
    ) -> Vec<NodeId> {
        let is_old = |node: &NodeId| {
            let registered = image.broker(*node).map(|it| FormatLevel::supported_by(&it.features));
            self.newest(*node).into_iter().chain(registered).any(|newest| newest < level)
        };
        self.members(image, rules).into_iter().filter(is_old).collect()
    }

    /// K8: those, and the nodes without a link.
    pub(super) fn against_raise(
        &self,
        image: &Image,
        level: FormatLevel,
        rules: impl Rules,
    ) -> Obstacles {
        let old = self.lacking(image, level, rules);
        let runs = |node: &NodeId| {
            let seen = self.seen.get(node);
            seen.is_some_and(|seen| seen.is_linked || rules.injects(Bug::RaiseWithStoppedNode))
        };
        let mut absent = self.members(image, rules);
        absent.retain(|node| !runs(node) && !old.contains(node));
        Obstacles { level, old, absent }
    }

    /// All who replay the metadata. A node that is only linked may be about to become a voter or to register.
    fn members(&self, image: &Image, rules: impl Rules) -> Vec<NodeId> {
        let mut members: Vec<NodeId> = image.brokers.keys().copied().collect();
        if !rules.injects(Bug::RaiseWithoutVoters) {
            let linked = self.seen.iter().filter(|(_, seen)| seen.is_linked).map(|(node, _)| node);
            members.extend(self.voters.iter().chain(linked));
        }
        members.sort_unstable();
        members.dedup();
        members
    }
}

impl Obstacles {
    pub(super) fn is_empty(&self) -> bool {
        self.old.is_empty() && self.absent.is_empty()
    }
}

/// The nodes, and what to do with them.
impl fmt::Display for Obstacles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>();
        let (level, old, absent) = (self.level, list(&self.old), list(&self.absent));
        let old = match &old[..] {
            [] => None,
            [one] => Some(format!(
                "Node {one} has a release without format level {level}: upgrade it, or remove it from the cluster."
            )),
            all => Some(format!(
                "Nodes {} have a release without format level {level}: upgrade them, or remove them from the cluster.",
                all.join(", ")
            )),
        };
        let absent = match &absent[..] {
            [] => None,
            [one] => Some(format!(
                "Node {one} is not running, so its release is unknown: start it, or remove it from the cluster."
            )),
            all => Some(format!(
                "Nodes {} are not running, so their releases are unknown: start them, or remove them from the \
                 cluster.",
                all.join(", ")
            )),
        };
        f.write_str(&old.into_iter().chain(absent).collect::<Vec<_>>().join(" "))
    }
}
