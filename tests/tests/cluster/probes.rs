//! The probes of orchestrators, and the checks of a configuration for several hosts. `tests/hosts` has the
//! tests that need a network.

use std::fs;
use std::net::Ipv4Addr;

use kraft_tests::{Cluster, Layout, Node, eventually, http, wire};

/// Waits until the probe responds with this text. The status must be 200 for "ok", otherwise 503.
#[track_caller]
fn responds(node: &Node, path: &str, text: &str) {
    let status = eventually(&format!("{path} of node {} is '{text}'", node.id), || {
        let response = http::get((Ipv4Addr::LOCALHOST, node.metrics_port), path).ok()?;
        (response.body.trim() == text).then_some(response.status)
    });
    assert_eq!(status, if text == "ok" { 200 } else { 503 });
}

#[test]
fn a_broker_is_settled_only_with_complete_isrs_and_a_controller() {
    let mut cluster = Cluster::start(&Layout::split(1, 3));
    assert_eq!(
        wire::create_topic(cluster.node(2).address(), "t", 1, 3, &[]).expect("an answer"),
        0
    );
    cluster.node_mut(4).kill();
    // One of them is a follower.
    for id in [2, 3] {
        responds(cluster.node(id), "/settled", "under-replicated partitions on this broker: 1");
        responds(cluster.node(id), "/ready", "ok");
    }
    cluster.node_mut(4).start();
    cluster.nodes().for_each(|node| responds(node, "/settled", "ok"));
    cluster.node_mut(1).kill();
    responds(cluster.node(2), "/settled", "no active controller responds");
    responds(cluster.node(2), "/ready", "ok");
}

#[test]
fn a_controller_is_live_alone_ready_with_a_majority_and_settled_with_all_voters() {
    let mut cluster = Cluster::format(&Layout::split(3, 0));
    cluster.node_mut(1).start();
    responds(cluster.node(1), "/live", "ok");
    responds(cluster.node(1), "/ready", "the node is not ready");
    cluster.node_mut(2).start();
    responds(cluster.node(1), "/ready", "ok");
    responds(cluster.node(1), "/settled", "voter 3 lags");
    cluster.node_mut(3).start();
    responds(cluster.node(1), "/settled", "ok");
}

#[test]
fn a_broker_without_a_rack_warns_if_another_has_one() {
    let mut cluster = Cluster::format(&Layout::split(1, 2));
    let path = cluster.node(2).config_path();
    let config = fs::read_to_string(&path).expect("its configuration");
    fs::write(path, config + "broker.rack=a\n").expect("its configuration");
    (1..=3).for_each(|id| cluster.node_mut(id).start());
    eventually("broker 3 warns", || {
        cluster.node(3).log().contains("set broker.rack").then_some(())
    });
}

#[test]
fn a_node_among_several_hosts_must_not_advertise_a_loopback_address() {
    let cluster = Cluster::format(&Layout::combined(1));
    let voters = "controller.quorum.voters=1@a.invalid:9093,2@b.invalid:9093";
    let format =
        ["storage", "format", "-g", "-t", &cluster.cluster_id, "--set", voters, "--config"];
    let output = cluster.kraft(&format).arg(cluster.node(1).config_path()).output();
    let refusal = String::from_utf8(output.expect("kraft runs").stderr).expect("text");
    let listener = cluster.node(1).listener_name();
    assert!(
        refusal.contains(&format!("{listener}: nodes on other hosts cannot connect")),
        "{refusal}"
    );
}
