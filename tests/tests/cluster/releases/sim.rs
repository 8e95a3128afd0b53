//! What the options of `kraft sim` mean. `kraft-simulation` runs the clusters.

use std::process::Output;

use kraft_tests::binary::{binary, simulation_dir};
use kraft_tests::local::Local;
use serde_json::{Value, json};

use crate::releases::program::{printed, read, words};

fn sim(local: &Local, options: &str) -> Output {
    let mut command = local.command(&words(&format!("sim --output json {options}")));
    command.env("PATH", simulation_dir()).output().expect("kraft runs")
}

#[track_caller]
fn report(options: &str, code: i32) -> Value {
    let output = sim(&Local::empty(), options);
    assert_eq!(output.status.code(), Some(code), "{}", printed(&output));
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[test]
#[ignore = "it simulates many clusters: `.ci/run checkers` runs it"]
fn a_report_counts_records_and_only_the_faults_that_are_not_left_out() {
    let help = printed(&Local::empty().output(&["sim", "--without", "?"]));
    let kinds = help.split_once("values: ").and_then(|(_, rest)| rest.split_once(']'));
    let kinds = kinds.expect("the error lists the kinds").0.replace(' ', "");
    let all = report("--seeds 2 --steps 5000", 0);
    for count in ["steps", "simulated_seconds", "acknowledged", "shown", "committed"] {
        assert!(all[count].as_f64() > Some(0.0), "{count} in {all}");
    }
    let has_faults = |report: &Value| {
        let mut faults = report["faults"].as_array().expect("a list").iter();
        // Some faults, such as forged messages, are of no kind.
        faults.any(|fault| fault[1] != 0 && kinds.split(',').any(|kind| fault[0] == kind))
    };
    assert!(has_faults(&all), "{all}");
    // This also shows that kraft-simulation knows the parts of every kind.
    let without = report(&format!("--seeds 2 --steps 5000 --without {kinds}"), 0);
    assert!(!has_faults(&without), "{without}");
}

#[test]
#[ignore = "it simulates many clusters: `.ci/run checkers` runs it"]
fn a_story_has_the_numbers_of_its_faults_and_they_can_be_left_out() {
    // An ambush has no number, and can come before the first fault.
    let bug = "--mutate restart-as-leader --steps 5000 --without ambush";
    let first = report(&format!("{bug} --threads 1"), 0)[0].take();
    assert_eq!((&first["fate"], &first["as_expected"]), (&json!("to be caught"), &json!(true)));
    let again = format!("{bug} --seed {}", first["seed"]);
    let violation = report(&again, 3)["violations"][0].take();
    assert_eq!(violation["property"], first["property"]);
    assert!(violation["steps"].as_u64() > Some(0), "{violation}");
    assert!(violation["profile"].to_string().contains("brokers"), "{violation}");
    assert!(violation["story"].to_string().contains("fault 1 is due"), "{violation}");
    let local = Local::empty();
    let as_text =
        local.command(&words(&format!("sim {again}"))).env("PATH", simulation_dir()).output();
    let as_text = printed(&as_text.expect("kraft runs"));
    let hint = as_text.lines().find_map(|line| line.strip_prefix("again: kraft sim "));
    assert_eq!(report(hint.expect("a command"), 3)["violations"][0]["how"], violation["how"]);
    let without = printed(&sim(&Local::empty(), &format!("{again} --without-strikes 1")));
    assert!(without.contains("violations") && !without.contains("fault 1 is due"), "{without}");
}

#[test]
#[ignore = "it simulates many clusters: `.ci/run checkers` runs it"]
fn a_bug_that_must_be_found_and_is_not_has_exit_code_3() {
    let local = Local::empty();
    let output = sim(&local, "--mutate vote-twice --seeds 0 --report report.json");
    assert_eq!(output.status.code(), Some(3), "{}", printed(&output));
    assert!(read(&local.dir.path().join("report.json")).contains("\"as_expected\": false"));
}

#[test]
#[ignore = "it simulates many clusters: `.ci/run checkers` runs it"]
fn without_the_simulation_the_error_says_how_to_install_it() {
    // A link in the same file system, because a copy of the program is large.
    let dir = tempfile::tempdir_in(binary().parent().expect("a directory")).expect("a directory");
    let alone = dir.path().join("kraft");
    std::fs::hard_link(binary(), &alone).expect("a link");
    let output = std::process::Command::new(alone).arg("sim").env("PATH", dir.path()).output();
    let output = output.expect("kraft runs");
    assert_eq!(output.status.code(), Some(1));
    assert!(printed(&output).contains("--path node/simulation"), "{}", printed(&output));
}
