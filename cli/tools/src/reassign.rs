//! `kafka-reassign-partitions`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_admin::placement::throttle::{self, Throttle};
use kraft_admin::placement::{self, Partition, Selector, Step, Survey, file, plans};
use kraft_client::{Client, PartitionName};
use kraft_model::balance::Standing;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, line};
use serde::Deserialize;
use serde_json::json;

use super::connect::Cluster;
use super::fault::{Fault, execution_exception, message, said};
use super::java::{self, joined};

const TOPICS_EXAMPLE: &str = r#"{"version":1,"topics":[{"topic":"orders"}]}"#;

/// Kafka's kafka-reassign-partitions, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-reassign-partitions", group = clap::ArgGroup::new("action").required(true))]
#[command(mut_arg("bootstrap_server", |option| option.alias(None)))]
pub(crate) struct Args {
    /// Propose replicas on these brokers for these topics
    #[arg(long, group = "action", requires_all = ["topics_to_move_json_file", "broker_list"])]
    generate: bool,
    /// Start the moves
    #[arg(long, group = "action", requires = "reassignment_json_file")]
    execute: bool,
    /// Show whether the moves are complete, and then remove their throttles
    #[arg(long, group = "action", requires = "reassignment_json_file")]
    verify: bool,
    /// Cancel the running reassignments that are in the file
    #[arg(long, group = "action", requires = "reassignment_json_file")]
    cancel: bool,
    /// List the running reassignments
    #[arg(long, group = "action")]
    list: bool,
    /// The partitions with their new replicas, as --generate prints them
    #[arg(long, value_name = "FILE", conflicts_with_all = ["generate", "list"])]
    reassignment_json_file: Option<PathBuf>,
    #[arg(long, value_name = "FILE", help = format!("The topics for --generate: {TOPICS_EXAMPLE}"), conflicts_with_all = ["reassignment_json_file", "list"])]
    topics_to_move_json_file: Option<PathBuf>,
    /// With --generate: the ids of the brokers that get the replicas, comma-separated
    #[arg(long, value_delimiter = ',')]
    broker_list: Vec<i32>,
    /// With --generate: ignore the racks of the brokers
    #[arg(long)]
    disable_rack_aware: bool,
    /// The replication throttle of each broker, in bytes per second
    #[arg(long, default_value_t = -1)]
    throttle: i64,
    /// Execute although other moves are running
    #[arg(long)]
    additional: bool,
    /// With --verify or --cancel: do not remove the throttles
    #[arg(long)]
    preserve_throttles: bool,
    /// With --execute: refuse a change of a partition's replication factor
    #[arg(long)]
    disallow_replication_factor_change: bool,
    #[arg(long, hide = true)]
    replica_alter_log_dirs_throttle: Option<i64>,
    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Deserialize)]
struct Topics {
    topics: Vec<Topic>,
}

#[derive(Deserialize)]
struct Topic {
    topic: String,
}

type Targets = BTreeMap<PartitionName, Vec<i32>>;

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let client = self.cluster.client()?;
        block_on(async {
            line(
                &self
                    .answer(&client)
                    .await
                    .map_err(|it| it.announced("Error: ", execution_exception))?,
            )
        })
    }

    async fn answer(&self, client: &Client) -> Result<String, Fault> {
        let targets = match &self.reassignment_json_file {
            Some(path) => Some(targets(client, path).await?),
            None => None,
        };
        let survey = Survey::of(client).await?;
        match (targets, &self.topics_to_move_json_file) {
            (Some(targets), _) if self.execute => self.execute(client, &survey, targets).await,
            (Some(targets), _) if self.cancel => self.cancel(client, &targets).await,
            (Some(targets), _) => self.verify(client, &survey, &targets).await,
            (None, Some(topics)) => self.generate(survey, file::read(topics, TOPICS_EXAMPLE)?),
            (None, None) => Ok(listed(&survey)),
        }
    }

    fn generate(&self, mut survey: Survey, Topics { topics }: Topics) -> Result<String, Fault> {
        self.broker_list.iter().try_for_each(|&id| survey.check_broker(id))?;
        let topics =
            Vec::from_iter(topics.into_iter().map(|it| Selector { topic: it.topic, index: None }));
        let chosen = survey.select(&topics)?.into_iter().filter(|_| !topics.is_empty());
        survey.partitions = chosen.map(|(name, it)| (name.clone(), it.clone())).collect_by_insert();
        survey
            .brokers
            .values_mut()
            .filter(|_| self.disable_rack_aware)
            .for_each(|it| it.rack = None);
        let others = Vec::from_iter(
            survey.brokers.keys().copied().filter(|id| !self.broker_list.contains(id)),
        );
        let (steps, stuck) = plans::planned(&survey, (&others, Standing::Leaving), |planner| {
            let stuck = planner.evacuate();
            planner.balance();
            stuck
        });
        if !stuck.is_empty() {
            return said(
                "the replication factor is larger than the number of running brokers in --broker-list",
            );
        }
        let mut proposed: Targets = survey
            .partitions
            .iter()
            .map(|(name, it)| (name.clone(), it.target()))
            .collect_by_insert();
        proposed.extend(steps.into_iter().map(|it| (it.name(), it.replicas)));
        let (now, proposed) =
            (present(&survey, &proposed), assignment(&proposed, &BTreeMap::new()));
        Ok(format!(
            "Current partition replica assignment\n{now}\n\nProposed partition reassignment configuration\n{proposed}"
        ))
    }

    async fn execute(
        &self,
        client: &Client,
        survey: &Survey,
        targets: Targets,
    ) -> Result<String, Fault> {
        if !self.additional && !survey.those(Partition::is_moving).is_empty() {
            return said(
                "Cannot execute because there is an existing partition assignment: wait for it, or pass --additional",
            );
        }
        if let Some(id) = targets.values().flatten().find(|&&id| !survey.is_alive(id)) {
            return said(format!("Unknown broker id {id}"));
        }
        for (name, replicas) in &targets {
            if survey.partition(name)?.target().len() != replicas.len()
                && self.disallow_replication_factor_change
            {
                return said(format!(
                    "the replication factor of {} would change",
                    java::partition(name)
                ));
            }
        }
        let mut text =
            format!("Current partition replica assignment\n\n{}\n\n", present(survey, &targets));
        text += "Save this to use as the --reassignment-json-file option during rollback\n";
        if let Ok(rate) = u64::try_from(self.throttle) {
            let (mut throttle, steps) = (Throttle::default(), all_moves(survey, &targets));
            throttle.set_replicas(client, &steps).await?;
            throttle.set_rate(client, &steps, rate, &BTreeSet::new()).await?;
            // Still true: this is a line of Apache's tool, and the reassignment has begun.
            text += "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.\n";
            text += &format!("The inter-broker throttle limit was set to {rate} B/s\n");
        }
        let outcomes = client
            .reassign(&Vec::from_iter(targets.into_iter().map(|(name, it)| (name, Some(it)))))
            .await?;
        let failed = outcomes.iter().filter_map(|(name, it)| {
            Some(format!("\n{}: {}", java::partition(name), message(it.as_ref().err()?)))
        });
        let failed = String::from_iter(failed);
        if !failed.is_empty() {
            line(&format!("{text}Error reassigning partition(s):{failed}"))?;
            return Err(Failure::Command(1).into());
        }
        Ok(format!(
            "{text}Successfully started partition {}",
            several("reassignment", " for ", outcomes.keys().map(java::partition))
        ))
    }

    async fn verify(
        &self,
        client: &Client,
        survey: &Survey,
        targets: &Targets,
    ) -> Result<String, Fault> {
        let mut text = "Status of partition reassignment:\n".to_owned();
        for (name, target) in targets {
            let (now, name) =
                (survey.partitions.get(name).cloned().unwrap_or_default(), java::partition(name));
            text += &if now.is_moving() {
                format!("Reassignment of partition {name} is still in progress.\n")
            } else if now.replicas == *target {
                format!("Reassignment of partition {name} is completed.\n")
            } else {
                let (now, target) = (joined(&now.replicas), joined(target));
                format!(
                    "There is no active reassignment of partition {name}, but replica set is {now} rather than {target}.\n"
                )
            };
        }
        if !self.preserve_throttles && survey.those(Partition::is_moving).is_empty() {
            text += &format!("\n{}", clear_throttles(client, targets).await?);
        }
        Ok(text)
    }

    async fn cancel(&self, client: &Client, targets: &Targets) -> Result<String, Fault> {
        let cancelled = placement::cancel(client, targets.keys().cloned().collect()).await?;
        let mut text = match cancelled.is_empty() {
            true => "None of the specified partition reassignments are active.".to_owned(),
            false => format!(
                "Successfully cancelled partition {}",
                several("reassignment", " for: ", cancelled.iter().map(java::partition))
            ),
        };
        text += "\nNone of the specified partition moves are active.";
        if !self.preserve_throttles {
            text += &clear_throttles(client, targets).await?;
        }
        Ok(text)
    }
}

async fn targets(client: &Client, path: &Path) -> Result<Targets, Fault> {
    let mut targets = Targets::new();
    for (partition, replicas) in file::targets(client, path).await? {
        let (name, mut seen) = (java::partition(&partition), BTreeSet::new());
        if let Some(id) = replicas.iter().find(|&&id| !seen.insert(id)) {
            return said(format!(
                "Partition replica lists may not contain duplicate entries: {name} contains multiple entries for {id}"
            ));
        }
        if replicas.is_empty() || targets.insert(partition, replicas).is_some() {
            return said(format!("{name} has no replicas, or is in the file twice"));
        }
    }
    if targets.is_empty() {
        said("Partition reassignment list cannot be empty")
    } else {
        Ok(targets)
    }
}

/// The new ones and those that run, because they share the keys of the throttle.
fn all_moves(survey: &Survey, targets: &Targets) -> Vec<Step> {
    let steps = survey.partitions.iter().filter_map(|(name, now)| {
        let target =
            targets.get(name).cloned().or_else(|| now.is_moving().then(|| now.target()))?;
        let mut step = Step::new(name.clone(), now, target, "asked");
        step.from.retain(|id| !now.adding.contains(id));
        Some(step)
    });
    steps.collect()
}

async fn clear_throttles(client: &Client, targets: &Targets) -> Result<String, Fault> {
    let topics = targets.keys().map(|it| it.0.clone()).collect_by_insert::<BTreeSet<_>>();
    throttle::clear(client, &topics).await?;
    let brokers =
        several("broker", " ", client.unfenced_brokers().await?.iter().map(i32::to_string));
    Ok(format!(
        "Clearing broker-level throttles on {brokers}\nClearing topic-level throttles on {}",
        several("topic", " ", topics)
    ))
}

fn listed(survey: &Survey) -> String {
    let lines = survey.partitions.iter().filter(|(_, it)| it.is_moving()).map(|(name, it)| {
        let lists =
            [("replicas", &it.replicas), ("adding", &it.adding), ("removing", &it.removing)];
        let lists = lists
            .iter()
            .filter(|(_, ids)| !ids.is_empty())
            .map(|(title, ids)| format!(" {title}: {}.", joined(ids)));
        format!("\n{}:{}", java::partition(name), String::from_iter(lists))
    });
    match String::from_iter(lines) {
        none if none.is_empty() => "No partition reassignments found.".to_owned(),
        lines => format!("Current partition reassignments:{lines}"),
    }
}

/// The replicas that these partitions have now.
fn present(survey: &Survey, partitions: &Targets) -> String {
    let dirs =
        survey.disks.dirs.iter().flat_map(|(&id, dirs)| dirs.iter().map(move |dir| (id, dir)));
    let dirs = dirs.flat_map(|(id, dir)| {
        dir.logs.iter().map(move |it| ((&it.partition, id), dir.path.as_str()))
    });
    assignment(
        &partitions
            .keys()
            .map(|name| (name.clone(), survey.partitions[name].replicas.clone()))
            .collect_by_insert(),
        &dirs.collect_by_insert(),
    )
}

fn assignment(targets: &Targets, dirs: &BTreeMap<(&PartitionName, i32), &str>) -> String {
    let partitions = targets.iter().map(|(name, replicas)| {
        let dirs = json!(Vec::from_iter(
            replicas.iter().map(|&id| dirs.get(&(name, id)).copied().unwrap_or("any"))
        ));
        format!(
            r#"{{"topic":{},"partition":{},"replicas":{},"log_dirs":{dirs}}}"#,
            json!(name.0),
            name.1,
            json!(replicas)
        )
    });
    format!(r#"{{"version":1,"partitions":[{}]}}"#, Vec::from_iter(partitions).join(","))
}

/// `topic a`, `topics a,b`.
fn several(noun: &str, between: &str, items: impl IntoIterator<Item = String>) -> String {
    let items = Vec::from_iter(items);
    format!("{noun}{}{between}{}", if items.len() == 1 { "" } else { "s" }, items.join(","))
}
