//! A replica whose log may be wrong, or whose leader's may be (D2 to D4).
//!
//! ```text
//!  no leader ─────────────────────────────────────▶ Report(Ends)    ─▶ the longest log is elected
//!  leader with damaged records ───────────────────▶ Report(Damaged) ─▶ another member of the ISR leads
//!  follower with committed records ──┬─ Objection ▶ Report(Lacks)   ─▶ that follower leads
//!  Shorter ─▶ its log continues that ┘
//! ```

use crate::metadata::{Finding, LogReport};
use crate::{BrokerEpoch, Bug, EpochEnd, LeaderEpoch, NodeId, Offset, Rules};

use super::role::Role;
use super::{DataLog, Effect, Effects, Fetch, FetchOutcome, Objection, Replica, Timer};

impl<R: Rules> Replica<R> {
    pub(super) fn on_may_report<L: DataLog>(&mut self, log: &L, fx: &mut Effects) {
        self.health.may_report = true;
        // D6: from now on the leader waits for this replica's start.
        if self.fetching().is_some_and(|(_, position)| position.log_start != log.start()) {
            self.fetch(log, fx);
        }
    }

    /// What the controller must learn about this replica's log.
    pub fn log_report<L: DataLog>(&self, log: &L) -> Option<LogReport> {
        let partition = &self.view.partition;
        if !self.health.may_report || !partition.replicas.contains(&self.me) {
            return None;
        }
        let finding = match self.resigned_for() {
            Some((holder, epoch)) => Finding::Lacks { holder, epoch },
            // A member of the ELR is elected as soon as its broker is active.
            None if partition.leader.is_none() && !partition.elr.contains(&self.me) => {
                Finding::Ends(log_end(log))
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

    /// D3: the last epoch of a log that no other leader has confirmed since the process began.
    pub(super) fn unconfirmed_epoch<L: DataLog>(&self, log: &L) -> Option<LeaderEpoch> {
        let has_only_its_disk = self.health.may_report && !self.health.is_confirmed;
        has_only_its_disk.then(|| LeaderEpoch(log_end(log).epoch))
    }

    /// D3: the response to a follower with a longer log, while this leader's own may be an older copy and it has
    /// committed nothing in its epoch.
    pub(super) fn doubt<L: DataLog>(&self, log: &L, fetch: &Fetch) -> Option<FetchOutcome<Offset>> {
        let (Role::Leader(leader), position) = (&self.role, fetch.position) else { return None };
        let (epoch, end) = (leader.unconfirmed_epoch?, leader.epoch_start);
        let is_longer = position.offset > end.max(position.log_start)
            && (epoch..self.leader_epoch()).contains(&position.last_epoch);
        let hides =
            self.rules.injects(Bug::DeletionHidesRollback) && position.log_start < log.start();
        let doubts = is_longer
            && self.high_watermark <= end
            && !self.committed_isr().contains(&fetch.follower)
            && !hides
            && !self.rules.injects(Bug::ShorterLogLeads);
        let last = EpochEnd { epoch: epoch.0, end };
        doubts.then_some(FetchOutcome::Shorter { log_start: log.start(), last })
    }

    /// D3: this log leads if it continues the leader's, because nothing is lost then. One that has diverged may lack
    /// committed records, whatever its epochs are: a leader also commits records of earlier epochs.
    pub(super) fn on_shorter<L: DataLog>(
        &mut self,
        log: &mut L,
        leader_start: Offset,
        last: EpochEnd,
        fx: &mut Effects,
    ) {
        let Some(leader) = self.leader() else { return };
        let own = log.end_of_epoch(last.epoch);
        let is_known = LeaderEpoch(last.epoch) != LeaderEpoch::UNKNOWN;
        let continues = self.high_watermark >= last.end
            || (own.epoch == last.epoch && own.end >= last.end)
            || self.rules.injects(Bug::DivergedLogLeads);
        if !continues {
            let epoch = if is_known { last.epoch } else { log.last_epoch() };
            return self.on_diverging(log, EpochEnd { epoch, ..last }, fx);
        }
        // D6: the records that the leader has deleted must not return.
        if leader_start > log.start() && leader_start <= log.end() {
            self.high_watermark = self.high_watermark.max(leader_start);
            self.forget_committed_markers();
            log.advance_start(leader_start);
        }
        let (leader_epoch, log_start) = (self.leader_epoch(), Some(log.start()));
        let objection = Objection { leader_epoch, at: last.end, log_start };
        fx.push(Effect::Object { leader, objection });
        self.pause(fx);
    }

    /// D3: the leader resigns, unless it has committed other records at these offsets.
    pub(super) fn on_objection<L: DataLog>(
        &mut self,
        log: &L,
        (follower, epoch): (NodeId, BrokerEpoch),
        objection: Objection,
        fx: &mut Effects,
    ) {
        if !self.is_leader() || objection.leader_epoch != self.leader_epoch() {
            return;
        }
        if self.high_watermark > objection.at {
            fx.push(Effect::Overrule { follower, objection });
        } else if objection.log_start.is_none_or(|start| start >= log.start()) {
            // Otherwise the follower learns the new start with its next fetch.
            self.resign_for(log, follower, epoch, fx);
        }
    }

    /// Commits nothing more, and asks the controller to elect `holder`. One that cannot be elected yet asks again.
    fn resign_for<L: DataLog>(
        &mut self,
        log: &L,
        holder: NodeId,
        epoch: BrokerEpoch,
        fx: &mut Effects,
    ) {
        if self.registration(holder) == Some((epoch, true)) {
            self.health.resigned = Some((self.leader_epoch(), holder, epoch));
            self.become_idle(fx);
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

/// The end of `log`, with the epoch of its last record. An empty log has the epoch -1.
fn log_end<L: DataLog>(log: &L) -> EpochEnd {
    let epoch = if log.end() > log.start() { log.last_epoch() } else { LeaderEpoch::UNKNOWN.0 };
    EpochEnd { epoch, end: log.end() }
}
