//! Some model reaches each branch of the machines at which a `Limit` is exceeded.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use kraft_check::{SearchLimits, exceeded, models};

/// The last two have requests of the real sizes. The others lower a limit.
const MODELS: [&str; 6] = [
    "controller-many-elrs",
    "controller-mixed-elrs",
    "controller-split-decisions",
    "balancer-queued",
    "metadata-limits",
    "metadata-topics",
];

/// These lines only pass the question on, and their callers count.
const PASSING_ON: [&str; 2] = ["fn check_room(", ".is_exceeded(records, rules)"];

/// The places that ask a limit, as `file:line`. `dir` is relative to the workspace.
fn branches(workspace: &Path, dir: &Path, found: &mut BTreeSet<String>) {
    for entry in fs::read_dir(workspace.join(dir)).expect("a directory of the source") {
        let path = dir.join(entry.expect("it is listed").file_name());
        if workspace.join(&path).is_dir() {
            branches(workspace, &path, found);
            continue;
        }
        let source = fs::read_to_string(workspace.join(&path)).expect("a source file");
        for (number, line) in (1..).zip(source.lines()) {
            let asks = line.contains(".is_exceeded(") || line.contains("check_room(");
            if asks && !PASSING_ON.iter().any(|text| line.contains(text)) {
                found.insert(format!("{}:{number}", path.display()));
            }
        }
    }
}

#[test]
fn each_branch_at_a_limit_is_reached() {
    for model in models().iter().filter(|model| MODELS.contains(&model.name)) {
        crate::documented::holds(&(model.explore)(&SearchLimits::default()));
    }
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut unreached = BTreeSet::new();
    branches(&workspace, Path::new("model/src"), &mut unreached);
    assert!(unreached.len() > 15, "{unreached:?}");
    for place in exceeded::places() {
        unreached.remove(&format!("{}:{}", place.file(), place.line()));
    }
    assert_eq!(unreached, BTreeSet::new());
}
