//! The follower: fetches from its leader, appends, and truncates where the logs diverge (L4, F1).

use crate::log::Extent;
use crate::{Bug, EpochEnd, LeaderEpoch, NodeId, Offset, Rules};

use super::role::{FetchState, Follower, Role};
use super::{
    DataLog, Effect, Effects, FetchOutcome, FetchPosition, Fetched, Objection, Producers, Replica,
    Timer,
};

impl<R: Rules> Replica<R> {
    /// Fetches from the log's end on. With `log.flush` all records must be flushed first, because
    /// the fetch acknowledges them.
    pub(super) fn fetch<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        let position = self.position(log);
        let waits = self.view.flush_before_ack && log.flushed() < log.end();
        let Role::Follower(follower) = &mut self.role else { return };
        if waits {
            follower.fetch_state = FetchState::WaitingForFlush;
            fx.push(Effect::Flush);
        } else {
            follower.fetch_state = FetchState::Fetching(position);
            fx.push(Effect::Fetch { leader: follower.leader, position });
        }
    }

    pub(super) fn fetch_after_flush<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        if let Role::Follower(Follower { fetch_state: FetchState::WaitingForFlush, .. }) = self.role
        {
            self.fetch(log, fx);
        }
    }

    fn position<L: DataLog>(&self, log: &L) -> FetchPosition {
        let (log_start, offset) = (log.start(), log.end());
        let tells_epoch = offset > log_start && !self.rules.injects(Bug::TruncateToHighWatermark);
        let last_epoch =
            if tells_epoch { LeaderEpoch(log.last_epoch()) } else { LeaderEpoch::UNKNOWN };
        FetchPosition { leader_epoch: self.leader_epoch(), offset, last_epoch, log_start }
    }

    pub(super) fn on_fetched<L: DataLog>(
        &mut self,
        log: &mut L,
        leader: NodeId,
        answer: Fetched<L::Batch>,
        fx: &mut Effects,
    ) {
        let Role::Follower(follower) = &self.role else { return };
        // L4: a response is used only if it continues this log in this epoch.
        let current = follower.leader == leader
            && follower.fetch_state == FetchState::Fetching(answer.position);
        if !current && !self.rules.injects(Bug::StaleFetchResponse) {
            return;
        }
        match answer.outcome {
            FetchOutcome::Records { records, high_watermark, log_start } => {
                self.append_fetched(log, records, high_watermark, log_start, fx);
            }
            FetchOutcome::Diverging(leader_end) => self.on_diverging(log, leader_end, fx),
            FetchOutcome::OutOfRange { log_start, end } => {
                self.on_out_of_range(log, log_start, end, &Producers::default(), fx);
            }
            FetchOutcome::OutOfRangeWithProducers { log_start, end, producers } => {
                self.on_out_of_range(log, log_start, end, &producers, fx);
            }
            FetchOutcome::Refused(_) => self.pause(fx),
            FetchOutcome::Shorter(other) => self.on_shorter(log, leader, other, fx),
        }
    }

    fn append_fetched<L: DataLog>(
        &mut self,
        log: &mut L,
        records: L::Batch,
        high_watermark: Offset,
        log_start: Offset,
        fx: &mut Effects,
    ) {
        let (has_records, own_start) = (!is_empty(&records), log.start());
        if has_records {
            if records.base() != log.end() && !self.rules.injects(Bug::StaleFetchResponse) {
                if !begins_inside(log, &records, log_start)
                    || self.rules.injects(Bug::RefuseBeginInside)
                {
                    // These are not the requested records. The leader has made an error; try again
                    // later.
                    return self.pause(fx);
                }
                // An empty log has its producers from a leader. One with records may have skipped markers.
                let producers = if own_start == log.end() {
                    self.producers.clone()
                } else {
                    Producers::default()
                };
                // The log's visible start stays where it was, or moves to the leader's.
                self.restart_log(log, records.base(), &producers);
            }
            let headers = L::headers(&records);
            let ended: Vec<_> =
                headers.filter_map(|header| self.producers.replay_and_look(&header)).collect();
            log.append(records);
            self.note_ended(log, ended);
        }
        self.high_watermark = self.high_watermark.max(high_watermark.min(log.end()));
        self.forget_committed_markers();
        let log_start = log_start.max(own_start).min(self.high_watermark);
        if log_start > log.start() {
            log.advance_start(log_start);
        }
        self.health.is_confirmed = self.rules.compares_logs();
        // D6: the leader waits for the new start.
        if has_records || (self.rules.compares_logs() && log.start() > own_start) {
            self.fetch(log, fx);
        }
    }

    /// Truncates to the last offset at which the logs can agree. If this follower does not have the
    /// epoch that the leader names, the next fetch leads further back (KIP-279). Such a response
    /// contains no high watermark.
    pub(super) fn on_diverging<L: DataLog>(
        &mut self,
        log: &mut L,
        leader_end: EpochEnd,
        fx: &mut Effects,
    ) {
        let own_end = log.end_of_epoch(leader_end.epoch).end;
        let to = leader_end.end.min(own_end).max(log.start());
        if to >= log.end() {
            return self.pause(fx);
        }
        if self.holds_committed(to) {
            return self.reject(leader_end.end.min(own_end), fx);
        }
        self.truncate(log, to, fx);
        self.fetch(log, fx);
    }

    pub(super) fn truncate<L: DataLog>(&mut self, log: &mut L, to: Offset, fx: &mut Effects) {
        if to >= log.end() {
            return;
        }
        log.truncate(to);
        self.high_watermark = self.high_watermark.min(log.end());
        self.reload_producers(log);
        fx.push(Effect::Truncated(log.end()));
    }

    /// I1: `producers` replace this replica's own. Some of its records may never have been committed, and the markers of
    /// open transactions may be among the records that this log skips.
    fn restart_log<L: DataLog>(&mut self, log: &mut L, start: Offset, producers: &Producers) {
        self.producers = producers.below(start);
        log.restart_with(start, &self.producers);
        self.ending.clear();
    }

    /// I1: the producer state must not contain batches that were truncated.
    fn reload_producers<L: DataLog>(&mut self, log: &L) {
        if self.producers.reach_beyond(log.end()) && !self.rules.injects(Bug::KeepProducerState) {
            self.producers = log.producers_at(log.end());
            self.ending.retain(|ended| ended.marker < log.end());
        }
    }

    /// F1: if the follower's log has no record from the leader's start on, it restarts at the leader's
    /// start. If it is longer than the leader's and the epochs do not show where they diverge, it
    /// is truncated to the leader's end.
    fn on_out_of_range<L: DataLog>(
        &mut self,
        log: &mut L,
        leader_start: Offset,
        leader_end: Offset,
        producers: &Producers,
        fx: &mut Effects,
    ) {
        let end = log.end();
        if end > leader_end && self.holds_committed(leader_end) {
            return self.reject(leader_end, fx);
        }
        if end > leader_end && leader_end >= log.start() {
            self.truncate(log, leader_end, fx);
        } else if (end <= leader_start && log.start() < leader_start) || end > leader_end {
            self.restart_log(log, leader_start, producers);
            self.high_watermark = leader_start;
            fx.push(Effect::Truncated(leader_start));
        } else {
            return self.pause(fx);
        }
        self.fetch(log, fx);
    }

    /// D3: whether a truncation to `to` would remove committed records. By Kafka's rules a replica outside the
    /// ISR must assume an unclean election.
    fn holds_committed(&self, to: Offset) -> bool {
        let objects = self.rules.compares_logs() && !self.rules.injects(Bug::TruncateCommitted);
        to < self.high_watermark && (objects || self.committed_isr().contains(&self.me))
    }

    /// The leader lacks the committed records from `at` on. This replica keeps its own.
    fn reject(&mut self, at: Offset, fx: &mut Effects) {
        let leader = self.view.partition.leader;
        if let Some(leader) = leader.filter(|_| self.rules.compares_logs()) {
            let objection = Objection { leader_epoch: self.leader_epoch(), at, log_start: None };
            fx.push(Effect::Object { leader, objection });
            return self.pause(fx);
        }
        fx.push(Effect::Reject {
            leader,
            why: "it lacks committed records that this in-sync replica has: its log was damaged or restored",
        });
        self.pause(fx);
    }

    /// Waits before the next fetch. Either leader or follower has old metadata, which will be
    /// replaced soon.
    pub(super) fn pause(&mut self, fx: &mut Effects) {
        let Role::Follower(follower) = &mut self.role else { return };
        follower.fetch_state = FetchState::Refused;
        fx.push(Effect::StopFetching);
        fx.push(Effect::SetTimer(Timer::FetchRetry));
    }

    pub(super) fn on_fetch_retry<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        if let Role::Follower(Follower { fetch_state: FetchState::Refused, .. }) = self.role {
            self.fetch(log, fx);
        }
    }

    pub(super) fn on_fetch_failed(
        &mut self,
        leader: NodeId,
        position: FetchPosition,
        fx: &mut Effects,
    ) {
        let Role::Follower(follower) = &self.role else { return };
        if follower.leader == leader && follower.fetch_state == FetchState::Fetching(position) {
            fx.push(Effect::Fetch { leader, position });
        }
    }
}

/// F1: whether the log ends inside the first batch of `records`, and has no record that the leader still
/// has. That happens if DeleteRecords has moved the leader's start into a batch, because batches are
/// sent whole.
fn begins_inside<L: DataLog>(log: &L, records: &L::Batch, leader_start: Offset) -> bool {
    let end = log.end();
    end <= leader_start.max(log.start()) && (records.base()..records.end()).contains(&end)
}

/// Whether there are no records.
fn is_empty<B: Extent>(records: &B) -> bool {
    records.end() <= records.base()
}
