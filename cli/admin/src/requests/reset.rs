//! Changes the offsets of a group without members.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::{Client, ClientError, CommitOffset};
use kraft_model::ErrorCode;
use serde::{Deserialize, Serialize};

use super::groups::{refuse_members, stored};
use crate::placement::Selector;
use kraft_output::{Context, Failure};

/// The new position of a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Position {
    Earliest,
    Latest,
    Offset(i64),
    /// This number of records after the present position, or before it if negative.
    ShiftBy(i64),
    /// The first record of this time or later, in milliseconds since the Unix epoch.
    Time(i64),
}

#[derive(Serialize)]
pub struct Reset {
    pub topic: String,
    pub partition: i32,
    pub before: Option<i64>,
    pub offset: i64,
}

pub struct Wanted<'a> {
    pub group: &'a str,
    /// Empty for all topics that the group has read.
    pub partitions: &'a [Selector],
    pub to: Position,
    /// If there is no such group, it becomes a share group.
    pub is_shared: bool,
    pub dry_run: bool,
}

pub async fn reset(client: &Client, wanted: Wanted<'_>) -> Result<Vec<Reset>, Failure> {
    let Wanted { group, partitions, to, is_shared, dry_run } = wanted;
    let failed = || format!("cannot reset the offsets of group '{group}'");
    let is_known_as_shared = client.describe_share_group(group).await.doing(failed)?.is_some();
    let before = match is_shared && !is_known_as_shared {
        true => BTreeMap::new(),
        false => stored(client, group, is_known_as_shared).await.doing(failed)?,
    };
    let mut selectors = Vec::new();
    for selector in partitions {
        selectors.push(selector.resolved(client).await?);
    }
    if selectors.is_empty() {
        let topics = BTreeSet::from_iter(before.keys().map(|it| it.0.clone()));
        selectors.extend(topics.into_iter().map(|topic| Selector { topic, index: None }));
    }
    if selectors.is_empty() {
        return Err(Failure::new(failed())
            .because("it has committed no offset")
            .next("name the topics with --topic"));
    }
    let mut resets = Vec::new();
    for (topic, indexes) in chosen(client, selectors).await? {
        let before = |index| before.get(&(topic.clone(), index)).and_then(|it| it.offset);
        resets.extend(
            of_topic(client, (&topic, &Vec::from_iter(indexes)), to, &before)
                .await
                .doing(failed)?,
        );
    }
    if !dry_run {
        let offset = |it: &Reset| CommitOffset {
            topic: it.topic.clone(),
            partition: it.partition,
            offset: it.offset,
        };
        let offsets = Vec::from_iter(resets.iter().map(offset));
        let (result, refusal) = match is_shared || is_known_as_shared {
            true => (client.reset_share_offsets(group, &offsets).await, ErrorCode::NonEmptyGroup),
            false => {
                (client.commit_offsets(group, None, &offsets).await, ErrorCode::UnknownMemberId)
            }
        };
        refuse_members(result, refusal, failed)?;
    }
    Ok(resets)
}

async fn chosen(
    client: &Client,
    selectors: Vec<Selector>,
) -> Result<BTreeMap<String, BTreeSet<i32>>, Failure> {
    let mut chosen = BTreeMap::<_, BTreeSet<_>>::new();
    for Selector { topic, index } in selectors {
        let failed = || format!("cannot reset offsets in '{topic}'");
        let count = client.topic(&topic).await.doing(failed)?.partitions.len() as i32;
        if let Some(partition) = index.filter(|it| !(0..count).contains(it)) {
            return Err(ClientError::UnknownPartition { topic: topic.clone(), partition })
                .doing(failed);
        }
        chosen.entry(topic).or_default().extend(index.map_or(0..count, |it| it..it + 1));
    }
    Ok(chosen)
}

async fn of_topic(
    client: &Client,
    (topic, partitions): (&str, &[i32]),
    to: Position,
    before: &dyn Fn(i32) -> Option<i64>,
) -> Result<Vec<Reset>, ClientError> {
    let at_time = match to {
        Position::Time(ms) => client.offsets_at(topic, partitions, ms).await?,
        _ => BTreeMap::new(),
    };
    let firsts = client.earliest_offsets(topic, partitions).await?;
    let lasts = client.latest_offsets(topic, partitions).await?;
    let reset = |(partition, first): (i32, i64)| {
        let (last, before) =
            (lasts.get(&partition).copied().unwrap_or(first).max(first), before(partition));
        let offset = moved(
            at_time.get(&partition).map_or(to, |it| Position::Offset(*it)),
            before,
            first,
            last,
        )?;
        Some(Reset { topic: topic.to_owned(), partition, before, offset })
    };
    Ok(firsts.into_iter().filter_map(reset).collect())
}

/// The new offset, which is always within the log. `None` if there is no committed offset to shift.
fn moved(to: Position, before: Option<i64>, first: i64, last: i64) -> Option<i64> {
    let wanted = match to {
        Position::Earliest => first,
        Position::Latest | Position::Time(_) => last,
        Position::Offset(offset) => offset,
        Position::ShiftBy(distance) => before?.saturating_add(distance),
    };
    Some(wanted.clamp(first, last))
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
