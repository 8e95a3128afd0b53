//! Ends hanging transactions in the partitions that this broker leads.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use kraft_base::controller_requests::confirm_leader_epochs;
use kraft_controller::client::ControllerClient;
use kraft_model::collect::CollectByInsert;
use kraft_model::replica::{Marker, Origin, ProducerEntry};
use kraft_model::transaction::{Producer, Request, Response, hanging};
use kraft_model::{BrokerEpoch, ErrorCode, ProducerId, Shipped, TopicPartition};
use tokio::time::timeout;

use super::brokers::QUESTION_TIME;
use super::transactions::TransactionCoordinators;

/// The most producers in one question to a coordinator, which keeps the message small.
const QUESTION_PRODUCERS: usize = 500;

impl TransactionCoordinators {
    /// T19: writes the marker of an administrator.
    ///
    /// # Errors
    ///
    /// CONCURRENT_TRANSACTIONS if a coordinator still has to end the transaction, COORDINATOR_NOT_AVAILABLE if one
    /// does not answer or may have been replaced, and those of the partition.
    pub async fn write_marker(
        &self,
        partition: TopicPartition,
        producer: Producer,
        marker: Marker,
        controller: &ControllerClient,
        broker_epoch: BrokerEpoch,
    ) -> Result<(), ErrorCode> {
        let since = self.brokers.partitions.producer(partition, producer, None).await?.end;
        let known = self.brokers.coordinator_epochs();
        let question = confirm_leader_epochs(self.brokers.me, broker_epoch, &known);
        let are_confirmed = controller.call(question, QUESTION_TIME).await.unwrap_or(false);
        hanging::check_coordinators(Shipped, are_confirmed)?;
        self.check_abandoned(partition, producer.id).await?;
        self.brokers.write_one(partition, producer, marker, Origin::Repair { since }).await
    }

    /// T19: succeeds if no coordinator that this broker knows will send a marker of this producer to the partition.
    ///
    /// # Errors
    ///
    /// As [`TransactionCoordinators::write_marker`].
    pub async fn check_abandoned(
        &self,
        partition: TopicPartition,
        producer: ProducerId,
    ) -> Result<(), ErrorCode> {
        let topic = self.topic_name(partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let request = Request::WillEnd { producer, partition: (topic, partition.partition) };
        hanging::check_abandoned(self.ask_all(request).await)
    }

    /// T34: commits those of these open transactions whose commit is complete for their coordinator. After a
    /// failure the transaction is still open, so the next call has it again.
    pub async fn repeat_lost_commits(&self, open: &[(TopicPartition, ProducerEntry)]) {
        for open in open.chunks(QUESTION_PRODUCERS) {
            let request = Request::Committed(
                open.iter().map(|(_, entry)| producer(entry)).collect_by_insert(),
            );
            let mut committed = BTreeSet::new();
            for response in self.ask_all(request).await {
                if let Some(Response::Committed(producers)) = response {
                    committed.extend(producers);
                }
            }
            let lost = open.iter().filter(|(_, entry)| committed.contains(&producer(entry)));
            join_all(lost.map(|(partition, entry)| self.repeat_commit(*partition, entry))).await;
        }
    }

    async fn repeat_commit(&self, partition: TopicPartition, open: &ProducerEntry) {
        let marker = Marker { commits: true, coordinator_epoch: open.coordinator_epoch.max(0) };
        let origin = Origin::Repair { since: open.end };
        if self.brokers.write_one(partition, producer(open).fenced(), marker, origin).await.is_ok()
        {
            tracing::warn!(
                topic = self.topic_name(partition),
                partition = partition.partition,
                producer = open.id.0,
                "a lost commit marker was written again; records of its transaction may be lost too"
            );
        }
    }

    /// The response of each coordinator in the cluster, or `None` if it has none in time.
    async fn ask_all(&self, request: Request) -> Vec<Option<Response>> {
        let responses = self.brokers.places().into_iter().map(|(partition, leader)| {
            timeout(
                QUESTION_TIME,
                self.ask_leader(&self.brokers.requester, partition, leader, request.clone()),
            )
        });
        join_all(responses).await.into_iter().map(|response| response.ok()?.ok()).collect()
    }

    fn topic_name(&self, partition: TopicPartition) -> Option<String> {
        Some(self.brokers.images.borrow().topic(partition.topic)?.name.to_string())
    }
}

fn producer(entry: &ProducerEntry) -> Producer {
    Producer { id: entry.id, epoch: entry.epoch }
}
