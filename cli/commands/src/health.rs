//! `kraft health`.

use kraft_admin::block_on;
use kraft_admin::health::{Controllers, Health, health};
use kraft_admin::requests::watching::Watching;
use kraft_local::cluster::{Cluster, Diagnosis, diagnose, with_causes};
use kraft_local::target::Target;
use kraft_output::{
    Failure, Gap, Judgement, OutputArgs, Verdict, Waivers, cluster_reminder, counted, or_dash,
    size, visible,
};
use serde::Serialize;

/// Check a cluster's health, and show the command that fixes each problem
///
/// The exit code is 0 without problems, 3 with some, and 1 if the cluster cannot be asked, or does not permit or offer
/// a check. Such a gap is a hint whose kind begins with "unchecked-"; other hints do not count.
/// Without an active controller, brokers_alive counts the brokers that respond.
///
/// JSON: {healthy, verdict, gaps, waived, brokers, brokers_alive, active_controller, partitions, size_bytes, problems:
/// [{kind, what, next, partitions, offsets: [{partition, broker, first, last}]}], hints, causes,
/// system: {vendor, has_zookeeper, caps_min_isr, has_elr, shows_isr}}. The vendor is kraft, apache-kafka,
/// confluent-cloud, redpanda, automq or unknown, and a fact that the cluster does not show is null.
/// For a local cluster, 'causes' is as in 'kraft status'.
#[derive(Debug, clap::Args)]
pub struct HealthArgs {
    #[command(flatten)]
    watching: Watching,
    #[command(flatten)]
    waivers: Waivers,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Serialize)]
struct Answer {
    #[serde(flatten)]
    health: Health,
    /// What the files and processes of a local cluster show.
    causes: Diagnosis,
    #[serde(flatten)]
    judgement: Judgement,
}

impl Answer {
    fn of(health: Health, causes: Result<Diagnosis, Failure>, waivers: &Waivers) -> Answer {
        let unexamined = causes.as_ref().err().map(|failure| {
            Gap::new("unchecked-nodes", format!("the nodes are not examined: {}", failure.reason()))
        });
        let judgement = waivers.judge(!health.healthy, health.gaps().chain(unexamined));
        let health = Health { healthy: judgement.verdict() == Verdict::Held, ..health };
        Answer { health, causes: causes.unwrap_or_default(), judgement }
    }
}

pub fn run(args: &HealthArgs) -> Result<(), Failure> {
    let (client, dir) = (args.target.client()?, &args.target.dir.dir);
    let is_local = args.target.named_brokers()?.is_empty();
    let local = is_local.then(|| Cluster::load(dir)).transpose()?;
    let controllers = controllers(&args.target, local.as_ref())?;
    let ask = async || {
        let health = health(&client, &controllers).await;
        let Some(cluster) = local.as_ref().map(|cluster| cluster.latest(dir)) else {
            return Ok(Answer::of(health?, Ok(Diagnosis::default()), &args.waivers));
        };
        let health = health.map_err(|failure| with_causes(failure, dir, &cluster))?;
        Ok(Answer::of(health, diagnose(dir, &cluster), &args.waivers))
    };
    let answer = block_on(args.watching.show(args.output, async |_| ask().await, text))?;
    answer.judgement.conclude("cannot tell whether the cluster is healthy")
}

fn controllers(target: &Target, local: Option<&Cluster>) -> Result<Controllers, Failure> {
    let timeout = target.timeout();
    let Some(cluster) = local else {
        return Ok(Controllers { local: Vec::new(), access: target.access()?, timeout });
    };
    Ok(Controllers {
        local: cluster.controllers(),
        access: target.access_or(cluster.access.clone())?,
        timeout,
    })
}

fn verdict(health: &Health, judgement: &Judgement) -> String {
    match judgement.verdict() {
        Verdict::Broken => "not healthy".to_owned(),
        Verdict::NotJudged => "not judged".to_owned(),
        Verdict::Held if health.gaps().next().is_some() => {
            format!("healthy as far as {} shows", health.system)
        }
        Verdict::Held => "healthy".to_owned(),
    }
}

fn text(Answer { health, causes, judgement }: &Answer) -> String {
    let mut text = format!(
        "{}: {} of {} {}, active controller {}, {}, {} on disks\n",
        verdict(health, judgement),
        health.brokers_alive,
        counted(health.brokers, "broker"),
        if health.is_leaderless() { "responding" } else { "up" },
        or_dash(health.active_controller),
        counted(health.partitions, "partition"),
        if health.has_sizes() { size(health.size_bytes) } else { "an unknown size".to_owned() },
    );
    text += &causes.text();
    for (title, findings) in [("problem", &health.problems), ("hint", &health.hints)] {
        text.extend(
            findings
                .iter()
                .map(|it| format!("{title}: {}\n  next: {}\n", visible(&it.what), it.next)),
        );
    }
    let mut findings = health.problems.iter().chain(&health.hints);
    let reminder = findings.find_map(|finding| cluster_reminder(&finding.next));
    let reminder = reminder.filter(|reminder| !text.contains(reminder));
    text.extend(reminder);
    text
}
