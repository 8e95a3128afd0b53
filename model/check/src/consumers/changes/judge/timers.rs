//! Which timers run, and how long they are.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{Phase, Timer, TimerKey};

use super::super::broker::{NEIGHBOUR, quiet, revocation, session};
use super::super::state::State;
use super::super::verdict::{ANSWERS, TIMERS, Verdict, require};
use super::step::Step;
use crate::consumers::GROUP;

impl Step<'_> {
    /// A step leaves the timers of other members alone. After a takeover or an upgrade, those
    /// members have a rebalance timeout that have to give partitions up.
    pub(crate) fn judge_timers(&self) -> Verdict {
        self.effects.started.iter().try_for_each(|timer| self.judge_length(timer))?;
        let Some(group) = self.after.consumers() else { return Ok(()) };
        let is_new = self.cause.is_takeover || self.before.classic().is_some();
        for (id, member) in group.members().filter(|(id, _)| !self.cause.is_sender(id)) {
            let (session, revocation) = (session(id), revocation(id));
            let runs = self.after.timers.contains(&revocation);
            let is_right = match is_new {
                true => runs != member.current.revoking.is_empty(),
                false => {
                    let has_begun = [&session, &revocation].map(|it| self.effects.has_started(it));
                    runs == self.before.timers.contains(&revocation) && has_begun == [false; 2]
                }
            };
            require!(TIMERS, is_right, "the timers of {id} are wrong: {:?}", self.after.timers);
        }
        Ok(())
    }

    /// A classic member has chosen its session timeout. Others have that of the group or the broker.
    fn judge_length(&self, Timer { key, after }: &Timer) -> Verdict {
        let consumer = |id| self.after.group()?.member(id).map(|it| it.subscriber);
        let expected = match key {
            TimerKey::Session { group, member } if group == GROUP => match consumer(member) {
                Some(it) => (it.classic.as_ref().map(|it| it.session_timeout))
                    .or(self.after.times.session_timeout)
                    .or(Some(self.model.config().consumer_session_timeout)),
                None => self
                    .after
                    .classic()
                    .and_then(|it| Some(it.members.get(member)?.session_timeout)),
            },
            TimerKey::Revocation { member, .. } => consumer(member).map(|it| it.rebalance_timeout),
            _ => None,
        };
        let is_right = expected.is_none_or(|expected| expected.unsigned_abs() == *after);
        require!(TIMERS, is_right, "{key:?} takes {after} ms, not {expected:?}");
        Ok(())
    }
}

impl State {
    /// Each member has a session, and nothing else has a timer. The steps of a member of a consumer
    /// group decide whether it has a rebalance timeout.
    pub(crate) fn judge_timers(&self) -> Verdict {
        let (broker, mut expected) = (&self.broker, BTreeSet::from([TimerKey::Expiry]));
        for (id, _) in broker.group().into_iter().flat_map(|group| group.members()) {
            expected.insert(session(id));
            expected.extend(broker.timers.get(&revocation(id)).cloned());
        }
        if let Some(classic) = broker.machine.live(GROUP) {
            let silent = classic.members.iter().filter(|(_, it)| it.parked.is_none());
            expected.extend(silent.map(|(id, _)| id).chain(&classic.pending).map(|id| session(id)));
            if let Phase::Preparing { is_first } = classic.phase {
                expected.insert(classic.join_key());
                expected.extend(is_first.then(quiet));
            }
            expected.extend(
                classic.members.values().any(|it| it.owes_sync).then(|| classic.sync_key()),
            );
        }
        let neighbour = broker.machine.latest().consumer_group(NEIGHBOUR);
        for (id, _) in neighbour.into_iter().flat_map(|group| group.members()) {
            expected
                .insert(TimerKey::Session { group: NEIGHBOUR.to_owned(), member: id.to_owned() });
        }
        let wrong: Vec<_> = expected.symmetric_difference(&broker.timers).collect();
        require!(TIMERS, wrong.is_empty(), "missing or needless: {wrong:?}");
        Ok(())
    }

    /// N21: the coordinator has forgotten no request of a client that waits.
    pub(crate) fn judge_waiting(&self) -> Verdict {
        let waiting = (0..).zip(&self.processes).filter(|(_, it)| it.classic.waits);
        let waiting: BTreeSet<u64> = waiting.map(|(at, _)| at).collect_by_insert();
        let kept: BTreeSet<u64> = self.broker.machine.unanswered().into_iter().collect_by_insert();
        require!(ANSWERS, waiting == kept, "the processes {waiting:?} wait, and it knows {kept:?}");
        Ok(())
    }
}
