//! Batches as they are stored, out of any cluster and into a mirror topic of kraft.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

use bytes::Bytes;
use kraft_messages::VERBATIM_TAG;
use kraft_model::mirror::{IdRange, reads_committed};
use kraft_model::{ErrorCode, LeaderEpoch, Offset, ProducerId, Shipped};
use kraft_records::RecordBatch;
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::produce_request::{PartitionProduceData, TopicProduceData};
use proto_kafka::messages::{ApiKey, FetchRequest, ProduceRequest};

use crate::error::ClientError;
use crate::fields::{first, topic_name};
use crate::producer::producer_id;
use crate::retry::retrying;
use crate::routing::Client;
use crate::scatter::{Answers, in_topics};

const FETCH_BYTES: i32 = 8 << 20;
/// A fetch of many partitions takes so much of each.
const HEAD_BYTES: i32 = 128 << 10;

const FETCH_WAIT_MS: i32 = 2_000;

impl Client {
    /// M9: the batches from `offset` on, with markers and aborted records. The last one may be incomplete. There
    /// are none while tiered storage is slow: ask again.
    pub async fn fetch_verbatim(
        &self,
        topic: &str,
        partition: i32,
        offset: i64,
    ) -> Result<Bytes, ClientError> {
        let wanted = FetchPartition::default()
            .with_partition(partition)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(FETCH_BYTES);
        let request = FetchRequest::default()
            .with_min_bytes(1)
            .with_max_wait_ms(FETCH_WAIT_MS)
            .with_isolation_level(reads_committed(Shipped).into())
            .with_topics(vec![
                FetchTopic::default().with_topic(topic_name(topic)).with_partitions(vec![wanted]),
            ]);
        loop {
            let fetched = self.at_leader(topic, partition, async || {
                let response = self
                    .leader_of(topic, partition)
                    .await?
                    .call(&request, self.options().request_timeout)
                    .await?;
                ClientError::check(ApiKey::Fetch, response.error_code, None)?;
                // Above its quota a client gets no partition.
                if response.responses.is_empty() && response.throttle_time_ms > 0 {
                    let throttle_ms = response.throttle_time_ms.unsigned_abs();
                    return Ok(ControlFlow::Continue(Duration::from_millis(throttle_ms.into())));
                }
                let found = first(
                    ApiKey::Fetch,
                    "the partition",
                    response.responses.into_iter().flat_map(|it| it.partitions).collect(),
                )?;
                ClientError::check(ApiKey::Fetch, found.error_code, None)?;
                // A new leader's high watermark is behind for a moment.
                if found.high_watermark <= offset {
                    return Err(ClientError::NoLeader { topic: topic.to_owned(), partition });
                }
                Ok(ControlFlow::Break(found.records.unwrap_or_default()))
            });
            match fetched.await? {
                ControlFlow::Break(records) => return Ok(records),
                // A quota's delay does not count towards the timeout.
                ControlFlow::Continue(throttle) => tokio::time::sleep(throttle).await,
            }
        }
    }

    /// As [`Client::fetch_verbatim`] for the first few batches of many partitions. It waits neither for records nor for
    /// elections, and a partition may get none although it has some.
    pub async fn fetch_heads(
        &self,
        offsets: &BTreeMap<(String, i32), i64>,
    ) -> Answers<(String, i32), Bytes> {
        let partitions = Vec::from_iter(offsets.keys().cloned());
        self.at_leaders(ApiKey::Fetch, &partitions, Duration::ZERO, async |leader, _, led| {
            let topics = in_topics(led, |name| {
                FetchPartition::default()
                    .with_partition(name.1)
                    .with_fetch_offset(offsets[name])
                    .with_partition_max_bytes(HEAD_BYTES)
            });
            let topics = topics
                .map(|(name, all)| FetchTopic::default().with_topic(name).with_partitions(all));
            let request = FetchRequest::default()
                .with_max_bytes(FETCH_BYTES)
                .with_isolation_level(reads_committed(Shipped).into())
                .with_topics(topics.collect());
            let response = leader.call(&request, self.options().request_timeout).await?;
            ClientError::check(ApiKey::Fetch, response.error_code, None)?;
            let mut heads = Answers::new();
            for topic in response.responses {
                for found in topic.partitions {
                    let head = ClientError::check(ApiKey::Fetch, found.error_code, None)
                        .map(|()| found.records.unwrap_or_default());
                    heads.insert((topic.topic.to_string(), found.partition_index), head);
                }
            }
            Ok(heads)
        })
        .await
    }

    /// Those of the topics that the client has no permission to read.
    pub async fn unreadable_topics(&self, topics: &[&str]) -> Result<Vec<String>, ClientError> {
        // No log has this offset, so no records are read.
        let nowhere = FetchPartition::default().with_fetch_offset(i64::MAX);
        let wanted = Vec::from_iter(topics.iter().map(|topic| {
            FetchTopic::default()
                .with_topic(topic_name(topic))
                .with_partitions(vec![nowhere.clone()])
        }));
        let mut found =
            self.call_any(&FetchRequest::default().with_topics(wanted)).await?.responses;
        let denied = ErrorCode::TopicAuthorizationFailed.code();
        found.retain(|topic| {
            topic.partitions.iter().any(|partition| partition.error_code == denied)
        });
        Ok(found.iter().map(|topic| topic.topic.to_string()).collect())
    }

    /// M2: appends consecutive batches if the log ends where they begin. Returns the log's end in any case.
    pub async fn append_verbatim(
        &self,
        topic: &str,
        partition: i32,
        batches: Bytes,
    ) -> Result<i64, ClientError> {
        let data =
            PartitionProduceData::default().with_index(partition).with_records(Some(batches));
        let request = ProduceRequest::default()
            .with_acks(-1)
            .with_timeout_ms(self.operation_timeout_ms())
            .with_topic_data(vec![
                TopicProduceData::default()
                    .with_name(topic_name(topic))
                    .with_partition_data(vec![data]),
            ])
            .with_unknown_tagged_field(VERBATIM_TAG, Bytes::new());
        self.at_leader(topic, partition, async || {
            let response = self
                .leader_of(topic, partition)
                .await?
                .call(&request, self.options().request_timeout)
                .await?;
            let found = first(
                ApiKey::Produce,
                "the partition",
                response.responses.into_iter().flat_map(|it| it.partition_responses).collect(),
            )?;
            ClientError::check(ApiKey::Produce, found.error_code, found.error_message.as_deref())
                .map(|()| found.base_offset)
        })
        .await
    }

    /// M25: waits until the leader refuses verbatim appends, and so takes those of producers.
    pub async fn await_promotion(&self, topic: &str, partition: i32) -> Result<(), ClientError> {
        let nowhere = Offset(1 << 62);
        let probe = Bytes::from(
            RecordBatch::gap(nowhere, nowhere.plus(1), LeaderEpoch(0)).without_records().to_vec(),
        );
        retrying(self.options(), async || {
            match self.append_verbatim(topic, partition, probe.clone()).await {
                Err(error) if error.code() == Some(ErrorCode::PolicyViolation.code()) => Ok(()),
                Err(error) => Err(error),
                Ok(_) => Err(ClientError::NoLeader { topic: topic.to_owned(), partition }),
            }
        })
        .await
    }

    /// M7: the producer ids of this cluster. Asking uses one of them.
    pub async fn own_producer_ids(&self) -> Result<IdRange, ClientError> {
        Ok(IdRange::of(ProducerId(producer_id(self).await?.0)))
    }

    /// Retries `attempt`, and looks the leader up again after any error: a dead one cannot say that it no longer leads.
    pub(crate) async fn at_leader<T>(
        &self,
        topic: &str,
        partition: i32,
        attempt: impl AsyncFn() -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        retrying(self.options(), async || {
            attempt().await.inspect_err(|_| self.forget_leader(topic, partition))
        })
        .await
    }
}
