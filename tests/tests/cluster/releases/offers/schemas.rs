//! The part of the [tour](super::tour) with schemas, and with the other commands since ce1c4341. Add steps, and do not
//! change any.

use kraft_tests::cluster::free_ports;

use super::http;
use super::observer::Observer;
use crate::releases::program::{words, write};
use crate::releases::registry::Registry;

const FILES: [(&str, &str); 5] = [
    ("Address.avsc", r#"{"type": "record", "name": "Address", "fields": []}"#),
    (
        "order.avsc",
        r#"{"type": "record", "name": "Order", "fields": [
            {"name": "email", "type": "string"}, {"name": "to", "type": "Address"}]}"#,
    ),
    ("other.avsc", r#""string""#),
    ("payment.proto", r#"syntax = "proto3"; message Payment { int64 cents = 1; }"#),
    ("user.json", r#"{"type": "object", "properties": {"age": {"type": "integer"}}}"#),
];

/// The combined node 1.
pub fn with_registry(observer: &mut Observer) {
    FILES.iter().for_each(|(name, text)| write(&observer.local.dir.path().join(name), text));
    let page = free_ports(1)[0];
    let up = "up --schema | orders-value=order.avsc --detach --port 0 --combined 1 --topic orders";
    let options = format!("--ui-port {page} --set offsets.topic.num.partitions=1");
    if observer.run_with(up, &options).is_none() {
        return;
    }
    records(observer);
    subjects(observer);
    http::registry(observer, &Registry::of(&observer.local).address);
    http::page_with_schemas(observer, &format!("127.0.0.1:{page}"));
    observer.run_all(&[
        "hold produce orders",
        "answer register-schema orders-value 50001",
        "status --diagnose",
        "heal --all",
        "heal --chaos --verify",
    ]);
    observer.ask(&["status --properties java", "status --properties librdkafka"]);
    // Their output has the form of Redpanda's tool.
    let json = observer.environment.remove(0);
    let broker = observer.local.first_broker();
    for step in ["rpk topic create events", "rpk topic list", "rpk cluster info"] {
        observer.run_with(step, &format!("--brokers {broker}"));
    }
    observer.environment.insert(0, json);
    observer.run("down --delete");
}

fn records(observer: &mut Observer) {
    let with_key = "--schema orders-value --key-schema other.avsc";
    observer.run(&format!("produce --generate | 2 orders {with_key} --seed 1"));
    observer.run("fixture save --mask | email masked.tar --topic orders");
    // Its key and its value name a schema that does not exist.
    let unknown = br#"{"key_hex": "00000000ff", "value_hex": "00000000ff"}"#;
    observer.local.feed(&words("produce orders --json"), unknown);
    observer.ask(&["consume --from-beginning | orders --exit-at-end"]);
}

fn subjects(observer: &mut Observer) {
    observer.run_all(&[
        "schemas register | payments-value payment.proto",
        "schemas register | users-value user.json",
        "schemas register | copies-value order.avsc",
        "schemas register orders-value other.avsc",
        "schemas list",
        "schemas show | orders-value",
        "schemas show --id | 1",
        "schemas show no-such-subject",
        "schemas check | order.avsc --subject orders-value",
        "schemas check | other.avsc --subject orders-value",
        "schemas check --against | order.avsc --level FULL -- other.avsc",
        "schemas delete | users-value",
        "schemas delete --permanent | users-value",
    ]);
}
