//! The test kit for Rust (`kits/rust`). `kits/test.sh` tests those for other languages.

use std::time::Duration;

use kraft_kafka::{Kafka, Which};
use kraft_tests::binary::binary;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::{eventually, wire};

pub fn kafka(arguments: &[&str]) -> Kafka {
    Kafka::run_by(binary().into(), arguments)
}

pub fn write(kafka: &Kafka, arguments: &[&str], lines: &str) {
    let file = kafka.dir().join("lines");
    std::fs::write(&file, lines).expect("the directory is ours");
    kafka.run(&[&["produce", "--file", file.to_str().expect("a plain path")], arguments].concat());
}

pub fn read(kafka: &Kafka, arguments: &[&str]) -> String {
    kafka.run(&[&["consume", "--from-beginning", "--exit-at-end"], arguments].concat())
}

/// To the only broker.
pub fn connect(kafka: &Kafka) -> wire::Connection {
    wire::Connection::open(kafka.bootstrap.parse().expect("one address")).expect("it listens")
}

#[test]
fn records_survive_the_death_of_their_leader() {
    let kafka = kafka(&["--topic", "orders:1"]);
    let any = kafka.bootstrap.split(',').next().expect("a broker").parse().expect("an address");
    let produce = |value: &str| {
        eventually("the record is acknowledged", || {
            let mut connection = wire::Connection::open(any).ok()?;
            let leader = wire::leader_address(&mut connection, "orders", 0).ok()??;
            let mut leader = wire::Connection::open(leader).ok()?;
            let batch = batch(&[value.as_bytes()], Producer::NONE);
            let (error, _) = wire::produce(&mut leader, "orders", 0, -1, batch).ok()?;
            (error == 0).then_some(())
        });
    };
    produce("one");
    kafka.kill(Which::Leader("orders"));
    produce("two");
    kafka.wait();
    let read = kafka.run(&["consume", "orders", "--from-beginning", "--exit-at-end"]);
    assert_eq!(read, "one\ntwo\n");
}

#[test]
fn a_producer_survives_errors_and_a_slow_network() {
    let kafka = kafka(&["--topic", "orders:1"]);
    kafka.cut_between(2, 3);
    kafka.heal();
    kafka.slow(1, Duration::from_millis(50));
    kafka.answer("produce", "orders/0", "NOT_LEADER_OR_FOLLOWER", 2);
    let line = kafka.dir().join("line");
    std::fs::write(&line, "one").expect("the directory is ours");
    kafka.run(&["produce", "orders", "--file", line.to_str().expect("a plain path")]);
    let read = kafka.run(&["consume", "orders", "--from-beginning", "--exit-at-end"]);
    assert_eq!(read, "one\n");
}

#[test]
fn a_lost_record_fails_the_test() {
    let kafka = kafka(&["--combined", "1", "--topic", "orders:1"]);
    let address = kafka.bootstrap.parse().expect("an address");
    let mut broker = wire::Connection::open(address).expect("it listens");
    let batch = batch(&[b"paid"], Producer::NONE);
    let (error, _) = wire::produce(&mut broker, "orders", 0, -1, batch).expect("an answer");
    assert_eq!(error, 0);
    kafka.verify();
    let log = kafka.dir().join("node-1/data/orders-0/00000000000000000000.log");
    std::fs::File::options()
        .write(true)
        .open(log)
        .and_then(|it| it.set_len(0))
        .expect("it is there");
    let dropped = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| drop(kafka)));
    let message = dropped.expect_err("the record is lost");
    let message = message.downcast_ref::<String>().expect("a message");
    assert!(message.contains("violated"), "{message}");
}

#[test]
fn a_test_may_lose_records_on_purpose() {
    let kafka = kafka(&[
        "--combined",
        "1",
        "--topic",
        "orders:1",
        "--allow",
        "acknowledged-loss",
        "--set",
        "log.flush=page-cache",
    ]);
    write(&kafka, &["orders"], "paid\n");
    kafka.power_failure(&[Which::Node(1)]);
    kafka.verify();
    assert_eq!(read(&kafka, &["orders"]), "");
}

#[test]
fn new_nodes_replace_all_nodes_of_a_cluster() {
    for options in [&[][..], &["--secure"]] {
        let mut kafka = kafka(&[&["--combined", "1", "--topic", "orders:2"], options].concat());
        let (first, line) = (kafka.bootstrap.clone(), kafka.dir().join("line"));
        std::fs::write(&line, "one\n").expect("it is writable");
        kafka.run(&["produce", "orders", "--file", line.to_str().expect("a plain path")]);
        assert_eq!([kafka.add("broker"), kafka.add("controller")], [2, 3]);
        kafka.balance();
        kafka.remove(1);
        assert!(!kafka.bootstrap.contains(&first) && !kafka.dir().join("node-1").exists());
        kafka.restart(Which::Node(2));
        kafka.wait();
        assert_eq!(kafka.run(&["consume", "orders", "--from-beginning", "--exit-at-end"]), "one\n");
    }
}

#[test]
fn a_schema_survives_the_death_of_a_broker() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../kits/go/testdata/order.avsc");
    let kafka = kafka(&["--schema", &format!("orders-value={file}")]);
    kafka.kill(Which::Leader("_schemas"));
    let address = kafka.schema_registry.strip_prefix("http://").expect("a URL");
    let response = kraft_tests::http::get(address, "/subjects").expect("it answers").body;
    assert!(response.ends_with(r#"["orders-value"]"#), "{response}");
}
