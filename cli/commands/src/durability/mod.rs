//! `kraft durability`: its arguments and its output. `kraft-check` searches, and `kraft-durability` works with real clusters.

mod advice;
mod files;
mod findings;
mod gate;
mod json;
mod text;
mod today;
mod words;

use std::path::PathBuf;

use clap::value_parser;
use kraft_admin::{block_on, config_value};
use kraft_check::durability::{Placement, RuleSet};
use kraft_client::Client;
use kraft_durability::{Assumptions, Cluster, Outage, Survey};
use kraft_local::target::Target;
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::replica::Acks;
use kraft_output::{Context, Failure, OutputArgs, Waivers};

use crate::produce::AcksArg;
use findings::Findings;
use gate::Gate;
use today::Today;

/// Find out how many brokers may lose data before an acknowledged record is lost, and whether a broker can restart now
///
/// kraft durability --replication-factor 3 --set min.insync.replicas=2 --survive-data-loss 1; kraft
/// durability orders -b HOST:PORT; kraft durability --now --without 4 --cluster prod
///
/// A broker loses data by a power failure or a lost disk. Cuts, crashes, restarts and elections do
/// not count for that number. The command only reads from a cluster.
///
/// JSON: {survive, survive_data_loss, bounds, warnings, quorum: {voters, brokers_down, fatal_racks,
/// without_known_rack}, internal_topics: [{topic, replication_factor, min_insync_replicas,
/// fewest_data_losses, brokers_down}], answers: [{topics, replicas, racks, min_insync_replicas, acks,
/// unclean_leader_election, flush, rules, rules_note, data_loss: {fewest, no_loss_below, survives,
/// proved, tolerated_lost_disks, tolerates_all_power_failures, harmless_faults, loss}, evidence, sound, fewest_faults, no_loss_below, survives, copies,
/// brokers_down, writes_without_a_rack, states, seconds, loss: {faults, kinds, record, playable, steps:
/// [{text, action, brokers, record, leader, isr, fenced, logs}]}, improvements: [{change,
/// fewest_data_losses, price, faults, kinds, copies, brokers_down}], demonstration: {story, lost, seen,
/// end}}]}. 'data_loss.fewest' brokers that lose data can lose a record, and one less cannot. Writes go
/// on with 'brokers_down' brokers down. 'fewest', 'fewest_faults' and 'survives' are null if they are unknown.
///
/// JSON with --now: {survive, survive_data_loss, warnings, now: {without, safe, checked_partitions,
/// partitions: [{topic, partition, effect, isr, isr_after, min_insync_replicas}], quorum: {voters,
/// remaining, stays}, unknown, rules, fewest_data_losses, fewest_faults, survives}}. The effects are
/// unclean_election, no_leader, not_enough_replicas, already_stopped and no_margin.
#[derive(Debug, clap::Args)]
pub struct DurabilityArgs {
    /// The topics whose settings are read from the cluster [default: all]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    topics: Vec<String>,
    /// Ask about a topic with so many replicas, without any cluster
    #[arg(
        long,
        value_name = "N",
        value_parser = value_parser!(u8).range(1..=MAX_REPLICAS as i64),
        conflicts_with_all = ["topics", "bootstrap_server", "cluster"]
    )]
    replication_factor: Option<u8>,
    /// The racks of these replicas, assigned round-robin: a,a,b
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "replication_factor", conflicts_with_all = ["topics", "bootstrap_server", "cluster"])]
    racks: Vec<String>,
    /// Assume this value of min.insync.replicas, unclean.leader.election.enable, kraft's log.flush or
    /// Kafka's flush.messages; can be given several times [default: the topic's, or 1, false, and flushing in kraft but not in Kafka]
    #[arg(long, visible_alias = "config", value_name = "KEY=VALUE", value_parser = config_value)]
    set: Vec<(String, String)>,
    /// The producers' acks, which no cluster knows
    #[arg(long, value_enum, default_value = "all", allow_negative_numbers = true)]
    acks: AcksArg,
    /// Whose rules for elections apply [default: the cluster's, or kraft]
    #[arg(long, value_enum)]
    rules: Option<RulesArg>,
    /// Exit with 3 if a record can be lost when so many brokers, or fewer, lose data; with 1 if that is unknown
    #[arg(long, value_name = "N")]
    survive_data_loss: Option<u8>,
    /// The same for faults of any kind. A rack counts as one, and one planned restart is free
    #[arg(long, value_name = "N")]
    survive: Option<u8>,
    /// Exit with 3 unless the settings are sound: nothing that happens to one broker or rack loses a record or stops writes
    #[arg(long, conflicts_with_all = ["now", "without"])]
    sound: bool,
    /// Begin with the current ISRs, and name the partitions without a margin. Exit with 3 if writes have stopped
    #[arg(long, conflicts_with_all = ["replication_factor", "racks", "demonstrate"])]
    now: bool,
    /// As --now, but without this node or rack, also written as node:2 or rack:2; can be given several times. Exit with 3 if writes would stop
    #[arg(long, value_name = "ID|RACK", value_delimiter = ',', conflicts_with_all = ["replication_factor", "racks", "demonstrate"])]
    without: Vec<String>,
    /// Play each story on a temporary local cluster. If one cannot be played, the exit code is 1 instead of 0
    #[arg(long)]
    demonstrate: bool,
    /// Stop a search after so many states. Three replicas need up to 100,000, and a million take about 1 GB
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = value_parser!(u32).range(1..))]
    states: u32,
    /// Write the answers as JSON
    #[arg(long, value_name = "FILE")]
    report_json: Option<PathBuf>,
    /// Write the answers as JUnit XML, with a test case for each topic
    #[arg(long, value_name = "FILE")]
    report_junit: Option<PathBuf>,
    /// Write the answers as one HTML file, with a picture of each story
    #[arg(long, value_name = "FILE")]
    report_html: Option<PathBuf>,
    #[command(flatten)]
    waivers: Waivers,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum RulesArg {
    /// kraft's own
    Kraft,
    /// Apache Kafka with eligible leader replicas, the default of new clusters from 4.1 on
    Kafka,
    /// Apache Kafka 3.x, and later versions without that feature
    KafkaWithoutElr,
}

pub fn run(args: &DurabilityArgs) -> Result<(), Failure> {
    // A wrong path fails before the search, and no failure leaves the report of an earlier run.
    for path in [&args.report_json, &args.report_junit, &args.report_html].into_iter().flatten() {
        std::fs::write(path, "").doing(|| format!("cannot write {}", path.display()))?;
    }
    let data_losses = args.survive_data_loss.map(Gate::DataLosses);
    let gates = Vec::from_iter(data_losses.into_iter().chain(args.survive.map(Gate::Faults)));
    let assumed = assumptions(args)?;
    if args.now || !args.without.is_empty() {
        return ask_about_today(args, &assumed, gates);
    }
    let survey = survey(args, &assumed)?;
    if args.sound || !gates.is_empty() {
        survey.check_writable()?;
    }
    let mut findings =
        Findings::search(survey, args.states as usize, gates, args.sound, args.waivers.clone());
    // The stories are played on temporary clusters.
    kraft_admin::protection::lift();
    let played = if args.demonstrate { block_on(findings.demonstrate()) } else { Ok(()) };
    let document = json::answers(&findings);
    let written =
        write_reports(args, &document, &|| files::junit(&findings), &|| files::html(&findings));
    let shown = args.output.answer(&document, |_| text::all(&findings));
    // A reader that has gone, as `head` does, must not turn a violation into a success.
    written.and(played).and(conclude(&findings)).and(shown)
}

fn ask_about_today(
    args: &DurabilityArgs,
    assumed: &Assumptions,
    gates: Vec<Gate>,
) -> Result<(), Failure> {
    let client = args.target.client()?;
    let outage = block_on(async {
        Outage::of(&client, &read_cluster(args, &client, assumed).await?, &args.without).await
    })?;
    let today = Today::new(outage, gates, args.waivers.clone());
    let document = today.json();
    let written = write_reports(args, &document, &|| today.junit(), &|| today.html());
    let shown = args.output.answer(&document, |_| today.text());
    written.and(today.conclude()).and(shown)
}

fn assumptions(args: &DurabilityArgs) -> Result<Assumptions, Failure> {
    let acks = match args.acks {
        AcksArg::None => Acks::None,
        AcksArg::Leader => Acks::Leader,
        AcksArg::All => Acks::All,
    };
    let rules = args.rules.map(|rules| match rules {
        RulesArg::Kraft => RuleSet::Kraft,
        RulesArg::Kafka => RuleSet::Kafka,
        RulesArg::KafkaWithoutElr => RuleSet::KafkaWithoutElr,
    });
    let mut assumed = Assumptions::new(acks, rules);
    args.set.iter().try_for_each(|(key, value)| assumed.set(key, value))?;
    Ok(assumed)
}

async fn read_cluster(
    args: &DurabilityArgs,
    client: &Client,
    assumed: &Assumptions,
) -> Result<Cluster, Failure> {
    let local = args.target.named_brokers()?.is_empty().then_some(args.target.dir.dir.as_path());
    Cluster::read(client, &args.topics, assumed, local).await
}

fn survey(args: &DurabilityArgs, assumed: &Assumptions) -> Result<Survey, Failure> {
    let Some(replicas) = args.replication_factor.map(usize::from) else {
        let client = args.target.client().map_err(|failure| match args.target.named_brokers() {
            Ok(named) if named.is_empty() && args.topics.is_empty() => failure.next(
                "name a cluster with --bootstrap-server, or ask about settings: kraft durability --replication-factor 3",
            ),
            _ => failure,
        })?;
        return Survey::of(&block_on(read_cluster(args, &client, assumed))?);
    };
    let racks = Vec::from_iter(args.racks.iter().map(|rack| rack.trim().to_owned()));
    if racks.iter().any(String::is_empty) {
        return Err(
            Failure::usage("--racks has an empty name").next("name each rack: --racks a,a,b")
        );
    }
    Ok(Survey::of_settings(assumed.settings(Placement::numbered(replicas, &racks))?))
}

fn write_reports(
    args: &DurabilityArgs,
    document: &serde_json::Value,
    junit: &dyn Fn() -> String,
    html: &dyn Fn() -> String,
) -> Result<(), Failure> {
    let write = |path: &Option<PathBuf>, content: &dyn Fn() -> String| {
        let Some(path) = path else { return Ok(()) };
        std::fs::write(path, content()).doing(|| format!("cannot write {}", path.display()))
    };
    let json = write(&args.report_json, &|| format!("{document:#}\n"));
    json.and(write(&args.report_junit, junit)).and(write(&args.report_html, html))
}

/// The exit code.
fn conclude(findings: &Findings) -> Result<(), Failure> {
    let met = gate::Met { verdicts: &findings.verdicts(), soundness: findings.soundness() };
    findings.judgement().conclude(&met.question())?;
    let mut demonstrations = findings.each.iter().flat_map(|finding| &finding.demonstration);
    match demonstrations.find_map(|(_, played)| played.end.as_ref().err()) {
        Some(why) => Err(Failure::new("a story cannot be played").because(why)),
        None => Ok(()),
    }
}
