//! `kafka-consumer-groups --describe`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use kraft_client::{
    ApiKey, Client, ClientError, GroupDescription, GroupMember, Partitions, is_unknown_topic,
};
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_output::{line, or_dash};

use super::{Args, remark};
use crate::fault::{Fault, code};
use crate::java::Width::{self, AtLeast, Fixed};
use crate::java::{joined, table};

/// `None` if there is no such group.
pub(super) async fn group(
    client: &Client,
    name: &str,
) -> Result<Option<GroupDescription>, ClientError> {
    match client.describe_group(name).await {
        Err(error) if code(&error) == Some(ErrorCode::GroupIdNotFound) => Ok(None),
        found => Ok(Some(found?).filter(|group| group.state != "Dead")),
    }
}

/// The columns that are shown, and their cells.
fn shown(columns: &[(bool, &str, Width)], rows: Vec<Vec<String>>) -> String {
    let cells = |row: Vec<String>| {
        row.into_iter().zip(columns).filter(|(_, it)| it.0).map(|it| it.0).collect()
    };
    let titles: Vec<_> = columns.iter().filter(|it| it.0).map(|it| (it.1, it.2)).collect();
    format!("\n{}", table(&titles, &rows.into_iter().map(cells).collect::<Vec<_>>()))
}

impl Args {
    pub(super) async fn describe(&self, client: &Client, names: &[String]) -> Result<(), Fault> {
        let mut groups = Vec::new();
        for name in names {
            groups.push(group(client, name).await?.ok_or_else(|| ClientError::Response {
                api: ApiKey::DescribeGroups,
                code: ErrorCode::GroupIdNotFound.code(),
                message: Some(format!("Group {name} not found.")),
            })?);
        }
        for group in &groups {
            match group.state.as_str() {
                "Stable" => {}
                "Empty" => {
                    remark(&format!("Consumer group '{}' has no active members.", group.group))
                }
                // Still true: this is a line of Apache's tool, which describes the group.
                _ => remark(&format!("Warning: Consumer group '{}' is rebalancing.", group.group)),
            }
            let text = match () {
                () if self.members => Some(self.members(client, group).await?),
                () if self.state.is_some() => Some(self.state(client, group).await?),
                () => self.offsets(client, group).await?,
            };
            text.as_deref().map(line).transpose()?;
        }
        Ok(())
    }

    /// The partitions of the members come first, of the member with the most.
    async fn offsets(
        &self,
        client: &Client,
        group: &GroupDescription,
    ) -> Result<Option<String>, ClientError> {
        let committed = client.committed_offsets_with_epochs(&group.group).await?.into_iter();
        let committed: BTreeMap<_, _> = committed
            .map(|(it, epoch)| ((it.topic, it.partition), (it.offset, epoch)))
            .collect_by_insert();
        let mut members: Vec<&GroupMember> = group.members.iter().collect();
        members.sort_by_key(|member| Reverse(places(&member.assignment).len()));
        let owned = members
            .iter()
            .flat_map(|it| places(&it.assignment).into_iter().map(|place| (place, Some(*it))));
        let mut partitions: Vec<_> = owned.collect();
        let mut rest = committed.clone();
        for (place, _) in &partitions {
            rest.remove(place);
        }
        partitions.extend(rest.into_keys().map(|place| (place, None)));
        let (mut rows, mut ends) = (Vec::new(), BTreeMap::new());
        for (place, member) in partitions {
            if !ends.contains_key(&place.0) {
                ends.insert(place.0.clone(), end_offsets(client, &place.0).await?);
            }
            let end = ends[&place.0].get(&place.1).copied();
            let (offset, epoch) =
                committed.get(&place).map_or((None, None), |it| (Some(it.0), it.1));
            rows.push(vec![
                group.group.clone(),
                place.0,
                place.1.to_string(),
                or_dash(epoch),
                or_dash(offset),
                or_dash(end),
                or_dash(end.zip(offset).map(|(end, offset)| end.saturating_sub(offset))),
                or_dash(member.map(|it| &it.id)),
                or_dash(member.map(|it| format!("/{}", it.host))),
                or_dash(member.map(|it| &it.client_id)),
            ]);
        }
        let columns = [
            (true, "GROUP", AtLeast(15)),
            (true, "TOPIC", AtLeast(15)),
            (true, "PARTITION", Fixed(10)),
            (self.verbose, "LEADER-EPOCH", Fixed(15)),
            (true, "CURRENT-OFFSET", Fixed(15)),
            (true, "LOG-END-OFFSET", Fixed(15)),
            (true, "LAG", Fixed(15)),
            (true, "CONSUMER-ID", AtLeast(15)),
            (true, "HOST", AtLeast(15)),
            (true, "CLIENT-ID", Fixed(0)),
        ];
        Ok((!rows.is_empty()).then(|| shown(&columns, rows)))
    }

    async fn members(
        &self,
        client: &Client,
        group: &GroupDescription,
    ) -> Result<String, ClientError> {
        let epochs = if self.verbose { client.group_epochs(&group.group).await? } else { None };
        let epoch = |member: &GroupMember| epochs.as_ref()?.members.get(&member.id);
        let has = |wanted| {
            group
                .members
                .iter()
                .any(|it| epoch(it).is_some_and(|it| it.is_upgraded == Some(wanted)))
        };
        let row = |it: &GroupMember| {
            vec![
                group.group.clone(),
                it.id.clone(),
                it.instance.clone().unwrap_or_default(),
                format!("/{}", it.host),
                it.client_id.clone(),
                places(&it.assignment).len().to_string(),
                or_dash(epoch(it).map(|it| it.epoch)),
                or_dash(assignment(&it.assignment)),
                or_dash(epochs.as_ref().map(|it| it.target_assignment)),
                or_dash(epoch(it).and_then(|it| assignment(&it.target))),
                or_dash(epoch(it).and_then(|it| it.is_upgraded)),
            ]
        };
        let columns = [
            (true, "GROUP", AtLeast(15)),
            (true, "CONSUMER-ID", AtLeast(15)),
            (
                group.members.iter().any(|it| it.instance.is_some()),
                "GROUP-INSTANCE-ID",
                AtLeast(17),
            ),
            (true, "HOST", AtLeast(15)),
            (true, "CLIENT-ID", AtLeast(15)),
            (true, "#PARTITIONS", Fixed(if self.verbose { 15 } else { 16 })),
            (self.verbose, "CURRENT-EPOCH", Fixed(15)),
            (self.verbose, "CURRENT-ASSIGNMENT", AtLeast(20)),
            (self.verbose, "TARGET-EPOCH", Fixed(15)),
            (self.verbose, "TARGET-ASSIGNMENT", AtLeast(20)),
            (has(true) && has(false), "UPGRADED", Fixed(0)),
        ];
        Ok(shown(&columns, group.members.iter().map(row).collect()))
    }

    async fn state(
        &self,
        client: &Client,
        group: &GroupDescription,
    ) -> Result<String, ClientError> {
        let epochs = if self.verbose { client.group_epochs(&group.group).await? } else { None };
        let brokers = client.metadata(Some(&[])).await?.brokers;
        let address = brokers.get(&group.coordinator).map(|it| format!("{}:{}", it.host, it.port));
        let row = vec![
            group.group.clone(),
            format!("{}  ({})", or_dash(address), group.coordinator),
            or_dash(Some(&group.protocol).filter(|name| !name.is_empty())),
            group.state.clone(),
            or_dash(epochs.as_ref().map(|it| it.group)),
            or_dash(epochs.as_ref().map(|it| it.target_assignment)),
            group.members.len().to_string(),
        ];
        let columns = [
            (true, "GROUP", AtLeast(15)),
            (true, "COORDINATOR (ID)", AtLeast(25)),
            (true, "ASSIGNMENT-STRATEGY", Fixed(20)),
            (true, "STATE", Fixed(20)),
            (self.verbose, "GROUP-EPOCH", Fixed(15)),
            (self.verbose, "TARGET-ASSIGNMENT-EPOCH", Fixed(25)),
            (true, "#MEMBERS", Fixed(0)),
        ];
        Ok(shown(&columns, vec![row]))
    }
}

/// Of the partitions that have a leader.
async fn end_offsets(client: &Client, topic: &str) -> Result<BTreeMap<i32, i64>, ClientError> {
    let partitions = match client.existing_topic(topic).await {
        Err(error) if is_unknown_topic(&error) => Vec::new(),
        found => found?.partitions,
    };
    let led: Vec<i32> =
        partitions.iter().filter(|it| it.leader.is_some()).map(|it| it.index).collect();
    client.latest_offsets(topic, &led).await
}

fn places(partitions: &Partitions) -> Vec<(String, i32)> {
    let places =
        partitions.iter().flat_map(|(topic, all)| all.iter().map(|it| (topic.clone(), *it)));
    let mut places: Vec<_> = places.collect();
    places.sort();
    places
}

/// `orders:0,1;payments:2`.
fn assignment(partitions: &Partitions) -> Option<String> {
    let topics = partitions.iter().filter(|(_, all)| !all.is_empty()).map(|(topic, all)| {
        let mut all = all.clone();
        all.sort_unstable();
        format!("{topic}:{}", joined(&all))
    });
    Some(topics.collect::<Vec<_>>().join(";")).filter(|text| !text.is_empty())
}
