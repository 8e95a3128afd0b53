//! The part of the [tour](super::tour) with schemas, and the routes of the schema registry.

use super::observer::Observer;
use crate::releases::program::{head_and_body, words, write};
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

/// The subject and the context are called as in the manual. `G` stands for the GUID of the schema 1.
const REQUESTS: [&str; 36] = [
    "GET /",
    "GET /schemas/types",
    "GET /v1/metadata/id",
    "GET /v1/metadata/version",
    r#"POST /subjects/S/versions {"schema":"\"string\""}"#,
    r#"POST /subjects/S {"schema":"\"string\""}"#,
    r#"POST /compatibility/subjects/S/versions?verbose=true {"schema":"\"int\""}"#,
    r#"POST /compatibility/subjects/S/versions/latest {"schema":"\"int\""}"#,
    "GET /schemas",
    "GET /schemas/ids/1?fetchMaxId=true",
    "GET /schemas/ids/1/schema",
    "GET /schemas/ids/1/subjects",
    "GET /schemas/ids/1/versions",
    "GET /schemas/guids/G",
    "GET /schemas/guids/G/ids",
    "GET /subjects",
    "GET /subjects/S/versions",
    "GET /subjects/S/versions/latest?format=resolved",
    "GET /subjects/S/versions/-1/schema",
    "GET /subjects/S/versions/1/referencedby",
    r#"PUT /config {"compatibility":"FULL"}"#,
    "GET /config",
    "DELETE /config",
    r#"PUT /config/S {"compatibility":"NONE"}"#,
    "GET /config/S",
    "DELETE /config/S",
    r#"PUT /mode/S {"mode":"READONLY"}"#,
    "GET /mode/S",
    "DELETE /mode/S",
    "GET /mode",
    "DELETE /subjects/S/versions/1",
    r#"POST /contexts/.NAME/subjects/S/versions {"schema":"\"int\""}"#,
    "GET /contexts",
    "DELETE /contexts/.NAME/subjects/S",
    "DELETE /contexts/.NAME/subjects/S?permanent=true",
    "DELETE /contexts/.NAME",
];

/// The combined node 1.
pub fn with_registry(observer: &mut Observer) {
    FILES.iter().for_each(|(name, text)| write(&observer.local.dir.path().join(name), text));
    let up = "up --schema | orders-value=order.avsc --detach --port 0 --combined 1 --topic orders";
    observer.run_with(up, "--no-ui --set offsets.topic.num.partitions=1");
    records(observer);
    subjects(observer);
    routes(observer);
    observer.run_all(&[
        "hold produce orders",
        "answer register-schema orders-value 50001",
        "status --diagnose",
        "heal --all",
        "heal --chaos --verify",
    ]);
    observer.ask(&["status --properties java", "status --properties librdkafka"]);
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

fn routes(observer: &mut Observer) {
    let registry = Registry::of(&observer.local);
    let guid = registry.call("GET /schemas/ids/1")["guid"].take();
    let with_guid = format!("/guids/{}", guid.as_str().unwrap_or_default());
    for request in REQUESTS {
        let status = registry.send(&request.replace("/guids/G", &with_guid)).status;
        observer.items.insert(format!("route {} {status}", head_and_body(request).0));
    }
}
