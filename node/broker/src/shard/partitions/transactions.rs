//! The part of partitions in transactions: markers, and questions between brokers.

use kraft_base::partitions::Question;
use kraft_model::metadata::Endpoint;
use kraft_model::replica::{Marker, Origin, ProducerEntry, ProducerStanding};
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, NodeId, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion, Message};
use tokio::sync::oneshot;

use super::Partitions;
use crate::shard::command::{Command, Query, Unstable};
use crate::shard::router::Answering;

impl Partitions {
    /// From now on the questions of other brokers are answered.
    pub(crate) fn answer_with(&self, answering: Answering) {
        // A broker starts its coordinators once.
        let _ = self.0.router.questions.answering.set(answering);
    }

    /// The same for their questions to the schema registry.
    pub fn answer_for_registry(&self, answering: Answering) {
        let _ = self.0.router.questions.for_registry.set(answering);
    }

    /// Asks another broker. `None` if there is no link to it, or if it closes first.
    pub async fn ask_broker(
        &self,
        broker: NodeId,
        endpoint: &Endpoint,
        question: BrokerQuestion,
    ) -> Option<BrokerAnswer> {
        let (router, peers) = (&self.0.router, &self.0.outside.peers);
        peers.ensure(broker, endpoint);
        let (id, answered) = router.questions.waiting.expect(broker);
        peers.send(broker, Message::BrokerQuestion { id, question }).ok()?;
        answered.await.ok()
    }

    /// A producer's state at this partition's leader. The leader also learns the first sequence number of an
    /// `announced` batch (T25).
    pub async fn producer(
        &self,
        id: TopicPartition,
        producer: Producer,
        announced: Option<i32>,
    ) -> Result<ProducerStanding, ErrorCode> {
        self.ask(id, (producer, announced), |it| Command::Query(Query::Producer(it))).await
    }

    /// All producers that this partition's leader knows.
    pub async fn producers(&self, id: TopicPartition) -> Result<Vec<ProducerEntry>, ErrorCode> {
        let (question, answer) = Question::new(|partition| Ok(partition.producers()));
        self.put(id, question).await;
        answer.await
    }

    /// The partitions that this broker leads and where a transaction is open.
    pub async fn unstable(&self) -> Vec<Unstable> {
        let mut all = Vec::new();
        for shard in &self.0.shards {
            let (answer, answered) = oneshot::channel();
            if shard.send(Command::Query(Query::Unstable(answer)), 0).await.is_ok() {
                all.extend(answered.await.unwrap_or_default());
            }
        }
        all
    }

    /// T24: ends a producer's transaction in a partition that this broker leads. Returns when the marker is
    /// committed.
    pub async fn write_marker(
        &self,
        id: TopicPartition,
        producer: Producer,
        marker: Marker,
        origin: Origin,
    ) -> Result<(), ErrorCode> {
        let now_ms = self.clock().now().ms;
        let batch = kraft_records::marker_batch(producer.id, producer.epoch, marker, now_ms);
        self.append_from(id, origin, batch).await.map(drop)
    }
}
