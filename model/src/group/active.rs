//! The state of an active coordinator that is not in its log.

use std::collections::BTreeMap;

use crate::coordinator::RequestId;
use crate::limits::{MAX_GROUP_MEMBERS_BYTES, MAX_MEMBERS_BYTES};
use crate::{ErrorCode, Rules};

use super::classic::ClassicGroup;
use super::consumer::{ConsumerGroup, Draft, Sessions};
use super::event::TimerKey;
use super::service::{GroupService, Step};
use super::share::ShareGroup;
use super::state::GroupState;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Active {
    /// Groups of the classic protocol that have members or expect some. The state of all others is
    /// completely in their records.
    groups: BTreeMap<String, ClassicGroup>,
    /// Roughly the bytes that their members keep in memory.
    bytes: usize,
    /// The members of all other groups.
    pub sessions: Sessions,
}

impl Active {
    /// A new coordinator knows the members of each group's last generation from the log. Each of
    /// them gets a full session.
    pub fn begin<R: Rules>(service: &GroupService, step: &mut Step<'_, R>) -> Active {
        let groups = step.latest().groups().map(|(name, stored)| ClassicGroup::load(name, stored));
        let groups: Vec<_> = groups.filter(|group| !group.is_gone()).collect();
        let mut active = Active { sessions: Sessions::begin(service, step), ..Active::default() };
        for mut group in groups {
            group.members.keys().for_each(|member| group.touch(member, step));
            if group.members.len() > service.config.max_size {
                group.rebalance(service, "the group has more members than group.max.size", step);
            } else if group.leader.is_empty() {
                group.rebalance(service, "the group spoke the consumer protocol before", step);
            }
            active.put(group);
        }
        step.set_timer(TimerKey::Expiry.after(service.config.retention_check_interval));
        active
    }

    /// Whether the group has members of the classic protocol, or is about to have some.
    pub fn contains(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// The group, if it has members or has given out member ids.
    pub fn get(&self, group: &str) -> Option<&ClassicGroup> {
        self.groups.get(group)
    }

    /// As [`Active::get`], for a change that leaves members or member ids in the group.
    pub fn group(&mut self, group: &str) -> Option<&mut ClassicGroup> {
        self.groups.get_mut(group)
    }

    /// Ends a group, whose timers may still run.
    pub fn remove(&mut self, group: &str) -> Option<ClassicGroup> {
        let group = self.groups.remove(group)?;
        self.bytes = self.bytes.saturating_sub(group.bytes());
        Some(group)
    }

    /// G21: checks that there is memory for so many more bytes in the group.
    pub(crate) fn check_memory(
        &self,
        group: &str,
        more: usize,
        state: &GroupState,
    ) -> Result<(), ErrorCode> {
        if more == 0 {
            Ok(())
        } else if self.bytes + state.subscribed() + more > MAX_MEMBERS_BYTES {
            Err(ErrorCode::CoordinatorNotAvailable)
        } else if self.bytes_of(group, state) + more > MAX_GROUP_MEMBERS_BYTES {
            Err(ErrorCode::GroupMaxSizeReached)
        } else {
            Ok(())
        }
    }

    /// The same for the changes of a draft.
    pub(crate) fn check_memory_for(
        &self,
        draft: &Draft,
        state: &GroupState,
    ) -> Result<(), ErrorCode> {
        let more = draft.group.bytes().saturating_sub(self.bytes_of(&draft.name, state));
        self.check_memory(&draft.name, more, state)
    }

    fn bytes_of(&self, group: &str, state: &GroupState) -> usize {
        state.consumer_group(group).map_or(0, ConsumerGroup::bytes)
            + self.get(group).map_or(0, ClassicGroup::bytes)
            + state.share_group(group).map_or(0, ShareGroup::bytes)
    }

    /// The number of the connection of the member's last OffsetCommit request (O3).
    pub fn committed_on(&mut self, group: &str, member: &str) -> Option<&mut u64> {
        match self.groups.get_mut(group) {
            Some(group) => group.members.get_mut(member).map(|member| &mut member.committed_on),
            None => self.sessions.get_mut(group, member).map(|session| &mut session.committed_on),
        }
    }

    pub fn groups(&self) -> impl Iterator<Item = &ClassicGroup> {
        self.groups.values()
    }

    /// Takes out any group for a change. [`put`](Active::put) puts it back.
    pub fn take(&mut self, group: &str, state: &GroupState) -> ClassicGroup {
        let own = self.remove(group);
        own.unwrap_or_else(|| ClassicGroup::load(group, state.group(group)))
    }

    pub fn put(&mut self, group: ClassicGroup) {
        if !group.is_gone() {
            self.bytes += group.bytes();
            self.groups.insert(group.name.clone(), group);
        }
    }

    /// The requests that wait for other members.
    pub fn into_requests(self) -> impl Iterator<Item = RequestId> {
        let members = self.groups.into_values().flat_map(|group| group.members.into_values());
        members.filter_map(|member| Some(member.parked?.request))
    }

    /// Every timer that may be running.
    pub fn timers(&self) -> impl Iterator<Item = TimerKey> {
        let groups = self.groups.values().flat_map(ClassicGroup::timers);
        groups.chain(self.sessions.timers()).chain([TimerKey::Expiry])
    }
}
