//! The failed cells of all clusters, grouped by what went wrong.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use super::cells::Cell;
use super::harms::Harm;
use super::run::Run;
use crate::damage::files::copy;

/// A cell, the number of its cluster, and what was wrong.
type Failed = (Cell, usize, String);

#[derive(Default)]
pub struct Report {
    right: usize,
    /// How many cells of each family had nothing to harm.
    spared: BTreeMap<String, usize>,
    /// By step and problem: the cell, its cluster, and details.
    failed: BTreeMap<(String, String), Vec<Failed>>,
    /// Clusters in which a node has panicked.
    panicked: Vec<usize>,
}

impl Report {
    /// Prints a line about the cluster, and ends it.
    pub fn add(&mut self, number: usize, mut run: Run) {
        (1..=4).for_each(|id| run.cluster.node_mut(id).kill());
        let failed = run.trials.iter().filter(|it| it.failure.is_some()).count();
        let seconds: Vec<_> = run.times.iter().map(|it| it.as_secs()).collect();
        let (scope, state, count) = (run.scope, run.state, run.trials.len());
        println!(
            "cluster {number} ({scope:?}, {state:?}): {failed} of {count} cells failed; chapters took {seconds:?} s"
        );
        // A run of all cells is long, and may be interrupted.
        for (name, (step, problem)) in
            run.trials.iter().filter_map(|it| Some(&it.name).zip(it.failure.as_ref()))
        {
            println!("  {name}: {step}: {problem}");
        }
        if let Some(first) = run.ends.first() {
            println!(
                "  a process has ended by itself, {} times. The first: {first}",
                run.ends.len()
            );
        }
        let has_panicked = run.cluster.nodes().any(|node| node.log().contains("panicked at"));
        self.panicked.extend(has_panicked.then_some(number));
        if let Some(keep) =
            std::env::var_os("KRAFT_TEST_KEEP").filter(|_| failed > 0 || has_panicked)
        {
            let kept = Path::new(&keep).join(format!("cluster-{number}"));
            _ = std::fs::remove_dir_all(&kept);
            copy(run.cluster.dir.path(), &kept);
            println!("  it is kept in {}", kept.display());
        }
        for trial in run.trials {
            match trial.failure {
                Some((step, problem)) => {
                    let (what, details) = problem.split_once(": ").unwrap_or((&problem, ""));
                    let alike = self.failed.entry((step, what.to_owned())).or_default();
                    alike.push((trial.cell, number, details.to_owned()));
                }
                None if trial.is_spared => {
                    *self.spared.entry(trial.cell.harm.family()).or_default() += 1
                }
                None => self.right += usize::from(!matches!(trial.cell.harm, Harm::None)),
            }
        }
        // This prints a node's panic.
        _ = catch_unwind(AssertUnwindSafe(|| drop(run.cluster)));
    }

    pub fn is_right(&self) -> bool {
        self.failed.is_empty() && self.panicked.is_empty()
    }
}

fn counts(families: &BTreeMap<String, usize>) -> String {
    let counts: Vec<_> = families.iter().map(|(name, count)| format!("{name} {count}")).collect();
    counts.join(", ")
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ((step, what), cells) in &self.failed {
            writeln!(out, "\n{step}: {what}")?;
            for (cell, cluster, details) in cells {
                writeln!(out, "    {cell}  (cluster {cluster})  {details}")?;
            }
        }
        writeln!(out, "\nSummary")?;
        for ((step, what), cells) in &self.failed {
            let mut families = BTreeMap::new();
            cells.iter().for_each(|it| *families.entry(it.0.harm.family()).or_default() += 1);
            writeln!(out, "{:5}  {step}: {what}\n       {}", cells.len(), counts(&families))?;
        }
        if !self.panicked.is_empty() {
            writeln!(out, "A node has panicked in the clusters {:?}", self.panicked)?;
        }
        let failed: usize = self.failed.values().map(Vec::len).sum();
        let spared: usize = self.spared.values().sum();
        writeln!(out, "{} cells are right, and {failed} wrong", self.right)?;
        writeln!(out, "{spared} had no such file or field to change: {}", counts(&self.spared))
    }
}
