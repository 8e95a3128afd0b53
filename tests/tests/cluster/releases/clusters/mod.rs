//! Small clusters that a release has written, each with that release's own answers about its contents.

mod answers;
mod archive;
pub mod compose;
pub mod docker_api;
mod first_start;
pub mod fixture;
mod journal;
mod level_10;
mod level_8;
mod level_9;
mod story;

use std::path::Path;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use self::story::{Contents, OPEN_TRANSACTION, PASSWORD};
use crate::releases::program::{printed, read, run, words, write};
use crate::releases::requests::Brokers;

/// It is in the archive, beside the cluster's directory.
const CONTENTS: &str = "contents.json";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum End {
    Stopped,
    Killed,
}

/// Writes a cluster with everything that the program can store.
pub fn record(end: End, archive: &Path) {
    let local = Local::empty();
    let contents = story::tell(&local, end);
    let release = archive.parent().expect("the release's folder");
    match end {
        End::Stopped => {
            level_10::record(&local, release);
            fixture::record(&local, release);
            run(&local, "down");
        }
        End::Killed => {
            kill(&local, 4);
            journal::lose_page_cache(&local);
        }
    }
    let json = serde_json::to_string_pretty(&contents).expect("JSON");
    write(&local.dir.path().join(CONTENTS), json);
    archive::pack(&local, CONTENTS, archive);
}

/// Kills the supervisor and the nodes, which are `count` processes. None gets the time to react to
/// the end of another.
fn kill(local: &Local, count: usize) {
    let pids = || {
        let status: Value =
            serde_json::from_slice(&local.output(&words("status --output json")).stdout)
                .expect("a status");
        let nodes = status["nodes"].as_array().expect("nodes").iter().map(|node| &node["pid"]);
        let pids = [&status["supervisor_pid"]].into_iter().chain(nodes).filter_map(Value::as_i64);
        pids.filter_map(|pid| Pid::from_raw(pid as i32)).collect::<Vec<_>>()
    };
    let running = pids();
    assert_eq!(running.len(), count, "the supervisor and its nodes");
    running.iter().for_each(|pid| kill_process(*pid, Signal::STOP).expect("it runs"));
    running.iter().rev().for_each(|pid| kill_process(*pid, Signal::KILL).expect("it runs"));
    eventually("the processes have ended", || pids().is_empty().then_some(()));
}

/// Starts the cluster with this build, compares its contents, and continues to use it.
pub fn open(archive: &Path) {
    open_after(archive, None);
}

/// The same, with starts of the unpacked cluster that are killed before that one.
fn open_after(archive: &Path, killed_starts: Option<fn(&Local)>) {
    println!("opening {}", archive.display());
    let local = Local::empty();
    let login_server = archive::unpack(archive, &local);
    let contents: Contents =
        serde_json::from_str(&read(&local.dir.path().join(CONTENTS))).expect("the contents");
    if let Some(start_and_kill) = killed_starts {
        start_and_kill(&local);
    }
    let up = local.output(&words("up --detach --no-ui --no-restart"));
    let logs = || printed(&local.output(&words("logs --lines 8")));
    assert!(up.status.success(), "the cluster does not start: {}{}", printed(&up), logs());
    let wait = local.output(&["wait"]);
    assert!(
        wait.status.success(),
        "{}{}{}",
        printed(&wait),
        run(&local, "topics describe"),
        logs()
    );
    answers::assert_same(&local, &contents.answers);
    if contents.is_exported {
        let release = archive.parent().expect("the release's folder");
        level_10::assert_matches_exports(&local, release);
        level_10::use_profiles(release, &login_server);
    }

    let brokers = Brokers::of(&local);
    contents.members.iter().for_each(|member| brokers.heartbeat(member));
    assert!(brokers.producer(None).id > contents.producer_id, "a producer id is given out again");
    if let Some(id) = contents.open_producer_id {
        continue_transactions(&local, &brokers, id);
    }
    if contents.has_users {
        log_in(&local, &login_server);
    }
    if contents.has_level_8 {
        level_8::continue_with(&local);
    }
    if contents.has_level_9 {
        level_9::continue_with(&local);
    }
    write_more(&local);
    level_10::assert_is_stored(&local);
    run(&local, "status --verify --verify-checksums");
}

/// The open transaction ends by its timeout or by a new producer. Only then consumers get a later one.
fn continue_transactions(local: &Local, brokers: &Brokers, open_producer_id: i64) {
    let successor = brokers.producer(Some(OPEN_TRANSACTION));
    assert_eq!(successor.id, open_producer_id, "the coordinator knows the transactional id");
    brokers.end("later", brokers.begin("later", "transfers"), true);
    let consume =
        "consume transfers --from-beginning --max-messages 2 --isolation-level read_committed";
    assert_eq!(run(local, &format!("{consume} --idle-ms 30000")), "committed\nlater\n");
}

/// Both users have their passwords, and only ann has the ACL.
fn log_in(local: &Local, server: &str) {
    let consume_as = |user: &str, mechanism: &str| {
        let properties = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
             sasl.username={user}\nsasl.password={PASSWORD}\n"
        );
        write(&local.dir.path().join("login"), properties);
        let consume = "consume orders --from-beginning --exit-at-end --command-config login";
        local.output(&words(&format!("{consume} --bootstrap-server {server}")))
    };
    let ann = consume_as("ann", "SCRAM-SHA-512");
    assert!(ann.status.success() && !ann.stdout.is_empty(), "{}", printed(&ann));
    let bob = printed(&consume_as("bob", "SCRAM-SHA-256"));
    assert!(bob.contains("TOPIC_AUTHORIZATION_FAILED"), "{bob}");
}

fn write_more(local: &Local) {
    let consume = "consume orders --partition 0 --from-beginning --exit-at-end";
    let before = run(local, consume);
    local.feed(&words("produce orders --partition 0"), b"more\n");
    assert_eq!(run(local, consume), before + "more\n");
    run(local, "topics create new --replication-factor 3");
    local.feed(&words("produce new"), b"first\n");
    assert_eq!(run(local, "consume new --from-beginning --exit-at-end"), "first\n");
}
