//! The JSON files of Kafka's tools, above all that of `kafka-reassign-partitions`.

use std::collections::BTreeSet;
use std::path::Path;

use kraft_client::{Client, LogDir, PartitionName};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use kraft_formats::input::{FileLimit, read_text};
use kraft_output::{Context, Failure};

use super::disks::Disks;

const EXAMPLE: &str =
    r#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[4,5,6]}]}"#;

#[derive(Deserialize)]
#[serde(expecting = "an object with \"partitions\"")]
struct Assignments {
    version: Option<i64>,
    partitions: Vec<Assignment>,
}

#[derive(Deserialize)]
#[serde(expecting = "an object with \"topic\", \"partition\" and \"replicas\"")]
struct Assignment {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    #[serde(default)]
    log_dirs: Vec<String>,
}

/// The wanted replicas of partitions.
pub async fn targets(
    client: &Client,
    path: &Path,
) -> Result<Vec<(PartitionName, Vec<i32>)>, Failure> {
    let Assignments { version, partitions } = read(path, EXAMPLE)?;
    if let Some(version) = version.filter(|&it| it != 1) {
        return Err(wrong(path, format!("its version is {version}"), EXAMPLE));
    }
    check_directories(client, &partitions).await?;
    Ok(partitions.into_iter().map(|it| ((it.topic, it.partition), it.replicas)).collect())
}

/// Each broker chooses the directory of a new replica. So a file may name only one in which the replica will be anyway, as the
/// file does that Kafka's tool prints for going back.
async fn check_directories(client: &Client, partitions: &[Assignment]) -> Result<(), Failure> {
    let named = |it: &'_ Assignment| {
        Vec::from_iter(
            it.replicas.iter().copied().zip(it.log_dirs.clone()).filter(|(_, dir)| dir != "any"),
        )
    };
    let brokers = BTreeSet::from_iter(partitions.iter().flat_map(named).map(|(broker, _)| broker));
    let disks = Disks::of(client, brokers).await;
    for assignment @ Assignment { topic, partition, .. } in partitions {
        for (broker, wanted) in named(assignment) {
            let dirs = disks.dirs.get(&broker).map_or(&[][..], Vec::as_slice);
            let has_replica = |dir: &LogDir| {
                dir.logs
                    .iter()
                    .any(|log| (&log.partition.0, &log.partition.1) == (topic, partition))
            };
            if !dirs.iter().any(|dir| dir.path == wanted && (dirs.len() == 1 || has_replica(dir))) {
                return Err(Failure::new(format!(
                    "cannot put {topic}/{partition} into {wanted} of broker {broker}"
                ))
                .because("kraft does not choose the log directory of a replica")
                .next("write \"any\" in \"log_dirs\", or leave that out"));
            }
        }
    }
    Ok(())
}

/// `-` is standard input.
pub fn read<T: DeserializeOwned>(path: &Path, example: &str) -> Result<T, Failure> {
    let text =
        read_text(path, FileLimit::LISTS).doing(|| format!("cannot read {}", path.display()));
    let text = text.map_err(|it| it.next(format!("name a file such as {example}")))?;
    serde_json::from_str(&text).map_err(|error| wrong(path, error, example))
}

fn wrong(path: &Path, why: impl std::fmt::Display, example: &str) -> Failure {
    Failure::new(format!("cannot use {}", path.display()))
        .because(why)
        .next(format!("write it like this: {example}"))
}
