//! The JSON files of Kafka's tools, above all that of `kafka-reassign-partitions`.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use kraft_client::PartitionName;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::report::{Context, Failure};

/// A million partitions fit.
const LARGEST: u64 = 512 * 1024 * 1024;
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
        crate::output::notice(
            "\"log_dirs\" is ignored: each broker chooses the directory of a new replica",
        );
    }
    Ok(partitions.into_iter().map(|it| ((it.topic, it.partition), it.replicas)).collect())
}

/// `-` is standard input.
pub fn read<T: DeserializeOwned>(path: &Path, example: &str) -> Result<T, Failure> {
    let mut bytes = Vec::new();
    let read = match path == Path::new("-") {
        true => io::stdin().take(LARGEST).read_to_end(&mut bytes),
        false => File::open(path).and_then(|it| it.take(LARGEST).read_to_end(&mut bytes)),
    };
    read.doing(|| format!("cannot read {}", path.display()))
        .map_err(|it| it.next(format!("name a file such as {example}")))?;
    let text = str::from_utf8(&bytes).map_err(|_| wrong(path, "it is not UTF-8", example))?;
    serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| wrong(path, error, example))
}

fn wrong(path: &Path, why: impl std::fmt::Display, example: &str) -> Failure {
    Failure::new(format!("cannot use {}", path.display()))
        .because(why)
        .next(format!("write it like this: {example}"))
}
