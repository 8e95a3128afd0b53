//! A replica whose log may be wrong, or whose leader's may be (D2 to D4).
//!
//! In Kafka a follower always truncates to its leader's log. Here a leader that has lost records hands the partition over to
//! a follower that still has them. The replicas report to the controller, which elects:
//!
//! | who | what it finds | its report | who then leads |
//! |---|---|---|---|
//! | any replica | the partition has no leader and no eligible replica | `Ends` | the longest log |
//! | the leader | its records are damaged | `Damaged` | another member of the ISR |
//! | the leader | a follower has sent an [`Objection`] | `Lacks` | that follower |
//!
//! A follower objects in place of a truncation below its high watermark. After a power failure it may not know that offset, so a
//! leader whose log is [unconfirmed](UnconfirmedLog) answers a longer log with [`ShorterLog`], and the follower objects if its log
//! continues the leader's. A leader that has committed other records at these offsets stays, and overrules the objection.

use crate::metadata::{Finding, LogReport};
use crate::{BrokerEpoch, Bug, EpochEnd, LeaderEpoch, NodeId, Offset, Rules};

use super::role::{Role, UnconfirmedLog};
use super::{
    DataLog, Effect, Effects, Fetch, FetchOutcome, FetchPosition, Objection, Replica, ShorterLog,
    Timer,
};

impl<R: Rules> Replica<R> {
    /// What the controller must learn about this replica's log.
    pub fn log_report<L: DataLog>(&self, log: &L) -> Option<LogReport> {
        let partition = &self.view.partition;
        if !self.rules.compares_logs() || !partition.replicas.contains(&self.me) {
            return None;
        }
        let finding = match self.resigned_for() {
            Some((holder, epoch)) => Finding::Lacks { holder, epoch },
            // A member of the ELR is elected as soon as its broker is active.
            None if partition.leader.is_none() && !partition.elr.contains(&self.me) => {
                Finding::Ends(part_below(log, log.end()))
            }
            None if self.is_leader() && self.health.is_damaged => {
                partition.successor(self.me, |node| self.is_active(node))?;
                Finding::Damaged
            }
            None => return None,
        };
        Some(LogReport { id: self.id, leader_epoch: partition.leader_epoch, finding })
    }

    /// Reports have no response, so they are repeated while their reason lasts.
    pub(super) fn report<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        let report = self.log_report(log);
        match (report, self.health.is_reporting) {
            (Some(report), _) => {
                fx.extend([Effect::Report(report), Effect::SetTimer(Timer::Report)])
            }
            (None, true) => fx.push(Effect::CancelTimer(Timer::Report)),
            (None, false) => {}
        }
        self.health.is_reporting = report.is_some();
    }

    pub(super) fn resigned_for(&self) -> Option<(NodeId, BrokerEpoch)> {
        let (epoch, holder, registration) = self.health.resigned?;
        (epoch == self.leader_epoch()).then_some((holder, registration))
    }

    /// D3: the log of a new leader, unless it was eligible and another leader has confirmed it since the process began.
    pub(super) fn unconfirmed_log<L: DataLog>(&self, log: &L) -> Option<UnconfirmedLog> {
        let was_eligible =
            !self.view.partition.recovering || self.rules.injects(Bug::StandInIsTrusted);
        let is_confirmed = was_eligible && self.health.is_confirmed;
        (self.rules.compares_logs() && !is_confirmed)
            .then(|| UnconfirmedLog { last: part_below(log, log.end()), was_eligible })
    }

    /// D3: the response to a follower with a longer log, in place of its truncation.
    pub(super) fn offer_handover<L: DataLog>(
        &self,
        log: &L,
        fetch: &Fetch,
    ) -> Option<FetchOutcome<Offset>> {
        let Role::Leader(leader) = &self.role else { return None };
        let UnconfirmedLog { last, was_eligible } = leader.unconfirmed?;
        let has_committed_own_records = self.high_watermark > last.end;
        let is_in_isr = self.committed_isr().contains(&fetch.follower);
        if has_committed_own_records || is_in_isr || !self.is_longer(&fetch.position, last) {
            return None;
        }
        if self.rules.injects(Bug::ShorterLogLeads)
            || self.rules.injects(Bug::DeletionHidesRollback)
                && fetch.position.log_start < log.start()
        {
            return None;
        }
        // A leader also commits records of earlier epochs, so a log with a later epoch may lack some.
        let keeps_all = was_eligible || self.high_watermark == last.end;
        let kept = if keeps_all { last } else { part_below(log, self.high_watermark) };
        Some(FetchOutcome::Shorter(ShorterLog { start: log.start(), kept }))
    }

    /// Whether a follower has uncommitted records of earlier leaders, and its log ends later than `last`.
    fn is_longer(&self, follower: &FetchPosition, last: EpochEnd) -> bool {
        (follower.last_epoch.0, follower.offset) > (last.epoch, last.end)
            && follower.last_epoch < self.leader_epoch()
            && follower.offset > self.high_watermark.max(follower.log_start)
    }

    /// D3: this follower asks to lead if it has the records that the leader must keep.
    pub(super) fn on_shorter<L: DataLog>(
        &mut self,
        log: &mut L,
        leader: NodeId,
        other: ShorterLog,
        fx: &mut Effects,
    ) {
        let ShorterLog { start, kept } = other;
        let own = log.end_of_epoch(kept.epoch);
        let has_them =
            self.high_watermark >= kept.end || (own.epoch == kept.epoch && own.end >= kept.end);
        if !has_them && !self.rules.injects(Bug::DivergedLogLeads) {
            let is_known = LeaderEpoch(kept.epoch) != LeaderEpoch::UNKNOWN;
            let epoch = if is_known { kept.epoch } else { log.last_epoch() };
            return self.on_diverging(log, EpochEnd { epoch, ..kept }, fx);
        }
        // As the successor it is eligible, so it must have these records as a member of the ISR has them.
        if log.flushed() < kept.end.min(log.end()) && !self.rules.injects(Bug::SuccessorUnflushed) {
            fx.push(Effect::Flush);
            return self.pause(fx);
        }
        // D6: the records that the leader has deleted must not return.
        if start > log.start() && start <= log.end() {
            self.high_watermark = self.high_watermark.max(start);
            self.forget_committed_markers();
            log.advance_start(start);
        }
        let (leader_epoch, log_start) = (self.leader_epoch(), Some(log.start()));
        let objection = Objection { leader_epoch, at: kept.end, log_start };
        fx.push(Effect::Object { leader, objection });
        self.pause(fx);
    }

    /// D3: the leader resigns, unless it has committed other records at these offsets.
    pub(super) fn on_objection<L: DataLog>(
        &mut self,
        log: &mut L,
        (follower, epoch): (NodeId, BrokerEpoch),
        objection: Objection,
        fx: &mut Effects,
    ) {
        if !self.is_leader() || objection.leader_epoch != self.leader_epoch() {
            return;
        }
        let has_committed = self.high_watermark > objection.at;
        match objection.log_start {
            None if has_committed => fx.push(Effect::Overrule { follower, objection }),
            // The response to its next fetch tells the follower what has changed.
            Some(start) if has_committed || start < log.start() => {}
            _ => self.resign_for(log, follower, epoch, fx),
        }
    }

    /// Commits nothing more, and asks the controller to elect `holder`. One that cannot be elected yet asks again.
    fn resign_for<L: DataLog>(
        &mut self,
        log: &mut L,
        holder: NodeId,
        epoch: BrokerEpoch,
        fx: &mut Effects,
    ) {
        let Role::Leader(leader) = &self.role else { return };
        let own_records = leader.epoch_start.max(self.high_watermark);
        if self.registration(holder) == Some((epoch, true)) {
            self.health.resigned = Some((self.leader_epoch(), holder, epoch));
            self.become_idle(fx);
            // Their epoch would make this log look longer than that of the holder.
            if !self.rules.injects(Bug::ResignedKeepsTail) {
                self.truncate(log, own_records, fx);
            }
            fx.push(Effect::Resigned { holder });
            self.report(log, fx);
        }
    }

    /// D3: two sets of records were committed at the same offsets, and the leader's count.
    pub(super) fn on_overruled(&mut self, leader: NodeId, objection: Objection, fx: &mut Effects) {
        let is_current = self.is_follower()
            && (self.leader(), self.leader_epoch()) == (Some(leader), objection.leader_epoch);
        if is_current && objection.at < self.high_watermark {
            fx.push(Effect::GaveUp { from: objection.at, to: self.high_watermark });
            self.high_watermark = objection.at;
        }
    }

    /// D9: the records that were missing may have changed the state of producers and transactions.
    pub(super) fn on_repaired<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        self.producers = log.producers_at(log.end());
        fx.push(Effect::WakeFetches);
    }

    fn is_active(&self, node: NodeId) -> bool {
        self.registration(node).is_some_and(|(_, is_active)| is_active)
    }
}

/// The part of `log` below `end`, with the epoch of its last record. An empty part has the epoch -1.
fn part_below<L: DataLog>(log: &L, end: Offset) -> EpochEnd {
    if end <= log.start() {
        return EpochEnd { epoch: LeaderEpoch::UNKNOWN.0, end };
    }
    let mut epoch = log.last_epoch();
    while let Some(earlier) = Some(log.end_of_epoch(epoch - 1)).filter(|it| it.end >= end) {
        epoch = earlier.epoch;
    }
    EpochEnd { epoch, end }
}
