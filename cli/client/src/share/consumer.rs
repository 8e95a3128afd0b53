//! Heartbeats, and the fetches from one leader after the other.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::share::{OPEN, Verdict};
use proto_kafka::messages::{
    ApiKey, GroupId, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use uuid::Uuid;

use super::session::{Places, Session, Taken};
use crate::connection::Connection;
use crate::error::ClientError;
use crate::fields::{text, topic_name};
use crate::retry::Retry;
use crate::routing::Client;

/// The time for a round of all leaders while none has records.
const IDLE_ROUND: Duration = Duration::from_millis(100);
const JOIN: i32 = 0;
const LEAVE: i32 = -1;

/// It fetches nothing ahead, because each delivery counts against a record's limit.
#[derive(Debug)]
pub struct ShareConsumer {
    client: Client,
    group: String,
    member: String,
    topics: Vec<String>,
    epoch: i32,
    next_heartbeat: Instant,
    assigned: Places,
    names: BTreeMap<Uuid, String>,
    leaders: BTreeMap<i32, Places>,
    sessions: BTreeMap<i32, Session>,
    /// The broker of the last fetch.
    last: i32,
    /// The fetches since the last one with records.
    empty: usize,
}

impl ShareConsumer {
    /// It joins with its first fetch.
    pub fn new(client: &Client, group: &str, topics: &[String]) -> ShareConsumer {
        let (assigned, names, leaders, sessions) = Default::default();
        ShareConsumer {
            client: client.clone(),
            group: group.to_owned(),
            // Kafka before 4.3 reads it as 16 bytes in Base64.
            member: format!("kraft{:016x}A", RandomState::new().hash_one(group)),
            topics: topics.to_vec(),
            epoch: JOIN,
            next_heartbeat: Instant::now(),
            assigned,
            names,
            leaders,
            sessions,
            last: -1,
            empty: 0,
        }
    }

    /// At most `most` records of the next leader, or none after a short wait. Acknowledge them before the next call.
    pub async fn take(&mut self, most: i32) -> Result<Vec<Taken>, ClientError> {
        let mut retry = Retry::of(self.client.options());
        loop {
            let error = match self.fetch(most).await {
                Ok(taken) => return Ok(taken),
                Err(error) => error,
            };
            self.sessions.remove(&self.last);
            self.next_heartbeat = Instant::now();
            if !retry.pause(&error).await {
                return Err(error);
            }
        }
    }

    /// # Errors
    /// The records may come again, to any member.
    pub async fn acknowledge(
        &mut self,
        taken: &[Taken],
        verdict: Verdict,
    ) -> Result<(), ClientError> {
        match self.sessions.remove(&self.last) {
            Some(mut session) => {
                let acknowledged = session.acknowledge(taken, verdict).await;
                match &acknowledged {
                    Ok(()) => drop(self.sessions.insert(self.last, session)),
                    Err(error) if error.code().is_some() => session.close().await,
                    // A broker that has not answered would not answer the next request either.
                    Err(_) => {}
                }
                acknowledged
            }
            None => ClientError::check(
                ApiKey::ShareAcknowledge,
                ErrorCode::ShareSessionNotFound.code(),
                None,
            ),
        }
    }

    /// Releases the records that it still holds.
    pub async fn leave(mut self) -> Result<(), ClientError> {
        self.sessions.clear();
        self.heartbeat(LEAVE).await.map(drop)
    }

    async fn fetch(&mut self, most: i32) -> Result<Vec<Taken>, ClientError> {
        if Instant::now() >= self.next_heartbeat {
            self.refresh().await?;
        }
        let next =
            self.leaders.iter().find(|(id, _)| **id > self.last).or(self.leaders.first_key_value());
        let Some((&broker, places)) = next else {
            tokio::time::sleep(IDLE_ROUND).await;
            return Ok(Vec::new());
        };
        self.last = broker;
        let mut session = match self.sessions.remove(&broker) {
            Some(session) => session,
            None => self.open(broker).await?,
        };
        let is_idle = self.empty >= self.leaders.len();
        let wait = if is_idle { IDLE_ROUND / self.leaders.len() as u32 } else { Duration::ZERO };
        let taken = session.fetch(places, &self.names, most, wait).await?;
        self.sessions.insert(broker, session);
        self.empty = if taken.is_empty() { self.empty + 1 } else { 0 };
        Ok(taken)
    }

    async fn open(&self, broker: i32) -> Result<Session, ClientError> {
        let options = self.client.options();
        Ok(Session {
            connection: Connection::open(&self.client.address_of(broker).await?, options).await?,
            group: GroupId(text(&self.group)),
            member: text(&self.member),
            timeout: options.request_timeout,
            epoch: OPEN,
            places: Places::new(),
        })
    }

    /// Learns its partitions and their leaders.
    async fn refresh(&mut self) -> Result<(), ClientError> {
        // The response to a member that was removed has epoch 0 and no interval, so it joins again at once.
        let beat = self.heartbeat(self.epoch).await?;
        self.epoch = beat.member_epoch;
        self.next_heartbeat =
            Instant::now() + Duration::from_millis(beat.heartbeat_interval_ms.max(0) as u64);
        if let Some(assignment) = beat.assignment {
            let topics = assignment.topic_partitions.into_iter();
            self.assigned = topics
                .map(|it| (it.topic_id, it.partitions.into_iter().collect_by_insert()))
                .collect_by_insert();
        }
        let metadata = self
            .client
            .refresh(Some(&Vec::from_iter(self.topics.iter().map(String::as_str))))
            .await?;
        self.leaders.clear();
        for topic in metadata.topics.into_values() {
            let own = self.assigned.get(&topic.id);
            for it in
                topic.partitions.iter().filter(|it| own.is_some_and(|own| own.contains(&it.index)))
            {
                if let Some(leader) = it.leader {
                    self.leaders
                        .entry(leader)
                        .or_default()
                        .entry(topic.id)
                        .or_default()
                        .insert(it.index);
                }
            }
            self.names.insert(topic.id, topic.name);
        }
        self.sessions.retain(|broker, _| self.leaders.contains_key(broker));
        Ok(())
    }

    async fn heartbeat(&self, epoch: i32) -> Result<ShareGroupHeartbeatResponse, ClientError> {
        let request = ShareGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(&self.group)))
            .with_member_id(text(&self.member))
            .with_member_epoch(epoch)
            .with_subscribed_topic_names(Some(
                self.topics.iter().map(|it| topic_name(it)).collect(),
            ));
        let is_removed = |code| match ErrorCode::from_code(code) {
            Some(ErrorCode::GroupIdNotFound) => epoch != JOIN,
            error => {
                matches!(error, Some(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch))
            }
        };
        let beat = self.client.with_coordinator(&self.group, async |connection, _| {
            let response = connection.call(&request, self.client.options().request_timeout).await?;
            if !is_removed(response.error_code) {
                ClientError::check(
                    ApiKey::ShareGroupHeartbeat,
                    response.error_code,
                    response.error_message.as_deref(),
                )?;
            }
            Ok(response)
        });
        beat.await
    }
}
