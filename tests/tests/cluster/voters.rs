//! The voters are changed under load (KIP-853): the quorum grows, shrinks, loses its leader and a
//! disk, and keeps everything that it has committed.

use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use kraft_tests::load::{Load, assert_nothing_lost, read_all};
use kraft_tests::quorum::{quorum, through_brokers, wait_for_voters};
use kraft_tests::{Cluster, Layout, eventually, wire};
use serde_json::Value;

/// Creates one topic after the other until `stop` is set, and returns those that were created.
struct Creations {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<String>>,
}

impl Creations {
    fn start(brokers: Vec<SocketAddr>) -> Creations {
        let stop = Arc::new(AtomicBool::new(false));
        let thread = std::thread::spawn({
            let stop = stop.clone();
            move || {
                let mut created = Vec::new();
                for number in 0.. {
                    if stop.load(Ordering::Relaxed) {
                        break;
                    }
                    let (name, at) = (format!("topic-{number}"), brokers[number % brokers.len()]);
                    if wire::create_topic(at, &name, 1, 1, &[]).is_ok_and(|code| code == 0) {
                        created.push(name);
                    }
                }
                created
            }
        });
        Creations { stop, thread }
    }

    fn finish(self) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("no panic")
    }
}

/// The directory id of the node in the leader's list, and whether it is a voter.
fn replica(cluster: &Cluster, id: i64) -> Vec<(String, bool)> {
    let replicas = quorum(cluster, &["replicas"]).unwrap_or(Value::Null);
    let all = replicas.as_array().cloned().unwrap_or_default();
    let of_node = all.iter().filter(|replica| replica["id"] == id);
    let shown = of_node.map(|replica| {
        let directory = replica["directory_id"].as_str().unwrap_or_default();
        (directory.to_owned(), replica["status"] != "observer")
    });
    shown.collect()
}

/// How often any node has become the active controller.
fn times_led(cluster: &Cluster) -> usize {
    cluster.nodes().map(|node| node.log().matches("this controller is active").count()).sum()
}

fn brokers(cluster: &Cluster) -> Vec<SocketAddr> {
    cluster.brokers().iter().map(|id| cluster.node(*id).address()).collect()
}

#[test]
fn a_quorum_grows_to_five_and_shrinks_to_three_others_under_load() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 3, 2).traced());
    let brokers = brokers(&cluster);
    let code = wire::create_topic(brokers[0], "t", 1, 3, &[("min.insync.replicas", "2")]);
    assert_eq!(code.expect("an answer"), 0);
    let load = Load::start("t", brokers.clone(), 1);
    let creations = Creations::start(brokers.clone());
    load.wait_for_more(50);

    for spare in [7, 8] {
        cluster.node_mut(spare).start();
    }
    through_brokers(&cluster, &["add-voter", "7"]).expect("node 7 joins");
    quorum(&cluster, &["add-voter", "8"]).expect("node 8 joins");
    wait_for_voters(&cluster, &[1, 2, 3, 7, 8]);
    load.wait_for_more(50);

    // The leader is removed first, and then another one of the old voters.
    let leader = eventually("a leader is known", || cluster.active_controller());
    let others = [1, 2, 3].into_iter().filter(|id| *id != leader).collect::<Vec<_>>();
    quorum(&cluster, &["remove-voter", &leader.to_string()]).expect("the leader can be removed");
    let second =
        eventually("another leader", || cluster.active_controller().filter(|now| *now != leader));
    assert_ne!(second, leader);
    cluster.node_mut(leader).kill();
    let (gone, kept) = (others[0], others[1]);
    through_brokers(&cluster, &["remove-voter", &gone.to_string()]).expect("it can be removed");
    cluster.node_mut(gone).kill();
    let last = [i64::from(kept), 7, 8];
    wait_for_voters(&cluster, &last);
    load.wait_for_more(50);

    // The first three controllers are no longer needed.
    cluster.node_mut(kept).kill();
    let after = eventually("the new controllers continue", || wire::create_some_topic(brokers[0]));
    load.wait_for_more(50);
    let created = creations.finish();
    let acked = load.finish();

    let running: Vec<i32> = [7, 8].into_iter().chain(cluster.brokers()).chain([kept]).collect();
    for &id in &running {
        cluster.node_mut(id).kill();
    }
    for &id in &running {
        cluster.node_mut(id).start();
    }
    cluster.wait_until_ready();
    wait_for_voters(&cluster, &last);
    assert!(!created.is_empty(), "topics were created meanwhile");
    for topic in created.iter().map(String::as_str).chain([after.as_str()]) {
        eventually(&format!("{topic} is there"), || {
            wire::describe(brokers[0], topic).ok().filter(|found| found.len() == 1)
        });
    }
    assert_nothing_lost(&acked, &read_all("t", &brokers));
    cluster.assert_traces_replay();
}

#[test]
fn a_voter_on_a_new_disk_cannot_vote_until_it_is_removed_and_added() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 1, 0));
    let broker = brokers(&cluster)[0];
    let leader = eventually("a leader is known", || cluster.active_controller());
    let followers: Vec<i32> = [1, 2, 3].into_iter().filter(|id| *id != leader).collect();
    let (wiped, other) = (followers[0], followers[1]);
    let old = eventually("it votes", || replica(&cluster, i64::from(wiped)).pop()).0;

    cluster.node_mut(wiped).kill();
    let cluster_id = cluster.cluster_id.clone();
    cluster.node(wiped).replace_disk(&cluster_id, &["--no-initial-controllers"]);
    cluster.node_mut(wiped).start();
    let new = eventually("it follows as an observer beside the voter that it was", || {
        let shown = replica(&cluster, i64::from(wiped));
        let observer = shown.iter().find(|(directory, votes)| *directory != old && !votes)?;
        shown.contains(&(old.clone(), true)).then(|| observer.0.clone())
    });
    let added = quorum(&cluster, &["add-voter", &wiped.to_string()]);
    let refusal = added.expect_err("its id votes with another directory");
    assert!(refusal.contains(&format!("remove-voter {wiped} --directory-id {old}")), "{refusal}");

    // Without the third voter an election would need the vote of the wiped one. So this creation
    // must time out, which takes much longer than an election.
    let led = times_led(&cluster);
    cluster.node_mut(leader).kill();
    let created = wire::create_topic(broker, "minority", 1, 1, &[]);
    assert_ne!(created.ok(), Some(0), "metadata changed without a majority of the voters");
    assert_eq!(times_led(&cluster), led, "a vote was given twice: one of {wiped}, {other} leads");

    cluster.node_mut(leader).start();
    eventually("a leader is elected", || cluster.active_controller());
    quorum(&cluster, &["remove-voter", &wiped.to_string()]).expect("the old disk is removed");
    let added = quorum(&cluster, &["add-voter", &wiped.to_string()]).expect("the new one is added");
    assert_eq!(added["directory_id"], new.as_str());
    wait_for_voters(&cluster, &[1, 2, 3]);
    cluster.node_mut(leader).kill();
    eventually("now its vote counts", || wire::create_some_topic(broker));
}

#[test]
fn a_standalone_controller_grows_to_three() {
    let mut cluster = Cluster::start(&Layout::dynamic(1, 1, 2).traced());
    let broker = quorum(&cluster, &["add-voter", "2", "--endpoint", "127.0.0.1:1"]);
    let refusal = broker.expect_err("a broker could be elected, but could not lead");
    assert!(refusal.contains("not a controller"), "{refusal}");
    for id in [3, 4] {
        cluster.node_mut(id).start();
        let added = quorum(&cluster, &["add-voter", &id.to_string()]).expect("it joins");
        assert_eq!(added["id"], id);
    }
    wait_for_voters(&cluster, &[1, 3, 4]);
    cluster.node_mut(1).kill();
    let broker = brokers(&cluster)[0];
    eventually("the two new controllers continue", || wire::create_some_topic(broker));
    cluster.assert_traces_replay();
}

#[test]
fn a_static_quorum_says_why_it_cannot_be_changed() {
    let cluster = Cluster::start(&Layout::split(1, 1));
    for refusal in [
        quorum(&cluster, &["remove-voter", "1"]),
        through_brokers(&cluster, &["remove-voter", "1"]),
    ] {
        let text = refusal.expect_err("its voters are configured");
        assert!(text.contains("UNSUPPORTED_VERSION") && text.contains("static"), "{text}");
    }
    let broker = quorum(&cluster, &["add-voter", "2"]).expect_err("node 2 is a broker");
    assert!(broker.contains("not a controller"), "{broker}");
}

#[test]
fn a_voter_that_has_moved_makes_a_majority_before_any_leader_knows_its_address() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 0, 0));
    wait_for_voters(&cluster, &[1, 2, 3]);
    (1..=3).for_each(|id| cluster.node_mut(id).kill());
    let (moved, port) = (cluster.node_mut(3), kraft_tests::cluster::free_ports(1)[0]);
    let listener = |port| format!("CONTROLLER://127.0.0.1:{port}");
    let config = std::fs::read_to_string(moved.config_path()).expect("its configuration");
    let config = config.replace(&listener(moved.controller_port), &listener(port));
    std::fs::write(moved.config_path(), config).expect("room");
    moved.controller_port = port;
    let led = times_led(&cluster);
    (2..=3).for_each(|id| cluster.node_mut(id).start());
    eventually("a leader is elected", || (times_led(&cluster) > led).then_some(()));
}

#[test]
fn a_voter_that_was_removed_while_it_was_down_finds_the_leader() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 1, 0));
    // A follower would ask its former leader.
    let removed = eventually("a leader is known", || cluster.active_controller());
    cluster.node_mut(removed).kill();
    eventually("it is removed", || quorum(&cluster, &["remove-voter", &removed.to_string()]).ok());
    let others: Vec<i32> = (1..=3).filter(|id| *id != removed).collect();
    // The next processes know only the present voters.
    others.iter().for_each(|id| cluster.node_mut(*id).kill());
    others.iter().for_each(|id| cluster.node_mut(*id).start());
    eventually("a leader is known", || cluster.active_controller());
    cluster.node_mut(removed).start();
    let voters = format!("voters={others:?}");
    eventually("it has replayed its removal", || {
        cluster.node(removed).log().contains(&voters).then_some(())
    });
}

#[test]
fn a_removed_voter_finds_the_leader_also_if_all_voters_in_its_log_are_gone() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 1, 1));
    let change = |cluster: &Cluster, verb, id, voters: &[i64]| {
        eventually("the change is made", || quorum(cluster, &[verb, id]).ok());
        wait_for_voters(cluster, voters);
    };
    cluster.node_mut(5).start();
    change(&cluster, "remove-voter", "3", &[1, 2]);
    change(&cluster, "add-voter", "5", &[1, 2, 5]);
    cluster.node_mut(1).kill();
    change(&cluster, "remove-voter", "1", &[2, 5]);
    change(&cluster, "add-voter", "3", &[2, 3, 5]);
    change(&cluster, "remove-voter", "2", &[3, 5]);
    change(&cluster, "remove-voter", "5", &[3]);
    [2, 5].into_iter().for_each(|id| cluster.node_mut(id).kill());
    cluster.node_mut(1).start();
    eventually("it has replayed its removal", || {
        cluster.node(1).log().contains("voters=[3]").then_some(())
    });
}

#[test]
fn a_voter_is_not_removed_if_the_others_would_have_no_running_majority() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 1, 0));
    let leader = eventually("a leader is known", || cluster.active_controller());
    let followers = Vec::from_iter((1..=3).filter(|id| *id != leader));
    let (dead, live) = (followers[0], followers[1]);
    cluster.node_mut(dead).kill();
    let result = quorum(&cluster, &["remove-voter", &live.to_string(), "--timeout-ms", "2000"]);
    let refusal = result.expect_err("the quorum would stop");
    assert!(
        refusal.contains(&format!("no running majority: the leader hears nothing from {dead}")),
        "{refusal}"
    );
    for removed in [dead, live] {
        quorum(&cluster, &["remove-voter", &removed.to_string()]).expect("the advice works");
    }
    wait_for_voters(&cluster, &[leader.into()]);
}

#[test]
fn a_removal_that_is_not_committed_is_no_success() {
    let layout = Layout::dynamic(2, 1, 0).set("controller.quorum.fetch.timeout.ms", "1000");
    let mut cluster = Cluster::start(&layout);
    let removed = eventually("a leader is known", || cluster.active_controller());
    cluster.node_mut(3 - removed).kill();
    let result = quorum(
        &cluster,
        &["remove-voter", "--force", &removed.to_string(), "--timeout-ms", "4000"],
    );
    let refusal = result.expect_err("only the removed node has that record");
    assert!(refusal.contains("keep the node running"), "{refusal}");
}

#[test]
fn a_leader_that_alone_has_its_removal_passes_it_on_after_a_restart() {
    // The leader must not resign before the request arrives.
    let layout = Layout::dynamic(2, 1, 0).set("controller.quorum.fetch.timeout.ms", "20000");
    let mut cluster = Cluster::start(&layout.traced());
    let removed = eventually("a leader is known", || cluster.active_controller());
    let other = 3 - removed;
    cluster.node_mut(other).kill();
    let address = cluster.node(removed).controller_address().to_string();
    let mut command = cluster.kraft(&["quorum", "remove-voter", "--force", &removed.to_string()]);
    command.args(["--bootstrap-controller", &address]).stdout(Stdio::null()).stderr(Stdio::null());
    let mut change = command.spawn().expect("kraft starts");
    eventually("the removal is in its log", || {
        cluster.node(removed).log().contains(&format!("voters=[{other}]")).then_some(())
    });
    // The command would repeat the request.
    change.kill().and_then(|()| change.wait()).expect("a process that we started");
    cluster.node_mut(removed).terminate();
    cluster.node_mut(removed).wait_for_end();
    cluster.node_mut(removed).start();
    cluster.node_mut(other).start();
    wait_for_voters(&cluster, &[other.into()]);
    cluster.assert_traces_replay();
}
