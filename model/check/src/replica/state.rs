//! The state of the model: three brokers, the controller of one partition, and the messages in
//! flight.

use std::hash::{Hash, Hasher};

use kraft_model::invariant::replica::ReplicaLog;
use kraft_model::log::Log;
use kraft_model::metadata::partition::{Brokers, Cause, Election, Policy, alter, change, refusal};
use kraft_model::metadata::{IsrProposal, Partition};
use kraft_model::replica::small_log::{SmallBatch, SmallLog, SmallRecord};
use kraft_model::replica::{DataLog, Fetch, Fetched, Replica, View, initial_high_watermark};
use kraft_model::{BrokerEpoch, Bug, ErrorCode, NodeId, Offset, Rules, TopicPartition};

use crate::Mutated;
use crate::observed::Observed;

use crate::shared::{Digest, Shared};

pub const BROKERS: usize = 3;

/// `min.insync.replicas` of the topic.
pub const MIN_ISR: i32 = 2;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct State {
    pub brokers: [Shared<Broker>; BROKERS],
    pub controller: Shared<Controller>,
    /// Fetches by follower and leader: one in flight for each pair, as on a connection.
    pub fetches: [[Option<Shared<FetchMessage>>; BROKERS]; BROKERS],
    /// AlterPartition requests by sender.
    pub alters: [Option<Shared<AlterMessage>>; BROKERS],
    pub history: History,
    pub left: Budget,
}

/// Hashes one word, made from the digests of the parts.
impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let State { brokers, controller, fetches, alters, history, left } = self;
        let mut all = Digest::default();
        brokers.iter().for_each(|broker| broker.hash(&mut all));
        controller.hash(&mut all);
        fetches.as_flattened().iter().for_each(|fetch| Shared::hash_if_some(fetch, &mut all));
        alters.iter().for_each(|alter| Shared::hash_if_some(alter, &mut all));
        history.hash(&mut all);
        left.hash(&mut all);
        state.write_u64(all.finish());
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broker {
    pub stop: Option<Stop>,
    pub replica: Replica<Mutated>,
    pub log: SmallLog,
}

impl Hash for Broker {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Broker { stop, replica, log } = self;
        stop.hash(state);
        replica.hash_variable_state(state);
        log.hash(state);
    }
}

/// How a broker went down.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Stop {
    /// An orderly stop, or a kill while the machine stays up. All written records survive, and the
    /// next registration reports this.
    Clean,
    /// A power failure. Unflushed records can be lost.
    Lossy,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum FetchMessage {
    Request(Fetch),
    Response(Fetched<SmallBatch>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AlterMessage {
    Request { sender: BrokerEpoch, proposal: IsrProposal },
    Response { proposal: IsrProposal, answer: Result<(), ErrorCode> },
}

/// The acknowledged and the read records.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct History {
    pub observed: Observed,
    /// Whether a leader's high watermark has fallen within its epoch.
    pub high_watermark_fell: bool,
    /// Whether a coordinator's record was appended in a later leader epoch than that of its
    /// decision.
    pub appended_late: bool,
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Budget {
    pub appends: u8,
    pub resends: u8,
    pub fences: u8,
    pub silences: u8,
    pub clean_stops: u8,
    pub lossy_stops: u8,
    pub late_appends: u8,
}

impl Hash for Budget {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Budget { appends, resends, fences, silences, clean_stops, lossy_stops, late_appends } =
            *self;
        let all = [appends, resends, fences, silences, clean_stops, lossy_stops, late_appends, 0];
        state.write_u64(u64::from_le_bytes(all));
    }
}

/// The controller of one partition. Its decisions are committed at once: the quorum has its own
/// model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Controller {
    pub partition: Partition,
    pub registrations: [Registration; BROKERS],
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Registration {
    pub epoch: u8,
    pub fenced: bool,
}

pub fn node(index: usize) -> NodeId {
    NodeId(index as i32)
}

impl Brokers for Controller {
    fn is_active(&self, broker: NodeId) -> bool {
        self.registration(broker).is_some_and(|it| !it.fenced)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.registration(broker).map(|it| BrokerEpoch(i64::from(it.epoch)))
    }
}

impl Controller {
    /// All three replicas are in the ISR, and the first one leads.
    pub fn new() -> Controller {
        let all = (0..BROKERS).map(node);
        let partition = Partition {
            replicas: all.clone().collect(),
            isr: all.collect(),
            leader: Some(node(0)),
            ..Partition::default()
        };
        let registration = Registration { epoch: 0, fenced: false };
        Controller { partition, registrations: [registration; BROKERS] }
    }

    fn registration(&self, broker: NodeId) -> Option<&Registration> {
        self.registrations.get(usize::try_from(broker.0).ok()?)
    }

    pub fn broker_epoch(&self, broker: usize) -> BrokerEpoch {
        BrokerEpoch(i64::from(self.registrations[broker].epoch))
    }

    /// Changes the partition with the functions of the real controller (P4 to P6).
    pub fn apply(&mut self, cause: Cause, rules: Mutated) {
        let policy = Policy { min_isr: MIN_ISR, unclean: false };
        let id = TopicPartition::default();
        if let Some(record) = change(id, &self.partition, cause, policy, self, rules) {
            self.partition.apply(&record);
        }
    }

    /// B4: the partition changes before the registration.
    pub fn fence(&mut self, broker: usize, rules: Mutated) {
        self.apply(Cause::Left(node(broker)), rules);
        self.registrations[broker].fenced = true;
    }

    /// B4: the registration changes first. Then a leader is elected if there is none.
    pub fn unfence(&mut self, broker: usize, rules: Mutated) {
        self.registrations[broker].fenced = false;
        if self.partition.leader.is_none() {
            self.apply(Cause::Elect(Election::Online), rules);
        }
    }

    /// B1: a new process registers, and is fenced at first.
    pub fn register(&mut self, broker: usize, stop: Stop, rules: Mutated) {
        let cause = match stop {
            Stop::Clean => Cause::Left(node(broker)),
            Stop::Lossy => Cause::LostTail(node(broker)),
        };
        self.apply(cause, rules);
        let epoch = self.registrations[broker].epoch + 1;
        self.registrations[broker] = Registration { epoch, fenced: true };
    }

    /// Handles an AlterPartition (P3), and changes the partition if it is granted (P4).
    pub fn alter(
        &mut self,
        sender: usize,
        sender_epoch: BrokerEpoch,
        proposal: &IsrProposal,
        rules: Mutated,
    ) -> Result<(), ErrorCode> {
        let granted = if sender_epoch == self.broker_epoch(sender) {
            alter(&self.partition, node(sender), proposal, self, rules)
        } else {
            Err(ErrorCode::StaleBrokerEpoch)
        };
        match granted {
            Ok(cause) => self.apply(cause, rules),
            Err(ErrorCode::IneligibleReplica) if !rules.injects(Bug::RefuseWithoutTrace) => {
                self.partition.apply(&refusal(TopicPartition::default()));
            }
            Err(_) => {}
        }
        granted.map(|_| ())
    }

    /// The present metadata, as a replica sees it.
    pub fn view(&self, flush_before_ack: bool) -> View {
        View {
            partition: self.partition,
            min_isr: MIN_ISR,
            brokers: self.brokers().collect(),
            flush_before_ack,
        }
    }

    /// Whether [`Controller::view`] equals `view`.
    pub fn is_known_as(&self, view: &View) -> bool {
        view.partition == self.partition && view.brokers.iter().copied().eq(self.brokers())
    }

    fn brokers(&self) -> impl Iterator<Item = (NodeId, BrokerEpoch, bool)> + '_ {
        let broker = |index: usize| {
            (node(index), self.broker_epoch(index), !self.registrations[index].fenced)
        };
        (0..BROKERS).map(broker)
    }
}

impl Broker {
    pub fn new(index: usize, rules: Mutated) -> Broker {
        let log = SmallLog::default();
        Broker { stop: None, replica: new_replica(index, rules, Offset::ZERO, &log), log }
    }

    pub fn is_up(&self) -> bool {
        self.stop.is_none()
    }

    /// Ends the process. Only the log and the checkpointed high watermark survive.
    pub fn go_down(&mut self, index: usize, stop: Stop, rules: Mutated) {
        let (checkpoint, is_intact) = (self.replica.high_watermark(), stop == Stop::Clean);
        let start = self.log.start();
        let high_watermark = initial_high_watermark(rules, checkpoint, start, is_intact);
        self.replica = new_replica(index, rules, high_watermark, &self.log);
        self.stop = Some(stop);
    }
}

fn new_replica(
    index: usize,
    rules: Mutated,
    high_watermark: Offset,
    log: &SmallLog,
) -> Replica<Mutated> {
    let producers = log.producers_at(log.end());
    let tail = log.read(high_watermark);
    let ending = log.producers_at(high_watermark).ended_in(SmallLog::headers(&tail));
    let id = TopicPartition::default();
    Replica::new(rules, id, node(index), high_watermark, producers).with_ending(ending)
}

impl ReplicaLog for Broker {
    type Record = SmallRecord;

    fn start(&self) -> Offset {
        self.log.start()
    }

    /// Without a role a replica returns no records.
    fn high_watermark(&self) -> Offset {
        let serves = self.replica.is_leader() || self.replica.is_follower();
        if serves { self.replica.high_watermark() } else { Offset::ZERO }
    }

    fn record(&self, offset: Offset) -> Option<SmallRecord> {
        self.log.at(offset)
    }
}

impl Hash for History {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let History {
            observed: Observed { acknowledged, shown },
            high_watermark_fell,
            appended_late,
        } = self;
        let fold = |all: u64, at: &Option<u8>| all << 9 | at.map_or(511, u64::from);
        let acknowledged = acknowledged.iter().fold(0, fold);
        let flags = u64::from(*high_watermark_fell) | u64::from(*appended_late) << 1;
        state.write_u64(acknowledged << 2 | flags);
        shown.hash(state);
    }
}
