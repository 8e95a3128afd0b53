//! StreamsGroupHeartbeat (KIP-1071).

use kraft_model::ErrorCode;
use kraft_model::group::ConsumerHeartbeat;
use kraft_model::group::streams::{
    Obstacle, Process, StreamsBeat, StreamsHeartbeat, TaskIds, Tasks,
};
use kraft_model::metadata::Refusal;

use super::streams_topology as topology;
use super::wire::{refuse_faults, refused, string, topic_name};
use super::{Api, Call, Operation, Reply, Versions};
use kraft_messages::streams_group_heartbeat_response::{
    self as answered, Endpoint, EndpointToPartitions, Status, TopicPartition,
};
use kraft_messages::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    streams_group_heartbeat_request as asked,
};

/// The codes of statuses.
const STALE_TOPOLOGY: i8 = 0;
const MISSING_SOURCE_TOPICS: i8 = 1;
const INCORRECTLY_PARTITIONED_TOPICS: i8 = 2;
const MISSING_INTERNAL_TOPICS: i8 = 3;
const SHUTDOWN_APPLICATION: i8 = 4;

impl Api for StreamsGroupHeartbeatRequest {
    const SERVED: Versions = 0..=0;
    const NEEDS_CLIENT_ID: bool = true;

    async fn answer(self, call: &Call) -> Reply<StreamsGroupHeartbeatResponse> {
        match beat(&self, call).await {
            Ok(beat) => respond(call, beat).await.with_member_id(self.member_id).into(),
            // The coordinator repeats an assignment on a new connection (N16).
            Err(Refusal { code: ErrorCode::RequestTimedOut, .. }) => {
                Reply::Close("the response to a heartbeat was lost")
            }
            Err(refusal) => {
                let (error_code, error_message) = refused(&refusal);
                StreamsGroupHeartbeatResponse { error_code, error_message, ..Default::default() }
                    .into()
            }
        }
    }
}

async fn beat(request: &StreamsGroupHeartbeatRequest, call: &Call) -> Result<StreamsBeat, Refusal> {
    let group = call.authorize_group(Operation::Read, &request.group_id)?;
    let brought = request.topology.as_ref().map(|it| topology::read(call, it)).transpose()?;
    check(request)?;
    let process = brought.as_ref().map(|brought| Process {
        id: request.process_id.as_deref().unwrap_or_default().to_owned(),
        topology_epoch: brought.epoch,
        endpoint: request.user_endpoint.as_ref().map(|it| (it.host.to_string(), it.port)),
        tags: topology::pairs(request.client_tags.as_deref().unwrap_or_default()),
    });
    let owned = request.active_tasks.as_deref().zip(request.standby_tasks.as_deref());
    let heartbeat = StreamsHeartbeat {
        common: ConsumerHeartbeat {
            accepted: call.connection_number(),
            group: request.group_id.to_string(),
            member: request.member_id.to_string(),
            epoch: request.member_epoch,
            client_id: call.member_client_id(),
            client_host: call.client_host(),
            rack: request.rack_id.as_ref().map(ToString::to_string),
            rebalance_timeout: Some(request.rebalance_timeout_ms).filter(|&timeout| timeout >= 0),
            ..ConsumerHeartbeat::default()
        },
        joining: brought.zip(process),
        owned: owned.map(|(active, standby)| Tasks {
            active: read_tasks(active),
            standby: read_tasks(standby),
        }),
        endpoints: request.endpoint_information_epoch,
        stops_application: request.shutdown_application,
    };
    call.streams_heartbeat(group.with(heartbeat)).await
}

/// S32: Kafka 4.3 refuses the same.
fn check(request: &StreamsGroupHeartbeatRequest) -> Result<(), Refusal> {
    let joins = request.member_epoch == 0;
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let lists @ [.., warmup] = lists.map(|list| list.as_ref().map(Vec::len));
    let has_offsets = request.task_offsets.is_some() || request.task_end_offsets.is_some();
    refuse_faults([
        (request.group_id.trim().is_empty(), "the group id is empty"),
        (request.member_id.trim().is_empty(), "the member id is empty"),
        (request.rack_id.as_ref().is_some_and(|it| it.trim().is_empty()), "the rack is empty"),
        (
            request.instance_id.is_some(),
            "streams groups have no static members; unset group.instance.id",
        ),
        (request.member_epoch < -1, "there is no such member epoch"),
        (joins && request.rebalance_timeout_ms < 0, "a member joins with a rebalance timeout"),
        (joins && lists != [Some(0); 3], "a member joins with empty lists of tasks"),
        (
            joins != request.topology.is_some(),
            "a member sends its topology when it joins, and only then",
        ),
        (
            lists.contains(&None) && lists != [None; 3],
            "a member lists its tasks in all roles, or in none",
        ),
        (has_offsets || warmup > Some(0), "there are no warm-up tasks and no offsets of tasks"),
    ])
}

fn read_tasks(listed: &[asked::TaskIds]) -> TaskIds {
    let mut ids = TaskIds::new();
    listed.iter().for_each(|it| {
        ids.entry(it.subtopology_id.to_string()).or_default().extend(&it.partitions)
    });
    ids
}

async fn respond(call: &Call, beat: StreamsBeat) -> StreamsGroupHeartbeatResponse {
    let stale =
        beat.is_stale.then(|| (STALE_TOPOLOGY, "The group has a later topology.".to_owned()));
    let stop = beat.stopped_by.map(|id| {
        (SHUTDOWN_APPLICATION, format!("Member {id} has asked the application to stop."))
    });
    let obstacle = match beat.obstacle {
        Some(obstacle) => Some(handle(call, obstacle).await),
        None => None,
    };
    let statuses = [stale, obstacle, stop].into_iter().flatten();
    let statuses = statuses
        .map(|(status_code, detail)| Status { status_code, status_detail: string(&detail) });
    let tasks = |ids: &TaskIds| {
        Vec::from_iter(ids.iter().map(|(id, all)| answered::TaskIds {
            subtopology_id: string(id),
            partitions: all.iter().copied().collect(),
        }))
    };
    let partitions = |topics: TaskIds| {
        Vec::from_iter(topics.into_iter().map(|(name, all)| TopicPartition {
            topic: topic_name(&name),
            partitions: Vec::from_iter(all),
        }))
    };
    let endpoints = beat.endpoints.map(|all| {
        Vec::from_iter(all.into_iter().map(|((host, port), hosted)| EndpointToPartitions {
            user_endpoint: Endpoint { host: string(&host), port },
            active_partitions: partitions(hosted.active),
            standby_partitions: partitions(hosted.standby),
        }))
    });
    StreamsGroupHeartbeatResponse {
        member_epoch: beat.epoch,
        heartbeat_interval_ms: beat.interval,
        status: Some(statuses.collect()),
        active_tasks: beat.tasks.as_ref().map(|it| tasks(&it.active)),
        standby_tasks: beat.tasks.as_ref().map(|it| tasks(&it.standby)),
        warmup_tasks: beat.tasks.map(|_| Vec::new()),
        endpoint_information_epoch: beat.endpoints_version,
        partitions_by_user_endpoint: endpoints,
        ..Default::default()
    }
}

/// Removes the obstacle if a broker can. Returns its status.
async fn handle(call: &Call, obstacle: Obstacle) -> (i8, String) {
    match obstacle {
        Obstacle::MissingSources(names) => (
            MISSING_SOURCE_TOPICS,
            format!("These source topics are missing: {}.", Vec::from_iter(names).join(", ")),
        ),
        Obstacle::WrongPartitions(words) => (INCORRECTLY_PARTITIONED_TOPICS, words),
        Obstacle::MissingInternal(topics) => match topology::create(call, topics).await {
            Ok(()) => {
                (MISSING_INTERNAL_TOPICS, "The internal topics were just created.".to_owned())
            }
            Err(why) => {
                (MISSING_INTERNAL_TOPICS, format!("The internal topics cannot be created: {why}"))
            }
        },
    }
}
