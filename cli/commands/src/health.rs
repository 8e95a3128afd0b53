//! `kraft health`.

use kraft_admin::block_on;
use kraft_admin::health::{Controllers, Health, health};
use kraft_admin::requests::watching::Watching;
use kraft_local::cluster::Cluster;
use kraft_local::target::Target;
use kraft_output::{Failure, OutputArgs, cluster_reminder, counted, or_dash, size, visible};

/// Show what is wrong with a cluster, and the command that mends it
///
/// The exit code is 0 without problems, 3 with some, and 1 if the cluster cannot be asked. Hints
/// do not count. Without an active controller, brokers_alive counts the brokers that respond. A check that the
/// cluster does not permit or offer becomes a hint whose kind begins with "unchecked-".
///
/// JSON: {healthy, brokers, brokers_alive, active_controller, partitions, size_bytes, problems:
/// [{kind, what, next, partitions, offsets: [{partition, broker, first, last}]}], hints}.
#[derive(Debug, clap::Args)]
pub struct HealthArgs {
    #[command(flatten)]
    watching: Watching,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(args: &HealthArgs) -> Result<(), Failure> {
    let (client, controllers) = (args.target.client()?, controllers(&args.target)?);
    let health = block_on(args.watching.show(
        args.output,
        async |_| health(&client, &controllers).await,
        text,
    ))?;
    if health.healthy { Ok(()) } else { Err(Failure::Violation) }
}

fn controllers(target: &Target) -> Result<Controllers, Failure> {
    let timeout = target.timeout();
    if !target.named_brokers()?.is_empty() {
        return Ok(Controllers { local: Vec::new(), access: target.access()?, timeout });
    }
    let cluster = Cluster::load(&target.dir.dir)?;
    Ok(Controllers {
        local: cluster.controllers(),
        access: target.access_or(cluster.access)?,
        timeout,
    })
}

fn text(health: &Health) -> String {
    let mut text = format!(
        "{}: {} of {} {}, active controller {}, {}, {} on disks\n",
        if health.healthy { "healthy" } else { "not healthy" },
        health.brokers_alive,
        counted(health.brokers, "broker"),
        if health.is_leaderless() { "responding" } else { "up" },
        or_dash(health.active_controller),
        counted(health.partitions, "partition"),
        if health.has_sizes() { size(health.size_bytes) } else { "an unknown size".to_owned() },
    );
    for (title, findings) in [("problem", &health.problems), ("hint", &health.hints)] {
        text.extend(
            findings
                .iter()
                .map(|it| format!("{title}: {}\n  next: {}\n", visible(&it.what), it.next)),
        );
    }
    let mut findings = health.problems.iter().chain(&health.hints);
    text.extend(findings.find_map(|finding| cluster_reminder(&finding.next)));
    text
}
