//! `kraft run`: a cluster for the life of one command.

mod containers;

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use kraft_admin::block_on;
use kraft_local::cluster::{
    Cluster, Ephemeral, NewCluster, ProcessId, Shape, Signal, diagnose, heal, proxy_exceptions,
    with_causes,
};
use kraft_local::target::{BOOTSTRAP_VARIABLES, REMOTE_VARIABLES};
use kraft_local::verify::{self, ClusterRef};
use kraft_output::{Context, Failure, Gap, command, counted, notice};
use kraft_storage::Depth;
use kraft_transfer::fixture::Selection;
use kraft_verdict::Report;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::LocalSet;

use super::junit::Body;
use super::new_cluster::NewClusterArgs;
use super::report::{self, VerdictArgs, Verified};
use super::up::this_binary;
use super::{fixture, whole};
use kraft_local::chaos::{self, Chaos, Schedule};

/// The time for brokers to notice that the command has closed its connections.
const LAST_REQUESTS: Duration = Duration::from_millis(200);

/// The exit code for a command that does not exist, as in a shell.
const NOT_FOUND: u8 = 127;

/// Run a command with a new cluster, which ends with it: kraft run -- pytest
///
/// The cluster has three combined nodes, if nothing else is asked for. The command finds the
/// brokers in KAFKA_BOOTSTRAP_SERVERS, SPRING_KAFKA_BOOTSTRAP_SERVERS, BOOTSTRAP_SERVERS and
/// KAFKA_BROKERS. SCHEMA_REGISTRY_URL and SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL name its schema registry.
/// KRAFT_DIR is set too, so that it can break the cluster: 'kraft kill 1'. The exit
/// code is that of the command. Nothing is left of the cluster, even after kill -9.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    #[command(flatten)]
    new: NewClusterArgs,
    /// Afterwards check that no acknowledged record is lost, as 'kraft status --verify' does. The
    /// exit code is 3 if one is, and 1 if that cannot be checked
    #[arg(long)]
    verify: bool,
    /// Keep the cluster's directory, with its logs and data
    #[arg(long)]
    keep: bool,
    /// If the run fails, save its topics and groups as a fixture
    #[arg(long, value_name = "FILE")]
    save_on_failure: Option<PathBuf>,
    /// Inject faults that Kafka's guarantees allow, in the partitions and groups that the command
    /// uses. Includes --report
    #[arg(long)]
    chaos: bool,
    /// The seed for the order of the faults [default: a random one]
    #[arg(long, value_name = "N", requires = "chaos")]
    seed: Option<u64>,
    /// End with exit code 1 if no client has produced or fetched, as --strict and --chaos do. Includes --report
    #[arg(long)]
    require_client: bool,
    #[command(flatten)]
    verdict: VerdictArgs,
    /// Start no cluster, but take the place of Docker for the command's Testcontainers: kraft stands in for Kafka,
    /// Redpanda, ZooKeeper and the schema registry, and passes other images on to DOCKER_HOST
    #[arg(long, conflicts_with_all = [
        "controllers", "brokers", "combined", "racks", "secure", "verify", "keep", "save_on_failure"
    ])]
    docker_api: bool,
    /// With --docker-api: pass this image on, too, such as zookeeper; can be given several times
    #[arg(long, value_name = "NAME", requires = "docker_api")]
    real_image: Vec<String>,
    /// The program and its arguments
    #[arg(trailing_var_arg = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

impl RunArgs {
    fn is_reported(&self) -> bool {
        self.new.report || self.chaos || self.require_client || self.verdict.is_given()
    }
}

pub fn run(args: &RunArgs) -> Result<(), Failure> {
    let program = this_binary()?;
    if args.docker_api {
        return block_on(LocalSet::new().run_until(containers::run(args, &program)));
    }
    args.new.check_topic_names()?;
    if !args.keep {
        kraft_storage::fs::skip_syncs();
    }
    block_on(async {
        let settings = &args.new.of_short_life();
        let new = NewCluster { settings, ..args.new.wanted(Shape::Combined(3)) };
        let cluster = Ephemeral::start(&program, new, args.keep).await?;
        let outcome = run_with(&cluster, args).await;
        if args.keep {
            let (dir, up) =
                (cluster.dir.display(), command!("kraft up --dir {}", cluster.dir.display()));
            notice(&format!("the cluster is in {dir}: {up:#} starts it again"));
        }
        outcome.and(cluster.end())
    })
}

async fn run_with(cluster: &Ephemeral, args: &RunArgs) -> Result<(), Failure> {
    whole::warn(&cluster.dir, &cluster.cluster);
    args.new.populate(&cluster.dir, &cluster.cluster).await?;
    let bootstrap = cluster.cluster.bootstrap().join(",");
    let mut command = to_run(&args.command)?;
    REMOTE_VARIABLES.iter().for_each(|name| _ = command.env_remove(name));
    command.env("KRAFT_DIR", &cluster.dir).envs(cluster.cluster.registry_variables(&cluster.dir));
    if args.is_reported() {
        report::start(&cluster.dir)?;
    }
    let seed = chaos::seed(args.seed);
    let chaos =
        args.chaos.then(|| Chaos::start(&cluster.dir, &cluster.cluster, seed)).transpose()?;
    let ended = execute(command.envs(BOOTSTRAP_VARIABLES.map(|name| (name, &bootstrap)))).await;
    let (schedule, ended) = (chaos.map(Chaos::end), ended?);
    if !ended.success() {
        explain_failure(cluster, args.chaos);
    }
    let mut outcome = passed_on(ended);
    let mut verify_case = None;
    if args.verify {
        let verified = Verified::judge(verify(cluster).await, &args.verdict, notice);
        outcome = both(outcome, verified.outcome);
        verify_case = Some(verified.junit_case);
    }
    let reported = match args.is_reported() {
        true => last_report(cluster, args).await.and_then(|report| {
            conclude(args, &report, schedule.as_ref(), outcome.is_err(), verify_case)
        }),
        false => Ok(()),
    };
    let outcome = both(outcome, reported);
    if let Some(file) = args.save_on_failure.as_ref().filter(|_| outcome.is_err()) {
        notice(&save(cluster, file).await.unwrap_or_else(|failure| failure.to_string()));
    }
    outcome
}

/// Says what is or was wrong with the cluster. The faults of the chaos have a list of their own.
fn explain_failure(Ephemeral { dir, cluster, .. }: &Ephemeral, has_chaos: bool) {
    let diagnosis = match diagnose(dir, &cluster.latest(dir)) {
        Ok(diagnosis) => diagnosis,
        Err(failure) => return notice(&failure.to_string()),
    };
    if !has_chaos {
        diagnosis.past.iter().for_each(|event| notice(event));
        // The cluster ends now, so these need no advice.
        let faults = diagnosis.causes.iter().filter(|cause| cause.is_fault_of_test());
        faults.for_each(|fault| notice(&fault.what()));
    }
    diagnosis.warn();
}

/// The first failure. The second one is printed.
fn both(first: Result<(), Failure>, second: Result<(), Failure>) -> Result<(), Failure> {
    if let (Err(_), Err(second @ Failure::Reported(_))) = (&first, &second) {
        notice(&second.to_string());
    }
    first.and(second)
}

async fn last_report(cluster: &Ephemeral, args: &RunArgs) -> Result<Report, Failure> {
    // Brokers that were paused or cut off get the command's last requests, and new leaders show what is lost.
    let nodes = Cluster::load(&cluster.dir)?;
    heal(&cluster.dir, &nodes)?;
    tokio::time::sleep(LAST_REQUESTS).await;
    args.verdict.report(&cluster.dir, true)
}

/// Prints the report, and the faults if they may explain something.
fn conclude(
    args: &RunArgs,
    report: &Report,
    chaos: Option<&Schedule>,
    has_failed: bool,
    verify_case: Option<Body>,
) -> Result<(), Failure> {
    notice(&format!("\n{}", report::text(report).trim_end()));
    if let Some(schedule) = chaos {
        notice(&format!("\n{}", schedule.text(has_failed || report::accuses(report)).trim_end()));
    }
    let needs_client = args.require_client || args.chaos || args.verdict.strict;
    let clients = report::without_clients(report).filter(|_| needs_client).map(|gap| {
        gap.next(match args.docker_api {
            true => "let the command start Kafka with the engine in DOCKER_HOST",
            false => "let the command find the brokers in KAFKA_BOOTSTRAP_SERVERS",
        })
    });
    let faults = chaos.filter(|schedule| schedule.faults == 0).map(|_| {
        Gap::new("faults", "the command has ended before the first fault")
            .next("let its clients work for longer")
    });
    args.verdict.conclude(report, chaos, clients.into_iter().chain(faults).collect(), verify_case)
}

async fn save(cluster: &Ephemeral, file: &Path) -> Result<String, Failure> {
    let nodes = Cluster::load(&cluster.dir)?;
    whole::restore(&cluster.dir, &nodes).await?;
    file.parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .doing(|| format!("cannot write '{}'", file.display()))?;
    let saved = fixture::save(
        nodes.client_options(),
        nodes.own_registry(&cluster.dir)?,
        &Selection::default(),
        file,
    )
    .await?;
    Ok(format!(
        "saved {}: {:#} starts from there",
        counted(saved.topics.len(), "topic"),
        command!("kraft run --fixture {} -- bash", file.display())
    ))
}

fn to_run(command: &[OsString]) -> Result<Command, Failure> {
    let [program, arguments @ ..] = command else {
        return Err(Failure::usage("there is no command to run"));
    };
    let mut command = Command::new(program);
    command.args(arguments).envs(proxy_exceptions());
    Ok(command)
}

/// Runs the command to its end. A Ctrl-C at the terminal reaches the command as well, which may take
/// its time to stop.
async fn execute(command: &mut Command) -> Result<ExitStatus, Failure> {
    let listen = |kind| signal(kind).doing(|| "cannot listen for signals".to_owned());
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let program = command.get_program().to_owned();
    let failed = || format!("cannot run '{}'", program.display());
    let mut child = match command.spawn() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            notice(&Failure::new(failed()).because(error).to_string());
            return Err(Failure::Command(NOT_FOUND));
        }
        child => child.doing(failed)?,
    };
    let process = ProcessId::of(child.id());
    let ended = tokio::task::spawn_blocking(move || child.wait());
    tokio::pin!(ended);
    // The command may have become another user's. It then goes on, and needs its cluster.
    let pass_on = |signal| {
        if let Err(failure) = process.send(signal) {
            notice(&failure.next("end the command yourself").to_string());
        }
    };
    let at_terminal = io::stdin().is_terminal();
    loop {
        tokio::select! {
            ended = &mut ended => return ended.map_err(io::Error::other).flatten().doing(failed),
            _ = interrupt.recv() => if !at_terminal {
                pass_on(Signal::INT);
            },
            _ = terminate.recv() => pass_on(Signal::TERM),
        }
    }
}

async fn verify(cluster: &Ephemeral) -> Result<verify::Report, Failure> {
    // The command may have added or removed nodes.
    let nodes = Cluster::load(&cluster.dir)?;
    // Logs of nodes that were just killed cannot be checked yet.
    if !whole::restore(&cluster.dir, &nodes).await? {
        let failure = Failure::new("the cluster cannot be checked, because not all nodes run");
        return Err(with_causes(failure, &cluster.dir, &nodes));
    }
    let local = ClusterRef { dir: &cluster.dir, cluster: &nodes };
    verify::verify(local, Depth::Headers).await
}

/// The command's exit code. After a signal it is 128 and the signal's number, as in a shell.
fn passed_on(ended: ExitStatus) -> Result<(), Failure> {
    match u8::try_from(kraft_docker::exit_code(ended)).unwrap_or(1) {
        0 => Ok(()),
        code => Err(Failure::Command(code)),
    }
}
