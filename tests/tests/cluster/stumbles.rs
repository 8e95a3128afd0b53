//! The commands that people type in their first hour, and their output.

use std::net::TcpListener;
use std::process::Stdio;
use std::time::{Duration, Instant};

use kraft_tests::eventually;
use kraft_tests::local::{Local, shared, shared_plaintext};
use kraft_tests::wait::judges_times;

/// Commands once waited for half a minute until they said what was wrong.
const SOON: Duration = Duration::from_secs(10);

fn text(output: &[u8]) -> String {
    String::from_utf8_lossy(output).into_owned()
}

#[track_caller]
fn soon<T>(command: impl FnOnce() -> T) -> T {
    let began = Instant::now();
    let outcome = command();
    assert!(!judges_times() || began.elapsed() < SOON, "it took {:?}", began.elapsed());
    outcome
}

/// The message of a command that must fail soon.
#[track_caller]
fn fails_soon(local: &Local, arguments: &[&str]) -> String {
    let (_, message) = soon(|| local.failure(arguments));
    message
}

#[test]
fn what_does_not_exist_is_an_error_at_once() {
    let local = shared();
    let message = fails_soon(local, &["topics", "delete", "nope"]);
    assert!(message.contains("'nope' does not exist"), "{message}");
    soon(|| local.run(&["topics", "delete", "nope", "--if-exists"]));
    let message = fails_soon(local, &["brokers", "describe", "99"]);
    assert!(message.contains("no active broker 99"), "{message}");
    let unused = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = unused.local_addr().expect("it is bound").to_string();
    drop(unused);
    let message = fails_soon(local, &["topics", "list", "--bootstrap-server", &address]);
    assert!(message.contains(&address) && message.contains("refused"), "{message}");
}

#[test]
fn no_cluster_is_made_in_a_path_that_log_dirs_cannot_name() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let dir = home.path().join("x,y");
    let mut up = std::process::Command::new(kraft_tests::binary::binary());
    let output = up.args(["up", "--port", "0", "--dir"]).arg(&dir).output().expect("it runs");
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(message.contains("a path with a comma") && !dir.exists(), "{message}");
}

#[test]
fn a_cluster_that_is_down_is_named_with_the_command_that_starts_it() {
    let local = Local::up(&["--combined", "1"]);
    local.run(&["down"]);
    for command in [&["topics", "list"][..], &["kill", "--leader", "t"], &["roll"]] {
        let message = fails_soon(&local, command);
        assert!(message.contains("is down") && message.contains("'kraft up'"), "{message}");
    }
}

#[test]
fn a_producer_says_why_it_waits_and_keeps_its_time() {
    let local = Local::up(&["--controllers", "1", "--brokers", "2"]);
    local.run(&["topics", "create", "few", "-r", "2", "-c", "min.insync.replicas=2"]);
    local.run(&["kill", "3", "--stay-down"]);
    eventually("the dead broker leaves the ISR", || {
        let under = local.run(&["topics", "describe", "few", "--under-replicated"]);
        // Below the topic and the heading.
        (text(&under).lines().count() > 2).then_some(())
    });
    std::fs::write(local.dir.path().join("line"), "x").expect("the directory is ours");
    let message = fails_soon(&local, &["produce", "few", "-f", "line", "--timeout-ms", "2500"]);
    assert!(message.starts_with("waiting: "), "{message}");
    assert!(message.contains("min.insync.replicas"), "{message}");
    assert!(message.contains("not acknowledged in 2500 ms"), "{message}");
}

#[test]
fn records_are_written_and_read_with_the_letters_of_kcat_and_rpk() {
    let local = shared();
    local.run(&["topic", "create", "letters", "-p", "1"]);
    local.feed(&["produce", "letters", "-k", "key", "-H", "a=b"], b"one\ntwo\n");
    local.feed(&["produce", "letters", "-K", ":", "-Z"], b"gone:\n");
    let read =
        |arguments: &[&str]| text(&local.run(&[&["consume", "letters"], arguments].concat()));
    assert_eq!(read(&["-o", "start", "-n", "1"]), "one\n");
    assert_eq!(read(&["-o", "-2", "-e", "-f", r"%o %k=%v %h\n"]), "1 key=two a:b\n2 gone= \n");
    assert_eq!(read(&["-o", "@-1h", "-e", "--print-key"]), "key\tone\nkey\ttwo\ngone\t-\n");
    let json = read(&["-o", "start", "-o", "json", "-e"]);
    local.run(&["topic", "create", "copy", "-p", "1"]);
    local.feed(&["produce", "copy", "--json"], json.as_bytes());
    let copy = text(&local.run(&["consume", "copy", "--from-beginning", "-e", "-o", "json"]));
    assert_eq!(copy.replace(r#""topic":"copy""#, r#""topic":"letters""#), json);
    let both = ["consume", "letters", "copy", "--from-beginning", "-e"];
    assert_eq!(text(&local.run(&both)).lines().count(), 6);
}

#[test]
fn the_brokers_can_be_named_by_a_variable() {
    let (local, elsewhere) = (shared_plaintext("the variable has only addresses"), Local::empty());
    local.run(&["topics", "create", "variable"]);
    let bootstrap = local.json(&["status"])["bootstrap"][0].as_str().expect("a text").to_owned();
    let mut command = elsewhere.command(&["topics", "list"]);
    let output = command.env("KRAFT_BOOTSTRAP_SERVER", bootstrap).output().expect("kraft runs");
    assert!(text(&output.stdout).contains("variable"), "{}", text(&output.stderr));
    // The command line takes precedence.
    let mut command = elsewhere.command(&["topics", "list", "--dir", "none"]);
    let output = command.env("KRAFT_BOOTSTRAP_SERVER", "nonsense").output().expect("kraft runs");
    assert!(text(&output.stderr).contains("no cluster in 'none'"), "{}", text(&output.stderr));
}

#[test]
fn clusters_have_names_in_a_file_of_the_user() {
    let (local, elsewhere) = (shared_plaintext("the file has only addresses"), Local::empty());
    local.run(&["topics", "create", "named"]);
    let bootstrap = local.json(&["status"])["bootstrap"][0].as_str().expect("a text").to_owned();
    let config = elsewhere.dir.path().join("kraft");
    std::fs::create_dir(&config).expect("the directory is ours");
    std::fs::write(config.join("clusters.properties"), format!("# mine\nstaging={bootstrap}\n"))
        .expect("the directory is ours");
    let kraft = |arguments: &[&str], name: &str| {
        let mut command = elsewhere.command(arguments);
        command.env("XDG_CONFIG_HOME", elsewhere.dir.path()).env("KRAFT_CLUSTER", name);
        let output = command.output().expect("kraft runs");
        text(&output.stdout) + &text(&output.stderr)
    };
    assert!(kraft(&["topics", "list"], "staging").contains("named"));
    assert!(kraft(&["topics", "list", "--cluster", "staging"], "other").contains("named"));
    let unknown = kraft(&["topics", "list"], "other");
    assert!(unknown.contains("'other'") && unknown.contains("has staging"), "{unknown}");
    assert!(kraft(&["completion", "bash"], "").contains("\"staging\""));
    // The cluster of `kraft run` is nearer than a variable.
    let inside = ["run", "--combined", "1", "--topic", "inside", "--", "sh", "-c"];
    let script = format!("{} topics list", kraft_tests::binary::binary().display());
    assert!(kraft(&[&inside[..], &[&script]].concat(), "staging").contains("inside"));
}

#[test]
fn the_metadata_log_is_printed_as_decisions() {
    let local = shared();
    local.run(&["topics", "create", "decided"]);
    let log = local.cluster_dir().join("node-1/data/__cluster_metadata-0/00000000000000000000.log");
    let dump = ["log", "dump", "--records", log.to_str().expect("a plain path")];
    let printed = text(&local.run(&dump));
    assert!(printed.contains("LeaderChange: node "), "{printed}");
    assert!(printed.contains("name: \"decided\""), "{printed}");
}

#[test]
fn status_names_the_active_controller_and_says_whether_all_is_well() {
    let local = shared();
    local.run(&["topics", "create", "well", "-p", "2"]);
    local.run(&["wait"]);
    // A status leaves out what the nodes do not tell it at once, as on a busy machine.
    let status = eventually("the status has the controller and the partitions", || {
        let status = text(&local.run(&["ps"]));
        (status.contains("controller*") && status.contains(" partitions are in sync"))
            .then_some(status)
    });
    assert_eq!(status.matches("controller*").count(), 1, "{status}");
    let replicas = text(&local.run(&["quorum", "replicas"]));
    assert!(replicas.contains(" ms ago"), "{replicas}");
}

#[test]
fn help_has_the_commands_by_subject_and_shells_complete_them() {
    let local = Local::empty();
    let help = text(&local.run(&["--help"]));
    assert!(help.contains("COMMAND\n\nMost people need:\n  up "), "{help}");
    assert!(text(&local.run(&["completion", "bash"])).contains("--from-beginning"));
    assert!(text(&local.run(&["version"])).starts_with("kraft "));
}

#[test]
fn the_logs_of_all_nodes_are_one_story() {
    let local = shared();
    let story = text(&local.run(&["logs", "--since", "1h"]));
    let times: Vec<&str> = story.lines().map(|line| &line[..12]).collect();
    let is_midnight =
        |before: &str, after: &str| before.starts_with("23") && after.starts_with("00");
    assert!(
        times.is_sorted_by(|before, after| before <= after || is_midnight(before, after)),
        "{story}"
    );
    assert!((1..=3).all(|node| story.contains(&format!(" {node} | "))), "{story}");
}

#[test]
fn a_port_in_use_names_the_process_and_nothing_is_left() {
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let port = taken.local_addr().expect("it is bound").port().to_string();
    let local = Local::empty();
    let (_, message) = local.failure(&["up", "--detach", "--port", &port]);
    assert!(message.contains(&format!("(pid {})", std::process::id())), "{message}");
    assert!(!local.dir.path().join(".kraft").exists());
}

#[test]
fn clients_in_containers_get_addresses_that_they_can_reach() {
    let local = Local::up(&["--combined", "1", "--host", "localhost"]);
    let started = local.json(&["up", "--detach"]);
    let address = started["host_bootstrap"][0].as_str().expect("an address");
    let listed = local.json(&["brokers", "list", "--bootstrap-server", address]);
    let broker = &listed["brokers"][0];
    assert_eq!(
        format!("{}:{}", broker["host"].as_str().unwrap_or_default(), broker["port"]),
        address
    );
}

#[test]
fn a_running_cluster_takes_no_new_settings_and_a_stopped_one_keeps_them() {
    let local = Local::up(&["--combined", "1", "--topic", "t", "--set", "log.flush=before-ack"]);
    local.run(&["up", "--detach", "--set", "log.flush=before-ack"]);
    let for_ever = ["up", "--detach", "--set", "log.retention.ms=-1"];
    assert!(local.failure(&for_ever).1.contains("run 'kraft down' first"));
    local.feed(
        &["produce", "t"],
        b"kept
",
    );
    for up in [&for_ever[..], &for_ever[..2]] {
        local.run(&["down"]);
        local.run(up);
    }
    local.run(&["clock", "advance", "8d"]);
    assert_eq!(
        local.run(&["consume", "t", "--from-beginning", "--exit-at-end"]),
        b"kept
"
    );
}

#[test]
fn a_cluster_in_the_background_claims_the_port_of_a_node_that_is_down() {
    let local = Local::plaintext(&["--combined", "1"], "a tunnel would hide the port");
    let address = local.first_broker();
    local.run(&["kill", "1", "--stay-down"]);
    kraft_tests::eventually("the port is claimed", || std::net::UdpSocket::bind(address).err());
}

#[test]
fn nodes_that_are_held_or_paused_start_again_with_the_cluster() {
    let local = Local::up(&["--combined", "3"]);
    local.run(&["kill", "2", "--stay-down"]);
    local.run(&["pause", "3"]);
    let output = soon(|| local.output(&["up", "--detach"]));
    let message = text(&output.stderr);
    assert!(output.status.success(), "{message}");
    assert!(message.contains("node 2 was kept down") && message.contains("node 3 was paused"));
    let script = r#""$KRAFT" kill 2 --stay-down"#;
    let mut command = local.command(&["run", "--verify", "--", "sh", "-c", script]);
    command.env("KRAFT", kraft_tests::binary::binary()).stdout(Stdio::null());
    assert!(soon(|| command.status()).expect("kraft runs").success());
}
