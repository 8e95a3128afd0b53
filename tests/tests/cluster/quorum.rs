//! The controller quorum as real processes: it elects leaders and keeps what it has committed.

use std::process::Command;

use kraft_tests::{Cluster, Layout, eventually, wire};

#[test]
fn three_controllers_elect_a_leader_and_another_one_when_it_is_killed() {
    let mut cluster = Cluster::start(&Layout::split(3, 0));
    let first = eventually("a leader is elected", || cluster.active_controller());
    cluster.node_mut(first).kill();
    let second = eventually("another leader is elected", || {
        cluster.active_controller().filter(|leader| *leader != first)
    });
    assert_ne!(first, second);
}

#[test]
fn a_killed_active_controller_is_replaced_and_every_topic_is_still_there() {
    let mut cluster = Cluster::start(&Layout::split(3, 1));
    let broker = cluster.node(4).address();
    assert_eq!(wire::create_topic(broker, "before", 1, 1, &[]).expect("an answer"), 0);
    let leader = eventually("a leader is known", || cluster.active_controller());
    cluster.node_mut(leader).kill();
    assert_eq!(wire::create_topic(broker, "after", 1, 1, &[]).expect("an answer"), 0);
    for topic in ["before", "after"] {
        let partitions = wire::describe(broker, topic).expect("an answer");
        assert_eq!(partitions.len(), 1, "{topic} is there");
    }
}

#[test]
fn with_two_of_three_controllers_dead_metadata_waits_and_data_flows() {
    let mut cluster = Cluster::start(&Layout::split(3, 1));
    let broker = cluster.node(4).address();
    assert_eq!(wire::create_topic(broker, "data", 1, 1, &[]).expect("an answer"), 0);
    for id in [1, 2] {
        cluster.node_mut(id).kill();
    }
    let load = kraft_tests::load::Load::start("data", vec![broker], 7);
    load.wait_for_more(100);
    let waiting = std::thread::spawn(move || wire::create_topic(broker, "late", 1, 1, &[]));
    load.wait_for_more(100);
    let has_ended_without_majority = waiting.is_finished();
    cluster.node_mut(1).start();
    let answer = waiting.join().expect("no panic");
    let is_created = answer.is_ok_and(|code| code == 0);
    assert!(!(is_created && has_ended_without_majority), "a topic was created without a majority");
    if !is_created {
        // The first request may have timed out. The next one must not.
        eventually("a topic can be created again", || wire::create_some_topic(broker));
    }
    let acked = load.finish();
    let log = kraft_tests::load::read_all("data", &[broker]);
    kraft_tests::load::assert_nothing_lost(&acked, &log);
}

/// After a kill the last segment of each partition is read again, which takes minutes on a node
/// with many.
#[test]
fn a_combined_node_votes_before_its_partitions_are_recovered() {
    let mut cluster = Cluster::start(&Layout::combined(3));
    let client = cluster.node(3).address();
    assert_eq!(wire::create_topic(client, "t", 1, 3, &[]).expect("an answer"), 0);
    let file = cluster.node(2).data_dir().join("t-0/partition.metadata");
    eventually("node 2 has a replica", || file.exists().then_some(()));
    for id in [1, 2] {
        cluster.node_mut(id).kill();
    }
    // Reading this blocks for ever.
    std::fs::remove_file(&file).expect("it was there");
    let made = Command::new("mkfifo").arg(&file).status().expect("mkfifo is there");
    assert!(made.success());
    cluster.node_mut(2).start();
    eventually("two of three elect a leader and change the metadata", || {
        wire::create_some_topic(client)
    });
    let log = cluster.node(2).log();
    let listening = log.matches("listens for clients").count();
    let listeners = cluster.node(2).client_listeners().len();
    assert_eq!(
        listening, listeners,
        "node 2 has not recovered its partitions since it was killed\n{log}"
    );
}

#[test]
fn a_quorum_at_its_last_epoch_stops_with_the_reason_and_the_epoch_can_be_lowered() {
    let mut cluster = Cluster::start(&Layout::split(3, 1));
    let client = cluster.node(4).address();
    assert_eq!(wire::create_topic(client, "before", 1, 1, &[]).expect("an answer"), 0);
    let all = [1, 2, 3, 4];
    let set_epoch = |cluster: &Cluster, id: i32, epoch: &str| {
        let config = cluster.node(id).config_path();
        let mut command = cluster.kraft(&["storage", "set-epoch", "--epoch", epoch, "--config"]);
        command.arg(config).output().expect("kraft runs")
    };
    let running = set_epoch(&cluster, 1, "1000");
    assert!(!running.status.success(), "node 1 runs, and its epoch was changed");

    all.iter().for_each(|id| cluster.node_mut(*id).kill());
    for id in all {
        assert!(set_epoch(&cluster, id, "2147483647").status.success());
    }
    [1, 2, 3].iter().for_each(|id| cluster.node_mut(*id).start());
    let ended = eventually("a controller stops because it cannot start an election", || {
        (1..=3).find(|id| cluster.node_mut(*id).has_ended())
    });
    let log = cluster.node(ended).log();
    assert!(log.contains("The last epoch is reached"), "{log}");

    all.iter().for_each(|id| cluster.node_mut(*id).kill());
    for id in all {
        assert!(set_epoch(&cluster, id, "1000").status.success());
    }
    all.iter().for_each(|id| cluster.node_mut(*id).start());
    cluster.wait_until_ready();
    assert_eq!(wire::create_topic(client, "after", 1, 1, &[]).expect("an answer"), 0);
    let partitions = wire::describe(client, "before").expect("an answer");
    assert_eq!(partitions.len(), 1, "the metadata is complete");
}

/// The request does not fit into a frame. The broker refuses it at once, instead of repeating it
/// until the timeout.
#[test]
fn a_request_that_is_too_large_for_the_controller_is_refused() {
    let cluster = Cluster::start(&Layout::split(1, 1));
    let (invalid_request, value) = (42, "x".repeat(32_000));
    let configs = vec![("cleanup.policy", value.as_str()); 300];
    let code = wire::create_topic(cluster.node(2).address(), "t", 1, 1, &configs);
    assert_eq!(code.expect("an answer"), invalid_request);
}
