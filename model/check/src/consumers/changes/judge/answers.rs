//! The responses to heartbeats of clients that follow the protocol.

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    Beat, ClassicMember, ConsumerGroup, ConsumerHeartbeat, GroupPhase, Partitions, Subscriber,
    Topics,
};
use kraft_model::limits::{BUSY_HEARTBEAT_MILLISECONDS, CALM_HEARTBEAT_MILLISECONDS};

use super::super::bounds::{ChangeModel, HOST, JOIN, LEAVE, PAUSE, Role};
use super::super::broker::{Broker, revocation, session};
use super::super::state::Process;
use super::super::verdict::{ANSWERS, STEPS, TIMERS, Verdict, WISHES, broken, require};
use super::step::Step;

/// The only reasons for which such a client is refused. Its epoch is never one (N3).
pub(crate) fn refusal(
    model: &ChangeModel,
    broker: &Broker,
    process: &Process,
    heartbeat: &ConsumerHeartbeat,
) -> Option<ErrorCode> {
    let (id, instance) = (&*process.id, heartbeat.instance.as_deref());
    let member = |id| broker.group()?.member(id);
    if heartbeat.epoch != JOIN {
        let Some(member) = member(id) else { return Some(broker.error_for_stranger(instance, id)) };
        // N13
        let is_unknown = process.heard.on.is_none() && !process.heard.is_asked;
        let has_list = heartbeat.owned.is_some() || member.current.assigned.is_empty();
        let is_asked = heartbeat.epoch > JOIN && is_unknown && !has_list;
        return is_asked.then_some(ErrorCode::NotCoordinator);
    }
    if broker.classic().is_some() && !model.may_upgrade() {
        return Some(ErrorCode::GroupIdNotFound);
    }
    // N5
    let holder = broker.holder(instance, id).and_then(member);
    if holder.is_some_and(|it| it.subscriber.classic.is_none() && it.current.epoch != PAUSE) {
        return Some(ErrorCode::UnreleasedInstanceId);
    }
    is_full(model, broker, instance, id).then_some(ErrorCode::GroupMaxSizeReached)
}

/// Whether there is no room for a client in the consumer protocol.
pub(super) fn is_full(
    model: &ChangeModel,
    broker: &Broker,
    instance: Option<&str>,
    id: &str,
) -> bool {
    let has_place = broker.is_member(id) || broker.holder(instance, id).is_some();
    let new = broker.classic().map_or(0, |it| it.members.values().filter(|it| it.is_new).count());
    !has_place && broker.members().count() - new >= model.max_sizes[0]
}

/// N8: a group is stable if every member has its target.
pub(crate) fn phase(group: &ConsumerGroup) -> GroupPhase {
    let epoch = group.epoch().epoch;
    let is_stable = group.members().all(|(_, it)| {
        let has_target = it.current.assigned.keys().eq(it.target);
        has_target && it.current.epoch == epoch && it.current.revoking.is_empty()
    });
    match () {
        () if !group.has_members() => GroupPhase::Empty,
        () if group.assignment_epoch() != epoch => GroupPhase::Assigning,
        () if is_stable => GroupPhase::Stable,
        () => GroupPhase::Reconciling,
    }
}

/// A step in which the request of a process is accepted. The process has not received the response.
pub(crate) struct Exchange<'a> {
    pub step: Step<'a>,
    pub role: &'a Role,
    pub process: &'a Process,
}

impl Exchange<'_> {
    pub(crate) fn judge_heartbeat(&self, heartbeat: &ConsumerHeartbeat, beat: &Beat) -> Verdict {
        let id = &*self.process.id;
        require!(ANSWERS, beat.member == id, "it gets the id {}", beat.member);
        if heartbeat.epoch < JOIN {
            let is_gone = beat.epoch == heartbeat.epoch && beat.assignment.is_none();
            require!(ANSWERS, is_gone, "a member that stops gets {beat:?}");
            return if heartbeat.epoch == LEAVE { Ok(()) } else { self.judge_pause() };
        }
        let group = self.group()?;
        self.judge_subscriber(group, None)?;
        self.judge_progress(group, heartbeat.epoch, beat.epoch)?;
        self.judge_assignment(group, heartbeat, beat.assignment.as_ref())?;
        self.judge_revocation(group)?;
        self.judge_advice(group, beat)?;
        let Step { before, effects, .. } = self.step;
        let is_needless = before.group() == Some(group) && !effects.records.is_empty();
        require!(STEPS, !is_needless, "it appends records that change nothing");
        Ok(())
    }

    pub(crate) fn group(&self) -> Verdict<&ConsumerGroup> {
        self.step.after.consumers().ok_or_else(|| broken(STEPS, "the group is empty".to_owned()))
    }

    /// Each accepted request renews the session.
    pub(crate) fn judge_session(&self) -> Verdict {
        let is_renewed = self.step.effects.has_started(&session(&self.process.id));
        require!(TIMERS, is_renewed, "its session is not renewed");
        Ok(())
    }

    /// N5: the member keeps its partitions, and has no longer to give any up.
    fn judge_pause(&self) -> Verdict {
        let (id, Step { before, after, .. }) = (&*self.process.id, &self.step);
        let [was, is] = [before, after].map(|it| it.group().and_then(|group| group.member(id)));
        let is_kept = was.zip(is).is_some_and(|(was, is)| {
            let has_same = is.current.assigned == was.current.assigned;
            let is_paused = is.current.epoch == PAUSE && is.current.revoking.is_empty();
            has_same && is_paused && is.subscriber == was.subscriber
        });
        require!(STEPS, is_kept, "a static member that stops is {is:?}");
        require!(TIMERS, !after.timers.contains(&revocation(id)), "its rebalance timeout runs");
        self.judge_session()
    }

    /// The group knows the member as its process has described itself. A rack or an assignor can be
    /// changed, but not withdrawn.
    pub(crate) fn judge_subscriber(
        &self,
        group: &ConsumerGroup,
        classic: Option<ClassicMember>,
    ) -> Verdict {
        let (id, wish) = (&*self.process.id, self.process.wish(self.role));
        let was = self.step.before.group().and_then(|it| it.member(self.step.cause.earlier(id)));
        let (rack, assignor) = was.map(|it| (&it.subscriber.rack, &it.subscriber.assignor)).unzip();
        let expected = Subscriber {
            instance: self.role.instance(),
            rack: wish.rack.map(str::to_owned).or_else(|| rack?.clone()),
            client_id: self.role.name.to_owned(),
            client_host: HOST.to_owned(),
            topics: wish.topics().into_iter().collect_by_insert(),
            pattern: Some(wish.pattern.to_owned()).filter(|it| !it.is_empty()),
            rebalance_timeout: wish.timeout,
            assignor: wish.assignor.map(str::to_owned).or_else(|| assignor?.clone()),
            classic,
        };
        let stored = group.member(id).map(|it| it.subscriber);
        require!(WISHES, stored == Some(&expected), "the group has {stored:?}, not {expected:?}");
        Ok(())
    }

    /// N3, N7, N11: the group has targets, and the member has whatever it can have of its own. The
    /// client has `sent` an epoch, and is `told` one.
    pub(crate) fn judge_progress(&self, group: &ConsumerGroup, sent: i32, told: i32) -> Verdict {
        let (id, epoch) = (&*self.process.id, group.epoch().epoch);
        require!(STEPS, group.assignment_epoch() == epoch, "epoch {epoch} has no targets");
        let Some(member) = group.member(id) else { return Ok(()) };
        let current = member.current;
        require!(ANSWERS, told == current.epoch, "it is told epoch {told}, not {}", current.epoch);
        let was = self.step.before.group().and_then(|it| it.member(id)).map(|it| it.current);
        let previous = match was {
            Some(was) if was.epoch == current.epoch => was.previous,
            _ => sent,
        };
        let is_upgrade = self.step.before.classic().is_some();
        let is_known = current.previous == previous || is_upgrade;
        require!(STEPS, is_known, "its previous epoch is {}, not {previous}", current.previous);
        if current.partitions().is_subset(member.target) && current.revoking.is_empty() {
            let is_taken = |it| group.members().any(|(_, other)| other.current.has(it));
            let has_all = current.epoch == epoch && member.target.iter().all(is_taken);
            require!(STEPS, has_all, "nothing is in its way, and it stays behind: {member:?}");
        }
        self.judge_session()
    }

    /// N16: the response contains the assignment if and only if the client may not know it.
    fn judge_assignment(
        &self,
        group: &ConsumerGroup,
        heartbeat: &ConsumerHeartbeat,
        told: Option<&Partitions>,
    ) -> Verdict {
        let id = &*self.process.id;
        let [was, is] = [self.step.before.group(), Some(group)].map(|group| {
            let current = group?.member(id)?.current;
            Some((
                current.epoch,
                current.assigned.keys().copied().collect_by_insert::<Partitions>(),
            ))
        });
        let assigned = is.map(|(_, assigned)| assigned).unwrap_or_default();
        let has_subscription = heartbeat.topics.is_some() || heartbeat.pattern.is_some();
        let has_all = heartbeat.rebalance_timeout.is_some() && heartbeat.owned.is_some();
        let knows = was.is_some_and(|was| was.0 == heartbeat.epoch && was.1 == assigned)
            && self.process.heard.on == Some(heartbeat.accepted)
            && !(has_subscription && has_all);
        let expected = Some(&assigned).filter(|_| !knows);
        require!(ANSWERS, told == expected, "it is assigned {told:?}, not {expected:?}");
        Ok(())
    }

    /// N10, N13: the rebalance timeout runs while the member has partitions that it is to lose. It
    /// begins again only for other partitions to give up.
    fn judge_revocation(&self, group: &ConsumerGroup) -> Verdict {
        let (id, Step { before, after, effects, .. }) = (&*self.process.id, &self.step);
        let Some(member) = group.member(id) else { return Ok(()) };
        let (key, revoking) = (revocation(id), &member.current.revoking);
        let is_due = !revoking.is_empty() || !member.current.partitions().is_subset(member.target);
        let runs = after.timers.contains(&key);
        require!(TIMERS, runs == is_due, "its rebalance timeout runs: {runs}, for {member:?}");
        let was = before.group().and_then(|it| it.member(id)).map(|it| &it.current.revoking);
        let is_new = !before.timers.contains(&key) || was != Some(revoking);
        let has_begun = effects.has_started(&key);
        require!(
            TIMERS,
            has_begun == (is_due && is_new),
            "its rebalance timeout begins: {has_begun}"
        );
        Ok(())
    }

    /// N16, N17: the time until the next heartbeat, and whether the pattern has to be resolved.
    fn judge_advice(&self, group: &ConsumerGroup, beat: &Beat) -> Verdict {
        let (after, pattern) = (self.step.after, self.process.wish(self.role).pattern);
        let among = (!pattern.is_empty())
            .then(|| Topics::from(after.topics.values().cloned().collect::<Vec<_>>()))
            .filter(|all| group.pattern(pattern).is_none_or(|it| it.version != all.version()));
        let told = beat.unresolved.as_ref().map(|it| (it.pattern.as_str(), &it.among));
        require!(ANSWERS, told == among.as_ref().map(|it| (pattern, it)), "to resolve: {told:?}");
        let usual = match phase(group) == GroupPhase::Stable && among.is_none() {
            true => CALM_HEARTBEAT_MILLISECONDS,
            false => BUSY_HEARTBEAT_MILLISECONDS,
        };
        let usual = usual.min(self.step.model.config().consumer_heartbeat_interval);
        let (told, expected) = (beat.interval, after.times.heartbeat_interval.unwrap_or(usual));
        require!(ANSWERS, told == expected, "its next heartbeat is in {told} ms, not {expected}");
        Ok(())
    }
}
