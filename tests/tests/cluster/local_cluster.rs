//! The local cluster as users run it: `kraft up` and the commands that manage it.

use std::net::TcpListener;
use std::process::Stdio;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

/// A node as `kraft status` shows it.
fn node(local: &Local, id: i64) -> Value {
    let status = local.json(&["status"]);
    let nodes = status["nodes"].as_array().expect("a list of nodes");
    nodes.iter().find(|node| node["id"] == id).expect("the node is listed").clone()
}

fn nodes(local: &Local) -> Vec<Value> {
    local.json(&["status"])["nodes"].as_array().expect("a list of nodes").clone()
}

/// Waits until `kraft status` shows the node in this state.
fn wait_for(local: &Local, id: i64, state: &str) -> Value {
    eventually(&format!("node {id} is {state}"), || {
        Some(node(local, id)).filter(|node| node["state"] == state)
    })
}

fn pids(local: &Local) -> Vec<i64> {
    nodes(local).iter().filter_map(|node| node["pid"].as_i64()).collect()
}

fn runs(pid: i64) -> bool {
    // A zombie has ended. Only its parent has not collected its exit status yet.
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(')').is_some_and(|(_, fields)| !fields.trim_start().starts_with('Z'))
}

#[test]
fn up_in_an_empty_directory_starts_six_nodes_that_accept_a_topic_at_once() {
    let local = Local::empty();
    let message = local.run(&["up", "--detach", "--port", "0"]);
    let message = String::from_utf8_lossy(&message);
    println!("{message}");
    assert!(message.contains("ready after "), "{message}");
    local.run(&["topics", "create", "orders", "--partitions", "3", "--replication-factor", "3"]);
    let roles: Vec<_> = nodes(&local).iter().map(|node| node["roles"].clone()).collect();
    assert!(roles[..3].iter().all(|roles| *roles == json!(["controller"])));
    assert!(roles[3..].iter().all(|roles| *roles == json!(["broker"])));
    assert!(nodes(&local).iter().all(|node| node["state"] == "running"));
    // A script may start its cluster twice.
    let message = local.run(&["up", "--detach", "--port", "0", "--topic", "more"]);
    assert!(String::from_utf8_lossy(&message).contains("running already"));
    assert_eq!(local.json(&["topics", "list"]).as_array().map(Vec::len), Some(2));
    let (code, message) = local.failure(&["up"]);
    assert_eq!(code, 1);
    assert!(message.contains("running already") && message.contains("kraft down"), "{message}");
}

#[test]
fn default_ports_in_use_are_replaced_and_reported() {
    // If another process has taken the port, that is fine as well.
    let _taken = TcpListener::bind(("127.0.0.1", 9092));
    let local = Local::empty();
    let output = local.output(&["up", "--detach", "--controllers", "1", "--brokers", "1"]);
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{message}");
    assert!(message.contains("port 9092 is in use; "), "{message}");
    let bootstrap = local.json(&["status"])["bootstrap"][0].as_str().expect("a text").to_owned();
    let port = bootstrap.rsplit_once(':').expect("an address").1;
    assert_ne!(port, "9092");
    assert!(message.contains(&format!("port 9092 is in use; {port} was chosen")), "{message}");
}

#[test]
fn a_directory_with_other_files_is_refused_and_not_changed() {
    let local = Local::empty();
    let dir = local.dir.path().join(".kraft");
    std::fs::create_dir(&dir).expect("the directory is ours");
    std::fs::write(dir.join("thesis.txt"), "four years").expect("the directory is ours");
    let (code, message) = local.failure(&["up", "--detach", "--port", "0"]);
    assert_eq!(code, 1);
    for part in ["cannot make a cluster", "why:  the directory is not empty", "next: "] {
        assert!(message.contains(part), "{part} in {message}");
    }
    let left: Vec<_> = std::fs::read_dir(&dir).expect("it is still there").collect();
    assert_eq!(left.len(), 1);
}

#[test]
fn a_killed_node_is_restarted_and_status_shows_how_it_ended() {
    let local = Local::up(&["--controllers", "1", "--brokers", "2"]);
    let before = node(&local, 2)["pid"].clone();
    local.run(&["kill", "2"]);
    let back = eventually("node 2 runs again", || {
        Some(node(&local, 2)).filter(|node| node["pid"].is_i64() && node["pid"] != before)
    });
    assert_eq!(back["last_exit"]["signal"], 9);
    assert_eq!(back["restarts"], 1);
    let table = String::from_utf8(local.run(&["status"])).expect("text");
    assert!(table.contains("killed by signal 9"), "{table}");
}

#[test]
fn a_node_that_cannot_start_is_restarted_and_status_shows_its_error() {
    let local = Local::up(&["--controllers", "1", "--brokers", "2"]);
    let config = local.dir.path().join(".kraft/node-3/node.properties");
    let good = std::fs::read_to_string(&config).expect("every node has a configuration");
    std::fs::write(&config, format!("{good}no.such.key=1\n")).expect("the directory is ours");
    local.run(&["kill", "3"]);
    eventually("status shows the key that prevents the start of node 3", || {
        let exit = node(&local, 3)["last_exit"].clone();
        let log = exit["log"].to_string();
        (exit["code"].as_i64().is_some_and(|code| code != 0) && log.contains("no.such.key"))
            .then_some(())
    });
    std::fs::write(&config, good).expect("the directory is ours");
    wait_for(&local, 3, "running");
    local.run(&["topics", "create", "t", "--partitions", "1", "--replication-factor", "2"]);
}

#[test]
fn a_node_that_was_killed_without_restart_stays_down_until_it_is_started() {
    let local = Local::up(&["--controllers", "1", "--brokers", "3"]);
    local.run(&["kill", "2", "--stay-down"]);
    wait_for(&local, 2, "held");
    // The supervisor checks all stopped nodes at once. When 3 is running again, it has not started
    // 2.
    local.run(&["kill", "3"]);
    eventually("node 3 is back", || Some(node(&local, 3)).filter(|node| node["restarts"] == 1));
    assert_eq!(node(&local, 2)["state"], "held");
    local.run(&["restart", "2"]);
    let back = wait_for(&local, 2, "running");
    assert_eq!(back["last_exit"]["signal"], 9);
    let before = back["pid"].clone();
    // A process that has only just begun has no handler for signals yet.
    eventually("node 2 has begun again", || {
        let log = std::fs::read_to_string(local.cluster_dir().join("node-2/node.log")).ok()?;
        (log.matches("kraft node starts").count() == 2).then_some(())
    });
    local.run(&["restart", "2"]);
    let again = wait_for(&local, 2, "running");
    assert_ne!(again["pid"], before);
    assert_eq!(again["last_exit"]["code"], 0, "a restart ends a node in order: {again}");
}

#[test]
fn brokers_follow_the_controllers_through_a_restart_of_each() {
    let local = Local::up(&[]);
    for id in ["2", "1", "3"] {
        local.run(&["restart", id]);
    }
    let topic = ["topics", "create", "t", "--partitions", "1", "--replication-factor", "3"];
    local.run(&topic);
    eventually("every broker has all metadata", || {
        let quorum = local.output(&["quorum", "replicas", "--output", "json"]).stdout;
        let quorum: Value = serde_json::from_slice(&quorum).ok()?;
        let replicas = quorum.as_array()?;
        let brokers = replicas.iter().filter(|replica| replica["status"] == "observer");
        (brokers.filter(|broker| broker["lag"] == 0).count() == 3).then_some(())
    });
}

#[test]
fn without_restarts_a_node_that_died_stays_down() {
    let local = Local::up(&["--controllers", "1", "--brokers", "2", "--no-restart"]);
    local.run(&["kill", "2"]);
    wait_for(&local, 2, "down");
    local.run(&["restart", "3"]);
    assert_eq!(node(&local, 2)["state"], "down");
}

#[test]
fn a_paused_node_is_shown_as_paused_and_continues_when_resumed() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1"]);
    let pid = node(&local, 2)["pid"].clone();
    local.run(&["pause", "2"]);
    wait_for(&local, 2, "paused");
    local.run(&["resume", "2"]);
    assert_eq!(wait_for(&local, 2, "running")["pid"], pid);
    local.run(&["topics", "create", "t"]);
    assert_eq!(local.run(&["resume"]), b"no node is paused\n");
    let not_paused = format!("node 2 (pid {pid}) was not paused\n");
    assert_eq!(local.run(&["resume", "2"]), not_paused.as_bytes());
    local.run(&["pause", "2"]);
    wait_for(&local, 2, "paused");
    assert_eq!(local.run(&["resume"]), format!("node 2 (pid {pid}) is resumed\n").as_bytes());
    wait_for(&local, 2, "running");
}

#[test]
fn an_invalid_topic_name_is_refused_before_a_cluster_is_created() {
    let local = Local::empty();
    let (code, said) = local.failure(&["up", "--detach", "--port", "0", "--topic", "a b"]);
    assert!(code == 1 && said.contains("cannot create topic 'a b'"), "{code}: {said}");
    assert!(!local.cluster_dir().exists());
}

#[test]
fn down_ends_only_its_own_processes() {
    let (ours, theirs) = (Local::up(&["--combined", "1"]), Local::up(&["--combined", "1"]));
    let supervisor = ours.json(&["status"])["supervisor_pid"].as_i64().expect("it runs");
    let mut ended = pids(&ours);
    ended.push(supervisor);
    // A paused node does not prevent the stop.
    ours.run(&["pause", "1"]);
    ours.run(&["down"]);
    assert!(ended.iter().all(|pid| !runs(*pid)), "{ended:?} should be gone");
    assert_eq!(node(&ours, 1)["state"], "down");
    assert_eq!(node(&theirs, 1)["state"], "running");
    assert!(pids(&theirs).iter().all(|pid| runs(*pid)));
    assert_eq!(ours.run(&["down"]), b"the cluster is not running\n");
}

#[test]
fn a_second_up_starts_the_same_cluster_on_the_same_ports() {
    let local = Local::up(&["--combined", "3"]);
    assert!(nodes(&local).iter().all(|node| node["roles"] == json!(["broker", "controller"])));
    let lines: String = (0..1_000).map(|n| format!("record {n}\n")).collect();
    let consume = ["consume", "kept", "--from-beginning", "--exit-at-end"];
    local.run(&["topics", "create", "kept", "--partitions", "1", "--replication-factor", "3"]);
    local.feed(&["produce", "kept"], lines.as_bytes());
    let bootstrap = local.json(&["status"])["bootstrap"].clone();
    local.run(&["down"]);
    local.run(&["up", "--detach"]);
    assert_eq!(local.json(&["status"])["bootstrap"], bootstrap);
    assert!(local.run(&consume) == lines.as_bytes(), "a record is missing or has changed");
    let (code, message) = local.failure(&["up", "--detach", "--combined", "1"]);
    assert_eq!(code, 2);
    assert!(message.contains("has other nodes or ports"), "{message}");
    local.run(&["down"]);
    let (_, message) = local.failure(&["up", "--detach", "--set", "num.partitions=four"]);
    assert!(message.contains("num.partitions"), "{message}");
}

#[test]
fn ctrl_c_ends_the_brokers_first_and_then_the_controllers() {
    let local = Local::empty();
    let mut command = local.command(&["up", "--port", "0"]);
    let mut up =
        command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("kraft starts");
    let cluster = local.dir.path().join(".kraft/cluster.json");
    eventually("the directory is formatted", || cluster.exists().then_some(()));
    eventually("all brokers are active", || {
        let brokers = local.output(&["brokers", "list", "--output", "json"]).stdout;
        let brokers: Value = serde_json::from_slice(&brokers).ok()?;
        (brokers["brokers"].as_array()?.len() == 3).then_some(())
    });
    local.run(&["topics", "create", "t", "--partitions", "3", "--replication-factor", "2"]);
    kill_process(Pid::from_child(&up), Signal::INT).expect("it is ours and runs");
    let mut message = String::new();
    let mut pipe = up.stdout.take().expect("it is piped");
    std::io::Read::read_to_string(&mut pipe, &mut message).expect("text");
    assert!(up.wait().expect("it ends").success(), "{message}");
    let (_, stop) = message.split_once("stopping: ").expect("it says that it stops");
    let ended: Vec<&str> =
        stop.lines().filter(|line| line.contains(" ended: exit code 0")).collect();
    assert_eq!(ended.len(), 6, "{message}");
    let is_broker =
        |line: &&str| ["node 4", "node 5", "node 6"].iter().any(|id| line.starts_with(id));
    assert!(ended[..3].iter().all(is_broker), "{message}");
    assert!(nodes(&local).iter().all(|node| node["state"] == "down"));
}

#[test]
fn controllers_alone_are_ready_when_they_have_a_leader() {
    let local = Local::up(&["--brokers", "0"]);
    let quorum = local.json(&["quorum", "status"]);
    assert!(quorum["leader"].is_i64(), "{quorum}");
    assert!(quorum["high_watermark"].as_i64() > Some(0), "{quorum}");
    assert_eq!(quorum["voters"], json!([1, 2, 3]));
    let listener = node(&local, 1)["listeners"][0].as_str().expect("a text").to_owned();
    let address = listener.trim_start_matches("CONTROLLER://");
    let asked = local.json(&["quorum", "status", "--bootstrap-controller", address]);
    assert_eq!(asked["leader"], quorum["leader"]);
    let (code, message) = local.failure(&["topics", "list"]);
    assert_eq!(code, 2);
    assert!(message.contains("only controllers"), "{message}");
}

#[test]
fn every_failure_has_the_error_its_cause_and_the_next_step() {
    let local = Local::empty();
    for command in [&["topics", "list"][..], &["status"], &["down"], &["kill", "1"]] {
        let (code, message) = local.failure(command);
        assert!(code == 1 || code == 2, "{command:?} ended with {code}");
        assert!(message.starts_with("error: ") && message.contains("kraft up"), "{message}");
    }
    let (code, message) = local.failure(&["topics", "list", "--bootstrap", "nonsense"]);
    assert_eq!((code, message.contains("HOST:PORT")), (2, true), "{message}");
}
