//! The metrics endpoint of a whole cluster.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use kraft_tests::{Cluster, Layout, Node, eventually, http};

fn scrape(node: &Node) -> Option<String> {
    let response = http::get((Ipv4Addr::LOCALHOST, node.metrics_port), "/metrics").ok()?;
    assert!(response.status == 200 && response.body.ends_with("# EOF\n"), "{}", response.body);
    Some(response.body)
}

/// The output of a command that must succeed.
fn run(cluster: &Cluster, arguments: &[&str]) -> String {
    let mut command = cluster.kraft(arguments);
    let output =
        command.args(["--bootstrap-server", &cluster.bootstrap()]).output().expect("kraft runs");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "kraft {arguments:?} failed: {error}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The values of a metric of the group on all brokers, by partition.
fn of_group(cluster: &Cluster, name: &str) -> BTreeMap<String, i64> {
    let texts: Vec<String> =
        cluster.nodes().filter(|node| node.is_broker).filter_map(scrape).collect();
    let start = format!("{name}{{consumergroup=\"readers\",topic=\"t\",partition=\"");
    let lines = texts.iter().flat_map(|text| text.lines());
    let values = lines.filter_map(|line| line.strip_prefix(&start)?.split_once("\"} "));
    values.map(|(at, value)| (at.to_owned(), value.parse().expect("a number"))).collect()
}

/// Each partition has its only replica on another broker, so the coordinator knows none of the
/// others' high watermarks.
#[test]
fn a_groups_lag_is_known_wherever_its_partitions_are() {
    let cluster = Cluster::start(&Layout::split(1, 3));
    let servers = cluster.bootstrap();
    let run = |arguments: &[&str]| run(&cluster, arguments);
    let produce = |count: usize| {
        let path = cluster.dir.path().join("lines");
        std::fs::write(&path, "x\n".repeat(count)).expect("a file");
        for partition in ["0", "1", "2"] {
            let arguments = ["produce", "t", "--partition", partition, "--bootstrap-server"];
            let mut command = cluster.kraft(&arguments);
            let input = std::fs::File::open(&path).expect("a file");
            let output = command.arg(&servers).stdin(input).output().expect("kraft runs");
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        }
    };
    run(&["topics", "create", "t", "--partitions", "3", "--replication-factor", "1"]);
    produce(5);
    run(&["consume", "t", "--group", "readers", "--from-beginning", "--exit-at-end"]);
    produce(2);
    let all = |value| ["0", "1", "2"].map(|partition| (partition.to_owned(), value)).into();
    eventually("every partition has its committed offset and its lag", || {
        let offsets = of_group(&cluster, "kafka_consumergroup_current_offset");
        let lags = of_group(&cluster, "kafka_consumergroup_lag");
        (offsets == all(5) && lags == all(2)).then_some(())
    });
}

#[test]
fn a_quota_from_the_command_line_throttles_a_producer_and_is_counted() {
    let cluster = Cluster::start(&Layout::split(1, 1));
    run(&cluster, &["topics", "create", "t", "--replication-factor", "1"]);
    run(&cluster, &["quotas", "set", "producer_byte_rate=1000", "--client-id", "*"]);
    assert!(run(&cluster, &["quotas", "list"]).contains("producer_byte_rate"));
    assert_eq!(run(&cluster, &["quotas", "list", "--user", "ann"]), "no quotas\n");
    let path = cluster.dir.path().join("line");
    std::fs::write(&path, "x".repeat(10_000)).expect("a file");
    let mut producer = cluster.kraft(&["produce", "t", "--bootstrap-server", &cluster.bootstrap()]);
    let output = producer.stdin(std::fs::File::open(&path).expect("a file")).output();
    assert!(output.expect("kraft runs").status.success());
    let metrics: String = cluster.nodes().filter_map(scrape).collect();
    assert!(
        metrics.contains("kraft_quota_throttles_total{quota=\"producer_byte_rate\"}"),
        "{metrics}"
    );
    run(&cluster, &["quotas", "remove", "--client-id", "*"]);
    assert_eq!(run(&cluster, &["quotas", "list"]), "no quotas\n");
}
