//! The sums of several runs, and the violations in them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use kraft_model::collect::CollectByInsert;
use kraft_output::{grouped, table};
use serde::Serialize;

use super::faults;
use super::simulator::Run;
use crate::junit::{Body, Suite};

/// The last lines of a story that the text shows. The JSON has all.
const SHOWN_LINES: usize = 60;

#[derive(Debug, Serialize)]
pub(super) struct Report {
    seeds: u64,
    steps: u64,
    seconds: f64,
    simulated_seconds: f64,
    /// Records that producers have got an acknowledgement for.
    acknowledged: u64,
    /// Records that consumers have read.
    shown: u64,
    /// Committed records of the metadata log.
    committed: u64,
    /// Records of groups and fixtures, which only some clusters have.
    workloads: Vec<(String, u64)>,
    faults: Vec<(String, u64)>,
    violations: Vec<Violation>,
}

#[derive(Debug, Serialize)]
struct Violation {
    seed: u64,
    steps: u64,
    property: String,
    how: String,
    /// The nodes, timeouts and kinds of faults of the cluster.
    profile: String,
    story: Vec<String>,
}

impl Violation {
    fn of(run: Run) -> Option<Violation> {
        let (seed, steps, broken) = (run.seed, run.steps(), run.failure?);
        let profile = run.story.iter().find_map(|line| line.split_once(" shape="));
        let profile = profile.map(|(_, profile)| profile.to_owned()).unwrap_or_default();
        let (property, how, story) = (broken.property, broken.how, run.story);
        Some(Violation { seed, steps, property, how, profile, story })
    }
}

impl Report {
    pub(super) fn of(runs: Vec<Run>, time: Duration) -> Report {
        let mut sums: BTreeMap<String, u64> =
            faults::kinds().map(|kind| (kind.into(), 0)).collect_by_insert();
        for (name, count) in runs.iter().flat_map(|run| &run.counts) {
            *sums.entry(faults::reported_as(name).to_owned()).or_default() += count;
        }
        let (workloads, mut sums): (BTreeMap<_, _>, BTreeMap<_, _>) =
            sums.into_iter().partition(|(name, _)| name.starts_with("records of "));
        let mut take = |name: &str| sums.remove(name).unwrap_or(0);
        Report {
            seeds: runs.len() as u64,
            steps: take("steps"),
            seconds: time.as_secs_f64(),
            simulated_seconds: take("simulated seconds") as f64,
            acknowledged: take("acknowledged records"),
            shown: take("read records"),
            committed: take("metadata records"),
            workloads: workloads.into_iter().collect(),
            faults: sums.into_iter().collect(),
            violations: runs.into_iter().filter_map(Violation::of).collect(),
        }
    }

    pub(super) fn is_violated(&self) -> bool {
        !self.violations.is_empty()
    }

    /// All seeds are one test case, whose name is the same in each run.
    pub(super) fn suite(&self, options: &str) -> Suite {
        let (mut suite, text) = (Suite::new("sim"), self.text(options));
        let body = match self.violations.first() {
            Some(Violation { seed, property, .. }) => {
                Body::Failure { message: format!("seed {seed} breaks {property}"), text }
            }
            None => Body::Output(text),
        };
        suite.add("no promise is broken", self.seconds, body);
        suite
    }

    /// `options` repeat a run, together with its seed.
    pub(super) fn text(&self, options: &str) -> String {
        let happened = self.faults.iter().chain(&self.workloads).filter(|(_, count)| *count > 0);
        let rows = happened.map(|(name, count)| vec![name.clone(), grouped(*count)]);
        let mut text = table(&["fault or workload", "count"], rows).trim_end().to_owned();
        // Writing to a String cannot fail.
        let _ = writeln!(
            text,
            "\n{} seeds, {} steps, {:.0} simulated seconds in {:.1} s; {} records acknowledged, {} \
             read, {} metadata records committed",
            grouped(self.seeds),
            grouped(self.steps),
            self.simulated_seconds,
            self.seconds,
            grouped(self.acknowledged),
            grouped(self.shown),
            grouped(self.committed),
        );
        for Violation { seed, steps, how, story, .. } in &self.violations {
            let _ = writeln!(text, "\nseed {seed} breaks a promise at step {steps}: {how}");
            for line in &story[story.len().saturating_sub(SHOWN_LINES)..] {
                let _ = writeln!(text, "  {line}");
            }
            let _ = writeln!(text, "again: kraft sim --seed {seed}{options}");
        }
        text + match self.is_violated() {
            true => "\n--shrink simplifies a run",
            false => "no promise was broken",
        }
    }
}
