//! Requests about a share group, from members, administrators and leaders, and their responses.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::group::ShareMember;
use crate::group::consumer::{Beat, Partitions};
use crate::group::description::GroupPhase;
use crate::share::{Standing, Store};
use crate::{LeaderEpoch, Offset, TopicId, TopicPartition};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum ShareRequest {
    Heartbeat(ShareHeartbeat),
    Describe,
    Offsets,
    /// S7: these start offsets replace the progress. A negative one deletes it.
    Reset(Vec<(TopicPartition, Offset)>),
    /// Deletes the progress in these topics.
    Forget(BTreeSet<TopicId>),
    /// S24: `start` counts if there is no progress yet.
    Load {
        partition: TopicPartition,
        epoch: LeaderEpoch,
        start: Offset,
    },
    Store {
        partition: TopicPartition,
        store: Store,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum ShareResponse {
    Beat(Beat),
    Described(ShareGroupDescription),
    Offsets(BTreeMap<TopicPartition, ShareOffset>),
    /// The topics that the group knew.
    Forgotten(BTreeSet<TopicId>),
    Loaded(Store),
    Done,
}

/// A field that is `None` has not changed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ShareHeartbeat {
    pub member: String,
    /// 0 joins, and -1 leaves.
    pub epoch: i32,
    pub rack: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub topics: Option<BTreeSet<String>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ShareGroupDescription {
    pub phase: GroupPhase,
    pub epoch: i32,
    pub members: Vec<DescribedShareMember>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct DescribedShareMember {
    pub id: String,
    pub member: ShareMember,
    pub assigned: Partitions,
}

/// The stored progress in one partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ShareOffset {
    pub start: Offset,
    pub leader_epoch: LeaderEpoch,
    pub standing: Standing,
}

impl ShareOffset {
    /// S8: the unfinished records below `end`.
    pub fn lag(&self, end: Offset) -> i64 {
        (end.since(self.start) - self.standing.finished).max(0)
    }
}
