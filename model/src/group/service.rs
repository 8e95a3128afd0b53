//! The coordinator of groups, and the state that it has also while it is not active.

use std::collections::BTreeMap;

use crate::coordinator::{self, Coordinator};
use crate::limits::{
    BUSY_HEARTBEAT_MILLISECONDS, CALM_HEARTBEAT_MILLISECONDS, HEARTBEAT_MILLISECONDS_PER_MEMBER,
};
use crate::{Rules, Shipped};

use super::config::{GroupConfig, Membership, OwnTimes};
use super::consumer::Topics;
use super::description::GroupKind;

/// A broker's coordinator for the groups of one partition of `__consumer_offsets`.
pub type GroupCoordinator<R = Shipped> = Coordinator<GroupService, R>;

/// One step of an active coordinator.
pub(super) type Step<'a, R> = coordinator::Step<'a, GroupService, R>;

/// The decisions about groups, and the state that a coordinator has also while it is not active.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct GroupService {
    pub(super) config: GroupConfig,
    /// The last known time, in milliseconds since 1970.
    pub(super) now: i64,
    /// Whether offsets may expire by it (W1).
    pub(super) is_confirmed: bool,
    /// The topics of the cluster, as far as the shell has said.
    pub(super) topics: Topics,
    /// The groups that have times of their own.
    pub(super) own_times: BTreeMap<String, OwnTimes>,
}

impl GroupService {
    /// `now` is the time in milliseconds since 1970.
    pub fn new(config: GroupConfig, now: i64) -> GroupService {
        let (topics, own_times) = (Topics::default(), BTreeMap::new());
        GroupService { config, now, is_confirmed: true, topics, own_times }
    }

    pub(super) fn times_of(&self, group: &str) -> OwnTimes {
        self.own_times.get(group).copied().unwrap_or_default()
    }

    /// The brokers' values for this type of group.
    pub(super) fn membership(&self, kind: GroupKind) -> Membership {
        match kind {
            GroupKind::Share => self.config.share,
            GroupKind::Streams => self.config.streams,
            _ => Membership {
                session_timeout: self.config.consumer_session_timeout,
                heartbeat_interval: self.config.consumer_heartbeat_interval,
                max_size: self.config.consumer_max_size,
            },
        }
    }

    pub(super) fn session_timeout(&self, kind: GroupKind, group: &str) -> i32 {
        let own = match kind {
            GroupKind::Share => self.times_of(group).share_session_timeout,
            GroupKind::Streams => self.times_of(group).streams_session_timeout,
            _ => self.times_of(group).session_timeout,
        };
        own.unwrap_or(self.membership(kind).session_timeout)
    }

    /// N16: the time until a member's next heartbeat. It is short while partitions move, because
    /// each step of a member takes a heartbeat, and longer in large groups.
    pub(super) fn heartbeat_interval(
        &self,
        kind: GroupKind,
        group: &str,
        members: usize,
        is_busy: bool,
    ) -> i32 {
        let own = match kind {
            GroupKind::Share => self.times_of(group).share_heartbeat_interval,
            GroupKind::Streams => self.times_of(group).streams_heartbeat_interval,
            _ => self.times_of(group).heartbeat_interval,
        };
        let least = if is_busy { BUSY_HEARTBEAT_MILLISECONDS } else { CALM_HEARTBEAT_MILLISECONDS };
        let members = i32::try_from(members).unwrap_or(i32::MAX);
        let interval = members.saturating_mul(HEARTBEAT_MILLISECONDS_PER_MEMBER).max(least);
        own.unwrap_or(interval.min(self.membership(kind).heartbeat_interval))
    }
}

impl GroupCoordinator<Shipped> {
    /// A coordinator that is not active, without committed records. `now` is the time in
    /// milliseconds since 1970.
    pub fn new(config: GroupConfig, now: i64) -> Self {
        GroupCoordinator::with_rules(config, now, Shipped)
    }
}

impl<R: Rules> GroupCoordinator<R> {
    /// As [`GroupCoordinator::new`], but with the rules of a checker, which can inject a bug.
    pub fn with_rules(config: GroupConfig, now: i64, rules: R) -> Self {
        Coordinator::of(GroupService::new(config, now), rules)
    }
}
