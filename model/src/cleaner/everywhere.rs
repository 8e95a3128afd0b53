//! How far all replicas of a partition have cleaned their logs.

use std::collections::BTreeMap;

use crate::metadata::Partition;
use crate::{BrokerEpoch, Bug, NodeId, Offset, PartitionEpoch, Rules, TopicPartition};

/// How far a replica has cleaned its log, as it has reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ReportedEnd {
    /// The partition as the replica knew it.
    pub partition_epoch: PartitionEpoch,
    pub end: Offset,
}

/// C12: the offset up to which all replicas but `me` have cleaned their logs. `reported` has the reports of present
/// processes. A report from before the partition's last change does not count: the replica may have been removed since,
/// and added again with an empty log.
pub fn clean_everywhere(
    partition: &Partition,
    me: NodeId,
    reported: impl Fn(NodeId) -> Option<ReportedEnd>,
) -> Offset {
    let end = |&replica: &NodeId| {
        let report = reported(replica).filter(|it| it.partition_epoch == partition.partition_epoch);
        report.map_or(Offset::ZERO, |report| report.end)
    };
    let others = partition.replicas.iter().filter(|replica| **replica != me);
    others.map(end).min().unwrap_or(Offset(i64::MAX))
}

/// C12: the offset that a replica reports. It is not enough to have a tombstone: a new replica may copy the older record.
pub fn reportable_end(rules: impl Rules, clean_point: Offset, log_end: Offset) -> Offset {
    if rules.injects(Bug::ReportLogEnd) { log_end } else { clean_point }
}

/// The reports of other replicas, each with the registration of its broker at that time.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Reports(BTreeMap<(TopicPartition, NodeId), (BrokerEpoch, ReportedEnd)>);

impl Reports {
    pub fn note(
        &mut self,
        id: TopicPartition,
        replica: NodeId,
        epoch: BrokerEpoch,
        report: ReportedEnd,
    ) {
        self.0.insert((id, replica), (epoch, report));
    }

    /// Forgets the reports about all other partitions.
    pub fn retain(&mut self, is_hosted: impl Fn(TopicPartition) -> bool) {
        self.0.retain(|(id, _), _| is_hosted(*id));
    }

    /// [`clean_everywhere`] by these reports. A broker that has registered again may have another disk.
    pub fn everywhere(
        &self,
        rules: impl Rules,
        id: TopicPartition,
        partition: &Partition,
        me: NodeId,
        epoch_of: impl Fn(NodeId) -> Option<BrokerEpoch>,
    ) -> Offset {
        clean_everywhere(partition, me, |replica| {
            let (epoch, mut report) = *self.0.get(&(id, replica))?;
            if rules.injects(Bug::ReportOutlivesReplica) {
                report.partition_epoch = partition.partition_epoch;
            }
            let is_present = epoch_of(replica) == Some(epoch);
            (is_present || rules.injects(Bug::ReportOutlivesProcess)).then_some(report)
        })
    }
}
