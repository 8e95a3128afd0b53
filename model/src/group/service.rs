//! The coordinator of groups, and the state that it has also while it is not active.

use std::collections::BTreeMap;

use crate::coordinator::{self, Coordinator};
use crate::{Rules, Shipped};

use super::config::{GroupConfig, OwnTimes};
use super::consumer::Topics;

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
