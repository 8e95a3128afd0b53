//! `kraft status`.

mod properties;

use std::path::Path;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_local::cluster::{Cluster, LastExit, ask_report, diagnose, has_report};
use kraft_local::status::{ClusterStatus, Partitions};
use kraft_local::target::{Dir, warn_of_remote_variable};
use kraft_local::verify::{ClusterRef, verify};
use kraft_output::{Failure, OutputArgs, Waivers, duration, line, or_dash, table, visible, warn};
use kraft_storage::Depth;

use crate::logs;
use crate::report::{self, Allowed, allowed};
use kraft_local::chaos::{self, Schedule};
use properties::Dialect;

/// Show the nodes of the cluster in --dir: their state, their uptime, and the reason if one is down
///
/// The active controller has a star.
///
/// JSON: {cluster_id, bootstrap: [HOST:PORT], page, schema_registry, supervisor_pid, active_controller, partitions:
/// {count, waiting: [TEXT], stuck: [TEXT]}, faults: [TEXT], nodes: [{id, roles: [ROLE], pid,
/// state, network, uptime_ms, listeners: [LISTENER], restarts, last_exit: {at_ms, code, signal, log}}],
/// causes: [{kind, node, what, next}], verify}. 'causes' says why the cluster is unavailable.
/// 'state' is running, paused, down, restarting, or held (after 'kraft kill --stay-down');
/// 'network' is null, or says what 'kraft cut' and 'slow' have done.
/// With --verify, 'verify' is {acknowledged: {records, lost: [{topic, partition, offsets: [{first, last}]}],
/// loss_allowed}, high_watermark, invariants: [{about, invariant, checked, of, verdict,
/// violations, more}], not_checked: [{why, what}]}; 'verdict' is holds, violated or
/// nothing-to-check.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("verification").multiple(true))]
pub struct StatusArgs {
    /// Check that no record is lost that was acknowledged with acks=all, and that the electable replicas agree. The
    /// exit code is 3 for a violation, and 1 if something cannot be checked
    ///
    /// Compares the logs with the brokers' ledger of acknowledgements, and checks the invariants of 'kraft check' on
    /// them. Waits up to 30 s for nodes and partitions that recover from a fault. Changes nothing.
    #[arg(long, group = "verification")]
    verify: bool,
    /// As --verify, and also check the checksum of every record batch on every electable replica
    #[arg(long, group = "verification")]
    verify_checksums: bool,
    /// With acknowledged-loss, --verify names lost records, but does not fail for them. The kinds of 'kraft report' have no effect here
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = allowed(), hide_possible_values = true, requires = "verification")]
    allow: Vec<Allowed>,
    #[command(flatten)]
    waivers: Waivers,
    /// For a failed test: add each node's last log lines and the findings, always as text. Ends the chaos, to list its faults
    #[arg(long, conflicts_with_all = ["verify", "verify_checksums"])]
    diagnose: bool,
    /// Print only the properties with which such a client connects. JSON: {KEY: VALUE}
    #[arg(long, value_name = "CLIENT", conflicts_with_all = ["verify", "verify_checksums", "diagnose"])]
    properties: Option<Dialect>,
    /// The user of these properties in a secure cluster, such as app [default: the super user, with a certificate]
    #[arg(long, value_name = "NAME", requires = "properties")]
    user: Option<String>,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(args: &StatusArgs) -> Result<(), Failure> {
    let cluster = Cluster::load(&args.dir.dir)?;
    if let Some(dialect) = args.properties {
        let properties = dialect.properties(&args.dir.dir, &cluster, args.user.as_deref())?;
        return args.output.answer(&properties, |properties| dialect.text(properties));
    }
    if !args.dir.is_named() {
        warn_of_remote_variable();
    }
    let mut status = ClusterStatus::of(&args.dir.dir, &cluster)?;
    // Still true: the table shows what is known of each node, and --verify has its own judgement.
    status.doubts.iter().for_each(warn);
    if status.supervisor_pid.is_some() {
        block_on(async {
            status.ask(&cluster).await;
            Ok(())
        })?;
    }
    status.causes = diagnose(&args.dir.dir, &cluster)?;
    if args.diagnose {
        line(status_text(&status).trim_end())?;
        return print_evidence(&args.dir.dir, &cluster);
    }
    if args.verify || args.verify_checksums {
        let local = ClusterRef { dir: &args.dir.dir, cluster: &cluster };
        let depth = if args.verify_checksums { Depth::Checksums } else { Depth::Headers };
        let allows_loss = args.allow.contains(&Allowed::AcknowledgedLoss);
        status.verify = Some(block_on(verify(local, depth))?.allowing_loss(allows_loss));
    }
    let printed = args.output.answer(&status, status_text);
    // A reader that has gone, as `head` does, must not turn a violation into a success.
    status.verify.map_or(Ok(()), |report| report.conclude(&args.waivers)).and(printed)
}

fn print_evidence(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    logs::print_ends(dir, cluster)?;
    if !has_report(dir) {
        return line("\nthe clients were not observed: the option 'report' finds their mistakes");
    }
    let found = serde_json::from_slice(&ask_report(dir, false)?);
    let found = found.map_err(|why| Failure::new("cannot read the report").because(why))?;
    line(&format!("\n{}", report::text(&found).trim_end()))?;
    print_chaos(dir)
}

/// Prints the seed and the faults of the chaos, if there is one. They are known only when it has ended.
pub(crate) fn print_chaos(dir: &Path) -> Result<(), Failure> {
    chaos::end_in(dir)?;
    Schedule::load(dir).map_or(Ok(()), |it| line(&format!("\n{}", it.text(true).trim_end())))
}

fn status_text(status: &ClusterStatus) -> String {
    let supervisor = match status.supervisor_pid {
        Some(pid) => format!("supervisor pid {pid}"),
        None if status.in_containers => "not running ('kraft compose up' starts it)".to_owned(),
        None => "not running ('kraft up' starts it)".to_owned(),
    };
    let place = match status.bootstrap.join(",") {
        none if none.is_empty() => "of controllers only".to_owned(),
        bootstrap => format!("at {bootstrap}"),
    };
    let table = node_table(status);
    let verified = status.verify.as_ref().map(|report| format!("\n{}\n", report.text()));
    let verified = verified.unwrap_or_default();
    let page = status.page.as_ref().map(|page| format!("\nlive page: {page}")).unwrap_or_default();
    let health = partitions_text(status).map(|text| format!("\n{text}\n")).unwrap_or_default();
    let registry = status
        .schema_registry
        .as_ref()
        .map(|it| format!("\nschema registry: {it}"))
        .unwrap_or_default();
    let head = format!("cluster {} {place}, {supervisor}{page}{registry}", status.cluster_id);
    let faults: String = status.faults.iter().map(|fault| format!("\n{fault}")).collect();
    let faults =
        if faults.is_empty() { faults } else { format!("{faults} ('kraft heal' ends it)\n") };
    let causes = status.causes.text();
    let causes = if causes.is_empty() { causes } else { format!("\n{causes}") };
    format!("{head}\n\n{table}{faults}{health}{causes}{verified}")
}

/// The state of the cluster as a whole.
fn partitions_text(status: &ClusterStatus) -> Option<String> {
    status.supervisor_pid?;
    Some(match &status.partitions {
        _ if status.bootstrap.is_empty() => return None,
        None => "no broker responds at this moment".to_owned(),
        Some(Partitions { waiting, stuck, .. }) if !stuck.is_empty() => {
            let lines: String =
                waiting.iter().chain(stuck).map(|it| format!("{}\n", visible(it))).collect();
            lines + "'kraft health' has the remedies"
        }
        Some(Partitions { count: 0, .. }) => "there are no topics yet".to_owned(),
        Some(Partitions { count: 1, waiting, .. }) if waiting.is_empty() => {
            "the only partition is in sync".to_owned()
        }
        Some(Partitions { count, waiting, .. }) if waiting.is_empty() => {
            format!("all {count} partitions are in sync")
        }
        Some(Partitions { waiting, .. }) => waiting.join("\n"),
    })
}

pub(crate) fn node_table(status: &ClusterStatus) -> String {
    let rows = status.nodes.iter().map(|node| {
        vec![
            node.id.to_string(),
            node.roles.join(",") + if Some(node.id) == status.active_controller { "*" } else { "" },
            or_dash(node.pid),
            node.state.to_owned(),
            or_dash(node.uptime_ms.map(|uptime| duration(Duration::from_millis(uptime)))),
            node.restarts.to_string(),
            node.listeners.join(","),
            or_dash(node.last_exit.as_ref().map(LastExit::describe)),
        ]
    });
    let header = ["node", "roles", "pid", "state", "uptime", "restarts", "listeners", "last exit"];
    table(&header, rows)
}
