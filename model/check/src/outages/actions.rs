//! The actions of the model.

use kraft_model::NodeId;
use kraft_model::metadata::{Brokers, Event, Timer};

use super::config::OutagesModel;
use super::faults::{BROKERS, CONTROLLER, Fault};
use super::state::State;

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
