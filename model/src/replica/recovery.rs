//! A replica whose log may be wrong, or whose leader's may be (D2 to D4).
//!
//! ```text
//!  no leader ─────────────────────────────────────▶ Report(Ends)    ─▶ the longest log is elected
//!  leader with damaged records ───────────────────▶ Report(Damaged) ─▶ another member of the ISR leads
//!  follower with committed records ── Objection ─┐
//!  follower with a longer log ──────── Fetch ────┴▶ Report(Lacks)   ─▶ that follower leads
//! ```

use crate::metadata::{Finding, LogReport};
use crate::{BrokerEpoch, Bug, EpochEnd, LeaderEpoch, NodeId, Offset, Rules};

use super::role::Role;
use super::{DataLog, Effect, Effects, Fetch, Objection, Replica, Timer};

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
                Finding::Ends(log_end(log, log.end()))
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

    /// D3: whether this follower's log is longer than the one with which this leader was elected after its restart.
    /// Such a log has all committed records, as long as none of this epoch is committed. The leader's own may be an
    /// older copy.
    pub(super) fn is_outdone_by<L: DataLog>(&self, log: &L, fetch: &Fetch) -> bool {
        let (Role::Leader(leader), position) = (&self.role, fetch.position) else { return false };
        let has_only_its_disk = self.health.may_report && !self.health.is_confirmed;
        if !has_only_its_disk || self.high_watermark > leader.epoch_start {
            return false;
        }
        let own = log_end(log, leader.epoch_start);
        position.last_epoch != LeaderEpoch::UNKNOWN
            && position.last_epoch < self.leader_epoch()
            && (position.last_epoch.0, position.offset) > (own.epoch, own.end)
            // D6: otherwise deleted records would return.
            && position.log_start >= log.start()
            && !self.committed_isr().contains(&fetch.follower)
            && !self.rules.injects(Bug::ShorterLogLeads)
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
        } else {
            self.resign_for(log, follower, epoch, fx);
        }
    }

    /// Commits nothing more, and asks the controller to elect `holder`. One that cannot be elected yet asks again.
    pub(super) fn resign_for<L: DataLog>(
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

/// The end of the part of `log` below `end`, with the epoch of its last record. An empty part has the epoch -1.
fn log_end<L: DataLog>(log: &L, end: Offset) -> EpochEnd {
    let mut last = EpochEnd { epoch: log.last_epoch(), end: log.end() };
    while last.end > end.max(log.start()) {
        last = log.end_of_epoch(last.epoch - 1);
    }
    if last.end > log.start() { last } else { EpochEnd { epoch: LeaderEpoch::UNKNOWN.0, end } }
}
