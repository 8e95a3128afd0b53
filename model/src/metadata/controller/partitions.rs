//! ISR proposals by leaders, reassignments, and elections (P3, P7, P8).

use std::collections::BTreeSet;

use crate::limits::Limit;
use crate::metadata::confirmation;
use crate::metadata::partition::{
    Brokers, Cause, Election, Refused, alter, proof, reassign, refusal,
};
use crate::metadata::{
    AlterPartition, ElectLeaders, ElectionType, Image, IsrProposal, Partition, PartitionChange,
    ReassignPartition, Record, Refusal, Response,
};
use crate::{Bug, ErrorCode, NodeId, Rules, TopicPartition};

use super::reports::{LogEnds, Reported};
use super::scope::{ControllerResult, DecisionContext};
use super::topics::{check_replicas, check_room};

impl<R: Rules> DecisionContext<R> {
    pub fn alter_partition(&self, image: &Image, asked: &AlterPartition) -> ControllerResult {
        if image.epoch(asked.broker) != Some(asked.epoch) {
            return ControllerResult::none(Response::AlterPartition(Err(
                ErrorCode::StaleBrokerEpoch,
            )));
        }
        let mut records = Vec::new();
        // K9: the response waits for this record, which a replaced controller cannot commit.
        if confirmation::is_question(asked) {
            records.push(Record::NoOp);
        }
        let mut seen = BTreeSet::new();
        let mut results = Vec::with_capacity(asked.partitions.len());
        for one in &asked.partitions {
            let result = if seen.insert(one.id) {
                let result = self.alter_one(image, asked.broker, one);
                if let Some(partition) =
                    image.partition(one.id).filter(|_| self.rules.checks_steps())
                {
                    proof::answer(partition, one, &result);
                }
                result
            } else {
                Err(ErrorCode::InvalidRequest)
            };
            let answer = result.and_then(|(record, answer)| {
                records.extend(record);
                answer
            });
            results.push((one.id, answer));
        }
        ControllerResult { records, response: Response::AlterPartition(Ok(results)) }
    }

    /// The record and the response. If the proposal completes a reassignment and another replica
    /// leads from then on, the change is made, and the response is an error.
    fn alter_one(&self, image: &Image, sender: NodeId, asked: &IsrProposal) -> proof::Answer {
        let topic = image.topic(asked.id.topic).ok_or(ErrorCode::UnknownTopicId)?;
        let before = image.partition(asked.id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let cause = match alter(before, sender, asked, image, self.rules) {
            Err(ErrorCode::IneligibleReplica) if !self.rules.injects(Bug::RefuseWithoutTrace) => {
                let trace = Record::PartitionChange(refusal(asked.id));
                return Ok((Some(trace), Err(ErrorCode::IneligibleReplica)));
            }
            checked => checked?,
        };
        let record = self.change(asked.id, before, cause, self.policy(image, topic), image);
        let moved = match &record {
            Some(Record::PartitionChange(PartitionChange { leader: Some(leader), .. })) => {
                *leader != before.leader
            }
            _ => false,
        };
        Ok((record, if moved { Err(ErrorCode::NewLeaderElected) } else { Ok(()) }))
    }

    pub fn elect_leaders(
        &self,
        image: &Image,
        ends: &LogEnds,
        asked: &ElectLeaders,
    ) -> ControllerResult {
        let brokers = &Reported { image, ends };
        let mut records = Vec::new();
        let mut results = Vec::new();
        let mut seen = BTreeSet::new();
        for &id in asked.partitions.iter().flatten() {
            let result = if !seen.insert(id) {
                Err(ErrorCode::InvalidRequest)
            } else if Limit::RecordsPerBatch.is_exceeded(records.len() + 1, self.rules) {
                Err(ErrorCode::PolicyViolation)
            } else {
                self.elect_one(brokers, id, asked.kind).map(|record| records.push(record))
            };
            results.push((id, result));
        }
        if asked.partitions.is_none() {
            let all =
                image.partitions().map(|(id, _)| (id, self.elect_one(brokers, id, asked.kind)));
            let needed = all.filter(|(_, result)| *result != Err(ErrorCode::ElectionNotNeeded));
            for (id, result) in needed {
                if Limit::RecordsPerBatch.is_exceeded(results.len() + 1, self.rules) {
                    break;
                }
                results.push((id, result.map(|record| records.push(record))));
            }
        }
        ControllerResult { records, response: Response::ElectLeaders(results) }
    }

    fn elect_one(
        &self,
        brokers: &Reported,
        id: TopicPartition,
        kind: ElectionType,
    ) -> Result<Record, ErrorCode> {
        let (image, unknown) = (brokers.image, ErrorCode::UnknownTopicOrPartition);
        let topic = image.topic(id.topic).ok_or(unknown)?;
        let partition = image.partition(id).ok_or(unknown)?;
        let preferred = partition.replicas.first().copied();
        let (is_needed, election, unavailable) = match kind {
            ElectionType::Preferred => (
                partition.leader != preferred,
                Election::Preferred,
                ErrorCode::PreferredLeaderNotAvailable,
            ),
            ElectionType::Unclean => (
                partition.leader.is_none(),
                Election::Unclean,
                ErrorCode::EligibleLeadersNotAvailable,
            ),
        };
        if !is_needed {
            return Err(ErrorCode::ElectionNotNeeded);
        }
        let policy = self.policy(image, topic);
        let record = self
            .change(id, partition, Cause::Elect(election), policy, brokers)
            .ok_or(unavailable)?;
        let leader = match &record {
            Record::PartitionChange(PartitionChange { leader, .. }) => leader.flatten(),
            _ => None,
        };
        let is_elected = match kind {
            ElectionType::Preferred => leader == preferred,
            ElectionType::Unclean => leader.is_some(),
        };
        if is_elected { Ok(record) } else { Err(unavailable) }
    }

    pub fn reassign(&self, image: &Image, partitions: &[ReassignPartition]) -> ControllerResult {
        let mut records = Vec::new();
        let mut seen = BTreeSet::new();
        let mut results = Vec::with_capacity(partitions.len());
        for asked in partitions {
            let result = if seen.insert(asked.id) {
                check_room(records.len() + 1, self.rules)
                    .and_then(|()| self.reassign_one(image, asked))
                    .map(|record| records.extend(record))
            } else {
                let message = "The partition is in the request more than once.";
                Err(Refusal::new(ErrorCode::InvalidRequest, message))
            };
            results.push((asked.id, result));
        }
        ControllerResult { records, response: Response::ReassignPartitions(results) }
    }

    pub(super) fn reassign_one(
        &self,
        image: &Image,
        asked: &ReassignPartition,
    ) -> Result<Option<Record>, Refusal> {
        let found = image.topic(asked.id.topic).zip(image.partition(asked.id));
        let (topic, partition) = found.ok_or_else(|| {
            let message = "This server does not host this topic-partition.";
            Refusal::new(ErrorCode::UnknownTopicOrPartition, message)
        })?;
        if let Some(target) = &asked.replicas {
            check_replicas(image, target, None)?;
        }
        let policy = self.policy(image, topic);
        let cause = reassign(partition, asked.replicas, policy, self.rules).map_err(|why| {
            let code = match why {
                Refused::NotInProgress => ErrorCode::NoReassignmentInProgress,
                Refused::TooManyReplicas => ErrorCode::InvalidReplicaAssignment,
                Refused::LosesRecords => ErrorCode::InvalidReplicaAssignment,
            };
            Refusal::new(code, why.to_string())
        })?;
        Ok(self.change(asked.id, partition, cause, policy, image))
    }

    /// P8: elects the preferred replicas as leaders again.
    pub fn balance(&self, image: &Image) -> Vec<Record> {
        let is_due = |partition: &Partition| {
            let preferred = partition.replicas.first();
            partition.leader.as_ref() != preferred
                && preferred.is_some_and(|it| partition.isr.contains(it) && image.is_active(*it))
        };
        let cause = Cause::Elect(Election::Preferred);
        self.one_pass(self.change_all(image, image, &is_due, cause))
    }

    /// P8: elects a leader for each partition that has none and could have one. The election is
    /// unclean if the topic allows it.
    pub fn sweep(&self, image: &Image) -> Vec<Record> {
        let is_due = |partition: &Partition| partition.leader.is_none();
        let cause = Cause::Elect(Election::Online);
        self.one_pass(self.change_all(image, image, &is_due, cause))
    }

    /// The first of these elections. The next event of their timer makes the others.
    fn one_pass(&self, elections: impl Iterator<Item = Record>) -> Vec<Record> {
        let mut records = Vec::new();
        for election in elections {
            if Limit::ElectionsPerPass.is_exceeded(records.len() + 1, self.rules) {
                break;
            }
            records.push(election);
        }
        records
    }
}
