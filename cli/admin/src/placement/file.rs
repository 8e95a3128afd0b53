//! The JSON files of Kafka's tools, above all that of `kafka-reassign-partitions`.

use std::path::Path;

use kraft_client::PartitionName;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use kraft_formats::input::{FileLimit, read_text};
use kraft_output::{Context, Failure};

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
pub fn targets(path: &Path) -> Result<Vec<(PartitionName, Vec<i32>)>, Failure> {
    let Assignments { version, partitions } = read(path, EXAMPLE)?;
    if let Some(version) = version.filter(|&it| it != 1) {
        return Err(wrong(path, format!("its version is {version}"), EXAMPLE));
    }
    if partitions.iter().flat_map(|it| &it.log_dirs).any(|dir| dir != "any") {
        kraft_output::notice(
            "\"log_dirs\" is ignored: each broker chooses the directory of a new replica",
        );
    }
    Ok(partitions.into_iter().map(|it| ((it.topic, it.partition), it.replicas)).collect())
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
