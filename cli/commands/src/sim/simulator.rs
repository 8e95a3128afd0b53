//! The program `kraft-simulation`: where it is, and what it prints about a run.

use std::collections::BTreeMap;
use std::env;
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc;
use std::thread;

use kraft_model::Bug;
use kraft_output::{Context, Failure};
use serde::Deserialize;

use crate::up::this_binary;

const PROGRAM: &str = "kraft-simulation";
const INSTALL: &str = "cargo install --locked --profile simulation --path node/simulation";

pub(super) struct Simulator {
    program: PathBuf,
    options: Vec<String>,
    threads: usize,
}

/// What `kraft-simulation --json` prints, and its log.
#[derive(Debug, Deserialize)]
pub(super) struct Run {
    pub seed: u64,
    /// Steps, records and faults by their names.
    pub counts: BTreeMap<String, u64>,
    pub failure: Option<Broken>,
    /// The shape of the cluster, then what has happened to it. Only a run that has failed has one.
    #[serde(skip)]
    pub story: Vec<String>,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Broken {
    pub property: String,
    pub how: String,
}

impl Run {
    pub(super) fn steps(&self) -> u64 {
        self.counts.get("steps").copied().unwrap_or(0)
    }
}

impl Simulator {
    /// The program beside this one, which is of the same build, or else the first in `PATH`.
    pub(super) fn find(options: Vec<String>, threads: Option<usize>) -> Result<Simulator, Failure> {
        let beside = this_binary()?.with_file_name(PROGRAM);
        let path = env::var_os("PATH").unwrap_or_default();
        let elsewhere = env::split_paths(&path).map(|dir| dir.join(PROGRAM));
        let program = [beside].into_iter().chain(elsewhere).find(|file| file.is_file());
        let program = program.ok_or_else(|| {
            Failure::new("cannot simulate clusters")
                .because(format!("the program {PROGRAM} is neither beside kraft nor in PATH"))
                .next(format!("install it from a checkout of kraft's repository: {INSTALL}"))
        })?;
        let threads = threads.or_else(|| thread::available_parallelism().ok().map(usize::from));
        Ok(Simulator { program, options, threads: threads.unwrap_or(1).max(1) })
    }

    fn command(&self, seed: u64, bug: Option<Bug>) -> Command {
        let mut command = Command::new(&self.program);
        command.arg(format!("--seed={seed}")).args(&self.options);
        command.args(bug.map(|bug| format!("--bug={}", bug.name())));
        command.env("KRAFT_LOG", "kraft_simulation=info").env("NO_COLOR", "1");
        command
    }

    fn output(&self, command: &mut Command) -> Result<Output, Failure> {
        command.output().doing(|| format!("cannot run {}", self.program.display()))
    }

    pub(super) fn run(&self, seed: u64, bug: Option<Bug>) -> Result<Run, Failure> {
        let output = self.output(self.command(seed, bug).arg("--json"))?;
        let log = String::from_utf8_lossy(&output.stderr);
        let mut run: Run = serde_json::from_slice(&output.stdout).map_err(|_| {
            let lines = || log.lines().filter(|line| !line.is_empty());
            let why = lines().find(|line| line.starts_with("error")).or(lines().next_back());
            Failure::new(format!("{} has no result for seed {seed}", self.program.display()))
                .because(format!("{}: {}", output.status, why.unwrap_or_default()))
                .next(format!("if it is of another release than kraft, replace it: {INSTALL}"))
        })?;
        if run.failure.is_some() {
            run.story = log.lines().map(str::to_owned).collect();
        }
        Ok(run)
    }

    /// Runs these seeds on several threads, and returns the runs in the order of their seeds. No
    /// more begin after `goes_on` has returned false.
    pub(super) fn run_each(
        &self,
        seeds: Range<u64>,
        bug: Option<Bug>,
        mut goes_on: impl FnMut(&Run) -> Result<bool, Failure>,
    ) -> Result<Vec<Run>, Failure> {
        let next = AtomicU64::new(seeds.start);
        let take =
            || next.fetch_update(Relaxed, Relaxed, |seed| (seed < seeds.end).then(|| seed + 1));
        thread::scope(|scope| {
            // The threads wait for `goes_on`. After an error nobody receives, which ends them.
            let (sender, results) = mpsc::sync_channel(0);
            for _ in (0..self.threads).zip(seeds.clone()) {
                let sender = sender.clone();
                scope.spawn(move || {
                    while take().is_ok_and(|seed| sender.send(self.run(seed, bug)).is_ok()) {}
                });
            }
            drop(sender);
            let mut runs = Vec::new();
            for run in results {
                let run = run?;
                if !goes_on(&run)? {
                    next.store(seeds.end, Relaxed);
                }
                runs.push(run);
            }
            runs.sort_by_key(|run| run.seed);
            Ok(runs)
        })
    }

    /// The story of the simplest run that fails like this one. It ends with the options that repeat it.
    pub(super) fn shrink(&self, seed: u64, bug: Option<Bug>) -> Result<String, Failure> {
        let mut command = self.command(seed, bug);
        command.arg("--shrink").arg(format!("--jobs={}", self.threads));
        // It reports its progress there.
        let output = self.output(command.stderr(Stdio::inherit()))?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}
