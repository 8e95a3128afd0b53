//! `kraft consume`: records as lines of standard output.

mod begin;
mod share;

use std::cell::Cell;
use std::convert::Infallible;
use std::io::{self, IsTerminal};
use std::rc::Rc;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_admin::pattern::Pattern;
use kraft_admin::registry::Schemas;
use kraft_admin::signals::INTERRUPTED;
use kraft_client::{Client, ClientError, ConsumerConfig, Partitions, Start, TopicMetadata};
use kraft_formats::lines::{LineFormat, LineWriter};
use kraft_formats::moment::now_ms;
use kraft_local::target::{Action, Target};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, Format, command, notice, warn};
use kraft_records::Record;
use kraft_transfer::reading::{self, Origin, Printer, Stop, Subscription, Topics, Until, Wanted};

use self::begin::{Begin, begin, check_offset, ends, until};
use crate::schemas::RegistryArgs;

/// After this time a person may wonder why nothing is printed.
const PATIENCE: Duration = Duration::from_secs(1);

/// Print the records of topics, a line each
///
/// Without options it prints new records until Ctrl-C.  A member of a group commits
/// what it has printed and leaves, also at SIGTERM and when its output is closed.
///
/// JSON, a line for each record: {topic, partition, offset, timestamp_ms, headers: [[key, value]],
/// key, value}. Instead of a key or value that is no text there is 'key_hex' or 'value_hex'. If
/// a header is no text, 'headers_hex' has all headers again. 'kraft produce --json' reads these lines.
///
/// It prints Avro, Protobuf and JSON Schema as plain JSON, by the local cluster's registry or that of --schema-registry or the profile.
/// Other values are raw bytes. Its own JSON then also has
/// value_schema_id, and value_decoded or value_error; likewise for the key.
#[derive(Debug, clap::Args)]
pub struct ConsumeArgs {
    /// The names of the topics
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Each TOPIC is a regular expression for whole names, such as 'orders-.*'. Internal topics are left out
    #[arg(long, short, conflicts_with_all = ["partition", "share"])]
    regex: bool,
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
    /// Only this partition. Can be given several times
    #[arg(long, short, value_name = "N")]
    partition: Vec<i32>,
    /// Begin here: 'start', 'end', an offset of --partition, -5 for the last five offsets of each
    /// partition, or a time: @-10m, @2026-12-24T01:55+01:00, @SECONDS, @MILLISECONDS. '-o json' is '--output json'
    #[arg(long, short, value_parser = begin, allow_negative_numbers = true)]
    offset: Vec<Begin>,
    /// Exit after this number of records
    #[arg(long, short = 'n', visible_short_alias = 'c', value_name = "N")]
    max_messages: Option<u64>,
    /// End at the present end of the log
    #[arg(long, short)]
    exit_at_end: bool,
    /// End each partition before its first record of this time or later: 10m, 2026-12-24T01:55+01:00.
    /// Without --offset it begins with the first record
    #[arg(long, value_name = "TIME", value_parser = until, allow_hyphen_values = true, conflicts_with = "share")]
    until: Option<i64>,
    /// Exit when no record has arrived for this time, in milliseconds
    #[arg(long, value_name = "MS")]
    idle_ms: Option<u64>,
    /// read_committed leaves out records of aborted and open transactions [default: the property isolation.level, or
    /// read_uncommitted]
    #[arg(long, value_enum)]
    isolation_level: Option<IsolationLevel>,
    #[command(flatten)]
    format: LineFormat,
    /// Print the bytes of records with a schema, and not their JSON
    #[arg(long, conflicts_with = "schema_registry")]
    raw: bool,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    target: Target,
}

/// Which records of transactions to read, with Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
#[value(rename_all = "snake_case")]
enum IsolationLevel {
    ReadUncommitted,
    ReadCommitted,
}

pub fn run(args: &ConsumeArgs) -> Result<(), Failure> {
    if args.from_beginning && args.offset.iter().any(|begin| *begin != Begin::Json) {
        return Err(Failure::usage("--from-beginning and --offset name two places to begin"));
    }
    let client = args.target.client()?;
    args.before_consuming()?;
    let mut line = args.format.clone();
    if args.offset.contains(&Begin::Json) {
        line.output = Format::Json;
    }
    let schemas = args.registry.of_records(&args.target)?.filter(|_| !args.raw).map(Schemas::of);
    let (mut lines, has_printed) = (LineWriter::new(line), Cell::new(false));
    let mut format = |out: &mut Vec<u8>, origin: &Origin<'_>, record: &Record<'_>| {
        has_printed.set(true);
        lines.write(out, origin.topic, origin.partition, record, &origin.decoded)
    };
    block_on(async {
        let partitions = args.partitions(&client).await?;
        let mut printer = Printer::new(&mut format, args.max_messages)?;
        printer.schemas = schemas;
        let printed = match &args.share {
            Some(group) => share::consume(args, &client, group, &partitions, &mut printer).await,
            None => tokio::select! {
                printed = consume(args, &client, &partitions, &mut printer) => printed,
                never = explain_silence(args, &has_printed) => match never {},
            },
        };
        printed.or_else(|stop| args.conclude(stop))
    })
}

async fn consume(
    args: &ConsumeArgs,
    client: &Client,
    partitions: &Partitions,
    printer: &mut Printer<'_>,
) -> Result<(), Stop> {
    let (start, committed_only) = (args.start(), args.is_committed_only().map_err(Stop::Failed)?);
    let ends = match args.has_end() {
        true => Some(
            printer
                .signals
                .unless(ends(client, partitions, committed_only, args.until))
                .await
                .map_err(Stop::Signal)??,
        ),
        false => None,
    };
    let wanted = Wanted {
        topics: match args.regex && !args.has_end() {
            true => Topics::Matching(Rc::new(args.matcher().map_err(Stop::Failed)?)),
            false => Topics::Existing(partitions.keys().cloned().collect()),
        },
        partitions: args.partition.clone(),
        start,
        group: args.group.clone(),
        commits: true,
        reset: if matches!(start, Start::Offset(_)) { Start::Earliest } else { start },
        reports_resets: true,
        config: ConsumerConfig { committed_only, ..ConsumerConfig::default() },
    };
    let until = Until { idle: args.idle_ms.map(Duration::from_millis), ends };
    reading::consume(Subscription::new(client.clone(), wanted), printer, &until).await
}

async fn explain_silence(args: &ConsumeArgs, has_printed: &Cell<bool>) -> Infallible {
    tokio::time::sleep(PATIENCE).await;
    if !has_printed.get()
        && args.group.is_none()
        && args.start() == Start::Latest
        && io::stderr().is_terminal()
    {
        notice("waiting for new records; --from-beginning prints those that are there");
    }
    std::future::pending().await
}

impl ConsumeArgs {
    /// A member changes its group. A property never makes this command one, because that would move an application's offsets.
    fn before_consuming(&self) -> Result<(), Failure> {
        let (target, group) = (&self.target, self.group.as_deref().or(self.share.as_deref()));
        target.warn_unless("group.id", group.as_slice(), "pass --group")?;
        if self.start() == Start::Latest {
            target.warn_unless(
                "auto.offset.reset",
                &["latest", "largest", "end"],
                "pass --offset",
            )?;
        }
        if self.until.is_some_and(|time| time > now_ms() as i64) {
            // Still true: it prints all records up to that time that exist.
            warn("--until is in the future; this command ends at the present end of the log");
        }
        if let (Start::Time(start), Some(until)) = (self.start(), self.until)
            && until <= start
        {
            // Still true: no record lies in such a range.
            warn("--until is not later than --offset, so no time lies between them");
        }
        if self.share.is_some() {
            target.warn_unless(
                "isolation.level",
                &[],
                "the group's share.isolation.level counts",
            )?;
        }
        let Some(group) = group else { return Ok(()) };
        target.warn_unless("enable.auto.commit", &["true"], "a member commits what it prints")?;
        // The consumer itself waits for brokers that do not respond yet.
        drop(target.identify());
        target.before_change(Action::Consume, &format!("consume in group '{group}'"), false)
    }

    fn is_committed_only(&self) -> Result<bool, Failure> {
        let level = match (self.isolation_level, self.target.property("isolation.level")?) {
            (None, Some(text)) => Some(clap::ValueEnum::from_str(text, true).map_err(|_| {
                Failure::usage(format!("isolation.level cannot be '{text}'"))
                    .next("write read_committed or read_uncommitted")
            })?),
            (level, _) => level,
        };
        Ok(level == Some(IsolationLevel::ReadCommitted))
    }

    fn has_end(&self) -> bool {
        self.exit_at_end || self.until.is_some()
    }

    fn matcher(&self) -> Result<impl Fn(&TopicMetadata) -> bool + use<>, Failure> {
        let patterns: Result<Vec<_>, _> =
            self.topics.iter().map(|text| Pattern::new(text)).collect();
        let patterns = patterns.map_err(|why| Failure::usage(self.failed()).because(why))?;
        Ok(move |topic: &TopicMetadata| {
            !topic.internal && patterns.iter().any(|pattern| pattern.matches(&topic.name))
        })
    }

    /// Returns the partitions of the topics that match now.
    async fn matching(&self, client: &Client) -> Result<Partitions, Failure> {
        const NONE: &str = "no topic's whole name matches; '.*' stands for any letters";
        if let Start::Offset(_) = self.start() {
            return Err(Failure::usage("an offset belongs to one partition, and not to --regex")
                .next("begin at a time, such as --offset @10m"));
        }
        let matches = self.matcher()?;
        let topics = client.metadata(None).await.doing(|| self.failed())?.topics;
        let indexes = |topic: TopicMetadata| {
            (topic.name, topic.partitions.iter().map(|partition| partition.index).collect())
        };
        let all: Partitions = topics.into_values().filter(matches).map(indexes).collect_by_insert();
        if all.is_empty() && self.has_end() {
            return Err(Failure::new(self.failed()).because(NONE));
        }
        if all.is_empty() {
            // Still true: the command goes on, and reads the topics that appear.
            warn(format!("so far {NONE}"));
            return Ok(all);
        }
        for text in &self.topics {
            if Pattern::new(text).is_ok_and(|pattern| !all.keys().any(|name| pattern.matches(name)))
            {
                // Still true: the command goes on, and reads the topics that appear.
                warn(format!("so far '{text}' matches no topic"));
            }
        }
        Ok(all)
    }

    fn start(&self) -> Start {
        let start = self.offset.iter().find_map(|begin| match begin {
            Begin::At(start) => Some(*start),
            Begin::Json => None,
        });
        let default = if self.from_beginning || self.until.is_some() {
            Start::Earliest
        } else {
            Start::Latest
        };
        start.unwrap_or(default)
    }

    fn failed(&self) -> String {
        let group = self.group.as_ref().map(|it| format!(" in group '{it}'"));
        let group = group.or(self.share.as_ref().map(|it| format!(" in share group '{it}'")));
        format!("cannot consume '{}'{}", self.topics.join("', '"), group.unwrap_or_default())
    }

    /// Those that are to be read, if they exist and have the offset to begin at.
    async fn partitions(&self, client: &Client) -> Result<Partitions, Failure> {
        if self.regex {
            return self.matching(client).await;
        }
        let mut all = Partitions::new();
        for topic in &self.topics {
            let failed = || format!("cannot consume '{topic}'");
            let mut indexes = Vec::from_iter(
                client.topic(topic).await.doing(failed)?.partitions.iter().map(|it| it.index),
            );
            if let Some(&partition) = self.partition.iter().find(|it| !indexes.contains(it)) {
                return Err(ClientError::UnknownPartition { topic: topic.clone(), partition })
                    .doing(failed);
            }
            indexes.retain(|it| self.partition.is_empty() || self.partition.contains(it));
            if let Start::Offset(offset) = self.start() {
                if self.partition.is_empty() && indexes.len() > 1 {
                    return Err(self.needs_partition(topic, offset));
                }
                check_offset(client, topic, &indexes, offset).await?;
            }
            all.insert(topic.clone(), indexes);
        }
        Ok(all)
    }

    fn needs_partition(&self, topic: &str, offset: i64) -> Failure {
        let reset = |group: &String, kind: &str| {
            let reset = command!("kraft groups reset-offsets {}", group).with([
                kind,
                "--topic",
                topic,
                "--to-offset",
                &offset.to_string(),
            ]);
            Failure::usage("a group has an offset in each partition")
                .next(format!("set them with {reset:#}"))
        };
        match (&self.group, &self.share) {
            (Some(group), _) => reset(group, "--create"),
            (_, Some(group)) => reset(group, "--share"),
            _ => Failure::usage("an offset needs its --partition")
                .next("--offset -5 begins five offsets before the end of each partition"),
        }
    }

    fn conclude(&self, stop: Stop) -> Result<(), Failure> {
        match stop {
            Stop::Idle => Ok(()),
            Stop::Signal(INTERRUPTED) if self.group.is_some() || self.share.is_some() => Ok(()),
            Stop::Signal(code) | Stop::Impatience(code) => Err(Failure::Command(code)),
            Stop::Client(error @ ClientError::NoLeader { .. }) => Err(Failure::of_client(self.failed(), &error)
                .next("all its replicas may be down: see 'kraft health'. --partition N reads only other partitions")),
            Stop::Client(error) => Err(error).doing(|| self.failed()),
            // Brokers refuse such a batch, but an old log may contain one.
            Stop::Damage(error, (partition, behind)) => {
                Err(error).doing(|| self.failed()).map_err(|it| {
                    it.next(format!("--partition {partition} --offset {behind} continues after it"))
                })
            }
            Stop::Failed(failure) => Err(failure),
        }
    }
}
