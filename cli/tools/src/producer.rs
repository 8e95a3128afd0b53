//! `kafka-console-producer`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use kraft_admin::block_on;
use kraft_admin::protection::Action;
use kraft_admin::signals::Signals;
use kraft_client::{Acks, Client, ClientError, Producer, ProducerConfig, is_unknown_topic};
use kraft_formats::moment::now_ms;
use kraft_output::{Context, Failure, counted, notice, visible};
use kraft_records::{Codec, NewRecord};

use super::connect::Connect;
use super::fault::Fault;
use super::properties::Properties;
use super::reader::{Parts, Reader, lines, pieces};

/// Between two questions whether the topic exists.
const PAUSE: Duration = Duration::from_millis(50);

/// Kafka's kafka-console-producer, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-console-producer")]
pub(crate) struct Args {
    /// The topic to write to
    #[arg(long)]
    topic: String,
    /// A property for parsing the input: parse.key, key.separator, parse.headers,
    /// headers.delimiter, headers.separator, headers.key.separator, null.marker, ignore.error
    #[arg(long, visible_alias = "property", value_name = "KEY=VALUE")]
    reader_property: Vec<String>,
    /// A file with these properties
    #[arg(long, value_name = "FILE")]
    reader_config: Option<PathBuf>,
    #[arg(long, value_name = "CLASS", hide = true)]
    line_reader: Option<String>,
    /// Overrides --command-config: acks, linger.ms, security.protocol ...
    #[arg(long, visible_alias = "producer-property", value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    /// Compress with none, gzip, snappy, lz4 or zstd. Without a value it is gzip
    #[arg(long, value_name = "CODEC", num_args = 0..=1, default_missing_value = "gzip")]
    compression_codec: Option<String>,
    /// The producer's acks: 0, 1, or -1 for all in-sync replicas
    #[arg(long, value_name = "ACKS")]
    request_required_acks: Option<String>,
    /// Wait for each record's acknowledgement, and exit with 1 at any error
    #[arg(long)]
    sync: bool,
    /// The producer's batch.size
    #[arg(long, visible_alias = "max-partition-memory-bytes", value_name = "BYTES")]
    batch_size: Option<usize>,
    /// How long a batch waits for more records
    #[arg(long, value_name = "MS")]
    timeout: Option<u64>,
    /// How long to wait for the cluster and the topic [default: 60000]
    #[arg(long, value_name = "MS")]
    max_block_ms: Option<u64>,
    /// Options that tune Java's client. Records are repeated until delivery.timeout.ms is over
    #[arg(long, hide = true, aliases = [
        "retry-backoff-ms", "request-timeout-ms", "metadata-expiry-ms", "max-memory-bytes", "socket-buffer-size"
    ])]
    message_send_max_retries: Vec<u64>,
    /// An option of Kafka 0.8, without effect
    #[arg(long, hide = true)]
    new_producer: bool,
    #[command(flatten)]
    connect: Connect,
}

/// The records of one run.
struct Sending<'a> {
    args: &'a Args,
    client: Client,
    config: ProducerConfig,
    /// `max.request.size`.
    largest: usize,
    is_round_robin: bool,
    /// Opened for the first record, so that an empty input creates no topic.
    producer: Option<Producer>,
    /// The number of lines that were left out.
    too_large: usize,
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        if let Some(class) =
            self.line_reader.as_ref().filter(|it| !it.ends_with("LineMessageReader"))
        {
            return Err(crate::no_class(class));
        }
        let reader =
            Reader::new(&Properties::of(self.reader_config.as_deref(), &self.reader_property)?)?;
        let chosen = self.connect.choose(&self.command_property, None)?;
        let max_block_ms = self.max_block_ms.or(chosen.properties.number("max.block.ms")?);
        let (mut options, properties) = (chosen.options(max_block_ms)?, chosen.properties);
        // The producer itself waits for brokers that do not respond yet.
        drop(chosen.target.identify());
        chosen.target.before_change(
            Action::Produce,
            &format!("produce to '{}'", self.topic),
            false,
        )?;
        options.client_id = properties.text("client.id", "console-producer");
        let mut sending = Sending {
            args: self,
            client: Client::new(options),
            config: self.config(&properties)?,
            largest: properties.number("max.request.size")?.unwrap_or(1024 * 1024),
            is_round_robin: is_round_robin(&properties)?,
            producer: None,
            too_large: 0,
        };
        block_on(async {
            let mut signals = Signals::catch()?;
            let read = signals.unless(sending.send_all(&reader)).await;
            let read = read.unwrap_or_else(|code| Err(Failure::Command(code).into()));
            // What was read before a wrong line or a signal is sent, too.
            let flushed = signals.unless(sending.flush()).await.map_err(Failure::Command)?;
            match (read, flushed) {
                (Err(Fault::Client(error)), _) | (_, Err(error)) => Err(sending.give_up(error)),
                (Ok(()), Ok(())) if sending.too_large > 0 => Err(Failure::new(format!(
                    "{} above max.request.size, and not sent",
                    counted(sending.too_large, "line")
                ))),
                (read, Ok(())) => Ok(read?),
            }
        })
    }

    fn config(&self, properties: &Properties) -> Result<ProducerConfig, Failure> {
        let acks =
            match self.request_required_acks.as_deref().or(properties.get("acks")).map(str::trim) {
                None | Some("all" | "-1") => Acks::All,
                Some("1" | "leader") => Acks::Leader,
                Some("0" | "none") => Acks::None,
                Some(other) => {
                    return Err(Failure::usage(format!(
                        "acks cannot be '{other}'; expected all, -1, 0 or 1"
                    )));
                }
            };
        let codec = self.compression_codec.as_deref().or(properties.get("compression.type"));
        let codec = codec.unwrap_or("none").trim().parse::<Codec>();
        let linger_ms = self.timeout.or(properties.number("linger.ms")?).unwrap_or(1_000);
        let batch_bytes = self.batch_size.or(properties.number("batch.size")?).unwrap_or(16 * 1024);
        let delivery_ms = properties.number("delivery.timeout.ms")?.unwrap_or(120_000);
        Ok(ProducerConfig {
            acks,
            codec: codec.map_err(|error| Failure::usage("cannot compress").because(error))?,
            linger: Duration::from_millis(linger_ms),
            batch_bytes: batch_bytes.clamp(1, 16 * 1024 * 1024),
            idempotent: acks == Acks::All && properties.flag("enable.idempotence", true),
            delivery_timeout: Duration::from_millis(delivery_ms),
            ..ProducerConfig::default()
        })
    }
}

impl Sending<'_> {
    async fn send_all(&mut self, reader: &Reader) -> Result<(), Fault> {
        let (mut pieces, mut number) = (pieces(), 0_u64);
        while let Some(piece) = pieces.recv().await {
            let piece = piece.doing(|| "cannot read the input".to_owned())?;
            let timestamp_ms = now_ms() as i64;
            for line in lines(&piece) {
                number += 1;
                let missing = |what| {
                    Fault::Said(format!("No {what} found on line number {number}: '{line}'"))
                };
                let Parts { key, value, headers } = reader.parts(line).map_err(missing)?;
                self.send(&NewRecord { timestamp_ms, key, value, headers: &headers }, number)
                    .await?;
            }
        }
        Ok(())
    }

    async fn send(&mut self, record: &NewRecord<'_>, line: u64) -> Result<(), Fault> {
        if record.bound() > self.largest {
            let largest = self.largest;
            let text = format!(
                "RecordTooLargeException: line {line} is above max.request.size ({largest})"
            );
            if self.args.sync {
                return Err(Fault::Said(text));
            }
            notice(&format!("error: {text}, and is not sent"));
            self.too_large += 1;
            return Ok(());
        }
        let producer = match &mut self.producer {
            Some(producer) => producer,
            none => {
                let opened = open(&self.client, &self.args.topic, self.config.clone()).await?;
                none.insert(if self.is_round_robin { opened.round_robin() } else { opened })
            }
        };
        producer.send_record(record).await?;
        if self.args.sync {
            producer.flush().await?;
        }
        Ok(())
    }

    async fn flush(&self) -> Result<(), ClientError> {
        match &self.producer {
            Some(producer) => producer.flush().await,
            None => Ok(()),
        }
    }

    /// Kafka's tool reports each record that fails, goes on, and exits with 0. A script would then take its input for written.
    fn give_up(&self, error: ClientError) -> Failure {
        notice(&format!("ERROR Error when sending message to topic {}", visible(&self.args.topic)));
        Failure::from(Fault::Client(error))
    }
}

fn is_round_robin(properties: &Properties) -> Result<bool, Failure> {
    let class = properties.get("partitioner.class").unwrap_or_default().trim();
    match class.strip_prefix("org.apache.kafka.clients.producer.").unwrap_or(class) {
        // Until Kafka 4 the default had a name.
        "" | "internals.DefaultPartitioner" => Ok(false),
        "RoundRobinPartitioner" => Ok(true),
        _ => Err(crate::no_class(class)),
    }
}

/// Waits for the topic, which the brokers may create.
async fn open(
    client: &Client,
    topic: &str,
    config: ProducerConfig,
) -> Result<Producer, ClientError> {
    let (began, mut is_explained) = (Instant::now(), false);
    loop {
        match client.topic_or_create(topic).await {
            Err(error)
                if is_unknown_topic(&error) && began.elapsed() < client.options().total_timeout => {
            }
            found => return Producer::open(client, &found?.name, config).await,
        }
        if !is_explained && began.elapsed() > Duration::from_secs(3) {
            notice(&format!(
                "waiting: topic '{topic}' does not exist, and the brokers do not create it"
            ));
            is_explained = true;
        }
        tokio::time::sleep(PAUSE).await;
    }
}
