//! The surroundings of a local cluster: its directory and its disk, other users, sandboxes and variables.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Output};

use kraft_tests::binary::binary;
use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::Value;

const ONE_NODE: [&str; 3] = ["--combined", "1", "--no-ui"];
const UP: [&str; 7] = ["up", "--detach", "--port", "0", "--combined", "1", "--no-ui"];
const NOBODY: u32 = 65_534;

/// The supervisor comes first.
fn pids(local: &Local) -> Vec<i64> {
    let status = local.json(&["status"]);
    let nodes = status["nodes"].as_array().expect("nodes").iter().map(|node| &node["pid"]);
    [&status["supervisor_pid"]].into_iter().chain(nodes).filter_map(Value::as_i64).collect()
}

fn runs(pid: &i64) -> bool {
    fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

/// All that a command has printed, which must succeed.
#[track_caller]
fn succeed(command: &mut Command) -> String {
    let output = command.output().expect("it runs");
    assert!(output.status.success(), "{command:?}: {}", printed(&output));
    printed(&output)
}

#[test]
fn a_cluster_ends_with_its_directory_and_leaves_the_next_one_alone() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1", "--no-ui"]);
    let old = pids(&local);
    eventually("the directory is deleted", || fs::remove_dir_all(local.cluster_dir()).ok());
    local.run(&UP);
    let new = pids(&local);
    eventually("the old processes have ended", || (!old.iter().any(runs)).then_some(()));
    assert_eq!(pids(&local), new);
    assert!(!local.cluster_dir().join("node-2").exists());
    assert_eq!(local.run(&["down"]), b"the cluster is down\n");
    assert!(!new.iter().any(runs));
}

#[test]
fn commands_see_the_processes_without_room_for_a_new_file() {
    let local = Local::up(&ONE_NODE);
    let before = pids(&local);
    // As on a full disk, the supervisor cannot write the file that is to replace supervisor.json.
    let next = local.cluster_dir().join(format!("supervisor.{}.new", before[0]));
    fs::create_dir(next).expect("it is ours");
    local.run(&["kill", "1"]);
    let after =
        eventually("the node runs again", || Some(pids(&local)).filter(|now| now.len() == 2));
    assert_ne!(after, before);
    assert_eq!(local.run(&["down", "--force"]), b"the cluster is down\n");
    assert!(!after.iter().any(runs));
}

#[test]
#[ignore = "it needs root: `.ci/long operations` runs it"]
fn another_user_is_told_that_signals_are_refused() {
    assert!(rustix::process::geteuid().is_root(), "only root can be two users");
    let local = Local::plaintext(&ONE_NODE, "another user could not read the keys");
    let (before, program) = (pids(&local), local.dir.path().join("kraft"));
    succeed(Command::new("cp").arg(binary()).arg(&program));
    // With these permissions the other user could leave orders for the supervisor.
    for dir in
        [local.dir.path().to_owned(), local.cluster_dir(), local.cluster_dir().join("node-1")]
    {
        fs::set_permissions(dir, Permissions::from_mode(0o777)).expect("it is ours");
    }
    for line in
        ["kill 1 --stay-down", "pause 1", "resume", "restart 1", "slow 1 1s", "add broker", "down"]
    {
        let mut command = Command::new(&program);
        command.args(line.split(' ')).arg("--dir").arg(local.cluster_dir()).uid(NOBODY);
        let output = command.current_dir(local.dir.path()).output().expect("kraft runs");
        let is_refused = printed(&output).contains("cannot send a signal");
        assert!(is_refused && output.status.code() == Some(1), "{line}: {}", printed(&output));
    }
    assert_eq!(pids(&local), before);
    assert!(!local.cluster_dir().join("node-1/order").exists());
}

/// A library that hides the states of processes, as a sandbox of macOS does where `ps` cannot run.
fn sandbox(local: &Local) -> PathBuf {
    let source = r#"
        #include <errno.h>
        #include <string.h>
        #include <sys/syscall.h>
        #include <unistd.h>
        int open64(const char *path, int flags, int mode) {
            if (!strncmp(path, "/proc/", 6) && strstr(path, "/task/")) return errno = EPERM, -1;
            return syscall(SYS_openat, -100, path, flags, mode);
        }"#;
    let library = local.dir.path().join("sandbox.so");
    fs::write(library.with_extension("c"), source).expect("it is ours");
    let mut cc = Command::new("cc");
    succeed(
        cc.args(["-shared", "-fPIC", "-w", "-o"]).arg(&library).arg(library.with_extension("c")),
    );
    library
}

#[test]
fn a_cluster_works_where_processes_cannot_be_examined() {
    let local = Local::empty();
    let library = sandbox(&local);
    let run = |arguments: &[&str]| succeed(local.command(arguments).env("LD_PRELOAD", &library));
    assert!(run(&UP).contains("schema registry: "));
    let before = pids(&local);
    assert_eq!(before.len(), 2, "commands outside see them too");
    assert!(run(&["status"]).contains("cannot tell which nodes are paused: cannot read /proc/"));
    run(&["pause", "1"]);
    run(&["heal", "--all"]);
    run(&["topics", "create", "t"]);
    run(&["restart", "1"]);
    let after = pids(&local);
    assert!(!runs(&before[1]) && runs(&after[1]));
    assert_eq!(run(&["down"]), "the cluster is down\n");
    eventually("all have ended", || (!after.iter().any(runs)).then_some(()));
    let registry = run(&["run", "--combined", "1", "--", "sh", "-c", "echo $SCHEMA_REGISTRY_URL"]);
    assert!(registry.starts_with("http://"), "{registry}");

    // Without a supervisor nobody knows whose a pid is.
    let state = format!(
        r#"{{"supervisor": {{"pid": {}, "start_time": 0}}, "nodes": []}}"#,
        std::process::id()
    );
    fs::write(local.cluster_dir().join("supervisor.json"), state).expect("it is ours");
    let refused = local.command(&["status"]).env("LD_PRELOAD", &library).output().expect("it runs");
    assert!(printed(&refused).contains("cannot tell which processes"), "{}", printed(&refused));
    fs::remove_file(local.cluster_dir().join("supervisor.json")).expect("it is ours");
}

#[test]
fn a_command_gets_an_absolute_directory_and_no_proxy_for_this_machine() {
    let local = Local::empty();
    fs::create_dir(local.dir.path().join("tmp")).expect("it is ours");
    let inside = local.dir.path().canonicalize().expect("it exists").join("tmp");
    for (temporary, place) in [("tmp", inside), ("", "/tmp".into())] {
        let script = "echo $no_proxy; dirname $KRAFT_DIR";
        let mut run = local.command(&["run", "--combined", "1", "--", "sh", "-c", script]);
        run.env("TMPDIR", temporary).env_remove("no_proxy");
        run.envs([("http_proxy", "http://127.0.0.1:1"), ("NO_PROXY", "example.org")]);
        let expected = format!("example.org,127.0.0.1,localhost\n{}\n", place.display());
        assert_eq!(succeed(&mut run), expected);
    }
}

#[test]
fn placeholders_do_not_occupy_a_directory() {
    let local = Local::empty();
    let write = |name, text| fs::write(local.cluster_dir().join(name), text).expect("it is ours");
    fs::create_dir(local.cluster_dir()).expect("it is ours");
    write(".gitkeep", "");
    write(".DS_Store", "");
    write(".gitignore", "*.log\n");
    let (_, message) = local.failure(&UP);
    assert!(
        message.contains("it has '.gitignore'"),
        "git would get the cluster's files: {message}"
    );
    write(".gitignore", "*\n!.gitkeep\n");
    let said = succeed(
        local.command(&UP).envs([("https_proxy", "http://127.0.0.1:1"), ("no_proxy", "a")]),
    );
    assert!(said.contains("'export no_proxy=a,127.0.0.1,localhost' prevents that"), "{said}");
}
