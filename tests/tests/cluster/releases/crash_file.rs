//! The `kraft-crash.toml` that a release has written with `--init` and `--accept`.

use std::path::Path;
use std::process::Output;

use kraft_tests::binary::binary;
use kraft_tests::local::Local;
use serde_json::{Value, json};

use crate::releases::program::{printed, read, words, write};

const FILE: &str = "kraft-crash.toml";

/// It has two mistakes: a new group begins at the end, and it commits a record that is still in the pipe.
const APPLICATION: &str =
    r#""$KRAFT" consume in --bootstrap-server "$QUEUE" --group copier | "$KRAFT" produce out"#;
const EXAMPLE: &str = r#"{"id": 1, "total": 900}"#;
const OPTIONS: &str = "\
--combined 1 --topic out --set num.partitions=1 --input in=order.json --ordered --patience 20s \
--env QUEUE=$KRAFT_BROKER --env API_TOKEN=of-a-test \
--scenario backlog,kill-before-write,kill-after-commit";

pub fn record(release: &Path) {
    let local = project();
    for options in [&format!("--init {OPTIONS} -- sh app.sh"), "--accept"] {
        let output = crash_test(&local, options);
        assert!(output.status.success(), "{}", printed(&output));
    }
    let file = read(&local.dir.path().join(FILE));
    assert_eq!(file.matches("\n[[accepted]]").count(), 2, "{file}");
    write(&release.join(FILE), file);
}

/// Runs the test of the release's file with this build. Returns the number of such files.
pub fn open(release: &Path) -> usize {
    if !release.join(FILE).exists() {
        return 0;
    }
    let local = project();
    write(&local.dir.path().join(FILE), read(&release.join(FILE)));
    let output = crash_test(&local, "--output json");
    let verdict: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let findings = verdict["findings"].as_array().expect("a list");
    let new = Vec::from_iter(findings.iter().filter(|finding| finding["accepted"] != true));
    assert!(new.iter().copied().all(is_early_commit_by_chance), "{verdict}");
    let (expected, exit_code) = if new.is_empty() { ("accepted", 0) } else { ("broken", 3) };
    assert_eq!(verdict["verdict"], expected, "{verdict}");
    assert_eq!(output.status.code(), Some(exit_code), "{}", printed(&output));
    assert_eq!(verdict["ordered"], true);
    assert_eq!(verdict["gone"], json!([]), "each accepted finding appears");
    let scenarios = verdict["scenarios"].as_array().expect("a list");
    let mut names = Vec::from_iter(scenarios.iter().map(|scenario| &scenario["name"]));
    names.retain(|name| **name != "undisturbed");
    assert_eq!(names, ["backlog", "kill-before-write", "kill-after-commit"]);
    1
}

/// On a busy machine a record may still be in the pipe when the application is killed after its commit. That loss is real, and
/// a file accepts it only if it has also happened while the file was written.
fn is_early_commit_by_chance(finding: &Value) -> bool {
    finding["scenario"] == "kill-after-commit"
        && finding["kind"] == "lost-results"
        && finding["cause"] == "early-commit"
}

fn project() -> Local {
    let local = Local::empty();
    write(&local.dir.path().join("app.sh"), APPLICATION);
    write(&local.dir.path().join("order.json"), EXAMPLE);
    local
}

fn crash_test(local: &Local, options: &str) -> Output {
    let mut command = local.command(&words(&format!("crash-test {options}")));
    command.env("KRAFT", binary()).env("API_TOKEN", "of-a-test");
    command.output().expect("kraft runs")
}
