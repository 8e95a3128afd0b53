//! The state of the model, and the steps of its replicas.

use std::hash::{Hash, Hasher};

use kraft_model::inline::InlineVec;
use kraft_model::log::Log;
use kraft_model::metadata::partition::Restart;
use kraft_model::replica::small_log::{SmallBatch, SmallLog, SmallRecord};
use kraft_model::replica::{DataLog, Effect, Effects, Event, Replica};
use kraft_model::{LeaderEpoch, Offset, TopicPartition};

use super::DamageModel;
use super::controller::{BROKERS, Controller, node};
use crate::Mutated;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub brokers: [Broker; BROKERS],
    pub controller: Controller,
    pub history: History,
    pub left: Budget,
    pub rules: Mutated,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broker {
    /// While it is stopped: what its next registration will say.
    pub stopped: Option<Restart>,
    pub replica: Replica<Mutated>,
    pub log: SmallLog,
    /// Its first record cannot be read until another replica has sent it (D9).
    pub has_hole: bool,
}

impl Hash for Broker {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.stopped, self.log, self.has_hole).hash(state);
        self.replica.hash_variable_state(state);
    }
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Budget {
    pub appends: u8,
    pub stops: u8,
    pub harms: u8,
    pub deletions: u8,
    /// The producer is idempotent if it can send a record again.
    pub resends: u8,
    pub holes: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct History {
    /// By offset. Records that only the harmed broker had are dropped with the harm.
    pub committed: InlineVec<SmallRecord, 4>,
    /// The highest start that a leader has chosen, and the highest that a client was told.
    pub chosen_start: Offset,
    pub confirmed_start: Offset,
    /// The broker whose log is shorter without showing it.
    pub rolled_back: Option<usize>,
    /// A follower has truncated a committed record although something showed that the leader was wrong.
    pub has_truncated: bool,
    /// A follower has copied a new record from that broker or its stand-in.
    pub has_spread: bool,
    pub has_compared_logs: bool,
    /// The logs that the controller compared had diverged. Their ends do not show which one has the committed records.
    pub has_compared_diverged_logs: bool,
    pub has_handed_over: bool,
    /// The last leader epoch that began with an unclean election.
    pub stand_in: Option<LeaderEpoch>,
    /// The sequence number of the idempotent producer's next record. Other producers have none.
    pub sequence: Option<u8>,
    /// A leader has acknowledged a record that is not committed at that offset.
    pub has_false_receipt: bool,
    /// A leader with a hole has left the ISR.
    pub has_given_way: bool,
}

impl Broker {
    /// A new process with this log.
    pub fn new(index: usize, rules: Mutated, log: SmallLog, high_watermark: Offset) -> Broker {
        let (id, producers) = (TopicPartition::default(), log.producers_at(log.end()));
        let replica = Replica::new(rules, id, node(index), high_watermark, producers);
        Broker { stopped: None, replica, log, has_hole: false }
    }
}

impl State {
    pub fn initial(model: &DamageModel) -> State {
        let (rules, left) = (model.rules, model.left);
        let broker = |index| Broker::new(index, rules, SmallLog::default(), Offset::ZERO);
        let history = History { sequence: (left.resends > 0).then_some(0), ..History::default() };
        let controller = Controller::new(rules, model.min_isr);
        let mut state =
            State { brokers: std::array::from_fn(broker), controller, history, left, rules };
        (0..BROKERS).for_each(|index| state.replay(index));
        state
    }

    pub fn replay(&mut self, index: usize) {
        self.step(index, Event::View(Box::new(self.controller.view())));
    }

    /// Steps a replica, and notes what its clients can see afterwards.
    pub fn step(&mut self, index: usize, event: Event<SmallBatch>) -> Effects {
        let (Broker { replica, log, .. }, mut effects) = (&mut self.brokers[index], Effects::new());
        replica.step(log, event, &mut effects);
        replica.forget_irrelevant_state(false);
        // No power fails here.
        log.flush();
        let history = &mut self.history;
        if replica.is_leader() {
            let offsets = (history.committed.len() as i64..replica.high_watermark().0).map(Offset);
            offsets.map_while(|offset| log.at(offset)).for_each(|it| history.committed.push(it));
        }
        for effect in &effects {
            if let Effect::ProduceResponse { request, result: Ok(appended) } = effect {
                let record = history.committed.get(appended.base.0 as usize);
                history.has_false_receipt |= history.sequence.is_some()
                    && record.is_none_or(|it| u64::from(it.value) != *request);
            }
        }
        if replica.is_start_replicated() {
            history.confirmed_start = history.confirmed_start.max(log.start());
        }
        effects
    }

    /// The offsets of the committed records that this log has.
    pub(crate) fn held(&self, log: &SmallLog) -> Vec<Offset> {
        let committed = (0..).map(Offset).zip(self.history.committed.iter());
        committed.filter(|(at, record)| log.at(*at) == Some(**record)).map(|(at, _)| at).collect()
    }

    /// Whether a committed record is on some broker, or a leader has deleted it.
    pub(crate) fn is_kept(&self, offset: Offset) -> bool {
        offset < self.history.chosen_start
            || self.brokers.iter().any(|broker| self.held(&broker.log).contains(&offset))
    }
}
