//! `kraft produce`: lines as records.

mod form;
pub(crate) mod json;
mod lines;

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use kraft_admin::block_on;
use kraft_admin::moment::now_ms;
use kraft_admin::output::{notice, stdout_is_terminal};
use kraft_admin::report::{Context, Failure};
use kraft_client::{Acks, Client, Producer, ProducerConfig};
use kraft_local::target::Target;
use kraft_records::{Codec, NewRecord};

use self::form::Form;
use self::json::JsonLines;
use self::lines::{Chunks, Lines, chunks};

/// The longest line. Brokers accept smaller batches by default (message.max.bytes, 1 MiB), and never more than their
/// largest request.
const MAX_LINE: usize = 100 * 1024 * 1024;

/// Write each line of standard input as a record to a topic
///
/// Ends when all records of the input are acknowledged. Lines end with LF or CRLF. An empty line is an empty record.
/// --timeout-ms is the time for each record.
#[derive(Debug, clap::Args)]
pub struct ProduceArgs {
    /// The topic's name
    topic: String,
    /// Read the lines of this file instead of standard input
    #[arg(long, short)]
    file: Option<PathBuf>,
    #[command(flatten)]
    form: Form,
    #[command(flatten)]
    options: ProducerArgs,
    #[command(flatten)]
    target: Target,
}

/// How to produce; the same for `bench`.
#[derive(Debug, clap::Args)]
pub struct ProducerArgs {
    /// Replicas that must acknowledge a batch: 0 none, 1 the leader, all the whole ISR
    #[arg(long, value_enum, default_value = "all")]
    acks: AcksArg,
    #[arg(long, short = 'z', default_value = "none", value_parser = codec())]
    compression: Codec,
    /// Send all records to this partition
    #[arg(long, short)]
    partition: Option<i32>,
    /// How long a batch waits for more records, in milliseconds
    #[arg(long, value_name = "MS", default_value_t = 5)]
    linger_ms: u64,
    /// A batch's size before compression, in bytes
    #[arg(
        long,
        value_name = "BYTES",
        default_value_t = 128 * 1024,
        value_parser = clap::value_parser!(u32).range(1..=16 * 1024 * 1024)
    )]
    batch_bytes: u32,
    /// Send no producer id and sequence numbers: a retry may write a record twice
    #[arg(long)]
    no_idempotence: bool,
}

fn codec() -> impl clap::builder::TypedValueParser<Value = Codec> {
    PossibleValuesParser::new(Codec::ALL.map(Codec::name)).try_map(|name| name.parse())
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum AcksArg {
    #[value(name = "0", alias = "none")]
    None,
    #[value(name = "1", alias = "leader")]
    Leader,
    #[value(name = "all", alias = "-1")]
    All,
}

impl ProducerArgs {
    pub fn config(&self) -> ProducerConfig {
        let acks = match self.acks {
            AcksArg::None => Acks::None,
            AcksArg::Leader => Acks::Leader,
            AcksArg::All => Acks::All,
        };
        ProducerConfig {
            acks,
            codec: self.compression,
            linger: Duration::from_millis(self.linger_ms),
            batch_bytes: self.batch_bytes as usize,
            // Idempotence needs acks=all.
            idempotent: acks == Acks::All && !self.no_idempotence,
            partition: self.partition,
            ..ProducerConfig::default()
        }
    }
}

pub fn run(args: &ProduceArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    let input = chunks(args.file.as_deref())?;
    block_on(async {
        let sent = produce(args, &client, input).await?;
        if stdout_is_terminal() {
            notice(&format!("{sent} records acknowledged"));
        }
        Ok(())
    })
}

async fn produce(args: &ProduceArgs, client: &Client, input: Chunks) -> Result<u64, Failure> {
    let delivery_timeout = client.options().total_timeout;
    let config = ProducerConfig { delivery_timeout, ..args.options.config() };
    let producer = Producer::open(client, &args.topic, config).await.doing(|| failed(args))?;
    let sent = send_lines(args, &producer, input).await;
    // The records before a bad line are written, too.
    let acknowledged = producer.close().await.doing(|| failed(args))?;
    sent.map(|()| acknowledged)
}

fn failed(args: &ProduceArgs) -> String {
    format!("cannot produce to '{}'", args.topic)
}

async fn send_lines(
    args: &ProduceArgs,
    producer: &Producer,
    mut input: Chunks,
) -> Result<(), Failure> {
    let (mut lines, mut json, mut number) = (Lines::default(), JsonLines::default(), 0);
    let mut send = async |line: &[u8], now_ms| {
        number += 1;
        let send = async |record: NewRecord<'_>| producer.send_record(&record).await;
        let sent = match args.form.json {
            true => json.record(line, now_ms, send).await.map(|sent| sent.unwrap_or(Ok(()))),
            false => args.form.record(line, now_ms, send).await,
        };
        let sent = sent.map_err(|why| {
            Failure::new(failed(args))
                .because(format!("line {number} is not a record: {why}"))
                .next(format!("all lines before it are written: correct it, and continue with 'tail -n +{number}'"))
        });
        sent?.doing(|| failed(args))
    };
    while let Some(chunk) = input.recv().await {
        lines.push(&chunk.doing(|| "cannot read the input".to_owned())?);
        let now_ms = now_ms() as i64;
        while let Some(line) = lines.next() {
            send(line, now_ms).await?;
        }
        if lines.unfinished() > MAX_LINE {
            let why = format!("a line has more than {MAX_LINE} bytes");
            return Err(Failure::new(failed(args)).because(why));
        }
    }
    // The last line may have no newline.
    if lines.unfinished() > 0 {
        lines.push(b"\n");
        send(lines.next().unwrap_or_default(), now_ms() as i64).await?;
    }
    Ok(())
}
