//! The leader: appending, answering fetches, moving the high watermark, acknowledging.

use crate::metadata::Partition;
use crate::producer::Producer;
use crate::{Bug, ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Rules};

use super::producer_checks::SequenceCheck;
use super::progress::Progress;
use super::role::Role;
use super::waiting::Written;
use super::{
    Acks, Appended, BatchHeader, DataLog, Effect, Effects, Event, Fetch, FetchOutcome, Origin,
    Replica, RequestId,
};

impl<R: Rules> Replica<R> {
    pub(super) fn on_append<L: DataLog>(
        &mut self,
        log: &mut L,
        request: RequestId,
        batch: L::Batch,
        acks: Acks,
        origin: Origin,
        fx: &mut Effects,
    ) {
        let before = log.end();
        match self.write(log, batch, acks, origin) {
            Ok(written) => self.acknowledge(log, request, written, acks, fx),
            Err(error) => fx.push(Effect::ProduceResponse { request, result: Err(error) }),
        }
        if log.end() != before {
            if self.view.flush_before_ack {
                fx.push(Effect::Flush);
            }
            self.watch_lag(log, fx);
            self.advance_and_acknowledge(log, fx);
        }
    }

    /// Checks L7, R1, I5, M1, I4, I2, T23, I3 and T25 in this order, then appends.
    fn write<L: DataLog>(
        &mut self,
        log: &mut L,
        batch: L::Batch,
        acks: Acks,
        origin: Origin,
    ) -> Result<Written, ErrorCode> {
        if !self.is_leader() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        if let Origin::Coordinator(decided_in) | Origin::Registry { epoch: decided_in, .. } = origin
            && !self.rules.injects(Bug::AppendInLaterEpoch)
        {
            self.check_epoch(Some(decided_in))?;
        }
        if !origin.may_append_at(log.end(), self.rules) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if acks == Acks::All
            && !self.has_enough_replicas()
            && !self.rules.injects(Bug::AppendUnderMinIsr)
        {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        if let Origin::Mirror { own } = origin {
            return self.write_mirrored(log, batch, own);
        }
        if let Some(result) = self.keep_out_of_mirror(log, origin) {
            return result;
        }
        let producer = L::headers(&batch).next().and_then(|header| header.producer);
        let log_start = log.start();
        let (base, epoch) = (log.end(), self.leader_epoch());
        let checked = producer.map(|it| self.producers.check(self.rules, origin, &it)).transpose();
        if checked.is_err() && self.rules.injects(Bug::StateBeforeAppend) {
            self.producers.replay(&BatchHeader { base, end: base.plus(1), epoch, producer });
        }
        if let Some(SequenceCheck::Duplicate(original)) = checked? {
            let appended = Appended { base: original.base, log_start, duplicate: true };
            return Ok(Written { appended, end: original.end });
        }
        if let (Role::Leader(leader), Some(batch)) = (&mut self.role, producer) {
            if checked == Ok(Some(SequenceCheck::Unknown)) && !leader.first_batches.is_next(&batch)
            {
                // T25: all clients send a batch again after this error.
                return Err(ErrorCode::NotEnoughReplicas);
            }
            leader.first_batches.remove(batch.id);
        }
        log.append_as_leader(epoch, batch);
        let end = log.end();
        let ended = self.producers.replay_and_look(&BatchHeader { base, end, epoch, producer });
        self.note_ended(log, ended);
        Ok(Written { appended: Appended { base, log_start, duplicate: false }, end })
    }

    fn acknowledge<L: DataLog>(
        &mut self,
        log: &L,
        request: RequestId,
        written: Written,
        acks: Acks,
        fx: &mut Effects,
    ) {
        let (own_end, high_watermark) = (self.own_end(log), self.high_watermark);
        let Written { appended, end } = written;
        // I2: a duplicate is acknowledged only when the original is committed.
        let waits = !appended.duplicate || !self.rules.injects(Bug::DuplicateAboveHighWatermark);
        let Role::Leader(leader) = &mut self.role else { return };
        match acks {
            Acks::All if end > high_watermark && waits => {
                leader.waiting.commit.push(request, end, appended);
            }
            Acks::Leader if end > own_end => leader.waiting.flush.push(request, end, appended),
            // For acks=0 the response goes to the shell only, which closes the connection if the
            // batch was refused.
            Acks::All | Acks::Leader | Acks::None => {
                fx.push(Effect::ProduceResponse { request, result: Ok(appended) });
            }
        }
    }

    /// T25: the event for a batch of transaction version 1 that has arrived, before the transaction's coordinator
    /// is asked. `None` if the log shows which batch is the producer's next one.
    pub fn announcement<B>(&self, producer: Producer, sequence: i32) -> Option<Event<B>> {
        let Producer { id, epoch } = producer;
        let event = Event::Announced { producer: id, epoch, sequence };
        self.may_be_first(id, epoch, sequence).then_some(event)
    }

    fn may_be_first(&self, id: ProducerId, epoch: ProducerEpoch, sequence: i32) -> bool {
        sequence >= 0 && self.producers.lacks_sequence(id, epoch)
    }

    /// T25
    pub(super) fn on_announced(&mut self, id: ProducerId, epoch: ProducerEpoch, sequence: i32) {
        if self.may_be_first(id, epoch, sequence)
            && let Role::Leader(leader) = &mut self.role
        {
            leader.first_batches.note(id, epoch, sequence);
        }
    }

    /// The client's timeout is over. Its records stay in the log and may still be committed.
    pub(super) fn on_request_expired(&mut self, request: RequestId, fx: &mut Effects) {
        let enough = self.has_enough_replicas();
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.waiting.commit.remove(request) || leader.waiting.flush.remove(request) {
            let error = if enough {
                ErrorCode::RequestTimedOut
            } else {
                ErrorCode::NotEnoughReplicasAfterAppend
            };
            fx.push(Effect::ProduceResponse { request, result: Err(error) });
        }
    }

    pub(super) fn on_fetch<L: DataLog>(&mut self, log: &mut L, fetch: Fetch, fx: &mut Effects) {
        let outcome = match self.refuse_fetch(log, &fetch) {
            Some(refusal @ (FetchOutcome::Diverging(_) | FetchOutcome::OutOfRange { .. })) => {
                self.offer_handover(log, &fetch).unwrap_or_else(|| self.with_producers(refusal))
            }
            Some(refusal) => refusal,
            None => {
                self.observe_fetch(log, &fetch, fx);
                FetchOutcome::Records {
                    records: fetch.position.offset,
                    high_watermark: self.high_watermark,
                    log_start: log.start(),
                }
            }
        };
        let Fetch { follower, position, .. } = fetch;
        fx.push(Effect::FetchResponse { follower, position, outcome });
    }

    /// I1: a follower whose log begins again never gets the deleted batches, but their producers may still repeat them.
    fn with_producers(&self, refusal: FetchOutcome<Offset>) -> FetchOutcome<Offset> {
        let FetchOutcome::OutOfRange { log_start, end } = refusal else { return refusal };
        let producers = self.producers.below(log_start);
        if producers.is_empty() || self.rules.injects(Bug::RestartWithoutProducers) {
            return refusal;
        }
        FetchOutcome::OutOfRangeWithProducers { log_start, end, producers: Box::new(producers) }
    }

    /// L4, F1: the response to a fetch that gets no records.
    fn refuse_fetch<L: DataLog>(&self, log: &L, fetch: &Fetch) -> Option<FetchOutcome<Offset>> {
        let position = &fetch.position;
        let refused = |error| Some(FetchOutcome::Refused(error));
        if !self.is_leader() {
            return refused(ErrorCode::NotLeaderOrFollower);
        }
        if position.leader_epoch < self.leader_epoch() && !self.rules.injects(Bug::SkipLeaderEpoch)
        {
            return refused(ErrorCode::FencedLeaderEpoch);
        }
        if position.leader_epoch > self.leader_epoch() {
            return refused(ErrorCode::UnknownLeaderEpoch);
        }
        let Some(follower) = self.follower(fetch.follower) else {
            // The follower may already have the metadata of an assignment that is still missing
            // here.
            return refused(ErrorCode::UnknownLeaderEpoch);
        };
        if follower.fetched && fetch.broker_epoch < follower.broker_epoch {
            return refused(ErrorCode::StaleBrokerEpoch);
        }
        let out_of_range =
            Some(FetchOutcome::OutOfRange { log_start: log.start(), end: log.end() });
        if position.last_epoch != LeaderEpoch::UNKNOWN && !self.rules.injects(Bug::IgnoreDivergence)
        {
            let divergence = log.end_of_epoch(position.last_epoch.0);
            if divergence.epoch < position.last_epoch.0 || divergence.end < position.offset {
                return Some(FetchOutcome::Diverging(divergence));
            }
            // The follower's last epoch is deleted here, so the logs cannot be compared. Those of the ISR were
            // compared before the high watermark, and with it the start, could move.
            if divergence.end == log.start() && !self.committed_isr().contains(&fetch.follower) {
                return out_of_range;
            }
        }
        if position.offset < log.start() || position.offset > log.end() {
            return out_of_range;
        }
        None
    }

    /// A valid fetch means that the follower has all records below its position. Repeated fetches
    /// from the same position, the most frequent case, cost no more than this.
    fn observe_fetch<L: DataLog>(&mut self, log: &L, fetch: &Fetch, fx: &mut Effects) {
        let end = log.end();
        let Some(follower) = self.followers.iter_mut().find(|one| one.node == fetch.follower)
        else {
            return;
        };
        let has_start = fetch.position.log_start >= log.start() || !self.rules.compares_logs();
        let has_moved = std::mem::replace(&mut follower.has_start, has_start) != has_start;
        if follower.observe(fetch.position.offset, fetch.broker_epoch, end) || has_moved {
            self.propose_isr(log, fx);
            self.advance_and_acknowledge(log, fx);
        }
    }

    /// L2: the high watermark cannot pass unflushed records, and no append may come that asks for their flush.
    pub(super) fn flush_earlier_records<L: DataLog>(&self, log: &L, fx: &mut Effects) {
        if self.is_leader() && self.own_end(log) < log.end() {
            fx.push(Effect::Flush);
        }
    }

    /// The leader's log was flushed.
    pub(super) fn on_flushed<L: DataLog>(&mut self, log: &mut L, fx: &mut Effects) {
        if self.is_leader() {
            self.advance_and_acknowledge(log, fx);
        } else {
            self.fetch_after_flush(log, fx);
        }
    }

    /// The partition has changed within this leader epoch, or one of its brokers has.
    pub(super) fn on_partition_changed<L: DataLog>(
        &mut self,
        log: &L,
        before: &Partition,
        fx: &mut Effects,
    ) {
        if self.view.partition.partition_epoch > before.partition_epoch {
            self.fit_followers();
            self.on_new_isr(log, before.isr, fx);
        } else {
            self.propose_isr(log, fx);
            self.advance_and_acknowledge(log, fx);
        }
    }

    /// Moves the high watermark as far as possible, and acknowledges the requests that waited for
    /// it.
    pub(super) fn advance_and_acknowledge<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        let own_end = self.own_end(log);
        let enough = self.has_enough_replicas() || self.rules.injects(Bug::AppendUnderMinIsr);
        self.high_watermark = self.next_high_watermark(own_end);
        self.forget_committed_markers();
        let Role::Leader(leader) = &mut self.role else { return };
        let error = (!enough).then_some(ErrorCode::NotEnoughReplicasAfterAppend);
        leader.waiting.commit.release(self.high_watermark, error, fx);
        leader.waiting.flush.release(own_end, None, fx);
    }

    /// L2: the high watermark is the smallest log end in the maximal ISR. It does not move while
    /// the ISR is too small: records that are committed by fewer than min.insync.replicas could be
    /// lost with them.
    fn next_high_watermark(&self, own_end: Offset) -> Offset {
        let now = self.high_watermark;
        if !self.has_enough_replicas() && !self.rules.injects(Bug::HwUnderMinIsr) {
            return now;
        }
        let holders = self.followers.iter().filter(|follower| self.is_waited_for(follower));
        holders
            .map(|follower| if follower.fetched { follower.end } else { now })
            .fold(own_end, Offset::min)
            .max(now)
    }

    /// Whether the high watermark waits for this follower. It does if the follower is in the ISR,
    /// or in the proposed one, or could be proposed if no proposal were open.
    fn is_waited_for(&self, follower: &Progress) -> bool {
        let Role::Leader(leader) = &self.role else { return true };
        let may_enter =
            || leader.proposal.may_contain(follower.node) || self.may_join(leader, follower);
        self.committed_isr().contains(&follower.node)
            || may_enter() && !self.rules.injects(Bug::HwOverCommittedIsr)
    }

    /// Up to where the leader's own log counts as written.
    fn own_end<L: DataLog>(&self, log: &L) -> Offset {
        if self.view.flush_before_ack { log.flushed().min(log.end()) } else { log.end() }
    }

    fn follower(&self, node: crate::NodeId) -> Option<&Progress> {
        self.followers.iter().find(|follower| follower.node == node)
    }
}
