//! Lists and describes groups.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use kraft_client::{Answers, Client, ClientError, GroupMember, ListedGroup, StreamsTasks, within};
use kraft_config::CoordinatorKind;
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use serde::Serialize;

use super::gaps::{Gaps, by_cause, time_for_details};
use super::lag::{
    GROUPS_AT_ONCE, Partition, Partitions, TotalLag, add_lags, stored, stored_by_one,
};
use kraft_output::{Context, Failure, counted};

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
    #[serde(flatten)]
    pub total: TotalLag,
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

#[derive(Serialize)]
pub struct GroupWithLag {
    #[serde(flatten)]
    pub group: Group,
    #[serde(flatten)]
    pub total: TotalLag,
}

/// What a coordinator knows of a group.
struct Found {
    description: kraft_client::GroupDescription,
    partitions: Partitions,
    tasks: BTreeMap<String, StreamsTasks>,
}

impl From<ListedGroup> for Group {
    fn from(ListedGroup { group, state, kind, protocol_type }: ListedGroup) -> Group {
        Group { group, state, kind, protocol_type }
    }
}

impl Group {
    pub fn is_shared(&self) -> bool {
        self.kind.eq_ignore_ascii_case("share")
    }

    fn may_have_consumers(&self) -> bool {
        self.protocol_type == "consumer" && self.state != "Empty"
    }
}

/// Fails unless all brokers answer.
pub async fn list(client: &Client) -> Result<Vec<Group>, Failure> {
    let groups = client.groups().await.doing(|| "cannot list the groups".to_owned())?;
    Ok(groups.into_iter().map(Group::from).collect())
}

async fn list_reachable(client: &Client, gaps: &mut Gaps) -> Result<Vec<Group>, Failure> {
    let kept = ("groups", CoordinatorKind::Group.topic());
    let listed = gaps.listed(client, kept, client.groups_by_broker()).await?;
    let by_name = listed
        .into_iter()
        .map(|listed| (listed.group.clone(), listed))
        .collect_by_insert::<BTreeMap<_, _>>();
    Ok(by_name.into_values().map(Group::from).collect())
}

/// Lists all groups, or those that read one of `topics`, with their lag in these.
pub async fn list_with_lags(
    client: &Client,
    topics: &[String],
    gaps: &mut Gaps,
) -> Result<Vec<GroupWithLag>, Failure> {
    check_topics(client, topics).await?;
    let (mut groups, mut totals) = (list_reachable(client, gaps).await?, BTreeMap::new());
    if topics.is_empty() {
        totals = totals_of(client, &groups, gaps).await;
    } else {
        let readers = describe_listed(client, &groups, topics, gaps).await;
        totals.extend(readers.into_iter().map(|reader| (reader.group, reader.total)));
        groups.retain(|listed| totals.contains_key(&listed.group));
    }
    let with_lag = |group: Group| GroupWithLag {
        total: totals.remove(&group.group).unwrap_or_default(),
        group,
    };
    Ok(groups.into_iter().map(with_lag).collect())
}

/// The records that the group has not committed.
pub async fn lag(client: &Client, group: &Group) -> TotalLag {
    let mut totals = totals_of(client, std::slice::from_ref(group), &mut Gaps::default()).await;
    totals.remove(&group.group).unwrap_or_default()
}

/// A group whose offsets cannot be read has no total.
async fn totals_of(
    client: &Client,
    groups: &[Group],
    gaps: &mut Gaps,
) -> BTreeMap<String, TotalLag> {
    // Members may read a topic in which their group has never committed.
    let with_members = groups.iter().filter(|listed| listed.may_have_consumers());
    let with_members = Vec::from_iter(with_members.map(|listed| listed.group.clone()));
    let both =
        async { tokio::join!(offsets_of(client, groups), client.describe_groups(&with_members)) };
    let (offsets, descriptions) = within(time_for_details(client), both).await;
    let ((mut offsets, unknown), (descriptions, undescribed)) =
        (by_cause(offsets), by_cause(descriptions));
    for (error, names) in unknown {
        gaps.warn(format!("the lag of {} is unknown: {error}", some_groups(&names)));
    }
    for (error, mut names) in undescribed {
        names.retain(|name| offsets.contains_key(name));
        if !names.is_empty() && !is_not_found(&error) {
            gaps.warn(format!("the assignments of {} are unknown: {error}", some_groups(&names)));
        }
    }
    for (name, description) in &descriptions {
        if let Some(partitions) = offsets.get_mut(name) {
            add_readers(partitions, description);
        }
    }
    add_lags(client, &mut offsets, gaps).await
}

pub async fn offsets_of(client: &Client, groups: &[Group]) -> Answers<String, Partitions> {
    let names = |is_shared| {
        let chosen = groups.iter().filter(|listed| listed.is_shared() == is_shared);
        Vec::from_iter(chosen.map(|listed| listed.group.clone()))
    };
    stored(client, &names(false), &names(true)).await
}

/// Describes these groups, and fails if one of them cannot be described.
pub async fn describe(
    client: &Client,
    groups: &[String],
) -> Result<Vec<GroupDescription>, Failure> {
    let mut gaps = Gaps::default();
    let described = describe_reachable(client, groups, &[], &mut gaps).await?;
    gaps.first_failure().map(|()| described)
}

/// Describes these groups, or all if there are none. With `topics`, it leaves the other topics out.
pub async fn describe_reachable(
    client: &Client,
    groups: &[String],
    topics: &[String],
    gaps: &mut Gaps,
) -> Result<Vec<GroupDescription>, Failure> {
    check_topics(client, topics).await?;
    if groups.is_empty() {
        let listed = list_reachable(client, gaps).await?;
        return Ok(describe_listed(client, &listed, topics, gaps).await);
    }
    let time = client.options().total_timeout - time_for_details(client);
    let (found, mut unknown) = by_cause(find(client, groups, topics, time).await);
    if found.is_empty() && unknown.len() == 1 {
        return Err(not_described(unknown.remove(0)));
    }
    unknown.into_iter().for_each(|cause| gaps.fail(not_described(cause)));
    let mut described = with_lags(client, found, gaps).await;
    described.sort_by_cached_key(|found| groups.iter().position(|name| *name == found.group));
    Ok(described)
}

async fn describe_listed(
    client: &Client,
    groups: &[Group],
    topics: &[String],
    gaps: &mut Gaps,
) -> Vec<GroupDescription> {
    let names = Vec::from_iter(groups.iter().map(|listed| listed.group.clone()));
    // A broker that has not listed its groups has used up half of the time.
    let time = time_for_details(client) * if gaps.has_failures() { 1 } else { 3 };
    let (mut found, unknown) = by_cause(find(client, &names, topics, time).await);
    for (error, names) in unknown {
        match error.code().and_then(ErrorCode::from_code) {
            // The permission to describe the cluster lists all groups.
            Some(ErrorCode::GroupAuthorizationFailed) => {
                gaps.warn(format!(
                    "left out: {} that you may not describe",
                    counted(names.len(), "group")
                ));
            }
            // The group has been deleted since it was listed.
            Some(ErrorCode::GroupIdNotFound) => {}
            _ => gaps.fail(not_described((error, names))),
        }
    }
    found.retain(|_, group| topics.is_empty() || !group.partitions.is_empty());
    with_lags(client, found, gaps).await
}

async fn check_topics(client: &Client, topics: &[String]) -> Result<(), Failure> {
    for topic in topics {
        client
            .existing_topic(topic)
            .await
            .doing(|| format!("cannot find the groups of topic '{topic}'"))?;
    }
    Ok(())
}

fn not_described((error, names): (ClientError, Vec<String>)) -> Failure {
    Failure::of_client(format!("cannot describe {}", some_groups(&names)), &error)
}

/// Names the first few groups, and counts the others.
fn some_groups(names: &[String]) -> String {
    const SHOWN: usize = 5;
    let shown = names[..names.len().min(SHOWN)].join("', group '");
    match names.len().saturating_sub(SHOWN) {
        0 => format!("group '{shown}'"),
        others => format!("group '{shown}' and {others} more"),
    }
}

pub(super) fn is_not_found(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::GroupIdNotFound.code())
}

/// Asks the coordinators, and gives up a silent one after `time`.
async fn find(
    client: &Client,
    groups: &[String],
    topics: &[String],
    time: Duration,
) -> Answers<String, Found> {
    let both = async { tokio::join!(client.describe_groups(groups), stored(client, groups, &[])) };
    let (descriptions, offsets) = within(time, both).await;
    // Both have an answer for each group, in the same order.
    let answers = descriptions.into_iter().zip(offsets.into_values());
    let found = stream::iter(answers).map(|((group, description), partitions)| async move {
        let found = match description {
            Ok(description) => partitions.map(|partitions| Found {
                description,
                partitions,
                tasks: BTreeMap::new(),
            }),
            Err(error) if is_not_found(&error) => {
                within(time, find_other_kind(client, &group, partitions)).await
            }
            Err(error) => Err(error),
        };
        (group, found.map(|found| found.with_readers(topics)))
    });
    found.buffer_unordered(GROUPS_AT_ONCE).collect().await
}

/// Share groups and streams groups have requests of their own.
async fn find_other_kind(
    client: &Client,
    group: &str,
    committed: Result<Partitions, ClientError>,
) -> Result<Found, ClientError> {
    if let Some(description) = client.describe_share_group(group).await? {
        let partitions = stored_by_one(client, group, true).await?;
        return Ok(Found { description, partitions, tasks: BTreeMap::new() });
    }
    let description = client.describe_any_group(group).await?;
    Ok(Found { description, partitions: committed?, tasks: client.streams_tasks(group).await? })
}

impl Found {
    /// Adds the partitions that members read, and keeps only those of `topics` if there are any.
    fn with_readers(mut self, topics: &[String]) -> Found {
        add_readers(&mut self.partitions, &self.description);
        self.partitions.retain(|(topic, _), _| topics.is_empty() || topics.contains(topic));
        self
    }
}

fn add_readers(partitions: &mut Partitions, description: &kraft_client::GroupDescription) {
    let is_shared = description.protocol_type == "share";
    for member in &description.members {
        for (topic, assigned) in &member.assignment {
            for &partition in assigned {
                let known = partitions.entry((topic.clone(), partition)).or_default();
                known.member = Some(member.id.clone()).filter(|_| !is_shared);
            }
        }
    }
}

async fn with_lags(
    client: &Client,
    mut groups: BTreeMap<String, Found>,
    gaps: &mut Gaps,
) -> Vec<GroupDescription> {
    let partitions = groups
        .iter_mut()
        .map(|(name, found)| (name.clone(), std::mem::take(&mut found.partitions)));
    let mut partitions = BTreeMap::from_iter(partitions);
    let totals = add_lags(client, &mut partitions, gaps).await.into_values();
    let lags = partitions.into_values().zip(totals);
    let described = groups.into_values().zip(lags).map(|(found, (partitions, total))| {
        let Found { description, mut tasks, .. } = found;
        let is_waiting = description.state == WAITING;
        let members = description
            .members
            .into_iter()
            .map(|joined| member(tasks.remove(&joined.id), joined, is_waiting));
        GroupDescription {
            members: members.collect(),
            group: description.group,
            state: description.state,
            coordinator: description.coordinator,
            protocol: description.protocol,
            protocol_type: description.protocol_type,
            total,
            partitions: partitions.into_values().collect(),
        }
    });
    described.collect()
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
