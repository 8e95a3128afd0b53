//! Groups: list, describe, delete.

use std::collections::BTreeMap;

use kraft_client::{Client, ClientError, GroupMember, StreamsTasks};
use kraft_model::ErrorCode;
use serde::Serialize;

use kraft_output::{Context, Failure, counted, notice};

/// The state in which a group waits for its members to join again.
const WAITING: &str = "PreparingRebalance";

#[derive(Serialize)]
pub struct Group {
    pub group: String,
    pub state: String,
    /// `classic`, `consumer`, `share` or `streams`.
    pub kind: String,
    pub protocol_type: String,
}

#[derive(Serialize)]
pub struct GroupDescription {
    pub group: String,
    pub state: String,
    /// The broker that coordinates the group.
    pub coordinator: i32,
    /// How the partitions are assigned: `range`, `cooperative-sticky` ...
    pub protocol: String,
    pub protocol_type: String,
    pub members: Vec<Member>,
    pub partitions: Vec<Partition>,
}

#[derive(Serialize)]
pub struct Member {
    pub id: String,
    pub instance: Option<String>,
    pub client_id: String,
    pub host: String,
    /// The group waits until this member has joined again, or until its time is over.
    pub awaited: bool,
    pub partitions: usize,
    /// Of a streams group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tasks: Option<StreamsTasks>,
}

/// A partition with a committed offset of the group, or one that a member reads.
#[derive(Default, Serialize)]
pub struct Partition {
    pub topic: String,
    pub partition: i32,
    /// The committed offset, which is the next one to read. Of a share group: its first unfinished record.
    pub offset: Option<i64>,
    pub end: Option<i64>,
    pub lag: Option<i64>,
    /// The member that reads it.
    pub member: Option<String>,
    #[serde(flatten)]
    pub flight: Option<Flight>,
}

/// The unfinished records that a share group has delivered.
#[derive(Clone, Copy, Serialize)]
pub struct Flight {
    pub in_flight: i64,
    pub returned: i64,
    pub deliveries: i16,
}

#[derive(Serialize)]
pub struct Deleted {
    pub group: String,
    pub done: &'static str,
}

pub async fn list(client: &Client) -> Result<Vec<Group>, Failure> {
    let groups = client.groups().await.doing(|| "cannot list the groups".to_owned())?;
    let groups = groups.into_iter().map(|it| Group {
        group: it.group,
        state: it.state,
        kind: it.kind,
        protocol_type: it.protocol_type,
    });
    Ok(groups.collect())
}

/// Describes these groups, or all if the list is empty.
pub async fn describe(
    client: &Client,
    groups: &[String],
) -> Result<Vec<GroupDescription>, Failure> {
    let names = match groups {
        [] => list(client).await?.into_iter().map(|group| group.group).collect(),
        named => named.to_vec(),
    };
    let (mut described, mut hidden) = (Vec::new(), 0);
    for group in names {
        match describe_one(client, &group).await {
            // The permission to describe the cluster lists all groups.
            Err(error)
                if groups.is_empty()
                    && error.code() == Some(ErrorCode::GroupAuthorizationFailed.code()) =>
            {
                hidden += 1
            }
            found => described.push(found.doing(|| format!("cannot describe group '{group}'"))?),
        }
    }
    if hidden > 0 {
        notice(&format!("left out: {} that you may not describe", counted(hidden, "group")));
    }
    Ok(described)
}

/// The records that the group has not committed. `None` without offsets.
pub async fn lag(client: &Client, group: &Group) -> Result<Option<i64>, ClientError> {
    let partitions = stored(client, &group.group, group.kind.eq_ignore_ascii_case("share")).await?;
    Ok(with_lags(client, partitions)
        .await?
        .iter()
        .filter_map(|it| it.lag)
        .reduce(i64::saturating_add))
}

async fn with_lags(
    client: &Client,
    partitions: BTreeMap<(String, i32), Partition>,
) -> Result<Vec<Partition>, ClientError> {
    let ends = ends(client, partitions.keys()).await?;
    let partitions = partitions.into_iter().map(|(place, known)| {
        let end = ends.get(&place).copied();
        let lag = known.offset.zip(end).map(|(offset, end)| (end - offset).max(0));
        let (topic, partition) = place;
        Partition { topic, partition, end, lag: known.lag.or(lag), ..known }
    });
    Ok(partitions.collect())
}

async fn describe_one(client: &Client, group: &str) -> Result<GroupDescription, ClientError> {
    let found = client.describe_any_group(group).await?;
    let is_shared = found.protocol_type == "share";
    let mut partitions = stored(client, group, is_shared).await?;
    for member in &found.members {
        for (topic, assigned) in &member.assignment {
            for &partition in assigned {
                let known = partitions.entry((topic.clone(), partition)).or_default();
                known.member = Some(member.id.clone()).filter(|_| !is_shared);
            }
        }
    }
    let partitions = with_lags(client, partitions).await?;
    let mut tasks = match &*found.protocol_type {
        "streams" => client.streams_tasks(group).await?,
        _ => BTreeMap::new(),
    };
    let is_waiting = found.state == WAITING;
    let members =
        found.members.into_iter().map(|it| member(tasks.remove(&it.id), it, is_waiting)).collect();
    let (state, coordinator, protocol) = (found.state, found.coordinator, found.protocol);
    Ok(GroupDescription {
        group: found.group,
        state,
        coordinator,
        protocol,
        protocol_type: found.protocol_type,
        members,
        partitions,
    })
}

/// What the coordinator knows of each partition.
pub(super) async fn stored(
    client: &Client,
    group: &str,
    is_shared: bool,
) -> Result<BTreeMap<(String, i32), Partition>, ClientError> {
    let at = |offset| Partition { offset: Some(offset), ..Partition::default() };
    if !is_shared {
        let committed = client.committed_offsets(group).await?.into_iter();
        return Ok(committed.map(|it| ((it.topic, it.partition), at(it.offset))).collect());
    }
    let partitions = client.share_offsets(group).await?.into_iter().map(|it| {
        let flight = it.standing.map(|it| Flight {
            in_flight: it.in_flight,
            returned: it.returned,
            deliveries: it.highest_count,
        });
        ((it.topic, it.partition), Partition { lag: it.lag, flight, ..at(it.start) })
    });
    Ok(partitions.collect())
}

fn member(tasks: Option<StreamsTasks>, member: GroupMember, is_waiting: bool) -> Member {
    Member {
        tasks,
        id: member.id,
        instance: member.instance,
        client_id: member.client_id,
        host: member.host,
        awaited: is_waiting && !member.has_joined,
        partitions: member.assignment.values().map(Vec::len).sum(),
    }
}

/// The high watermarks of these partitions, without those of deleted or hidden topics.
async fn ends(
    client: &Client,
    partitions: impl Iterator<Item = &(String, i32)>,
) -> Result<BTreeMap<(String, i32), i64>, ClientError> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in partitions {
        topics.entry(topic).or_default().push(*partition);
    }
    let mut ends = BTreeMap::new();
    for (topic, partitions) in topics {
        match client.latest_offsets(topic, &partitions).await {
            Ok(found) => {
                ends.extend(found.into_iter().map(|(at, end)| ((topic.to_owned(), at), end)))
            }
            Err(ClientError::UnknownTopic(_) | ClientError::UnknownPartition { .. }) => {}
            Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed.code()) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(ends)
}

pub async fn delete(client: &Client, group: &str) -> Result<Deleted, Failure> {
    let deleted = client.delete_group(group).await;
    refuse_members(deleted, ErrorCode::NonEmptyGroup, || format!("cannot delete group '{group}'"))?;
    Ok(Deleted { group: group.to_owned(), done: "deleted" })
}

/// Explains the error for a group with members.
pub(super) fn refuse_members(
    result: Result<(), ClientError>,
    refusal: ErrorCode,
    failed: impl FnOnce() -> String,
) -> Result<(), Failure> {
    match result {
        Err(error) if error.code() == Some(refusal.code()) => Err(Failure::new(failed())
            .because("the group has members")
            .next("stop its consumers, and wait until 'kraft groups describe' shows it as Empty")),
        result => result.doing(failed),
    }
}
