//! A container that kraft stands in for: a directory, a group of processes, and published ports.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::rc::Rc;
use std::time::Duration;

use kraft_formats::moment::now_ms;
use kraft_local::cluster::{Ports, ProcessId, Stat};
use kraft_platform::stand_in::StandIn;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::http::{entries, text, texts};
use crate::image::{Image, START};
use crate::ports::{self, Dial, Stream, Task};
use crate::process::{self, Life, Output, ended};
use crate::{files, node};

pub(crate) struct Health {
    pub status: &'static str,
    /// Since the last success.
    pub failures: u64,
    pub results: VecDeque<Checked>,
}

pub(crate) struct Checked {
    pub started_ms: u64,
    pub finished_ms: u64,
    pub exit_code: i32,
    pub output: String,
}

/// What starts the processes of containers.
pub(crate) struct Program {
    pub path: PathBuf,
    /// Each container holds it, so that its directory is not deleted while it still writes there.
    pub lifeline: OwnedFd,
    /// Those for `--set`.
    pub variables: Vec<(String, String)>,
}

pub(crate) struct Container {
    pub id: String,
    pub name: String,
    pub host_name: String,
    pub created_ms: u64,
    /// The body of the request that has created it.
    pub request: Value,
    pub dir: StandIn,
    /// Each published port with its port on this machine, which stays the same after a restart.
    pub ports: Vec<(u16, u16)>,
    /// Its aliases in each network.
    pub networks: RefCell<BTreeMap<String, Vec<String>>>,
    pub output: watch::Sender<Output>,
    pub is_paused: Cell<bool>,
    pub health: RefCell<Option<Health>>,
    /// Clients wait until its sender is dropped, while the cluster gets its topics.
    pub gate: RefCell<watch::Receiver<()>>,
    image: Image,
    program: Rc<Program>,
    group: Cell<Option<Pid>>,
    /// They run as long as the container.
    tasks: RefCell<Vec<Task>>,
}

pub(crate) fn new_id() -> String {
    uuid::Uuid::new_v4().simple().to_string().repeat(2)
}

impl Container {
    pub(crate) fn create(
        program: &Rc<Program>,
        top: &Path,
        free: &mut Ports,
        image: Image,
        name: &str,
        request: Value,
    ) -> io::Result<Container> {
        let id = new_id();
        let or_id = |name: &str| if name.is_empty() { &id[..12] } else { name }.to_owned();
        let (dir, host_name) = (StandIn(top.join(&id[..12])), or_id(text(&request["Hostname"])));
        let has_host_network = request["HostConfig"]["NetworkMode"] == "host";
        dir.create(&host_name, has_host_network)?;
        for (name, script) in image.files() {
            files::write(&dir, name.as_ref(), &mut script.as_bytes())?;
        }
        for (source, target) in mounts(&request["HostConfig"]) {
            files::mount(&dir, source, target)?;
        }
        let wanted = wanted_ports(image, &request)?.into_iter().filter(|_| !has_host_network);
        let ports =
            wanted.map(|(inner, fixed)| Ok((inner, fixed.map_or_else(|| free_port(free), Ok)?)));
        Ok(Container {
            name: or_id(name),
            ports: ports.collect::<io::Result<_>>()?,
            id,
            host_name,
            created_ms: now_ms(),
            request,
            dir,
            networks: RefCell::default(),
            output: watch::Sender::default(),
            is_paused: Cell::new(false),
            health: RefCell::default(),
            gate: RefCell::new(watch::channel(()).1),
            image,
            program: Rc::clone(program),
            group: Cell::new(None),
            tasks: RefCell::default(),
        })
    }

    pub(crate) fn life(&self) -> Life {
        self.output.borrow().life
    }

    pub(crate) fn is_running(&self) -> bool {
        self.life().is_running
    }

    /// The names by which the containers of a network know it.
    pub(crate) fn names_in(&self, network: &str) -> BTreeSet<String> {
        let own = [self.name.clone(), self.host_name.clone(), self.id[..12].to_owned()];
        self.networks
            .borrow()
            .get(network)
            .map(|aliases| aliases.iter().cloned().chain(own).collect())
            .unwrap_or_default()
    }

    pub(crate) fn names_for(&self, other: &Container) -> BTreeSet<String> {
        other.networks.borrow().keys().flat_map(|network| self.names_in(network)).collect()
    }

    pub(crate) fn command(&self) -> Vec<&str> {
        let mut words = texts(&self.request["Entrypoint"]);
        if words.is_empty() {
            words.extend(self.image.entry_point());
        }
        words.retain(|word| !word.is_empty());
        words.extend(texts(&self.request["Cmd"]));
        if words.is_empty() { vec![START] } else { words }
    }

    pub(crate) fn start(self: &Rc<Self>) -> io::Result<()> {
        let mut tasks = Vec::new();
        for &(inner, outer) in &self.ports {
            tasks.extend(self.publish(outer, &self.dial(inner, true))?);
        }
        // In another network, containers may need the addresses that the node's settings name.
        let is_alone = self.networks.borrow().keys().all(|it| it == "bridge");
        node::offer_ports(&self.dir, if is_alone { &self.ports } else { &[] })?;
        let mut shell = self.shell(&self.command(), &Value::Null);
        shell.process_group(0).stdin(self.program.lifeline.try_clone()?);
        self.group.set(Some(process::spawn(shell, &self.output, true)?));
        self.tasks.replace(tasks);
        Ok(())
    }

    /// The task ends when the container stops.
    pub(crate) fn keep(&self, task: Task) {
        self.tasks.borrow_mut().push(task);
    }

    pub(crate) fn publish(&self, port: u16, dial: &Dial) -> io::Result<Vec<Task>> {
        let in_use = |error| {
            io::Error::other(format!(
                "cannot publish port {port}: port is already allocated ({error})"
            ))
        };
        let tasks = ports::publish(port, dial).map_err(in_use)?;
        fs::write(self.dir.published().join(port.to_string()), "").map(|()| tasks)
    }

    /// Connects to one of its ports: for a client only when the gate is open.
    pub(crate) fn dial(self: &Rc<Self>, port: u16, is_client: bool) -> Dial {
        let container = Rc::clone(self);
        Rc::new(move || {
            let container = Rc::clone(&container);
            Box::pin(async move {
                if is_client {
                    container.pass_gate().await;
                }
                Ok(Box::new(kraft_platform::connect(container.dir.address(port)?).await?) as Stream)
            })
        })
    }

    pub(crate) async fn pass_gate(&self) {
        let mut gate = self.gate.borrow().clone();
        while gate.changed().await.is_ok() {}
    }

    /// `more`: the body of a request for an `exec`, whose variables and directory replace the container's.
    fn shell(&self, words: &[&str], more: &Value) -> Command {
        let mut shell = Command::new(&self.program.path);
        shell.args(["container-shell", &std::process::id().to_string(), "--"]).args(words);
        shell.env_clear().env("HOSTNAME", &self.host_name).env("KAFKA_HOME", "/opt/kafka");
        shell.env("KRAFT_BOOTSTRAP_SERVER", "localhost:9092");
        for request in [&self.request, more] {
            shell.envs(texts(&request["Env"]).into_iter().filter_map(|pair| pair.split_once('=')));
            shell.envs(Some(("PWD", text(&request["WorkingDir"]))).filter(|it| !it.1.is_empty()));
        }
        shell.envs(self.program.variables.iter().cloned()).env(StandIn::VARIABLE, &self.dir.0);
        shell
    }

    pub(crate) fn exec(
        &self,
        request: &Value,
        input: Stdio,
        output: &watch::Sender<Output>,
    ) -> io::Result<ProcessId> {
        let group = self.group.get().filter(|_| self.is_running());
        let group = group
            .ok_or_else(|| io::Error::other(format!("container {} is not running", self.id)))?;
        let mut shell = self.shell(&texts(&request["Cmd"]), request);
        shell.process_group(group.as_raw_nonzero().get()).stdin(input);
        let pid = process::spawn(shell, output, false)?;
        Ok(ProcessId::of(pid.as_raw_nonzero().get().cast_unsigned()))
    }

    /// In Docker's words.
    pub(crate) fn health_status(&self) -> &'static str {
        match &*self.health.borrow() {
            None => "none",
            Some(_) if !self.is_running() || self.is_paused.get() => "unhealthy",
            Some(health) => health.status,
        }
    }

    /// Returns when its node answers no more: all its threads go on until one of them has taken the signal.
    pub(crate) async fn pause(&self) {
        self.signal(Signal::STOP);
        let node = node::process(&self.dir);
        while self.is_paused.get() && node.and_then(ProcessId::stat) == Some(Stat::Running) {
            sleep(Duration::from_millis(1)).await;
            // `--chaos` may have resumed it.
            if self.is_paused.get() {
                self.signal(Signal::STOP);
            }
        }
    }

    pub(crate) fn signal(&self, signal: Signal) {
        if let Some(group) = self.group.get().filter(|_| self.is_running()) {
            // Its last process may just have ended.
            let _ = kill_process_group(group, signal);
            self.is_paused.set(signal == Signal::STOP);
        }
    }

    /// Ends its processes, after `patience` by SIGKILL, and frees its ports.
    pub(crate) async fn stop(&self, patience: Duration) {
        if !patience.is_zero() {
            self.signal(Signal::TERM);
            self.signal(Signal::CONT);
            let _ = timeout(patience, ended(&self.output)).await;
        }
        self.signal(Signal::KILL);
        ended(&self.output).await;
        self.dir.forget_ports();
        for task in self.tasks.take() {
            task.end().await;
        }
    }
}

pub(crate) fn free_port(free: &mut Ports) -> io::Result<u16> {
    free.take_any(1).map(|ports| ports[0]).map_err(|failure| io::Error::other(failure.reason()))
}

/// The ports to publish, each with the port of this machine if the request names one.
fn wanted_ports(image: Image, request: &Value) -> io::Result<BTreeSet<(u16, Option<u16>)>> {
    let number =
        |port: &str| port.trim_end_matches("/tcp").parse::<u16>().ok().filter(|it| *it != 0);
    let (host, mut ports) = (&request["HostConfig"], BTreeSet::new());
    for (port, bindings) in entries(&host["PortBindings"]) {
        for binding in bindings.as_array().into_iter().flatten() {
            if let (Some(inner), Some(outer)) =
                (number(port), fixed_port(text(&binding["HostPort"]))?)
            {
                ports.insert((inner, Some(outer)));
            }
        }
    }
    let named = entries(&host["PortBindings"])
        .chain(entries(&request["ExposedPorts"]))
        .filter_map(|it| number(it.0));
    for port in
        named.chain(image.ports().iter().copied().filter(|_| host["PublishAllPorts"] == true))
    {
        if !ports.iter().any(|it| it.0 == port) {
            ports.insert((port, None));
        }
    }
    Ok(ports)
}

/// The port in a `HostPort`, or the first free one in its range. `None` means any.
fn fixed_port(given: &str) -> io::Result<Option<u16>> {
    let (first, last) = given.split_once('-').unwrap_or((given, given));
    let is_free = |port: &u16| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok();
    match (first.parse::<u16>(), last.parse()) {
        _ if matches!(given, "" | "0") => Ok(None),
        (Ok(first @ 1..), Ok(last)) if first <= last => {
            Ok((first..last).find(is_free).or(Some(last)))
        }
        _ => Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!(
                "invalid host port '{given}': expected a number up to 65535, or a range such as 9092-9099"
            ),
        )),
    }
}

/// Source and target of the mounted files and directories. Volumes have no effect.
fn mounts(host: &Value) -> impl Iterator<Item = (&str, &str)> {
    let binds = texts(&host["Binds"])
        .into_iter()
        .filter_map(|bind| bind.split(':').next().zip(bind.split(':').nth(1)));
    let mounts = host["Mounts"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|it| (text(&it["Source"]), text(&it["Target"])));
    binds.chain(mounts).filter(|(source, _)| source.starts_with('/'))
}
