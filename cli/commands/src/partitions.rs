//! `kraft partitions`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_admin::block_on;
use kraft_admin::placement::{
    self, Partition, Selector, Survey, elections, file, named, plans, some, throttle,
};
use kraft_admin::requests::preconditions::check_cluster_change;
use kraft_client::{Client, ElectionType, PartitionName};
use kraft_local::target::{Action, Target};
use kraft_output::{
    Context, Failure, OutputArgs, counted, list, notice, or_dash, or_unknown, size, table,
};
use serde::Serialize;

use super::balance::run_plan;
use super::moving::MoveArgs;

/// List and reassign partitions, cancel reassignments, and elect leaders
///
/// PARTITIONS are topics, or single partitions such as orders/0.
///
/// JSON: list: {version, partitions: [{topic, partition, leader, replicas, isr, adding, removing,
/// min_isr, size_bytes}]}, which 'move --file' and kafka-reassign-partitions read; move: as 'kraft
/// balance'; cancel, elect: {partitions: [TOPIC/NUMBER], dry_run}.
#[derive(Debug, clap::Args)]
pub struct PartitionsArgs {
    #[command(subcommand)]
    command: PartitionsCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum PartitionsCommand {
    /// Show leaders, replicas, sizes and running reassignments
    #[command(visible_alias = "ls")]
    List(ListArgs),
    /// Reassign partitions, and wait until their replicas have moved: kraft partitions move
    /// orders/0 --to 5,6,7
    ///
    /// Ctrl-C cancels the running reassignments.
    Move {
        /// The topics to move, or single partitions such as orders/0
        #[arg(required_unless_present = "file", requires = "to")]
        partitions: Vec<Selector>,
        /// The ids of the new replicas' brokers, comma-separated. The first one will lead
        #[arg(long, value_name = "BROKERS", value_delimiter = ',')]
        to: Vec<i32>,
        /// The JSON of kafka-reassign-partitions, or - for standard input
        #[arg(long, short, conflicts_with_all = ["partitions", "to"])]
        file: Option<PathBuf>,
        #[command(flatten)]
        moving: MoveArgs,
    },
    /// Cancel reassignments: partitions return to their old replicas. If none is left, remove the throttles
    Cancel(Chosen),
    /// Elect the preferred leader of partitions, which is their first replica
    Elect {
        #[command(flatten)]
        chosen: Chosen,
        /// Instead give partitions without a leader any replica that runs. This loses the records that it does not have
        #[arg(long, requires = "partitions")]
        unclean: bool,
    },
}

#[derive(Debug, clap::Args)]
struct ListArgs {
    /// Topics, or single partitions such as orders/0 [default: all, without internal topics]
    partitions: Vec<Selector>,
    /// Include internal topics, as --broker and --moving do
    #[arg(long)]
    internal: bool,
    /// Only the partitions with a replica on this broker
    #[arg(long)]
    broker: Option<i32>,
    /// Only the partitions that are being reassigned
    #[arg(long)]
    moving: bool,
}

#[derive(Debug, clap::Args)]
struct Chosen {
    /// Topics, or single partitions such as orders/0 [default: all]
    partitions: Vec<Selector>,
    /// Only show the partitions
    #[arg(long)]
    dry_run: bool,
}

#[derive(Serialize)]
struct Listed<'a> {
    version: u32,
    partitions: Vec<Row<'a>>,
}

#[derive(Serialize)]
struct Row<'a> {
    topic: &'a str,
    partition: i32,
    #[serde(flatten)]
    state: &'a Partition,
}

pub fn run(args: &PartitionsArgs) -> Result<(), Failure> {
    let (client, output) = (args.target.client()?, args.output);
    block_on(async {
        let survey = match args.command {
            PartitionsCommand::List(_) => Survey::to_show(&client).await?,
            _ => Survey::of(&client).await?,
        };
        match &args.command {
            PartitionsCommand::List(wanted) => wanted.show(&survey, output),
            PartitionsCommand::Move { partitions, to, file, moving } => {
                let targets = match file {
                    Some(path) => file::targets(&client, path).await?,
                    None => survey
                        .select(partitions)?
                        .into_keys()
                        .map(|name| (name.clone(), to.clone()))
                        .collect(),
                };
                let plan = plans::given(&survey, targets)?;
                let what = format!("move {}", counted(plan.partitions.len(), "partition"));
                run_plan(&args.target, &client, &plan, &what, *moving, output).await
            }
            PartitionsCommand::Cancel(chosen) => chosen.cancel(&client, &survey, args).await,
            PartitionsCommand::Elect { chosen, unclean } => {
                chosen.elect(&client, &survey, *unclean, args).await
            }
        }
    })
}

impl ListArgs {
    fn show(&self, survey: &Survey, output: OutputArgs) -> Result<(), Failure> {
        self.broker.map(|id| survey.check_broker(id)).transpose()?;
        let has_internal =
            self.internal || self.moving || self.broker.is_some() || !self.partitions.is_empty();
        let mut shown = survey.select(&self.partitions)?;
        shown.retain(|_, it| {
            (has_internal || !it.is_internal)
                && (!self.moving || it.is_moving())
                && self.broker.is_none_or(|id| it.replicas.contains(&id))
        });
        let partitions = shown.iter().map(|((topic, partition), state)| Row {
            topic,
            partition: *partition,
            state,
        });
        output.answer(&Listed { version: 1, partitions: partitions.collect() }, |_| {
            let rows = shown.iter().map(|(name, it)| {
                let copied =
                    it.adding.iter().map(|&id| survey.disks.size(name, id).unwrap_or(0)).min();
                let copied =
                    copied.map(|bytes| format!(" ({} copied)", size(bytes))).unwrap_or_default();
                let moving = it.is_moving().then(|| format!("{}{copied}", list(&it.target())));
                vec![
                    named(name),
                    or_dash(it.leader),
                    list(&it.replicas),
                    list(&it.isr),
                    or_unknown(it.size_bytes.map(size)),
                    or_dash(moving),
                ]
            });
            match shown.is_empty() {
                true => "no partitions".to_owned(),
                false => {
                    table(&["partition", "leader", "replicas", "isr", "size", "moving to"], rows)
                }
            }
        })
    }
}

impl Chosen {
    fn those(
        &self,
        survey: &Survey,
        holds: impl Fn(&Partition) -> bool,
    ) -> Result<Vec<PartitionName>, Failure> {
        Ok(survey
            .select(&self.partitions)?
            .into_iter()
            .filter(|(_, it)| holds(it))
            .map(|(name, _)| name.clone())
            .collect())
    }

    async fn cancel(
        &self,
        client: &Client,
        survey: &Survey,
        args: &PartitionsArgs,
    ) -> Result<(), Failure> {
        let mut moving = self.those(survey, Partition::is_moving)?;
        let are_the_last = moving.len() == survey.those(Partition::is_moving).len();
        let what = "cancel the reassignments";
        if !moving.is_empty() {
            check_cluster_change(client, what, self.dry_run).await?;
        }
        let failed = || "cannot remove the throttles".to_owned();
        let topics = throttle::topics_of_moves(client).await.doing(failed)?;
        args.target.before_change(Action::CancelReassignment, what, self.dry_run)?;
        if !self.dry_run {
            moving = placement::cancel(client, moving).await?;
        }
        let shown = self.report(&moving, "move", "cancelled", args.output);
        if are_the_last && !topics.is_empty() {
            if !self.dry_run {
                throttle::clear(client, &topics).await.doing(failed)?;
            }
            let done = if self.dry_run { "would remove" } else { "removed" };
            notice(&format!("{done} the throttle of {}", counted(topics.len(), "topic")));
        }
        shown
    }

    /// A partition that cannot get its leader does not keep the others from theirs.
    async fn elect(
        &self,
        client: &Client,
        survey: &Survey,
        unclean: bool,
        args: &PartitionsArgs,
    ) -> Result<(), Failure> {
        let due = self.those(survey, |state| {
            state.leader.is_none() || (!unclean && state.leader != state.replicas.first().copied())
        })?;
        let (kind, what) = match unclean {
            true => (ElectionType::Unclean, "elect leaders that may be missing records"),
            false => (ElectionType::Preferred, "elect leaders"),
        };
        if !due.is_empty() {
            check_cluster_change(client, what, self.dry_run).await?;
            args.target.before_change(Action::Elect(kind), what, self.dry_run)?;
        }
        let outcomes = match self.dry_run {
            true => elections::foresee(survey, kind, &due),
            false => elections::elect(client, kind, &due).await?,
        };
        let (mut elected, mut refused) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for (name, outcome) in outcomes {
            match outcome {
                Ok(()) => elected.push(name),
                Err(error) => refused.entry(error.to_string()).or_default().push(name),
            }
        }
        let mut result = self.report(&elected, "leader", "elected", args.output);
        for (why, names) in refused {
            let failure = Failure::new(format!("cannot elect a leader for {}", some(&names)));
            result = Err(failure.because(why).next("see 'kraft health'").printed());
        }
        result
    }

    fn report(
        &self,
        partitions: &[PartitionName],
        noun: &str,
        done: &str,
        output: OutputArgs,
    ) -> Result<(), Failure> {
        let json = serde_json::json!({"partitions": Vec::from_iter(partitions.iter().map(named)), "dry_run": self.dry_run});
        output.answer(&json, |_| {
            match (partitions.len(), if self.dry_run { "would be " } else { "" }) {
                (0, mood) => format!("no {noun} {mood}{done}"),
                (count, mood) => {
                    format!("{} {mood}{done}: {}", counted(count, noun), some(partitions))
                }
            }
        })
    }
}
