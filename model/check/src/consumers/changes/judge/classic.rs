//! N22: the responses to classic clients in a group of the consumer protocol.

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    ClassicMember, ConsumerGroup, Join, Joined, MigrationPolicy, Partitions, Request, Response,
    Synced,
};

use super::super::bounds::{ChangeModel, JOIN, PROTOCOL, PROTOCOL_TYPE, Role};
use super::super::broker::{Broker, revocation};
use super::super::embedded::{Metadata, assignment};
use super::super::state::Process;
use super::super::verdict::{ANSWERS, STEPS, TIMERS, Verdict, broken, require};
use super::answers::{Exchange, is_full};
use super::step::Step;

/// The only reasons for which a client that follows the protocol is refused. `None` also if the
/// group speaks the classic protocol.
pub(crate) fn classic_refusal(
    model: &ChangeModel,
    broker: &Broker,
    process: &Process,
    role: &Role,
    request: &Request,
) -> Option<ErrorCode> {
    let (id, member) = (&*process.id, broker.consumers()?.member(&process.id));
    let stranger = || Some(broker.error_for_stranger(role.instance, id));
    match request {
        Request::Join(_) if model.policy == MigrationPolicy::Disabled => {
            Some(ErrorCode::InconsistentGroupProtocol)
        }
        Request::Join(_) if member.is_some() && process.classic.has_id => None,
        // A dynamic member that was removed can keep its id if it has no partitions.
        Request::Join(_)
            if process.classic.has_id
                && (role.instance.is_some() || !process.member.owns.is_empty()) =>
        {
            stranger()
        }
        Request::Join(_) if is_full(model, broker, role.instance, id) => {
            Some(ErrorCode::GroupMaxSizeReached)
        }
        Request::Join(_) => {
            (role.asks_for_id && !process.classic.has_id).then_some(ErrorCode::MemberIdRequired)
        }
        _ => member.map_or_else(stranger, |it| {
            (it.current.epoch != process.member.epoch).then_some(ErrorCode::IllegalGeneration)
        }),
    }
}

impl Exchange<'_> {
    /// No request waits for other members, and only JoinGroup changes the group.
    pub(crate) fn judge_classic(&self, request: &Request, response: Option<&Response>) -> Verdict {
        let group = self.group()?;
        let is_unchanged = self.step.effects.records.is_empty();
        require!(STEPS, is_unchanged || matches!(request, Request::Join(_)), "it appends records");
        match (request, response) {
            (Request::Join(join), Some(Response::Join(Ok(joined)))) => {
                self.judge_join(group, join, joined)
            }
            (Request::Sync(_), Some(Response::Sync(result))) => self.judge_sync(group, result),
            (Request::Heartbeat(_), Some(Response::Heartbeat(result))) => {
                self.judge_classic_heartbeat(group, *result)
            }
            _ => Err(broken(ANSWERS, format!("it gets {response:?}"))),
        }
    }

    /// The member is no leader, and has to send SyncGroup within its rebalance timeout.
    fn judge_join(&self, group: &ConsumerGroup, join: &Join, joined: &Joined) -> Verdict {
        let (session_timeout, protocols) = (join.session_timeout, join.protocols.clone());
        self.judge_subscriber(group, Some(ClassicMember { session_timeout, protocols }))?;
        self.judge_progress(group, JOIN, joined.generation)?;
        let is_plain = joined.leader.is_empty() && joined.members.is_empty();
        let is_same = joined.protocol_type == PROTOCOL_TYPE && joined.protocol == PROTOCOL;
        require!(ANSWERS, is_plain && is_same && !joined.skip_assignment, "it gets {joined:?}");
        let has_begun = self.step.effects.has_started(&revocation(&self.process.id));
        require!(TIMERS, has_begun && self.is_awaited(), "it has any time to send SyncGroup");
        Ok(())
    }

    /// A member that is behind must join again, unless it has to give partitions up first.
    fn judge_sync(&self, group: &ConsumerGroup, result: &Result<Synced, ErrorCode>) -> Verdict {
        let Some(member) = group.member(&self.process.id) else { return Ok(()) };
        if member.current.epoch < group.epoch().epoch && member.current.revoking.is_empty() {
            return self.judge_warning(group, result.as_ref().err().copied());
        }
        let broker = self.step.after;
        let subscribed = broker.partitions(|topic| member.subscriber.topics.contains(topic));
        let own: Partitions = member.current.assigned.keys().copied().collect_by_insert();
        let mut protocols = member.subscriber.classic.iter().flat_map(|it| &it.protocols);
        let version = protocols.next().map_or(0, |it| Metadata::read(&it.metadata, broker).version);
        let expected = Synced {
            protocol_type: PROTOCOL_TYPE.to_owned(),
            protocol: PROTOCOL.to_owned(),
            assignment: assignment(version, &(&own & &subscribed), broker),
        };
        require!(ANSWERS, result.as_ref() == Ok(&expected), "it gets {result:?}, not {expected:?}");
        require!(TIMERS, !self.is_awaited(), "its rebalance timeout runs after SyncGroup");
        self.judge_session()
    }

    /// The member is asked to join again if and only if that brings it closer to its target.
    fn judge_classic_heartbeat(
        &self,
        group: &ConsumerGroup,
        result: Result<(), ErrorCode>,
    ) -> Verdict {
        let (id, Step { before, effects, .. }) = (&*self.process.id, &self.step);
        let Some(member) = group.member(id) else { return Ok(()) };
        self.judge_session()?;
        let is_free = |it| group.members().all(|(_, other)| !other.current.has(it));
        if member.current.epoch < group.epoch().epoch
            || !member.current.revoking.is_empty()
            || member.target.iter().any(is_free)
        {
            return self.judge_warning(group, result.err());
        }
        require!(ANSWERS, result.is_ok(), "there is nothing new, and it gets {result:?}");
        let key = revocation(id);
        let is_same = self.is_awaited() == before.timers.contains(&key);
        require!(TIMERS, is_same && !effects.has_started(&key), "its rebalance timeout changes");
        Ok(())
    }

    /// The member has to join within its rebalance timeout, which a second warning does not prolong.
    /// The timer for partitions to give up may run before the first one.
    fn judge_warning(&self, group: &ConsumerGroup, error: Option<ErrorCode>) -> Verdict {
        let (id, Step { before, effects, .. }) = (&*self.process.id, &self.step);
        let is_warned = error == Some(ErrorCode::RebalanceInProgress);
        require!(ANSWERS, is_warned, "it has to join again, and gets {error:?}");
        require!(TIMERS, self.is_awaited(), "it has any time to join again");
        let key = revocation(id);
        let is_revoking = group.member(id).is_some_and(|it| !it.current.revoking.is_empty());
        let is_prolonged = before.timers.contains(&key) && effects.has_started(&key);
        require!(TIMERS, !is_prolonged || is_revoking, "its rebalance timeout begins again");
        Ok(())
    }

    fn is_awaited(&self) -> bool {
        self.step.after.timers.contains(&revocation(&self.process.id))
    }
}
