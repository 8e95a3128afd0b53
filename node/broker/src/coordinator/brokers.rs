//! The brokers that lead partitions: who coordinates a transactional id, who gets a marker.

use std::sync::Arc;
use std::time::Duration;

use kraft_base::limits::fair_queue::Requester;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::Image;
use kraft_model::metadata::confirmation::LeaderEpochs;
use kraft_model::replica::{Marker, Origin};
use kraft_model::transaction::{Producer, TRANSACTIONS_TOPIC, partition_of};
use kraft_model::{ErrorCode, NodeId, TopicPartition, group};
use kraft_peer::{BrokerAnswer, BrokerQuestion, MarkerOrder};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::GroupCoordinators;
use crate::shard::Partitions;

/// How long another broker may take to answer. It answers a marker when that is committed.
pub(super) const QUESTION_TIME: Duration = Duration::from_secs(5);

/// How long a question waits for a link. There is none before the first question to a broker. A client that gets an
/// error instead waits longer before it tries again.
const LINK_TIME: Duration = Duration::from_millis(100);
const LINK_PAUSE: Duration = Duration::from_millis(5);

/// How long a marker may take until it is committed. It is then written again.
const MARKER_TIME: Duration = Duration::from_secs(4);

#[derive(Clone)]
pub(super) struct Brokers {
    pub me: NodeId,
    /// The listener for other brokers.
    pub listener: Arc<str>,
    /// The groups' coordinators write the markers in their own topic (T31).
    pub groups: GroupCoordinators,
    /// The sender of the requests that brokers make to coordinators.
    pub requester: Requester,
    pub images: watch::Receiver<Arc<Image>>,
    pub partitions: Partitions,
}

impl Brokers {
    /// The partition of a transactional id in `__transaction_state`, and its leader.
    pub(super) fn place(&self, id: &str) -> Option<(TopicPartition, Option<NodeId>)> {
        self.place_in(TRANSACTIONS_TOPIC, id)
    }

    pub(super) fn place_in(
        &self,
        topic: &str,
        id: &str,
    ) -> Option<(TopicPartition, Option<NodeId>)> {
        let image = self.images.borrow();
        let topic = image.topic_named(topic)?;
        let partition = partition_of(id, topic.partitions.len());
        let leader = topic.partitions.get(&partition)?.leader;
        Some((TopicPartition { topic: topic.id, partition }, leader))
    }

    /// All partitions of `__transaction_state`, with their leaders.
    pub(super) fn places(&self) -> Vec<(TopicPartition, Option<NodeId>)> {
        let image = self.images.borrow();
        let Some(topic) = image.topic_named(TRANSACTIONS_TOPIC) else { return Vec::new() };
        let partitions = topic.partitions.iter();
        partitions
            .map(|(&partition, it)| (TopicPartition { topic: topic.id, partition }, it.leader))
            .collect()
    }

    /// The leader epochs of these partitions.
    pub(super) fn coordinator_epochs(&self) -> LeaderEpochs {
        let image = self.images.borrow();
        let Some(topic) = image.topic_named(TRANSACTIONS_TOPIC) else { return LeaderEpochs::new() };
        let partitions = topic.partitions.iter();
        partitions
            .map(|(&partition, it)| {
                (TopicPartition { topic: topic.id, partition }, it.leader_epoch)
            })
            .collect_by_insert()
    }

    /// The number of those that this broker leads.
    pub(super) fn coordinated(&self) -> usize {
        self.places().iter().filter(|(_, leader)| *leader == Some(self.me)).count()
    }

    /// `None` if the broker does not answer in time. It may get the question twice.
    pub(super) async fn ask(
        &self,
        broker: NodeId,
        question: BrokerQuestion,
    ) -> Option<BrokerAnswer> {
        let endpoint = self.images.borrow().endpoint(broker, &self.listener).cloned()?;
        let begun = Instant::now();
        let answer = async {
            loop {
                let answer = self.partitions.ask_broker(broker, &endpoint, question.clone()).await;
                if answer.is_some() || begun.elapsed() >= LINK_TIME {
                    return answer;
                }
                tokio::time::sleep(LINK_PAUSE).await;
            }
        };
        timeout(QUESTION_TIME, answer).await.ok()?
    }

    /// Writes markers into partitions that this broker leads.
    pub(super) async fn write(&self, orders: &[MarkerOrder]) -> Vec<Result<(), ErrorCode>> {
        let written = orders.iter().map(|&MarkerOrder { producer, marker, version, partition }| {
            self.write_one(partition, producer, marker, Origin::Marker(version))
        });
        futures_util::future::join_all(written).await
    }

    /// A partition whose marker cannot be committed does not delay those of other transactions.
    pub(super) async fn write_one(
        &self,
        partition: TopicPartition,
        producer: Producer,
        marker: Marker,
        origin: Origin,
    ) -> Result<(), ErrorCode> {
        let written =
            timeout(MARKER_TIME, self.write_marker(partition, producer, marker, origin)).await;
        written.unwrap_or(Err(ErrorCode::RequestTimedOut))
    }

    async fn write_marker(
        &self,
        partition: TopicPartition,
        producer: Producer,
        marker: Marker,
        origin: Origin,
    ) -> Result<(), ErrorCode> {
        let groups = self.images.borrow().topic_ids.get(group::OFFSETS_TOPIC).copied();
        if groups != Some(partition.topic) {
            return self.partitions.write_marker(partition, producer, marker, origin).await;
        }
        let end = group::Request::EndTransaction { producer, marker, origin };
        match self.groups.ask(&self.requester, partition, end).await? {
            group::Response::EndTransaction(ended) => ended,
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }
}
