//! `kraft down`.

use std::path::Path;
use std::time::{Duration, Instant};

use kraft_docker::Home;
use kraft_local::cluster::{
    Cluster, NodeState, ProcessId, Signal, Stat, SupervisorState, end, is_supervised,
};
use kraft_local::target::{Consent, Dir, Effect};
use kraft_output::{Context, Failure, line};

/// The supervisor's own limits for brokers and controllers, and a little more.
const SUPERVISOR_LIMIT: Duration = Duration::from_secs(50);

/// Stop the cluster in --dir cleanly: brokers first, then controllers
#[derive(Debug, clap::Args)]
pub struct DownArgs {
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    consent: Consent,
    /// Kill the nodes at once
    #[arg(long)]
    force: bool,
    /// Then delete its directory, with all records
    #[arg(long)]
    delete: bool,
    /// End 'kraft up --docker-api' instead, with its containers. Its named volumes stay without --delete
    #[arg(long, conflicts_with_all = ["dir", "force"])]
    docker_api: bool,
}

pub fn run(args: &DownArgs) -> Result<(), Failure> {
    if args.docker_api {
        return stop_docker_api(args.delete);
    }
    if args.delete && Cluster::is_unreadable(&args.dir.dir) {
        return delete(&args.dir.dir, args.force);
    }
    let cluster = Cluster::load(&args.dir.dir).map_err(|failure| {
        match Home::of_docker_api().and_then(|home| home.engine()) {
            Ok(Some(_)) => failure
                .next("name its directory with --dir; 'kraft down --docker-api' ends Docker's API"),
            _ => failure,
        }
    })?;
    if cluster.in_containers {
        if args.delete {
            return Err(Failure::usage("cannot delete the records of a compose project")
                .next("run 'kraft compose down --volumes'"));
        }
        stop(&args.dir.dir, args.force)?;
        return line(
            "the cluster is down. 'kraft compose up' starts it again, and 'kraft compose down' deletes its records",
        );
    }
    let dir = &args.dir.dir;
    if args.delete {
        args.dir.before_change(Effect::Destroys, "delete the cluster", args.consent)?;
        return delete(dir, args.force);
    }
    let has_run = stop(dir, args.force)?;
    if !dir.exists() {
        return line("the cluster is down, and its temporary directory is deleted");
    }
    line(if has_run { "the cluster is down" } else { "the cluster is not running" })
}

fn delete(dir: &Path, force: bool) -> Result<(), Failure> {
    let failed = || format!("cannot delete '{}'", dir.display());
    let whole = dir.canonicalize().doing(failed)?;
    // After `kraft up --dir .` it may have a person's own files.
    if std::env::current_dir().is_ok_and(|here| here.starts_with(&whole)) {
        return Err(Failure::new(failed())
            .because("you are in it")
            .next("run this from outside, with --dir"));
    }
    stop(dir, force)?;
    if whole.exists() {
        std::fs::remove_dir_all(&whole).doing(failed)?;
    }
    line(&format!("the cluster is down, and '{}' is deleted", whole.display()))
}

fn stop_docker_api(deletes_volumes: bool) -> Result<(), Failure> {
    let home = Home::of_docker_api()?;
    let _turn = home.take_turn()?;
    let has_run = home.stop()?;
    if deletes_volumes {
        home.delete()?;
    } else if home.has_volumes()? {
        line(&format!("named volumes stay in {}, unless you add --delete", home.dir().display()))?;
    }
    line(if has_run {
        "kraft's Docker API has stopped"
    } else {
        "kraft's Docker API is not running"
    })
}

/// Returns whether something ran.
pub(crate) fn stop(dir: &Path, force: bool) -> Result<bool, Failure> {
    let supervisor = SupervisorState::load_supervisor(dir)?.running();
    if let Some(supervisor) = supervisor {
        stop_supervisor(dir, supervisor, force)?;
    }
    // A supervisor that was killed has left its nodes behind.
    let state = SupervisorState::load(dir)?;
    let left: Vec<ProcessId> = state.nodes.iter().filter_map(NodeState::running).collect();
    end(&left, force)?;
    Ok(supervisor.is_some() || !left.is_empty())
}

fn stop_supervisor(dir: &Path, supervisor: ProcessId, force: bool) -> Result<(), Failure> {
    let has_ended = |stat: Option<Stat>| match stat {
        None => true,
        // It may be a zombie that nobody collects.
        Some(Stat::Unknown) => matches!(is_supervised(dir), Ok(false)),
        Some(Stat::Running | Stat::Paused) => false,
    };
    supervisor.send_and_resume(Signal::TERM)?;
    if force && !supervisor.wait_until(Instant::now() + Duration::from_millis(100), has_ended) {
        // On the second signal the supervisor kills the nodes.
        supervisor.send(Signal::TERM)?;
    }
    if supervisor.wait_until(Instant::now() + SUPERVISOR_LIMIT, has_ended) {
        return Ok(());
    }
    Err(Failure::new("the cluster did not stop")
        .because(format!("its supervisor, pid {}, still runs", supervisor.pid))
        .next(if force {
            "see 'kraft status'"
        } else {
            "see 'kraft status', or try 'kraft down --force'"
        }))
}
