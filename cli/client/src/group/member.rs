//! A member of a group: it joins, and keeps its place by heartbeats. The member that leads the group assigns the
//! partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::join_group_request::JoinGroupRequestProtocol;
use proto_kafka::messages::leave_group_request::MemberIdentity;
use proto_kafka::messages::sync_group_request::SyncGroupRequestAssignment;
use proto_kafka::messages::{
    ApiKey, GroupId, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    SyncGroupRequest,
};
use proto_kafka::protocol::{Request, StrBytes};

use super::assignment::{Partitions, assigned, assignment, range, subscribed, subscription};
use crate::connection::Connection;
use crate::error::ClientError;
use crate::fields::text;
use crate::metadata::Broker;
use crate::retry::{Retry, jittered};
use crate::routing::Client;

const PROTOCOL_TYPE: &str = "consumer";
const PROTOCOL: &str = "range";
/// The first version of LeaveGroup for several members.
const MANY_LEAVE_VERSION: i16 = 3;

/// Before a member whose generation is over joins again.
const PAUSE: Duration = Duration::from_millis(50);

/// A member. It has a connection of its own: while it waits for the others, the answers behind would wait too.
#[derive(Debug)]
pub(super) struct Member {
    client: Client,
    group: String,
    topics: Vec<String>,
    session_timeout: Duration,
    rebalance_timeout: Duration,
    coordinator: Option<(Broker, Connection)>,
    /// Empty until the coordinator has given it one.
    id: StrBytes,
    generation: i32,
    /// A request may wait at the coordinator for the other members.
    is_joining: bool,
}

impl Member {
    pub(super) fn new(
        client: &Client,
        group: &str,
        topics: &[String],
        session_timeout: Duration,
        rebalance_timeout: Duration,
    ) -> Member {
        Member {
            client: client.clone(),
            group: group.to_owned(),
            topics: topics.to_vec(),
            session_timeout,
            rebalance_timeout,
            coordinator: None,
            id: StrBytes::default(),
            generation: -1,
            is_joining: false,
        }
    }

    pub(super) fn id(&self) -> &StrBytes {
        &self.id
    }

    pub(super) fn generation(&self) -> i32 {
        self.generation
    }

    /// Joins the group, also again; returns the partitions that are this member's now.
    pub(super) async fn join(&mut self) -> Result<Partitions, ClientError> {
        let mut retry = Retry::of(self.client.options());
        loop {
            self.is_joining = true;
            let joined = self.join_once().await;
            self.is_joining = false;
            let error = match joined {
                Ok(partitions) => return Ok(partitions),
                Err(error) => error,
            };
            match error.code().and_then(ErrorCode::from_code) {
                // The answer has the id.
                Some(ErrorCode::MemberIdRequired) => continue,
                // The others have to join again too.
                Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration) => {}
                Some(ErrorCode::UnknownMemberId) => self.id = StrBytes::default(),
                _ => {
                    self.coordinator = None;
                    if retry.pause(&error).await {
                        continue;
                    }
                    return Err(error);
                }
            }
            tokio::time::sleep(jittered(PAUSE)).await;
            retry = Retry::of(self.client.options());
        }
    }

    async fn join_once(&mut self) -> Result<Partitions, ClientError> {
        let protocol = JoinGroupRequestProtocol::default()
            .with_name(StrBytes::from_static_str(PROTOCOL))
            .with_metadata(subscription(&self.topics));
        let request = JoinGroupRequest::default()
            .with_group_id(group_id(&self.group))
            .with_session_timeout_ms(millis(self.session_timeout))
            .with_rebalance_timeout_ms(millis(self.rebalance_timeout))
            .with_member_id(self.id.clone())
            .with_protocol_type(StrBytes::from_static_str(PROTOCOL_TYPE))
            .with_protocols(vec![protocol]);
        // The answer comes when all members have joined, or their time is over.
        let patience = self.rebalance_timeout + self.client.options().request_timeout;
        let joined = self.call(&request, patience).await?;
        if !joined.member_id.is_empty() {
            self.id = joined.member_id.clone();
        }
        ClientError::check(ApiKey::JoinGroup, joined.error_code, None)?;
        self.generation = joined.generation_id;
        let assignments = match joined.leader == self.id && !joined.skip_assignment {
            true => self.assign(&joined).await?,
            false => Vec::new(),
        };
        let request = SyncGroupRequest::default()
            .with_group_id(group_id(&self.group))
            .with_generation_id(self.generation)
            .with_member_id(self.id.clone())
            .with_protocol_type(Some(StrBytes::from_static_str(PROTOCOL_TYPE)))
            .with_protocol_name(joined.protocol_name)
            .with_assignments(assignments);
        let synced = self.call(&request, patience).await?;
        ClientError::check(ApiKey::SyncGroup, synced.error_code, None)?;
        Ok(assigned(&synced.assignment))
    }

    /// Divides the partitions of all topics that members have subscribed to.
    async fn assign(
        &self,
        joined: &JoinGroupResponse,
    ) -> Result<Vec<SyncGroupRequestAssignment>, ClientError> {
        let members = joined.members.iter();
        let members: BTreeMap<String, Vec<String>> = members
            .map(|it| (it.member_id.to_string(), subscribed(&it.metadata)))
            .collect_by_insert();
        let names: Vec<&str> = members.values().flatten().map(String::as_str).collect();
        let topics = self.client.metadata(Some(&names)).await?.topics;
        let counts = topics.into_iter().map(|(name, topic)| (name, topic.partitions.len()));
        let assigned =
            range(&members, &counts.collect_by_insert()).into_iter().map(|(member, partitions)| {
                SyncGroupRequestAssignment::default()
                    .with_member_id(text(&member))
                    .with_assignment(assignment(&partitions))
            });
        Ok(assigned.collect())
    }

    /// Whether this member still has its partitions; `false`: it has to join again.
    pub(super) async fn beat(&mut self) -> Result<bool, ClientError> {
        let request = HeartbeatRequest::default()
            .with_group_id(group_id(&self.group))
            .with_generation_id(self.generation)
            .with_member_id(self.id.clone());
        let timeout = self.client.options().request_timeout;
        let answer = self.call(&request, timeout).await;
        let beaten = answer
            .and_then(|answer| ClientError::check(ApiKey::Heartbeat, answer.error_code, None));
        let Err(error) = beaten else { return Ok(true) };
        match error.code().and_then(ErrorCode::from_code) {
            Some(
                ErrorCode::RebalanceInProgress
                | ErrorCode::UnknownMemberId
                | ErrorCode::IllegalGeneration,
            ) => Ok(false),
            _ if error.is_retriable() => {
                // The next one looks for the coordinator again.
                self.coordinator = None;
                Ok(true)
            }
            _ => Err(error),
        }
    }

    /// Leaves the group, so that the others get the partitions at once.
    pub(super) async fn leave(mut self) -> Result<(), ClientError> {
        if self.id.is_empty() {
            return Ok(());
        }
        self.coordinator.take_if(|_| self.is_joining);
        match self.leave_once().await {
            // The coordinator has moved. One that is silent would only cost the time again.
            Err(error) if error.is_retriable() && !matches!(error, ClientError::Timeout { .. }) => {
                self.coordinator = None;
                self.leave_once().await
            }
            left => left,
        }
    }

    async fn leave_once(&mut self) -> Result<(), ClientError> {
        let (group, id) = (group_id(&self.group), self.id.clone());
        let timeout = self.client.options().request_timeout;
        let (_, coordinator) = self.coordinator().await?;
        let request = LeaveGroupRequest::default().with_group_id(group);
        let request = match coordinator.version(ApiKey::LeaveGroup)? >= MANY_LEAVE_VERSION {
            true => request.with_members(vec![MemberIdentity::default().with_member_id(id)]),
            false => request.with_member_id(id),
        };
        let left = self.call(&request, timeout).await?;
        ClientError::check(ApiKey::LeaveGroup, left.error_code, None)
    }

    /// It fails early if the coordinator is silent and has been replaced.
    async fn call<R: Request>(
        &mut self,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, ClientError> {
        let (client, group) = (self.client.clone(), self.group.clone());
        let (broker, connection) = self.coordinator().await?;
        client.while_it_coordinates(broker, &group, connection.call(request, timeout)).await
    }

    async fn coordinator(&mut self) -> Result<&(Broker, Connection), ClientError> {
        let open = self.coordinator.take().filter(|(_, connection)| connection.is_open());
        let open = match open {
            Some(open) => open,
            None => {
                let broker = self.client.coordinator(&self.group).await?;
                let address = broker.address();
                let opening = Connection::open(&address, self.client.options());
                let connection =
                    self.client.while_it_coordinates(&broker, &self.group, opening).await?;
                (broker, connection)
            }
        };
        Ok(self.coordinator.insert(open))
    }
}

pub(super) fn group_id(group: &str) -> GroupId {
    GroupId(text(group))
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}
