//! A member that speaks the consumer protocol (KIP-848). It behaves as the clients of the models.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kraft_check::consumers::membership::{HeartbeatAnswer, Membership, Sent};
use kraft_client::{Client, ClientError, Connection};
use kraft_model::ErrorCode;
use proto_kafka::messages::consumer_group_heartbeat_request::TopicPartitions;
use proto_kafka::messages::{
    ApiKey, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, FindCoordinatorRequest,
    GroupId, TopicName,
};
use proto_kafka::protocol::StrBytes;
use uuid::Uuid;

use super::reading::Reading;
use super::{GROUP, judge, reads};
use crate::workload::{TOPIC, Workload};

/// The time in which a member has to give partitions up, in milliseconds. Some callbacks take longer.
const REBALANCE_TIMEOUT: i32 = 2_000;
const LONGEST_CALLBACK: u64 = 3_000;
const PATIENCE: Duration = Duration::from_secs(2);
/// Between the attempts after a failed heartbeat.
const RETRY: Duration = Duration::from_millis(100);
/// Instead of an epoch: the member leaves.
const LEAVE: i32 = -1;
/// A static member stops, and its next process takes its place.
const PAUSE: i32 = -2;

struct Member {
    client: Client,
    id: StrBytes,
    /// The name of a static member.
    instance: Option<StrBytes>,
    state: Membership<BTreeSet<i32>>,
    topic: Uuid,
    coordinator: Option<Connection>,
    next_heartbeat: Instant,
    callback_ends: Instant,
}

/// Joins, works for a while, and leaves or dies.
pub async fn live(
    client: &Client,
    instance: Option<String>,
    time: Duration,
    shared: &Workload,
) -> Result<(), ClientError> {
    let now = Instant::now();
    let mut member = Member {
        client: client.clone(),
        id: StrBytes::from_string(format!("member-{}", fastrand::u64(..))),
        instance: instance.map(StrBytes::from_string),
        state: Membership::default(),
        topic: Uuid::nil(),
        coordinator: None,
        next_heartbeat: now,
        callback_ends: now,
    };
    let worked = member.work(now + time, shared).await;
    judge(shared).stops_reading(&member.id);
    if worked.is_ok() && fastrand::bool() {
        // If this fails, the session ends later.
        let _ = member.leave().await;
    }
    worked
}

impl Member {
    async fn work(&mut self, end: Instant, shared: &Workload) -> Result<(), ClientError> {
        let mut reading = Reading::default();
        while Instant::now() < end || shared.borrow().is_over {
            if self.state.adopts.is_some() && Instant::now() >= self.callback_ends {
                if fastrand::bool() {
                    reading.save(&self.client, (&self.id, self.state.epoch), shared).await;
                }
                self.state.adopt();
                self.begin_callback();
                self.next_heartbeat = Instant::now();
            }
            reading.keep(&self.state.owns);
            reads(shared, (&self.id, self.state.epoch), self.state.owns.clone());
            if Instant::now() >= self.next_heartbeat {
                self.beat().await?;
                reading.keep(&self.state.owns);
                reads(shared, (&self.id, self.state.epoch), self.state.owns.clone());
            }
            reading.proceed(&self.client, shared).await?;
            if fastrand::u8(..4) == 0 {
                reading.save(&self.client, (&self.id, self.state.epoch), shared).await;
            }
        }
        reading.save(&self.client, (&self.id, self.state.epoch), shared).await;
        Ok(())
    }

    fn begin_callback(&mut self) {
        let length = if fastrand::bool() { 0 } else { fastrand::u64(0..LONGEST_CALLBACK) };
        self.callback_ends = Instant::now() + Duration::from_millis(length);
    }

    /// Sends a heartbeat. Errors are final.
    async fn beat(&mut self) -> Result<(), ClientError> {
        let Sent { epoch, owned, is_full } = self.state.next();
        self.state.sent();
        let topics = is_full.then(|| vec![TopicName(StrBytes::from_static_str(TOPIC))]);
        let owned = owned.map(|partitions| match partitions.is_empty() {
            true => Vec::new(),
            false => {
                let partitions = partitions.into_iter().collect();
                vec![
                    TopicPartitions::default()
                        .with_topic_id(self.topic)
                        .with_partitions(partitions),
                ]
            }
        });
        let request = self
            .heartbeat(epoch)
            .with_rebalance_timeout_ms(if is_full { REBALANCE_TIMEOUT } else { -1 })
            .with_subscribed_topic_names(topics)
            .with_topic_partitions(owned);
        self.next_heartbeat = Instant::now() + RETRY;
        match self.send(&request).await {
            Ok(response) => self.receive(response),
            Err(_) => {
                // It is unknown whether the request has arrived.
                self.coordinator = None;
                self.state.fail();
                Ok(())
            }
        }
    }

    fn heartbeat(&self, epoch: i32) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest::default()
            .with_group_id(GroupId(StrBytes::from_static_str(GROUP)))
            .with_member_id(self.id.clone())
            .with_instance_id(self.instance.clone())
            .with_member_epoch(epoch)
    }

    async fn send(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, ClientError> {
        let open = match self.coordinator.take().filter(Connection::is_open) {
            Some(open) => open,
            None => self.connect().await?,
        };
        self.coordinator.insert(open).call(request, PATIENCE).await
    }

    async fn connect(&self) -> Result<Connection, ClientError> {
        let keys = vec![StrBytes::from_static_str(GROUP)];
        let request = FindCoordinatorRequest::default().with_coordinator_keys(keys);
        let found = self.client.any().await?.call(&request, PATIENCE).await?;
        let Some(found) = found.coordinators.first() else {
            return Err(ClientError::Incomplete {
                api: ApiKey::FindCoordinator,
                what: "the coordinator".to_owned(),
            });
        };
        ClientError::check(ApiKey::FindCoordinator, found.error_code, None)?;
        let address = format!("{}:{}", found.host, found.port);
        Connection::open(&address, self.client.options()).await
    }

    fn receive(&mut self, response: ConsumerGroupHeartbeatResponse) -> Result<(), ClientError> {
        match ErrorCode::from_code(response.error_code) {
            None => {}
            Some(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch) => {
                self.state.receive(HeartbeatAnswer::Lost, true);
                return Ok(());
            }
            // Another process has the place of this static member, or the group does not let it in.
            Some(
                ErrorCode::UnreleasedInstanceId
                | ErrorCode::FencedInstanceId
                | ErrorCode::GroupIdNotFound
                | ErrorCode::InconsistentGroupProtocol,
            ) => {
                let code = response.error_code;
                return ClientError::check(ApiKey::ConsumerGroupHeartbeat, code, None);
            }
            Some(_) => {
                self.coordinator = None;
                self.state.receive(HeartbeatAnswer::NotCoordinator, true);
                return Ok(());
            }
        }
        let assigned = response.assignment.map(|assignment| {
            let topics = assignment.topic_partitions;
            self.topic = topics.first().map_or(self.topic, |topic| topic.topic_id);
            topics.into_iter().flat_map(|topic| topic.partitions).collect()
        });
        let was_idle = self.state.adopts.is_none();
        self.state.receive(HeartbeatAnswer::Beat { epoch: response.member_epoch, assigned }, true);
        if was_idle {
            self.begin_callback();
        }
        // A callback may have ended in the meantime.
        if self.state.next().owned.is_none() {
            let interval = u64::from(response.heartbeat_interval_ms.unsigned_abs());
            self.next_heartbeat = Instant::now() + Duration::from_millis(interval);
        }
        Ok(())
    }

    async fn leave(mut self) -> Result<(), ClientError> {
        let epoch = if self.instance.is_some() { PAUSE } else { LEAVE };
        if self.state.epoch > 0 {
            self.send(&self.heartbeat(epoch)).await?;
        }
        Ok(())
    }
}
