//! Translates actions to events and requests for the controller.

use crate::Mutated;
use crate::shared::Shared;
use kraft_model::inline::Nodes;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::metadata::{
    AlterPartition, BrokerHeartbeat, BrokerRegistration, ConfigChange, ConfigOp, ElectLeaders,
    ElectionType, Endpoint, Event, Feature, FormatLevel, NewTopic, Notice, Partition,
    ReassignPartition, Request, ResourceKind, SecurityProtocol, Timer, TopicRef,
};
use kraft_model::{BrokerEpoch, Epoch, Offset, TopicPartition};

use super::actions::Action;
use super::config::{CLUSTER, ControllerModel};
use super::data::{BROKERS, index, node};
use super::state::{Budget, Process, Proposal, RequestKind, State, Stop, Witness};
use super::turn::Turn;

impl ControllerModel {
    /// A cluster with active brokers and all topics, or one without any committed record.
    pub(super) fn initial(&self) -> State {
        let down = Process {
            up: false,
            run: 0,
            disk: 0,
            epoch: BrokerEpoch::NONE,
            stop: Stop::Clean,
            stopping: false,
        };
        let shipped = ControllerModel {
            rules: Mutated { bug: None, lowered: None, ..self.rules },
            ..self.clone()
        };
        let state = State {
            machine: Shared::new(shipped.controller()),
            tail: Shared::new(Vec::new()),
            timers: Default::default(),
            processes: [down; BROKERS],
            proposals: Default::default(),
            pending: Default::default(),
            data: Default::default(),
            producer_ids: 0,
            left: Budget::default(),
            witnessed: 0,
            violation: None,
        };
        let mut turn = Turn::new(&shipped, &state);
        turn.run(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        if !self.is_fresh {
            self.create_cluster(&mut turn);
        }
        let mut state = turn.finish(&state);
        state.machine.change(|machine| machine.set_rules(self.rules));
        (state.left, state.witnessed) = (self.left, 0);
        state
    }

    /// The brokers register and are unfenced, and the topics are created.
    fn create_cluster(&self, turn: &mut Turn<'_>) {
        turn.commit_all();
        for broker in 0..BROKERS as u8 {
            turn.apply(Action::Register { broker });
            turn.commit_all();
            turn.apply(Action::Heartbeat { broker });
            turn.commit_all();
        }
        for topic in 0..self.topics.len() as u8 {
            turn.apply(Action::Create { topic });
            turn.commit_all();
        }
        for &(partition, replicas) in self.moved {
            turn.reassign(partition, replicas);
            turn.commit_all();
        }
        let made = turn.machine().committed().partitions().count();
        assert_eq!(made, self.partitions(), "the controller has created every partition");
    }
}

impl Turn<'_> {
    pub(super) fn apply(&mut self, action: Action) {
        let left = &mut self.state.left;
        match action {
            Action::Register { broker } => self.register(broker),
            Action::Reregister { broker } => {
                left.registrations -= 1;
                self.register(broker);
            }
            Action::Heartbeat { broker } => self.heartbeat(broker),
            Action::EarlyHeartbeat { broker } => self.heartbeat_at(broker, Offset::ZERO),
            Action::WantShutdown { broker } => {
                left.shutdowns -= 1;
                self.state.processes[usize::from(broker)].stopping = true;
                self.heartbeat(broker);
            }
            Action::Stop { broker, how } => self.end_process(usize::from(broker), how),
            Action::Unregister { broker } => {
                left.unregistrations -= 1;
                let broker = node(usize::from(broker));
                self.permitted.lost = vec![broker];
                self.ask(RequestKind::Operator, Request::UnregisterBroker { broker });
            }
            Action::ProposeJoin { partition, broker } => self.join(partition, usize::from(broker)),
            Action::ProposeRemoval { partition, broker } => {
                let gone = node(usize::from(broker));
                self.propose(partition, |it| it.isr.without(&[gone]), None);
                self.state.left.proposals -= 1;
            }
            Action::ProposeRecovered { partition } => self.propose(partition, |it| it.isr, None),
            Action::Decide { at } => self.decide_on(usize::from(at)),
            Action::AskProducerIds { broker } => {
                left.producers -= 1;
                let epoch = self.state.processes[usize::from(broker)].epoch;
                let id = node(usize::from(broker));
                let request = Request::AllocateProducerIds { broker: id, epoch };
                self.ask(RequestKind::Producer(broker), request);
            }
            Action::Commit => self.commit(),
            Action::Failover { kept, same } => {
                left.failovers -= 1;
                self.fail_over(usize::from(kept), same);
            }
            Action::ExpireSession { .. }
            | Action::PeerGone { .. }
            | Action::LinkDown { .. }
            | Action::LinkUp { .. }
            | Action::SuspicionWindowEnds
            | Action::DistrustEnds { .. }
            | Action::Balance
            | Action::UncleanSweep => self.timer_or_link(action),
            _ => self.operator_request(action),
        }
    }

    /// Timers and events of links.
    fn timer_or_link(&mut self, action: Action) {
        let event = match action {
            Action::ExpireSession { broker } => self.expire(usize::from(broker)),
            Action::PeerGone { broker } => {
                self.state.left.fences -= 1;
                let id = node(usize::from(broker));
                let known = self.machine().latest().broker(id).map(|it| it.incarnation);
                known.map(|incarnation| Event::Notice(Notice::PeerGone { broker: id, incarnation }))
            }
            Action::LinkDown { broker } => {
                self.state.left.closed_links -= 1;
                Some(Event::Notice(Notice::Disconnected { broker: node(usize::from(broker)) }))
            }
            Action::LinkUp { broker } => {
                let broker = usize::from(broker);
                let incarnation = self.state.processes[broker].incarnation(broker);
                Some(Event::Notice(Notice::Connected { broker: node(broker), incarnation }))
            }
            Action::SuspicionWindowEnds => Some(self.timeout(Timer::SuspicionWindow)),
            Action::DistrustEnds { broker } => {
                Some(self.timeout(Timer::Distrust(node(usize::from(broker)))))
            }
            Action::Balance => Some(Event::Timeout(Timer::Balance)),
            _ => Some(Event::Timeout(Timer::UncleanSweep)),
        };
        let Some(event) = event else { return };
        let is_peer_gone = matches!(event, Event::Notice(Notice::PeerGone { .. }));
        let before = self.tail.len();
        self.run(event);
        if is_peer_gone && self.tail.len() == before && self.state.timers.window {
            self.state.witness(Witness::Doubted);
        }
    }

    fn timeout(&mut self, timer: Timer) -> Event {
        self.state.timers.set(timer, false);
        Event::Timeout(timer)
    }

    fn expire(&mut self, broker: usize) -> Option<Event> {
        let registered = self.machine().latest().broker(node(broker))?;
        if !registered.fenced {
            self.state.left.fences -= 1;
        }
        Some(self.timeout(Timer::Session(node(broker))))
    }

    /// Requests of operators.
    fn operator_request(&mut self, action: Action) {
        let left = &mut self.state.left;
        let request = match action {
            Action::ElectPreferred { partition } => {
                self.election(partition, ElectionType::Preferred)
            }
            Action::ElectUncleanly { partition } => {
                left.unclean -= 1;
                self.permitted.unclean = true;
                self.election(partition, ElectionType::Unclean)
            }
            Action::Reassign { target } => {
                left.reassignments -= 1;
                // Reassigning the partition to its old replicas also cancels a reassignment.
                self.permitted.cancels = true;
                let (partition, replicas) = self.model.targets[usize::from(target)];
                return self.reassign(partition, replicas);
            }
            Action::Cancel { partition } => {
                left.cancels -= 1;
                self.permitted.cancels = true;
                self.reassignment(partition, None)
            }
            Action::Create { topic } => Some(self.creation(usize::from(topic))),
            Action::Delete { topic } => {
                left.deletions -= 1;
                let name = ControllerModel::topic_name(usize::from(topic)).to_owned();
                Some(Request::DeleteTopics { topics: vec![TopicRef::Name(name)] })
            }
            Action::SetMinIsr { to } => {
                left.configs -= 1;
                Some(self.min_isr_change(self.model.min_isrs[usize::from(to)]))
            }
            _ => None,
        };
        if let Some(request) = request {
            self.ask(RequestKind::Operator, request);
        }
        if let Action::ElectUncleanly { partition } = action {
            let at = usize::from(partition);
            let elected = self.model.partition(self.machine().latest(), at);
            let recovers = elected.is_some_and(|it| it.recovering);
            self.state.data[at].set_unclean(recovers);
        }
    }

    fn reassign(&mut self, partition: u8, to: &[i32]) {
        let replicas = to.iter().map(|&id| kraft_model::NodeId(id)).collect();
        if let Some(request) = self.reassignment(partition, Some(replicas)) {
            self.ask(RequestKind::Operator, request);
        }
    }

    fn election(&self, partition: u8, kind: ElectionType) -> Option<Request> {
        let id = self.model.id(self.machine().latest(), usize::from(partition))?;
        Some(Request::ElectLeaders(ElectLeaders { kind, partitions: Some(vec![id]) }))
    }

    fn reassignment(&self, partition: u8, replicas: Option<Nodes>) -> Option<Request> {
        let id = self.model.id(self.machine().latest(), usize::from(partition))?;
        let partitions = vec![ReassignPartition { id, replicas }];
        Some(Request::ReassignPartitions { partitions })
    }

    /// Topics with the same name have different ids.
    fn creation(&mut self, topic: usize) -> Request {
        let made =
            self.model.left.deletions - self.state.left.deletions.min(self.model.left.deletions);
        if made > 0 {
            self.state.witness(Witness::NewTopic);
        }
        self.entropy = topic as u64 * 100 + u64::from(made);
        let assignments = self.model.topics[topic].iter();
        let nodes = |ids: &&[i32]| ids.iter().map(|&id| kraft_model::NodeId(id)).collect();
        let new = NewTopic {
            name: ControllerModel::topic_name(topic).to_owned(),
            partitions: None,
            replication_factor: None,
            assignments: assignments.map(nodes).collect(),
            configs: Vec::new(),
        };
        Request::CreateTopics { topics: vec![new], validate_only: false }
    }

    fn min_isr_change(&self, to: i32) -> Request {
        let change = ConfigChange {
            kind: ResourceKind::Topic,
            resource: ControllerModel::topic_name(0).to_owned(),
            ops: vec![(MIN_INSYNC_REPLICAS.to_owned(), ConfigOp::Set(to.to_string()))],
            replace: false,
        };
        Request::AlterConfigs { changes: vec![change], validate_only: false }
    }

    /// The broker registers. If its process is down, it starts first. The controller has a link to
    /// it before the registration.
    fn register(&mut self, broker: u8) {
        let at = usize::from(broker);
        let process = &mut self.state.processes[at];
        let mut previous_epoch = BrokerEpoch::NONE;
        if !process.up {
            (process.up, process.run) = (true, process.run + 1);
        }
        if process.stop == Stop::Clean {
            previous_epoch = process.epoch;
        }
        let request = BrokerRegistration {
            cluster: CLUSTER,
            broker: node(at),
            incarnation: process.incarnation(at),
            endpoints: vec![Endpoint {
                listener: "L".to_owned(),
                host: "h".to_owned(),
                port: 1,
                protocol: SecurityProtocol::Plaintext,
            }],
            features: Feature::registered(FormatLevel::NEWEST),
            rack: None,
            directories: vec![process.directory(at)],
            previous_epoch,
            damaged: false,
        };
        let incarnation = request.incarnation;
        self.permitted.lost = vec![node(at)];
        self.run(Event::Notice(Notice::Connected { broker: node(at), incarnation }));
        self.ask(RequestKind::Register(broker), Request::RegisterBroker(request));
    }

    /// Sends the heartbeat of a broker that has replayed all committed metadata.
    fn heartbeat(&mut self, broker: u8) {
        self.heartbeat_at(broker, self.machine().committed().end);
    }

    fn heartbeat_at(&mut self, broker: u8, metadata_offset: Offset) {
        let process = &self.state.processes[usize::from(broker)];
        let heartbeat = BrokerHeartbeat {
            broker: node(usize::from(broker)),
            epoch: process.epoch,
            metadata_offset,
            want_fence: false,
            want_shutdown: process.stopping,
        };
        self.ask(RequestKind::Heartbeat(broker), Request::Heartbeat(heartbeat));
    }

    fn join(&mut self, partition: u8, broker: usize) {
        self.state.left.proposals -= 1;
        let epoch = self.state.processes[broker].epoch;
        let with = |it: &Partition| {
            let mut isr = it.isr;
            isr.insert(node(broker));
            isr
        };
        self.propose(partition, with, Some((node(broker), epoch)));
        let leader = self.committed_partition(partition).and_then(|(_, it)| it.leader);
        if let Some(leader) = leader {
            self.state.data[usize::from(partition)].catch_up(broker, index(leader));
        }
    }

    fn committed_partition(&self, partition: u8) -> Option<(TopicPartition, Partition)> {
        let image = self.machine().committed();
        let id = self.model.id(image, usize::from(partition))?;
        Some((id, *image.partition(id)?))
    }

    /// The leader sends an AlterPartition that is based on the metadata that it knows.
    fn propose(
        &mut self,
        partition: u8,
        isr: impl FnOnce(&Partition) -> Nodes,
        joiner: Option<(kraft_model::NodeId, BrokerEpoch)>,
    ) {
        let Some((id, found)) = self.committed_partition(partition) else { return };
        let Some(leader) = found.leader.map(index) else { return };
        self.state.proposals.push(Proposal {
            partition,
            sender: leader as u8,
            decided: false,
            id,
            sender_epoch: self.state.processes[leader].epoch,
            leader_epoch: found.leader_epoch,
            partition_epoch: found.partition_epoch,
            isr: isr(&found),
            joiner,
        });
    }

    fn decide_on(&mut self, at: usize) {
        let proposal = &mut self.state.proposals[at];
        proposal.decided = true;
        let Proposal { partition, sender, sender_epoch, .. } = *proposal;
        let proposal = proposal.proposal();
        self.permitted.joined = proposal.isr.to_vec();
        let request = AlterPartition {
            broker: node(usize::from(sender)),
            epoch: sender_epoch,
            partitions: vec![proposal],
        };
        self.ask(RequestKind::Alter { partition, sender }, Request::AlterPartition(request));
    }
}
