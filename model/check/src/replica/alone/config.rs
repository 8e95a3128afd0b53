//! The configurations: each explores a few kinds of events, and tries others in every state.

use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::small_log::SmallLog;
use kraft_model::replica::{DataLog, Event, Replica, View};
use kraft_model::{BrokerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition};

use super::events::*;
use super::known::{Input, Known, ME, OTHERS, Proposal};
use super::state::{State, batch};
use crate::frame::Witness;
use crate::judged::{Findings, Menu};
use crate::{Configuration, Mutated, Tier, configuration};

#[derive(Clone)]
pub(super) struct AloneModel {
    pub name: &'static str,
    pub about: &'static str,
    pub rules: Mutated,
    pub replicas: i32,
    pub flushes: bool,
    /// At the start: the leader, the epochs of the log's records, and the checkpoint of the high watermark.
    pub begins: (Option<NodeId>, &'static [u8], i64),
    /// The bounds.
    pub records: i64,
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    pub steps: &'static [Menu<State, Input>],
    pub probes: &'static [Menu<State, Input>],
    pub witnesses: &'static [Witness<AloneModel>],
}

impl AloneModel {
    pub(super) fn initial(&self) -> State {
        let ((leader, epochs, checkpoint), mut log) = (self.begins, SmallLog::default());
        log.append(batch(Offset::ZERO, epochs));
        log.flush();
        let (id, producers) = (TopicPartition::default(), log.producers_at(log.end()));
        let replica = Replica::new(self.rules, id, ME, Offset(checkpoint), producers);
        let mut state = State {
            replica,
            log,
            known: Known::new(!self.rules.is_kafka),
            findings: Findings::default(),
        };
        let replicas = (0..self.replicas).map(NodeId).collect();
        let leader_epoch = LeaderEpoch(log.last_epoch());
        state.step(&Event::View(Box::new(View {
            partition: Partition {
                replicas,
                isr: replicas,
                leader,
                leader_epoch,
                ..Partition::default()
            },
            min_isr: 2,
            brokers: replicas.iter().map(|&node| (node, BrokerEpoch(0), true)).collect(),
            flush_before_ack: self.flushes,
        })));
        state
    }

    pub(super) fn allows(&self, state: &State) -> bool {
        let partition = &state.known.view.partition;
        state.log.end().0 <= self.records
            && partition.leader_epoch.0 <= self.leader_epoch
            && partition.partition_epoch.0 <= self.partition_epoch
    }
}

pub(super) const ACKS: AloneModel = AloneModel {
    name: "replica-alone-acks",
    about: "acks=0, 1 and all with flushes, duplicates and timeouts",
    rules: Mutated::SHIPPED,
    replicas: 2,
    flushes: true,
    begins: (Some(ME), &[], 0),
    records: 2,
    leader_epoch: 1,
    partition_epoch: 1,
    steps: &[requests, resends, fetches, completions, elections, isr_records],
    probes: &[appends, announcements, coordinators, rare_metadata, deletions],
    witnesses: &[("three requests wait", |_, state| state.known.requests.len() == 3)],
};

pub(super) const ISR: AloneModel = AloneModel {
    name: "replica-alone-isr",
    about: "lag timers, fencing, and every response to a proposal",
    replicas: 2,
    flushes: false,
    records: 2,
    leader_epoch: 0,
    partition_epoch: 2,
    steps: &[appends, fetches, completions, decisions, isr_records, registrations],
    probes: &[odd_decisions, odd_fetchers, housekeeping, elections, rare_metadata],
    witnesses: &[("a follower is refused for the ISR", |_, state| {
        state.known.term.proposal == Proposal::Refused && !state.known.is_in_isr(OTHERS[0])
    })],
    ..ACKS
};

pub(super) const THREE: AloneModel = AloneModel {
    name: "replica-alone-three",
    about: "one follower leaves the ISR while the other joins",
    replicas: 3,
    begins: (Some(ME), &[0], 0),
    partition_epoch: 1,
    steps: &[appends, fetches, completions, decisions, isr_records],
    probes: &[registrations],
    ..ISR
};

pub(super) const FOLLOWER: AloneModel = AloneModel {
    name: "replica-alone-follower",
    about: "any response of a leader, with flushes, by Kafka's rules without objections",
    rules: Mutated::KAFKA,
    begins: (None, &[0], 2),
    records: 3,
    leader_epoch: 2,
    partition_epoch: 2,
    steps: &[elections, unclean_elections, records, mismatches, completions],
    probes: &[late_responses, housekeeping, rare_metadata, appends, odd_fetchers],
    witnesses: &[("the log begins again behind its end", |_, state| {
        state.log.start().0 == 3 && state.known.follows()
    })],
    ..ACKS
};

pub(super) const OBJECTOR: AloneModel = AloneModel {
    name: "replica-alone-objector",
    about: "any response of a leader, with objections",
    rules: Mutated::SHIPPED,
    flushes: false,
    steps: &[elections, unclean_elections, records, mismatches, completions, overrulings],
    probes: &[late_responses, objections, odd_logs],
    ..FOLLOWER
};

pub(super) const DOUBTS: AloneModel = AloneModel {
    name: "replica-alone-doubts",
    about: "followers with any log, objections, deletions and damage",
    flushes: false,
    begins: (Some(OTHERS[0]), &[0, 1], 1),
    records: 3,
    leader_epoch: 2,
    partition_epoch: 2,
    steps: &[
        elections,
        unclean_elections,
        isr_records,
        appends,
        fetches,
        deletions,
        objections,
        damage,
    ],
    probes: &[odd_logs, odd_fetchers, registrations, rare_metadata, completions, overrulings],
    witnesses: &[("the leader resigns", |_, state| state.known.resigned_for.is_some())],
    ..ACKS
};

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(ACKS, Tier::Quick),
        configuration!(ISR, Tier::Quick),
        configuration!(THREE, Tier::Quick),
        configuration!(FOLLOWER, Tier::Quick),
        configuration!(OBJECTOR, Tier::Quick),
        configuration!(DOUBTS, Tier::Quick),
    ]
}
