//! `kraft up`.

mod docker_api;
mod supervise;

use std::cell::RefCell;
use std::io::IsTerminal;
use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::{block_on, protection};
use kraft_local::cluster::{
    self, Background, Cluster, Ephemeral, NewCluster, NodeState, Notice, PortChanges, Ports,
    READY_LIMIT, Shape, SupervisorOptions, SupervisorState, create, input_closed, keep_ports,
    lock_directory, until_stuck, wait_until_ready, with_causes,
};
pub use kraft_local::program::this_binary;
use kraft_local::target::{Action, Consent, Dir, Effect, warn_of_remote_variable};
use kraft_output::{self as output, Context, Failure, OutputArgs, command, quoted_path, warn};
use kraft_page::{self as ui, Site, Ui};

use tokio::signal::unix::{SignalKind, signal};

use super::display::Display;
use super::new_cluster::NewClusterArgs;
use super::started::{Started, ready_message};
use super::{down, report, whole};
use kraft_local::chaos::{self, Chaos};
pub use supervise::{SuperviseArgs, supervise};

const DEFAULT_SHAPE: Shape = Shape::Separate { controllers: 3, brokers: 3 };

/// Start a cluster on this machine, with one process for each node
///
/// The first start formats an empty directory, for three controllers and three brokers if nothing
/// else is asked for. Later starts continue the cluster in it, with its ids and ports. Nodes that
/// end are restarted. Ctrl-C stops the cluster cleanly (brokers first), a second Ctrl-C kills it.
///
/// JSON, with --detach or --ephemeral, in one line: {dir, cluster_id, page, schema_registry, bootstrap: [HOST:PORT],
/// controllers: [HOST:PORT], nodes: [{id, roles}]}, host_bootstrap: [HOST:PORT] with --host, and
/// login_bootstrap: [HOST:PORT] with --secure. With --docker-api: {docker_host}.
#[derive(Debug, clap::Args)]
pub struct UpArgs {
    #[command(flatten)]
    new: NewClusterArgs,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    consent: Consent,
    /// The first broker's port. The others follow, and a new cluster's controllers use ports 10000 higher. 0: any
    /// free ports. A stopped cluster moves its brokers there, and replaces its other ports if they are in use [default: those of the last start, or from 9092 on]
    #[arg(long)]
    port: Option<u16>,
    /// Let clients in containers connect, too: each broker gets a second port, where it is known by this name of the
    /// machine. With host.docker.internal only containers reach that port, and with another name all machines do
    #[arg(long, value_name = "NAME")]
    host: Option<String>,
    /// Run it in the background ('kraft down' stops it)
    #[arg(long, short)]
    detach: bool,
    /// Run it in a temporary directory until this command's standard input closes, then delete it.
    /// For test kits: the cluster ends with the process that has started it. Without --port it takes any free ports
    #[arg(long, conflicts_with_all = ["detach", "host", "no_restart"])]
    ephemeral: bool,
    /// With --ephemeral: inject the faults of 'kraft run --chaos' until 'kraft heal --chaos'. Includes --report
    #[arg(long, requires = "ephemeral")]
    chaos: bool,
    /// The seed for the order of the faults [default: a random one]
    #[arg(long, value_name = "N", requires = "chaos")]
    seed: Option<u64>,
    /// Do not restart nodes that end
    #[arg(long)]
    no_restart: bool,
    /// The port of the live page. If it is in use, another one is chosen [default: that of the last start, or 9080]
    #[arg(long, value_name = "PORT", conflicts_with = "ephemeral")]
    ui_port: Option<u16>,
    /// Serve no live page. A secure cluster never has one: use 'kraft ui'
    #[arg(long, conflicts_with = "ui_port")]
    no_ui: bool,
    /// The port of the schema registry, such as 8081 [default: that of the last start, or 9081; any if that is in use]
    #[arg(long, value_name = "PORT", conflicts_with = "ephemeral")]
    schema_registry_port: Option<u16>,
    /// Start no cluster, but take the place of Docker for tests that an IDE or a build tool starts, as
    /// 'kraft run --docker-api' does. It prints DOCKER_HOST, which is the same each time
    #[arg(long, conflicts_with_all = [
        "controllers", "brokers", "combined", "racks", "secure", "report", "dir", "port", "host", "ephemeral",
        "no_restart", "ui_port", "no_ui", "schema_registry_port"
    ])]
    docker_api: bool,
    /// With --docker-api: pass this image on to the real engine, too, such as zookeeper; can be given several times
    #[arg(long, value_name = "NAME", requires = "docker_api")]
    real_image: Vec<String>,
    /// This process is the one that --detach has started
    #[arg(long, hide = true, requires = "docker_api")]
    in_background: bool,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(args: &UpArgs) -> Result<(), Failure> {
    let began = Instant::now();
    if args.docker_api {
        return block_on(tokio::task::LocalSet::new().run_until(docker_api::run(args)));
    }
    args.new.check_topic_names()?;
    if args.ephemeral {
        return block_on(ephemeral(args, began));
    }
    let mut ports = Ports::default();
    let Prepared { mut cluster, is_new } = prepare(args, &mut ports)?;
    let here = args.dir.here();
    let dir = std::fs::canonicalize(here).doing(|| format!("cannot use '{}'", here.display()))?;
    let before = SupervisorState::load(&dir)?;
    warn_of_proxy();
    warn_of_remote_variable();
    if before.running().is_some() {
        return block_on(runs_already(args, &dir, &cluster));
    }
    // A supervisor that was killed has left its nodes behind, if they were paused. They lock their directories.
    let left: Vec<_> = before.nodes.iter().filter_map(NodeState::running).collect();
    cluster::end(&left, false)?;
    if !cluster::has_settings(&dir, &cluster, &args.new.set) {
        let changes = args.new.set.iter().map(|(key, to)| Action::Configure {
            key,
            from: None,
            to: Some(to),
        });
        args.dir.without_search().before_change(
            Effect::of(changes),
            "change the nodes' settings",
            args.consent,
        )?;
        // This process may go on as the cluster's supervisor.
        protection::lift();
    }
    cluster::keep_settings(&dir, &cluster, &args.new.set)?;
    let mut changes = PortChanges::new();
    if let Some(first) = args.port.filter(|_| !is_new) {
        (cluster, changes) = block_on(cluster::change_ports(&dir, first, &mut ports))?;
        for (old, new) in &changes {
            output::notice(&format!("the cluster moves from port {old} to {new}"));
        }
    }
    cluster::check_ports(&dir, &cluster)?;
    cluster::keep_out_of_git(&dir);
    // Other users of the machine could use the page of a secure cluster as its super user.
    let page = (!args.no_ui && !cluster.secure)
        .then_some(args.ui_port.or(before.page).unwrap_or(ui::DEFAULT_PORT));
    if cluster.secure && args.ui_port.is_some() {
        output::notice("a secure cluster serves no live page: use 'kraft ui --port'");
    }
    let registry = cluster::registry_port(
        &cluster,
        args.schema_registry_port,
        before.registry,
        args.port == Some(0),
    )?;
    if let Some(last) =
        before.registry.filter(|_| registry == 0 && args.schema_registry_port.is_none())
    {
        output::notice(&format!("port {last} is in use, so the schema registry gets another one"));
    }
    if !is_new {
        cluster::begin_ledger(&dir)?;
    }
    let (program, restart) = (this_binary()?, !args.no_restart);
    let start =
        Start { began, changes, has_lost_power: !is_new && whole::has_lost_power(&dir, &cluster) };
    let options = SupervisorOptions { dir, program, restart, page, registry };
    if args.detach {
        block_on(detach(args, &cluster, &options, &start))
    } else {
        block_on(foreground(args, &cluster, &options, &start))
    }
}

/// What was known before the nodes started.
struct Start {
    began: Instant,
    changes: PortChanges,
    has_lost_power: bool,
}

impl Start {
    async fn losses(&self, cluster: &Cluster) -> String {
        if self.has_lost_power { whole::losses(cluster).await } else { String::new() }
    }
}

fn warn_of_proxy() {
    if let Some((name, hosts)) = cluster::proxy_exceptions().first() {
        // Still true: the cluster runs, and a client that asks the proxy gets an error.
        warn(format!(
            "clients may ask your proxy for the schema registry; {:#} prevents that",
            command!("export {}={}", name, hosts)
        ));
    }
}

/// A script may start its cluster twice.
async fn runs_already(args: &UpArgs, dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let text = format!("the cluster in '{}' is running already", dir.display());
    let next = "see it with 'kraft status', end it with 'kraft down'";
    if args.port.is_some_and(|port| port != 0 && !cluster.begins_at(port)) {
        return Err(Failure::usage(text)
            .because("it has other ports")
            .next("leave --port out, or run 'kraft down' before you move it"));
    }
    if !args.detach {
        return Err(Failure::new(text).next(next));
    }
    if !whole::restore(dir, cluster).await? {
        let failure = Failure::new(format!("{text}, but it is not ready")).next(next);
        return Err(with_causes(failure, dir, cluster));
    }
    if args.new.report && !cluster::has_report(dir) {
        return Err(Failure::new(text)
            .because("a report needs all that clients have done")
            .next("run 'kraft down' first"));
    }
    if !cluster::has_settings(dir, cluster, &args.new.set) {
        return Err(Failure::new(text)
            .because("its nodes have other settings than those of --set")
            .next("run 'kraft down' first"));
    }
    whole::warn(dir, cluster);
    args.new.populate(dir, cluster).await?;
    args.output.first_line(&Started::of(dir, cluster), |started| {
        format!("{text}: bootstrap server {}", started.bootstrap.join(","))
    })
}

struct Prepared {
    cluster: Cluster,
    is_new: bool,
}

/// The cluster in `--dir`, which is created if there is none.
fn prepare(args: &UpArgs, ports: &mut Ports) -> Result<Prepared, Failure> {
    let (dir, wanted) = (args.dir.here(), args.new.shape());
    cluster::remove_abandoned(dir)?;
    // Two commands at once create one cluster.
    let is_new = !dir.exists();
    let _lock = lock_directory(dir)?;
    let Some(cluster) = Cluster::load_if_any(dir)? else {
        let new = NewCluster {
            port: args.port,
            host: args.host.as_deref(),
            ..args.new.wanted(DEFAULT_SHAPE)
        };
        let cluster = create(dir, new, ports).inspect_err(|_| {
            if is_new {
                // Only if it is empty. The reason of the failure matters more.
                drop(std::fs::remove_dir(dir));
            }
        })?;
        announce_ports(args, &cluster);
        return Ok(Prepared { cluster, is_new: true });
    };
    if cluster.in_containers {
        return Err(Failure::new(format!(
            "'{}' has the cluster of a compose project",
            dir.display()
        ))
        .next("end that with 'kraft compose down', or name another --dir"));
    }
    let has_nodes = wanted.is_none_or(|shape| shape == cluster.shape());
    let has_host = args.host.is_none() || args.host == cluster.host;
    if args.new.secure && !cluster.secure {
        let dir = dir.display();
        return Err(Failure::usage(format!("the cluster in '{dir}' does not encrypt"))
            .next("leave --secure out, or name another --dir for a new cluster"));
    }
    if !has_nodes || !has_host {
        let dir = dir.display();
        return Err(Failure::usage(format!("the cluster in '{dir}' has other nodes or ports"))
            .next(
                "leave --controllers, --brokers, --combined and --host out to start it as it \
             is, or name another --dir",
            ));
    }
    Ok(Prepared { cluster, is_new: false })
}

/// Prints the ports that are used instead of occupied ones.
fn announce_ports(args: &UpArgs, cluster: &Cluster) {
    let first = args.port.unwrap_or(cluster::DEFAULT_BROKER_PORT);
    if first != 0 {
        for (wanted, chosen) in cluster.moved_ports(first) {
            output::notice(&format!("port {wanted} is in use; {chosen} was chosen instead"));
        }
    }
}

async fn foreground(
    args: &UpArgs,
    cluster: &Cluster,
    options: &SupervisorOptions,
    start: &Start,
) -> Result<(), Failure> {
    let (options, page) = serve_page(cluster, options);
    let display = RefCell::new(Display::new(cluster, &options.dir));
    let mut watcher = |state: &SupervisorState, notice: Notice| {
        page.iter().for_each(Ui::wake);
        display.borrow_mut().show(state, &notice);
    };
    let supervised =
        cluster::supervise(cluster, &options, keep_ports(cluster.ports()), &mut watcher);
    let shown = async {
        let ready = wait_until_ready(cluster, Instant::now() + READY_LIMIT);
        tokio::pin!(ready);
        let explain = |what| {
            let failure = Failure::new(what).next("see 'kraft status' and 'kraft logs'");
            display.borrow_mut().warn(&with_causes(failure, &options.dir, cluster).to_string());
        };
        let is_ready = tokio::select! {
            is_ready = &mut ready => is_ready,
            () = until_stuck(&options.dir, cluster) => {
                explain("not all nodes of the cluster start");
                ready.await
            }
        };
        if is_ready {
            cluster::await_new_ports(cluster, &start.changes).await;
            cluster::raise_level(&options.dir, cluster).await;
            display.borrow_mut().warn(&whole::warnings(&options.dir, cluster));
            let losses = start.losses(cluster).await;
            display.borrow_mut().warn(&losses);
            args.new.populate(&options.dir, cluster).await?;
            display.borrow_mut().ready(ready_message(
                &options.dir,
                cluster,
                start.began,
                options.page,
            ));
        } else {
            explain("the cluster is not ready after a minute");
        }
        loop {
            tokio::time::sleep(REFRESH).await;
            display.borrow_mut().refresh();
        }
    };
    tokio::select! {
        result = supervised => result,
        result = shown => result,
    }
}

/// Starts the page, if it is wanted. The options then have its real port. A cluster works without it.
fn serve_page(cluster: &Cluster, options: &SupervisorOptions) -> (SupervisorOptions, Option<Ui>) {
    let site = |port| Ui::start(Site::local(options.dir.clone(), cluster.clone()), port);
    let page = options.page.map(site).transpose().unwrap_or_else(|failure| {
        output::notice(&failure.to_string());
        None
    });
    let port = page.as_ref().map(|page| page.port);
    (SupervisorOptions { page: port, ..options.clone() }, page)
}

async fn detach(
    args: &UpArgs,
    cluster: &Cluster,
    options: &SupervisorOptions,
    start: &Start,
) -> Result<(), Failure> {
    let mut supervisor = Background::start(options)?;
    let ready = whole::watch(&options.dir, cluster, supervisor.ready(cluster)).await;
    ready.map_err(|failure| match supervisor.has_ended() {
        true => failure,
        false => {
            let advice = failure.advice().unwrap_or("see 'kraft status' and 'kraft logs'");
            let down = command!("kraft down --dir {}", options.dir.display());
            let advice =
                format!("{advice}\n        it continues to start, until you stop it ({down})");
            failure.next(advice)
        }
    })?;
    cluster::await_new_ports(cluster, &start.changes).await;
    cluster::raise_level(&options.dir, cluster).await;
    whole::warn(&options.dir, cluster);
    start.losses(cluster).await.lines().for_each(output::notice);
    if let Err(failure) = args.new.populate(&options.dir, cluster).await {
        // As without --detach: nobody expects a cluster from a command that has failed.
        output::notice(&match down::stop(&options.dir, false) {
            Ok(_) => "the cluster was stopped again; its directory stays".to_owned(),
            Err(running) => running.to_string(),
        });
        return Err(failure);
    }
    let page = SupervisorState::load_supervisor(&options.dir)?.page;
    args.output.first_line(&Started::of(&options.dir, cluster), |_| {
        format!(
            "{}\nit runs in the background; 'kraft down' ends it",
            ready_message(&options.dir, cluster, start.began, page)
        )
    })
}

/// Waits until standard input closes, or for SIGTERM. A program that has started this command may
/// handle Ctrl-C itself and continue, so that ends the cluster only at a terminal.
async fn end_of_input() -> Result<(), Failure> {
    let listen = |kind| signal(kind).doing(|| "cannot listen for signals".to_owned());
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let is_terminal = std::io::stdin().is_terminal();
    let closed = input_closed();
    tokio::pin!(closed);
    loop {
        tokio::select! {
            () = &mut closed => return Ok(()),
            _ = terminate.recv() => return Ok(()),
            _ = interrupt.recv() => if is_terminal { return Ok(()) },
        }
    }
}

/// Runs a new cluster until standard input closes.
async fn ephemeral(args: &UpArgs, began: Instant) -> Result<(), Failure> {
    kraft_storage::fs::skip_syncs();
    if args.dir.is_named() {
        // Still true: the output has the cluster's directory, and the named one stays as it is.
        warn("--dir has no effect with --ephemeral: set TMPDIR instead");
    }
    let settings = &args.new.of_short_life();
    let new =
        NewCluster { port: args.port.or(Some(0)), settings, ..args.new.wanted(DEFAULT_SHAPE) };
    let running = Ephemeral::start(&this_binary()?, new, false).await?;
    whole::warn(&running.dir, &running.cluster);
    args.new.populate(&running.dir, &running.cluster).await?;
    let chaos = args.chaos.then(|| {
        report::start(&running.dir)?;
        Chaos::start(&running.dir, &running.cluster, chaos::seed(args.seed))
    });
    let chaos = chaos.transpose()?;
    let started = Started::of(&running.dir, &running.cluster);
    args.output.first_line(&started, |_| {
        format!(
            "{}\nother commands find it with --dir {}\nit ends with this command's input (Ctrl-D)",
            ready_message(&running.dir, &running.cluster, began, None),
            quoted_path(&running.dir)
        )
    })?;
    end_of_input().await?;
    drop(chaos.map(Chaos::end));
    running.end()
}

/// How often the table is updated without an event.
const REFRESH: Duration = Duration::from_secs(1);
