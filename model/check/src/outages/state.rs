//! The state of the model, and the steps of its controller.

use std::collections::BTreeSet;

use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::metadata::{
    BrokerHeartbeat, BrokerRegistration, Brokers, Controller, ControllerDefaults, Effect, Endpoint,
    Event, Feature, FormatLevel, Image, NewTopic, Request, SecurityProtocol,
};
use kraft_model::monitor::{Monitor, Ticks};
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, Epoch, Incarnation, NodeId, Offset};

use super::config::OutagesModel;
use super::faults::{BROKERS, CONTROLLER, Fault};
use crate::Mutated;

const CLUSTER: ClusterId = ClusterId(1);

pub(super) const MIN_ISR: usize = 2;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    controller: Controller<Mutated>,
    /// By their ids.
    pub(super) nodes: Vec<Node>,
    pub(super) faults: BTreeSet<Fault>,
    /// All faults so far.
    pub(super) begun: Vec<Fault>,
    pub(super) steps: u8,
    /// For each end of a suspicion: the ticks since the last action.
    pub(super) probations: Vec<Ticks>,
    pub(super) mistake: Option<Mistake>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Node {
    pub monitor: Monitor<Mutated>,
    /// It does not follow the controller's while the node's link or disk is broken.
    pub image: Image,
    /// For how long a sync has been running.
    pub sync_age: Ticks,
    pub has_probed: bool,
    pub was_paused: bool,
    pub is_replaced: bool,
}

/// What was wrong at the moment of a decision.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Mistake {
    /// The controller has reported a violation.
    Own,
    /// A suspicion has taken the only leader away, or a follower that the minimum needs.
    Harm,
    /// A suspect has got a partition from a leader that could have stayed.
    Returned,
}

impl State {
    /// Each broker leads a partition with three replicas. The first one has another, without followers.
    pub(super) fn initial(model: &OutagesModel) -> State {
        let defaults = ControllerDefaults::default();
        let node = |id| Node {
            monitor: Monitor::new(model.rules, id, model.has_own_timeouts && id == BROKERS[2]),
            image: Image::default(),
            sync_age: 0,
            has_probed: false,
            was_paused: false,
            is_replaced: false,
        };
        let mut state = State {
            controller: Controller::with_rules(CONTROLLER, CLUSTER, defaults, model.rules),
            nodes: [CONTROLLER].into_iter().chain(BROKERS).map(node).collect(),
            faults: BTreeSet::new(),
            begun: Vec::new(),
            steps: 0,
            probations: Vec::new(),
            mistake: None,
        };
        state.step(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        for broker in BROKERS {
            state.register(broker);
            state.heartbeat(broker);
        }
        let [first, second, third] = BROKERS;
        let shared = vec![
            vec![first, second, third],
            vec![second, third, first],
            vec![third, first, second],
        ];
        state.create("shared", shared);
        state.create("single", vec![vec![first]]);
        state.pass_three_seconds(model);
        state
    }

    pub(super) fn image(&self) -> &Image {
        self.controller.latest()
    }

    pub(super) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0 as usize]
    }

    pub(super) fn arrives(&self, from: NodeId, to: NodeId) -> bool {
        !self.faults.iter().any(|fault| fault.drops(from, to))
    }

    pub(super) fn are_linked(&self, one: NodeId, other: NodeId) -> bool {
        one == other || (self.arrives(one, other) && self.arrives(other, one))
    }

    pub(super) fn do_syncs_hang(&self, node: NodeId) -> bool {
        self.faults.iter().any(|fault| fault.holds_syncs_of(node))
    }

    pub(super) fn is_paused(&self, node: NodeId) -> bool {
        self.faults.contains(&Fault::Paused(node))
    }

    pub(super) fn epoch(&self, broker: NodeId) -> BrokerEpoch {
        self.image().epoch(broker).unwrap_or(BrokerEpoch::NONE)
    }

    fn register(&mut self, broker: NodeId) {
        let (listener, host) = (String::new(), String::new());
        self.ask(Request::RegisterBroker(BrokerRegistration {
            cluster: CLUSTER,
            broker,
            incarnation: Incarnation(1),
            endpoints: vec![Endpoint {
                listener,
                host,
                port: 1,
                protocol: SecurityProtocol::Plaintext,
            }],
            features: Feature::registered(FormatLevel::NEWEST),
            rack: None,
            directories: vec![DirectoryId(1_000 + broker.0 as u128)],
            previous_epoch: BrokerEpoch::NONE,
            damaged: false,
        }));
    }

    pub(super) fn heartbeat(&mut self, broker: NodeId) {
        let epoch = self.epoch(broker);
        self.ask(Request::Heartbeat(BrokerHeartbeat {
            broker,
            epoch,
            metadata_offset: Offset(epoch.0 + 1),
            want_fence: false,
            want_shutdown: false,
        }));
    }

    fn create(&mut self, name: &str, assignments: Vec<Vec<NodeId>>) {
        let topic = NewTopic {
            name: name.to_owned(),
            partitions: None,
            replication_factor: None,
            assignments,
            configs: vec![(MIN_INSYNC_REPLICAS.to_owned(), MIN_ISR.to_string())],
        };
        let request = Request::CreateTopics { topics: vec![topic], validate_only: false };
        let entropy = self.image().topics.len() as u64 + 1;
        self.step(Event::Request { id: 0, request, entropy });
    }

    pub(super) fn ask(&mut self, request: Request) {
        self.step(Event::Request { id: 0, request, entropy: 0 });
    }

    /// Records are committed at once.
    pub(super) fn step(&mut self, event: Event) {
        let mut effects = Vec::new();
        self.controller.step(event, &mut effects);
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    let end = base.plus(records.len() as i64);
                    self.step(Event::Committed { base, end, records });
                }
                Effect::Violation(_) => self.mistake = Some(Mistake::Own),
                _ => {}
            }
        }
    }
}
