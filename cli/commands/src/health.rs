//! `kraft health`.

use kraft_admin::block_on;
use kraft_admin::health::{Controllers, Health, health};
use kraft_local::cluster::Cluster;
use kraft_local::target::Target;
use kraft_output::{Failure, OutputArgs, counted, or_dash, size, visible};

/// Show what is wrong with a cluster, and the command that mends it
///
/// The exit code is 0 without problems, 3 with some, and 1 if the cluster cannot be asked. Hints
/// do not count. Without an active controller, brokers_alive counts the brokers that respond.
///
/// JSON: {healthy, brokers, brokers_alive, active_controller, partitions, size_bytes, problems:
/// [{kind, what, next, partitions, offsets: [{partition, broker, first, last}]}], hints}.
#[derive(Debug, clap::Args)]
pub struct HealthArgs {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(args: &HealthArgs) -> Result<(), Failure> {
    let health = block_on(health(&args.target.client()?, &controllers(&args.target)?))?;
    let shown = args.output.answer(&health, text);
    if health.healthy { shown } else { Err(Failure::Violation) }
}

fn controllers(target: &Target) -> Result<Controllers, Failure> {
    if !target.named_brokers()?.is_empty() {
        return Ok(Controllers { local: Vec::new(), access: target.access()? });
    }
    let cluster = Cluster::load(&target.dir.dir)?;
    Ok(Controllers { local: cluster.controllers(), access: target.access_or(cluster.access)? })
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
        size(health.size_bytes),
    );
    for (title, findings) in [("problem", &health.problems), ("hint", &health.hints)] {
        text.extend(
            findings
                .iter()
                .map(|it| format!("{title}: {}\n  next: {}\n", visible(&it.what), it.next)),
        );
    }
    text
}
