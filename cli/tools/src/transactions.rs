//! `kafka-transactions`.

use std::time::Duration;

use kraft_admin::block_on;
use kraft_admin::requests::hanging::{self, TopicOrPartition};
use kraft_admin::requests::transactions;
use kraft_client::{ActiveProducer, Client};
use kraft_formats::moment::now_ms;
use kraft_output::{Context, Failure, line, visible};

use super::connect::Cluster;
use super::pattern::Pattern;

/// Kafka's kafka-transactions, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-transactions")]
pub(crate) struct Args {
    #[command(flatten)]
    cluster: Cluster,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List transactions
    List {
        /// Only those that have been open for more milliseconds
        #[arg(long, value_name = "MS", default_value_t = -1, allow_negative_numbers = true)]
        duration_filter: i64,
        /// Only the transactional ids that match this regular expression
        #[arg(long, value_name = "REGEX")]
        transactional_id_pattern: Option<String>,
    },
    /// Describe the state of a transactional id
    Describe {
        /// The producer's transactional.id
        #[arg(long)]
        transactional_id: String,
    },
    /// Describe the producers of a partition
    DescribeProducers {
        /// The topic's name
        #[arg(long)]
        topic: String,
        /// The partition's number
        #[arg(long)]
        partition: i32,
        /// The replica to ask [default: the leader]
        #[arg(long)]
        broker_id: Option<i32>,
    },
    /// Find hanging transactions
    #[command(group = clap::ArgGroup::new("scope").required(true).multiple(true))]
    FindHanging {
        /// Only partitions with a replica on this broker
        #[arg(long, group = "scope")]
        broker_id: Option<i32>,
        /// In minutes
        #[arg(long, default_value_t = 15)]
        max_transaction_timeout: u32,
        /// Search only this topic
        #[arg(long, group = "scope")]
        topic: Option<String>,
        /// Search only this partition of --topic
        #[arg(long, requires = "topic")]
        partition: Option<i32>,
    },
    /// Abort a hanging transaction
    Abort {
        /// The topic's name
        #[arg(long)]
        topic: String,
        /// The partition's number
        #[arg(long)]
        partition: i32,
        /// The offset of the transaction's first record
        #[arg(long)]
        start_offset: i64,
    },
    /// Abort the transaction of a transactional id, and fence its producer
    #[command(name = "forceTerminateTransaction")]
    ForceTerminate {
        /// The producer's transactional.id
        #[arg(long = "transactionalId")]
        transactional_id: String,
    },
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let client = self.cluster.client()?;
        block_on(async {
            match &self.command {
                Command::List { duration_filter, transactional_id_pattern } => {
                    list(&client, *duration_filter, transactional_id_pattern.as_deref()).await
                }
                Command::ForceTerminate { transactional_id: id } => {
                    client.fence_producer(id).await.doing(|| format!("cannot fence '{id}'"))
                }
                Command::Describe { transactional_id } => {
                    let ids = std::slice::from_ref(transactional_id);
                    let described = transactions::describe(&client, ids).await?;
                    print(
                        &DESCRIBED,
                        described.iter().map(|it| description(&it.transaction)).collect(),
                    )
                }
                Command::DescribeProducers { topic, partition, broker_id } => {
                    let failed = || format!("cannot describe the producers of {topic}-{partition}");
                    let found = client.active_producers_at(topic, *partition, *broker_id).await;
                    print(&PRODUCER, found.doing(failed)?.iter().map(producer).collect())
                }
                Command::FindHanging { broker_id, max_transaction_timeout, topic, partition } => {
                    let place = |topic: &String| TopicOrPartition {
                        topic: topic.clone(),
                        partition: *partition,
                    };
                    let places: Vec<TopicOrPartition> = topic.iter().map(place).collect();
                    let timeout = Duration::from_secs(60 * u64::from(*max_transaction_timeout));
                    let found = hanging::find(&client, &places, *broker_id, timeout).await?;
                    print(&HANGING, found.iter().map(hanging).collect())
                }
                Command::Abort { topic, partition, start_offset } => {
                    hanging::abort(&client, (topic, *partition), *start_offset).await.map(drop)
                }
            }
        })
    }
}

async fn list(client: &Client, duration_ms: i64, pattern: Option<&str>) -> Result<(), Failure> {
    let pattern = pattern.filter(|text| !text.is_empty()).map(Pattern::new).transpose();
    let pattern = pattern.map_err(|why| Failure::usage("cannot use the pattern").because(why))?;
    let mut listed =
        client.transactions().await.doing(|| "cannot list the transactions".to_owned())?;
    // As in Kafka, the time counts from the last start, also if that transaction has ended.
    let begun_before = (now_ms() as i64).saturating_sub(duration_ms);
    listed
        .retain(|it| duration_ms < 0 || it.started_ms.is_none_or(|started| started < begun_before));
    listed.retain(|it| pattern.as_ref().is_none_or(|pattern| pattern.matches(&it.id)));
    let rows = listed
        .into_iter()
        .map(|it| vec![it.id, it.coordinator.to_string(), it.producer_id.to_string(), it.state]);
    print(&["TransactionalId", "Coordinator", "ProducerId", "TransactionState"], rows.collect())
}

const PRODUCER: [&str; 6] = [
    "ProducerId",
    "ProducerEpoch",
    "LatestCoordinatorEpoch",
    "LastSequence",
    "LastTimestamp",
    "CurrentTransactionStartOffset",
];

fn producer(it: &ActiveProducer) -> Vec<String> {
    vec![
        it.id.to_string(),
        it.epoch.to_string(),
        it.coordinator_epoch.unwrap_or(-1).to_string(),
        it.last_sequence.to_string(),
        it.last_timestamp_ms.to_string(),
        or_none(it.open_since),
    ]
}

const DESCRIBED: [&str; 9] = [
    "CoordinatorId",
    "TransactionalId",
    "ProducerId",
    "ProducerEpoch",
    "TransactionState",
    "TransactionTimeoutMs",
    "CurrentTransactionStartTimeMs",
    "TransactionDurationMs",
    "TopicPartitions",
];

fn description(it: &transactions::Transaction) -> Vec<String> {
    let partitions = it.partitions.iter().map(|place| place.replace('/', "-"));
    vec![
        it.coordinator.to_string(),
        it.transactional_id.clone(),
        it.producer_id.to_string(),
        it.producer_epoch.to_string(),
        it.state.clone(),
        it.timeout_ms.to_string(),
        or_none(it.started_ms),
        or_none(it.open_ms),
        partitions.collect::<Vec<_>>().join(","),
    ]
}

const HANGING: [&str; 8] = [
    "Topic",
    "Partition",
    "ProducerId",
    "ProducerEpoch",
    "CoordinatorEpoch",
    "StartOffset",
    "LastTimestamp",
    "Duration(min)",
];

fn hanging(it: &hanging::Hanging) -> Vec<String> {
    vec![
        it.topic.clone(),
        it.partition.to_string(),
        it.producer_id.to_string(),
        it.producer_epoch.to_string(),
        it.coordinator_epoch.to_string(),
        it.start_offset.to_string(),
        it.last_timestamp.to_string(),
        (it.idle_ms / 60_000).to_string(),
    ]
}

fn or_none(value: Option<i64>) -> String {
    value.map_or_else(|| "None".to_owned(), |value| value.to_string())
}

/// Kafka's columns: each as wide as its longest value, and a tab behind it.
fn print(header: &[&str], rows: Vec<Vec<String>>) -> Result<(), Failure> {
    let header = header.iter().map(|&title| title.to_owned()).collect();
    let rows: Vec<Vec<String>> = std::iter::once(header).chain(rows).collect();
    let rows: Vec<Vec<String>> = rows
        .into_iter()
        .map(|row| row.iter().map(|cell| visible(cell).to_string()).collect())
        .collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let widths: Vec<usize> = (0..rows[0].len()).map(|column| width(column).unwrap_or(0)).collect();
    rows.iter().try_for_each(|row| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}\t"));
        line(&cells.collect::<String>())
    })
}
