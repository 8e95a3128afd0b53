//! The binary itself: what it prints, and how it ends.

use std::process::{Command, Output};

use kraft_model::metadata::FormatLevel;

fn kraft(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_kraft")).args(arguments).output().expect("kraft runs")
}

#[test]
fn wrong_usage_exits_with_2_and_shows_the_correct_usage() {
    let output = kraft(&["topics", "create"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("Usage"), "{output:?}");
}

#[test]
fn a_failure_exits_with_1_and_shows_the_next_step() {
    let empty = tempfile::tempdir().expect("a temporary directory");
    let dir = empty.path().join("none");
    let output = kraft(&["status", "--dir", dir.to_str().expect("a path in UTF-8")]);
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("kraft up"), "{output:?}");
}

#[test]
fn the_checker_detects_a_second_vote_and_prints_the_steps() {
    let output = kraft(&["check", "--mutate", "vote-twice"]);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "a mutation that is caught is a success: {output:?}");
    assert!(printed.contains("VIOLATED") && printed.contains("rule:"), "{printed}");
}

#[test]
fn the_version_is_followed_by_the_commit_and_the_format_level() {
    let printed = |word| String::from_utf8(kraft(&[word]).stdout).expect("text");
    let (first, commit, level) = (printed("--version"), env!("BUILT_COMMIT"), FormatLevel::NEWEST);
    assert_eq!(first, concat!("kraft ", env!("CARGO_PKG_VERSION"), "\n"));
    assert_eq!(printed("version"), format!("{first}commit {commit}\nformat level {level}\n"));
    if std::path::Path::new("../.git").exists() {
        let head = Command::new("git").args(["rev-parse", "HEAD"]).output().expect("git runs");
        assert!(head.stdout.starts_with(commit.as_bytes()), "{commit}: {head:?}");
    }
}
