//! The nodes for a command: named by their ids, or by what they do at this moment.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_admin::placement::Selector;
use kraft_admin::quorum;
use kraft_client::Client;
use kraft_local::cluster::SupervisorState;
use kraft_local::target::Dir;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, command};

const POLL: Duration = Duration::from_millis(10);
/// The time for a restart of the active controller, or for an election.
const ELECTION: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, clap::Args)]
#[group(id = "which", required = true, multiple = true)]
pub(crate) struct Select {
    /// The ids of the nodes, such as 4 or broker-4
    #[arg(group = "which", value_name = "NODE", value_parser = node)]
    pub(crate) nodes: Vec<i32>,
    /// The leader of a partition
    #[arg(long, group = "which", value_name = "TOPIC[/PARTITION]")]
    leader: Vec<Selector>,
    /// The active controller
    #[arg(long, group = "which")]
    controller: bool,
    /// The broker that coordinates a consumer group
    #[arg(long, group = "which", value_name = "GROUP")]
    coordinator: Vec<String>,
}

impl Select {
    pub(crate) fn find(&self, dir: &Dir) -> Result<BTreeSet<i32>, Failure> {
        Ok(self.find_all(dir)?.into_iter().collect_by_insert())
    }

    /// Ids come first, as they were typed.
    pub(crate) fn find_in_order(&self, dir: &Dir) -> Result<Vec<i32>, Failure> {
        let (mut found, mut seen) = (self.find_all(dir)?, BTreeSet::new());
        found.retain(|node| seen.insert(*node));
        Ok(found)
    }

    pub(crate) fn has_only_ids(&self) -> bool {
        self.leader.is_empty() && self.coordinator.is_empty() && !self.controller
    }

    fn find_all(&self, dir: &Dir) -> Result<Vec<i32>, Failure> {
        let mut found = self.nodes.clone();
        if self.has_only_ids() {
            return Ok(found);
        }
        let cluster = dir.running()?;
        block_on(async {
            // Otherwise a node that has just been killed could be found again.
            while SupervisorState::load(&dir.dir)?.has_just_lost_a_node() {
                tokio::time::sleep(POLL).await;
            }
            if self.controller {
                let controllers = cluster.controllers();
                let leader =
                    quorum::ask_until_led(&controllers, &cluster.access, ELECTION).await?.leader;
                found.push(leader.ok_or_else(|| {
                    Failure::new("there is no active controller").next("see 'kraft quorum status'")
                })?);
            }
            let client = dir.client()?;
            for selector in &self.leader {
                let Selector { topic, index } = selector.resolved(&client).await?;
                found.push(leader(&client, &topic, index.unwrap_or(0) as usize).await?);
            }
            for group in &self.coordinator {
                let described = client.describe_any_group(group).await;
                found.push(described.doing(|| cannot_find("coordinator", group))?.coordinator);
            }
            Ok(found)
        })
    }
}

async fn leader(client: &Client, topic: &str, index: usize) -> Result<i32, Failure> {
    let failed = || cannot_find("leader", &format!("{topic}/{index}"));
    let described = client.existing_topic(topic).await.doing(failed)?;
    let partition = described.partitions.get(index);
    partition.and_then(|partition| partition.leader).ok_or_else(|| {
        let why = match partition {
            Some(_) => "the partition has no leader".to_owned(),
            None => format!("the topic has {} partitions", described.partitions.len()),
        };
        Failure::new(failed())
            .because(why)
            .next(format!("see {:#}", command!("kraft topics describe {}", topic)))
    })
}

fn cannot_find(role: &str, of: &str) -> String {
    format!("cannot find the {role} of '{of}'")
}

/// The id of a node, maybe behind its role: `4`, `broker-4`.
pub(crate) fn node(text: &str) -> Result<i32, String> {
    let id = match text.split_once('-') {
        Some(("node" | "broker" | "controller", id)) => id,
        _ => text,
    };
    id.parse().map_err(|_| "the id of a node, such as 4, is expected".to_owned())
}
