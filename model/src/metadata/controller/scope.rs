//! The common arguments and functions of all operations.

use std::cell::OnceCell;

use crate::limits::PRODUCER_ID_BLOCK;
use crate::metadata::partition::{Brokers, Cause, LogEnd, Policy, change};
use crate::metadata::{Image, Partition, Record, Refusal, Reluctance, Response, Topic};
use crate::{BrokerEpoch, Bug, ClusterId, ErrorCode, NodeId, Rules, TopicPartition};

use super::ControllerDefaults;

/// The result of an operation. Only the records change the state. The response is sent when they
/// are committed, and everything that the operation has read (K1).
pub struct ControllerResult {
    pub records: Vec<Record>,
    pub response: Response,
}

/// The arguments of an operation that do not depend on the image.
pub struct DecisionContext<R> {
    pub cluster: ClusterId,
    pub defaults: ControllerDefaults,
    pub rules: R,
    /// Randomness for this operation.
    pub entropy: u64,
}

impl<R: Rules> DecisionContext<R> {
    /// A topic's policy. The node's configuration has the defaults for values that neither the
    /// topic nor the cluster sets.
    pub fn policy(&self, image: &Image, topic: &Topic) -> Policy {
        let default = Policy {
            min_isr: self.defaults.min_insync_replicas,
            unclean: self.defaults.unclean_leader_election,
        };
        let is_confused = self.rules.injects(Bug::SettingsOfFirstTopic);
        let first = || image.topics.values().next().map_or(topic, |first| &**first);
        let topic = if is_confused { first() } else { topic };
        let policy = image.policy(&topic.name, default);
        let first = topic.partitions.get(&0).map_or(1, |it| it.replicas.len() as i32);
        if !self.rules.injects(Bug::TwoMinIsrs) {
            policy
        } else {
            Policy { min_isr: policy.min_isr.min(first), ..policy }
        }
    }

    /// The records for the effect of `cause` on each partition for which `affected` returns true.
    pub fn change_all<'a>(
        &'a self,
        image: &'a Image,
        brokers: &'a impl Brokers,
        affected: impl Fn(&Partition) -> bool + Copy + 'a,
        cause: Cause,
    ) -> impl Iterator<Item = Record> + 'a {
        let topics = image.topics.values();
        topics.flat_map(move |topic| self.change_topic(image, topic, brokers, affected, cause))
    }

    /// As [`DecisionContext::change_all`], for one topic.
    pub fn change_topic<'a>(
        &'a self,
        image: &'a Image,
        topic: &'a Topic,
        brokers: &'a impl Brokers,
        affected: impl Fn(&Partition) -> bool + 'a,
        cause: Cause,
    ) -> impl Iterator<Item = Record> + 'a {
        let policy = OnceCell::new();
        let affected = topic.numbered().filter(move |(_, partition)| affected(partition));
        affected.filter_map(move |(id, partition)| {
            let policy = *policy.get_or_init(|| self.policy(image, topic));
            self.change(id, partition, cause, policy, brokers)
        })
    }

    pub fn change(
        &self,
        id: TopicPartition,
        partition: &Partition,
        cause: Cause,
        policy: Policy,
        brokers: &impl Brokers,
    ) -> Option<Record> {
        change(id, partition, cause, policy, brokers, self.rules).map(Record::PartitionChange)
    }

    /// B4: the broker first leaves ISRs and ELRs, then its registration is removed. Its logs do not
    /// count any more.
    pub fn unregister(&self, image: &Image, broker: NodeId) -> ControllerResult {
        let Some(epoch) = image.epoch(broker) else {
            let message = format!("Broker ID {broker} is not currently registered");
            let refusal = Refusal::new(ErrorCode::BrokerIdNotRegistered, message);
            return ControllerResult::none(Response::UnregisterBroker(Err(refusal)));
        };
        let depends =
            |it: &Partition| it.depends_on(broker) && !self.rules.injects(Bug::UnregisterKeepsIsr);
        let left = self.change_all(image, image, &depends, Cause::LostLog(broker));
        let gone = Record::UnregisterBroker { broker, epoch };
        let records = left.chain([gone]).collect();
        ControllerResult { records, response: Response::UnregisterBroker(Ok(())) }
    }

    /// K6.
    pub fn allocate_producer_ids(
        &self,
        image: &Image,
        broker: NodeId,
        epoch: BrokerEpoch,
    ) -> ControllerResult {
        let first = image.next_producer_id;
        let result = match (image.epoch(broker), first.checked_add(PRODUCER_ID_BLOCK)) {
            (None, _) => Err(ErrorCode::BrokerIdNotRegistered),
            (Some(registered), _) if registered != epoch => Err(ErrorCode::StaleBrokerEpoch),
            (_, None) => Err(ErrorCode::UnknownServerError),
            (_, Some(next)) => Ok(next),
        };
        let records = result.iter().map(|&next| Record::ProducerIds { broker, epoch, next });
        let is_recorded = !self.rules.injects(Bug::ProducerIdsUnrecorded);
        ControllerResult {
            records: records.filter(|_| is_recorded).collect(),
            response: Response::AllocateProducerIds(result.map(|_| first)),
        }
    }
}

impl ControllerResult {
    /// A response without any change.
    pub fn none(response: Response) -> ControllerResult {
        ControllerResult { records: Vec::new(), response }
    }
}

/// The brokers of the image, with one of them already active, because the record for that is about
/// to be appended.
pub(super) struct Unfencing<'a> {
    pub image: &'a Image,
    pub broker: NodeId,
}

impl Brokers for Unfencing<'_> {
    fn is_active(&self, broker: NodeId) -> bool {
        broker == self.broker || self.image.is_active(broker)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.image.epoch(broker)
    }

    fn reluctance(&self, broker: NodeId) -> Reluctance {
        self.image.reluctance(broker)
    }

    fn log_end(&self, id: TopicPartition, broker: NodeId) -> LogEnd {
        self.image.log_end(id, broker)
    }
}
