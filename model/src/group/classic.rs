//! A group of the classic protocol while it has members: the state that is not in its records.
//!
//! ```text
//!           a first member joins          all have joined            the leader has assigned
//!   Empty ───────────────────────▶ Preparing ───────────▶ Completing ───────────────────────▶ Stable
//!     ▲                              │  ▲                     │                                 │
//!     └── no member left ────────────┘  └── a member joins, leaves or changes protocols ────────┘
//! ```

use std::collections::{BTreeMap, BTreeSet};

use crate::{ErrorCode, Rules};

use super::counts::Sign;
use super::description::GroupPhase;
use super::event::TimerKey;
use super::member::Member;
use super::record::GroupMetadata;
use super::service::Step;
use super::tally::Tally;

/// G20. This state is lost when the coordinator fails. The next coordinator begins with the group's
/// last record (G16).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ClassicGroup {
    pub name: String,
    pub phase: Phase,
    /// Increases when all members have joined. The log contains it only with the assignments, so
    /// after a failover another generation may have the same number (G27).
    pub generation: i32,
    pub protocol_type: String,
    /// The protocol of this generation.
    pub protocol: String,
    /// The member that assigns the partitions.
    pub leader: String,
    /// Change them with `insert_member`, `remove_member` and `progress`, which keep the tally.
    pub members: BTreeMap<String, Member>,
    /// Member ids that were given out, and with which no client has joined yet (G22).
    pub pending: BTreeSet<String>,
    /// Their length together. There may be tens of thousands.
    pending_bytes: usize,
    tally: Tally,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Phase {
    Empty,
    /// The group waits until its members have sent JoinGroup.
    Preparing {
        /// The group was empty before, so further members may follow (G25).
        is_first: bool,
    },
    /// The group waits until its members have sent SyncGroup, the leader with the assignments.
    Completing,
    /// The assignments are in the group's record.
    Stable,
}

impl From<Phase> for GroupPhase {
    fn from(phase: Phase) -> GroupPhase {
        match phase {
            Phase::Empty => GroupPhase::Empty,
            Phase::Preparing { .. } => GroupPhase::PreparingRebalance,
            Phase::Completing => GroupPhase::CompletingRebalance,
            Phase::Stable => GroupPhase::Stable,
        }
    }
}

impl ClassicGroup {
    /// The group according to its last record.
    pub fn load(name: &str, stored: Option<&GroupMetadata>) -> ClassicGroup {
        let mut group = ClassicGroup {
            name: name.to_owned(),
            phase: Phase::Empty,
            generation: 0,
            protocol_type: String::new(),
            protocol: String::new(),
            leader: String::new(),
            members: BTreeMap::new(),
            pending: BTreeSet::new(),
            pending_bytes: 0,
            tally: Tally::default(),
        };
        let Some(stored) = stored else { return group };
        group.generation = stored.generation;
        group.protocol_type.clone_from(&stored.protocol_type);
        if !stored.members.is_empty() {
            group.phase = Phase::Stable;
            group.protocol = stored.protocol.clone().unwrap_or_default();
            group.leader = stored.leader.clone().unwrap_or_default();
            for (id, member) in &stored.members {
                group.insert_member(id.clone(), Member::load(&group.protocol, member));
            }
        }
        group
    }

    /// Whether the group has no state besides its records.
    pub(crate) fn is_gone(&self) -> bool {
        self.phase == Phase::Empty && self.pending.is_empty()
    }

    /// Roughly the bytes that its members and the given member ids keep in memory.
    pub fn bytes(&self) -> usize {
        let pending = 256 * self.pending.len() + self.pending_bytes;
        pending + self.tally.bytes
    }

    pub(super) fn tally(&self) -> &Tally {
        &self.tally
    }

    /// Adds a member with an id that no other one has.
    pub(super) fn insert_member(&mut self, id: String, member: Member) {
        self.tally.count(&id, &member, Sign::Plus);
        self.members.insert(id, member);
    }

    pub(super) fn remove_member(&mut self, id: &str) -> Option<Member> {
        let member = self.members.remove(id)?;
        self.tally.count(id, &member, Sign::Minus);
        Some(member)
    }

    /// Changes how far a member is in a rebalance. Its names and protocols must stay the same.
    pub(super) fn progress<T>(
        &mut self,
        id: &str,
        change: impl FnOnce(&mut Member) -> T,
    ) -> Option<T> {
        let member = self.members.get_mut(id)?;
        self.tally.count_progress(member, Sign::Minus);
        let result = change(member);
        self.tally.count_progress(member, Sign::Plus);
        Some(result)
    }

    /// The ids of the members that meet a condition. This reads all members.
    pub(super) fn members_that(&self, condition: impl Fn(&Member) -> bool) -> Vec<String> {
        let members = self.members.iter().filter(|(_, member)| {
            #[cfg(test)]
            super::visits::note();
            condition(member)
        });
        members.map(|(id, _)| id.clone()).collect()
    }

    pub(crate) fn add_pending(&mut self, id: &str) {
        if self.pending.insert(id.to_owned()) {
            self.pending_bytes += id.len();
        }
    }

    /// Returns whether the id was pending.
    pub(crate) fn remove_pending(&mut self, id: &str) -> bool {
        let was_pending = self.pending.remove(id);
        if was_pending {
            self.pending_bytes -= id.len();
        }
        was_pending
    }

    /// The member with this instance id.
    pub fn static_member(&self, instance: &str) -> Option<&str> {
        self.tally.instances.first(instance).map(|id| &**id)
    }

    /// G23: checks that a request comes from a member. A process that was replaced by another one
    /// with the same instance id receives FENCED_INSTANCE_ID, and stops.
    pub fn check_member(&self, member: &str, instance: Option<&str>) -> Result<(), ErrorCode> {
        self.check(member, instance, |instance| self.static_member(instance).is_some())
    }

    /// As [`Self::check_member`]. `is_taken` says whether a static member has an instance id.
    pub fn check(
        &self,
        member: &str,
        instance: Option<&str>,
        is_taken: impl Fn(&str) -> bool,
    ) -> Result<(), ErrorCode> {
        let known = self.members.get(member);
        let is_another =
            |known: &Member| instance.is_some() && known.instance.as_deref() != instance;
        match (known.filter(|known| !is_another(known)), instance) {
            (Some(_), _) => Ok(()),
            (None, Some(instance)) if is_taken(instance) => Err(ErrorCode::FencedInstanceId),
            (None, _) => Err(ErrorCode::UnknownMemberId),
        }
    }

    /// The longest rebalance timeout of the members.
    pub fn rebalance_timeout(&self) -> i32 {
        self.members.values().map(|member| member.rebalance_timeout).max().unwrap_or_default()
    }

    pub(crate) fn session_key(&self, member: &str) -> TimerKey {
        TimerKey::Session { group: self.name.clone(), member: member.to_owned() }
    }

    pub fn join_key(&self) -> TimerKey {
        TimerKey::Join { group: self.name.clone() }
    }

    pub(crate) fn quiet_key(&self) -> TimerKey {
        TimerKey::Quiet { group: self.name.clone() }
    }

    pub fn sync_key(&self) -> TimerKey {
        TimerKey::Sync { group: self.name.clone() }
    }

    /// G24: restarts the member's session, after a request or a response. The session does not
    /// expire while a request of the member waits for its response.
    pub(crate) fn touch<R: Rules>(&self, member: &str, step: &mut Step<'_, R>) {
        if let Some(it) = self.members.get(member).filter(|it| it.parked.is_none()) {
            step.set_timer(self.session_key(member).after(it.session_timeout));
        }
    }

    /// Every timer that may be running.
    pub fn timers(&self) -> impl Iterator<Item = TimerKey> {
        let sessions = self.members.keys().chain(&self.pending).map(|it| self.session_key(it));
        sessions.chain([self.join_key(), self.quiet_key(), self.sync_key()])
    }
}
