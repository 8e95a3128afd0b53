//! The actions of the model.

use kraft_model::metadata::{
    BrokerRegistration, Endpoint, Event, FORMAT_FEATURE, Feature, FeatureUpdate, FormatLevel,
    Notice, Request, SecurityProtocol,
};
use kraft_model::{BrokerEpoch, DirectoryId, Incarnation};

use super::config::{LevelsModel, NEW, OLD};
use super::state::{BROKER, CLUSTER, LEADER, State, VOTER, id};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Action {
    /// A process ends. `keeps_log`: the leader's uncommitted records will be committed.
    Stop {
        node: usize,
        keeps_log: bool,
    },
    Start {
        node: usize,
        release: FormatLevel,
    },
    Link(usize),
    Replay(usize),
    Register,
    Commit,
    Raise,
    Unregister,
}

impl State {
    pub(crate) fn list_actions(&self, actions: &mut Vec<Action>) {
        let leader = self.nodes[LEADER].release;
        for (node, it) in self.nodes.iter().enumerate() {
            if it.release.is_none() {
                // A release refuses a directory of a level that it lacks.
                let releases = [OLD, NEW].into_iter();
                let releases = releases.filter(|release| *release >= it.stored);
                actions.extend(releases.map(|release| Action::Start { node, release }));
            } else if self.stops_left > 0 {
                actions.push(Action::Stop { node, keeps_log: true });
                if node == LEADER && self.committed < self.log.len() {
                    actions.push(Action::Stop { node, keeps_log: false });
                }
            }
            if it.is_linked {
                actions.push(Action::Replay(node));
            } else if leader.is_some() && self.is_admitted(node) {
                actions.push(Action::Link(node));
            }
        }
        if self.nodes[BROKER].is_linked {
            actions.push(Action::Register);
        }
        if leader.is_some() && self.committed < self.log.len() {
            actions.push(Action::Commit);
        }
        if leader.is_some() {
            actions.extend([Action::Raise, Action::Unregister]);
        }
    }

    pub(crate) fn apply(&mut self, model: &LevelsModel, action: Action) {
        match action {
            Action::Stop { node, keeps_log } => self.stop(node, keeps_log),
            Action::Start { node, release } => {
                self.nodes[node].release = Some(release);
                if node == LEADER {
                    self.lead(model, release);
                }
            }
            Action::Link(node) => {
                self.nodes[node].is_linked = true;
                if let Some(newest) = self.nodes[node].release {
                    self.step(Event::Notice(Notice::Linked { node: id(node), newest }));
                }
            }
            Action::Replay(node) => self.replay(node),
            Action::Register => self.register(),
            Action::Commit => self.commit(),
            Action::Raise => {
                let (name, level) = (FORMAT_FEATURE.into(), NEW.0);
                let updates = vec![FeatureUpdate { name, level, is_downgrade: false }];
                self.ask(Request::UpdateFeatures { updates, validate_only: false });
            }
            Action::Unregister => self.ask(Request::UnregisterBroker { broker: id(BROKER) }),
        }
    }

    fn stop(&mut self, node: usize, keeps_log: bool) {
        if node == LEADER {
            self.controller = None;
            [VOTER, BROKER].into_iter().for_each(|other| self.unlink(other));
        }
        if !keeps_log {
            self.log.truncate(self.committed);
        }
        self.unlink(node);
        self.nodes[node].release = None;
        self.stops_left -= 1;
    }

    /// Only a registration with another release than the last one makes a difference here.
    fn register(&mut self) {
        let (Some(release), Some(controller)) = (self.nodes[BROKER].release, &self.controller)
        else {
            return;
        };
        let features = Feature::registered(release);
        if controller.latest().broker(id(BROKER)).is_some_and(|it| it.features == features) {
            return;
        }
        let (listener, host) = (String::new(), String::new());
        let protocol = SecurityProtocol::Plaintext;
        self.ask(Request::RegisterBroker(BrokerRegistration {
            cluster: CLUSTER,
            broker: id(BROKER),
            incarnation: Incarnation(release.0 as u128),
            endpoints: vec![Endpoint { listener, host, port: 0, protocol }],
            features,
            rack: None,
            directories: vec![DirectoryId(1)],
            previous_epoch: BrokerEpoch::NONE,
            damaged: false,
        }));
    }

    /// Responses change nothing here, so a request without records leaves the state as it is.
    fn ask(&mut self, request: Request) {
        let (before, batches) = (self.controller.clone(), self.log.len());
        self.step(Event::Request { id: 0, request, entropy: 0 });
        if self.log.len() == batches {
            self.controller = before;
        }
    }
}
