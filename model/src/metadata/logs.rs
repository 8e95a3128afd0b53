//! What brokers tell the controller about their logs (D1 to D4, P11).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{BrokerEpoch, EpochEnd, LeaderEpoch, NodeId, Offset, TopicId, TopicPartition};

/// D1: the logs that a broker has found at its start.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Inventory {
    /// The partitions of each topic whose logs show no loss, in order.
    pub complete: BTreeMap<TopicId, Vec<i32>>,
    /// The end of the broker's copy of the metadata log. A disk that was rolled back has an earlier one
    /// than the broker's heartbeats have reported.
    pub metadata_end: Offset,
}

impl Inventory {
    pub fn new(complete: impl IntoIterator<Item = TopicPartition>, metadata_end: Offset) -> Self {
        let mut topics: BTreeMap<TopicId, Vec<i32>> = BTreeMap::new();
        complete.into_iter().for_each(|id| topics.entry(id.topic).or_default().push(id.partition));
        topics.values_mut().for_each(|partitions| partitions.sort_unstable());
        Inventory { complete: topics, metadata_end }
    }

    pub fn has(&self, id: TopicPartition) -> bool {
        self.complete.get(&id.topic).is_some_and(|all| all.binary_search(&id.partition).is_ok())
    }
}

/// The reports of one broker. It repeats each of them until the metadata shows that it is not needed any more.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ReportLogs {
    pub broker: NodeId,
    pub epoch: BrokerEpoch,
    pub reports: Vec<LogReport>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct LogReport {
    pub id: TopicPartition,
    /// The report counts only in this leader epoch.
    pub leader_epoch: LeaderEpoch,
    pub finding: Finding,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Finding {
    /// D2: the partition has no leader. This is the last epoch of the log, and its end.
    Ends(EpochEnd),
    /// D3: the leader has resigned, because this follower has records that it lacks.
    Lacks { holder: NodeId, epoch: BrokerEpoch },
    /// D4: some of the leader's records are damaged.
    Damaged,
    /// D4: the log's directory has failed.
    Offline,
    /// D4: the log's disk has no room for more records.
    Full,
}

/// P11: a broker's disks, for the balancer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ReportSpace {
    pub broker: NodeId,
    pub epoch: BrokerEpoch,
    /// The end of the metadata that the broker had replayed before it measured.
    pub metadata_offset: Offset,
    /// The bytes that its fullest log directory may still take. Negative if it has too many.
    pub room: i64,
    /// The largest ones. The others count as empty.
    pub logs: Vec<LogSize>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct LogSize {
    pub id: TopicPartition,
    pub bytes: u64,
    pub is_in_fullest_dir: bool,
}
