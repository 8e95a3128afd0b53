//! One node of a cluster, as a process that only the test starts and stops.

use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Resource, Rlimit, Signal, kill_process, prlimit};

use crate::binary::binary;
use crate::secure::{ADMIN, Certificates};
use crate::tunnel::Tunnel;
use crate::wait::eventually;

/// Limits of a process, as `ulimit` sets them. With `None` it has the test's own.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// File descriptors.
    pub descriptors: Option<u64>,
    /// The maximum size of each file. For the node this is like a full disk, and it needs no
    /// privileges.
    pub file_size: Option<u64>,
}

/// One node: its files, and its process while it runs.
#[derive(Debug)]
pub struct Node {
    pub id: i32,
    pub is_controller: bool,
    pub is_broker: bool,
    pub dir: PathBuf,
    pub client_port: u16,
    pub controller_port: u16,
    pub metrics_port: u16,
    /// The limits of the process from its next start on.
    pub limits: Limits,
    pub(crate) process: Option<Child>,
    pub(crate) secured: Option<Secured>,
}

/// The parts that only the nodes of a secured cluster have.
#[derive(Debug)]
pub(crate) struct Secured {
    pub certificates: Certificates,
    pub tunnel_port: u16,
    /// The port of the listener behind the tunnel.
    pub tunneled_port: u16,
    /// Open only while a broker runs, so that the port of a dead one refuses connections.
    pub tunnel: Option<Tunnel>,
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

impl Node {
    /// Where clients connect without encryption. In a secured cluster this is the broker's tunnel.
    pub fn address(&self) -> SocketAddr {
        loopback(self.secured.as_ref().map_or(self.client_port, |it| it.tunnel_port))
    }

    /// The name of the listener on `client_port`, which other nodes use, too.
    pub fn listener_name(&self) -> &'static str {
        if self.secured.is_some() { "SASL_SSL" } else { "PLAINTEXT" }
    }

    /// The addresses on which the process itself listens for clients.
    pub fn client_listeners(&self) -> Vec<SocketAddr> {
        let tunneled = self.secured.as_ref().map(|it| it.tunneled_port);
        [self.client_port].into_iter().chain(tunneled).map(loopback).collect()
    }

    pub fn controller_address(&self) -> SocketAddr {
        loopback(self.controller_port)
    }

    pub fn config_path(&self) -> PathBuf {
        self.dir.join("node.properties")
    }

    pub fn log_path(&self) -> PathBuf {
        self.dir.join("node.log")
    }

    pub fn data_dir(&self) -> PathBuf {
        self.dir.join("data")
    }

    pub(crate) fn write_config(&self, quorum: &str, settings: &[(String, String)]) {
        let mut roles = Vec::new();
        let mut listeners = Vec::new();
        if self.is_broker {
            roles.push("broker");
            let named = [self.listener_name(), "TUNNELED"].into_iter().zip(self.client_listeners());
            listeners.extend(named.map(|(name, address)| format!("{name}://{address}")));
        }
        if self.is_controller {
            roles.push("controller");
            listeners.push(format!("CONTROLLER://127.0.0.1:{}", self.controller_port));
        }
        let mut text = format!(
            "process.roles={}\nnode.id={}\nlog.dirs={}\nlisteners={}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.{quorum}\nmetrics.listener=127.0.0.1:{}\n",
            roles.join(","),
            self.id,
            self.data_dir().display(),
            listeners.join(","),
            self.metrics_port,
        );
        text.push_str(&self.security_settings());
        for (key, value) in settings {
            text.push_str(&format!("{key}={value}\n"));
        }
        fs::write(self.config_path(), text).expect("a node's configuration");
    }

    fn security_settings(&self) -> String {
        let Some(Secured { certificates, .. }) = &self.secured else { return String::new() };
        let mut text = certificates.node_settings(&self.holder());
        if self.is_broker {
            let (own, tunnel) = (loopback(self.client_port), self.address());
            // The tunnel is first, so that tests fail if nodes simply take the first address.
            text.push_str(&format!("advertised.listeners=TUNNELED://{tunnel},SASL_SSL://{own}\n"));
            text.push_str(&certificates.broker_settings());
        }
        text
    }

    /// The name of the files with its certificate and key.
    fn holder(&self) -> String {
        format!("node-{}", self.id)
    }

    /// In a secured cluster, gives it the certificate of node `id` of this cluster.
    pub fn certify(&self, cluster_id: &str, id: i32) {
        if let Some(Secured { certificates, .. }) = &self.secured {
            certificates.issue(&self.holder(), &format!("kraft://{cluster_id}/node/{id}"));
        }
    }

    /// Replaces the node's disk by an empty one, which is formatted with these flags.
    pub fn replace_disk(&self, cluster_id: &str, flags: &[&str]) {
        assert!(self.process.is_none(), "node {} runs", self.id);
        fs::remove_dir_all(self.data_dir()).expect("a data directory");
        self.format(cluster_id, flags);
    }

    pub(crate) fn format(&self, cluster_id: &str, flags: &[&str]) {
        let output = Command::new(binary())
            .args(["storage", "format", "--cluster-id", cluster_id, "--config"])
            .arg(self.config_path())
            .args(flags)
            .output()
            .expect("kraft runs");
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "kraft storage format failed: {error}");
    }

    /// Starts the process. Its output goes to [`Node::log_path`].
    pub fn start(&mut self) {
        assert!(self.process.is_none(), "node {} runs already", self.id);
        let log = File::options().create(true).append(true).open(self.log_path()).expect("a log");
        let set = |flag: &str, value: Option<u64>| match value {
            Some(value) => format!("ulimit -{flag} {value} && "),
            None => String::new(),
        };
        let Limits { descriptors, file_size } = self.limits;
        // The shell uses units of 512 bytes.
        let limits = set("n", descriptors) + &set("f", file_size.map(|size| size / 512));
        // Before the process, which checks that its advertised ports are open.
        if let Some(secured) = self.secured.as_mut().filter(|_| self.is_broker) {
            let listener = loopback(secured.tunneled_port);
            secured.tunnel =
                Some(secured.certificates.tunnel(secured.tunnel_port, listener, ADMIN));
        }
        let child = Command::new("sh")
            .arg("-c")
            .arg(format!(r#"{limits}exec "$0" node --config "$1""#))
            .arg(binary())
            .arg(self.config_path())
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a second handle"))
            .stderr(log)
            .spawn()
            .expect("kraft starts");
        self.process = Some(child);
    }

    fn signal(&self, signal: Signal) {
        let child = self.process.as_ref().expect("a running process");
        let pid = Pid::from_child(child);
        kill_process(pid, signal).expect("a process that we started");
    }

    /// The first value of the metric with this name. `None` if the node does not respond, or lacks it.
    pub fn metric(&self, name: &str) -> Option<i64> {
        let text = crate::http::get(loopback(self.metrics_port), "/metrics").ok()?.body;
        let line = text.lines().find(|line| line.split(['{', ' ']).next() == Some(name))?;
        line.rsplit(' ').next()?.parse().ok()
    }

    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Sends SIGKILL, and waits for the end of the process.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.process.take() {
            // If it has already ended, both calls do nothing.
            let _ = child.kill();
            let _ = child.wait();
        }
        self.close_tunnel();
    }

    /// Until the end of the process is noticed, its tunnel accepts connections and closes them at once.
    fn close_tunnel(&mut self) {
        if let Some(secured) = &mut self.secured {
            secured.tunnel = None;
        }
    }

    /// Sends SIGKILL without waiting for the end.
    pub fn kill_now(&mut self) {
        self.signal(Signal::KILL);
    }

    /// Sends SIGTERM without waiting for the end.
    pub fn terminate(&mut self) {
        self.signal(Signal::TERM);
    }

    /// From now on no file of the process can grow beyond `bytes`, as if its disk were full.
    pub fn fill_disk(&self, bytes: u64) {
        let pid = self.process.as_ref().map(Pid::from_child);
        let full = Rlimit { current: Some(bytes), maximum: Some(bytes) };
        prlimit(pid, Resource::Fsize, full).expect("a process that we started");
    }

    pub fn pause(&self) {
        self.signal(Signal::STOP);
    }

    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Waits for the process to end by itself (after [`Node::terminate`]).
    pub fn wait_for_end(&mut self) -> ExitStatus {
        let id = self.id;
        let status = eventually(&format!("node {id} ends"), || self.ended());
        self.process = None;
        status
    }

    /// Whether the process has ended by itself.
    pub fn has_ended(&mut self) -> bool {
        self.ended().is_some()
    }

    pub(crate) fn ended(&mut self) -> Option<ExitStatus> {
        let status = self.process.as_mut()?.try_wait().ok()??;
        self.close_tunnel();
        Some(status)
    }

    /// The node's whole log.
    pub fn log(&self) -> String {
        fs::read_to_string(self.log_path()).unwrap_or_default()
    }

    pub(crate) fn log_tail(&self) -> String {
        let log = self.log();
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(40)..].join("\n")
    }
}
