//! What commands do if the controllers of a local cluster have no majority, or would lose it.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use kraft_tests::eventually;
use kraft_tests::local::Local;

fn leader(local: &Local) -> i64 {
    eventually("there is a leader", || local.json(&["quorum", "status"])["leader"].as_i64())
}

#[test]
fn quorum_status_warns_unless_the_leader_responds() {
    let local = Local::up(&["--controllers", "2", "--brokers", "0"]);
    let said = || String::from_utf8(local.output(&["quorum", "status"]).stderr).expect("text");
    eventually("it does not warn", || said().is_empty().then_some(()));
    local.run(&["kill", "--controller", "--stay-down"]);
    eventually("it warns", || said().contains("may be outdated or uncommitted").then_some(()));
}

#[test]
fn status_does_not_count_on_nodes_that_have_ended() {
    let local = Local::up(&["--combined", "2", "--topic", "t"]);
    local.run(&["wait"]);
    let killed = leader(&local);
    local.run(&["kill", &killed.to_string(), "--stay-down"]);
    let status = eventually("the other node responds", || {
        Some(local.json(&["status"])).filter(|status| status["partitions"].is_object())
    });
    assert_ne!(status["active_controller"], killed, "{status}");
    let waiting = status["partitions"]["waiting"].to_string();
    assert!(waiting.contains(&format!("the replicas {killed}")), "{status}");
}

#[test]
fn a_broker_without_a_controller_refers_to_the_controllers() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1"]);
    local.run(&["kill", "1", "--stay-down"]);
    eventually("the broker is reached in time, and the error has the advice", || {
        let (_, said) = local.failure(&["quorum", "status", "--timeout-ms", "2000"]);
        said.contains("--bootstrap-controller").then_some(())
    });
}

#[test]
fn a_controller_is_not_removed_if_the_others_are_cut_from_each_other() {
    let local = Local::up(&["--controllers", "3", "--brokers", "0"]);
    local.run(&["cut", "2"]);
    let (_, said) = local.failure(&["remove", "3"]);
    assert!(said.contains("links between them are cut"), "{said}");
    local.run(&["heal"]);
    local.run(&["remove", "3"]);
}

#[test]
fn commands_that_began_with_a_dead_leader_find_the_next_one() {
    let local = Local::up(&["--controllers", "1", "--brokers", "3", "--topic", "t"]);
    local.feed(&["produce", "t"], b"a\n");
    let leader = local.json(&["topics", "describe", "t"])[0]["partitions"][0]["leader"].to_string();
    // The brokers name the dead leader until the controller is back.
    local.run(&["kill", "1", "--stay-down"]);
    local.run(&["kill", &leader, "--stay-down"]);
    let commands = ["consume t --from-beginning --exit-at-end", "transactions find-hanging t"];
    let waiting = commands.map(|words| {
        let mut command = local.command(&Vec::from_iter(words.split(' ')));
        command.args(["--timeout-ms", "60000"]).stdout(Stdio::piped()).stderr(Stdio::piped());
        let (mut child, mut said) = (command.spawn().expect("kraft starts"), String::new());
        BufReader::new(child.stderr.as_mut().expect("a pipe")).read_line(&mut said).expect("text");
        assert!(said.starts_with("waiting: "), "{words}: {said}");
        child
    });
    local.run(&["restart", "1"]);
    let outputs = waiting.map(|child| child.wait_with_output().expect("it ends"));
    assert!(outputs.iter().all(|it| it.status.success()), "{outputs:?}");
    assert_eq!(outputs[0].stdout, b"a\n");
}

/// Pauses a controller that is not the active one while `change` runs. `change` gets the active controller and the third one.
fn elects_after_a_missed(change: impl FnOnce(&Local, &str, &str)) {
    let local = Local::up(&["--controllers", "3", "--brokers", "1"]);
    let active = leader(&local);
    let [active, away, third] =
        [active, active % 3 + 1, (active + 1) % 3 + 1].map(|id| id.to_string());
    local.run(&["pause", &away]);
    change(&local, &active, &third);
    local.run(&["resume", &away]);
    local.run(&["topics", "create", "after", "--timeout-ms", "60000"]);
}

#[test]
fn a_controller_that_has_missed_a_replacement_votes_for_the_new_voter() {
    elects_after_a_missed(|local, active, third| {
        local.run(&["add", "controller"]);
        local.run(&["remove", third]);
        local.run(&["kill", active, "--stay-down"]);
    });
}

#[test]
fn a_controller_that_has_missed_two_additions_makes_a_majority_with_them() {
    elects_after_a_missed(|local, active, third| {
        local.run(&["add", "controller"]);
        local.run(&["add", "controller"]);
        local.run(&["kill", active, third, "--stay-down"]);
    });
}
