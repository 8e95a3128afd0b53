//! Kafka clusters for tests: real brokers, one process each, which the test may kill.
//!
//! ```no_run
//! use kraft_kafka::{Kafka, Which};
//!
//! let kafka = Kafka::with(&["--topic", "orders:3"]);
//! // ... your producer sends to kafka.bootstrap ...
//! kafka.kill(Which::Leader("orders/0"));
//! // ... and does not notice.
//! ```
//!
//! The cluster ends when [`Kafka`] is dropped. The test fails if it has lost an acknowledged record.
//! The `kraft` command is the one that the variable `KRAFT` names, or the one on the `PATH`.

#![warn(unreachable_pub)]

use std::env;
use std::io::{BufRead, BufReader, Read};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use serde_json::Value;

/// A running cluster.
#[derive(Debug)]
pub struct Kafka {
    /// All brokers, `HOST:PORT,HOST:PORT`.
    pub bootstrap: String,
    /// The URL of the schema registry. Empty if the `kraft` command has none.
    /// The argument `--schema SUBJECT=FILE` registers a file at the start.
    pub schema_registry: String,
    dir: String,
    program: PathBuf,
    process: Child,
    has_chaos: bool,
    is_strict: bool,
}

/// A node, by its id or by its role at this moment.
#[derive(Clone, Copy, Debug)]
pub enum Which<'a> {
    Node(i32),
    /// The leader of a partition, such as `orders/0`.
    Leader(&'a str),
    Controller,
    /// The broker that coordinates this consumer group.
    CoordinatorOf(&'a str),
}

/// What the brokers have seen a client do wrong.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// Such as `lost-records`.
    pub kind: String,
    /// `happened`, `at-risk` or `note`.
    pub level: String,
    pub client: String,
    /// Empty if it is about no group.
    pub group: String,
    pub count: u64,
    pub what: String,
    pub evidence: String,
    pub cure: String,
}

impl Kafka {
    /// Three nodes, each broker and controller.
    pub fn start() -> Kafka {
        Kafka::with(&[])
    }

    /// With more arguments of `kraft up`, such as `--topic orders:3` or `--set log.flush=before-ack`.
    /// `--chaos` breaks the cluster where the clients work. With `--strict`, the test fails at its end
    /// for a finding other than a note.
    ///
    /// # Panics
    ///
    /// If the cluster does not start. The message says why.
    pub fn with(arguments: &[&str]) -> Kafka {
        let program = env::var_os("KRAFT").unwrap_or_else(|| "kraft".into());
        Kafka::run_by(program.into(), arguments)
    }

    /// As [`with`](Self::with), by the `kraft` command at this path.
    ///
    /// # Panics
    ///
    /// If the cluster does not start. The message says why.
    pub fn run_by(program: PathBuf, arguments: &[&str]) -> Kafka {
        let mut command = Command::new(&program);
        command.args(["up", "--ephemeral", "--output", "json"]);
        if !arguments.iter().any(|it| ["--combined", "--brokers", "--controllers"].contains(it)) {
            command.args(["--combined", "3"]);
        }
        let (has_chaos, is_strict) =
            (arguments.contains(&"--chaos"), arguments.contains(&"--strict"));
        command.args(arguments.iter().filter(|it| **it != "--strict"));
        command.args((is_strict && !arguments.contains(&"--report")).then_some("--report"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = command.spawn().unwrap_or_else(|error| {
            panic!("cannot start kraft: {error}. Install it, or set KRAFT to its path")
        });
        let mut line = String::new();
        if let Some(output) = process.stdout.take() {
            // Without a line there is an error, which is printed below.
            drop(BufReader::new(output).read_line(&mut line));
        }
        let started: Value = serde_json::from_str(&line).unwrap_or_else(|_| {
            let mut errors = String::new();
            drop(process.stderr.take().map(|mut it| it.read_to_string(&mut errors)));
            panic!("the cluster does not start: {errors}")
        });
        let dir = started["dir"].as_str().unwrap_or_default().to_owned();
        let schema_registry = started["schema_registry"].as_str().unwrap_or_default().to_owned();
        let bootstrap = bootstrap(&started);
        Kafka { bootstrap, schema_registry, dir, program, process, has_chaos, is_strict }
    }

    /// The cluster's directory, with a folder for each node.
    pub fn dir(&self) -> &Path {
        Path::new(&self.dir)
    }

    /// Runs a `kraft` command on this cluster, and returns its output.
    ///
    /// # Panics
    ///
    /// If the command fails. The message is its output.
    #[track_caller]
    pub fn run(&self, command: &[&str]) -> String {
        let run = Command::new(&self.program).args(command).args(["--dir", &self.dir]).output();
        let output = run.unwrap_or_else(|error| panic!("cannot run kraft: {error}"));
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let (printed, errors) = (text(&output.stdout), text(&output.stderr));
        assert!(output.status.success(), "kraft {}: {printed}{errors}", command.join(" "));
        printed
    }

    /// Ends a node as `kill -9` does. It starts again.
    #[track_caller]
    pub fn kill(&self, which: Which<'_>) {
        self.on("kill", which);
    }

    /// The node stops responding, and keeps its connections, until [`resume`](Self::resume).
    #[track_caller]
    pub fn pause(&self, which: Which<'_>) {
        self.on("pause", which);
    }

    /// Resumes all paused nodes.
    #[track_caller]
    pub fn resume(&self) {
        self.run(&["resume"]);
    }

    /// An orderly stop and a start.
    #[track_caller]
    pub fn restart(&self, which: Which<'_>) {
        self.on("restart", which);
    }

    /// Delivers nothing any more between this node and the others.
    #[track_caller]
    pub fn cut(&self, which: Which<'_>) {
        self.on("cut", which);
    }

    /// Delivers nothing any more between two nodes.
    #[track_caller]
    pub fn cut_between(&self, one: i32, other: i32) {
        self.run(&["cut", &one.to_string(), &other.to_string()]);
    }

    /// Everything arrives later at this node.
    #[track_caller]
    pub fn slow(&self, node: i32, delay: Duration) {
        self.run(&["slow", &node.to_string(), &format!("{}ms", delay.as_millis())]);
    }

    /// The next requests get an error, such as `produce`, `orders/0`, `NOT_LEADER_OR_FOLLOWER`.
    #[track_caller]
    pub fn answer(&self, api: &str, of: &str, error: &str, times: u32) {
        self.run(&["answer", api, of, error, "--times", &times.to_string()]);
    }

    /// Requests wait at the brokers until [`heal`](Self::heal), such as `offset-commit`, `billing`.
    #[track_caller]
    pub fn hold(&self, api: &str, of: &str) {
        self.run(&["hold", api, of]);
    }

    /// Requests take effect, and their responses wait until [`heal`](Self::heal).
    #[track_caller]
    pub fn hold_executed(&self, api: &str, of: &str) {
        self.run(&["hold", api, of, "--executed"]);
    }

    /// Ends all cuts, delays, holds and ordered answers, and resumes paused nodes.
    #[track_caller]
    pub fn heal(&self) {
        self.run(&["heal"]);
    }

    /// Adds a `broker` or a `controller`, and returns its id. A broker is empty until [`balance`](Self::balance).
    #[track_caller]
    pub fn add(&mut self, role: &str) -> i32 {
        self.scale(&["add", role])
    }

    /// Moves a node's replicas to others, and removes it.
    #[track_caller]
    pub fn remove(&mut self, node: i32) {
        self.scale(&["remove", &node.to_string(), "--drain"]);
    }

    /// Evens out replicas and leaders among the brokers.
    #[track_caller]
    pub fn balance(&self) {
        self.run(&["balance"]);
    }

    #[track_caller]
    fn scale(&mut self, command: &[&str]) -> i32 {
        let printed = self.run(&[command, &["--output", "json"]].concat());
        let answer: Value = serde_json::from_str(&printed).expect("the command prints JSON");
        self.bootstrap = bootstrap(&answer);
        answer["id"].as_i64().expect("the command prints the node's id") as i32
    }

    /// Skips time, and waits for the retention, compaction and timeouts that become due.
    #[track_caller]
    pub fn advance(&self, time: Duration) {
        self.run(&["clock", "advance", &format!("{}ms", time.as_millis())]);
    }

    /// Compacts a topic up to its end.
    #[track_caller]
    pub fn compact(&self, topic: &str) {
        self.run(&["topics", "compact", topic]);
    }

    /// Saves all topics and groups, for the argument `--fixture` of another cluster.
    #[track_caller]
    pub fn save(&self, file: impl AsRef<Path>) {
        self.run(&["fixture", "save", &file.as_ref().to_string_lossy()]);
    }

    /// The findings so far. The cluster needs the argument `--report`.
    #[track_caller]
    pub fn findings(&self) -> Vec<Finding> {
        let report: Value = serde_json::from_str(&self.run(&["report", "--output", "json"]))
            .expect("the command prints JSON");
        let finding = |it: &Value| {
            let fields = ["kind", "level", "client", "group", "what", "evidence", "cure"];
            let [kind, level, client, group, what, evidence, cure] =
                fields.map(|name| it[name].as_str().unwrap_or_default().to_owned());
            Finding {
                kind,
                level,
                client,
                group,
                count: it["count"].as_u64().unwrap_or_default(),
                what,
                evidence,
                cure,
            }
        };
        report["findings"].as_array().into_iter().flatten().map(finding).collect()
    }

    /// Waits until all replicas of all topics are in sync.
    #[track_caller]
    pub fn wait(&self) {
        self.run(&["wait"]);
    }

    /// Fails if an acknowledged record is lost, or another guarantee is broken.
    #[track_caller]
    pub fn verify(&self) {
        // Logs of nodes that were just killed cannot be checked yet.
        self.run(&["wait", "--led"]);
        self.run(&["status", "--verify"]);
    }

    #[track_caller]
    fn on(&self, command: &str, which: Which<'_>) {
        match which {
            Which::Node(id) => self.run(&[command, &id.to_string()]),
            Which::Leader(partition) => self.run(&[command, "--leader", partition]),
            Which::Controller => self.run(&[command, "--controller"]),
            Which::CoordinatorOf(group) => self.run(&[command, "--coordinator", group]),
        };
    }
}

fn bootstrap(answer: &Value) -> String {
    let brokers = answer["bootstrap"].as_array().into_iter().flatten();
    brokers.filter_map(Value::as_str).collect::<Vec<_>>().join(",")
}

impl Drop for Kafka {
    fn drop(&mut self) {
        let verdict = match thread::panicking() {
            true => Ok(()),
            false => catch_unwind(AssertUnwindSafe(|| {
                self.run(if self.has_chaos { &["heal", "--chaos"] } else { &["heal"] });
                self.verify();
                if self.is_strict {
                    self.run(&["report", "--strict"]);
                }
            })),
        };
        drop(self.process.stdin.take());
        drop(self.process.wait());
        if let Err(violation) = verdict {
            resume_unwind(violation);
        }
    }
}
