//! The actions of the model.

use kraft_model::metadata::config::CONSUMER_SESSION_TIMEOUT;
use kraft_model::metadata::{
    BrokerRegistration, ConfigChange, ConfigOp, Endpoint, Event, FORMAT_FEATURE, Feature,
    FeatureUpdate, FormatLevel, Notice, Request, ResourceKind, SecurityProtocol,
    TRANSACTION_FEATURE,
};
use kraft_model::quota::{Entity, Name, QuotaChange, QuotaKind, Rate};
use kraft_model::{BrokerEpoch, DirectoryId, Incarnation};

use super::config::LevelsModel;
use super::state::{BROKER, CLUSTER, LEADER, State, VOTER, id};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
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
    Ask(Wish),
}

/// The requests of operators.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Wish {
    Raise,
    LowerTransactionVersion,
    /// Both in one request.
    RaiseAndLower,
    SetQuota,
    ConfigureGroup,
    Unregister,
}

impl Wish {
    const ALL: [Wish; 6] = [
        Wish::Raise,
        Wish::LowerTransactionVersion,
        Wish::RaiseAndLower,
        Wish::SetQuota,
        Wish::ConfigureGroup,
        Wish::Unregister,
    ];

    fn request(self) -> Request {
        let update = |name: &str, level, is_downgrade| FeatureUpdate {
            name: name.into(),
            level,
            is_downgrade,
        };
        let raise = update(FORMAT_FEATURE, FormatLevel::NEWEST.0, false);
        let lower = update(TRANSACTION_FEATURE, 1, true);
        let updates = |updates| Request::UpdateFeatures { updates, validate_only: false };
        match self {
            Wish::Raise => updates(vec![raise]),
            Wish::LowerTransactionVersion => updates(vec![lower]),
            Wish::RaiseAndLower => updates(vec![lower, raise]),
            Wish::SetQuota => {
                let entity = Entity { user: Some(Name::new(None)), client_id: None, ip: None };
                let rates = vec![(QuotaKind::Mutation, Some(Rate::new(1.0)))];
                let changes = vec![QuotaChange { entity, rates }];
                Request::AlterQuotas { changes, validate_only: false }
            }
            Wish::ConfigureGroup => {
                let ops = vec![(CONSUMER_SESSION_TIMEOUT.into(), ConfigOp::Set("50000".into()))];
                let (kind, resource) = (ResourceKind::Group, "g".into());
                let changes = vec![ConfigChange { kind, resource, ops, replace: false }];
                Request::AlterConfigs { changes, validate_only: false }
            }
            Wish::Unregister => Request::UnregisterBroker { broker: id(BROKER) },
        }
    }
}

impl State {
    pub fn list_actions(&self, model: &LevelsModel, actions: &mut Vec<Action>) {
        let leader = self.nodes[LEADER].release;
        for (node, it) in self.nodes.iter().enumerate() {
            if it.release.is_none() {
                // A release refuses a directory of a level that it lacks.
                let releases = [model.old, FormatLevel::NEWEST].into_iter();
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
        let readable = Wish::ALL.into_iter().filter(|wish| Some(wish.request().level()) <= leader);
        actions.extend(readable.map(Action::Ask));
    }

    pub fn apply(&mut self, model: &LevelsModel, action: Action) {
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
            Action::Ask(wish) => self.ask(wish.request()),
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
