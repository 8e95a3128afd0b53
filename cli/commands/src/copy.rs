//! `kraft copy`: the records of one topic into another.

use std::path::PathBuf;

use kraft_admin::registry::Registry;
use kraft_admin::{block_on, protection};
use kraft_client::{Client, ClientOptions, ConsumerConfig, End, Start, is_unknown_topic};
use kraft_formats::search::SearchArgs;
use kraft_local::target::{Action, Target, broker_address};
use kraft_output::{Context, Failure, Format, OutputArgs, counted, grouped, visible};
use kraft_transfer::copying::{self, Counts, Place, Plan, Translation};
use kraft_transfer::reading::{Group, Selection, Subscription, Topics, Wanted};
use kraft_transfer::schemas::Schemas;

use crate::consume::conclude;
use crate::consume::range::{RangeArgs, Reader};
use crate::schemas::RegistryArgs;

/// Copy or replay the records of a topic into another, also in another cluster
///
/// It copies the committed records up to the present end of the log, with their keys, values, headers and timestamps.
/// They keep their partitions if both topics have as many; otherwise their keys choose them, as in Java.
///
/// JSON: {read, matched, copied, schemas}.
#[derive(Debug, clap::Args)]
pub struct CopyArgs {
    /// The topic to read
    from: String,
    /// The topic to write
    to: String,
    #[command(flatten)]
    range: RangeArgs,
    /// Begin at this group's offsets, and commit them after each write, so that the next run continues. The place to
    /// begin only applies to partitions without one. The group also passes the records that a search leaves out
    #[arg(long, short, conflicts_with = "partition")]
    group: Option<String>,
    /// Create TO if it does not exist, with the partitions, replicas, retention and limits of FROM
    #[arg(long)]
    create: bool,
    /// Give the copies the present time
    #[arg(long)]
    new_timestamps: bool,
    /// Neither decode records with a schema for a search, nor give them ids of the other cluster's registry
    #[arg(long, conflicts_with_all = ["schema_registry", "to_schema_registry"])]
    raw: bool,
    /// Only count the records that would be copied, and check them against the limits of TO
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    other: OtherCluster,
    /// The registry for the schemas of the copies [default: that of the cluster of TO]
    #[arg(long, value_name = "URL")]
    to_schema_registry: Option<String>,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    target: Target,
    /// The format of the counts
    #[arg(long, value_enum, default_value_t, env = "KRAFT_OUTPUT")]
    output: Format,
    #[command(flatten)]
    search: SearchArgs,
}

#[derive(Debug, clap::Args)]
#[group(multiple = false)]
struct OtherCluster {
    /// TO is in the cluster with this name in 'kraft clusters list', whose profile has its login
    #[arg(long, value_name = "NAME")]
    to_cluster: Option<String>,
    /// TO is in the cluster of these brokers, which need no login
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', value_parser = broker_address)]
    to_bootstrap_server: Vec<String>,
    /// TO is in the local cluster in this directory
    #[arg(long, value_name = "DIR")]
    to_dir: Option<PathBuf>,
}

impl OtherCluster {
    fn is_named(&self) -> bool {
        self.to_cluster.is_some() || !self.to_bootstrap_server.is_empty() || self.to_dir.is_some()
    }
}

/// A cluster, with the registry of its records.
struct Side {
    client: Client,
    registry: Option<Registry>,
}

pub fn run(args: &CopyArgs) -> Result<(), Failure> {
    args.range.check()?;
    if args.from == args.to
        && !args.other.is_named()
        && args.group.is_none()
        && args.search.search().is_empty()
    {
        return Err(Failure::usage(args.failed())
            .because("that would double its records")
            .next("name another topic, or another cluster with --to-cluster NAME"));
    }
    let (source, destination, target) = args.sides()?;
    let (counts, result) = block_on(async {
        let plan = args.plan(&source, &destination, &target).await?;
        let mut selection = Selection::of(args.range.max_messages);
        (selection.search, selection.needs_schemas) =
            (args.search.search(), args.search.needs_schemas());
        selection.shows_progress = true;
        let decodes = plan.translation.is_some() || !selection.search.is_empty();
        selection.schemas =
            source.registry.clone().filter(|_| decodes).map(|it| Schemas::of(it.required()));
        copying::copy(args.subscription(&source.client), selection, plan).await
    })?;
    let output =
        OutputArgs { output: if args.range.wants_json() { Format::Json } else { args.output } };
    output.answer(&counts, |counts| args.summary(counts))?;
    result.or_else(|stop| conclude(stop, args.failed()))
}

impl CopyArgs {
    fn failed(&self) -> String {
        format!("cannot copy '{}' to '{}'", self.from, self.to)
    }

    /// A process guards one cluster, which is the one that it writes to. So the change of the source comes first.
    fn sides(&self) -> Result<(Side, Side, Target), Failure> {
        let registry = |args: &RegistryArgs, target| {
            args.of_records(target).map(|it| it.filter(|_| !self.raw))
        };
        let options = self.target.options(self.target.own_access()?)?;
        let of_source = registry(&self.registry, &self.target)?;
        if let Some(group) = &self.group {
            self.target.identify()?;
            self.target.before_change(
                Action::Consume,
                &format!("consume in group '{group}'"),
                self.dry_run,
            )?;
        }
        let OtherCluster { to_cluster, to_bootstrap_server, to_dir } = &self.other;
        let is_same = !self.other.is_named();
        let target = match is_same {
            true => self.target.clone(),
            false => {
                protection::lift();
                self.target.other(to_cluster.clone(), to_bootstrap_server.clone(), to_dir.clone())
            }
        };
        let destination = Side {
            client: target.client()?,
            registry: match self.to_schema_registry.clone() {
                None if is_same => of_source.clone(),
                schema_registry => registry(&RegistryArgs { schema_registry }, &target)?,
            },
        };
        let client = Client::new(ClientOptions { is_guarded: is_same, ..options });
        Ok((Side { client, registry: of_source }, destination, target))
    }

    async fn plan<'a>(
        &'a self,
        source: &'a Side,
        destination: &'a Side,
        target: &Target,
    ) -> Result<Plan<'a>, Failure> {
        let failed = || self.failed();
        let original = source.client.existing_topic(&self.from).await.doing(failed)?;
        let reader = self.group.as_deref().map_or(Reader::Alone, Reader::Group);
        self.range.choose(&source.client, &self.from, original.indexes(), reader).await?;
        let found = match destination.client.existing_topic(&self.to).await {
            Err(error) if is_unknown_topic(&error) && self.create => None,
            Err(error) if is_unknown_topic(&error) => {
                return Err(Failure::new(failed())
                    .because(error)
                    .next("correct its name, or pass --create"));
            }
            found => Some(found.doing(failed)?),
        };
        if found.as_ref().is_some_and(|topic| topic.internal) {
            return Err(
                Failure::new(failed()).because("only the brokers write to an internal topic")
            );
        }
        target.before_change(
            Action::Produce,
            &format!("produce to '{}'", self.to),
            self.dry_run,
        )?;
        let from = Place {
            client: &source.client,
            topic: &self.from,
            partitions: original.partitions.len(),
        };
        let to = match found {
            Some(topic) => Place {
                client: &destination.client,
                topic: &self.to,
                partitions: topic.partitions.len(),
            },
            None => self.create(from, &destination.client).await?,
        };
        let needs_ids = match (&source.registry, &destination.registry) {
            (Some(from), Some(to)) => !to.is_same(from),
            _ => !self.raw && (self.other.is_named() || self.to_schema_registry.is_some()),
        };
        let translation =
            || Translation::new(source.registry.clone(), destination.registry.clone());
        Ok(Plan {
            from,
            to,
            failed: failed(),
            keeps_partitions: from.partitions == to.partitions,
            keeps_timestamps: !self.new_timestamps,
            translation: needs_ids.then(translation),
            is_dry_run: self.dry_run,
        })
    }

    /// In a dry run the original stands for the new topic, which would have the same limits.
    async fn create<'a>(
        &'a self,
        from: Place<'a>,
        client: &'a Client,
    ) -> Result<Place<'a>, Failure> {
        let failed = || format!("cannot create topic '{}'", self.to);
        let topic = copying::topic_like(from, client, &self.to).await.doing(failed)?;
        client.create_topic(&topic, self.dry_run).await.doing(failed)?;
        Ok(if self.dry_run { from } else { Place { client, topic: &self.to, ..from } })
    }

    fn subscription(&self, client: &Client) -> Subscription {
        let wanted = Wanted {
            topics: Topics::Existing(vec![self.from.clone()]),
            partitions: self.range.partition.clone(),
            start: self.range.start().unwrap_or(Start::Earliest),
            group: match self.group.clone() {
                Some(name) if self.dry_run => Group::Guest(name),
                Some(name) => Group::OnlyMember(name),
                None => Group::None,
            },
            idle: None,
            patience: client.options().total_timeout,
            config: ConsumerConfig {
                committed_only: true,
                end: Some(End { is_stable: false, before_ms: self.range.until }),
                reset: Some(Start::Earliest),
                ..ConsumerConfig::default()
            },
        };
        Subscription::new(client.clone(), wanted)
    }

    fn summary(&self, counts: &Counts) -> String {
        let (done, count) =
            if self.dry_run { ("would copy", counts.matched) } else { ("copied", counts.copied) };
        let mut text = format!(
            "{done} {} of {} from '{}' to '{}'",
            grouped(count),
            counted(counts.read as usize, "record"),
            self.from,
            self.to
        );
        if counts.schemas > 0 {
            text += &format!(", with {}", counted(counts.schemas, "schema"));
        }
        visible(&text)
    }
}
