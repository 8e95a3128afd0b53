//! Runs each cluster in a process of its own, and as many at a time as there are processors.

use std::process::{Command, Output};

use kraft_model::Bug;
use kraft_simulation::Setup;

/// The options that repeat a run.
pub fn arguments(setup: &Setup, bug: Option<Bug>) -> Vec<String> {
    let Setup { seed, variant, faults, steps, has_healthy_core, without } = setup;
    let without: Vec<&str> = without.iter().map(String::as_str).collect();
    let more = [
        (*variant > 0).then(|| format!("--variant={variant}")),
        faults.map(|faults| format!("--faults={faults}")),
        steps.map(|steps| format!("--steps={steps}")),
        has_healthy_core.then(|| "--healthy-core".to_owned()),
        (!without.is_empty()).then(|| format!("--without={}", without.join(","))),
        bug.map(|bug| format!("--bug={}", bug.name())),
    ];
    [format!("--seed={seed}")].into_iter().chain(more.into_iter().flatten()).collect()
}

/// A process that runs one cluster.
pub fn command(setup: &Setup, bug: Option<Bug>) -> Command {
    let program = std::env::current_exe().expect("this program has a path");
    let mut command = Command::new(program);
    command.args(arguments(setup, bug));
    command
}

pub fn start(setup: &Setup, bug: Option<Bug>) -> Output {
    command(setup, bug).output().expect("this program can be started")
}

pub fn promise(run: &Output) -> String {
    property(&String::from_utf8_lossy(&run.stdout)).to_owned()
}

/// The broken promise: the reason of a failure without its circumstances.
pub fn property(reason: &str) -> &str {
    // A node checks some invariants itself.
    let reason = reason.split("violates an invariant: ").last().unwrap_or_default();
    reason.split(": ").next().unwrap_or_default().trim_end()
}

/// Calls `work` on as many threads as there are processors.
pub fn on_all_processors(work: impl Fn() + Sync) {
    on_threads(std::thread::available_parallelism().map_or(1, usize::from), work);
}

pub fn on_threads(count: usize, work: impl Fn() + Sync) {
    std::thread::scope(|scope| {
        for _ in 0..count {
            scope.spawn(&work);
        }
    });
}
