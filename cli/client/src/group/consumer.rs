//! A consumer that shares topics with the other members of its group.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::poll_fn;
use std::task::Poll;
use std::time::{Duration, Instant};

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;

use super::member::Member;
use crate::consumer::{Consumer, ConsumerConfig, Fetched, Start};
use crate::error::ClientError;
use crate::offsets::CommitOffset;
use crate::routing::Client;

#[derive(Clone, Debug)]
pub struct GroupConsumerConfig {
    pub consumer: ConsumerConfig,
    /// Silence after which the others get the partitions of this member.
    pub session_timeout: Duration,
    /// How long the others wait for this member when the partitions are divided anew.
    pub rebalance_timeout: Duration,
    pub heartbeat_interval: Duration,
}

impl Default for GroupConsumerConfig {
    fn default() -> GroupConsumerConfig {
        GroupConsumerConfig {
            consumer: ConsumerConfig::default(),
            session_timeout: Duration::from_secs(10),
            rebalance_timeout: Duration::from_secs(60),
            heartbeat_interval: Duration::from_secs(1),
        }
    }
}

/// An offset for partitions, by topic.
pub type Offsets = BTreeMap<String, BTreeMap<i32, i64>>;

/// The next event for the caller to handle.
#[derive(Debug)]
pub enum Next {
    /// Records of this topic.
    Records(String, Fetched),
    /// There were none before the deadline.
    Nothing,
    /// The partitions are divided anew: commit what is done, then call [`GroupConsumer::join_again`].
    Rebalance,
}

/// A member of a group that reads its part of some topics.
#[derive(Debug)]
pub struct GroupConsumer {
    client: Client,
    group: String,
    /// Where to begin in partitions without a committed offset.
    start: Start,
    config: GroupConsumerConfig,
    member: Member,
    /// One for each topic of which this member has partitions.
    consumers: BTreeMap<String, Consumer>,
    /// The topic whose records come first, another one each time.
    turn: usize,
    last_beat: Instant,
}

impl GroupConsumer {
    /// Joins the group, and waits until it has divided the partitions.
    pub async fn join(
        client: &Client,
        group: &str,
        topics: &[String],
        start: Start,
        config: GroupConsumerConfig,
    ) -> Result<GroupConsumer, ClientError> {
        for topic in topics {
            // Before anybody waits for this member: the topic may not exist.
            client.topic(topic).await?;
        }
        let mut joined = GroupConsumer::new(client, group, topics, start, config);
        joined.join_again().await?;
        Ok(joined)
    }

    /// It joins with [`join_again`](Self::join_again), and can [`leave`](Self::leave) if that is cancelled.
    pub fn new(
        client: &Client,
        group: &str,
        topics: &[String],
        start: Start,
        config: GroupConsumerConfig,
    ) -> GroupConsumer {
        let (session, rebalance) = (config.session_timeout, config.rebalance_timeout);
        GroupConsumer {
            client: client.clone(),
            group: group.to_owned(),
            start,
            member: Member::new(client, group, topics, session, rebalance),
            consumers: BTreeMap::new(),
            turn: 0,
            config,
            last_beat: Instant::now(),
        }
    }

    /// One for each topic of which this member has partitions.
    pub fn consumers(&mut self) -> impl Iterator<Item = (&String, &mut Consumer)> {
        self.consumers.iter_mut()
    }

    /// Sends heartbeats while the caller is busy. [`next_before`](Self::next_before) finds what they would tell.
    pub async fn keep_alive(&mut self) -> Infallible {
        loop {
            tokio::time::sleep(self.config.heartbeat_interval).await;
            let _ = self.member.beat().await;
        }
    }

    /// The member's id and generation.
    pub fn member(&self) -> (&str, i32) {
        (self.member.id(), self.member.generation())
    }

    /// The next offsets to fetch of the partitions that this member has.
    pub fn positions(&self) -> Offsets {
        let positions =
            |(topic, consumer): (&String, &Consumer)| (topic.clone(), consumer.positions().clone());
        self.consumers.iter().map(positions).collect_by_insert()
    }

    pub async fn join_again(&mut self) -> Result<(), ClientError> {
        self.consumers.clear();
        let partitions = self.member.join().await?;
        self.last_beat = Instant::now();
        let mut committed = self.committed().await?;
        for (topic, partitions) in partitions {
            let mut positions = committed.remove(&topic).unwrap_or_default();
            positions.retain(|index, _| partitions.contains(index));
            let rest = partitions.into_iter().filter(|index| !positions.contains_key(index));
            let rest: Vec<i32> = rest.collect();
            positions.extend(self.client.start_offsets(&topic, &rest, self.start).await?);
            let config = self.config.consumer.clone();
            let consumer = Consumer::at(&self.client, &topic, positions, config);
            self.consumers.insert(topic, consumer);
        }
        Ok(())
    }

    async fn committed(&self) -> Result<Offsets, ClientError> {
        let mut committed = Offsets::new();
        for it in self.client.committed_offsets(&self.group).await? {
            committed.entry(it.topic).or_default().insert(it.partition, it.offset);
        }
        Ok(committed)
    }

    /// Waits for records until `deadline`. Call it again before the session's time is over.
    pub async fn next_before(&mut self, deadline: Instant) -> Result<Next, ClientError> {
        if self.last_beat.elapsed() >= self.config.heartbeat_interval {
            self.last_beat = Instant::now();
            if !self.member.beat().await? {
                return Ok(Next::Rebalance);
            }
        }
        match tokio::time::timeout_at(deadline.into(), self.next()).await {
            Ok(next) => next.map(|(topic, fetched)| Next::Records(topic, fetched)),
            Err(_) => Ok(Next::Nothing),
        }
    }

    /// The next records of any topic. Cancelling it loses nothing.
    async fn next(&mut self) -> Result<(String, Fetched), ClientError> {
        let consumers = self.consumers.iter_mut();
        let next = consumers.map(|(topic, consumer)| (topic, Box::pin(consumer.next())));
        let mut next: Vec<_> = next.collect();
        if !next.is_empty() {
            // Otherwise a busy topic would keep the others waiting.
            self.turn = (self.turn + 1) % next.len();
            next.rotate_left(self.turn);
        }
        poll_fn(|cx| {
            for (topic, next) in &mut next {
                if let Poll::Ready(fetched) = next.as_mut().poll(cx) {
                    return Poll::Ready(fetched.map(|fetched| (topic.clone(), fetched)));
                }
            }
            Poll::Pending
        })
        .await
    }

    /// Commits the next offset to read of partitions.
    pub async fn commit(&self, next: &Offsets) -> Result<(), ClientError> {
        let offsets = next.iter().flat_map(|(topic, partitions)| {
            partitions.iter().map(|(&partition, &offset)| {
                let topic = topic.clone();
                CommitOffset { topic, partition, offset }
            })
        });
        let offsets: Vec<_> = offsets.collect();
        if offsets.is_empty() {
            return Ok(());
        }
        match self.client.commit_offsets(&self.group, Some(self.member()), &offsets).await {
            Err(error) if is_outdated(&error) => Ok(()),
            committed => committed,
        }
    }

    /// Leaves the group, so that the others get the partitions at once.
    pub async fn leave(self) -> Result<(), ClientError> {
        match self.member.leave().await {
            Err(error) if is_outdated(&error) => Ok(()),
            left => left,
        }
    }
}

/// The partitions are not this member's any more. Others read the records again, and the next heartbeat says so.
fn is_outdated(error: &ClientError) -> bool {
    matches!(
        error.code().and_then(ErrorCode::from_code),
        Some(
            ErrorCode::UnknownMemberId
                | ErrorCode::IllegalGeneration
                | ErrorCode::RebalanceInProgress
        )
    )
}
