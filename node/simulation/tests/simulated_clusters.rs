//! Some simulated clusters. `.ci/run` has more of them, and `.ci/long` others each time.

use std::process::{Command, Output};

fn run(args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-simulation"));
    command.args(args).output().expect("the program can be started")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn no_cluster_breaks_a_promise() {
    let run = run(&["--seeds", "2", "--steps", "10000"]);
    assert!(run.status.success(), "{}", text(&run.stdout));
}

#[test]
fn a_healthy_core_serves_while_faults_last() {
    let run = run(&["--seed", "1", "--healthy-core", "--faults", "3"]);
    let totals = text(&run.stdout);
    assert!(run.status.success() && totals.contains(" 1 healthy cores"), "{totals}");
}

#[test]
fn no_cluster_is_no_success() {
    assert!(!run(&["--seeds", "0"]).status.success());
}

#[test]
fn the_clients_of_each_feature_get_work_done() {
    let mut idle = vec![
        "records of consumer groups",
        "records of streams groups",
        "records of share groups",
        "records of fixtures",
        "skips of time",
    ];
    for seed in 0..100 {
        let totals =
            text(&run(&["--seed", &seed.to_string(), "--faults", "0", "--steps", "3000"]).stdout);
        idle.retain(|name| !totals.contains(name) || totals.contains(&format!(" 0 {name}")));
        if idle.is_empty() {
            return;
        }
    }
    panic!("no cluster has {idle:?}");
}

#[test]
fn a_seed_repeats_the_same_run() {
    let run = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-simulation"));
        let run =
            command.args(["--seed", "1", "--steps", "10000"]).env("KRAFT_LOG", "debug").output();
        run.expect("the program can be started")
    };
    let (first, second) = (run(), run());
    let (log, other_log) = (text(&first.stderr), text(&second.stderr));
    assert!(log.contains("the faults are over"), "the log has the whole run");
    let differs = log.lines().zip(other_log.lines()).find(|(one, other)| one != other);
    assert_eq!(differs, None);
    assert!(first == second, "{} and {}", text(&first.stdout), text(&second.stdout));
}

#[test]
#[ignore = "it tests the checker itself: `.ci/run checkers` runs it"]
fn a_failed_run_is_made_simpler() {
    // In each epoch two of the three nodes can win the election, also without any fault.
    let run = run(&["--seed", "5", "--bug", "majority-is-half", "--shrink"]);
    let story = text(&run.stdout);
    assert!(!run.status.success(), "{story}");
    assert!(story.contains("leads the quorum"), "{story}");
    let again = story.lines().next_back().unwrap_or_default();
    let has = |part: &str| again.contains(part);
    assert!(has("--faults=0") && has("more nodes") && has("groups") && has("kills"), "{again}");
}

#[test]
#[ignore = "it tests the checker itself: `.ci/run checkers` runs it"]
fn a_header_that_is_believed_lengthens_a_log_or_changes_its_records() {
    let expected = [
        ("unchecked-end", "no log ends behind the records that were written"),
        ("unchecked-timestamp", "one changed bit costs no record"),
        ("unchecked-producer", "one changed bit costs no record"),
    ];
    for (bug, promise) in expected {
        // The background scan may come first.
        let is_found = (0..10).any(|half| {
            let seed = (2 * half).to_string();
            let run = run(&["--seed", &seed, "--faults", "0", "--steps", "100", "--bug", bug]);
            !run.status.success() && text(&run.stdout).starts_with(promise)
        });
        assert!(is_found, "{bug}");
    }
}

#[test]
#[ignore = "it tests the checker itself: `.ci/run checkers` runs it"]
fn bugs_in_the_machines_are_found() {
    let expected = [
        ("restart-as-leader", "a restarted node is neither leader nor candidate"),
        ("append-fenced-producer", "an idempotent producer's records appear once and in order"),
        ("vote-before-durable", "each step is a step of the proof"),
        ("append-under-min-isr", "acks=all is refused while the ISR is below min.insync.replicas"),
    ];
    for (bug, promise) in expected {
        // Not every cluster has the clients and the faults that show a bug.
        let is_found = (2..20).any(|seed| {
            let run = run(&["--seed", &seed.to_string(), "--steps", "5000", "--bug", bug]);
            !run.status.success() && text(&run.stdout).starts_with(promise)
        });
        assert!(is_found, "{bug}");
    }
}

#[test]
fn a_voter_that_has_missed_two_additions_makes_a_majority_with_them() {
    // This seed has that story. Its other clients would only take time.
    let without = "--without=groups,transactions,share group,generated requests,flood,schemas";
    let story = ["--seed=8", "--faults=0", without];
    let totals = text(&run(&story).stdout);
    assert!(totals.contains(" 1 elections with missed voters"), "{totals}");
    let failure = text(&run(&[&story[..], &["--bug=ignore-new-voters"]].concat()).stdout);
    assert!(failure.contains("majority"), "{failure}");
}
