//! Deletes groups without members, and offsets that no member reads.

use futures_util::future::join_all;
use kraft_client::{ApiKey, Client, ClientError, CommittedOffset, Partitions};
use kraft_model::ErrorCode;
use kraft_output::{Context, Failure};
use serde::Serialize;

use super::gaps::Gaps;
use super::groups::is_not_found;
use crate::placement::Selector;

/// Brokers before Kafka 4.0 describe a group that does not exist with this state.
pub(super) const DEAD: &str = "Dead";

#[derive(Serialize)]
pub struct Deleted<'a> {
    pub group: &'a str,
    pub done: &'static str,
}

/// Reports each of the groups that cannot be deleted, and fails if there is one.
pub async fn check(client: &Client, groups: &[String]) -> Result<(), Failure> {
    let (descriptions, permissions) =
        tokio::join!(client.describe_groups(groups), client.check_group_deletions(groups));
    let mut refusals = Gaps::default();
    for (group, description) in descriptions {
        let description = match permissions[&group].clone().and(description) {
            Err(error) if is_not_found(&error) => client.describe_any_group(&group).await,
            description => description,
        };
        let failed = cannot_delete(&group);
        refusals.fail(match description {
            Ok(found) if found.state == DEAD => Failure::new(failed)
                .because("it does not exist")
                .next("list the groups with 'kraft groups list'"),
            Ok(found) if found.members.is_empty() => continue,
            Ok(_) => has_members(failed),
            Err(error) => Failure::of_client(failed, &error),
        });
    }
    if refusals.has_failures() && groups.len() > 1 {
        refusals.fail(Failure::new("no group was deleted"));
    }
    refusals.report()
}

/// Deletes all groups at once, and returns their outcomes in order.
pub async fn delete(client: &Client, groups: &[String]) -> Vec<Result<(), Failure>> {
    let delete = async |group: &String| {
        refuse_members(client.delete_group(group).await, ErrorCode::NonEmptyGroup, || {
            cannot_delete(group)
        })
    };
    join_all(groups.iter().map(&delete)).await
}

#[derive(Serialize)]
pub struct DeletedOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

/// The group's offsets in these partitions. Each selector must have one, and the client must be allowed to delete them.
pub async fn offsets_in(
    client: &Client,
    group: &str,
    selectors: &[Selector],
) -> Result<Vec<DeletedOffset>, Failure> {
    let mut offsets =
        client.committed_offsets(group).await.doing(|| cannot_delete_offsets(group))?;
    let has = |selector: &Selector, it: &CommittedOffset| {
        selector.topic == it.topic && selector.index.is_none_or(|index| index == it.partition)
    };
    let selectors = Vec::from_iter(
        selectors.iter().map(|it| it.among(|name| offsets.iter().any(|it| it.topic == name))),
    );
    if let Some(Selector { topic, index }) =
        selectors.iter().find(|selector| !offsets.iter().any(|it| has(selector, it)))
    {
        let partition = index.map(|index| format!("/{index}")).unwrap_or_default();
        return Err(Failure::new(cannot_delete_offsets(group))
            .because(format!("it has none in '{topic}{partition}'"))
            .next("'kraft groups describe' shows the groups with their offsets"));
    }
    let topics = Vec::from_iter(selectors.iter().map(|it| it.topic.as_str()));
    client.check_offset_deletion(group, &topics).await.doing(|| cannot_delete_offsets(group))?;
    offsets.retain(|it| selectors.iter().any(|selector| has(selector, it)));
    offsets.sort_by(|one, other| (&one.topic, one.partition).cmp(&(&other.topic, other.partition)));
    Ok(offsets
        .into_iter()
        .map(|CommittedOffset { topic, partition, offset, .. }| DeletedOffset {
            topic,
            partition,
            offset,
        })
        .collect())
}

pub async fn delete_offsets(
    client: &Client,
    group: &str,
    offsets: &[DeletedOffset],
) -> Result<(), Failure> {
    let mut partitions = Partitions::new();
    for it in offsets {
        partitions.entry(it.topic.clone()).or_default().push(it.partition);
    }
    let results =
        client.delete_offsets(group, &partitions).await.doing(|| cannot_delete_offsets(group))?;
    let kept = Vec::from_iter(results.iter().filter(|(.., code)| *code != 0));
    let Some((topic, partition, code)) = kept.first() else { return Ok(()) };
    let failed = || {
        format!(
            "cannot delete {} of the {} offsets of group '{group}', such as that in {topic}/{partition}",
            kept.len(),
            offsets.len()
        )
    };
    refuse_members(
        ClientError::check(ApiKey::OffsetDelete, *code, None),
        ErrorCode::GroupSubscribedToTopic,
        failed,
    )
}

fn cannot_delete_offsets(group: &str) -> String {
    format!("cannot delete offsets of group '{group}'")
}

fn cannot_delete(group: &str) -> String {
    format!("cannot delete group '{group}'")
}

pub(super) fn has_members(failed: String) -> Failure {
    Failure::new(failed)
        .because("the group has members")
        .next("stop its consumers, and wait until 'kraft groups describe' shows it as Empty")
}

/// Explains the error for a group with members.
pub(super) fn refuse_members(
    result: Result<(), ClientError>,
    refusal: ErrorCode,
    failed: impl FnOnce() -> String,
) -> Result<(), Failure> {
    match result {
        Err(error) if error.code() == Some(refusal.code()) => Err(has_members(failed())),
        result => result.doing(failed),
    }
}
