//! `kafka-delete-records`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use kraft_admin::block_on;
use kraft_admin::placement::file;
use kraft_output::{Failure, line, notice};
use serde::Deserialize;

use super::connect::Cluster;
use super::fault::exception;

const EXAMPLE: &str =
    r#"{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":100}]}"#;

/// Kafka's kafka-delete-records, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-delete-records")]
pub(crate) struct Args {
    #[arg(long, value_name = "FILE", help = format!("The first offsets that stay, -1 for the end: {EXAMPLE}"))]
    offset_json_file: PathBuf,
    #[command(flatten)]
    cluster: Cluster,
}

#[derive(Deserialize)]
struct Starts {
    partitions: Vec<Start>,
}

#[derive(Deserialize)]
struct Start {
    topic: String,
    partition: i32,
    offset: i64,
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let (Starts { partitions }, client) =
            (file::read(&self.offset_json_file, EXAMPLE)?, self.cluster.client()?);
        let mut seen = BTreeSet::new();
        if let Some(Start { topic, partition, .. }) =
            partitions.iter().find(|it| !seen.insert((&it.topic, it.partition)))
        {
            return Err(Failure::new(format!("the file has {topic}-{partition} twice"))
                .next("name each partition once"));
        }
        let mut text =
            "Executing records delete operation\nRecords delete operation completed:".to_owned();
        block_on(async {
            for Start { topic, partition, offset } in &partitions {
                let result = match client.delete_records(topic, *partition, *offset).await {
                    Ok(start) => format!("low_watermark: {start}"),
                    Err(error) => {
                        notice(&format!("{topic}-{partition}: {error}"));
                        format!("error: {}", exception(&error))
                    }
                };
                text += &format!("\npartition: {topic}-{partition}\t{result}");
            }
            line(&text)
        })
    }
}
