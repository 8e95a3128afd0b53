//! How a trace records the coordinator of groups.

use serde::{Deserialize, Serialize};

use crate::Rules;
use crate::coordinator::Coordinator;
use crate::trace::{ExtentLog, Replayable};

use super::config::GroupConfig;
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
}

impl GroupService {
    /// The arguments for creating a coordinator with this service.
    pub fn start(&self, partition: i32) -> Start {
        let (config, topics) = (self.config.clone(), self.topics.clone());
        Start { partition, config, now: self.now, topics, is_confirmed: self.is_confirmed }
    }
}

impl<R: Rules> Replayable<R> for GroupCoordinator<R> {
    type Start = Start;

    fn name(start: &Start) -> String {
        format!("groups {}", start.partition)
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> GroupCoordinator<R> {
        let service = GroupService::new(start.config, start.now);
        let (topics, is_confirmed) = (start.topics, start.is_confirmed);
        Coordinator::of(GroupService { topics, is_confirmed, ..service }, rules)
    }
}
