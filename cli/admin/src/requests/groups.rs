//! Groups: list, describe, delete, reset their offsets.

use std::collections::BTreeMap;

use kraft_client::{Client, ClientError, CommitOffset, GroupMember};
use kraft_model::ErrorCode;
use serde::{Deserialize, Serialize};

use crate::report::{Context, Failure};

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

/// The new position of a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Position {
    Earliest,
    Latest,
    Offset(i64),
    /// This number of records after the present position, or before it if negative.
    ShiftBy(i64),
}

#[derive(Serialize)]
pub struct Reset {
    pub topic: String,
    pub partition: i32,
    pub before: Option<i64>,
    pub offset: i64,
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
    let groups = match groups {
        [] => list(client).await?.into_iter().map(|group| group.group).collect(),
        named => named.to_vec(),
    };
    let mut described = Vec::new();
    for group in groups {
        described.push(describe_one(client, &group).await?);
    }
    Ok(described)
}

async fn describe_one(client: &Client, group: &str) -> Result<GroupDescription, Failure> {
    let failed = || format!("cannot describe group '{group}'");
    let found = client.describe_any_group(group).await.doing(failed)?;
    let is_shared = found.protocol_type == "share";
    let mut partitions = stored(client, group, is_shared).await.doing(failed)?;
    for member in &found.members {
        for (topic, assigned) in &member.assignment {
            for &partition in assigned {
                let known = partitions.entry((topic.clone(), partition)).or_default();
                known.member = Some(member.id.clone()).filter(|_| !is_shared);
            }
        }
    }
    let ends = ends(client, partitions.keys()).await.doing(failed)?;
    let partitions = partitions.into_iter().map(|(place, known)| {
        let end = ends.get(&place).copied();
        let lag = known.offset.zip(end).map(|(offset, end)| (end - offset).max(0));
        let (topic, partition) = place;
        Partition { topic, partition, end, lag: known.lag.or(lag), ..known }
    });
    let partitions = partitions.collect();
    let is_waiting = found.state == WAITING;
    let members = found.members.into_iter().map(|it| member(it, is_waiting)).collect();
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
async fn stored(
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

fn member(member: GroupMember, is_waiting: bool) -> Member {
    Member {
        id: member.id,
        instance: member.instance,
        client_id: member.client_id,
        host: member.host,
        awaited: is_waiting && !member.has_joined,
        partitions: member.assignment.values().map(Vec::len).sum(),
    }
}

/// The high watermarks of these partitions, without those of deleted topics.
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

/// Changes the committed offsets of a group without members, in these topics or in all that it has
/// read.
pub async fn reset(
    client: &Client,
    group: &str,
    topics: &[String],
    to: Position,
    dry_run: bool,
) -> Result<Vec<Reset>, Failure> {
    let failed = || format!("cannot reset the offsets of group '{group}'");
    let is_shared = client.describe_share_group(group).await.doing(failed)?.is_some();
    let before = stored(client, group, is_shared).await.doing(failed)?;
    let mut names: Vec<String> = match topics {
        [] => before.keys().map(|(topic, _)| topic.clone()).collect(),
        named => named.to_vec(),
    };
    names.dedup();
    if names.is_empty() {
        return Err(Failure::new(failed())
            .because("it has committed no offset")
            .next("name the topics with --topic"));
    }
    let mut resets = Vec::new();
    for topic in names {
        let known = client.topic(&topic).await.doing(failed)?;
        let partitions: Vec<i32> = known.partitions.iter().map(|it| it.index).collect();
        let first = client.earliest_offsets(&topic, &partitions).await.doing(failed)?;
        let last = client.latest_offsets(&topic, &partitions).await.doing(failed)?;
        for (partition, first) in first {
            let last = last.get(&partition).copied().unwrap_or(first).max(first);
            let before = before.get(&(topic.clone(), partition)).and_then(|it| it.offset);
            let Some(offset) = moved(to, before, first, last) else { continue };
            resets.push(Reset { topic: topic.clone(), partition, before, offset });
        }
    }
    if !dry_run {
        let offsets = resets.iter().map(|it| CommitOffset {
            topic: it.topic.clone(),
            partition: it.partition,
            offset: it.offset,
        });
        let offsets = Vec::from_iter(offsets);
        let (result, refusal) = match is_shared {
            true => (client.reset_share_offsets(group, &offsets).await, ErrorCode::NonEmptyGroup),
            false => {
                (client.commit_offsets(group, None, &offsets).await, ErrorCode::UnknownMemberId)
            }
        };
        refuse_members(result, refusal, failed)?;
    }
    Ok(resets)
}

/// The new offset, which is always within the log. `None` if there is no committed offset to shift.
fn moved(to: Position, before: Option<i64>, first: i64, last: i64) -> Option<i64> {
    let wanted = match to {
        Position::Earliest => first,
        Position::Latest => last,
        Position::Offset(offset) => offset,
        Position::ShiftBy(distance) => before?.saturating_add(distance),
    };
    Some(wanted.clamp(first, last))
}

/// Explains the error for a group with members.
fn refuse_members(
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reset_stays_within_the_log() {
        let from = |to, before| moved(to, before, 10, 20);
        assert_eq!(from(Position::Earliest, None), Some(10));
        assert_eq!(from(Position::Latest, Some(12)), Some(20));
        assert_eq!(from(Position::Offset(15), None), Some(15));
        assert_eq!(from(Position::Offset(5), None), Some(10));
        assert_eq!(from(Position::ShiftBy(-1), Some(12)), Some(11));
        assert_eq!(from(Position::ShiftBy(100), Some(12)), Some(20));
        assert_eq!(from(Position::ShiftBy(1), None), None);
    }
}
