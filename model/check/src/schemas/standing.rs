//! A real replica of `_schemas` at broker 0, which is asked whether it may answer a read (R6).

use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    Acks, DataLog, Effects, Event, Fetch, FetchPosition, Origin, Replica, View,
};
use kraft_model::schemas::Standing;
use kraft_model::{BrokerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition};

use crate::Mutated;

const EPOCH: LeaderEpoch = LeaderEpoch(2);

/// The partition. Its log begins with a record that an earlier leader may have acknowledged.
#[derive(Clone, Copy, Debug)]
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
}

#[cfg(test)]
mod tests {
    use super::*;

    fn situations() -> Vec<Situation> {
        let mut all = Vec::new();
        for replicas in 1..=5 {
            for in_sync in 1..=replicas {
                for min_isr in 1..=replicas + 1 {
                    let calm = Situation { replicas, min_isr, ..Situation::by_default(in_sync) };
                    for calm in [calm, Situation { known: 0, ..calm }] {
                        all.push(calm);
                        all.extend(
                            (in_sync < replicas).then_some(Situation { is_joining: true, ..calm }),
                        );
                    }
                }
            }
        }
        all
    }

    #[test]
    fn a_leader_answers_a_read_exactly_if_it_knows_all_acknowledged_changes() {
        let rules = Mutated::SHIPPED;
        for situation in situations() {
            let Situation { replicas, in_sync, min_isr, is_joining, .. } = situation;
            let (replica, log) = situation.replica(rules);
            let (standing, committed) = (
                situation.standing(rules).expect("the leader has a standing"),
                replica.high_watermark(),
            );
            // A successor comes from the ISR that the controller knows, or from the ELR while that ISR is too small.
            let electable = match in_sync < min_isr.min(replicas) {
                true => replicas,
                false => in_sync + i32::from(is_joining),
            };
            assert_eq!(
                (standing.epoch, standing.high_watermark, standing.end),
                (EPOCH, committed, log.end())
            );
            assert_eq!(
                standing.witnesses,
                Vec::from_iter((1..electable).map(NodeId)),
                "{situation:?}"
            );
            for confirmations in 0..electable {
                let knows_all = committed > Offset::ZERO && 1 + confirmations == electable;
                assert_eq!(
                    standing.is_current(confirmations as usize, rules),
                    knows_all,
                    "{situation:?}"
                );
            }
        }
    }

    #[test]
    fn a_follower_answers_no_read() {
        assert_eq!(
            Situation { leader: 1, ..Situation::by_default(3) }.standing(Mutated::SHIPPED),
            None
        );
    }
}
