//! Requests of classic members to a group of the consumer protocol.

use std::collections::BTreeSet;

use crate::coordinator::RequestId;
use crate::group::active::Active;
use crate::group::consumer::{Consumer, ConsumerGroup, MemberPhase, revocation};
use crate::group::protocols::CONSUMER;
use crate::group::request::{Caller, Leave, Request, Response, Sync, Synced};
use crate::group::service::{GroupService, Step};
use crate::{ErrorCode, Rules};

use super::partitions::assignment;

impl GroupService {
    /// N22: responds to a member of the classic protocol, if its group speaks the other one.
    /// Returns all other requests.
    pub(crate) fn serve_classic_member<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        request: Request,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) -> Option<Request> {
        let name = match &request {
            Request::Join(join) => &join.group,
            Request::Sync(sync) => &sync.caller.group,
            Request::Heartbeat(caller) => &caller.group,
            Request::Leave(leave) => &leave.group,
            _ => return Some(request),
        };
        let group = step.latest().consumer_group(name).filter(|group| group.has_members());
        let Some(group) = group.cloned() else { return Some(request) };
        match request {
            Request::Join(join) => return self.join_consumers(active, id, join, entropy, step),
            Request::Sync(sync) => {
                let result = self.sync_consumer(active, &group, &sync, step);
                step.reply(id, Response::Sync(result));
            }
            Request::Heartbeat(caller) => {
                let result = self.heartbeat_of_classic(active, &group, &caller, step);
                step.reply_at_once(id, Response::Heartbeat(result));
            }
            Request::Leave(leave) => {
                let results = self.leave_consumers(active, &group, &leave, step);
                step.reply(id, Response::Leave(Ok(results)));
            }
            other => return Some(other),
        }
        None
    }

    /// The member receives the partitions that it got when it joined.
    fn sync_consumer<R: Rules>(
        &self,
        active: &mut Active,
        group: &ConsumerGroup,
        sync: &Sync,
        step: &mut Step<'_, R>,
    ) -> Result<Synced, ErrorCode> {
        let Caller { group: name, member: id, .. } = &sync.caller;
        let member = group.classic_member(&sync.caller)?;
        let protocols = member.subscriber.classic.iter().flat_map(|classic| &classic.protocols);
        let protocol = protocols.map(|own| own.name.clone()).next().unwrap_or_default();
        let is_other =
            |asked: &Option<String>, own: &str| asked.as_ref().is_some_and(|it| it != own);
        if is_other(&sync.protocol_type, CONSUMER) || is_other(&sync.protocol, &protocol) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        // It must give up partitions before it can join the next epoch.
        let is_revoking = member.current.phase == MemberPhase::Unrevoked;
        if member.current.epoch < group.epoch().epoch && !is_revoking {
            return Err(await_join(active, name, id, member, step));
        }
        if let Some(session) = active.sessions.get_mut(name, id) {
            session.is_awaited = false;
        }
        step.cancel_timer(revocation(name, id).after(0));
        step.set_timer(self.session_timer(name, id, member));
        let partitions = member.current.assigned.keys();
        let assignment = assignment(member.subscriber, partitions, &self.topics);
        Ok(Synced { protocol_type: CONSUMER.to_owned(), protocol, assignment })
    }

    fn heartbeat_of_classic<R: Rules>(
        &self,
        active: &mut Active,
        group: &ConsumerGroup,
        caller: &Caller,
        step: &mut Step<'_, R>,
    ) -> Result<(), ErrorCode> {
        let member = group.classic_member(caller)?;
        step.set_timer(self.session_timer(&caller.group, &caller.member, member));
        match group.has_news(&caller.member, member, step.rules()) {
            true => Err(await_join(active, &caller.group, &caller.member, member, step)),
            false => Ok(()),
        }
    }

    /// Administrators can remove static members of both protocols.
    fn leave_consumers<R: Rules>(
        &self,
        active: &mut Active,
        group: &ConsumerGroup,
        leave: &Leave,
        step: &mut Step<'_, R>,
    ) -> Vec<Result<(), ErrorCode>> {
        let named = leave.members.iter();
        let found = named.map(|(member, instance)| group.named(member, instance.as_deref()));
        // A request may name a member any number of times.
        let mut leaving = BTreeSet::new();
        let results = found.map(|found| found.map(|id| _ = leaving.insert(id))).collect();
        self.remove_consumers(active, &leave.group, &Vec::from_iter(leaving), step);
        results
    }
}

/// Whether the member that was `found` is the one that the request names, if it names one.
fn confirm(named: &str, found: Option<&str>) -> Result<String, ErrorCode> {
    match found {
        Some(id) if named.is_empty() || named == id => Ok(id.to_owned()),
        Some(_) => Err(ErrorCode::FencedInstanceId),
        None => Err(ErrorCode::UnknownMemberId),
    }
}

/// The member has to join again, within its rebalance timeout.
fn await_join<R: Rules>(
    active: &mut Active,
    group: &str,
    id: &str,
    member: Consumer<'_>,
    step: &mut Step<'_, R>,
) -> ErrorCode {
    if let Some(session) = active.sessions.get_mut(group, id).filter(|it| !it.is_awaited) {
        session.is_awaited = true;
        step.set_timer(revocation(group, id).after(member.subscriber.rebalance_timeout));
    }
    ErrorCode::RebalanceInProgress
}

impl ConsumerGroup {
    /// The classic member that has sent a request in its present epoch.
    fn classic_member(&self, caller: &Caller) -> Result<Consumer<'_>, ErrorCode> {
        let id = self.named(&caller.member, caller.instance.as_deref())?;
        let member = self.member(&id).filter(|member| member.subscriber.classic.is_some());
        let member = member.ok_or(ErrorCode::UnknownMemberId)?;
        match member.current.epoch == caller.generation {
            true => Ok(member),
            false => Err(ErrorCode::IllegalGeneration),
        }
    }

    /// The member with this id, instance id, or both.
    pub(super) fn named(&self, member: &str, instance: Option<&str>) -> Result<String, ErrorCode> {
        confirm(
            member,
            match instance {
                Some(instance) => self.static_member(instance),
                None => self.member(member).map(|_| member),
            },
        )
    }

    /// Whether the member gets closer to its target if it joins again.
    fn has_news(&self, id: &str, member: Consumer<'_>, rules: impl Rules) -> bool {
        let current = member.current;
        let missing = member.target.iter().filter(|&it| !current.assigned.contains_key(it));
        let is_due = match current.phase {
            MemberPhase::Stable => false,
            MemberPhase::Unrevoked => true,
            MemberPhase::Unreleased => !self.free(missing, id, rules).is_empty(),
        };
        is_due || current.epoch < self.epoch().epoch
    }
}
