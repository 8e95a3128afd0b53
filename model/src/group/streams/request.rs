//! Requests about a streams group, and their responses.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::layout::Obstacle;
use super::task::Tasks;
use super::topology::{Process, Topology, UserEndpoint};
use crate::group::consumer::{ConsumerHeartbeat, Subscriber};
use crate::group::description::GroupPhase;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct StreamsHeartbeat {
    /// Without a subscription and partitions.
    pub common: ConsumerHeartbeat,
    /// Of a member that joins.
    pub joining: Option<(Topology, Process)>,
    /// `None` if they have not changed.
    pub owned: Option<Tasks>,
    /// The version of the endpoints that the member knows.
    pub endpoints: i32,
    pub stops_application: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct StreamsBeat {
    pub epoch: i32,
    /// The time until the next heartbeat, in milliseconds.
    pub interval: i32,
    /// `None` if the member knows them.
    pub tasks: Option<Tasks>,
    pub obstacle: Option<Obstacle>,
    /// The member has an earlier topology than the group.
    pub is_stale: bool,
    pub stopped_by: Option<String>,
    pub endpoints_version: i32,
    /// `None` if the member has this version.
    pub endpoints: Option<BTreeMap<UserEndpoint, Hosted>>,
}

/// The input partitions of an endpoint's tasks, by topic.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Hosted {
    pub active: BTreeMap<String, BTreeSet<i32>>,
    pub standby: BTreeMap<String, BTreeSet<i32>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct StreamsGroupDescription {
    pub phase: GroupPhase,
    pub epoch: i32,
    pub assignment_epoch: i32,
    /// Its internal topics have their numbers of partitions, if these are decided.
    pub topology: Topology,
    pub members: Vec<DescribedStreamsMember>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct DescribedStreamsMember {
    pub id: String,
    pub epoch: i32,
    pub subscriber: Subscriber,
    pub process: Process,
    pub assigned: Tasks,
    pub target: Tasks,
}
