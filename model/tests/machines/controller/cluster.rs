//! A controller with a quorum of one node, which commits when the test says so. After every event
//! all invariants of the metadata are checked.

use std::collections::BTreeSet;

use kraft_model::inline::Nodes;
use kraft_model::invariant::metadata::{violated, violated_between};
use kraft_model::metadata::{
    AlterPartition, BrokerHeartbeat, BrokerRegistration, Controller, ControllerDefaults, Effect,
    Endpoint, Event, Feature, Fenced, FormatLevel, HeartbeatReply, Image, IsrProposal, NewTopic,
    Notice, Partition, ReassignPartition, Record, Refusal, Request, RequestId, Response,
    SecurityProtocol, ShrinkReason, Timer,
};
use kraft_model::{
    BrokerEpoch, ClusterId, DirectoryId, Epoch, ErrorCode, Incarnation, NodeId, Offset, TopicId,
    TopicPartition,
};

pub const CLUSTER: ClusterId = ClusterId(7);
/// The id of the first topic in a test.
pub const TOPIC: TopicId = TopicId::drawn(0, 0);

pub struct Cluster {
    pub controller: Controller,
    /// The metadata log. `None` is a control record of the quorum.
    pub log: Vec<Option<Record>>,
    pub timers: BTreeSet<Timer>,
    pub replies: Vec<(RequestId, Response)>,
    pub fenced: Vec<(NodeId, ShrinkReason)>,
    pub batches: Vec<usize>,
    pub entropy: u64,
    next_id: RequestId,
    epoch: i32,
}

impl Cluster {
    /// An active controller whose first records are committed. min.insync.replicas is 2.
    pub fn new() -> Cluster {
        Cluster::with_defaults(ControllerDefaults { min_insync_replicas: 2, ..Default::default() })
    }

    /// As [`Cluster::new`], with this configuration.
    pub fn with_defaults(defaults: ControllerDefaults) -> Cluster {
        let mut cluster = Cluster {
            controller: Controller::new(NodeId(9), CLUSTER, defaults),
            log: Vec::new(),
            timers: BTreeSet::new(),
            replies: Vec::new(),
            fenced: Vec::new(),
            batches: Vec::new(),
            entropy: 0,
            next_id: 0,
            epoch: 0,
        };
        cluster.lead();
        cluster.commit();
        cluster
    }

    /// Brokers 1 to `count` are active, and there is a topic with one partition on all of them.
    pub fn with_topic(count: i32) -> Cluster {
        let mut cluster = Cluster::new();
        (1..=count).for_each(|id| cluster.start(id));
        let replicas: Vec<i32> = (1..=count).collect();
        cluster.create("orders", &[&replicas]).expect("the topic is created");
        cluster
    }

    pub fn step(&mut self, event: Event) {
        let before = self.controller.latest().clone();
        let loses = matches!(event, Event::LostLeadership);
        let mut fx = Vec::new();
        self.controller.step(event, &mut fx);
        let mut between = before.clone();
        for effect in fx {
            if let Effect::Append { base, records } = &effect {
                check_batch(&mut between, *base, records);
            }
            self.carry_out(effect);
        }
        let latest = self.controller.latest();
        assert_eq!(violated(latest), None, "{latest:#?}");
        if !loses {
            assert_eq!(violated_between(&before, latest), None, "{before:#?} became {latest:#?}");
        }
    }

    fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::Append { base, records } => {
                assert_eq!(base, self.end(), "an append begins at the log's end");
                self.batches.push(records.len());
                self.log.extend(records.into_iter().map(Some));
            }
            Effect::Reply { id, response } => self.replies.push((id, response)),
            Effect::SetTimer(timer) => {
                self.timers.insert(timer);
            }
            Effect::CancelTimer(timer) => {
                self.timers.remove(&timer);
            }
            Effect::Service(Fenced { broker, reason }) => self.fenced.push((broker, reason)),
            Effect::Violation(what) => panic!("{what}"),
        }
    }

    pub fn end(&self) -> Offset {
        Offset(self.log.len() as i64)
    }

    /// Becomes active in a new epoch, whose first record is the quorum's.
    pub fn lead(&mut self) {
        self.log.push(None);
        self.epoch += 1;
        self.commit();
        self.step(Event::Lead { epoch: Epoch(self.epoch), next: self.end() });
    }

    /// The quorum appends one of its own records while the controller is active.
    pub fn quorum_appends(&mut self) {
        self.log.push(None);
        self.step(Event::Appended { end: self.end() });
    }

    /// Loses the leadership, and with it the uncommitted records.
    pub fn lose_leadership(&mut self) {
        self.step(Event::LostLeadership);
        self.log.truncate(self.controller.committed().end.0 as usize);
    }

    pub fn commit(&mut self) {
        let rest = self.log.len() - self.controller.committed().end.0 as usize;
        self.commit_some(rest);
    }

    /// Commits the next `count` records. The quorum's own records come as a gap.
    pub fn commit_some(&mut self, count: usize) {
        let first = self.controller.committed().end;
        let (at, end) = (first.0 as usize, first.plus(count as i64));
        let rest = self.log[at..at + count].to_vec();
        let mut base = first;
        for run in rest.split_inclusive(Option::is_none) {
            let records: Vec<Record> = run.iter().flatten().cloned().collect();
            let end = base.plus(run.len() as i64);
            self.step(Event::Committed { base, records, end });
            base = end;
        }
        assert_eq!(self.controller.committed().end, end);
    }

    /// Sends a request without committing anything.
    pub fn send(&mut self, request: Request) -> RequestId {
        self.next_id += 1;
        let (id, entropy) = (self.next_id, self.entropy);
        if matches!(request, Request::CreateTopics { .. }) {
            // The next topic gets another id. Placement begins at the same broker with up to 16
            // brokers.
            self.entropy += 720_720;
        }
        self.step(Event::Request { id, request, entropy });
        id
    }

    pub fn reply(&self, id: RequestId) -> Option<&Response> {
        self.replies.iter().find(|(answered, _)| *answered == id).map(|(_, response)| response)
    }

    pub fn ask(&mut self, request: Request) -> Response {
        let id = self.send(request);
        self.commit();
        self.reply(id).cloned().expect("a committed request has a response")
    }

    pub fn image(&self) -> &Image {
        self.controller.latest()
    }

    pub fn partition(&self) -> Partition {
        self.partition_at(0)
    }

    pub fn partition_at(&self, partition: i32) -> Partition {
        *self.image().partition(TopicPartition { topic: TOPIC, partition }).expect("it exists")
    }

    pub fn epoch_of(&self, id: i32) -> BrokerEpoch {
        self.image().broker(NodeId(id)).expect("it is registered").epoch
    }

    pub fn is_active(&self, id: i32) -> bool {
        self.image().broker(NodeId(id)).is_some_and(|broker| broker.is_active())
    }

    /// The registration of a process after an unclean stop, with the broker's own directory.
    pub fn registration(&self, id: i32, run: u128) -> BrokerRegistration {
        BrokerRegistration {
            cluster: CLUSTER,
            broker: NodeId(id),
            incarnation: incarnation(id, run),
            endpoints: vec![Endpoint {
                listener: "PLAINTEXT".to_owned(),
                host: "localhost".to_owned(),
                port: 9092,
                protocol: SecurityProtocol::Plaintext,
            }],
            features: Feature::registered(FormatLevel::NEWEST),
            rack: None,
            directories: vec![DirectoryId(id as u128 + 1)],
            previous_epoch: BrokerEpoch::NONE,
            damaged: false,
        }
    }

    pub fn register(&mut self, asked: BrokerRegistration) -> Result<BrokerEpoch, Refusal> {
        match self.ask(Request::RegisterBroker(asked)) {
            Response::RegisterBroker(result) => result,
            other => panic!("{other:?}"),
        }
    }

    pub fn heartbeat(&mut self, id: i32, want_fence: bool, want_shutdown: bool) -> HeartbeatReply {
        let (broker, epoch) = (NodeId(id), self.epoch_of(id));
        let metadata_offset = self.controller.committed().end;
        let heartbeat =
            BrokerHeartbeat { broker, epoch, metadata_offset, want_fence, want_shutdown };
        match self.ask(Request::Heartbeat(heartbeat)) {
            Response::Heartbeat(result) => result.expect("the epoch is right"),
            other => panic!("{other:?}"),
        }
    }

    /// The broker starts for the first time: it registers and is unfenced.
    pub fn start(&mut self, id: i32) {
        self.restart(id, 1);
    }

    /// The broker restarts after an unclean stop. There is no link to the old process.
    pub fn restart(&mut self, id: i32, run: u128) {
        self.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) }));
        self.register(self.registration(id, run)).expect("it is registered");
        self.heartbeat(id, false, false);
    }

    pub fn expire(&mut self, id: i32) {
        let timer = Timer::Session(NodeId(id));
        assert!(self.timers.remove(&timer), "the session's timer runs");
        self.step(Event::Timeout(timer));
        self.commit();
    }

    pub fn create(&mut self, name: &str, assignments: &[&[i32]]) -> Result<(), Refusal> {
        let assignments = assignments.iter().map(|replicas| nodes(replicas).to_vec()).collect();
        let topic = NewTopic { assignments, ..new_topic(name) };
        self.create_topic(topic).map(|_| ())
    }

    pub fn create_topic(&mut self, topic: NewTopic) -> Result<(i32, i16), Refusal> {
        let topics = vec![topic];
        match self.ask(Request::CreateTopics { topics, validate_only: false }) {
            Response::CreateTopics(mut results) => {
                let (_, result) = results.remove(0);
                result.map(|created| (created.partitions, created.replication_factor))
            }
            other => panic!("{other:?}"),
        }
    }

    /// The leader's proposal for partition 0, with the present epochs.
    pub fn proposal(&self, isr: &[i32]) -> AlterPartition {
        let partition = self.partition();
        let leader = partition.leader.expect("there is a leader");
        let asked = IsrProposal {
            id: TopicPartition { topic: TOPIC, partition: 0 },
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: nodes(isr),
            isr_epochs: isr.iter().map(|&id| self.epoch_of(id)).collect(),
            recovering: false,
        };
        AlterPartition { broker: leader, epoch: self.epoch_of(leader.0), partitions: vec![asked] }
    }

    pub fn alter(&mut self, asked: AlterPartition) -> Result<(), ErrorCode> {
        match self.ask(Request::AlterPartition(asked)) {
            Response::AlterPartition(Ok(results)) => results[0].1,
            other => panic!("{other:?}"),
        }
    }

    pub fn propose(&mut self, isr: &[i32]) -> Result<(), ErrorCode> {
        self.alter(self.proposal(isr))
    }

    pub fn reassign(&mut self, target: Option<&[i32]>) -> Result<(), ErrorCode> {
        let id = TopicPartition { topic: TOPIC, partition: 0 };
        let partitions = vec![ReassignPartition { id, replicas: target.map(nodes) }];
        match self.ask(Request::ReassignPartitions { partitions }) {
            Response::ReassignPartitions(results) => {
                results[0].1.clone().map_err(|refusal| refusal.code)
            }
            other => panic!("{other:?}"),
        }
    }

    /// Compares leader, ISR, ELR and last known leader of partition 0.
    pub fn assert_partition(&self, leader: Option<i32>, isr: &[i32], elr: &[i32], last: &[i32]) {
        let Partition { leader: now, isr: isr_now, elr: elr_now, last_known_elr, .. } =
            self.partition();
        let found = (now.map(|leader| leader.0), isr_now, elr_now, last_known_elr);
        assert_eq!(found, (leader, nodes(isr), nodes(elr), nodes(last)));
    }
}

/// A controller can fail over after any batch, so the invariants must hold after each of them.
fn check_batch(image: &mut Image, base: Offset, records: &[Record]) {
    let before = image.clone();
    for (index, record) in (0..).zip(records) {
        image.replay(base.plus(index), record).expect("it fits");
    }
    assert_eq!(violated(image), None, "{image:#?}");
    assert_eq!(violated_between(&before, image), None, "{before:#?} became {image:#?}");
}

pub fn nodes(ids: &[i32]) -> Nodes {
    ids.iter().map(|&id| NodeId(id)).collect()
}

pub fn incarnation(id: i32, run: u128) -> Incarnation {
    Incarnation(id as u128 * 1_000 + run)
}

pub fn new_topic(name: &str) -> NewTopic {
    NewTopic {
        name: name.to_owned(),
        partitions: None,
        replication_factor: None,
        assignments: Vec::new(),
        configs: Vec::new(),
    }
}
