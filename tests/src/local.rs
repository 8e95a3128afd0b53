//! A local cluster as users have it: a directory in which they run `kraft`.

use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::sync::OnceLock;

use serde_json::Value;

use crate::binary::binary;
use crate::tunnel::Tunnel;
use crate::{panics, secure};

/// An empty directory in which to run `kraft`. Dropping it stops the cluster, if one was started
/// there, and fails the test if a node has panicked.
#[derive(Debug)]
pub struct Local {
    pub dir: tempfile::TempDir,
    /// The cluster for the commands, if it is in another directory.
    cluster: Option<PathBuf>,
    /// Whether the cluster has `--secure` because of `KRAFT_TEST_SECURE`, and not because the test says so.
    is_secured: bool,
    tunnel: OnceLock<Tunnel>,
}

/// A cluster of three combined nodes that many tests share. They must not harm it. It ends with this
/// process, which then closes its input.
pub fn shared() -> &'static Local {
    shared_cluster(secure::is_requested())
}

/// The same, but not secured even with `KRAFT_TEST_SECURE=1`. The reason is for the reader of the test.
pub fn shared_plaintext(_reason: &str) -> &'static Local {
    shared_cluster(false)
}

fn shared_cluster(is_secured: bool) -> &'static Local {
    static SHARED: [OnceLock<(Local, Child)>; 2] = [const { OnceLock::new() }; 2];
    let (local, _) = SHARED[usize::from(is_secured)].get_or_init(|| {
        let mut local = Local::empty();
        local.is_secured = is_secured;
        let mut command = local.command(&["up", "--ephemeral", "--combined", "3", "-o", "json"]);
        command.args(is_secured.then_some("--secure"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut up = command.spawn().expect("kraft starts");
        let mut line = String::new();
        let output = up.stdout.as_mut().expect("it is piped");
        BufReader::new(output).read_line(&mut line).expect("text");
        let started: Value = serde_json::from_str(&line).expect("the cluster starts");
        local.cluster = started["dir"].as_str().map(PathBuf::from);
        (local, up)
    });
    local
}

impl Local {
    pub fn empty() -> Local {
        let dir = tempfile::tempdir().expect("a temporary directory");
        Local { dir, cluster: None, is_secured: false, tunnel: OnceLock::new() }
    }

    /// The directory of the cluster, with a folder for each node.
    pub fn cluster_dir(&self) -> PathBuf {
        self.cluster.clone().unwrap_or_else(|| self.dir.path().join(".kraft"))
    }

    /// A running cluster on free ports. `KRAFT_TEST_SECURE=1` adds `--secure`.
    pub fn up(shape: &[&str]) -> Local {
        Local::start(shape, secure::is_requested() && !shape.contains(&"--secure"))
    }

    /// The same, but not secured even with `KRAFT_TEST_SECURE=1`. The reason is for the reader of the test.
    pub fn plaintext(shape: &[&str], _reason: &str) -> Local {
        Local::start(shape, false)
    }

    fn start(shape: &[&str], is_secured: bool) -> Local {
        let mut local = Local::empty();
        local.is_secured = is_secured;
        let secure = is_secured.then_some("--secure");
        local.run(&[&["up", "--detach", "--port", "0"], secure.as_slice(), shape].concat());
        local
    }

    /// Where clients reach the first broker without encryption. In a secured cluster this is a tunnel. The
    /// brokers do not advertise it, and it stays open when its broker ends.
    pub fn first_broker(&self) -> SocketAddr {
        if !self.is_secured {
            let status = self.json(&["status"]);
            return status["bootstrap"][0]
                .as_str()
                .and_then(|it| it.parse().ok())
                .expect("an address");
        }
        self.tunnel.get_or_init(|| self.log_in_as_admin()).address
    }

    fn log_in_as_admin(&self) -> Tunnel {
        let files = self.cluster_dir().join("secure");
        let profile = std::fs::read_to_string(files.join("admin.conf")).expect("a profile");
        let value = |key| profile.lines().find_map(|line| line.strip_prefix(key)).expect("a key");
        let first = value("bootstrap.servers=").split(',').next().and_then(|it| it.parse().ok());
        let (user, password) = (value("sasl.username="), value("sasl.password="));
        Tunnel::open(first.expect("an address"), &files.join("clients-ca.pem"), user, password)
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(binary());
        command.args(arguments).current_dir(self.dir.path()).stdin(Stdio::null());
        if arguments.first() != Some(&"up") {
            // In the background a command asks nothing at the terminal of whoever runs the tests.
            command.process_group(0);
        }
        // An engine of containers ends when this directory is deleted.
        command.env("XDG_STATE_HOME", self.dir.path().join("state"));
        // A command that is given addresses does not look for certificates in the cluster's directory.
        if self.is_secured && arguments.iter().any(|it| it.starts_with("--bootstrap-")) {
            command.arg("--command-config").arg(self.cluster_dir().join("secure/kraft.properties"));
        }
        for variable in ["KRAFT_DIR", "KRAFT_OUTPUT", "KRAFT_BOOTSTRAP_SERVER", "KRAFT_CLUSTER"] {
            command.env_remove(variable);
        }
        command.envs(self.cluster.as_ref().map(|dir| ("KRAFT_DIR", dir)));
        command
    }

    pub fn output(&self, arguments: &[&str]) -> Output {
        let output = self.command(arguments).output().expect("kraft runs");
        // A shared cluster is never dropped.
        self.cluster.as_deref().into_iter().for_each(panics::assert_none);
        output
    }

    /// Standard output of a command that must succeed.
    #[track_caller]
    pub fn run(&self, arguments: &[&str]) -> Vec<u8> {
        let output = self.output(arguments);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "kraft {arguments:?} failed: {error}");
        output.stdout
    }

    /// The JSON answer of a command that must succeed.
    #[track_caller]
    pub fn json(&self, arguments: &[&str]) -> Value {
        let answer = self.run(&[arguments, &["--output", "json"]].concat());
        serde_json::from_slice(&answer).expect("the answer is one JSON document")
    }

    /// Exit code and message of a command that must fail.
    #[track_caller]
    pub fn failure(&self, arguments: &[&str]) -> (i32, String) {
        let output = self.output(arguments);
        assert!(!output.status.success(), "kraft {arguments:?} succeeded");
        let code = output.status.code().expect("it exits by itself");
        (code, String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Runs a command with `input` as its standard input; it must succeed.
    #[track_caller]
    pub fn feed(&self, arguments: &[&str], input: &[u8]) {
        let mut command = self.command(arguments);
        let mut child = command.stdin(Stdio::piped()).spawn().expect("kraft starts");
        let mut pipe = child.stdin.take().expect("it is piped");
        pipe.write_all(input).expect("kraft reads its input to the end");
        drop(pipe);
        assert!(child.wait().expect("it ends").success(), "kraft {arguments:?} failed");
    }
}

impl Drop for Local {
    fn drop(&mut self) {
        // There may be no cluster.
        drop(self.output(&["down", "--force"]));
        panics::assert_none(self.dir.path());
    }
}
