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

mod lifetime;
mod shared;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde_json::Value;

use lifetime::Process;
pub use shared::{Shared, Turn};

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
    /// `None` for the cluster of `kraft run`.
    process: Option<Process>,
    /// The arguments `--allow KIND`.
    allow: Vec<String>,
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

impl Which<'_> {
    fn argument(&self) -> String {
        match self {
            Which::Node(id) => id.to_string(),
            Which::Leader(partition) => format!("--leader={partition}"),
            Which::Controller => "--controller".to_owned(),
            Which::CoordinatorOf(group) => format!("--coordinator={group}"),
        }
    }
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
        match self.try_run(command) {
            Ok(printed) => printed,
            Err(said) => panic!("{said}"),
        }
    }

    fn try_run(&self, command: &[&str]) -> Result<String, String> {
        let run = Command::new(&self.program).args(command).args(["--dir", &self.dir]).output();
        let output = run.map_err(|error| format!("cannot run kraft: {error}"))?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let (printed, errors) = (text(&output.stdout), text(&output.stderr));
        match output.status.success() {
            true => Ok(printed),
            false => Err(format!("kraft {}: {printed}{errors}", command.join(" "))),
        }
    }

    #[track_caller]
    fn json(&self, command: &[&str]) -> Value {
        let printed = self.run(&[command, &["--output", "json"]].concat());
        serde_json::from_str(&printed).expect("the command prints JSON")
    }

    /// All that `rdkafka` needs to connect. With `--secure`, the user `app` or `admin` logs in with a
    /// password, and `None` has the super user's certificate.
    #[track_caller]
    pub fn properties(&self, user: Option<&str>) -> BTreeMap<String, String> {
        let mut command = vec!["status", "--properties", "librdkafka"];
        command.extend(user.into_iter().flat_map(|user| ["--user", user]));
        serde_json::from_value(self.json(&command)).expect("the values are strings")
    }

    /// Ends a node as `kill -9` does. It starts again.
    #[track_caller]
    pub fn kill(&self, which: Which<'_>) {
        self.run(&["kill", &which.argument()]);
    }

    /// Ends several nodes at once. They start again.
    #[track_caller]
    pub fn kill_together(&self, which: &[Which<'_>]) {
        let nodes = Vec::from_iter(which.iter().map(Which::argument));
        self.run(&followed_by(&["kill"], &nodes));
    }

    /// Ends a node, which stays down until [`restart`](Self::restart).
    #[track_caller]
    pub fn kill_stay_down(&self, which: Which<'_>) {
        self.run(&["kill", &which.argument(), "--stay-down"]);
    }

    /// Ends nodes at once, which lose the records that they have not synced. They start again.
    #[track_caller]
    pub fn power_failure(&self, which: &[Which<'_>]) {
        let nodes = Vec::from_iter(which.iter().map(Which::argument));
        self.run(&followed_by(&["kill", "--power-failure"], &nodes));
    }

    /// Ends a broker, which starts again without the logs of its topics.
    #[track_caller]
    pub fn lose_disk(&self, which: Which<'_>) {
        self.run(&["kill", &which.argument(), "--lose-disk"]);
    }

    /// The node stops responding, and keeps its connections, until [`resume`](Self::resume).
    #[track_caller]
    pub fn pause(&self, which: Which<'_>) {
        self.run(&["pause", &which.argument()]);
    }

    /// Resumes all paused nodes.
    #[track_caller]
    pub fn resume(&self) {
        self.run(&["resume"]);
    }

    /// An orderly stop and a start.
    #[track_caller]
    pub fn restart(&self, which: Which<'_>) {
        self.run(&["restart", &which.argument()]);
    }

    /// Restarts all nodes, one after the other.
    #[track_caller]
    pub fn roll(&self) {
        self.run(&["roll"]);
    }

    /// Delivers nothing any more between this node and the others.
    #[track_caller]
    pub fn cut(&self, which: Which<'_>) {
        self.run(&["cut", &which.argument()]);
    }

    /// Cuts a node off from the others, and from clients.
    #[track_caller]
    pub fn cut_with_clients(&self, which: Which<'_>) {
        self.run(&["cut", &which.argument(), "--clients"]);
    }

    /// Delivers nothing any more between two nodes.
    #[track_caller]
    pub fn cut_between(&self, one: i32, other: i32) {
        self.run(&["cut", &one.to_string(), &other.to_string()]);
    }

    /// Drops what one node sends to another.
    #[track_caller]
    pub fn cut_one_way(&self, from: i32, to: i32) {
        self.run(&["cut", &from.to_string(), &to.to_string(), "--one-way"]);
    }

    /// Each sync of this node takes longer.
    #[track_caller]
    pub fn slow_disk(&self, which: Which<'_>, delay: Duration) {
        self.run(&["slow", &which.argument(), &format!("{}ms", delay.as_millis()), "--disk"]);
    }

    /// Everything arrives later at this node.
    #[track_caller]
    pub fn slow(&self, node: i32, delay: Duration) {
        self.slow_at(Which::Node(node), delay);
    }

    /// As [`slow`](Self::slow), for a node with a role.
    #[track_caller]
    pub fn slow_at(&self, which: Which<'_>, delay: Duration) {
        self.run(&["slow", &which.argument(), &format!("{}ms", delay.as_millis())]);
    }

    /// The next requests get an error, such as `produce`, `orders/0`, `NOT_LEADER_OR_FOLLOWER`.
    #[track_caller]
    pub fn answer(&self, api: &str, of: &str, error: &str, times: u32) {
        self.run(&["answer", api, of, error, "--times", &times.to_string()]);
    }

    /// The next requests take effect, and get an error as if their responses were lost.
    #[track_caller]
    pub fn answer_executed(&self, api: &str, of: &str, error: &str, times: u32) {
        self.run(&["answer", api, of, error, "--times", &times.to_string(), "--executed"]);
    }

    /// Requests wait at the brokers until [`heal`](Self::heal), such as `offset-commit`, `billing`.
    #[track_caller]
    pub fn hold(&self, api: &str, of: &str) {
        self.run(&["hold", api, of]);
    }

    /// All requests of an API wait at the brokers until [`heal`](Self::heal).
    #[track_caller]
    pub fn hold_all(&self, api: &str) {
        self.run(&["hold", api]);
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
        let answer = self.json(command);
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
        let report = self.json(&followed_by(&["report"], &self.allow));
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
        self.run(&followed_by(&["status", "--verify"], &self.allow));
    }
}

fn followed_by<'a>(first: &[&'a str], more: &'a [String]) -> Vec<&'a str> {
    first.iter().copied().chain(more.iter().map(String::as_str)).collect()
}

fn bootstrap(answer: &Value) -> String {
    let brokers = answer["bootstrap"].as_array().into_iter().flatten();
    brokers.filter_map(Value::as_str).collect::<Vec<_>>().join(",")
}
