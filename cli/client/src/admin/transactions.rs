//! Transactions: list and describe them, and end those that their coordinator does not know.

use std::sync::Arc;
use std::time::Duration;

use kraft_model::collect::IndirectSort;
use proto_kafka::messages::describe_producers_request::TopicRequest;
use proto_kafka::messages::describe_producers_response::PartitionResponse;
use proto_kafka::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use proto_kafka::messages::{
    ApiKey, DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest,
    ProducerId, WriteTxnMarkersRequest,
};

use crate::connection::Connection;
use crate::error::ClientError;
use crate::fields::{first, topic_name};
use crate::routing::Client;
use crate::scatter::{Answers, in_topics};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionDescription {
    /// The transactional id.
    pub id: String,
    /// `Ongoing`, `PrepareCommit` ...
    pub state: String,
    /// When the transaction began, in milliseconds since 1970. `None` if there is none.
    pub started_ms: Option<i64>,
    pub timeout_ms: i32,
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// The broker that coordinates it.
    pub coordinator: i32,
    /// Topics and partitions to which it writes.
    pub partitions: Vec<(String, i32)>,
}

/// A producer that writes to a partition, as the partition's leader knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ActiveProducer {
    pub id: i64,
    pub epoch: i32,
    /// -1 if its last write was the end of a transaction.
    pub last_sequence: i32,
    /// Of its last write, in milliseconds since 1970.
    pub last_timestamp_ms: i64,
    /// The epoch of the coordinator that ended its last transaction. `None` if there was none.
    pub coordinator_epoch: Option<i32>,
    /// Where its open transaction begins in the partition.
    pub open_since: Option<i64>,
}

impl Client {
    /// The transactional ids of all brokers.
    pub async fn transactions(&self) -> Result<Vec<TransactionDescription>, ClientError> {
        let mut transactions = Vec::new();
        for listed in self.transactions_by_broker().await?.into_values() {
            transactions.extend(listed?);
        }
        transactions.indirect_sort_by(|one, other| one.id.cmp(&other.id));
        // An id may have moved from one broker to the next meanwhile.
        transactions.dedup_by(|one, other| one.id == other.id);
        Ok(transactions)
    }

    /// The transactional ids of each broker. Two brokers may list an id that moves between them.
    pub async fn transactions_by_broker(
        &self,
    ) -> Result<Answers<i32, Vec<TransactionDescription>>, ClientError> {
        self.of_each_broker(|broker| self.transactions_of(broker)).await
    }

    async fn transactions_of(
        &self,
        coordinator: i32,
    ) -> Result<Vec<TransactionDescription>, ClientError> {
        let (connection, timeout) =
            (self.broker(coordinator).await?, self.options().request_timeout);
        let listed = connection.call(&ListTransactionsRequest::default(), timeout).await?;
        ClientError::check(ApiKey::ListTransactions, listed.error_code, None)?;
        let ids = listed.transaction_states.into_iter().map(|listed| listed.transactional_id);
        let request = DescribeTransactionsRequest::default().with_transactional_ids(ids.collect());
        let described = connection.call(&request, timeout).await?;
        // An id may have been deleted, or belong to another broker now.
        let found = described.transaction_states.into_iter().filter(|it| it.error_code == 0);
        let described = found.map(|it| TransactionDescription {
            id: it.transactional_id.to_string(),
            state: it.transaction_state.to_string(),
            started_ms: Some(it.transaction_start_time_ms).filter(|started| *started >= 0),
            timeout_ms: it.transaction_timeout_ms,
            producer_id: it.producer_id.0,
            producer_epoch: it.producer_epoch,
            coordinator,
            partitions: it
                .topics
                .iter()
                .flat_map(|topic| {
                    topic.partitions.iter().map(|&index| (topic.topic.to_string(), index))
                })
                .collect(),
        });
        Ok(described.collect())
    }

    /// The producers that write to a partition.
    pub async fn active_producers(
        &self,
        topic: &str,
        partition: i32,
    ) -> Result<Vec<ActiveProducer>, ClientError> {
        self.active_producers_at(topic, partition, None).await
    }

    /// The same as the replica on this broker knows them. `None`: the leader.
    pub async fn active_producers_at(
        &self,
        topic: &str,
        partition: i32,
        broker: Option<i32>,
    ) -> Result<Vec<ActiveProducer>, ClientError> {
        let wanted = TopicRequest::default()
            .with_name(topic_name(topic))
            .with_partition_indexes(vec![partition]);
        let request = DescribeProducersRequest::default().with_topics(vec![wanted]);
        self.at_leader(topic, partition, async || {
            let replica = match broker {
                Some(broker) => self.broker(broker).await?,
                None => self.leader_of(topic, partition).await?,
            };
            let response = replica.call(&request, self.options().request_timeout).await?;
            let partitions = response.topics.into_iter().flat_map(|topic| topic.partitions);
            let found = first(ApiKey::DescribeProducers, "the partition", partitions.collect())?;
            producers(found)
        })
        .await
    }

    /// The producers of many partitions. A partition without a leader is given up after `election`.
    pub async fn producers_of_partitions(
        &self,
        partitions: &[(String, i32)],
        election: Duration,
    ) -> Answers<(String, i32), Vec<ActiveProducer>> {
        self.at_leaders(ApiKey::DescribeProducers, partitions, election, async |leader, _, led| {
            let topics = in_topics(led, |(_, index)| *index).map(|(name, all)| {
                TopicRequest::default().with_name(name).with_partition_indexes(all)
            });
            let request = DescribeProducersRequest::default().with_topics(topics.collect());
            let mut answers = Answers::new();
            for topic in leader.call(&request, self.options().request_timeout).await?.topics {
                for found in topic.partitions {
                    answers
                        .insert((topic.name.to_string(), found.partition_index), producers(found));
                }
            }
            Ok(answers)
        })
        .await
    }

    /// Ends a producer's transaction in one partition as aborted. Its coordinator does not learn of this.
    pub async fn abort_in_partition(
        &self,
        topic: &str,
        partition: i32,
        producer: &ActiveProducer,
    ) -> Result<(), ClientError> {
        let at = WritableTxnMarkerTopic::default()
            .with_name(topic_name(topic))
            .with_partition_indexes(vec![partition]);
        let marker = WritableTxnMarker::default()
            .with_producer_id(ProducerId(producer.id))
            .with_producer_epoch(i16::try_from(producer.epoch).unwrap_or(i16::MAX))
            .with_coordinator_epoch(producer.coordinator_epoch.unwrap_or(0))
            .with_transaction_result(false)
            .with_topics(vec![at]);
        let request = WriteTxnMarkersRequest::default().with_markers(vec![marker]);
        self.at_leader(topic, partition, async || {
            let leader = self.leader_of(topic, partition).await?;
            let response = leader.call(&request, self.options().request_timeout).await?;
            let topics = response.markers.into_iter().flat_map(|marker| marker.topics);
            let partitions = topics.flat_map(|topic| topic.partitions).collect();
            let written = first(ApiKey::WriteTxnMarkers, "the partition", partitions)?;
            ClientError::check(ApiKey::WriteTxnMarkers, written.error_code, None)
        })
        .await
    }

    /// Fences the producer with this transactional id, and aborts its transaction.
    pub async fn fence_producer(&self, id: &str) -> Result<(), ClientError> {
        self.init_transactional_id(id).await.map(drop)
    }

    pub(crate) async fn leader_of(
        &self,
        topic: &str,
        partition: i32,
    ) -> Result<Arc<Connection>, ClientError> {
        let leader = self.by_leader(topic, &[partition]).await?.into_keys().next();
        let missing = || ClientError::NoLeader { topic: topic.to_owned(), partition };
        self.broker(leader.ok_or_else(missing)?).await
    }
}

fn producers(found: PartitionResponse) -> Result<Vec<ActiveProducer>, ClientError> {
    let message = found.error_message.as_deref();
    ClientError::check(ApiKey::DescribeProducers, found.error_code, message)?;
    let producers = found.active_producers.into_iter().map(|state| ActiveProducer {
        id: state.producer_id.0,
        epoch: state.producer_epoch,
        last_sequence: state.last_sequence,
        last_timestamp_ms: state.last_timestamp,
        coordinator_epoch: Some(state.coordinator_epoch).filter(|epoch| *epoch >= 0),
        open_since: Some(state.current_txn_start_offset).filter(|offset| *offset >= 0),
    });
    Ok(producers.collect())
}
