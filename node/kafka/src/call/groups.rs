//! Requests to the coordinators of groups. Each group belongs to a partition of
//! `__consumer_offsets`, whose leader is the group's coordinator.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use kraft_base::limits::fair_queue::Requester;
use kraft_base::limits::{MEMBER_CLIENT_ID, MEMBER_NAME, WAITING_ITEM_BYTES};
use kraft_model::group::share::{ShareRequest, ShareResponse};
use kraft_model::group::streams::{StreamsBeat, StreamsGroupDescription, StreamsHeartbeat};
use kraft_model::group::{
    Beat, Caller, CommitOffsets, ConsumerGroupDescription, ConsumerHeartbeat, FetchOffsets,
    FetchedTopic, GroupDescription, GroupKind, Join, JoinError, Joined, Leave, ListedGroup,
    OFFSETS_TOPIC, Request, Response, Sync, Synced, partition_of,
};
use kraft_model::metadata::{Image, Refusal, Topic};
use kraft_model::{ErrorCode, NodeId, TopicPartition};

use super::{Call, CoordinatorKind};
use crate::access::{Granted, Operation, Resource};

/// The result for one item of a request.
type Outcome = Result<(), ErrorCode>;

/// Extracts the type of response that belongs to the request.
macro_rules! expect_answer {
    ($response:expr, $variant:ident) => {
        match $response {
            Ok(Response::$variant(answer)) => answer,
            Ok(_) => Err(ErrorCode::UnknownServerError),
            Err(error) => Err(error),
        }
    };
}

impl Call {
    /// The leader of the partition that coordinates a group or a transactional id.
    pub fn coordinator(&self, kind: CoordinatorKind, name: Granted<&str>) -> Option<NodeId> {
        let image = self.context.backend.image();
        let topic = image.topics.get(image.topic_ids.get(kind.topic())?)?;
        topic.partitions.get(&partition_of(&name, topic.partitions.len()))?.leader
    }

    /// The client id as a group stores it.
    pub(crate) fn member_client_id(&self) -> String {
        self.client_id().chars().take(MEMBER_CLIENT_ID).collect()
    }

    /// Waits until the group has a new generation.
    pub(crate) async fn join_group(&self, join: Granted<Join>) -> Result<Joined, JoinError> {
        let join = join.into_inner();
        let (group, protocols) = (join.group.clone(), join.protocols.iter());
        let bytes =
            protocols.map(|it| it.name.len() + it.metadata.len() + WAITING_ITEM_BYTES).sum();
        let refused = |code| JoinError { code, member: String::new() };
        let protocols = join.protocols.iter().map(|protocol| &protocol.name);
        let names = protocols.chain([&join.protocol_type]).chain(&join.instance);
        check_names(&join.member, names).map_err(refused)?;
        match self.ask_and_wait(&group, Request::Join(join), bytes).await {
            Ok(Response::Join(joined)) => joined,
            Ok(_) => Err(refused(ErrorCode::UnknownServerError)),
            Err(code) => Err(refused(code)),
        }
    }

    /// Waits until the group's leader has assigned the partitions.
    pub(crate) async fn sync_group(&self, sync: Granted<Sync>) -> Result<Synced, ErrorCode> {
        let sync = sync.into_inner();
        let (group, assignments) = (sync.caller.group.clone(), sync.assignments.iter());
        let bytes =
            assignments.map(|it| it.member.len() + it.assignment.len() + WAITING_ITEM_BYTES).sum();
        let synced = self.ask_and_wait(&group, Request::Sync(sync), bytes).await;
        match expect_answer!(synced, Sync) {
            // Java consumers fail permanently with this error. A coordinator that is loading has
            // lost the rebalance anyway, so the member has to join again.
            Err(ErrorCode::CoordinatorLoadInProgress) => Err(ErrorCode::RebalanceInProgress),
            synced => synced,
        }
    }

    pub async fn heartbeat(&self, caller: Granted<Caller>) -> Result<(), ErrorCode> {
        let caller = caller.into_inner();
        let group = caller.group.clone();
        match expect_answer!(self.ask(&group, Request::Heartbeat(caller)).await, Heartbeat) {
            // Whether the member belongs to the group is known when the coordinator has loaded.
            Err(ErrorCode::CoordinatorLoadInProgress) => Ok(()),
            beaten => beaten,
        }
    }

    /// The results are in the order of the members.
    pub(crate) async fn leave_group(
        &self,
        leave: Granted<Leave>,
    ) -> Result<Vec<Outcome>, ErrorCode> {
        let leave = leave.into_inner();
        let group = leave.group.clone();
        expect_answer!(self.ask(&group, Request::Leave(leave)).await, Leave)
    }

    /// The results are in the order of the offsets.
    pub async fn commit_offsets(
        &self,
        offsets: Granted<CommitOffsets>,
    ) -> Result<Vec<Outcome>, ErrorCode> {
        let offsets = offsets.into_inner();
        let group = offsets.caller.group.clone();
        expect_answer!(self.ask(&group, Request::CommitOffsets(offsets)).await, CommitOffsets)
    }

    pub(crate) async fn fetch_offsets(
        &self,
        wanted: Granted<FetchOffsets>,
    ) -> Result<Vec<FetchedTopic>, ErrorCode> {
        let wanted = wanted.into_inner();
        let group = wanted.caller.group.clone();
        match expect_answer!(self.ask(&group, Request::FetchOffsets(wanted)).await, FetchOffsets) {
            // Java consumers before 3.9 do not expect this error, and fail permanently.
            Err(ErrorCode::CoordinatorNotAvailable) => Err(ErrorCode::NotCoordinator),
            fetched => fetched,
        }
    }

    /// The results are in the order of the partitions.
    pub(crate) async fn delete_offsets(
        &self,
        group: Granted<&str>,
        partitions: Vec<Granted<(String, i32)>>,
    ) -> Result<Vec<Outcome>, ErrorCode> {
        let partitions = partitions.into_iter().map(Granted::into_inner).collect();
        let request = Request::DeleteOffsets { group: (*group).to_owned(), partitions };
        expect_answer!(self.ask(&group, request).await, DeleteOffsets)
    }

    pub(crate) async fn delete_group(&self, group: Granted<&str>) -> Result<(), ErrorCode> {
        let request = Request::DeleteGroup { group: (*group).to_owned() };
        expect_answer!(self.ask(&group, request).await, DeleteGroup)
    }

    pub(crate) async fn describe_group(
        &self,
        group: Granted<&str>,
    ) -> Result<GroupDescription, ErrorCode> {
        let request = Request::DescribeGroup { group: (*group).to_owned() };
        expect_answer!(self.ask(&group, request).await, DescribeGroup)
    }

    /// The response of the coordinator to a member of the consumer protocol.
    pub(crate) async fn consumer_heartbeat(
        &self,
        heartbeat: Granted<ConsumerHeartbeat>,
    ) -> Result<Beat, ErrorCode> {
        let heartbeat = heartbeat.into_inner();
        let ConsumerHeartbeat { member, instance, rack, .. } = &heartbeat;
        check_names(member, instance.iter().chain(rack))?;
        let group = heartbeat.group.clone();
        let response = self.ask(&group, Request::ConsumerHeartbeat(heartbeat)).await;
        expect_answer!(response, ConsumerHeartbeat)
    }

    /// Says which of the topics of this `version` match a pattern by which members of the group
    /// subscribe.
    pub(crate) async fn resolve_pattern(
        &self,
        group: Granted<&str>,
        pattern: String,
        topics: BTreeSet<String>,
        version: i64,
    ) -> Result<(), ErrorCode> {
        let name = (*group).to_owned();
        let request = Request::ResolvePattern { group: name, pattern, topics, version };
        self.ask(&group, request).await.map(drop)
    }

    pub(crate) async fn describe_consumer_group(
        &self,
        group: Granted<&str>,
    ) -> Result<ConsumerGroupDescription, ErrorCode> {
        let request = Request::DescribeConsumerGroup { group: (*group).to_owned() };
        expect_answer!(self.ask(&group, request).await, DescribeConsumerGroup)
    }

    pub(crate) async fn share_group(
        &self,
        group: Granted<&str>,
        request: ShareRequest,
    ) -> Result<ShareResponse, Refusal> {
        if let ShareRequest::Heartbeat(it) = &request {
            check_names(&it.member, it.rack.iter())?;
        }
        if group.is_empty() {
            return Err(ErrorCode::InvalidGroupId.into());
        }
        let request = Request::Share { group: (*group).to_owned(), request };
        match expect_answer!(self.ask(&group, request).await, Share) {
            Err(ErrorCode::GroupIdNotFound) => Err(self.not_found(group, GroupKind::Share).await),
            Err(code @ ErrorCode::GroupMaxSizeReached) => {
                Err(Refusal::new(code, "The group is full: see group.share.max.size."))
            }
            response => Ok(response?),
        }
    }

    pub(crate) async fn streams_heartbeat(
        &self,
        heartbeat: Granted<StreamsHeartbeat>,
    ) -> Result<StreamsBeat, Refusal> {
        let heartbeat = Box::new(heartbeat.into_inner());
        check_names(&heartbeat.common.member, heartbeat.common.rack.iter())?;
        let group = heartbeat.common.group.clone();
        match self.ask(&group, Request::StreamsHeartbeat(heartbeat)).await? {
            Response::StreamsHeartbeat(beat) => Ok(*beat?),
            _ => Err(ErrorCode::UnknownServerError.into()),
        }
    }

    pub(crate) async fn describe_streams_group(
        &self,
        group: Granted<&str>,
    ) -> Result<StreamsGroupDescription, Refusal> {
        let request = Request::DescribeStreamsGroup { group: (*group).to_owned() };
        match expect_answer!(self.ask(&group, request).await, DescribeStreamsGroup) {
            Err(ErrorCode::GroupIdNotFound) => Err(self.not_found(group, GroupKind::Streams).await),
            described => Ok(described?),
        }
    }

    /// Says whether the name belongs to another type of group than the `wanted` one.
    pub(crate) async fn not_found(&self, group: Granted<&str>, wanted: GroupKind) -> Refusal {
        let name = *group;
        let message = match self.ask(name, Request::Exists { group: name.to_owned() }).await {
            Ok(Response::Exists(true)) => format!("Group {name} is not a {} group.", wanted.name()),
            _ => format!("Group {name} not found."),
        };
        Refusal::new(ErrorCode::GroupIdNotFound, message)
    }

    /// The groups that this broker coordinates and the client may describe.
    pub async fn groups(&self) -> Result<Vec<ListedGroup>, ErrorCode> {
        let sees_all = self.may(Operation::Describe, Resource::Cluster);
        let (image, own) = (self.context.backend.image(), self.config().node_id);
        let partitions = offsets_topic(&image).into_iter().flat_map(|topic| {
            let led = topic.partitions.iter().filter(|(_, it)| it.leader == Some(own));
            led.map(|(&partition, _)| TopicPartition { topic: topic.id, partition })
        });
        let asked = partitions.map(|at| self.ask_coordinator(at, Request::ListGroups));
        let mut groups = Vec::new();
        for response in join_all(asked).await {
            match response {
                Ok(Response::ListGroups(listed)) => groups.extend(listed),
                // Another broker is now the partition's leader, and lists its groups.
                Ok(Response::NotCoordinator) | Err(ErrorCode::NotCoordinator) => {}
                Ok(_) => return Err(ErrorCode::UnknownServerError),
                Err(error) => return Err(error),
            }
        }
        let may_see = |group: &str| self.may(Operation::Describe, Resource::Group(group));
        groups.retain(|listed| sees_all || may_see(&listed.group));
        Ok(groups)
    }

    /// The client's user or address, in the queues of coordinators.
    pub(super) fn requester(&self) -> Requester {
        self.context.memory.turns.requester.with_bytes(self.request_bytes)
    }

    async fn ask(&self, group: &str, request: Request) -> Result<Response, ErrorCode> {
        if matches!(
            request,
            Request::Join(_) | Request::ConsumerHeartbeat(_) | Request::StreamsHeartbeat(_)
        ) {
            self.await_offsets_topic().await;
        }
        let at = place(&self.context.backend.image(), group).ok_or(ErrorCode::NotCoordinator)?;
        match self.ask_coordinator(at, request).await? {
            Response::NotCoordinator => Err(ErrorCode::NotCoordinator),
            response => Ok(response),
        }
    }

    /// Only the coordinator knows how large its response is. So the memory is taken when the response
    /// is there.
    async fn ask_coordinator(
        &self,
        at: TopicPartition,
        request: Request,
    ) -> Result<Response, ErrorCode> {
        let response = self.observed_group(at, request).await?;
        if self.context.late_requests.is_refused_again(&response) {
            self.closes
                .set(Some("a member of a group goes on here, but has used a later connection"));
        }
        if self.has_room_for(kraft_model::group::copied_bytes(&response)) {
            return Ok(response);
        }
        Err(match response {
            // The coordinator has sent the assignment, and repeats it only on a new connection (N16).
            Response::ConsumerHeartbeat(_) | Response::StreamsHeartbeat(_) => {
                ErrorCode::RequestTimedOut
            }
            _ => ErrorCode::CoordinatorLoadInProgress,
        })
    }

    /// Sends a request whose response may depend on other members.
    ///
    /// The request's frame is released meanwhile, and the part that the coordinator keeps is
    /// counted.
    async fn ask_and_wait(
        &self,
        group: &str,
        request: Request,
        bytes: usize,
    ) -> Result<Response, ErrorCode> {
        let kept = self.context.memory.waiting.try_take(bytes + WAITING_ITEM_BYTES);
        drop(self.release());
        if kept.is_none() {
            return Err(ErrorCode::RebalanceInProgress);
        }
        tokio::select! {
            biased;
            response = self.ask(group, request) => response,
            // Clients join again after this error.
            () = self.context.waits.interrupted() => Err(ErrorCode::RebalanceInProgress),
        }
    }
}

/// A member id may be longer than the other names, because the coordinator appends a UUID to one of them.
fn check_names<'a>(member: &str, mut names: impl Iterator<Item = &'a String>) -> Outcome {
    const UUID: usize = 37;
    let is_too_long =
        member.len() > MEMBER_NAME + UUID || names.any(|name| name.len() > MEMBER_NAME);
    if is_too_long { Err(ErrorCode::InvalidRequest) } else { Ok(()) }
}

pub(super) fn offsets_topic(image: &Image) -> Option<&Topic> {
    image.topics.get(image.topic_ids.get(OFFSETS_TOPIC)?).map(AsRef::as_ref)
}

fn place(image: &Image, group: &str) -> Option<TopicPartition> {
    let topic = offsets_topic(image)?;
    let partition = partition_of(group, topic.partitions.len());
    Some(TopicPartition { topic: topic.id, partition })
}
