//! `kraft transactions`.

use std::time::Duration;

use kraft_admin::block_on;
use kraft_admin::placement::Selector;
use kraft_admin::requests::gaps::Gaps;
use kraft_admin::requests::hanging::{self, Hanging, TopicOrPartition};
use kraft_admin::requests::transactions::{self, DescribedTransaction, Transaction};
use kraft_admin::requests::watching::Watching;
use kraft_formats::moment::{duration_ms, iso};
use kraft_local::target::{Action, Target};
use kraft_output::{Failure, OutputArgs, duration, or_dash, table, visible};

/// Find the transaction that holds consumers back, and end hanging ones
///
/// Consumers with isolation.level=read_committed do not read past an open transaction. The coordinator aborts it after
/// its timeout (transaction.timeout.ms of the producer). A hanging transaction has no coordinator that would do so.
///
/// JSON: list: [{transactional_id, state, started_ms, open_ms, timeout_ms, producer_id, producer_epoch, coordinator,
/// partitions}]; describe: the same with written: [{topic, partition, start_offset, held_back}]; find-hanging: [{topic,
/// partition, producer_id, producer_epoch, coordinator_epoch, start_offset, last_timestamp, idle_ms}]; abort: one of
/// these.
#[derive(Debug, clap::Args)]
pub struct TransactionsArgs {
    #[command(subcommand)]
    command: TransactionsCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum TransactionsCommand {
    /// List transactions that have not ended, the oldest first
    #[command(visible_alias = "ls")]
    List {
        /// Also list transactional ids without a transaction
        #[arg(long)]
        all: bool,
        #[command(flatten)]
        watching: Watching,
    },
    /// Show where a transaction begins in each partition, and how many records consumers cannot read
    Describe {
        /// The transactional.id of each producer to show
        #[arg(required = true, value_name = "TRANSACTIONAL_ID")]
        ids: Vec<String>,
        #[command(flatten)]
        watching: Watching,
    },
    /// Find transactions that no coordinator will end
    FindHanging {
        /// The topics or partitions to search [default: all topics]
        #[arg(value_name = "TOPIC[/PARTITION]")]
        places: Vec<Selector>,
        /// Only transactions without a write in this time. It must be longer than any producer's transaction.timeout.ms
        #[arg(long, value_name = "DURATION", default_value = "15m", value_parser = time)]
        max_transaction_timeout: Duration,
    },
    /// End a hanging transaction in one partition, as 'find-hanging' shows it
    Abort {
        /// The partition with the hanging transaction, such as orders/3
        #[arg(value_name = "TOPIC/PARTITION", value_parser = partition)]
        partition: (String, i32),
        /// The offset of its first record
        #[arg(long, value_name = "OFFSET")]
        start_offset: i64,
        /// Only check that it hangs, and that you may abort it
        #[arg(long)]
        dry_run: bool,
    },
}

pub fn run(args: &TransactionsArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    block_on(async {
        match &args.command {
            TransactionsCommand::List { all, watching } => {
                let ask = async |gaps: &mut Gaps| transactions::list(&client, *all, gaps).await;
                watching.show(args.output, ask, |listed| list_table(listed)).await.map(drop)
            }
            TransactionsCommand::Describe { ids, watching } => {
                let ask = async |gaps: &mut Gaps| {
                    transactions::describe_reachable(&client, ids, gaps).await
                };
                let text = |all: &Vec<_>| Vec::from_iter(all.iter().map(describe_table)).join("\n");
                watching.show(args.output, ask, text).await.map(drop)
            }
            TransactionsCommand::FindHanging { places, max_transaction_timeout } => {
                let mut known = Vec::new();
                for place in places {
                    let Selector { topic, index } = place.resolved(&client).await?;
                    known.push(TopicOrPartition { topic, partition: index });
                }
                let (mut gaps, idle) = (Gaps::default(), *max_transaction_timeout);
                let found = hanging::find_reachable(&client, &known, None, idle, &mut gaps).await?;
                args.output.answer(&found, |found| hanging_table(found))?;
                gaps.report()
            }
            TransactionsCommand::Abort { partition: (topic, index), start_offset, dry_run } => {
                let abort = hanging::plan_abort(&client, (topic, *index), *start_offset).await?;
                args.target.before_change(Action::AbortTransaction, &abort.what, *dry_run)?;
                let (aborted, done) = match dry_run {
                    true => (abort.dry_run(&client).await?, "would abort"),
                    false => (abort.carry_out(&client).await?, "aborted"),
                };
                args.output.answer(&aborted, |Hanging { producer_id, .. }| {
                    format!("{done} the transaction of producer {producer_id} in {topic}/{index}")
                })
            }
        }
    })
}

fn partition(text: &str) -> Result<(String, i32), String> {
    let selector: Selector = text.parse()?;
    let Selector { topic, index } = selector.as_partition().unwrap_or(selector);
    Ok((topic, index.ok_or_else(|| format!("'{text}' is not TOPIC/PARTITION"))?))
}

fn time(text: &str) -> Result<Duration, String> {
    let ms = duration_ms(text).and_then(|ms| u64::try_from(ms).ok());
    ms.map(Duration::from_millis).ok_or_else(|| format!("'{text}' is not a time such as 15m"))
}

fn ms(ms: i64) -> String {
    duration(Duration::from_millis(ms.unsigned_abs()))
}

fn list_table(transactions: &[Transaction]) -> String {
    if transactions.is_empty() {
        return "no transactions".to_owned();
    }
    let rows = transactions.iter().map(|it| {
        vec![
            it.transactional_id.clone(),
            it.state.clone(),
            or_dash(it.open_ms.map(ms)),
            ms(it.timeout_ms.into()),
            format!("{} epoch {}", it.producer_id, it.producer_epoch),
            it.coordinator.to_string(),
            it.partitions.join(" "),
        ]
    });
    let columns = [
        "transactional id",
        "state",
        "open for",
        "timeout",
        "producer",
        "coordinator",
        "partitions",
    ];
    table(&columns, rows)
}

fn describe_table(described: &DescribedTransaction) -> String {
    let it = &described.transaction;
    let open = it.open_ms.map(|open| format!(", open for {}", ms(open))).unwrap_or_default();
    let mut text = format!(
        "transactional id {}: {}{open}, timeout {}, producer {} epoch {}, coordinator {}\n",
        visible(&it.transactional_id),
        it.state,
        ms(it.timeout_ms.into()),
        it.producer_id,
        it.producer_epoch,
        it.coordinator,
    );
    if !described.written.is_empty() {
        let rows = described.written.iter().map(|it| {
            vec![
                it.topic.clone(),
                it.partition.to_string(),
                or_dash(it.start_offset),
                it.held_back.map_or_else(|| "?".to_owned(), |records| records.to_string()),
            ]
        });
        text += &table(&["topic", "partition", "start offset", "held back"], rows);
    }
    text
}

fn hanging_table(hanging: &[Hanging]) -> String {
    if hanging.is_empty() {
        return "no hanging transactions".to_owned();
    }
    let rows = hanging.iter().map(|it| {
        vec![
            format!("{}/{}", it.topic, it.partition),
            it.start_offset.to_string(),
            format!("{} epoch {}", it.producer_id, it.producer_epoch),
            iso(it.last_timestamp),
            ms(it.idle_ms),
        ]
    });
    table(&["partition", "start offset", "producer", "last write", "idle for"], rows)
}
