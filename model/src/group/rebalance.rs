//! The beginning and the end of rebalances.

use std::collections::BTreeMap;

use crate::limits::{MIN_ABSENCE_MILLISECONDS, QUIET_JOIN_MILLISECONDS};
use crate::{ErrorCode, Rules};

use super::classic::{ClassicGroup, Phase};
use super::event::Report;
use super::member::{Member, Parked, ParkedKind};
use super::service::{GroupService, Step};

impl ClassicGroup {
    /// Begins a rebalance: all members must join again. Members that wait for an assignment receive
    /// an error at once, the others with their next heartbeat.
    pub(crate) fn rebalance<R: Rules>(
        &mut self,
        service: &GroupService,
        why: &'static str,
        step: &mut Step<'_, R>,
    ) {
        step.report(Report::Rebalance { group: self.name.clone(), why });
        let is_first = self.phase == Phase::Empty;
        self.phase = Phase::Preparing { is_first };
        step.cancel_timer(self.sync_key().after(0));
        for (member, parked) in self.release(ParkedKind::Sync, step) {
            parked.refuse(ErrorCode::RebalanceInProgress, &member, step);
        }
        for id in self.members_that(|member| member.owes_sync) {
            self.progress(&id, |member| member.owes_sync = false);
        }
        if is_first {
            step.set_timer(self.join_key().after(service.config.initial_rebalance_delay));
            self.wait_for_quiet(step);
        } else {
            step.set_timer(self.join_key().after(self.rebalance_timeout()));
            self.complete_join_if_due(service, step);
        }
    }

    /// G25: another member has joined a new group, so further ones may follow.
    pub(crate) fn wait_for_quiet<R: Rules>(&self, step: &mut Step<'_, R>) {
        if self.phase == (Phase::Preparing { is_first: true }) {
            step.set_timer(self.quiet_key().after(QUIET_JOIN_MILLISECONDS));
        }
    }

    /// Ends the wait of all members with a request of this kind. The caller must respond to these
    /// requests.
    pub fn release<R: Rules>(
        &mut self,
        kind: ParkedKind,
        step: &mut Step<'_, R>,
    ) -> Vec<(String, Parked)> {
        let waits = |member: &Member| member.parked.as_ref().is_some_and(|it| it.kind == kind);
        self.members_that(waits).into_iter().filter_map(|id| self.release_one(id, step)).collect()
    }

    /// The same for one member, with a request of any kind.
    pub(super) fn release_one<R: Rules>(
        &mut self,
        id: String,
        step: &mut Step<'_, R>,
    ) -> Option<(String, Parked)> {
        let parked = self.progress(&id, |member| member.parked.take()).flatten();
        self.touch(&id, step);
        parked.map(|parked| (id, parked))
    }

    /// G26: completes the rebalance if all members have joined, and no client still has to join
    /// with its new member id. A new group also waits for further members (G25).
    pub(crate) fn complete_join_if_due<R: Rules>(
        &mut self,
        service: &GroupService,
        step: &mut Step<'_, R>,
    ) {
        let Phase::Preparing { is_first } = self.phase else { return };
        let has_everybody = self.pending.is_empty() && self.tally().joined == self.members.len();
        if self.members.is_empty() || (!is_first && has_everybody) {
            self.complete_join(service, step);
        }
    }

    /// G27: begins the next generation without the members that have not joined. Static members
    /// stay, because their processes may be restarting.
    pub(crate) fn complete_join<R: Rules>(
        &mut self,
        service: &GroupService,
        step: &mut Step<'_, R>,
    ) {
        step.cancel_timer(self.quiet_key().after(0));
        step.cancel_timer(self.join_key().after(0));
        for absent in self.members_that(|member| !member.has_joined() && member.instance.is_none())
        {
            self.remove_member(&absent);
            step.cancel_timer(self.session_key(&absent).after(0));
        }
        if self.members.is_empty() {
            return self.become_empty(service, step);
        }
        if !self.members.get(&self.leader).is_some_and(Member::has_joined) {
            let mut members = self.members.iter();
            let Some((leader, _)) = members.find(|(_, member)| member.has_joined()) else {
                // Only static members are left, and none of them has joined.
                self.phase = Phase::Preparing { is_first: false };
                let after = self.rebalance_timeout().max(MIN_ABSENCE_MILLISECONDS);
                return step.set_timer(self.join_key().after(after));
            };
            self.leader = leader.clone();
        }
        self.generation = next(self.generation);
        self.protocol = self.elect_protocol();
        self.phase = Phase::Completing;
        for (member, parked) in self.release(ParkedKind::Join, step) {
            self.answer_join(parked.request, self.joined(&member), step);
        }
        let (generation, members) = (self.generation, self.members.len());
        step.report(Report::Joined { group: self.name.clone(), generation, members });
    }

    /// The last member has left. The record contains the time, from which the age of the offsets is
    /// counted (O9).
    fn become_empty<R: Rules>(&mut self, service: &GroupService, step: &mut Step<'_, R>) {
        self.phase = Phase::Empty;
        self.generation = next(self.generation);
        self.protocol.clear();
        self.leader.clear();
        step.append(vec![self.record(BTreeMap::new(), service.now)]);
    }
}

/// Clients interpret a negative generation as "no generation".
fn next(generation: i32) -> i32 {
    generation.checked_add(1).unwrap_or_default()
}
