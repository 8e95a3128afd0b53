//! `kraft health` is not healthy while a client is stuck. `kraft status`, the live page and the metrics agree.

use std::io::{BufRead, BufReader};

use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::wait::PATIENCE;
use kraft_tests::wire::Connection;
use proto_kafka::messages::FindCoordinatorRequest;
use serde_json::{Value, json};

use crate::damage::operator::{IN_RECORDS, Operator};
use crate::transactions;

const SCANS: &str = "--set log.scrub.interval.ms=200 --set log.scrub.bytes.per.second=1000000000";

fn up(shape: &str) -> Operator {
    let shape = Vec::from_iter(shape.split_whitespace());
    Operator(Local::plaintext(&shape, "a secured cluster has no live page"))
}

/// The lines of a response of the live page's server.
fn page(kafka: &Operator, path: &str) -> impl Iterator<Item = String> + use<> {
    let status = kafka.json("status");
    let url = status["page"].as_str().and_then(|it| it.strip_prefix("http://")).expect("a page");
    let (address, secret) = url.split_once('/').unwrap_or((url, ""));
    let mut stream = kraft_tests::http::connect(address).expect("it listens");
    let (request, host) = (format!("GET /{secret}{path}"), format!("host: {address}"));
    kraft_tests::http::send(&mut stream, &request, &[&host], "").expect("it is open");
    let began = std::time::Instant::now();
    BufReader::new(stream)
        .lines()
        .map_while(Result::ok)
        .take_while(move |_| began.elapsed() < PATIENCE)
}

fn is_raised(kafka: &Operator, metric: &str) -> bool {
    page(kafka, "metrics").any(|line| line.starts_with(metric) && !line.ends_with(" 0"))
}

fn is_in_sync(status: &str) -> bool {
    ["the only partition is in sync", "partitions are in sync"].iter().any(|it| status.contains(it))
}

/// Waits for a problem of this kind, and checks that everything else shows it too.
fn problem(kafka: &Operator, kind: &str, metric: &str) -> Value {
    let brokers = kafka.json("status")["bootstrap"].as_array().cloned().expect("addresses");
    let brokers = Vec::from_iter(brokers.iter().filter_map(Value::as_str)).join(",");
    let found = eventually(&format!("kraft health reports {kind}"), || {
        let output = kafka.attempt(&format!("health --output json --bootstrap-server {brokers}"));
        let health: Value = serde_json::from_slice(&output.stdout).ok()?;
        let found = health["problems"].as_array()?.iter().find(|it| it["kind"] == kind)?.clone();
        assert_eq!((output.status.code(), &health["healthy"]), (Some(3), &json!(false)));
        Some(found)
    });
    let what = found["what"].as_str().expect("a text");
    let status = eventually("kraft status shows it", || {
        Some(kafka.run("status")).filter(|it| it.contains(what))
    });
    assert!(!is_in_sync(&status), "{status}");
    eventually(&format!("the page shows: {what}"), || {
        page(kafka, "events").find(|line| line.contains(what))
    });
    eventually(&format!("{metric} is above 0"), || is_raised(kafka, metric).then_some(()));
    found
}

fn becomes_healthy(kafka: &Operator, metric: &str) {
    eventually("the cluster is healthy", || kafka.attempt("health").status.success().then_some(()));
    eventually("kraft status agrees", || is_in_sync(&kafka.run("status")).then_some(()));
    eventually(&format!("{metric} is 0"), || (!is_raised(kafka, metric)).then_some(()));
}

/// The command in a remedy, without `kraft`.
fn command(problem: &Value) -> &str {
    let (_, rest) =
        problem["next"].as_str().and_then(|it| it.split_once("kraft ")).expect("a command");
    rest.split([',', '\'']).next().unwrap_or(rest)
}

#[test]
fn records_that_no_replica_has_are_named_with_their_remedy_and_the_drain_that_they_stop() {
    let kafka = up(&format!("--controllers 1 --brokers 2 {SCANS}"));
    kafka.create("2", "");
    kafka.write_thirty();
    kafka.flip(2, "t-0", 1, IN_RECORDS);
    let found = problem(&kafka, "damaged-everywhere", "kraft_partitions_damaged");
    let what = "consumers stop at damaged records that no replica has: t/0 at offsets 10 to 19 on broker 2";
    assert_eq!((&found["what"], &found["partitions"]), (&json!(what), &json!(["t/0"])));
    assert_eq!(
        found["offsets"],
        json!([{"partition": "t/0", "broker": 2, "first": 10, "last": 19}])
    );

    let drain =
        kafka.0.command(&["brokers", "drain", "2"]).stdout(std::process::Stdio::null()).spawn();
    let mut drain = drain.expect("kraft starts");
    eventually("the move is named", || {
        String::from_utf8_lossy(&kafka.attempt("health").stdout)
            .contains("consumers and reassignments stop")
            .then_some(())
    });
    kafka.run(command(&found));
    assert!(eventually("the drain ends", || drain.try_wait().ok()?).success());
    becomes_healthy(&kafka, "kraft_partitions_damaged");
}

#[test]
fn a_damaged_replica_waits_for_the_broker_that_is_down() {
    let kafka = up(&format!("--controllers 1 --brokers 2 {SCANS}"));
    kafka.create("2,3", "");
    kafka.write_thirty();
    kafka.while_down(3, || {
        kafka.flip(2, "t-0", 1, IN_RECORDS);
        let found = problem(&kafka, "damaged-waiting", "kraft_partitions_damaged");
        assert_eq!(found["next"], "start the brokers that may have them: 3");
    });
    becomes_healthy(&kafka, "kraft_partitions_damaged");
    assert_eq!(kafka.offsets(), Some((0..30).collect()));
}

#[test]
fn a_follower_is_reported_as_long_as_it_is_not_repaired() {
    let kafka = up(&format!("--controllers 1 --brokers 2 {SCANS}"));
    kafka.create("2,3", "");
    kafka.write_thirty();
    kafka.run("cut 2 3");
    kafka.flip(3, "t-0", 1, IN_RECORDS);
    let found = problem(&kafka, "damaged", "kraft_partitions_damaged");
    assert_eq!(
        found["offsets"],
        json!([{"partition": "t/0", "broker": 3, "first": 10, "last": 19}])
    );
    kafka.run("heal");
    becomes_healthy(&kafka, "kraft_partitions_damaged");
}

#[test]
fn a_coordinator_that_cannot_load_its_partition_is_reported() {
    let kafka = up("--combined 1 --set offsets.topic.num.partitions=1");
    kafka.create("1", "");
    for group in ["first", "second", "third"] {
        kafka.run(&format!("groups reset-offsets {group} --topic t --to-earliest --create"));
    }
    kafka.restart_with_damage(1, "__consumer_offsets-0");
    let found = problem(&kafka, "coordinator-stuck", "kraft_partitions_unloadable");
    assert_eq!(found["partitions"], json!(["__consumer_offsets/0"]));
    kafka.run(command(&problem(&kafka, "damaged-everywhere", "kraft_partitions_damaged")));
    becomes_healthy(&kafka, "kraft_partitions_unloadable");
    assert!(kafka.run("groups list").contains("third"));
}

#[test]
fn a_directory_that_refuses_producers_is_reported() {
    let kafka = up("--combined 1 --topic t --set log.min.free.bytes=9000000000000000000");
    let found = problem(&kafka, "disk-full", "kraft_log_dir_full");
    assert!(found["what"].as_str().is_some_and(|it| it.contains("of broker 1 refuses producers")));
}

#[test]
fn the_topic_of_a_fixture_is_reported_until_its_load_ends() {
    let kafka = up("--combined 1 --topic other");
    kafka.run("topics create t -c mirror.source=a/b");
    let found = problem(&kafka, "loading", "kraft_partitions_loading");
    assert_eq!(found["partitions"], json!(["t/0"]));
    kafka.run(command(&found));
    becomes_healthy(&kafka, "kraft_partitions_loading");
}

#[test]
fn a_hanging_transaction_is_reported_with_the_command_that_aborts_it() {
    let kafka = up("--combined 1 --topic t --set transaction.state.log.num.partitions=1");
    let mut connection = Connection::open(kafka.0.first_broker()).expect("it accepts clients");
    transactions::open(&mut connection, "writer");
    // Nothing else makes a healthy coordinator forget a transaction.
    kafka.run("topics delete __transaction_state");
    let find = FindCoordinatorRequest::default().with_key_type(1).with_key("other".into());
    connection.call(3, &find).expect("this creates the topic again");
    let found = problem(&kafka, "hanging-transaction", "kraft_partitions_hanging");
    assert_eq!(command(&found), "transactions abort t/0 --start-offset 0");
    kafka.run(command(&found));
    becomes_healthy(&kafka, "kraft_partitions_hanging");
}
