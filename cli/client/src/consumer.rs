//! The consumer: given partitions from given offsets, one fetch in flight per leader.
//!
//! A leader's next fetch is sent as soon as its last response is received, before the caller reads the
//! records: positions come from the batch headers alone.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use bytes::Bytes;
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_records::{BatchIter, BatchView, RecordError};
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::fetch_response::PartitionData;
use proto_kafka::messages::{ApiKey, BrokerId, FetchRequest, FetchResponse, TopicName};
use proto_kafka::protocol::StrBytes;
use tokio::task::JoinSet;

use crate::error::ClientError;
use crate::retry::jittered;
use crate::routing::Client;

const RETRY_PAUSE: Duration = Duration::from_millis(25);

#[derive(Clone, Debug)]
pub struct ConsumerConfig {
    /// How long a broker may hold a fetch that finds less than `min_bytes`.
    pub max_wait: Duration,
    pub min_bytes: i32,
    /// Of one fetch, and of one partition in it.
    pub max_bytes: i32,
    pub partition_max_bytes: i32,
    /// How long fetches may fail before an error is returned.
    pub retry_timeout: Duration,
    /// Read no records of aborted or open transactions.
    pub committed_only: bool,
}

impl Default for ConsumerConfig {
    fn default() -> ConsumerConfig {
        ConsumerConfig {
            max_wait: Duration::from_millis(500),
            min_bytes: 1,
            max_bytes: 16 * 1024 * 1024,
            partition_max_bytes: 1024 * 1024,
            retry_timeout: Duration::from_secs(60),
            committed_only: false,
        }
    }
}

/// Where to begin.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Start {
    Earliest,
    Latest,
    Offset(i64),
    /// This number of offsets before the end of each partition.
    Last(i64),
    /// The first record of this time or later, in milliseconds since the Unix epoch.
    Time(i64),
}

/// Batches of one partition, without control batches. The first may begin before `from`: skip its records
/// before that offset.
#[derive(Clone, Debug)]
pub struct Fetched {
    pub partition: i32,
    pub from: i64,
    pub batches: Vec<BatchView>,
}

impl Client {
    /// The offset of each partition at which a consumer begins.
    pub async fn start_offsets(
        &self,
        topic: &str,
        partitions: &[i32],
        start: Start,
    ) -> Result<BTreeMap<i32, i64>, ClientError> {
        match start {
            Start::Earliest => self.earliest_offsets(topic, partitions).await,
            Start::Latest => self.latest_offsets(topic, partitions).await,
            Start::Offset(offset) => {
                Ok(partitions.iter().map(|&index| (index, offset)).collect_by_insert())
            }
            Start::Last(count) => {
                let first = self.earliest_offsets(topic, partitions).await?;
                let ends = self.latest_offsets(topic, partitions).await?.into_iter();
                let start = |index, end: i64| {
                    end.saturating_sub(count).max(first.get(&index).copied().unwrap_or(0))
                };
                Ok(ends.map(|(index, end)| (index, start(index, end))).collect_by_insert())
            }
            Start::Time(timestamp_ms) => self.offsets_at(topic, partitions, timestamp_ms).await,
        }
    }
}

/// A consumer of one topic, without a group.
#[derive(Debug)]
pub struct Consumer {
    client: Client,
    topic: String,
    config: ConsumerConfig,
    positions: BTreeMap<i32, i64>,
    /// Finds the leaders. It goes on while nobody waits for the consumer, because it may take longer than a caller's
    /// deadline.
    search: JoinSet<Result<BTreeMap<i32, Vec<i32>>, ClientError>>,
    /// Leaders that have a fetch in flight.
    busy: BTreeSet<i32>,
    fetches: JoinSet<Fetch>,
    ready: VecDeque<Fetched>,
    last_success: Instant,
    /// No new fetch before this, after an error.
    pause_until: Option<Instant>,
}

#[derive(Debug)]
struct Fetch {
    leader: i32,
    /// The offsets that were fetched, by partition.
    asked: BTreeMap<i32, i64>,
    result: Result<FetchResponse, ClientError>,
}

impl Consumer {
    /// `partitions` of `topic` (all if empty), each from `start`.
    pub async fn open(
        client: &Client,
        topic: &str,
        partitions: &[i32],
        start: Start,
        config: ConsumerConfig,
    ) -> Result<Consumer, ClientError> {
        let metadata = client.topic(topic).await?;
        let known: Vec<i32> = metadata.partitions.iter().map(|known| known.index).collect();
        if let Some(&partition) = partitions.iter().find(|wanted| !known.contains(wanted)) {
            return Err(ClientError::UnknownPartition { topic: topic.to_owned(), partition });
        }
        let wanted = if partitions.is_empty() { known } else { partitions.to_vec() };
        let positions = client.start_offsets(topic, &wanted, start).await?;
        Ok(Consumer::at(client, topic, positions, config))
    }

    /// The partitions of `positions`, each from its offset.
    pub fn at(
        client: &Client,
        topic: &str,
        positions: BTreeMap<i32, i64>,
        config: ConsumerConfig,
    ) -> Consumer {
        Consumer {
            client: client.clone(),
            topic: topic.to_owned(),
            config,
            positions,
            search: JoinSet::new(),
            busy: BTreeSet::new(),
            fetches: JoinSet::new(),
            ready: VecDeque::new(),
            last_success: Instant::now(),
            pause_until: None,
        }
    }

    /// The next offset to fetch of each partition. Records before it may still wait in
    /// [`next`](Self::next).
    pub fn positions(&self) -> &BTreeMap<i32, i64> {
        &self.positions
    }

    /// The offsets behind all that [`next`](Self::next) has returned, and behind the markers and aborted records after it.
    /// A group commits these.
    pub fn returned(&self) -> BTreeMap<i32, i64> {
        let mut returned = self.positions.clone();
        returned.extend(self.ready.iter().rev().map(|it| (it.partition, it.from)));
        returned
    }

    /// Up to where this consumer can read now.
    pub async fn end_offsets(&self) -> Result<BTreeMap<i32, i64>, ClientError> {
        let partitions: Vec<i32> = self.positions.keys().copied().collect();
        match self.config.committed_only {
            true => self.client.stable_offsets(&self.topic, &partitions).await,
            false => self.client.latest_offsets(&self.topic, &partitions).await,
        }
    }

    /// After OFFSET_OUT_OF_RANGE: moves the positions that are beyond their logs to `start`.
    /// One that retention has overtaken goes on with the first record that is left.
    pub async fn reset(&mut self, start: Start) -> Result<(), ClientError> {
        let (client, topic) = (&self.client, &self.topic);
        let mut partitions: Vec<i32> = self.positions.keys().copied().collect();
        let firsts = client.earliest_offsets(topic, &partitions).await?;
        let ends = client.latest_offsets(topic, &partitions).await?;
        for (index, position) in &mut self.positions {
            *position = firsts.get(index).map_or(*position, |first| *first.max(position));
        }
        partitions.retain(|index| self.positions.get(index) > ends.get(index));
        self.positions.extend(client.start_offsets(topic, &partitions, start).await?);
        Ok(())
    }

    /// Whether everything below `ends` was returned, of the partitions that this consumer reads.
    pub fn has_reached(&self, ends: &BTreeMap<i32, i64>) -> bool {
        let is_behind =
            |(partition, position)| ends.get(partition).is_some_and(|end| position < end);
        self.ready.is_empty() && !self.positions.iter().any(is_behind)
    }

    /// Waits for the next records. An error is final.
    pub async fn next(&mut self) -> Result<Fetched, ClientError> {
        loop {
            if let Some(fetched) = self.ready.pop_front() {
                return Ok(fetched);
            }
            self.step().await?;
        }
    }

    /// Waits for the next records until `deadline`.
    pub async fn next_before(&mut self, deadline: Instant) -> Result<Option<Fetched>, ClientError> {
        match tokio::time::timeout_at(deadline.into(), self.next()).await {
            Ok(result) => result.map(Some),
            Err(_) => Ok(None),
        }
    }

    /// Sends fetches and handles one response. Cancelling it loses nothing.
    async fn step(&mut self) -> Result<(), ClientError> {
        self.dispatch_unless_pausing().await?;
        let idle = self.fetches.is_empty().then(|| Instant::now() + RETRY_PAUSE);
        let wake_at = self.pause_until.or(idle);
        let sleep = tokio::time::sleep_until(wake_at.unwrap_or_else(Instant::now).into());
        let fetch = tokio::select! {
            Some(fetch) = self.fetches.join_next() => fetch,
            () = sleep, if wake_at.is_some() => return Ok(()),
        };
        let Ok(Fetch { leader, asked, result }) = fetch else { return Ok(()) };
        self.busy.remove(&leader);
        match result.and_then(|response| self.take(response, &asked)) {
            Ok(()) => {
                self.last_success = Instant::now();
                // The leader reads the next records while the caller handles these.
                self.dispatch_unless_pausing().await
            }
            Err(error) => {
                for &partition in asked.keys() {
                    self.client.forget_leader(&self.topic, partition);
                }
                self.tolerate(error)
            }
        }
    }

    async fn dispatch_unless_pausing(&mut self) -> Result<(), ClientError> {
        if self.pause_until.is_some_and(|until| Instant::now() < until) {
            return Ok(());
        }
        self.pause_until = None;
        match self.dispatch().await {
            Ok(()) => Ok(()),
            Err(error) => self.tolerate(error),
        }
    }

    fn tolerate(&mut self, error: ClientError) -> Result<(), ClientError> {
        if !error.is_retriable() || self.last_success.elapsed() > self.config.retry_timeout {
            return Err(error);
        }
        self.client.options().delays.note(self.last_success.elapsed(), &error);
        self.pause_until = Some(Instant::now() + jittered(RETRY_PAUSE));
        Ok(())
    }

    /// One fetch to every leader that has none in flight.
    async fn dispatch(&mut self) -> Result<(), ClientError> {
        if self.search.is_empty() {
            let (client, topic) = (self.client.clone(), self.topic.clone());
            let partitions: Vec<i32> = self.positions.keys().copied().collect();
            self.search.spawn(async move { client.by_leader(&topic, &partitions).await });
        }
        let Some(Ok(found)) = self.search.join_next().await else { return Ok(()) };
        for (leader, partitions) in found? {
            if self.busy.contains(&leader) {
                continue;
            }
            let asked: BTreeMap<i32, i64> =
                partitions.iter().map(|&index| (index, self.positions[&index])).collect_by_insert();
            let request = self.request(&asked);
            let client = self.client.clone();
            // A broker may use the whole of max_wait before it answers.
            let timeout = client.options().request_timeout + self.config.max_wait;
            self.busy.insert(leader);
            self.fetches.spawn(async move {
                let result = match client.broker_for_fetches(leader).await {
                    Ok(connection) => connection.call(&request, timeout).await,
                    Err(error) => {
                        // The broker is down: do not connect again in a tight loop.
                        tokio::time::sleep(jittered(RETRY_PAUSE)).await;
                        Err(error)
                    }
                };
                Fetch { leader, asked, result }
            });
        }
        Ok(())
    }

    fn request(&self, asked: &BTreeMap<i32, i64>) -> FetchRequest {
        let partitions = asked.iter().map(|(&partition, &offset)| {
            FetchPartition::default()
                .with_partition(partition)
                .with_fetch_offset(offset)
                .with_current_leader_epoch(-1)
                .with_last_fetched_epoch(-1)
                .with_log_start_offset(-1)
                .with_partition_max_bytes(self.config.partition_max_bytes)
        });
        let topic = FetchTopic::default()
            .with_topic(TopicName(StrBytes::from_string(self.topic.clone())))
            .with_partitions(partitions.collect());
        FetchRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_max_wait_ms(i32::try_from(self.config.max_wait.as_millis()).unwrap_or(i32::MAX))
            .with_min_bytes(self.config.min_bytes)
            .with_max_bytes(self.config.max_bytes)
            .with_isolation_level(i8::from(self.config.committed_only))
            // No fetch session: every request is complete in itself.
            .with_session_id(0)
            .with_session_epoch(-1)
            .with_topics(vec![topic])
    }

    fn take(
        &mut self,
        response: FetchResponse,
        asked: &BTreeMap<i32, i64>,
    ) -> Result<(), ClientError> {
        ClientError::check(ApiKey::Fetch, response.error_code, None)?;
        let mut failed = Ok(());
        for partition in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            let index = partition.partition_index;
            let Some(&from) = asked.get(&index) else { continue };
            if self.positions.get(&index) != Some(&from) {
                // After a change of the leader, two brokers are asked for the same records.
                continue;
            }
            match self.take_partition(partition, from) {
                Ok(()) => {}
                Err(error) => {
                    self.client.forget_leader(&self.topic, index);
                    failed = Err(error);
                }
            }
        }
        failed
    }

    fn take_partition(&mut self, response: PartitionData, from: i64) -> Result<(), ClientError> {
        let partition = response.partition_index;
        if response.error_code == ErrorCode::OffsetOutOfRange.code() {
            let message = format!("offset {from} of {}-{partition} is not in the log", self.topic);
            return ClientError::check(ApiKey::Fetch, response.error_code, Some(&message));
        }
        ClientError::check(ApiKey::Fetch, response.error_code, None)?;
        let bytes = response.records.unwrap_or_default();
        let aborted = response.aborted_transactions.unwrap_or_default();
        let aborted =
            aborted.iter().map(|it| (it.first_offset, it.producer_id.0)).collect_by_insert();
        let read = whole_batches(bytes, from, aborted);
        let (batches, end) = read.map_err(|error| ClientError::Records {
            topic: self.topic.clone(),
            partition,
            error,
        })?;
        self.positions.insert(partition, end);
        if !batches.is_empty() {
            self.ready.push_back(Fetched { partition, from, batches });
        }
        Ok(())
    }
}

/// The data batches of a fetch and the next offset. Control batches move the position only, and so do
/// the batches of `aborted` transactions: their first offsets with the producers' ids.
fn whole_batches(
    bytes: Bytes,
    from: i64,
    mut aborted: BTreeSet<(i64, i64)>,
) -> Result<(Vec<BatchView>, i64), RecordError> {
    let mut position = from;
    let mut batches = Vec::new();
    let mut skipped = BTreeSet::new();
    for view in BatchIter::new(bytes) {
        let view = view?;
        while let Some((_, producer)) =
            aborted.first().filter(|it| it.0 < view.end_offset()).copied()
        {
            aborted.pop_first();
            skipped.insert(producer);
        }
        let producer = view.header.producer_id.0;
        if view.header.marker.is_some() {
            skipped.remove(&producer);
        }
        let is_skipped = view.header.is_transactional() && skipped.contains(&producer);
        if view.end_offset() <= from {
            continue;
        }
        position = view.end_offset();
        if !view.header.is_control() && !is_skipped {
            batches.push(view);
        }
    }
    Ok((batches, position))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::ClientOptions;
    use bytes::{BufMut, BytesMut};
    use kraft_records::{BatchBuilder, Codec, Identity};
    use proto_kafka::messages::fetch_response::FetchableTopicResponse;

    fn batch_at(base: i64, records: usize, control: bool) -> BytesMut {
        let mut builder = BatchBuilder::new(256);
        for _ in 0..records {
            builder.append(0, None, Some(b"v"));
        }
        let sealed = builder.seal(Codec::None, Identity::NONE).expect("nothing is compressed");
        let mut bytes = BytesMut::from(&sealed.bytes[..]);
        bytes[..8].copy_from_slice(&base.to_be_bytes());
        if control {
            (&mut bytes[21..23]).put_i16(0x20);
        }
        bytes
    }

    #[test]
    fn the_position_passes_control_batches_and_keeps_their_records_out() {
        let mut run = batch_at(10, 3, false);
        run.extend_from_slice(&batch_at(13, 1, true));
        let (batches, end) =
            whole_batches(run.freeze(), 11, BTreeSet::new()).expect("both are whole");
        assert_eq!(batches.len(), 1);
        assert_eq!(end, 14);
    }

    #[tokio::test]
    async fn records_that_two_brokers_return_are_read_once() {
        let client = Client::new(ClientOptions::new(Vec::new()));
        let asked = BTreeMap::from([(0, 0)]);
        let mut consumer = Consumer::at(&client, "t", asked.clone(), ConsumerConfig::default());
        for _ in 0..2 {
            let partition =
                PartitionData::default().with_records(Some(batch_at(0, 3, false).freeze()));
            let topic = FetchableTopicResponse::default().with_partitions(vec![partition]);
            let response = FetchResponse::default().with_responses(vec![topic]);
            consumer.take(response, &asked).expect("a sound response");
        }
        assert_eq!((consumer.ready.len(), consumer.positions()[&0]), (1, 3));
    }

    #[test]
    fn an_empty_fetch_leaves_the_position() {
        let (batches, end) =
            whole_batches(Bytes::new(), 7, BTreeSet::new()).expect("nothing is fine");
        assert!(batches.is_empty());
        assert_eq!(end, 7);
    }
}
