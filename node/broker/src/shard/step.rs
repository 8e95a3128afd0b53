//! Steps a replica's machine with one event, and runs the effects.

use kraft_model::TopicPartition;
use kraft_model::log::Log;
use kraft_model::replica::{Effect, Event, Timer};

use super::Shard;
use super::dependencies::DiskFailure;
use super::hosted::HostedReplica;
use super::metrics::add;
use super::publish::Gauges;
use crate::shard::invariants::ReplicaMark;
use kraft_base::limits::{ALTER_PARTITION_BACKOFF, REFUSED_FETCH_BACKOFF, REPORT_INTERVAL};
use kraft_peer::{Repair, witness};
use kraft_records::Records;

impl Shard {
    /// Steps a partition's replica, if this shard has it and its disk works.
    pub(super) fn step(&mut self, id: TopicPartition, event: Event<Records>) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        if slot.is_offline {
            if matches!(event, Event::View(_) | Event::Timeout(Timer::Report)) {
                self.report_offline(id);
            }
            return;
        }
        let mut effects = std::mem::take(&mut self.effects);
        let HostedReplica { track, replica, log, .. } = slot;
        let before = ReplicaMark::of(replica);
        let place = (self.config.node_id, id);
        witness::with(|witness| witness.replica_event(place, replica, log, &event));
        let end = log.end();
        self.recorder.step(track, replica, log, event, &mut effects);
        // W1: records without timestamps are as old as their file.
        if log.end() != end && self.outside.clock.error_ms() != 0 {
            log.set_written_ms(self.outside.clock.now().ms);
        }
        // If the append has failed or an invariant is violated, no effect of the step may be
        // visible outside.
        if let Some(failure) = log.failure() {
            let failure = DiskFailure::from(failure);
            effects.clear();
            self.fail(id, &failure);
        } else if let Some(invariant) = before.violated(ReplicaMark::of(replica)) {
            effects.clear();
            effects.push(Effect::Violation(invariant));
        } else {
            witness::with(|witness| witness.replica(place, replica, log));
        }
        // First, so that a fetch after a producer's response has the records.
        if effects.contains(&Effect::WakeFetches) {
            self.watches.changed(id);
        }
        for effect in effects.drain(..) {
            self.run(id, effect);
        }
        self.effects = effects;
        if self.recorder.is_full() {
            self.write_trace();
        }
    }

    /// Writes the trace before any message is sent that depends on these steps.
    pub(super) fn write_trace(&mut self) {
        if let Err(error) = self.recorder.write() {
            tracing::error!(%error, "the trace has a gap");
            self.outside.broker.violation("the trace cannot be written");
        }
    }

    pub(super) fn run(&mut self, id: TopicPartition, effect: Effect) {
        match effect {
            Effect::ProduceResponse { request, result } => self.produces.reply(request, result),
            Effect::FetchResponse { follower, position, outcome } => {
                self.answer_follower(id, follower, position, outcome);
            }
            Effect::Fetch { leader, position } => {
                self.signs_of_life.note_change(self.now);
                self.fetch_from(leader, id, position);
            }
            Effect::StopFetching => self.fetchers.stop(id),
            Effect::AlterPartition(proposal) => self.alterations.propose(proposal),
            Effect::WakeFetches => {
                self.sessions.changed(id);
                self.held.changed(id);
                self.shares.changed(id);
                self.watermarks_moved.insert(id);
            }
            Effect::Flush => self.flushes.want(id),
            Effect::Truncated(to) => {
                tracing::info!(?id, %to, "the log is truncated");
                // The state of its producers ends at the damage, until the repair reads it again.
                if self.follow_suspicion(id) {
                    self.want_repair(id, None);
                }
            }
            Effect::SetTimer(timer) => {
                let after = match timer {
                    Timer::Lag(_) => self.config.replica_lag_time_max,
                    Timer::AlterRetry => ALTER_PARTITION_BACKOFF,
                    Timer::FetchRetry => REFUSED_FETCH_BACKOFF,
                    Timer::Report => REPORT_INTERVAL,
                };
                self.timers.set(id, timer, self.now, after);
            }
            Effect::CancelTimer(timer) => self.timers.cancel(id, timer),
            Effect::Became { leader, epoch } => {
                tracing::debug!(?id, leader, %epoch, "the replica has a new role");
                self.shares.changed(id);
                self.fit_purge_point(id);
                self.expect_followers(id, leader);
                self.observe_leadership(id);
                self.report_leadership(id, epoch, leader);
            }
            Effect::IsrChanged { shrunk: true } => add(&self.metrics.isr_shrinks, 1),
            Effect::IsrChanged { shrunk: false } => add(&self.metrics.isr_expands, 1),
            Effect::Reject { leader, why } => {
                tracing::warn!(?id, ?leader, "this replica does not follow its leader: {why}");
            }
            Effect::Violation(what) => {
                tracing::error!(?id, what, "a replica violates an invariant");
                self.outside.broker.violation(what);
            }
            Effect::Report(report) => self.reports.add(report),
            Effect::Object { leader, objection } => {
                let broker_epoch = self.broker_epoch();
                self.send_repair(leader, id, Repair::Objection { broker_epoch, objection });
            }
            Effect::Overrule { follower, objection } => self.overrule(id, follower, objection),
            Effect::Resigned { holder } => {
                self.count_resigned(id);
                tracing::warn!(?id, %holder, "this leader resigns, because a follower has records that it lacks");
            }
            Effect::GaveUp { from, to } => self.give_up(id, from, to),
        }
    }

    /// The followers of a new leader fetch only from now on, so their silence begins now.
    fn expect_followers(&mut self, id: TopicPartition, leads: bool) {
        if let Some(slot) = self.slots.get(&id)
            && leads
        {
            let followers = slot.partition.replicas.iter().filter(|&&replica| replica != self.me);
            followers.for_each(|&follower| self.router.activity.note(follower, self.now));
        }
    }

    /// The partition's disk has failed. The partition sends no more responses, and the process
    /// ends unless it has other disks.
    pub(super) fn fail(&mut self, id: TopicPartition, failure: &DiskFailure) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        // Also for a partition that is offline: an fsync can fail after the disk has become full.
        self.flushes.failed(failure);
        self.outside.broker.storage_failed(&slot.directory, failure);
        let (before, epoch) = (Gauges::of(slot), slot.replica.leader_epoch());
        if std::mem::replace(&mut slot.is_offline, true) {
            return;
        }
        self.count(id, before);
        self.report_leadership(id, epoch, false);
        self.fetchers.stop(id);
        self.alterations.forget(id);
        self.timers.forget(id);
        self.flushes.forget(id);
        self.held.changed(id);
        self.watches.changed(id);
        self.shares.changed(id);
        self.refuse_produces(id, kraft_model::ErrorCode::KafkaStorageError);
    }
}
