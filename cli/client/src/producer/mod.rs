//! The producer: records go into batches, batches to their partitions' leaders, in order and without
//! duplicates.
//!
//! `send` appends to the partition's open batch, under a lock that is never held for long (`buffer`). One
//! background task seals batches, sends them and handles the responses (`sender`). The order of a
//! partition's batches is decided in `queue`, which does no I/O.

mod buffer;
mod config;
mod queue;
mod sender;

use std::sync::Arc;
use std::time::Instant;

use kraft_records::NewRecord;
use proto_kafka::messages::{ApiKey, InitProducerIdRequest};
use tokio::task::JoinHandle;

use self::buffer::{Appended, Buffer};
pub use self::config::{Acks, BatchReport, ProducerConfig};
use self::queue::PartitionQueue;
use crate::error::ClientError;
use crate::retry::retrying;
use crate::routing::Client;

/// A producer of one topic.
#[derive(Debug)]
pub struct Producer {
    topic: String,
    buffer: Arc<Buffer>,
    sender: JoinHandle<()>,
}

impl Producer {
    /// Looks the topic up and, if idempotent, takes a producer id.
    pub async fn open(
        client: &Client,
        topic: &str,
        config: ProducerConfig,
    ) -> Result<Producer, ClientError> {
        let metadata = client.existing_topic(topic).await?;
        // Kafka lists a topic that it has just created without its partitions.
        let metadata =
            if metadata.partitions.is_empty() { client.topic(topic).await? } else { metadata };
        let partitions = metadata.partitions.len();
        if let Some(partition) = config.partition {
            let known = usize::try_from(partition).is_ok_and(|index| index < partitions);
            if !known {
                return Err(ClientError::UnknownPartition { topic: topic.to_owned(), partition });
            }
        }
        let id = if config.idempotent { Some(producer_id(client).await?) } else { None };
        let in_flight = if config.idempotent { config.in_flight.clamp(1, 5) } else { 1 };
        let indexes = metadata.partitions.iter().map(|partition| partition.index);
        let queues = indexes.map(|index| PartitionQueue::new(index, id, in_flight)).collect();
        let buffer = Arc::new(Buffer::new(config, queues));
        buffer.lock().note_leaders(&metadata.leaders());
        let run = sender::run(Arc::clone(&buffer), client.clone(), topic.to_owned());
        Ok(Producer { topic: topic.to_owned(), sender: tokio::spawn(run), buffer })
    }

    /// Sends each record to the next partition, whatever its key, as Kafka's `RoundRobinPartitioner` does.
    #[must_use]
    pub fn round_robin(self) -> Producer {
        self.buffer.lock().rotates = true;
        self
    }

    /// Buffers one record. Waits only while the buffer is full. An error means that an earlier record
    /// failed permanently.
    pub async fn send(
        &self,
        timestamp_ms: i64,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<(), ClientError> {
        self.send_record(&NewRecord { timestamp_ms, key, value, headers: &[] }).await
    }

    /// As [`send`](Self::send), with headers.
    pub async fn send_record(&self, record: &NewRecord<'_>) -> Result<(), ClientError> {
        let stamp = self.buffer.config.reports.as_ref().map(|_| Instant::now());
        self.send_stamped(stamp, None, record).await
    }

    /// As [`send_record`](Self::send_record), to this partition, whatever the key and the configuration say.
    pub async fn send_record_to(
        &self,
        partition: i32,
        record: &NewRecord<'_>,
    ) -> Result<(), ClientError> {
        if !usize::try_from(partition).is_ok_and(|index| index < self.partitions()) {
            return Err(ClientError::UnknownPartition { topic: self.topic.clone(), partition });
        }
        let stamp = self.buffer.config.reports.as_ref().map(|_| Instant::now());
        self.send_stamped(stamp, Some(partition), record).await
    }

    /// Like [`send`](Self::send); the record's latency is reported from `due` on.
    pub async fn send_due(
        &self,
        due: Instant,
        timestamp_ms: i64,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<(), ClientError> {
        let record = NewRecord { timestamp_ms, key, value, headers: &[] };
        self.send_stamped(Some(due), None, &record).await
    }

    async fn send_stamped(
        &self,
        stamp: Option<Instant>,
        partition: Option<i32>,
        record: &NewRecord<'_>,
    ) -> Result<(), ClientError> {
        loop {
            let progress = self.buffer.progress.notified();
            match self.buffer.append(stamp, partition, record)? {
                Appended::Growing => return Ok(()),
                // Each record may open a batch, and in each turn the sender looks at all partitions. It gets its turn
                // when the caller waits.
                Appended::Opened => {
                    self.buffer.work.notify_one();
                    return Ok(());
                }
                Appended::Filled => {
                    self.buffer.work.notify_one();
                    // The sender shares this thread: let it dispatch what is full.
                    tokio::task::yield_now().await;
                    return Ok(());
                }
                Appended::BufferFull => {
                    self.buffer.work.notify_one();
                    progress.await;
                }
            }
        }
    }

    pub fn partitions(&self) -> usize {
        self.buffer.lock().queues.len()
    }

    /// Records acknowledged so far.
    pub fn acknowledged(&self) -> u64 {
        self.buffer.lock().acknowledged
    }

    /// Waits until everything sent so far is acknowledged.
    pub async fn flush(&self) -> Result<(), ClientError> {
        loop {
            let progress = self.buffer.progress.notified();
            {
                let mut state = self.buffer.lock();
                if let Some(failure) = &state.failure {
                    return Err(failure.clone());
                }
                state.flushing = state.queues.iter().any(|queue| !queue.is_empty());
                if !state.flushing {
                    return Ok(());
                }
            }
            self.buffer.work.notify_one();
            progress.await;
        }
    }

    /// Flushes and stops; the number of records acknowledged in all.
    pub async fn close(self) -> Result<u64, ClientError> {
        let flushed = self.flush().await;
        self.buffer.lock().closing = true;
        self.buffer.work.notify_one();
        flushed.map(|()| self.acknowledged())
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.sender.abort();
    }
}

/// A new producer id and epoch, for idempotence.
pub(crate) async fn producer_id(client: &Client) -> Result<(i64, i16), ClientError> {
    let request = InitProducerIdRequest::default()
        .with_transactional_id(None)
        .with_transaction_timeout_ms(client.operation_timeout_ms())
        .with_producer_id((-1).into())
        .with_producer_epoch(-1);
    let ask = async || {
        let response = client.call_any(&request).await?;
        ClientError::check(ApiKey::InitProducerId, response.error_code, None)?;
        Ok((response.producer_id.0, response.producer_epoch))
    };
    // A broker that does not reach the controller may have no ids left.
    retrying(client.options(), async || client.with_second_opinion(ask).await).await
}
