//! `kraft consume`: records as lines of standard output.

mod begin;
mod group;
mod printer;
mod share;
mod template;

use std::io::{self, BufWriter, IsTerminal, StdoutLock};
use std::time::{Duration, Instant};

use futures_util::future::select_all;
use kraft_admin::block_on;
use kraft_admin::output::{Format, notice};
use kraft_admin::report::{Context, Failure};
use kraft_client::{Client, Consumer, ConsumerConfig, Fetched, Start};
use kraft_local::target::Target;

use self::begin::{Begin, begin};
use self::printer::{Ends, LineFormat, Printer};

/// Output is flushed at least this often, so that records of a slow topic appear at once.
const FLUSH: Duration = Duration::from_millis(50);
/// After this time a person may wonder why nothing is printed.
const PATIENCE: Duration = Duration::from_secs(1);

/// Print the records of topics, a line each
///
/// Without options it prints new records until Ctrl-C. Values are raw bytes.
///
/// JSON, a line for each record: {topic, partition, offset, timestamp_ms, headers: [[key, value]],
/// key, value}. Instead of a key or value that is no text there is 'key_hex' or 'value_hex'. If
/// a header is no text, 'headers_hex' has all headers again. 'kraft produce --json' reads these lines.
#[derive(Debug, clap::Args)]
pub struct ConsumeArgs {
    /// Their names
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Begin with the first record of the log
    #[arg(long)]
    from_beginning: bool,
    /// Consume as a member of this group: share its partitions, and continue at its committed
    /// offsets. The other options only apply to partitions without one
    #[arg(long, short, value_name = "GROUP", conflicts_with = "partition")]
    group: Option<String>,
    /// Consume as a member of this share group: each record goes to one member, and is accepted when it
    /// is printed, so use -n instead of '| head'. The place to begin only applies to partitions that the
    /// group has not read, and its share.isolation.level replaces --isolation-level
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["group", "partition", "isolation_level"])]
    share: Option<String>,
    /// Only this partition. Can be repeated
    #[arg(long, short, value_name = "N")]
    partition: Vec<i32>,
    /// Begin here: 'start', 'end', an offset of --partition, -5 for the last five records of each
    /// partition, or a time: @-10m, @2026-12-24T01:55, @MILLISECONDS. '-o json' is '--output json'
    #[arg(long, short, value_parser = begin, allow_negative_numbers = true)]
    offset: Vec<Begin>,
    /// Exit after this number of records
    #[arg(long, short = 'n', value_name = "N")]
    max_messages: Option<u64>,
    /// End at the present end of the log
    #[arg(long, short)]
    exit_at_end: bool,
    /// Exit when no record has arrived for this time, in milliseconds
    #[arg(long, value_name = "MS")]
    idle_ms: Option<u64>,
    /// read_committed leaves out records of aborted and open transactions
    #[arg(long, value_enum, default_value_t)]
    isolation_level: IsolationLevel,
    #[command(flatten)]
    format: LineFormat,
    #[command(flatten)]
    target: Target,
}

/// Which records of transactions to read, with Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, clap::ValueEnum)]
#[value(rename_all = "snake_case")]
enum IsolationLevel {
    #[default]
    ReadUncommitted,
    ReadCommitted,
}

pub fn run(args: &ConsumeArgs) -> Result<(), Failure> {
    if args.from_beginning && args.offset.iter().any(|begin| *begin != Begin::Json) {
        return Err(Failure::usage("--from-beginning and --offset name two places to begin"));
    }
    if matches!(args.start(), Start::Offset(_)) && args.share.is_some() {
        return Err(Failure::usage("a share group has an offset in each partition")
            .next("set them with 'kraft groups reset-offsets GROUP --to-offset N'"));
    }
    if matches!(args.start(), Start::Offset(_)) && args.partition.is_empty() {
        return Err(Failure::usage("an offset needs its --partition")
            .next("--offset -5 begins five records before the end of each partition"));
    }
    let client = args.target.client()?;
    block_on(async {
        match (&args.group, &args.share) {
            (Some(group), _) => group::consume(args, &client, group).await,
            (_, Some(group)) => share::consume(args, &client, group).await,
            _ => consume(args, &client).await,
        }
    })
}

impl ConsumeArgs {
    fn start(&self) -> Start {
        let start = self.offset.iter().find_map(|begin| match begin {
            Begin::At(start) => Some(*start),
            Begin::Json => None,
        });
        let default = if self.from_beginning { Start::Earliest } else { Start::Latest };
        start.unwrap_or(default)
    }

    fn config(&self) -> ConsumerConfig {
        let committed_only = self.isolation_level == IsolationLevel::ReadCommitted;
        ConsumerConfig { committed_only, ..ConsumerConfig::default() }
    }

    fn printer(&self) -> Printer<BufWriter<StdoutLock<'static>>> {
        let out = BufWriter::with_capacity(256 * 1024, io::stdout().lock());
        let mut format = self.format.clone();
        if self.offset.contains(&Begin::Json) {
            format.output = Format::Json;
        }
        Printer::new(out, format, self.max_messages)
    }
}

impl ConsumeArgs {
    /// Whether no record has arrived for --idle-ms.
    fn is_idle(&self, last: Instant) -> bool {
        self.idle_ms.is_some_and(|limit| last.elapsed() >= Duration::from_millis(limit))
    }
}

/// The consumer of one of the topics.
struct Reading<'a> {
    topic: &'a str,
    consumer: Consumer,
    ends: Option<Ends>,
}

impl<'a> Reading<'a> {
    async fn open(
        args: &ConsumeArgs,
        client: &Client,
        topic: &'a str,
    ) -> Result<Reading<'a>, Failure> {
        let failed = || format!("cannot consume '{topic}'");
        let config = args.config();
        let opened = Consumer::open(client, topic, &args.partition, args.start(), config);
        let consumer = opened.await.doing(failed)?;
        let ends =
            if args.exit_at_end { Some(consumer.end_offsets().await.doing(failed)?) } else { None };
        Ok(Reading { topic, consumer, ends })
    }

    fn is_done(&self) -> bool {
        self.ends.as_ref().is_some_and(|ends| self.consumer.has_reached(ends))
    }

    async fn next(&mut self) -> Result<(&'a str, Option<Ends>, Fetched), Failure> {
        let fetched = self.consumer.next().await;
        let fetched = fetched.doing(|| format!("cannot consume '{}'", self.topic))?;
        Ok((self.topic, self.ends.clone(), fetched))
    }
}

async fn consume(args: &ConsumeArgs, client: &Client) -> Result<(), Failure> {
    let mut readings = Vec::new();
    for topic in &args.topics {
        readings.push(Reading::open(args, client, topic).await?);
    }
    let mut printer = args.printer();
    let (mut last, mut is_explained) = (Instant::now(), !io::stderr().is_terminal());
    while !printer.is_full() && !readings.iter().all(Reading::is_done) {
        let reading = readings.iter_mut().filter(|reading| !reading.is_done());
        let next = select_all(reading.map(|reading| Box::pin(reading.next())));
        match tokio::time::timeout(FLUSH, next).await {
            Ok((fetched, ..)) => {
                let (topic, ends, fetched) = fetched?;
                printer.print(topic, &fetched, ends.as_ref())?;
                (last, is_explained) = (Instant::now(), true);
            }
            Err(_) => printer.flush()?,
        }
        if args.is_idle(last) {
            break;
        }
        if !is_explained && last.elapsed() >= PATIENCE {
            notice("waiting for new records; --from-beginning prints those that are there");
            is_explained = true;
        }
    }
    printer.flush()
}
