//! Sessions of members, and their removal.

use std::collections::BTreeSet;

use crate::{Bug, ErrorCode, Rules};

use super::active::Active;
use super::classic::{ClassicGroup, Phase};
use super::member::ParkedKind;
use super::request::{Caller, Connection, Leave, Response};
use super::service::{GroupService, Step};

impl GroupService {
    /// G32: renews the member's session. An error means that the member must join again.
    pub fn heartbeat<R: Rules>(
        active: &mut Active,
        caller: &Caller,
        step: &mut Step<'_, R>,
    ) -> Result<(), ErrorCode> {
        if caller.group.is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        let group = active.group(&caller.group).ok_or(ErrorCode::UnknownMemberId)?;
        group.check_member(&caller.member, caller.instance.as_deref())?;
        if caller.generation != group.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        group.touch(&caller.member, step);
        match group.phase {
            Phase::Preparing { .. } => Err(ErrorCode::RebalanceInProgress),
            Phase::Empty | Phase::Completing | Phase::Stable => Ok(()),
        }
    }

    /// G32: removes members, and returns a result for each. Administrators name static members only
    /// by their instance ids.
    pub fn leave<R: Rules>(
        &self,
        active: &mut Active,
        leave: &Leave,
        step: &mut Step<'_, R>,
    ) -> Result<Vec<Result<(), ErrorCode>>, ErrorCode> {
        if leave.group.is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        let mut group = active.take(&leave.group, step.latest());
        let mut leaving = BTreeSet::new();
        let results = leave.members.iter().map(|(member, instance)| {
            let is_new = leaving.insert(group.leaving(member, instance.as_deref())?);
            is_new.then_some(()).ok_or(ErrorCode::UnknownMemberId)
        });
        let results = results.collect();
        group.remove(leaving, self, "a member has left", step);
        active.put(group);
        Ok(results)
    }

    /// G24, G22: a member's session has expired, or no client has joined with a new member id in time.
    pub(crate) fn session_ended<R: Rules>(
        &self,
        active: &mut Active,
        group: &str,
        member: String,
        step: &mut Step<'_, R>,
    ) {
        let mut group = active.take(group, step.latest());
        group.remove([member], self, "the session of a member has expired", step);
        active.put(group);
    }

    /// G30: removes members that have not sent SyncGroup in time, even if they send heartbeats.
    pub(crate) fn sync_timed_out<R: Rules>(
        &self,
        active: &mut Active,
        group: &str,
        step: &mut Step<'_, R>,
    ) {
        let mut group = active.take(group, step.latest());
        let late = group.members_that(|member| member.owes_sync);
        group.remove(late, self, "a member has not sent SyncGroup in time", step);
        active.put(group);
    }

    /// G17: a connection has closed, so its waiting requests are answered. Members keep their
    /// sessions, and can repeat their requests. A member that was in no generation yet is removed,
    /// because its client may not know the member id.
    pub fn disconnected<R: Rules>(
        &self,
        active: &mut Active,
        group: &str,
        connection: Connection,
        step: &mut Step<'_, R>,
    ) {
        let mut group = active.take(group, step.latest());
        let waited = group.members_that(|member| {
            member.parked.as_ref().is_some_and(|parked| parked.connection == connection)
        });
        let mut gone = Vec::new();
        for id in waited {
            group.supersede(&id, step);
            group.touch(&id, step);
            if group.members[&id].is_new && group.members[&id].instance.is_none() {
                gone.push(id);
            }
        }
        group.remove(gone, self, "the connection of a new member has closed", step);
        active.put(group);
    }
}

impl ClassicGroup {
    /// The member that a LeaveGroup request names by member id, instance id, or both.
    fn leaving(&self, member: &str, instance: Option<&str>) -> Result<String, ErrorCode> {
        if member.is_empty() {
            let member = instance.and_then(|instance| self.static_member(instance));
            return member.map(str::to_owned).ok_or(ErrorCode::UnknownMemberId);
        }
        if !self.pending.contains(member) {
            self.check_member(member, instance)?;
        }
        Ok(member.to_owned())
    }

    /// Removes members, and member ids with which no client has joined. This can complete a
    /// rebalance (G26).
    pub fn remove<R: Rules>(
        &mut self,
        ids: impl IntoIterator<Item = String>,
        service: &GroupService,
        why: &'static str,
        step: &mut Step<'_, R>,
    ) {
        let (mut members, mut pending) = (false, false);
        for id in ids {
            if let Some(member) = self.remove_member(&id) {
                members = true;
                if let Some(parked) = member.parked {
                    parked.refuse(ErrorCode::UnknownMemberId, "", step);
                }
            } else if self.remove_pending(&id) {
                pending = true;
            } else {
                continue;
            }
            step.cancel_timer(self.session_key(&id).after(0));
        }
        let rules = step.rules();
        match self.phase {
            Phase::Completing | Phase::Stable if members => self.rebalance(service, why, step),
            Phase::Preparing { .. }
                if (members && !rules.injects(Bug::RemovalDoesNotComplete))
                    || (pending && !rules.injects(Bug::PendingExpiryDoesNotComplete)) =>
            {
                self.complete_join_if_due(service, step);
            }
            _ => {}
        }
    }

    /// G17: a client sends no other request while one is waiting. If it does, the connection of the
    /// waiting request is lost, so that request is answered.
    pub(crate) fn supersede<R: Rules>(&mut self, id: &str, step: &mut Step<'_, R>) {
        let parked = self.progress(id, |member| member.parked.take()).flatten();
        if let Some(parked) = parked.filter(|_| !step.rules().injects(Bug::ParkedTwice)) {
            if parked.kind == ParkedKind::Sync {
                self.progress(id, |member| member.owes_sync = true);
            }
            step.reply(parked.request, Response::NotCoordinator);
        }
    }
}
