//! Steps a replica's machine with one event, and runs the effects.

use kraft_base::limits::{ALTER_PARTITION_BACKOFF, REFUSED_FETCH_BACKOFF, REPORT_INTERVAL};
use kraft_model::cleaner::PurgePoint;
use kraft_model::log::Log;
use kraft_model::replica::{Effect, Event, Timer};
use kraft_model::{Offset, TopicPartition};
use kraft_peer::{Repair, witness};
use kraft_records::Records;

use super::Core;
use super::hosted::HostedReplica;
use super::invariants::ReplicaMark;
use super::notice::Notice;
use crate::shard::dependencies::DiskFailure;
use crate::shard::metrics::add;

impl Core {
    /// Steps a partition's replica, if this shard has it and its disk works.
    pub(crate) fn step(&mut self, id: TopicPartition, event: Event<Records>) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        if slot.is_offline {
            if matches!(event, Event::View(_) | Event::Timeout(Timer::Report)) {
                self.report_offline(id);
            }
            return;
        }
        let mut effects = std::mem::take(&mut self.effects);
        let HostedReplica { track, replica, log, commit_wait, .. } = slot;
        let before = ReplicaMark::of(replica);
        let place = (self.config.node_id, id);
        witness::with(|witness| witness.replica_event(place, replica, log, &event));
        let end = log.end();
        self.recorder.step(track, replica, log, event, &mut effects);
        // Records that wait for a larger ISR are visible in the metadata.
        match replica.is_leader() && !replica.is_under_min_isr() {
            true => commit_wait.note(replica.high_watermark(), log.end(), self.now),
            false => *commit_wait = Default::default(),
        }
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
        self.settle_found_records(id);
        // First, so that a fetch after a producer's response has the records.
        if effects.contains(&Effect::WakeFetches) {
            self.watchers.changes.changed(id);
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
    pub(crate) fn write_trace(&mut self) {
        if let Err(error) = self.recorder.write() {
            tracing::error!(%error, "the trace has a gap");
            self.outside.broker.violation("the trace cannot be written");
        }
    }

    fn run(&mut self, id: TopicPartition, effect: Effect) {
        match effect {
            Effect::ProduceResponse { request, result } => {
                self.notify(Notice::ProduceResponse(request, result))
            }
            Effect::FetchResponse { follower, position, outcome } => {
                self.notify(Notice::FetchResponse { id, follower, position, outcome });
            }
            Effect::Fetch { leader, position } => self.notify(Notice::Fetch(id, leader, position)),
            Effect::StopFetching => self.notify(Notice::StopFetching(id)),
            Effect::AlterPartition(proposal) => self.notify(Notice::AlterPartition(proposal)),
            Effect::WakeFetches => self.notify(Notice::Changed(id)),
            Effect::Flush => self.notify(Notice::WantsFlush(id)),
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
                self.notify(Notice::NewRole(id));
                self.fit_purge_point(id);
                self.expect_followers(id, leader);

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
            Effect::Report(report) => self.notify(Notice::Report(report)),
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
            let followers = slot.partition.replicas.iter().filter(|&&replica| replica != self.me());
            followers.for_each(|&follower| self.outside.router.activity.note(follower, self.now));
        }
    }

    /// C14: a replica that was elected while it copied the log writes other records below the point that it has taken.
    fn fit_purge_point(&mut self, id: TopicPartition) {
        if let Some(slot) = self.slots.get_mut(&id).filter(|slot| slot.replica.is_leader()) {
            slot.log.set_purge_point(slot.log.purge_point().min(PurgePoint(slot.end())));
        }
    }

    /// Moves a log's start up to `to` and steps the replica with it.
    pub(crate) fn move_start(&mut self, id: TopicPartition, to: Offset) {
        use kraft_model::replica::DataLog;
        let start = self.slots.get(&id).map(HostedReplica::start);
        let Some(start) = start.filter(|start| *start < to) else { return };
        self.note_deleted(id, start..to);
        if let Some(slot) = self.slots.get_mut(&id) {
            slot.log.advance_start(to);
        }
        self.step(id, Event::StartMoved(to));
    }
}
