//! The consumer: given partitions from given offsets, one fetch in flight per leader.
//!
//! A leader's next fetch is sent as soon as its last response is received, before the caller reads the
//! records: positions come from the batch headers alone. Each partition goes on by itself, so one without a leader
//! holds up no other.

mod config;
mod fetch;
mod lookup;
mod partition;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant, SystemTime};

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_records::BatchView;
use proto_kafka::messages::fetch_response::PartitionData;
use proto_kafka::messages::{ApiKey, FetchResponse};
use tokio::task::JoinSet;
use uuid::Uuid;

pub use self::config::{ConsumerConfig, End, Position};
use self::fetch::{fetch, whole_batches};
use self::lookup::{Bounds, Leader};
pub use self::partition::{Cause, Jump, Stall};
use self::partition::{Lookup, Partition};
use crate::error::ClientError;
use crate::metadata::TopicMetadata;
use crate::offsets::Start;
use crate::retry::jittered;
use crate::routing::Client;

/// Between two searches for a leader. The pause grows with the outage.
const SHORTEST_PAUSE: Duration = Duration::from_millis(25);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);
/// So long [`Consumer::settle`] waits for a silent leader.
const SETTLING: Duration = Duration::from_secs(2);

/// Batches of one partition, without control batches. They may also have records before `from`, and from `below` on:
/// skip those.
#[derive(Clone, Debug)]
pub struct Fetched {
    pub partition: i32,
    pub from: i64,
    pub below: i64,
    pub batches: Vec<BatchView>,
}

/// A consumer of one topic, without a group.
#[derive(Debug)]
pub struct Consumer {
    client: Client,
    topic: String,
    config: ConsumerConfig,
    created: SystemTime,
    /// The topic that it reads, if it [goes on](ConsumerConfig::reset) by itself.
    id: Option<Uuid>,
    has_returned: bool,
    partitions: BTreeMap<i32, Partition>,
    /// They go on while nobody waits for the consumer, because they may take longer than a caller's deadline.
    requests: JoinSet<(Request, Response)>,
    in_flight: BTreeSet<Request>,
    ready: VecDeque<Fetched>,
    jumps: Vec<Jump>,
}

/// At most one of each is in flight. The numbers are those of leaders.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Request {
    Metadata,
    Lookup(i32),
    Fetch(i32),
}

/// With what was asked for.
#[derive(Debug)]
enum Response {
    Metadata(Result<TopicMetadata, ClientError>),
    Lookup(BTreeMap<i32, Lookup>, Result<Bounds, ClientError>),
    Fetch(BTreeMap<i32, Position>, Result<FetchResponse, ClientError>),
}

impl Consumer {
    /// `partitions` of `topic` (all if empty), each from `start`. It waits until all of these have a position.
    pub async fn open(
        client: &Client,
        topic: &str,
        partitions: &[i32],
        start: Start,
        config: ConsumerConfig,
    ) -> Result<Consumer, ClientError> {
        let known = client.existing_topic(topic).await?.indexes();
        if let Some(&partition) = partitions.iter().find(|wanted| !known.contains(wanted)) {
            return Err(ClientError::UnknownPartition { topic: topic.to_owned(), partition });
        }
        let wanted = if partitions.is_empty() { known } else { partitions.to_vec() };
        let positions = client.start_offsets(topic, &wanted, start).await?;
        Ok(Consumer::at(client, topic, positions, config))
    }

    /// The partitions of `offsets`, each from its offset.
    pub fn at(
        client: &Client,
        topic: &str,
        offsets: BTreeMap<i32, i64>,
        config: ConsumerConfig,
    ) -> Consumer {
        let position = |(index, offset)| (index, Some(Position { offset, epoch: None }));
        Consumer::new(client, topic, offsets.into_iter().map(position), Start::Earliest, config)
    }

    /// These offsets of partitions, and then it ends.
    pub fn between(
        client: &Client,
        topic: &str,
        ranges: &BTreeMap<i32, Range<i64>>,
        config: ConsumerConfig,
    ) -> Consumer {
        let starts = ranges.iter().map(|(index, range)| (*index, range.start)).collect_by_insert();
        let mut consumer = Consumer::at(client, topic, starts, config);
        for (partition, range) in consumer.partitions.values_mut().zip(ranges.values()) {
            partition.end = Some(range.end);
        }
        consumer
    }

    /// These partitions, each from its position or else from `start`. It waits for none of them.
    pub fn new(
        client: &Client,
        topic: &str,
        positions: impl Iterator<Item = (i32, Option<Position>)>,
        start: Start,
        config: ConsumerConfig,
    ) -> Consumer {
        let partition = |position: Option<Position>| {
            let mut partition = position.map(Partition::at).unwrap_or_default();
            partition.is_unchecked = position.is_some() && config.reset.is_some();
            partition.lookup = match position {
                Some(position) => config.end.map(|_| Lookup::Start(Start::Offset(position.offset))),
                None => Some(Lookup::Start(start)),
            };
            partition
        };
        Consumer {
            client: client.clone(),
            topic: topic.to_owned(),
            created: SystemTime::now(),
            id: None,
            has_returned: false,
            partitions: positions.map(|(index, at)| (index, partition(at))).collect_by_insert(),
            config,
            requests: JoinSet::new(),
            in_flight: BTreeSet::new(),
            ready: VecDeque::new(),
            jumps: Vec::new(),
        }
    }

    /// Waits until the partitions whose leaders answer have their positions.
    pub async fn settle(&mut self) -> Result<(), ClientError> {
        let settling = async {
            while self.partitions.values().any(|it| it.lookup.is_some() && it.stall.is_none()) {
                self.step().await?;
            }
            Ok(())
        };
        tokio::time::timeout(SETTLING, settling).await.unwrap_or(Ok(()))
    }

    pub fn partitions(&self) -> impl Iterator<Item = i32> {
        self.partitions.keys().copied()
    }

    /// The next offset to fetch of each partition that has one. Records before it may still wait in
    /// [`next`](Self::next).
    pub fn positions(&self) -> BTreeMap<i32, i64> {
        self.partitions
            .iter()
            .filter_map(|(&index, it)| Some((index, it.offset?)))
            .collect_by_insert()
    }

    /// The offsets behind all that [`next`](Self::next) has returned, and behind the markers and aborted records after it.
    /// A group commits these.
    pub fn returned(&self) -> BTreeMap<i32, i64> {
        let mut returned = self.positions();
        returned.extend(self.ready.iter().rev().map(|it| (it.partition, it.from)));
        returned
    }

    /// An offset that this consumer has reached, with its epoch.
    pub fn position_at(&self, partition: i32, offset: i64) -> Position {
        self.partitions
            .get(&partition)
            .map_or(Position { offset, epoch: None }, |it| it.position_at(offset))
    }

    /// The partitions that have not ended, each with the reason if it is not being read.
    pub fn unfinished(&self) -> impl Iterator<Item = (i32, Option<&Stall>)> {
        self.partitions
            .iter()
            .filter(|(_, it)| !it.has_ended())
            .map(|(&index, it)| (index, it.stall.as_ref()))
    }

    /// Whether all up to [the end](ConsumerConfig::end) was returned.
    pub fn has_ended(&self) -> bool {
        self.ready.is_empty() && self.unfinished().next().is_none()
    }

    /// The offsets between the positions and the ends, as far as these are known.
    pub fn offsets_left(&self) -> u64 {
        let left = |it: &Partition| u64::try_from(it.end? - it.offset?).ok();
        self.partitions.values().filter_map(left).sum()
    }

    /// Those since the last call.
    pub fn take_jumps(&mut self) -> Vec<Jump> {
        std::mem::take(&mut self.jumps)
    }

    /// Up to where this consumer can read now.
    pub async fn end_offsets(&self) -> Result<BTreeMap<i32, i64>, ClientError> {
        let partitions = Vec::from_iter(self.partitions());
        match self.config.committed_only {
            true => self.client.stable_offsets(&self.topic, &partitions).await,
            false => self.client.latest_offsets(&self.topic, &partitions).await,
        }
    }

    /// Whether everything below `ends` was returned, of the partitions that this consumer reads.
    pub fn has_reached(&self, ends: &BTreeMap<i32, i64>) -> bool {
        let is_behind = |(index, it): (&i32, &Partition)| it.offset < ends.get(index).copied();
        self.ready.is_empty() && !self.partitions.iter().any(is_behind)
    }

    /// Waits for the next records. Cancelling it loses nothing.
    pub async fn next(&mut self) -> Result<Fetched, ClientError> {
        match self.next_or_end().await? {
            Some(fetched) => Ok(fetched),
            None => std::future::pending().await,
        }
    }

    /// The same, or `None` when it [has ended](Self::has_ended).
    pub async fn next_or_end(&mut self) -> Result<Option<Fetched>, ClientError> {
        while self.ready.is_empty() && !self.has_ended() {
            self.step().await?;
        }
        self.has_returned |= !self.ready.is_empty();
        Ok(self.ready.pop_front())
    }

    /// Waits for the next records until `deadline`.
    pub async fn next_before(&mut self, deadline: Instant) -> Result<Option<Fetched>, ClientError> {
        match tokio::time::timeout_at(deadline.into(), self.next()).await {
            Ok(result) => result.map(Some),
            Err(_) => Ok(None),
        }
    }

    /// Sends requests and handles one response.
    async fn step(&mut self) -> Result<(), ClientError> {
        self.check_topic()?;
        self.dispatch();
        let Some(Ok((request, response))) = self.requests.join_next().await else {
            return std::future::pending().await;
        };
        self.in_flight.remove(&request);
        match response {
            Response::Metadata(result) => self.take_metadata(result)?,
            Response::Lookup(asked, Ok(bounds)) => self.take_bounds(&asked, bounds),
            Response::Lookup(asked, Err(error)) => self.fail(asked.into_keys(), &error)?,
            Response::Fetch(asked, Ok(response)) => self.take(response, &asked)?,
            Response::Fetch(asked, Err(error)) => self.fail(asked.into_keys(), &error)?,
        }
        // The leader reads the next records while the caller handles these.
        self.check_topic()?;
        self.dispatch();
        self.check_outages()
    }

    /// Begins anew in a topic that was deleted and created again. A consumer with an end cannot reach that any more.
    fn check_topic(&mut self) -> Result<(), ClientError> {
        let Some(id) = self.config.reset.and_then(|_| self.client.cached_id(&self.topic)) else {
            return Ok(());
        };
        if self.id.replace(id).is_none_or(|before| before == id) {
            return Ok(());
        } else if self.config.end.is_some() && self.has_returned {
            return Err(ClientError::Replaced(self.topic.clone()));
        }
        self.requests = JoinSet::new();
        self.in_flight.clear();
        for partition in self.partitions.values_mut() {
            partition.offset.into_iter().for_each(|offset| partition.seek(offset));
            partition.lookup = Some(Lookup::Start(Start::Earliest));
        }
        Ok(())
    }

    /// Sends to each leader what its partitions wait for, unless that is in flight.
    fn dispatch(&mut self) {
        let mut lookups = BTreeMap::<i32, BTreeMap<i32, Lookup>>::new();
        let mut fetches = BTreeMap::<i32, BTreeMap<i32, Position>>::new();
        let (leaders, mut pause) = (self.client.cached_leaders(&self.topic), None);
        for (&index, partition) in self.partitions.iter().filter(|(_, it)| !it.has_ended()) {
            match (leaders.of(index), partition.lookup, partition.offset) {
                (None, ..) => {
                    let own = partition.outage().map_or(Duration::ZERO, |(since, _)| {
                        (since.elapsed() / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)
                    });
                    pause = Some(own.min(pause.unwrap_or(own)));
                }
                (Some(leader), Some(lookup), _)
                    if !self.in_flight.contains(&Request::Lookup(leader)) =>
                {
                    lookups.entry(leader).or_default().insert(index, lookup);
                }
                (Some(leader), None, Some(offset))
                    if !self.in_flight.contains(&Request::Fetch(leader)) =>
                {
                    fetches.entry(leader).or_default().insert(index, partition.position_at(offset));
                }
                _ => {}
            }
        }
        if let Some(pause) = pause.filter(|_| !self.in_flight.contains(&Request::Metadata)) {
            let (client, topic) = (self.client.clone(), self.topic.clone());
            self.send(Request::Metadata, async move {
                if !pause.is_zero() {
                    tokio::time::sleep(jittered(pause)).await;
                }
                Response::Metadata(client.refresh_leaders(&topic).await)
            });
        }
        for (id, asked) in lookups {
            let (client, topic, config) =
                (self.client.clone(), self.topic.clone(), self.config.clone());
            let leader =
                Leader { client, topic, id, config, lookups: asked.clone(), answers: Vec::new() };
            self.send(Request::Lookup(id), async move {
                Response::Lookup(asked, leader.bounds().await)
            });
        }
        let topic_id = self.id;
        for (id, asked) in fetches {
            let (client, topic, mut config) =
                (self.client.clone(), self.topic.clone(), self.config.clone());
            if asked.keys().any(|index| self.partitions[index].is_unchecked) {
                config.max_wait = Duration::ZERO;
            }
            self.send(Request::Fetch(id), async move {
                let partitions = Vec::from_iter(asked.keys().copied());
                let fetching = fetch(&client, id, (&topic, topic_id), &asked, &config);
                let result = client
                    .while_it_leads(id, (&topic, &partitions), config.max_wait, fetching)
                    .await;
                Response::Fetch(asked, result)
            });
        }
    }

    fn send(&mut self, request: Request, call: impl Future<Output = Response> + Send + 'static) {
        self.in_flight.insert(request);
        self.requests.spawn(async move { (request, call.await) });
    }

    /// These partitions wait for their leaders. Returns the error if it is final.
    fn fail(
        &mut self,
        indexes: impl IntoIterator<Item = i32>,
        error: &ClientError,
    ) -> Result<(), ClientError> {
        let created_ms = self
            .created
            .duration_since(SystemTime::UNIX_EPOCH)
            .map_or(0, |it| it.as_millis() as i64);
        for index in indexes {
            self.client.forget_leader(&self.topic, index);
            let Some(partition) = self.partitions.get_mut(&index) else { continue };
            partition.stall(Cause::Unavailable(error.clone()));
            // By the time that it answers, the leader may have records that are new for this consumer.
            if partition.lookup == Some(Lookup::Start(Start::Latest)) {
                partition.lookup = Some(Lookup::Start(Start::Time(created_ms)));
            }
        }
        if error.is_retriable() { Ok(()) } else { Err(error.clone()) }
    }

    fn check_outages(&self) -> Result<(), ClientError> {
        let unfinished = || self.partitions.values().filter(|it| !it.has_ended());
        let Some((since, error)) = unfinished().filter_map(Partition::outage).min_by_key(|it| it.0)
        else {
            return Ok(());
        };
        if unfinished().all(|it| it.outage().is_some()) {
            self.client.options().delays.note(since.elapsed(), error);
        }
        if since.elapsed() > self.config.retry_timeout { Err(error.clone()) } else { Ok(()) }
    }

    fn take_metadata(
        &mut self,
        result: Result<TopicMetadata, ClientError>,
    ) -> Result<(), ClientError> {
        let leaders = self.client.cached_leaders(&self.topic);
        let unfinished = self.unfinished().map(|(index, _)| index);
        for partition in Vec::from_iter(unfinished.filter(|index| leaders.of(*index).is_none())) {
            let topic = self.topic.clone();
            let error = match &result {
                Ok(known) if known.error == 0 && known.partition(partition).is_none() => {
                    ClientError::UnknownPartition { topic, partition }
                }
                Ok(_) => ClientError::NoLeader { topic, partition },
                Err(error) => error.clone(),
            };
            self.fail([partition], &error)?;
        }
        Ok(())
    }

    fn take_bounds(&mut self, asked: &BTreeMap<i32, Lookup>, bounds: Bounds) {
        for (index, (to, end)) in bounds {
            // After a change of the leader, two brokers are asked.
            let is_due = |it: &&mut Partition| it.lookup.as_ref() == asked.get(&index);
            let Some(partition) = self.partitions.get_mut(&index).filter(is_due) else { continue };
            if partition.offset != Some(to) {
                self.jumps.extend(partition.offset.map(|from| Jump { partition: index, from, to }));
                partition.seek(to);
            }
            (partition.lookup, partition.end, partition.stall) = (None, end, None);
        }
    }

    fn take(
        &mut self,
        response: FetchResponse,
        asked: &BTreeMap<i32, Position>,
    ) -> Result<(), ClientError> {
        let mut result = Ok(());
        for data in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            let index = data.partition_index;
            let Some(from) = asked.get(&index).map(|position| position.offset) else { continue };
            if let Err(error) = self.take_partition(data, from) {
                result = result.and(self.fail([index], &error));
            }
        }
        result
    }

    fn take_partition(&mut self, data: PartitionData, from: i64) -> Result<(), ClientError> {
        let index = data.partition_index;
        // After a change of the leader, two brokers are asked for the same records.
        let is_due = |it: &&mut Partition| it.offset == Some(from) && it.lookup.is_none();
        let Some(partition) = self.partitions.get_mut(&index).filter(is_due) else { return Ok(()) };
        if data.error_code == ErrorCode::OffsetOutOfRange.code() {
            if self.config.reset.is_none() {
                let message = format!("offset {from} of {}-{index} is not in the log", self.topic);
                return ClientError::check(ApiKey::Fetch, data.error_code, Some(&message));
            }
            // Kafka also answers so for an epoch that it does not know.
            partition.seek(from);
            partition.lookup = Some(Lookup::OutOfRange(from));
            return Ok(());
        }
        ClientError::check(ApiKey::Fetch, data.error_code, None)?;
        if data.diverging_epoch.end_offset >= 0 {
            let to =
                partition.agreed_below(data.diverging_epoch.epoch, data.diverging_epoch.end_offset);
            partition.seek(from);
            partition.lookup = Some(Lookup::Start(Start::Offset(to)));
            return Ok(());
        }
        let aborted = data.aborted_transactions.unwrap_or_default();
        let aborted =
            aborted.iter().map(|it| (it.first_offset, it.producer_id.0)).collect_by_insert();
        let note = |batch: &BatchView| {
            partition.note_batch(batch.header.leader_epoch.0, batch.header.base.0)
        };
        let (mut batches, next) =
            whole_batches(data.records.unwrap_or_default(), from, aborted, note).map_err(
                |error| ClientError::Records { topic: self.topic.clone(), partition: index, error },
            )?;
        let below = partition.end.unwrap_or(i64::MAX);
        (partition.offset, partition.is_unchecked) = (Some(next.min(below).max(from)), false);
        let stable = data.last_stable_offset;
        match self.config.committed_only
            && (0..data.high_watermark).contains(&stable)
            && next >= stable
        {
            true => partition.stall(Cause::OpenTransaction(stable)),
            false => partition.stall = None,
        }
        batches.retain(|batch| batch.header.base.0.max(from) < below);
        if !batches.is_empty() {
            self.ready.push_back(Fetched { partition: index, from, below, batches });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::ClientOptions;
    use bytes::{BufMut, Bytes, BytesMut};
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
            whole_batches(run.freeze(), 11, BTreeSet::new(), |_| ()).expect("both are whole");
        assert_eq!(batches.len(), 1);
        assert_eq!(end, 14);
    }

    #[tokio::test]
    async fn records_that_two_brokers_return_are_read_once() {
        let client = Client::new(ClientOptions::new(Vec::new()));
        let asked = BTreeMap::from([(0, Position { offset: 0, epoch: None })]);
        let mut consumer = Consumer::at(&client, "t", [(0, 0)].into(), ConsumerConfig::default());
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
            whole_batches(Bytes::new(), 7, BTreeSet::new(), |_| ()).expect("nothing is fine");
        assert!(batches.is_empty());
        assert_eq!(end, 7);
    }
}
