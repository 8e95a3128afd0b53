//! The producer and its requests.

use kraft_model::log::Log;
use kraft_model::replica::small_log::{SmallBatch, SmallKind};
use kraft_model::replica::{Acks, Event, Origin};
use kraft_model::transaction::TransactionVersion;
use kraft_model::{LeaderEpoch, Offset};

use super::config::ReplicaModel;
use super::controller::BROKERS;
use super::shell::Produce;
use super::state::State;
use crate::observed::has_each_record_once;

/// `producer.id.expiration.ms`
const EXPIRATION_MS: i64 = 10;

impl ReplicaModel {
    /// With an idempotent producer if the model has resends. The marker of a transaction has a higher epoch
    /// than its record.
    fn batch(&self, value: u8) -> SmallBatch {
        let mut batch = SmallBatch::new(value, (self.left.resends > 0).then_some((1, value)));
        if self.is_transaction {
            let record = &mut batch.records[0];
            record.kind = if value == 0 { SmallKind::Transactional } else { SmallKind::Abort };
            record.producer_epoch = value;
        }
        batch
    }

    fn origin(&self, value: u8) -> Origin {
        match value {
            _ if !self.is_transaction => Origin::Client,
            0 => Origin::Joined { since: Offset::ZERO, version: TransactionVersion::Two },
            _ => Origin::Marker(TransactionVersion::Two),
        }
    }

    pub(super) fn append(&self, state: &mut State, leader: usize, acks: Acks) {
        state.left.appends -= 1;
        self.send_last(state, leader, acks);
    }

    pub(super) fn resend(&self, state: &mut State, leader: usize) {
        state.left.resends -= 1;
        self.send_last(state, leader, Acks::All);
    }

    /// The leader must refuse the record. Otherwise the history notes it.
    pub(super) fn append_late(&self, state: &mut State, leader: usize) {
        let value = self.left.appends - state.left.appends;
        state.left.late_appends -= 1;
        let end = state.brokers[leader].log.end();
        let decided = LeaderEpoch(state.brokers[leader].replica.leader_epoch().0 - 1);
        let (request, batch) = (Produce { value, acks: Acks::All }, self.batch(value));
        let origin = Origin::Coordinator(decided);
        self.send(state, leader, request, batch, origin);
        state.history.appended_late |= state.brokers[leader].log.end() != end;
    }

    fn send_last(&self, state: &mut State, leader: usize, acks: Acks) {
        let Some(value) = (self.left.appends - state.left.appends).checked_sub(1) else { return };
        self.send(state, leader, Produce { value, acks }, self.batch(value), self.origin(value));
    }

    pub(super) fn send(
        &self,
        state: &mut State,
        leader: usize,
        request: Produce,
        batch: SmallBatch,
        origin: Origin,
    ) {
        state.change_shells(|shells| shells.brokers[leader].requests.push(request));
        let event = Event::Append { request: request.id(), batch, acks: request.acks, origin };
        self.step(state, leader, event);
    }

    /// A probe: a leader recognises a duplicate until its producer expires, and the expiry shows consumers no open transaction.
    pub(super) fn expiry_is_harmless(&self, before: &State) -> bool {
        let check = |now| Event::ProducersChecked { now, expiration: EXPIRATION_MS };
        (0..BROKERS).filter(|&index| before.brokers[index].replica.is_leader()).all(|leader| {
            let readable = |state: &State| {
                let broker = &state.brokers[leader];
                broker.replica.readable(&broker.log, None)
            };
            let mut in_time = before.clone();
            self.step(&mut in_time, leader, check(0));
            self.step(&mut in_time, leader, check(EXPIRATION_MS - 1));
            let mut expired = in_time.clone();
            self.step(&mut expired, leader, check(EXPIRATION_MS));
            // Until then the search itself sends the duplicate, which makes a clearer counterexample.
            if before.left.resends == 0 {
                self.send_last(&mut in_time, leader, Acks::All);
            }
            has_each_record_once(&in_time.brokers[leader].log)
                && readable(&expired) == readable(before)
        })
    }
}
