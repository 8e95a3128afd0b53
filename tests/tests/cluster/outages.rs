//! One broker is broken and stays so. `tests/hosts/outages.py` measures how long writes stop.

use std::io::{BufRead, BufReader, Write};
use std::net::Ipv4Addr;
use std::process::Stdio;
use std::time::Duration;

use kraft_tests::producer::{Producer, transactional_batch};
use kraft_tests::wire::{self, Connection};
use kraft_tests::{Cluster, Layout, eventually, http};
use proto_kafka::error::ResponseError::{NotCoordinator, NotLeaderOrFollower};
use proto_kafka::messages::{GroupId, HeartbeatRequest, TransactionalId};
use serde_json::{Value, json};

use crate::damage::operator::Operator;

/// Node 1 is the controller. Broker 2 leads partition 0 of `t`, follows partition 1, and has `single` alone.
fn three_brokers() -> Operator {
    let kafka = Operator::up("--controllers 1 --brokers 3");
    kafka.run("kafka-topics --create --topic t --replica-assignment 2:3:4,3:4:2");
    kafka.run("kafka-topics --create --topic single --replica-assignment 2");
    kafka.run("wait");
    kafka
}

fn address(kafka: &Operator, broker: usize) -> String {
    let brokers = kafka.json("status")["bootstrap"].clone();
    brokers[broker - 2].as_str().expect("an address").to_owned()
}

/// The leader and the sorted ISR of each partition, as the broker at this address has them.
fn partitions(address: &str, topic: &str) -> Vec<(i32, Vec<i32>)> {
    let described = wire::describe(address.parse().expect("an address"), topic).unwrap_or_default();
    let leader_and_isr = |mut partition: wire::Partition| {
        partition.isr.sort_unstable();
        (partition.leader, partition.isr)
    };
    described.into_iter().map(leader_and_isr).collect()
}

fn listed(kafka: &Operator, broker: usize) -> Value {
    kafka.json("brokers list")["brokers"][broker - 2].clone()
}

/// Broker 2 leaves both partitions of `t` because of these faults, and returns after them.
fn assert_writes_go_on(faults: &[&str], ailment: &str) {
    let kafka = three_brokers();
    let healthy = address(&kafka, 4);
    faults.iter().for_each(|fault| drop(kafka.run(fault)));
    for partition in ["0", "1"] {
        kafka.0.feed(&["produce", "t", "-p", partition, "--bootstrap-server", &healthy], b"x\n");
    }
    let without_it = [(3, vec![3, 4]), (3, vec![3, 4])];
    eventually("broker 2 has left", || (partitions(&healthy, "t") == without_it).then_some(()));
    let brokers = kafka.json(&format!("brokers list --bootstrap-server {healthy}"));
    assert_eq!(brokers["brokers"][0]["suspected"], ailment);

    kafka.run("heal");
    kafka.run("wait");
    eventually("it is trusted again", || listed(&kafka, 2)["suspected"].is_null().then_some(()));
    assert_eq!(kafka.run("consume t --from-beginning -e"), "x\nx\n");
    kafka.run("status --verify");
}

#[test]
fn writes_go_on_beside_a_paused_broker() {
    assert_writes_go_on(&["pause 2"], "silent");
}

#[test]
fn writes_go_on_beside_a_broker_that_reaches_no_other() {
    assert_writes_go_on(&["cut 2 3", "cut 2 4"], "links");
}

#[test]
fn writes_go_on_beside_a_broker_that_no_other_hears() {
    assert_writes_go_on(&["cut 2 3 --one-way", "cut 2 4 --one-way"], "links");
}

#[test]
fn writes_go_on_beside_a_broker_whose_syncs_hang() {
    assert_writes_go_on(&["slow 2 1h --disk"], "disk");
}

#[test]
fn a_suspect_serves_what_no_other_broker_has_and_gets_nothing_back() {
    let kafka = three_brokers();
    let healthy = address(&kafka, 4);
    assert_eq!(kafka.attempt("cut 2 2 --one-way").status.code(), Some(2));
    kafka.run("cut 2 3");
    kafka.run("cut 2 4");
    eventually("broker 2 has left", || (partitions(&healthy, "t")[0].0 == 3).then_some(()));
    kafka.0.feed(&["produce", "single"], b"x\n");
    kafka.attempt("partitions elect");
    assert_eq!(partitions(&healthy, "t")[0].0, 3);
    assert_eq!(listed(&kafka, 2)["fenced"], false);
}

#[test]
fn a_leader_that_the_controller_has_replaced_learns_that_from_the_brokers() {
    let kafka = three_brokers();
    let (replaced, healthy) = (address(&kafka, 2), address(&kafka, 4));
    kafka.run("cut 1 2");
    kafka.run("clock advance 9s");
    eventually("broker 3 leads", || (partitions(&healthy, "t")[0].0 == 3).then_some(()));
    eventually("broker 2 names no leader", || {
        (partitions(&replaced, "t").first()?.0 == -1).then_some(())
    });
    kafka.0.feed(&["produce", "t", "-p", "0", "--bootstrap-server", &replaced], b"x\n");

    let mut connection = Connection::open(replaced.parse().expect("an address")).expect("it runs");
    let (error, _) = wire::latest_offset(&mut connection, "t", 0).expect("an answer");
    assert_eq!(error, NotLeaderOrFollower.code());
    let in_transaction = transactional_batch(&[b"x"], Producer { id: 0, epoch: 0, sequence: 0 });
    let request = wire::produce_request("t", 0, -1, in_transaction)
        .with_transactional_id(Some(TransactionalId("orders".into())));
    let response = connection.call(wire::PRODUCE_VERSION, &request).expect("an answer");
    assert_eq!(wire::produced(&response).expect("a partition").0, NotLeaderOrFollower.code());
    // It has coordinated a third of these.
    for number in 0..30 {
        let group = GroupId(format!("group-{number}").into());
        let heartbeat = HeartbeatRequest::default().with_group_id(group);
        let response = connection.call(3, &heartbeat).expect("an answer");
        assert_eq!(response.error_code, NotCoordinator.code());
    }
}

#[test]
fn commands_do_not_believe_a_replaced_broker_and_health_names_it() {
    let kafka = three_brokers();
    let replaced = address(&kafka, 2);
    kafka.run("slow 2 1h --disk");
    kafka.0.feed(&["produce", "t", "-p", "0"], b"x\n");
    eventually("broker 2 names no leader", || {
        (partitions(&replaced, "t").first()?.0 == -1).then_some(())
    });
    let ask = |command: &str| {
        let output =
            kafka.attempt(&format!("{command} --bootstrap-server {replaced} --output json"));
        serde_json::from_slice::<Value>(&output.stdout).expect("JSON")
    };
    assert_eq!(ask("brokers list")["brokers"][0]["suspected"], "disk");
    assert_eq!(ask("partitions list t")["partitions"][0]["leader"], 3);
    let problems = ask("health")["problems"].to_string();
    assert!(problems.contains("broker 2 is suspected"), "{problems}");
    kafka.run("heal");
}

#[test]
fn a_broker_that_reaches_no_node_is_not_ready_but_one_without_controllers_is() {
    let cluster = Cluster::start(&Layout::split(1, 2));
    let (broker, other) = (cluster.node(2), cluster.node(3));
    assert_eq!(wire::create_topic(broker.address(), "t", 1, 2, &[]).expect("an answer"), 0);
    let readiness = || http::get((Ipv4Addr::LOCALHOST, broker.metrics_port), "/ready").ok();
    let has_status = |status| readiness().filter(|response| response.status == status).map(drop);
    cluster.node(1).pause();
    other.pause();
    eventually("it is not ready", || has_status(503));
    other.resume();
    eventually("it is ready, although the controller is paused", || has_status(200));
    cluster.node(1).resume();
}

#[test]
fn a_cluster_that_is_stopped_as_a_whole_for_longer_than_a_session_changes_nothing() {
    let cluster = Cluster::start(&Layout::combined(3));
    let first = cluster.node(1);
    assert_eq!(wire::create_topic(first.address(), "t", 3, 3, &[]).expect("an answer"), 0);
    cluster.nodes().for_each(|node| node.pause());
    // The length of the fault: a session lasts 9 s.
    std::thread::sleep(Duration::from_secs(10));
    cluster.nodes().for_each(|node| node.resume());
    // The controller decides this after all that it has decided because of the stop.
    assert_eq!(wire::create_topic(first.address(), "u", 1, 3, &[]).expect("an answer"), 0);
    for node in cluster.nodes() {
        let log = node.log();
        assert!(!log.contains("is fenced") && !log.contains("is suspected"), "{log}");
    }
}

#[test]
fn a_producer_and_a_consumer_leave_a_paused_leader_before_their_requests_time_out() {
    assert_clients_go_on(&[], "pause 2");
}

#[test]
fn a_member_of_a_group_leaves_a_paused_coordinator_before_its_requests_time_out() {
    assert_clients_go_on(&["--group", "g"], "pause --coordinator g");
}

fn assert_clients_go_on(consumer_options: &[&str], fault: &str) {
    let kafka = three_brokers();
    let patient = ["--timeout-ms", "600000", "-X", "request.timeout.ms=600000"];
    let command = |words: &[&str]| kafka.0.command(&[words, &patient].concat());
    let mut producer = command(&["produce", "t", "-p", "0"]).stdin(Stdio::piped()).spawn();
    let producer = producer.as_mut().expect("it starts");
    let consume = [&["consume", "t", "--from-beginning", "-n", "2"], consumer_options].concat();
    let mut consumer = command(&consume).stdout(Stdio::piped()).spawn().expect("it starts");
    let mut input = producer.stdin.take().expect("a pipe");
    let mut output = BufReader::new(consumer.stdout.take().expect("a pipe")).lines();
    writeln!(input, "before").expect("it reads");
    assert_eq!(output.next().expect("a line").expect("text"), "before");

    // A member of a group ends only when its records have been read.
    let second_line = std::thread::spawn(move || output.next().expect("a line").expect("text"));
    kafka.run(fault);
    writeln!(input, "after").expect("it reads");
    drop(input);
    assert!(eventually("the producer ends", || producer.try_wait().ok()?).success());
    assert!(eventually("the consumer ends", || consumer.try_wait().ok()?).success());
    assert_eq!(second_line.join().expect("it has read a line"), "after");
}

#[test]
fn a_broker_stays_in_maintenance_until_its_end() {
    let kafka = three_brokers();
    kafka.run("topics delete single --yes");
    let asked = address(&kafka, 4);
    let leaders = |topic| Vec::from_iter(partitions(&asked, topic).into_iter().map(|it| it.0));
    kafka.run("brokers maintenance 2");
    kafka.run("brokers maintenance 3");
    kafka.run("topics create new -p 6 -r 3");
    kafka.run("balance");
    eventually("broker 4 leads all", || {
        (leaders("t") == [4; 2] && leaders("new") == [4; 6]).then_some(())
    });
    assert_eq!([2, 3, 4].map(|id| listed(&kafka, id)["maintenance"].clone()), [true, true, false]);

    kafka.run("brokers maintenance 2 --end");
    eventually("broker 2 leads again", || leaders("new").contains(&2).then_some(()));
    // Broker 3 may come first among the remaining replicas.
    kafka.run("kill 4 --stay-down");
    let asked = address(&kafka, 2);
    let leads_all = || partitions(&asked, "new").iter().map(|it| it.0).eq([2; 6]);
    eventually("broker 2 leads all", || leads_all().then_some(()));
}

#[test]
fn a_drained_broker_gets_no_replicas_until_its_end() {
    let kafka = Operator::up("--controllers 1 --brokers 3");
    kafka.run("topics create old -p 3 -r 2");
    kafka.run("brokers drain 4");
    kafka.run("topics create new -p 6 -r 2");
    kafka.run("balance");
    let drained = listed(&kafka, 4);
    assert_eq!([&drained["drained"], &drained["maintenance"]], [&json!(true), &json!(false)]);
    eventually("it is empty", || (listed(&kafka, 4)["replicas"] == 0).then_some(()));
    let (_, refusal) = kafka.0.failure(&["topics", "create", "wide", "-r", "3"]);
    assert!(refusal.contains("drained"), "{refusal}");
    let (_, refusal) = kafka.0.failure(&["topics", "alter", "new", "-r", "3"]);
    assert!(refusal.contains("broker 4 is drained"), "{refusal}");

    kafka.run("brokers drain 4 --end");
    kafka.run("balance");
    eventually("it has its share", || (listed(&kafka, 4)["replicas"] == 6).then_some(()));
}

#[test]
fn the_guards_allow_to_stop_the_leader_that_holds_a_partition_up() {
    let kafka = Operator::up("--controllers 1 --brokers 3 --set replica.lag.time.max.ms=1000");
    kafka.run("kafka-topics --create --topic t --replica-assignment 2:3:4");
    let asked = address(&kafka, 2);
    kafka.run("cut 2 3");
    kafka.run("cut 2 4");
    kafka.0.feed(&["produce", "t", "--acks", "1"], b"x\n");
    eventually("it is alone", || (partitions(&asked, "t") == [(2, vec![2])]).then_some(()));
    assert!(listed(&kafka, 2)["suspected"].is_null(), "the cluster has its own timeout");
    kafka.run("durability --now --without 2");
    kafka.run("brokers maintenance 2");
    kafka.run("kill 2 --stay-down");
    kafka.0.feed(&["produce", "t"], b"y\n");
}
