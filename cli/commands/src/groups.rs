//! `kraft groups`.

use kraft_admin::block_on;
use kraft_admin::placement::Selector;
use kraft_admin::requests::groups::{self, Group, GroupDescription, Member, Partition};
use kraft_admin::requests::reset::{Position, Reset, Wanted, reset};
use kraft_formats::moment;
use kraft_local::target::Target;
use kraft_output::{Failure, OutputArgs, list, or_dash, table, visible};

/// List, describe and delete consumer, share and streams groups, and reset their offsets
///
/// JSON: list: [{group, state, kind, protocol_type}]; describe: [{group, state, coordinator, protocol, protocol_type,
/// members: [{id, instance, client_id, host, awaited, partitions}], partitions: [{topic,
/// partition, offset, end, lag, member}]}]; delete: {group, done}; reset-offsets: [{topic,
/// partition, before, offset}]. The partitions of a share group also have in_flight (members hold them), returned
/// (they have come back) and deliveries (the most of one unfinished record). The members of a streams group also have
/// tasks: {active, standby, warmup}.
#[derive(Debug, clap::Args)]
pub struct GroupsArgs {
    #[command(subcommand)]
    command: GroupsCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum GroupsCommand {
    /// List all groups
    #[command(alias = "ls")]
    List,
    /// Show the offsets, lag and members of groups
    Describe {
        /// The ids of the groups [default: all]
        groups: Vec<String>,
    },
    /// Delete groups without members, with their offsets
    #[command(alias = "rm")]
    Delete {
        /// The ids of the groups
        #[arg(required = true)]
        groups: Vec<String>,
    },
    /// Change the committed offsets of a group without members
    ResetOffsets {
        /// The group's id
        group: String,
        /// Only this topic, or some of its partitions: orders:0,1 or orders/0. Can be repeated [default: all topics
        /// that the group has read]
        #[arg(long, value_name = "TOPIC[:PARTITIONS]")]
        topic: Vec<String>,
        /// If the group does not exist, make it a share group
        #[arg(long)]
        share: bool,
        #[command(flatten)]
        to: To,
        /// Only show the new offsets
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Clone, Copy, Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct To {
    /// To the first record of each log
    #[arg(long)]
    to_earliest: bool,
    /// To the end of each log
    #[arg(long)]
    to_latest: bool,
    /// To this offset, or the nearest one in the log
    #[arg(long, value_name = "N")]
    to_offset: Option<i64>,
    /// To the first record of this time or later: 2026-12-24T01:55+01:00, seconds or milliseconds since 1970, or 1d for
    /// a day ago
    #[arg(long, alias = "by-duration", value_name = "TIME", value_parser = time, allow_hyphen_values = true)]
    to_datetime: Option<i64>,
    /// Shift the offsets by this number of records. It can be negative
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    shift_by: Option<i64>,
}

fn time(text: &str) -> Result<i64, String> {
    moment::of_option(text.strip_prefix('@').unwrap_or(text))
}

/// Kafka's `orders:0,1` names two partitions.
fn selectors(texts: &[String]) -> Result<Vec<Selector>, Failure> {
    let each = texts.iter().flat_map(|text| match text.split_once([':', '/']) {
        Some((topic, indexes)) => indexes.split(',').map(|it| format!("{topic}:{it}")).collect(),
        None => vec![text.clone()],
    });
    each.map(|it| it.parse::<Selector>().map_err(Failure::usage)).collect()
}

impl To {
    fn position(self) -> Position {
        match (self.to_offset, self.shift_by, self.to_datetime) {
            (Some(offset), ..) => Position::Offset(offset),
            (_, Some(distance), _) => Position::ShiftBy(distance),
            (.., Some(ms)) => Position::Time(ms),
            _ if self.to_latest => Position::Latest,
            _ => Position::Earliest,
        }
    }
}

pub fn run(args: &GroupsArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    block_on(async {
        match &args.command {
            GroupsCommand::List => {
                let listed = groups::list(&client).await?;
                args.output.answer(&listed, |listed| list_table(listed))
            }
            GroupsCommand::Describe { groups } => {
                let described = groups::describe(&client, groups).await?;
                args.output.answer(&described, |all| {
                    all.iter().map(describe_table).collect::<Vec<_>>().join("\n")
                })
            }
            GroupsCommand::Delete { groups } => {
                for group in groups {
                    let deleted = groups::delete(&client, group).await?;
                    args.output.answer(&deleted, |it| {
                        format!("group '{}': {}", visible(&it.group), it.done)
                    })?;
                }
                Ok(())
            }
            GroupsCommand::ResetOffsets { group, topic, share, to, dry_run } => {
                let partitions = &selectors(topic)?;
                let wanted = Wanted {
                    group,
                    partitions,
                    to: to.position(),
                    is_shared: *share,
                    dry_run: *dry_run,
                };
                let resets = reset(&client, wanted).await?;
                args.output.answer(&resets, |resets| reset_table(resets))
            }
        }
    })
}

fn list_table(groups: &[Group]) -> String {
    if groups.is_empty() {
        return "no groups".to_owned();
    }
    let rows = groups.iter().map(|it| {
        vec![it.group.clone(), it.state.clone(), it.kind.clone(), it.protocol_type.clone()]
    });
    table(&["group", "state", "protocol", "type"], rows)
}

fn describe_table(group: &GroupDescription) -> String {
    let protocol = match &*group.protocol {
        "" => String::new(),
        protocol => format!(", assigned by {}", visible(protocol)),
    };
    let mut text = format!(
        "group {}: {}, coordinator {}{protocol}\n",
        visible(&group.group),
        group.state,
        group.coordinator
    );
    let awaited = group.members.iter().filter(|member| member.awaited);
    for member in awaited {
        text += &format!("waits for {} at {} to join again\n", visible(&member.id), member.host);
    }

    if group.protocol_type == "share" {
        text += &share_table(&group.partitions);
    } else if !group.partitions.is_empty() {
        let rows = group.partitions.iter().map(|it| {
            vec![
                it.topic.clone(),
                it.partition.to_string(),
                or_dash(it.offset),
                or_dash(it.end),
                or_dash(it.lag),
                or_dash(it.member.as_ref()),
            ]
        });
        text += &table(&["topic", "partition", "offset", "end", "lag", "member"], rows);
    }
    if !group.members.is_empty() {
        let rows = group.members.iter().map(|it| {
            vec![
                it.id.clone(),
                or_dash(it.instance.as_ref()),
                it.client_id.clone(),
                it.host.clone(),
                it.partitions.to_string(),
            ]
        });
        text += &table(&["member", "instance", "client", "host", "partitions"], rows);
    }
    text + &task_table(&group.members)
}

fn task_table(members: &[Member]) -> String {
    let row = |member: &Member| {
        let tasks = member.tasks.as_ref()?;
        Some(vec![
            member.id.clone(),
            list(&tasks.active),
            list(&tasks.standby),
            list(&tasks.warmup),
        ])
    };
    match Vec::from_iter(members.iter().filter_map(row)) {
        none if none.is_empty() => String::new(),
        rows => table(&["member", "active tasks", "standby", "warmup"], rows),
    }
}

fn share_table(partitions: &[Partition]) -> String {
    let rows = partitions.iter().map(|it| {
        let flight = it
            .flight
            .map_or([None; 3], |it| [it.in_flight, it.returned, it.deliveries.into()].map(Some));
        let numbers = [it.offset, it.end, it.lag].into_iter().chain(flight).map(or_dash);
        [it.topic.clone(), it.partition.to_string()].into_iter().chain(numbers).collect()
    });
    table(
        &["topic", "partition", "start", "end", "lag", "in flight", "returned", "deliveries"],
        rows,
    )
}

fn reset_table(resets: &[Reset]) -> String {
    let rows = resets.iter().map(|it| {
        vec![it.topic.clone(), it.partition.to_string(), or_dash(it.before), it.offset.to_string()]
    });
    table(&["topic", "partition", "before", "now"], rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_described_with_its_lag_and_missing_members() {
        let member = |id: &str, awaited| Member {
            id: id.to_owned(),
            instance: None,
            client_id: "app".to_owned(),
            host: "10.0.0.7".to_owned(),
            awaited,
            partitions: 1,
            tasks: None,
        };
        let text = describe_table(&GroupDescription {
            group: "readers".to_owned(),
            state: "PreparingRebalance".to_owned(),
            coordinator: 4,
            protocol: String::new(),
            protocol_type: "consumer".to_owned(),
            members: vec![member("m-1", false), member("m-2", true)],
            partitions: vec![Partition {
                topic: "orders".to_owned(),
                partition: 2,
                offset: Some(40),
                end: Some(42),
                lag: Some(2),
                member: None,
                flight: None,
            }],
        });
        assert!(text.starts_with("group readers: PreparingRebalance, coordinator 4\n"));
        assert!(text.contains("\nwaits for m-2 at 10.0.0.7 to join again\n"));
        assert!(!text.contains("waits for m-1"));
        assert!(text.contains("\norders  2          40      42   2    -\n"), "{text}");
    }
}
