//! `kafka-consumer-groups`.

mod describe;
mod reset;

use std::collections::BTreeSet;

use kraft_admin::block_on;
use kraft_client::{ApiKey, Client, ClientError, ListedGroup, Partitions};
use kraft_output::{Failure, line, notice, visible};

use super::connect::Cluster;
use super::fault::{Fault, exception, execution_exception, message};
use super::java::Width::{AtLeast, Fixed};
use super::java::{hash, sort_by_hash, table};
use super::pattern::Pattern;

const STATES: [&str; 7] = [
    "PreparingRebalance",
    "CompletingRebalance",
    "Stable",
    "Dead",
    "Empty",
    "Assigning",
    "Reconciling",
];
const TYPES: [&str; 2] = ["Classic", "Consumer"];

/// Kafka's kafka-consumer-groups, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-consumer-groups")]
#[group(id = "action", required = true, multiple = false)]
pub(crate) struct Args {
    /// List the consumer groups
    #[arg(long, group = "action", conflicts_with_all = ["group", "topic"])]
    list: bool,
    /// Show the offsets and the lag of groups
    #[arg(long, group = "action", requires = "groups", conflicts_with = "topic")]
    describe: bool,
    /// Delete groups without members, with their offsets
    #[arg(long, group = "action", requires = "groups", conflicts_with = "topic")]
    delete: bool,
    /// Change the committed offsets of groups without members
    #[arg(long, group = "action", requires = "groups")]
    reset_offsets: bool,
    /// Delete the offsets of --group for --topic
    #[arg(long, group = "action", requires_all = ["group", "topic"])]
    delete_offsets: bool,
    /// Say whether consumers can subscribe by this expression
    #[arg(long, group = "action", value_name = "REGEX")]
    validate_regex: Option<String>,
    /// The group's id; may be repeated
    #[arg(long, group = "groups")]
    group: Vec<String>,
    /// Select all consumer groups
    #[arg(long, group = "groups")]
    all_groups: bool,
    /// A topic, or some of its partitions: orders:0,1
    #[arg(long)]
    topic: Vec<String>,
    /// With --describe: the offsets, which is the default
    #[arg(long, group = "view")]
    offsets: bool,
    /// With --describe: the members
    #[arg(long, group = "view")]
    members: bool,
    /// With --describe: the state. With --list: a column for it, and only groups in these states
    #[arg(long, group = "view", num_args = 0..=1, value_delimiter = ',', value_parser = |it: &str| one_of(&STATES, it))]
    state: Option<Vec<&'static str>>,
    /// With --list: a column for it, and only groups of these types: classic, consumer
    #[arg(long = "type", num_args = 0..=1, value_delimiter = ',', value_parser = |it: &str| one_of(&TYPES, it))]
    types: Option<Vec<&'static str>>,
    /// With --describe: more columns
    #[arg(long)]
    verbose: bool,
    /// An option of Kafka 1, without effect
    #[arg(long, hide = true)]
    new_consumer: bool,
    #[command(flatten)]
    reset: reset::Reset,
    #[command(flatten)]
    cluster: Cluster,
}

fn one_of(names: &[&'static str], text: &str) -> Result<&'static str, String> {
    let found = names.iter().find(|name| name.eq_ignore_ascii_case(text.trim()));
    found.copied().ok_or_else(|| format!("expected one of {}", names.join(", ")))
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        if let Some(text) = &self.validate_regex {
            let verdict = Pattern::new(text)
                .map_or_else(|why| format!("invalid: {why}"), |_| "valid".to_owned());
            return line(&visible(&format!("The regular expression `{text}` is {verdict}.")));
        }
        let is_misplaced = (!self.describe && (self.members || self.offsets || self.verbose))
            || (!self.list
                && (self.types.is_some() || self.state.as_ref().is_some_and(|it| !it.is_empty())));
        if is_misplaced {
            return Err(Failure::usage(
                "--members, --offsets and --verbose belong to --describe; --type and values of --state to --list",
            ));
        }
        let client = self.cluster.client()?;
        block_on(async {
            let describe = match () {
                () if self.describe => exception,
                () if self.reset_offsets => message,
                () => execution_exception,
            };
            match self.act(&client).await {
                Ok(()) => Ok(()),
                Err(Fault::Other(failure)) => Err(failure),
                // Kafka's tool ends with 0 whenever its options were right.
                Err(fault) => {
                    let before = "\nError: Executing consumer group command failed due to ";
                    fault.announced(before, describe).exit();
                    Ok(())
                }
            }
        })
    }

    async fn act(&self, client: &Client) -> Result<(), Fault> {
        if self.list {
            return Ok(self.print_list(consumer_groups(client).await?)?);
        }
        let mut groups = match self.all_groups {
            true => consumer_groups(client).await?.into_iter().map(|it| it.group).collect(),
            false => self.group.clone(),
        };
        let mut seen = BTreeSet::new();
        groups.retain(|group| seen.insert(group.clone()));
        if self.describe {
            groups.sort();
            return self.describe(client, &groups).await;
        }
        sort_by_hash(&mut groups, 16, |group| hash(group));
        match &groups[..] {
            _ if self.delete => Ok(delete(client, &groups).await?),
            _ if self.reset_offsets => {
                self.reset.run(client, &groups, &self.topic, self.group.len() == 1).await
            }
            [group] => delete_offsets(client, group, &self.topic).await,
            _ => Err(Failure::usage("--delete-offsets takes one --group").into()),
        }
    }

    fn print_list(&self, groups: Vec<ListedGroup>) -> Result<(), Failure> {
        if self.state.is_none() && self.types.is_none() {
            return groups.iter().try_for_each(|it| line(&visible(&it.group)));
        }
        let row = |it: ListedGroup| {
            let kind = one_of(&TYPES, &it.kind).unwrap_or("Unknown");
            let mut row = vec![it.group];
            for (wanted, value) in [(&self.types, kind), (&self.state, it.state.as_str())] {
                match wanted {
                    Some(wanted) if wanted.is_empty() || wanted.contains(&value) => {
                        row.push(value.to_owned())
                    }
                    Some(_) => return None,
                    None => {}
                }
            }
            Some(row)
        };
        let rows: Vec<_> = groups.into_iter().filter_map(row).collect();
        let longest = rows.iter().map(|row| row[0].chars().count()).fold(15, usize::max);
        let mut columns = vec![("GROUP", Fixed(longest + 10))];
        columns.extend(self.types.as_ref().map(|_| ("TYPE", Fixed(20))));
        columns.extend(self.state.as_ref().map(|_| ("STATE", Fixed(20))));
        line(&table(&columns, &rows))
    }
}

/// Without the groups of Kafka Connect and the like.
async fn consumer_groups(client: &Client) -> Result<Vec<ListedGroup>, ClientError> {
    let mut groups = client.groups().await?;
    groups.retain(|it| ["", "consumer"].contains(&it.protocol_type.as_str()));
    sort_by_hash(&mut groups, 16, |it| hash(&it.group));
    Ok(groups)
}

fn print_error(text: &str) -> Result<(), Failure> {
    line(&format!("\nError: {}", visible(text)))
}

fn remark(text: &str) {
    notice(&format!("\n{}", visible(text)));
}

async fn delete(client: &Client, groups: &[String]) -> Result<(), Failure> {
    let (mut deleted, mut failed) = (Vec::new(), Vec::new());
    for group in groups {
        let (result, name) = (client.delete_group(group).await, format!("'{}'", visible(group)));
        match result {
            Ok(()) => deleted.push(name),
            Err(error) => failed
                .push(format!("* Group {name} could not be deleted due to: {}", exception(&error))),
        }
    }
    let deleted = deleted.join(", ");
    if failed.is_empty() {
        return line(&format!("Deletion of requested consumer groups ({deleted}) was successful."));
    }
    print_error("Deletion of some consumer groups failed:")?;
    failed.extend(
        (!deleted.is_empty())
            .then(|| format!("\nThese consumer groups were deleted successfully: {deleted}")),
    );
    line(&failed.join("\n"))
}

/// The name in `orders:0,1`, and the partitions if it has any.
fn topic_and_partitions(text: &str) -> Result<(&str, Option<Vec<i32>>), Failure> {
    let Some((topic, list)) = text.split_once(':') else { return Ok((text, None)) };
    let partitions = list.split(',').map(str::parse).collect::<Result<_, _>>();
    let wrong = |_| Failure::usage(visible(&format!("'{text}' is neither TOPIC nor TOPIC:0,1,2")));
    Ok((topic, Some(partitions.map_err(wrong)?)))
}

async fn delete_offsets(client: &Client, group: &str, topics: &[String]) -> Result<(), Fault> {
    let status = |error: &ClientError| format!("Error: {}", exception(error));
    let (mut wanted, mut rows) = (Partitions::new(), Vec::new());
    for text in topics {
        let (topic, partitions) = topic_and_partitions(text)?;
        let partitions = match partitions {
            Some(partitions) => Ok(partitions),
            None => client
                .existing_topic(topic)
                .await
                .map(|it| it.partitions.iter().map(|it| it.index).collect()),
        };
        match partitions {
            Ok(partitions) => wanted.entry(topic.to_owned()).or_default().extend(partitions),
            Err(error) => rows.push(vec![topic.to_owned(), "-".to_owned(), status(&error)]),
        }
    }
    match client.delete_offsets(group, &wanted).await {
        Ok(results) => {
            match results.iter().all(|(.., code)| *code == 0) {
                true => line(&format!(
                    "Request succeeded for deleting offsets from group {}.",
                    visible(group)
                ))?,
                false => print_error(
                    "Encountered some partition-level error, see the follow-up details.",
                )?,
            }
            rows.extend(results.into_iter().map(|(topic, index, code)| {
                let result = ClientError::check(ApiKey::OffsetDelete, code, None);
                vec![
                    topic,
                    index.to_string(),
                    result.map_or_else(|it| status(&it), |()| "Successful".to_owned()),
                ]
            }));
        }
        Err(error) => {
            print_error(&message(&error))?;
            for (topic, partitions) in &wanted {
                rows.extend(
                    partitions
                        .iter()
                        .map(|index| vec![topic.clone(), index.to_string(), status(&error)]),
                );
            }
        }
    }
    rows.sort();
    let columns = [("TOPIC", AtLeast(15)), ("PARTITION", Fixed(10)), ("STATUS", Fixed(15))];
    Ok(line(&format!("\n{}", table(&columns, &rows)))?)
}
