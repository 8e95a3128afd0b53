//! The state of the model, and the steps of its controller.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    BrokerHeartbeat, BrokerRegistration, Brokers, Controller, ControllerDefaults, Effect, Endpoint,
    Event, Feature, FormatLevel, Image, NewTopic, Notice, ReportSpace, Request, SecurityProtocol,
};
use kraft_model::{
    BrokerEpoch, ClusterId, DirectoryId, Epoch, Incarnation, NodeId, TopicPartition,
};

use super::config::BalancerModel;
use crate::Mutated;

const CLUSTER: ClusterId = ClusterId(1);
const ME: NodeId = NodeId(9);

/// In checks.
pub(super) const PATIENCE: u32 = 1;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub controller: Controller<Mutated>,
    pub is_on: bool,
    pub capacities: BTreeMap<NodeId, i64>,
    /// A bit for each incident of the model.
    pub happened: u32,
    /// Reports that are on their way.
    pub late: Vec<ReportSpace>,
    /// Dead brokers, with the checks since their death.
    pub dead: BTreeMap<NodeId, u32>,
    /// The operator's running reassignments.
    pub ordered: BTreeMap<TopicPartition, Nodes>,
    /// Brokers from which the operator has taken a replica.
    pub drained: BTreeSet<NodeId>,
    /// The checks for which this controller still leaves the cluster to the operator.
    pub pause: u32,
    /// The invariant that a step has violated.
    pub broken: Option<&'static str>,
}

pub(super) const OWN: &str = "the controller reports no violation";

impl State {
    /// The balancer is on, and has not run yet.
    pub fn first(model: &BalancerModel) -> State {
        let mut state = State {
            controller: controller(model),
            is_on: true,
            capacities: (0..).map(NodeId).zip(model.capacities.iter().copied()).collect_by_insert(),
            happened: 0,
            late: Vec::new(),
            dead: BTreeMap::new(),
            ordered: BTreeMap::new(),
            drained: BTreeSet::new(),
            pause: 0,
            broken: None,
        };
        state.fail_over(model);
        for broker in state.capacities.clone().into_keys() {
            state.ask(Request::RegisterBroker(registration(broker)));
            state.heartbeat(broker);
        }
        for (entropy, replicas) in (1..).zip(model.partitions) {
            let assignments = vec![replicas.iter().copied().map(NodeId).collect()];
            let name = (entropy - 1).to_string();
            let topic = NewTopic {
                name,
                partitions: None,
                replication_factor: None,
                assignments,
                configs: Vec::new(),
            };
            let request = Request::CreateTopics { topics: vec![topic], validate_only: false };
            state.step(Event::Request { id: 0, request, entropy });
        }
        state
    }

    pub fn image(&self) -> &Image {
        self.controller.latest()
    }

    /// Each partition of the model is a topic, whose name is its number.
    pub fn id(&self, partition: usize) -> TopicPartition {
        let topic = self
            .image()
            .topic_named(&partition.to_string())
            .expect("the model has this partition")
            .id;
        TopicPartition { topic, partition: 0 }
    }

    pub fn epoch(&self, broker: NodeId) -> BrokerEpoch {
        self.image().epoch(broker).unwrap_or(BrokerEpoch::NONE)
    }

    /// The replicas that the broker has when all moves have ended.
    pub fn load(&self, broker: NodeId) -> i64 {
        self.image().partitions().filter(|(_, it)| it.target().contains(&broker)).count() as i64
    }

    pub fn fail_over(&mut self, model: &BalancerModel) {
        let image = self.image().clone();
        let next = image.end;
        (self.controller, self.pause) = (controller(model), 0);
        self.step(Event::Notice(Notice::Linked { node: ME, newest: FormatLevel::NEWEST }));
        self.step(Event::Loaded(image.into()));
        self.step(Event::Lead { epoch: Epoch(1), next });
    }

    /// The controller keeps the offset. The one after the registration is enough, and makes no new state.
    pub fn heartbeat(&mut self, broker: NodeId) {
        let epoch = self.epoch(broker);
        let metadata_offset = kraft_model::Offset(epoch.0 + 1);
        self.ask(Request::Heartbeat(BrokerHeartbeat {
            broker,
            epoch,
            metadata_offset,
            want_fence: false,
            want_shutdown: false,
        }));
    }

    pub fn ask(&mut self, request: Request) {
        self.step(Event::Request { id: 0, request, entropy: 0 });
    }

    pub fn step(&mut self, event: Event) {
        let mut effects = Vec::new();
        self.controller.step(event, &mut effects);
        for effect in effects {
            match effect {
                Effect::Append { base, records } => self.step(Event::Committed {
                    base,
                    end: base.plus(records.len() as i64),
                    records,
                }),
                Effect::Violation(_) => self.broken = Some(OWN),
                _ => {}
            }
        }
    }
}

fn controller(model: &BalancerModel) -> Controller<Mutated> {
    Controller::with_rules(
        ME,
        CLUSTER,
        ControllerDefaults { min_insync_replicas: model.min_isr, ..Default::default() },
        model.rules,
    )
}

fn registration(broker: NodeId) -> BrokerRegistration {
    let (listener, host, protocol) = (String::new(), String::new(), SecurityProtocol::Plaintext);
    BrokerRegistration {
        cluster: CLUSTER,
        broker,
        incarnation: Incarnation(1),
        endpoints: vec![Endpoint { listener, host, port: 1, protocol }],
        features: Feature::registered(FormatLevel::NEWEST),
        rack: None,
        directories: vec![DirectoryId(1_000 + broker.0 as u128)],
        previous_epoch: BrokerEpoch::NONE,
        damaged: false,
    }
}
