//! How a trace records the coordinator of groups.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Rules;
use crate::coordinator::Coordinator;
use crate::traced::{ExtentLog, Replayable};

use super::config::{GroupConfig, OwnTimes};
use super::consumer::Topics;
use super::service::{GroupCoordinator, GroupService};

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    /// The partition of `__consumer_offsets`, for the machine's name.
    pub partition: i32,
    pub config: GroupConfig,
    pub now: i64,
    pub topics: Topics,
    pub is_confirmed: bool,
    pub own_times: BTreeMap<String, OwnTimes>,
}

impl GroupService {
    /// The arguments for creating a coordinator with this service.
    pub fn start(&self, partition: i32) -> Start {
        let (config, topics) = (self.config.clone(), self.topics.clone());
        let (is_confirmed, own_times) = (self.is_confirmed, self.own_times.clone());
        Start { partition, config, now: self.now, topics, is_confirmed, own_times }
    }
}

impl<R: Rules> Replayable<R> for GroupCoordinator<R> {
    type Start = Start;

    fn name(start: &Start) -> String {
        format!("groups {}", start.partition)
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> GroupCoordinator<R> {
        let service = GroupService::new(start.config, start.now);
        let (topics, is_confirmed, own_times) = (start.topics, start.is_confirmed, start.own_times);
        Coordinator::of(GroupService { topics, is_confirmed, own_times, ..service }, rules)
    }
}
