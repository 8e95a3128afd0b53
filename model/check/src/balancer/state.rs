//! The state of the model, and the steps of its controller.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{
    BrokerHeartbeat, BrokerRegistration, Brokers, Controller, ControllerDefaults, Effect, Endpoint,
    Event, Feature, FormatLevel, Image, NewTopic, ReportSpace, Request, SecurityProtocol,
};
use kraft_model::{
    BrokerEpoch, ClusterId, DirectoryId, Epoch, Incarnation, NodeId, Offset, TopicPartition,
};

use super::bounds::BalancerModel;
use crate::Mutated;
use crate::judged::Findings;
use crate::shared::Shared;

const CLUSTER: ClusterId = ClusterId(1);
const ME: NodeId = NodeId(9);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    pub controller: Controller<Mutated>,
    pub is_on: bool,
    pub capacities: BTreeMap<NodeId, i64>,
    pub sizes: Shared<BTreeMap<TopicPartition, i64>>,
    /// How many incidents have happened.
    pub happened: u32,
    /// Reports that are on their way.
    pub late: Vec<ReportSpace>,
    /// Whether a move has ended since they were sent.
    pub is_late_outdated: bool,
    /// The capacities that brokers have measured since the last move has ended, and reported to
    /// this controller.
    pub measured: BTreeMap<NodeId, i64>,
    /// Brokers that have reported a full disk.
    pub were_full: BTreeSet<NodeId>,
    /// Brokers that are down, with the checks of this controller since it has heard of them.
    pub dead: BTreeMap<NodeId, u32>,
    /// The targets of the operator's running reassignments.
    pub ordered: BTreeMap<TopicPartition, Nodes>,
    /// Brokers that were emptied.
    pub drained: BTreeSet<NodeId>,
    /// The checks for which this controller still leaves the cluster to the operator.
    pub pause: u32,
    /// The invariant whose violation the controller itself has reported.
    pub broken: Option<&'static str>,
    pub(super) findings: Findings,
}

impl State {
    /// The balancer is on, and has not run yet.
    pub(crate) fn first(model: &BalancerModel) -> State {
        let mut state = State {
            controller: controller(model),
            is_on: true,
            capacities: (0..).map(NodeId).zip(model.capacities.iter().copied()).collect_by_insert(),
            sizes: Shared::new(BTreeMap::new()),
            happened: 0,
            late: Vec::new(),
            is_late_outdated: false,
            measured: BTreeMap::new(),
            were_full: BTreeSet::new(),
            dead: BTreeMap::new(),
            ordered: BTreeMap::new(),
            drained: BTreeSet::new(),
            pause: 0,
            broken: None,
            findings: Findings::default(),
        };
        state.fail_over(model);
        for broker in (0..model.capacities.len() - model.absent).map(|id| NodeId(id as i32)) {
            state.register(model, broker);
            state.heartbeat(broker);
        }
        for (at, replicas) in model.partitions.iter().enumerate() {
            state.create(model, at, replicas);
        }
        state
    }

    fn create(&mut self, model: &BalancerModel, at: usize, replicas: &[i32]) {
        let topic = NewTopic {
            name: at.to_string(),
            partitions: None,
            replication_factor: None,
            assignments: vec![replicas.iter().copied().map(NodeId).collect()],
            configs: vec![
                (MIN_INSYNC_REPLICAS.to_owned(), model.min_isr.to_string()),
                (UNCLEAN_LEADER_ELECTION.to_owned(), model.is_unclean.to_string()),
            ],
        };
        let request = Request::CreateTopics { topics: vec![topic], validate_only: false };
        self.step(Event::Request { id: 0, request, entropy: at as u64 + 1 });
        let id = self.id(at);
        self.sizes.change(|sizes| sizes.insert(id, model.sizes.get(at).copied().unwrap_or(1)));
    }

    pub(crate) fn image(&self) -> &Image {
        self.controller.latest()
    }

    /// Each partition of the model is a topic, whose name is its number.
    pub(crate) fn id(&self, partition: usize) -> TopicPartition {
        self.existing(partition).expect("the model has this partition")
    }

    /// The same for a partition that may be deleted.
    pub(super) fn existing(&self, partition: usize) -> Option<TopicPartition> {
        let topic = self.image().topic_named(&partition.to_string())?.id;
        Some(TopicPartition { topic, partition: 0 })
    }

    pub(crate) fn epoch(&self, broker: NodeId) -> BrokerEpoch {
        self.image().epoch(broker).unwrap_or(BrokerEpoch::NONE)
    }

    pub(crate) fn fail_over(&mut self, model: &BalancerModel) {
        let image = self.image().clone();
        let next = image.end;
        (self.controller, self.pause) = (controller(model), 0);
        self.measured.clear();
        self.dead.values_mut().for_each(|checks| *checks = 0);
        self.step(Event::Loaded(image.into()));
        self.step(Event::Lead { epoch: Epoch(1), next });
    }

    /// Offsets and epochs only grow, so equal clusters would be different states. Decisions only
    /// compare the offsets of reports with the first one that counts, and that with the end.
    pub(crate) fn forget_history(&mut self) {
        let end = self.image().end;
        let new_end = Offset(1_000 * i64::from(1 + self.happened));
        let late = self.late.first().map_or(end, |report| report.metadata_offset);
        for report in &mut self.late {
            report.metadata_offset = if late == end { new_end } else { new_end.plus(-1) };
        }
        if let Some(from) = self.controller.reports_from_mut() {
            *from = if *from <= late { Offset::ZERO } else { new_end.plus(from.since(end).max(0)) };
        }
        let image = self.image().clone();
        let epochs = |id| {
            let partition = image.partition(id).copied().unwrap_or_default();
            (partition.leader_epoch.0, partition.partition_epoch.0)
        };
        self.controller.forget_irrelevant_state(true);
        self.controller.renumber(&|offset| if offset == end { new_end } else { offset }, &epochs);
    }

    /// A new process, which has lost nothing.
    pub(crate) fn register(&mut self, model: &BalancerModel, broker: NodeId) {
        let (listener, host) = (String::new(), String::new());
        let before = self.image().broker(broker).map_or(0, |before| before.incarnation.0);
        self.ask(Request::RegisterBroker(BrokerRegistration {
            cluster: CLUSTER,
            broker,
            incarnation: Incarnation(before + 1),
            endpoints: vec![Endpoint {
                listener,
                host,
                port: 1,
                protocol: SecurityProtocol::Plaintext,
            }],
            features: Feature::registered(FormatLevel::NEWEST),
            rack: model.rack(broker).map(str::to_owned),
            directories: vec![DirectoryId(1_000 + broker.0 as u128)],
            previous_epoch: self.epoch(broker),
            damaged: false,
        }));
    }

    pub(crate) fn heartbeat(&mut self, broker: NodeId) {
        self.send_heartbeat(broker, false);
    }

    /// The controller keeps the offset. The one after the registration is enough, and makes no new state.
    pub(super) fn send_heartbeat(&mut self, broker: NodeId, want_fence: bool) {
        let epoch = self.epoch(broker);
        let metadata_offset = Offset(epoch.0 + 1);
        self.ask(Request::Heartbeat(BrokerHeartbeat {
            broker,
            epoch,
            metadata_offset,
            want_fence,
            want_shutdown: false,
        }));
    }

    pub(crate) fn ask(&mut self, request: Request) {
        self.step(Event::Request { id: 0, request, entropy: 0 });
    }

    pub(crate) fn step(&mut self, event: Event) {
        let mut effects = Vec::new();
        self.controller.step(event, &mut effects);
        for effect in effects {
            match effect {
                Effect::Append { base, records } => self.step(Event::Committed {
                    base,
                    end: base.plus(records.len() as i64),
                    records,
                }),
                Effect::Violation(invariant) => self.broken = Some(invariant),
                _ => {}
            }
        }
    }
}

fn controller(model: &BalancerModel) -> Controller<Mutated> {
    Controller::with_rules(ME, CLUSTER, ControllerDefaults::default(), model.rules)
}
