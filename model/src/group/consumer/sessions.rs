//! The state of members that only an active coordinator has.

use std::collections::BTreeMap;

use crate::group::description::GroupKind;
use crate::group::event::{Timer, TimerKey};
use crate::group::service::{GroupService, Step};
use crate::{Bug, ErrorCode, Rules};

use super::draft::Draft;
use super::group::{Consumer, ConsumerGroup};
use super::held::Held;
use super::record::MemberPhase;
use super::request::ConsumerHeartbeat;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Session {
    pub held: Held,
    /// The number of the connection of its last OffsetCommit request (O3).
    pub committed_on: u64,
    /// It has to report its partitions in time (N13). A member that speaks the classic protocol has to
    /// send JoinGroup or SyncGroup in time (N22).
    pub is_awaited: bool,
}

/// The session of every member, by group and id.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Sessions(BTreeMap<String, BTreeMap<String, Session>>);

impl Sessions {
    /// The coordinator becomes active. Every member gets a full session timeout and rebalance
    /// timeout.
    pub fn begin<R: Rules>(service: &GroupService, step: &mut Step<'_, R>) -> Sessions {
        let mut sessions = Sessions::default();
        let mut timers = Vec::new();
        for (group, consumers) in step.latest().consumer_groups() {
            for (member, consumer) in consumers.members() {
                sessions.insert(group, member, Session::default());
                timers.push(service.session_timer(group, member, consumer));
                timers.extend(revocation_timer(group, member, consumer));
            }
        }
        timers.into_iter().for_each(|timer| step.set_timer(timer));
        service.topics_changed(|_| true, step);
        sessions
    }

    pub fn get(&self, group: &str, member: &str) -> Option<&Session> {
        self.0.get(group)?.get(member)
    }

    /// N4: refuses a heartbeat if the member has sent a later one on another connection.
    pub(crate) fn check_order(
        &self,
        heartbeat: &ConsumerHeartbeat,
        rules: impl Rules,
    ) -> Result<(), ErrorCode> {
        let session = self.get(&heartbeat.group, &heartbeat.member);
        let is_overtaken = session.is_some_and(|it| it.held.is_overtaken(heartbeat.accepted));
        match is_overtaken && !rules.injects(Bug::OvertakenHeartbeat) {
            true => Err(ErrorCode::NotCoordinator),
            false => Ok(()),
        }
    }

    pub fn get_mut(&mut self, group: &str, member: &str) -> Option<&mut Session> {
        self.0.get_mut(group)?.get_mut(member)
    }

    pub fn insert(&mut self, group: &str, member: &str, session: Session) {
        self.0.entry(group.to_owned()).or_default().insert(member.to_owned(), session);
    }

    /// Removes a member and its timers.
    pub fn remove<R: Rules>(&mut self, group: &str, member: &str, step: &mut Step<'_, R>) {
        if let Some(members) = self.0.get_mut(group) {
            members.remove(member);
            if members.is_empty() {
                self.0.remove(group);
            }
        }
        step.cancel_timer(session(group, member).after(0));
        step.cancel_timer(revocation(group, member).after(0));
    }

    /// Every timer that may be running.
    pub fn timers(&self) -> impl Iterator<Item = TimerKey> {
        let members = self.0.iter().flat_map(|(group, members)| {
            members.keys().map(move |member| (group.as_str(), member.as_str()))
        });
        members.flat_map(|(group, member)| [session(group, member), revocation(group, member)])
    }
}

pub(crate) fn session(group: &str, member: &str) -> TimerKey {
    TimerKey::Session { group: group.to_owned(), member: member.to_owned() }
}

pub(crate) fn revocation(group: &str, member: &str) -> TimerKey {
    TimerKey::Revocation { group: group.to_owned(), member: member.to_owned() }
}

/// N10: the timer for a member that has to give up partitions.
pub(crate) fn revocation_timer(group: &str, member: &str, consumer: Consumer<'_>) -> Option<Timer> {
    let is_due = consumer.current.phase == MemberPhase::Unrevoked;
    is_due.then(|| revocation(group, member).after(consumer.subscriber.rebalance_timeout))
}

impl GroupService {
    /// The time after which a silent member is removed. Classic members have chosen it.
    pub(crate) fn session_timer(&self, group: &str, member: &str, consumer: Consumer<'_>) -> Timer {
        let own = consumer.subscriber.classic.as_ref().map(|classic| classic.session_timeout);
        let kind = consumer.process.map_or(GroupKind::Consumer, |_| GroupKind::Streams);
        session(group, member).after(own.unwrap_or(self.session_timeout(kind, group)))
    }

    /// N6: begins an epoch in each group that subscribes to topics which have changed. Only groups
    /// that `may_read` them are compared, because that reads all their subscriptions.
    pub(crate) fn topics_changed<R: Rules>(
        &self,
        may_read: impl Fn(&ConsumerGroup) -> bool,
        step: &mut Step<'_, R>,
    ) {
        let mut records = Vec::new();
        for (name, group) in step.latest().consumer_groups().filter(|(_, group)| may_read(group)) {
            let digest = self.topics.digest_of(group.topics());
            if group.has_members() && digest != group.epoch().topics {
                let mut draft = Draft::of(name, step.latest());
                draft.begin_epoch(&self.topics);
                records.extend(draft.into_records());
            }
        }
        step.append(records);
    }
}
