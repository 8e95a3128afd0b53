//! The faults, and the actions of the model.

use kraft_model::NodeId;
use kraft_model::metadata::{Brokers, Event, Timer};

use super::config::OutagesModel;
use super::state::{BROKERS, CONTROLLER, State};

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
    fn all() -> impl Iterator<Item = Fault> {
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

/// Three seconds pass after each.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Action {
    Begin(Fault),
    End(Fault),
    /// The session of a broker that does not reach the controller.
    Expire(NodeId),
}

impl State {
    pub(super) fn list_actions(&self, model: &OutagesModel, actions: &mut Vec<Action>) {
        if self.steps == model.steps {
            return;
        }
        if self.begun.len() < model.faults {
            actions.extend(
                Fault::all().filter(|fault| !self.faults.contains(fault)).map(Action::Begin),
            );
        }
        actions.extend(self.faults.iter().copied().map(Action::End));
        let expires = |broker: &NodeId| {
            self.image().is_active(*broker) && !self.are_linked(*broker, CONTROLLER)
        };
        actions.extend(BROKERS.into_iter().filter(expires).map(Action::Expire));
    }

    pub(super) fn apply(&mut self, model: &OutagesModel, action: Action) {
        self.steps += 1;
        match action {
            Action::Begin(fault) => {
                self.faults.insert(fault);
                self.begun.push(fault);
            }
            Action::End(fault) => _ = self.faults.remove(&fault),
            Action::Expire(broker) => self.step(Event::Timeout(Timer::Session(broker))),
        }
        self.pass_three_seconds(model);
    }
}
