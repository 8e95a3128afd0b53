//! The state of the model: three brokers, the controller of one partition, and the messages in
//! flight.

use std::hash::{Hash, Hasher};

use kraft_model::invariant::replica::ReplicaLog;
use kraft_model::log::Log;
use kraft_model::metadata::IsrProposal;
use kraft_model::replica::small_log::{SmallBatch, SmallLog, SmallRecord};
use kraft_model::replica::{
    DataLog, EpochMut, Fetch, Fetched, Objection, Replica, initial_high_watermark,
};
use kraft_model::{BrokerEpoch, ErrorCode, Offset, TopicPartition};

use super::controller::{BROKERS, Controller, Stop, node};
use super::shell::Shells;
use crate::Mutated;
use crate::observed::Observed;
use crate::renumber::Visit;

use crate::shared::{Digest, Shared};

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
    /// Only some configurations model the shells.
    pub shells: Option<Shared<Shells>>,
}

/// Hashes one word, made from the digests of the parts.
impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let State { brokers, controller, fetches, alters, history, left, shells } = self;
        let mut all = Digest::default();
        brokers.iter().for_each(|broker| broker.hash(&mut all));
        controller.hash(&mut all);
        fetches.as_flattened().iter().for_each(|fetch| Shared::hash_if_some(fetch, &mut all));
        alters.iter().for_each(|alter| Shared::hash_if_some(alter, &mut all));
        history.hash(&mut all);
        left.hash(&mut all);
        Shared::hash_if_some(shells, &mut all);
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

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum FetchMessage {
    Request(Fetch),
    Response(Fetched<SmallBatch>),
    /// D3: with the follower's broker epoch. Its next fetch follows on the same connection.
    Objection(BrokerEpoch, Objection),
    Overruled(Objection),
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

impl Broker {
    pub fn new(index: usize, rules: Mutated) -> Broker {
        let log = SmallLog::default();
        Broker { stop: None, replica: new_replica(index, rules, Offset::ZERO, &log), log }
    }

    pub(crate) fn is_up(&self) -> bool {
        self.stop.is_none()
    }

    /// Ends the process. Only the log and the checkpointed high watermark survive.
    pub(crate) fn go_down(&mut self, index: usize, stop: Stop, checkpoint: Offset, rules: Mutated) {
        let (start, is_intact) = (self.log.start(), stop == Stop::Clean);
        let high_watermark = initial_high_watermark(rules, checkpoint, start, is_intact);
        self.replica = new_replica(index, rules, high_watermark, &self.log);
        self.stop = Some(stop);
    }

    pub(crate) fn visit_epochs(&mut self, visit: Visit<'_>) {
        self.replica.visit_epochs(visit);
        for record in self.log.records_mut() {
            let mut epoch = record.epoch.into();
            visit(EpochMut::Leader(&mut epoch));
            record.epoch = epoch as u8;
        }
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
