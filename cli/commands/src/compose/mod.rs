//! `kraft compose`.

mod args;
mod published;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use kraft_admin::block_on;
use kraft_admin::signals::Signals;
use kraft_docker::compose::{
    self, Client, Exec, Lifetime, LogOptions, Plan, Project, Recreation, ServiceRow, Sources,
    StartOptions,
};
use kraft_docker::{ClusterOptions, DockerApi, Home, Options, Purpose};
use kraft_local::program::this_binary;
use kraft_output::{
    Context, Failure, Verdict, Waivers, duration, line, notice, quoted, table, warn,
};
use tokio::task::LocalSet;

pub use self::args::ComposeArgs;
use self::args::{Action, Up, WAIT_SECONDS};
use crate::containers::{leave_terminal, serve_page};

/// After Ctrl-C, a container is killed when it has not ended within this time.
const INTERRUPTION_SECONDS: u32 = 2;

impl ComposeArgs {
    fn sources(&self) -> Sources {
        Sources {
            files: self.file.clone(),
            env_files: self.env_file.clone(),
            dir: self.project_directory.clone(),
            name: self.project_name.clone(),
            profiles: self.profile.clone(),
            replicas: BTreeMap::new(),
        }
    }

    /// The options that choose the project, each after a space, for a command that the user is to type.
    fn written(&self) -> String {
        let mut options = Vec::new();
        for (option, paths) in [
            ("-f", &self.file[..]),
            ("--env-file", &self.env_file),
            ("--project-directory", self.project_directory.as_slice()),
        ] {
            options.extend(
                paths.iter().map(|path| format!(" {option} {}", quoted(&path.to_string_lossy()))),
            );
        }
        for (option, names) in [("-p", self.project_name.as_slice()), ("--profile", &self.profile)]
        {
            options.extend(names.iter().map(|name| format!(" {option} {}", quoted(name))));
        }
        options.concat()
    }

    fn home(&self) -> Result<Home, Failure> {
        Home::of_project(&Project::name_of(&self.sources())?)
    }

    fn client(&self) -> Result<Client, Failure> {
        let home = self.home()?;
        match home.engine()? {
            Some(_) => Ok(Client::of(&home)),
            None => Err(Failure::new("the project is not running").next(format!(
                "start it with 'kraft compose{written} up -d'",
                written = self.written()
            ))),
        }
    }
}

pub fn run(args: &ComposeArgs) -> Result<(), Failure> {
    block_on(LocalSet::new().run_until(act(args)))
}

async fn act(args: &ComposeArgs) -> Result<(), Failure> {
    match &args.action {
        Action::Up(options) => up(args, options).await,
        Action::Down { volumes, timeout, rmi, .. } => {
            if rmi.is_some() {
                // Still true: the command does all that it would do without this option or key.
                warn("--rmi removes nothing, because kraft's stand-ins have no images");
            }
            down(args, *volumes, *timeout).await
        }
        Action::Port { service, port, index } => {
            let rows = compose::rows(&args.client()?, std::slice::from_ref(service)).await?;
            line(&published::address(&rows, *index, *port).map_err(|why| {
                Failure::new(format!("cannot find port {port} of service '{service}'")).because(why)
            })?)
        }
        Action::Ps { services, all, quiet, format, output } => {
            let home = args.home()?;
            let mut rows = match home.engine()? {
                Some(_) => compose::rows(&Client::of(&home), services).await?,
                None => Vec::new(),
            };
            rows.retain(|row| *all || row.is_running() || row.has_failed() && !quiet);
            if *quiet {
                return rows.iter().try_for_each(|row| line(&row.id));
            }
            match format.as_deref() {
                Some("json") => rows.iter().try_for_each(|row| line(&published::as_docker(row))),
                Some(_) => line(table_of(&rows).trim_end()),
                None => output.answer(&rows, |rows| table_of(rows)),
            }
        }
        Action::Logs(logs) => {
            let options = LogOptions {
                follows: logs.follow,
                has_timestamps: logs.timestamps,
                has_prefix: !logs.no_log_prefix,
                tail: &logs.tail,
            };
            args.client()?.print_logs(&logs.services, options).await
        }
        Action::Exec(exec) => {
            let command = Exec {
                command: &exec.command,
                variables: &exec.env,
                working_dir: exec.workdir.as_deref(),
                reads_input: true,
            };
            match args.client()?.exec(&exec.service, &command).await? {
                0 => Ok(()),
                code => Err(Failure::Command(code)),
            }
        }
        Action::Stop(stop) => args.client()?.stop(&stop.services, stop.timeout).await,
        Action::Start { services } => start_again(args, services, None).await,
        Action::Restart(stop) => start_again(args, &stop.services, Some(stop.timeout)).await,
        Action::Config { services: true, .. } => {
            Project::load(&args.sources())?.enabled_services().try_for_each(line)
        }
        // The output is a compose file itself, in which `$$` is a `$`.
        Action::Config { .. } => {
            line(&format!("{:#}", Project::load(&args.sources())?.to_json()).replace('$', "$$"))
        }
        Action::Engine { cluster_dir } => serve(&args.home()?, cluster_dir).await,
    }
}

fn table_of(rows: &[ServiceRow]) -> String {
    let cells = |row: &ServiceRow| {
        vec![
            row.name.clone(),
            row.image.clone(),
            row.service.clone(),
            row.status.clone(),
            row.ports.join(", "),
        ]
    };
    table(&["name", "image", "service", "status", "ports"], rows.iter().map(cells))
}

async fn up(args: &ComposeArgs, up: &Up) -> Result<(), Failure> {
    let began = Instant::now();
    let replicas = BTreeMap::from_iter(up.scale.clone());
    let project = Project::load(&Sources { replicas, ..args.sources() })?;
    if up.pull.as_deref() == Some("always") {
        // Still true: the command does all that it would do without this option or key.
        warn("--pull fetches nothing, because kraft's stand-ins have no images");
    }
    kraft_local::target::warn_of_remote_variable();
    let plan = Plan::of(&project, &up.services, !up.no_deps)?;
    let (home, cluster_dir) = (Home::of_project(&project.name)?, cluster_dir(&project, up)?);
    let turn = home.take_turn()?;
    if home.engine()?.is_some() && Client::of(&home).has_lost_cluster_dir().await? {
        notice(
            "the cluster's directory was deleted, so the project starts again, with its records",
        );
        home.stop()?;
    }
    let is_new = home.engine()?.is_none();
    if is_new {
        let mut engine = Command::new(this_binary()?);
        home.start_in_background(
            engine.args(["compose", "-p", &project.name, "engine"]).arg(&cluster_dir),
        )?;
    }
    let client = Client::of(&home);
    let recreation = match (up.force_recreate, up.no_recreate) {
        _ if up.renew_anon_volumes => Recreation::WithoutRecords,
        (true, _) => Recreation::Always,
        (_, true) => Recreation::Never,
        _ => Recreation::IfChanged,
    };
    compose::create(&client, &plan, recreation, up.remove_orphans).await?;
    let mut unwanted = client.services(&[]).await?;
    unwanted.retain(|service| up.scale.contains(&(service.clone(), 0)));
    if !unwanted.is_empty() {
        client.stop(&unwanted, INTERRUPTION_SECONDS).await?;
    }
    drop(turn);
    let written = args.written();
    let mut signals = Signals::catch()?;
    let is_detached = up.detach || up.wait;
    let shown = signals.unless(async {
        let options = StartOptions {
            waits_for_all: up.wait,
            limit: Duration::from_secs(up.wait_timeout),
            waivers: up.waivers.clone(),
        };
        let started = compose::start(&client, &plan, &options).await.map_err(|failure| {
            plan.left_out(&written).inspect(|left_out| notice(left_out));
            failure.next(format!(
                "see 'kraft compose{written} logs'; 'kraft compose{written} down' ends the project"
            ))
        })?;
        let summary = compose::summary(&client, &plan, &cluster_dir, up.services.is_empty()).await;
        if summary.is_err() && is_new {
            // A ZooKeeper without its broker serves nobody.
            home.stop()?;
        }
        let summary = summary?;
        line(table_of(&compose::rows(&client, &[]).await?).trim_end())?;
        let judgement = up.waivers.judge(false, started.gaps);
        let word = if judgement.verdict() == Verdict::Held {
            "ready"
        } else {
            "started, but not known to be ready,"
        };
        line(&format!("\n{word} after {}", duration(began.elapsed())))?;
        summary.iter().chain(&plan.left_out(&written)).try_for_each(|text| line(text))?;
        let concluded = judgement.conclude("cannot tell whether the project is ready");
        if is_detached {
            return concluded.and(line(&format!(
                "it runs in the background; 'kraft compose{written} down' ends it"
            )));
        }
        // As in Docker, the other services go on, and their logs follow.
        drop(concluded.map_err(Failure::printed));
        client
            .print_logs(
                &[],
                LogOptions { follows: true, has_timestamps: false, has_prefix: true, tail: "all" },
            )
            .await
    });
    let code = match shown.await {
        Ok(result) => return result,
        Err(code) => code,
    };
    if !is_detached {
        client.stop(&[], INTERRUPTION_SECONDS).await?;
    }
    let state =
        if is_detached { "that have started go on" } else { "are stopped, and keep their records" };
    notice(&format!("the containers {state}; 'kraft compose{written} down' removes them"));
    Err(Failure::Command(code))
}

/// Other commands look for `.kraft` here and above. So it goes into the project's directory if that is one of these.
fn cluster_dir(project: &Project, up: &Up) -> Result<PathBuf, Failure> {
    let here = std::env::current_dir().doing(|| "cannot use the working directory".to_owned())?;
    let is_in_project = up.dir.is_default() && here.starts_with(&project.dir);
    Ok(if is_in_project { &project.dir } else { &here }.join(up.dir.here()))
}

async fn start_again(
    args: &ComposeArgs,
    services: &[String],
    stop_seconds: Option<u32>,
) -> Result<(), Failure> {
    let (mut sources, client) = (args.sources(), args.client()?);
    let services = client.services(services).await?;
    // `up --scale` may have made other containers than the files say.
    for service in &services {
        *sources.replicas.entry(service.clone()).or_default() += 1;
    }
    let project = Project::load(&sources)?;
    let plan = Plan::of(&project, &services, false)?;
    if let Some(seconds) = stop_seconds {
        client.stop(&services, seconds).await?;
    }
    let options = StartOptions {
        waits_for_all: false,
        limit: Duration::from_secs(WAIT_SECONDS),
        waivers: Waivers::default(),
    };
    match compose::start(&client, &plan, &options).await?.gaps.first() {
        Some(gap) => Err(Failure::new("not all services are ready").because(&gap.what)),
        None => Ok(()),
    }
}

async fn down(args: &ComposeArgs, deletes_volumes: bool, seconds: u32) -> Result<(), Failure> {
    let name = Project::name_of(&args.sources()).map_err(|failure| {
        failure.next(
            "name the file with -f, or the project: 'kraft compose -p NAME down' needs no file",
        )
    })?;
    let home = Home::of_project(&name)?;
    let _turn = home.take_turn()?;
    let keeps_volumes = !deletes_volumes && !Lifetime::Named.volumes_in(&home)?.is_empty();
    if keeps_volumes
        && home.engine()?.is_some()
        && let Err(failure) = Client::of(&home).stop(&[], seconds).await
    {
        // Still true: the project is down, and a kill loses no acknowledged record.
        warn(format!("the containers are killed: {}", failure.reason()));
    }
    let state = if home.stop()? { "down" } else { "not running" };
    Lifetime::Anonymous.delete_volumes_in(&home)?;
    if keeps_volumes {
        return line(&format!(
            "project '{name}' is {state}; its volumes stay until 'down --volumes'"
        ));
    }
    Lifetime::Named.delete_volumes_in(&home)?;
    if home.has_volumes()? {
        return line(&format!(
            "project '{name}' is {state}; its external volumes stay in {}",
            home.dir().display()
        ));
    }
    home.delete()?;
    line(&format!("project '{name}' is {state}"))
}

/// Runs the engine of a project in this process.
async fn serve(home: &Home, cluster_dir: &Path) -> Result<(), Failure> {
    leave_terminal()?;
    let options = Options {
        program: &this_binary()?,
        purpose: Purpose::Project(home),
        settings: &[],
        real_images: &[],
        clusters: ClusterOptions {
            on_cluster: None,
            dir: Some(cluster_dir.to_owned()),
            serve_page,
        },
    };
    let engine = DockerApi::start(options).await?;
    home.note_cluster_dir(cluster_dir)?;
    engine.serve_in(home).await
}
