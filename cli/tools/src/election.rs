//! `kafka-leader-election`.

use std::path::PathBuf;

use kraft_admin::block_on;
use kraft_admin::placement::file;
use kraft_client::{Client, ElectionType, PartitionName};
use kraft_model::ErrorCode;
use kraft_output::{Failure, line};
use serde::Deserialize;

use super::connect::Cluster;
use super::fault::{Fault, code, exception, said};
use super::java;

const EXAMPLE: &str = r#"{"partitions":[{"topic":"orders","partition":0}]}"#;

/// Kafka's kafka-leader-election, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-leader-election", group = clap::ArgGroup::new("which").required(true))]
pub(crate) struct Args {
    /// Elect the preferred replica, or any live replica of a partition without a leader
    #[arg(long, ignore_case = true, value_parser = ["preferred", "unclean"])]
    election_type: String,
    /// The topic of --partition
    #[arg(long, group = "which", requires = "partition")]
    topic: Option<String>,
    /// Elect the leader of this partition of --topic
    #[arg(long, conflicts_with_all = ["all_topic_partitions", "path_to_json_file"])]
    partition: Option<i32>,
    /// Elect the leaders of all partitions that need it
    #[arg(long, group = "which")]
    all_topic_partitions: bool,
    #[arg(long, group = "which", value_name = "FILE", help = format!("The partitions to elect: {EXAMPLE}"))]
    path_to_json_file: Option<PathBuf>,
    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Deserialize)]
struct Partitions {
    partitions: Vec<Partition>,
}

#[derive(Deserialize)]
struct Partition {
    topic: String,
    partition: i32,
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let client = self.cluster.client()?;
        block_on(async { Ok(self.elect(&client).await?) })
    }

    async fn elect(&self, client: &Client) -> Result<(), Fault> {
        let name = self.election_type.to_uppercase();
        let kind = if name == "UNCLEAN" { ElectionType::Unclean } else { ElectionType::Preferred };
        let (mut elected, mut needless, mut failed) = (Vec::new(), Vec::new(), Vec::new());
        for (partition, outcome) in
            client.elect_leaders(kind, &self.partitions(client).await?).await?
        {
            let partition = java::partition(&partition);
            match outcome {
                Ok(()) => elected.push(partition),
                Err(error) if code(&error) == Some(ErrorCode::ElectionNotNeeded) => {
                    needless.push(partition)
                }
                Err(error) => failed.push(format!("{partition}: {}", exception(&error))),
            }
        }
        if !elected.is_empty() {
            line(&format!(
                "Successfully completed leader election ({name}) for partitions {}",
                elected.join(", ")
            ))?;
        }
        if !needless.is_empty() && !self.all_topic_partitions {
            line(&format!("Valid replica already elected for partitions {}", needless.join(", ")))?;
        }
        for failure in &failed {
            line(&format!("Error completing leader election ({name}) for partition: {failure}"))?;
        }
        if failed.is_empty() {
            Ok(())
        } else {
            said(format!("{} replica(s) could not be elected", failed.len()))
        }
    }

    async fn partitions(&self, client: &Client) -> Result<Vec<PartitionName>, Fault> {
        if let Some(path) = &self.path_to_json_file {
            let Partitions { partitions } = file::read(path, EXAMPLE)?;
            return Ok(partitions.into_iter().map(|it| (it.topic, it.partition)).collect());
        }
        if let Some(one) = self.topic.clone().zip(self.partition) {
            return Ok(vec![one]);
        }
        let topics = client.metadata(None).await?.topics;
        Ok(topics
            .iter()
            .flat_map(|(name, topic)| topic.partitions.iter().map(|it| (name.clone(), it.index)))
            .collect())
    }
}
