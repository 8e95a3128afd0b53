//! The nodes, and their faults.

use kraft_model::NodeId;

pub(super) const CONTROLLER: NodeId = NodeId(0);
pub(super) const BROKERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Fault {
    Paused(NodeId),
    /// It runs, and reaches no node.
    Isolated(NodeId),
    CutFromController(NodeId),
    CutFromBrokers(NodeId),
    /// Nothing from the first broker arrives at the second one.
    OneWay(NodeId, NodeId),
    SyncsHang(NodeId),
    /// All nodes share one disk.
    AllSyncsHang,
}

impl Fault {
    pub(super) fn all() -> impl Iterator<Item = Fault> {
        let of_broker = |broker| {
            use Fault::*;
            [Paused, Isolated, CutFromController, CutFromBrokers, SyncsHang]
                .map(|fault| fault(broker))
        };
        let [first, second, third] = BROKERS;
        let others =
            [Fault::OneWay(first, second), Fault::OneWay(third, first), Fault::AllSyncsHang];
        [first, second].into_iter().flat_map(of_broker).chain(others)
    }

    pub(super) fn drops(self, from: NodeId, to: NodeId) -> bool {
        let has_end = |node| from == node || to == node;
        match self {
            Fault::Paused(broker) | Fault::Isolated(broker) => has_end(broker),
            Fault::CutFromController(broker) => has_end(broker) && has_end(CONTROLLER),
            Fault::CutFromBrokers(broker) => has_end(broker) && !has_end(CONTROLLER),
            Fault::OneWay(sender, receiver) => (sender, receiver) == (from, to),
            Fault::SyncsHang(_) | Fault::AllSyncsHang => false,
        }
    }

    pub(super) fn holds_syncs_of(self, node: NodeId) -> bool {
        self == Fault::SyncsHang(node) || self == Fault::AllSyncsHang
    }

    /// Whether the other nodes work, and see that a broker does not.
    pub(super) fn has_witnesses(self) -> bool {
        !matches!(self, Fault::CutFromController(_) | Fault::AllSyncsHang)
    }
}
