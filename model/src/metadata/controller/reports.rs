//! The reports of replicas about their logs, and the elections that wait for them (D2 to D4).

use std::collections::{BTreeMap, BTreeSet};

use crate::metadata::partition::{Brokers, LogEnd, reported};
use crate::metadata::{Finding, Image, LogReport, ReportLogs, Response};
use crate::{BrokerEpoch, ErrorCode, LeaderEpoch, NodeId, Rules, TopicPartition};

use super::scope::{ControllerResult, DecisionContext};

/// The logs of partitions without a leader. They do not change in that leader epoch, unless their broker restarts.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LogEnds(BTreeMap<(TopicPartition, NodeId), (LeaderEpoch, BrokerEpoch, LogEnd)>);

/// The brokers of an image, with their reports.
pub struct Reported<'a> {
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

    fn log_end(&self, id: TopicPartition, broker: NodeId) -> LogEnd {
        let now = self.image.partition(id).map(|it| it.leader_epoch).zip(self.epoch(broker));
        match self.ends.0.get(&(id, broker)) {
            Some(&(leader_epoch, epoch, end)) if now == Some((leader_epoch, epoch)) => end,
            _ => self.image.log_end(id, broker),
        }
    }
}

impl LogEnds {
    /// Forgets the logs of partitions that have a leader again, or are deleted.
    pub fn forget_past(&mut self, image: &Image) {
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
        for &LogReport { id, leader_epoch, finding } in reports {
            let found = image.topic(id.topic).zip(image.partition(id));
            let Some((topic, partition)) = found else { continue };
            let counts = partition.leader_epoch == leader_epoch;
            if !counts || !partition.replicas.contains(&broker) || !seen.insert(id) {
                continue;
            }
            let end = match finding {
                Finding::Ends(end) => Some(LogEnd::Known(end)),
                Finding::Offline => Some(LogEnd::Offline),
                Finding::Lacks { .. } | Finding::Damaged | Finding::Full => None,
            };
            if let Some(end) = end.filter(|_| partition.leader.is_none()) {
                ends.0.insert((id, broker), (leader_epoch, epoch, end));
            }
            let (brokers, policy) = (Reported { image, ends }, self.policy(image, topic));
            let cause = reported(partition, broker, finding, &brokers);
            records.extend(cause.and_then(|it| self.change(id, partition, it, policy, &brokers)));
        }
        ControllerResult { records, response: Response::ReportLogs(Ok(())) }
    }
}
