//! The start of a cluster, and the end of a test.

use std::io::{BufRead, BufReader, Read};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::{env, thread};

use serde_json::Value;

use crate::{Kafka, bootstrap, followed_by};

/// `kraft up --ephemeral`, whose cluster ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Process(Child);

impl Kafka {
    /// Three nodes, each broker and controller.
    pub fn start() -> Kafka {
        Kafka::with(&[])
    }

    /// With more arguments of `kraft up`, such as `--topic orders:3` or `--set log.flush=before-ack`.
    /// `--chaos` breaks the cluster where the clients work. With `--strict`, the test fails at its end
    /// for a finding other than a note. `--allow KIND` makes a kind a note.
    /// With `--allow acknowledged-loss` the test may lose records.
    ///
    /// # Panics
    ///
    /// If the cluster does not start. The message says why.
    pub fn with(arguments: &[&str]) -> Kafka {
        Kafka::run_by(program(), arguments)
    }

    /// As [`with`](Self::with), by the `kraft` command at this path.
    ///
    /// # Panics
    ///
    /// If the cluster does not start. The message says why.
    pub fn run_by(program: PathBuf, arguments: &[&str]) -> Kafka {
        let (up, allow) = split(arguments);
        let mut command = Command::new(&program);
        command.args(["up", "--ephemeral", "--output", "json"]).args(up);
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
        let mut kafka = Kafka::at(program, started["dir"].as_str().unwrap_or_default().to_owned());
        kafka.note_addresses(&started);
        kafka.process = Some(Process(process));
        kafka.allow = allow;
        kafka.is_strict = arguments.contains(&"--strict");
        kafka
    }

    /// The cluster of `kraft run -- cargo test`. Dropping this restores it.
    ///
    /// # Panics
    ///
    /// If there is none.
    pub fn attach() -> Kafka {
        let dir = env::var("KRAFT_DIR")
            .expect("KRAFT_DIR names no cluster: use 'kraft run -- cargo test'");
        let mut kafka = Kafka::at(program(), dir);
        kafka.note_addresses(&kafka.json(&["status"]));
        kafka
    }

    fn at(program: PathBuf, dir: String) -> Kafka {
        let (bootstrap, schema_registry, allow) = Default::default();
        Kafka { bootstrap, schema_registry, dir, program, process: None, allow, is_strict: false }
    }

    fn note_addresses(&mut self, answer: &Value) {
        self.bootstrap = bootstrap(answer);
        self.schema_registry = answer["schema_registry"].as_str().unwrap_or_default().to_owned();
    }

    /// Ends all faults, starts the nodes that are down, and waits until all replicas are in sync.
    #[track_caller]
    pub fn restore(&self) {
        self.run(&["heal", "--all"]);
    }

    /// Ends the chaos and all faults, starts the nodes that are down, verifies, and gives the verdict of `--strict`.
    #[track_caller]
    pub fn conclude(&self) {
        self.run(&self.verdict_after("--chaos"));
    }

    /// The nodes' states and last log lines, and the findings. It ends the chaos, to list its faults.
    pub fn diagnosis(&self) -> String {
        self.try_run(&["status", "--diagnose"]).unwrap_or_else(|said| said)
    }

    /// The command that heals with this flag, and then judges.
    pub(crate) fn verdict_after(&self, flag: &'static str) -> Vec<&str> {
        let mut command = followed_by(&["heal", flag, "--verify"], &self.allow);
        command.extend(self.is_strict.then_some("--strict"));
        command
    }

    pub(crate) fn end_test(&self, command: &[&str]) {
        if thread::panicking() {
            eprintln!("{}", self.diagnosis());
            // A second panic would abort all tests.
            if let Err(said) = self.try_run(command) {
                eprintln!("{said}");
            }
        } else {
            self.run(command);
        }
    }
}

fn program() -> PathBuf {
    env::var_os("KRAFT").unwrap_or_else(|| "kraft".into()).into()
}

/// The arguments for `kraft up`, and those that allow findings.
fn split<'a>(arguments: &[&'a str]) -> (Vec<&'a str>, Vec<String>) {
    let (mut up, mut allow) = (Vec::new(), Vec::new());
    let mut words = arguments.iter().copied();
    while let Some(word) = words.next() {
        match word {
            "--strict" | "--report" => {}
            "--allow" => allow.push(format!("--allow={}", words.next().unwrap_or_default())),
            _ if word.starts_with("--allow=") => allow.push(word.to_owned()),
            _ => up.push(word),
        }
    }
    // Each one that was left out needs the report.
    if up.len() < arguments.len() {
        up.push("--report");
    }
    let shapes = ["--combined", "--brokers", "--controllers"];
    if !up.iter().any(|word| shapes.iter().any(|flag| word.starts_with(flag))) {
        up.extend(["--combined", "3"]);
    }
    (up, allow)
}

impl Drop for Kafka {
    fn drop(&mut self) {
        match self.process {
            Some(_) => self.end_test(&self.verdict_after("--chaos")),
            None => self.end_test(&["heal", "--all"]),
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This closes its input first.
        drop(self.0.wait());
    }
}
