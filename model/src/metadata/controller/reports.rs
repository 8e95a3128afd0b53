//! The reports of replicas about their logs, and the elections that wait for them (D2 to D4).

use std::collections::{BTreeMap, BTreeSet};

use crate::metadata::partition::{Brokers, LogEnd, proof, reported};
use crate::metadata::{Finding, Image, LogReport, Partition, Reluctance, ReportLogs, Response};
use crate::{BrokerEpoch, ErrorCode, LeaderEpoch, NodeId, Rules, TopicPartition};

use super::scope::{ControllerResult, DecisionContext};

impl LogReport {
    /// Whether a replica of the partition has made this report in the present leader epoch.
    pub fn counts(&self, partition: &Partition, sender: NodeId) -> bool {
        self.leader_epoch == partition.leader_epoch && partition.replicas.contains(&sender)
    }
}

/// A log of a partition without a leader. It does not change in that leader epoch, unless its broker restarts.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ReportedEnd {
    leader_epoch: LeaderEpoch,
    broker_epoch: BrokerEpoch,
    end: LogEnd,
}

impl ReportedEnd {
    /// What the controller remembers of a report that [counts](LogReport::counts).
    pub fn of(finding: Finding, partition: &Partition, broker_epoch: BrokerEpoch) -> Option<Self> {
        let end = match finding {
            Finding::Ends(end) => LogEnd::Known(end),
            Finding::Offline => LogEnd::Offline,
            Finding::Lacks { .. } | Finding::Damaged | Finding::Full => return None,
        };
        let leader_epoch = partition.leader_epoch;
        partition.leader.is_none().then_some(ReportedEnd { leader_epoch, broker_epoch, end })
    }

    /// The log's end, if the partition and the broker still have the epochs of the report.
    pub fn current(&self, partition: &Partition, broker_epoch: BrokerEpoch) -> Option<LogEnd> {
        let now = (partition.leader_epoch, broker_epoch);
        (now == (self.leader_epoch, self.broker_epoch)).then_some(self.end)
    }
}

/// The latest report of each replica.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LogEnds(BTreeMap<(TopicPartition, NodeId), ReportedEnd>);

/// The brokers of an image, with their reports.
pub(super) struct Reported<'a> {
    pub image: &'a Image,
    pub ends: &'a LogEnds,
}

impl Brokers for Reported<'_> {
    fn is_active(&self, broker: NodeId) -> bool {
        self.image.is_active(broker)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.image.epoch(broker)
    }

    fn reluctance(&self, broker: NodeId) -> Reluctance {
        self.image.reluctance(broker)
    }

    fn log_end(&self, id: TopicPartition, broker: NodeId) -> LogEnd {
        let report = self.ends.0.get(&(id, broker));
        let now = self.image.partition(id).zip(self.epoch(broker));
        let end = report.zip(now).and_then(|(it, (partition, epoch))| it.current(partition, epoch));
        end.unwrap_or(LogEnd::Awaited)
    }
}

impl LogEnds {
    /// Forgets the logs of partitions that have a leader again, or are deleted.
    pub(crate) fn forget_past(&mut self, image: &Image) {
        self.0.retain(|(id, _), _| image.partition(*id).is_some_and(|it| it.leader.is_none()));
    }
}

impl<R: Rules> DecisionContext<R> {
    pub fn report_logs(
        &self,
        image: &Image,
        ends: &mut LogEnds,
        asked: &ReportLogs,
    ) -> ControllerResult {
        let ReportLogs { broker, epoch, ref reports } = *asked;
        if image.epoch(broker) != Some(epoch) {
            return ControllerResult::none(Response::ReportLogs(Err(ErrorCode::StaleBrokerEpoch)));
        }
        let (mut records, mut seen) = (Vec::new(), BTreeSet::new());
        for report @ &LogReport { id, finding, .. } in reports {
            let found = image.topic(id.topic).zip(image.partition(id));
            let Some((topic, partition)) = found else { continue };
            if !report.counts(partition, broker) || !seen.insert(id) {
                continue;
            }
            if let Some(end) = ReportedEnd::of(finding, partition, epoch) {
                ends.0.insert((id, broker), end);
            }
            let (brokers, policy) = (Reported { image, ends }, self.policy(image, topic));
            let cause = reported(partition, broker, finding, &brokers);
            if self.rules.checks_steps() {
                proof::hand_over(partition, broker, report, cause, &brokers);
            }
            records.extend(cause.and_then(|it| self.change(id, partition, it, policy, &brokers)));
        }
        ControllerResult { records, response: Response::ReportLogs(Ok(())) }
    }
}
