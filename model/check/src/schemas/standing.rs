//! The `schemas-standing` model: when a replica of `_schemas` may answer a read, in partitions of each size (R6).
//!
//! The only step chooses the partition. A real replica of broker 0 gets into that situation, and is asked for its standing.

use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    Acks, DataLog, Effects, Event, Fetch, FetchPosition, Origin, Replica, View,
};
use kraft_model::schemas::Standing;
use kraft_model::{BrokerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition};

use crate::frame::{Invariant, Witness, model, properties, rule_of};
use crate::{Checked, Mutated};

const REPLICAS: i32 = 5;
const EPOCH: LeaderEpoch = LeaderEpoch(2);

#[derive(Clone, Debug)]
pub(super) struct StandingModel {
    name: &'static str,
    rules: Mutated,
}

pub(super) const STANDING: StandingModel =
    StandingModel { name: "schemas-standing", rules: Mutated::SHIPPED };

/// The partition. Its log begins with a record that an earlier leader may have acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Situation {
    replicas: i32,
    in_sync: i32,
    min_isr: i32,
    leader: i32,
    /// The high watermark with which broker 0 starts.
    known: i64,
    /// Whether the first replica outside the ISR has fetched all records, so that a leader proposes it.
    is_joining: bool,
}

type State = Option<Situation>;
type Action = Situation;

model!(StandingModel {
    initial: |_| None,
    actions: |_, state, actions| {
        if state.is_none() {
            list_situations(actions);
        }
    },
    next: |_, _, situation| Some(Some(situation)),
    properties: |_| properties(INVARIANTS, WITNESSES),
});

const EXACT: &str = "a leader answers a read exactly if it knows all acknowledged changes";

const INVARIANTS: &[Invariant<StandingModel>] = &[(
    EXACT,
    |model, state| state.is_none_or(|situation| situation.is_exact(model.rules)),
    "R6: a leader answers when it has caught up, and none of its possible successors knows a later epoch",
)];

const WITNESSES: [Witness<StandingModel>; 2] = [
    ("a leader has not caught up", |model, state| {
        standing(model, state).is_some_and(|standing| !standing.has_caught_up)
    }),
    ("a leader with enough replicas needs a witness outside its ISR", |model, state| {
        let (Some(situation), Some(standing)) = (state, standing(model, state)) else {
            return false;
        };
        situation.in_sync >= situation.min_isr
            && standing.witnesses.contains(&NodeId(situation.in_sync))
    }),
];

fn standing(model: &StandingModel, state: &State) -> Option<Standing> {
    state.as_ref()?.standing(model.rules)
}

fn list_situations(all: &mut Vec<Situation>) {
    for replicas in 1..=REPLICAS {
        for in_sync in 1..=replicas {
            for min_isr in 1..=replicas + 1 {
                for leader in 0..in_sync.min(2) {
                    for known in [0, 1] {
                        let calm = Situation {
                            replicas,
                            in_sync,
                            min_isr,
                            leader,
                            known,
                            is_joining: false,
                        };
                        all.push(calm);
                        if in_sync < replicas {
                            all.push(Situation { is_joining: true, ..calm });
                        }
                    }
                }
            }
        }
    }
}

impl Situation {
    /// Broker 0 has caught up as the leader of three replicas, with `min.insync.replicas=2`.
    pub(super) fn by_default(in_sync: i32) -> Situation {
        Situation { replicas: 3, in_sync, min_isr: 2, leader: 0, known: 1, is_joining: false }
    }

    pub(super) fn standing(self, rules: Mutated) -> Option<Standing> {
        let (replica, log) = self.replica(rules);
        Standing::of(&replica, &log).ok()
    }

    fn replica(self, rules: Mutated) -> (Replica<Mutated>, SmallLog) {
        let mut log = SmallLog::default();
        Situation { leader: 0, known: 0, ..self }.start(rules, LeaderEpoch(0), &mut log);
        let mut replica = self.start(rules, EPOCH, &mut log);
        if self.is_joining {
            let position = FetchPosition {
                leader_epoch: EPOCH,
                offset: log.end(),
                last_epoch: LeaderEpoch(log.last_epoch()),
                log_start: Offset::ZERO,
            };
            let fetch =
                Fetch { follower: NodeId(self.in_sync), broker_epoch: BrokerEpoch(0), position };
            replica.step(&mut log, Event::Fetch(fetch), &mut Effects::new());
        }
        (replica, log)
    }

    /// Starts broker 0. It appends a record if it leads.
    fn start(
        self,
        rules: Mutated,
        leader_epoch: LeaderEpoch,
        log: &mut SmallLog,
    ) -> Replica<Mutated> {
        let partition = Partition {
            replicas: (0..self.replicas).map(NodeId).collect(),
            isr: (0..self.in_sync).map(NodeId).collect(),
            leader: Some(NodeId(self.leader)),
            leader_epoch,
            ..Partition::default()
        };
        let brokers = (0..self.replicas).map(|id| (NodeId(id), BrokerEpoch(0), true)).collect();
        let view = View { partition, min_isr: self.min_isr, brokers, flush_before_ack: false };
        let (id, producers) = (TopicPartition::default(), log.producers_at(log.end()));
        let mut replica = Replica::new(rules, id, NodeId(0), Offset(self.known), producers);
        let batch = SmallBatch::new(0, None);
        let append = Event::Append { request: 0, batch, acks: Acks::None, origin: Origin::Client };
        for event in [Event::View(Box::new(view)), append] {
            replica.step(log, event, &mut Effects::new());
        }
        replica
    }

    fn is_exact(self, rules: Mutated) -> bool {
        let (replica, log) = self.replica(rules);
        let Ok(standing) = Standing::of(&replica, &log) else { return self.leader != 0 };
        let committed = replica.high_watermark();
        // A successor comes from the ISR that the controller knows, or from the ELR while that ISR is too small.
        let electable = match self.in_sync < self.min_isr.min(self.replicas) {
            true => self.replicas,
            false => self.in_sync + i32::from(self.is_joining),
        };
        let is_exact_with = |confirmations: i32| {
            standing.is_current(confirmations as usize, rules)
                == (committed > Offset::ZERO && 1 + confirmations == electable)
        };
        self.leader == 0
            && (standing.epoch, standing.high_watermark, standing.end)
                == (EPOCH, committed, log.end())
            && standing.witnesses.iter().copied().eq((1..electable).map(NodeId))
            && (0..electable).all(is_exact_with)
    }
}

impl Checked for StandingModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        format!(
            "1 to {REPLICAS} replicas, each size of the ISR, with and without a proposed member, each min.insync.replicas"
        )
    }

    fn describe_step(&self, _: &State, situation: &Action, after: &State) -> String {
        let Situation { replicas, in_sync, min_isr, leader, known, is_joining } = situation;
        let joining = if *is_joining { " and one catches up" } else { "" };
        let needed = standing(self, after).and_then(|standing| {
            (0..=standing.witnesses.len()).find(|count| standing.is_current(*count, self.rules))
        });
        let answer = needed
            .map_or("no read".to_owned(), |count| format!("a read after {count} confirmations"));
        format!(
            "broker {leader} leads {replicas} replicas, of which {in_sync} are in sync{joining}, with min.insync.replicas={min_isr}\n\
             broker 0 starts with one record and the high watermark {known}, and answers {answer}"
        )
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::Bug;

    use super::{EXACT, STANDING};
    use crate::negative_control::{by_bug, invariants_of, negative_controls};

    negative_controls! {
        invariants_of(&STANDING);

        a_read_without_witnesses_is_detected: EXACT => by_bug(Bug::ReadFromDeposed, STANDING),
        an_early_read_is_detected: EXACT => by_bug(Bug::ReadBeforeCatchingUp, STANDING),
    }
}
