//! `kraft run` and `kraft up --ephemeral`: clusters that end with their user, and leave nothing.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process};
use serde_json::Value;

/// The processes of the nodes of the cluster in `dir`.
fn nodes(local: &Local, dir: &Path) -> Vec<Pid> {
    let status = local.json(&["status", "--dir", dir.to_str().expect("a plain path")]);
    let pids = status["nodes"].as_array().expect("nodes").iter().map(|node| {
        let pid = node["pid"].as_i64().expect("it runs");
        Pid::from_raw(pid.try_into().expect("a pid")).expect("a pid")
    });
    pids.collect()
}

fn wait_until_nothing_is_left(dir: &Path, nodes: &[Pid]) {
    eventually("the directory is deleted", || (!dir.exists()).then_some(()));
    let runs = |pid: &&Pid| test_kill_process(**pid).is_ok();
    eventually("the nodes have ended", || nodes.iter().find(runs).is_none().then_some(()));
}

#[test]
fn a_command_has_a_cluster_with_its_topics_and_passes_its_exit_code_on() {
    let local = Local::empty();
    // `kraft` finds the cluster by KRAFT_DIR.
    let script = "
        seq 10 | \"$KRAFT\" produce orders && \"$KRAFT\" kill 1
        \"$KRAFT\" consume orders --from-beginning --exit-at-end | wc -l
        echo $KAFKA_BOOTSTRAP_SERVERS $KRAFT_DIR
        exit 7";
    let mut command =
        local.command(&["run", "--topic", "orders:3", "--verify", "--", "sh", "-c", script]);
    let output = command.env("KRAFT", kraft_tests::binary::binary()).output().expect("kraft runs");
    let (text, errors) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(7), "{text}{errors}");
    assert!(errors.contains("node 1: killed by signal 9"), "{errors}");
    let last = text.lines().last().expect("the last line of the script");
    let (bootstrap, dir) = last.split_once(' ').expect("two variables");
    assert!(text.lines().any(|line| line.trim() == "10"), "{text}");
    assert_eq!(bootstrap.split(',').count(), 3, "{bootstrap}");
    assert!(!Path::new(dir).exists());
}

#[test]
fn a_cluster_for_a_test_has_few_partitions_for_offsets_unless_the_user_sets_more() {
    let script = "echo a | \"$0\" produce t && \"$0\" consume t --group g --from-beginning --exit-at-end \
        && ls \"$KRAFT_DIR\"/node-1/data | grep -c ^__consumer_offsets";
    let kraft = kraft_tests::binary::binary().to_string_lossy().into_owned();
    for (set, partitions) in [("num.partitions=1", 3), ("offsets.topic.num.partitions=5", 5)] {
        let run =
            ["run", "--combined=1", "--topic=t", "--set", set, "--", "sh", "-c", script, &kraft];
        assert_eq!(Local::empty().run(&run), format!("a\n{partitions}\n").as_bytes());
    }
}

#[test]
fn the_brokers_of_a_local_cluster_share_the_cores() {
    let cores = std::thread::available_parallelism().expect("the number is known").get();
    let script = "sed -n s/^num.io.threads=//p \"$KRAFT_DIR\"/node-1/*.properties";
    for (shape, threads) in [("--combined=1", cores), ("--combined=2", cores.div_ceil(2))] {
        let said = Local::empty().run(&["run", shape, "--", "sh", "-c", script]);
        assert_eq!(said, format!("{threads}\n").as_bytes());
    }
}

#[test]
fn nothing_is_left_when_a_run_returns_whatever_its_command_did() {
    let kraft = kraft_tests::binary::binary().to_string_lossy().into_owned();
    let kill = "kill -9 $(\"$0\" status | sed -n 's/.*supervisor pid //p')";
    let again = "\"$0\" down && \"$0\" up -d --port 0 --combined 1 --no-ui";
    let scripts = [(kill, 1), (again, 0), ("\"$0\" down --delete", 0)];
    let commands = scripts.map(|(script, code)| (vec!["sh", "-c", script, &kraft], code));
    for (command, code) in commands.into_iter().chain([(vec!["/no/such/program"], 127)]) {
        let temporary = tempfile::tempdir().expect("a directory");
        let local = Local::empty();
        let mut run = local.command(&["run", "--combined=1", "--"]);
        let output = run.args(&command).env("TMPDIR", temporary.path()).output().expect("it runs");
        assert_eq!(output.status.code(), Some(code), "{command:?}: {output:?}");
        let left = std::fs::read_dir(temporary.path()).expect("it is ours").count();
        assert_eq!(left, 0, "{command:?}");
    }
}

#[test]
fn an_invalid_setting_is_blamed_on_the_command_line() {
    let (_, said) = Local::empty().failure(&["run", "--set", "num.io.threads=-1", "--", "true"]);
    assert!(said.contains("--set") && !said.contains("node.properties"), "{said}");
}

#[test]
fn a_number_of_partitions_that_has_no_effect_causes_a_warning() {
    let topics = ["--topic=a:2", "--topic=a:5", "--topic=a:2", "--topic=a"];
    let output = Local::empty().output(&[&["run"], &topics[..], &["--", "true"]].concat());
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        "warning: topic 'a' stays as it is, with 2 partitions\n"
    );
}

#[test]
fn only_nodes_whose_data_is_deleted_make_no_fsync() {
    let local = Local::empty();
    let script = "\"$KRAFT\" status --output json; exec cat";
    for (keep, skips) in [(&[][..], true), (&["--keep"], false)] {
        let words = [&["run", "--combined", "1"], keep, &["--", "sh", "-c", script]].concat();
        let (mut command, home) =
            (local.command(&words), tempfile::tempdir().expect("a directory"));
        command.env("KRAFT", kraft_tests::binary::binary()).env("TMPDIR", home.path());
        let mut run =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
        let output = serde_json::Deserializer::from_reader(run.stdout.take().expect("it is piped"));
        let status: Value = output.into_iter().next().expect("a status").expect("JSON");
        let words = std::fs::read_to_string(format!("/proc/{}/cmdline", status["nodes"][0]["pid"]));
        assert_eq!(words.expect("the node runs").contains("--no-fsync"), skips);
        drop(run.stdin.take());
        assert!(run.wait().expect("it ends").success());
    }
}

#[test]
fn nothing_is_left_when_kraft_run_is_killed() {
    let local = Local::empty();
    let script = "echo $KRAFT_DIR; exec sleep 600";
    let mut command = local.command(&["run", "--combined", "1", "--", "sh", "-c", script]);
    let mut run = command.stdout(Stdio::piped()).spawn().expect("kraft starts");
    let mut dir = String::new();
    let mut output = BufReader::new(run.stdout.take().expect("it is piped"));
    output.read_line(&mut dir).expect("text");
    let dir = PathBuf::from(dir.trim());
    let nodes = nodes(&local, &dir);
    let children = format!("/proc/{0}/task/{0}/children", run.id());
    let children = std::fs::read_to_string(children).expect("it runs");
    run.kill().expect("it is ours");
    run.wait().expect("it was killed");
    wait_until_nothing_is_left(&dir, &nodes);
    // The command itself continues, as after `kill -9` of a shell.
    for child in children.split_whitespace().filter_map(|pid| Pid::from_raw(pid.parse().ok()?)) {
        let _ = kill_process(child, Signal::KILL);
    }
}

#[test]
fn nothing_is_left_when_kraft_run_is_killed_while_it_makes_its_directory() {
    for option in ["--combined=3", "--docker-api"] {
        let (local, temporary) = (Local::empty(), tempfile::tempdir().expect("a directory"));
        let is_empty = || temporary.path().read_dir().expect("it exists").next().is_none();
        let mut command = local.command(&["run", option, "--", "sleep", "600"]);
        command.env("TMPDIR", temporary.path()).process_group(0);
        let mut run = command.spawn().expect("kraft starts");
        // The pauses of `eventually` would miss the moment.
        while is_empty() {
            assert!(run.try_wait().expect("it is ours").is_none(), "it has ended by itself");
            std::thread::yield_now();
        }
        kill_process_group(Pid::from_child(&run), Signal::KILL).expect("it is ours");
        run.wait().expect("it was killed");
        eventually("the directory is deleted", || is_empty().then_some(()));
    }
}

#[test]
fn an_ephemeral_cluster_ends_when_its_input_closes() {
    let local = Local::empty();
    let arguments =
        ["up", "--ephemeral", "--combined", "1", "--topic", "orders", "--output", "json"];
    let mut command = local.command(&arguments);
    let mut up =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("kraft starts");
    let mut line = String::new();
    let mut output = BufReader::new(up.stdout.take().expect("it is piped"));
    output.read_line(&mut line).expect("text");
    let started: Value = serde_json::from_str(&line).expect("one line of JSON");
    let dir = PathBuf::from(started["dir"].as_str().expect("a path"));
    let bootstrap = started["bootstrap"][0].as_str().expect("an address");
    let topics = local.json(&["topics", "list", "--bootstrap-server", bootstrap]);
    assert_eq!(topics[0]["name"], "orders");
    let nodes = nodes(&local, &dir);
    drop(up.stdin.take());
    assert!(up.wait().expect("it ends").success());
    wait_until_nothing_is_left(&dir, &nodes);
}

/// The number after "node" in the command's message.
fn node_in(message: &[u8]) -> i64 {
    let message = String::from_utf8_lossy(message).into_owned();
    let number = message.split(' ').nth(1).and_then(|number| number.parse().ok());
    number.unwrap_or_else(|| panic!("no node in: {message}"))
}

#[test]
fn nodes_are_killed_by_their_role_and_restarted_in_turn() {
    let local = Local::up(&["--combined", "3", "--topic", "orders"]);
    local.run(&["wait", "orders"]);
    let leader = &local.json(&["topics", "describe", "orders"])[0]["partitions"][0]["leader"];
    assert_eq!(node_in(&local.run(&["kill", "--leader", "orders"])), *leader);
    local.run(&["wait"]);
    let active = &local.json(&["quorum", "status"])["leader"];
    assert_eq!(node_in(&local.run(&["pause", "--controller"])), *active);
    local.run(&["resume"]);
    let rolled = local.run(&["roll"]);
    assert_eq!(String::from_utf8_lossy(&rolled).matches("runs again").count(), 3);
    local.run(&["wait", "orders"]);
    local.run(&["kill", "1", "--stay-down"]);
    let (_, message) = local.failure(&["wait", "--timeout-ms", "1500"]);
    assert!(
        message.contains("waiting: 1 partition of 'orders' waits for the replicas 1"),
        "{message}"
    );
    assert!(message.contains("not in sync"), "{message}");
}

#[test]
fn commands_wait_for_the_only_controller_while_it_restarts() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1", "--topic", "orders"]);
    local.run(&["roll"]);
    local.run(&["restart", "1"]);
    assert_eq!(node_in(&local.run(&["kill", "--controller"])), 1);
    local.run(&["roll"]);
}
