//! The part of the story for what format level 9 stores: schemas, purge points and compaction markers.

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::{Value, json};

use super::story::CENTURY_MS;
use crate::releases::program::{files, run, words};
use crate::releases::registry::Registry;

/// The records of these topics have schemas.
pub const TOPICS: &str = "avro|protobuf|json";

/// What a fixture of [`TOPICS`] brings into a cluster.
pub const QUESTIONS_ABOUT_RECORDS: [&str; 5] = [
    "consume avro protobuf json",
    "schemas list",
    "GET /schemas",
    "GET /schemas/ids/2",
    "GET /subjects/address/versions/1/referencedby",
];

/// All that `_schemas` has.
pub const QUESTIONS_ABOUT_REGISTRY: [&str; 15] = [
    "GET /subjects",
    "GET /subjects?deleted=true",
    "GET /schemas?deleted=true",
    "GET /schemas?subjectPrefix=:.staging:",
    "GET /contexts",
    "GET /subjects/avro-value/versions",
    "GET /subjects/avro-value/versions?deleted=true",
    "GET /subjects/retired/versions",
    "GET /subjects/retired/versions/1?deleted=true",
    "GET /subjects/erased/versions?deleted=true",
    "GET /schemas/ids/500",
    "GET /config",
    "GET /config/avro-value",
    "GET /mode",
    "GET /mode/frozen",
];

pub const QUESTIONS_ABOUT_TOPICS: [&str; 2] = ["topics describe _schemas avro", "consume purged"];

/// The highest id is that of a schema which was deleted for good.
const IMPORTED_ID: i64 = 500;
const HIGHEST_ID: i64 = IMPORTED_ID + 1;

pub fn tell(local: &Local) {
    let registry = Registry::of(local);
    write_avro(local, &registry);
    write_protobuf(local, &registry);
    write_json(local, &registry);
    delete_and_configure(&registry);
    run(local, "topics alter avro --set confluent.value.schema.validation=true");
    purge(local);
}

fn record(name: &str, fields: &[Value]) -> String {
    json!({"type": "record", "name": name, "namespace": "shop", "fields": fields}).to_string()
}

fn reference(name: &str, subject: &str) -> Value {
    json!([{"name": name, "subject": subject, "version": 1}])
}

fn produce(local: &Local, topic: &str, value: &Value) {
    run(local, &format!("topics create {topic} --partitions 1 --if-not-exists"));
    let produce = format!("produce {topic} --schema {topic}-value");
    local.feed(&words(&produce), format!("{value}\n").as_bytes());
}

/// The subject gets three versions, each with a record.
fn write_avro(local: &Local, registry: &Registry) {
    let address = record("Address", &[json!({"name": "city", "type": "string"})]);
    registry.register("address", &json!({"schema": address}));
    let fields = [
        json!({"name": "to", "type": "shop.Address"}),
        json!({"name": "note", "type": ["null", "string"], "default": null}),
        json!({"name": "count", "type": "long", "default": 1}),
    ];
    for count in 1..=fields.len() {
        let (schema, references) =
            (record("Order", &fields[..count]), reference("shop.Address", "address"));
        registry.register("avro-value", &json!({"schema": schema, "references": references}));
        produce(local, "avro", &json!({"to": {"city": format!("Köln {count}")}}));
    }
}

fn write_protobuf(local: &Local, registry: &Registry) {
    let money = r#"syntax = "proto3"; package shop; message Money { sint64 cents = 1; }"#;
    registry.register("money.proto", &json!({"schemaType": "PROTOBUF", "schema": money}));
    for more in ["", "repeated string tags = 3;"] {
        let schema = format!(
            r#"syntax = "proto3"; package shop; import "money.proto";
            message Payment {{ Money sum = 1; map<string, int32> parts = 2; {more} }}"#
        );
        let references = reference("money.proto", "money.proto");
        let body = json!({"schemaType": "PROTOBUF", "schema": schema, "references": references});
        registry.register("protobuf-value", &body);
        produce(local, "protobuf", &json!({"sum": {"cents": -5}, "parts": {"tax": 1}}));
    }
}

fn write_json(local: &Local, registry: &Registry) {
    let name = json!({"type": "string", "maxLength": 20}).to_string();
    registry.register("name.json", &json!({"schemaType": "JSON", "schema": name}));
    for age in ["integer", "number"] {
        let properties = json!({"name": {"$ref": "name.json"}, "age": {"type": age}});
        let schema = json!({"type": "object", "properties": properties}).to_string();
        let references = reference("name.json", "name.json");
        let body = json!({"schemaType": "JSON", "schema": schema, "references": references});
        registry.register("json-value", &body);
        produce(local, "json", &json!({"name": "ann", "age": 30}));
    }
}

/// Each kind of record in `_schemas` is written at least once.
fn delete_and_configure(registry: &Registry) {
    let plain = |name: &str| json!({"schema": record(name, &[])});
    let mut annotated = plain("Annotated");
    annotated["metadata"] = json!({"properties": {"owner": "ann"}});
    annotated["ruleSet"] = json!({"domainRules": [
        {"name": "check", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true"},
    ]});
    registry.register("annotated", &annotated);
    registry.register(":.staging:avro-value", &plain("Staged"));
    registry.register("retired", &plain("Retired"));
    registry.register("frozen", &plain("Frozen"));
    registry.call(r#"PUT /mode/imported {"mode": "IMPORT"}"#);
    let imported = json!({"schema": record("Imported", &[]), "id": IMPORTED_ID, "version": 7});
    registry.register("imported", &imported);
    assert_eq!(registry.register("erased", &plain("Erased")), HIGHEST_ID);
    for request in [
        "DELETE /mode/imported",
        "DELETE /subjects/avro-value/versions/2",
        "DELETE /subjects/retired",
        "DELETE /subjects/erased",
        "DELETE /subjects/erased?permanent=true",
        r#"PUT /mode/frozen {"mode": "READONLY"}"#,
        r#"PUT /config {"compatibility": "FORWARD"}"#,
        r#"PUT /config/avro-value {"compatibility": "FULL_TRANSITIVE", "normalize": true}"#,
    ] {
        registry.call(request);
    }
}

/// A tombstone is removed on all replicas, which leaves a purge point and compaction markers.
fn purge(local: &Local) {
    let compacted = "--config cleanup.policy=compact --config delete.retention.ms=0";
    run(local, &format!("topics create purged --partitions 1 {compacted}"));
    local.feed(&words("produce purged -K : --tombstones"), b"gone:1\ngone:\nkept:2\n");
    let has_notes = |node| {
        let log = files(&local.cluster_dir().join(format!("node-{node}/data/purged-0")));
        let has = |part| log.iter().any(|file| file.to_string_lossy().contains(part));
        has(".purged") && has("/compacted-")
    };
    eventually("each replica has a purge point and a compaction marker", || {
        run(local, "topics compact purged");
        let left = run(local, "consume purged --from-beginning --exit-at-end");
        (left == "2\n" && (1..=3).all(has_notes)).then_some(())
    });
    run(local, &format!("topics alter purged --set delete.retention.ms={CENTURY_MS}"));
}

/// What questions cannot show: the stored ids, settings and modes still decide.
pub fn continue_with_registry(local: &Local) {
    let registry = Registry::of(local);
    let new = json!({"schema": record("New", &[])});
    assert!(registry.register("new", &new) > HIGHEST_ID, "the id of a schema is given out again");
    let known = json!({"schema": record("Address", &[json!({"name": "city", "type": "string"})])});
    assert_eq!(registry.register("another", &known), 1, "a known schema keeps its id");
    let refusal = |subject: &str| {
        registry.answer(&format!("POST /subjects/{subject}/versions {new}"))["error_code"].take()
    };
    assert_eq!([refusal("avro-value"), refusal("frozen")], [409, 42205]);
}

pub fn continue_with(local: &Local) {
    continue_with_registry(local);
    produce(local, "avro", &json!({"to": {"city": "Bonn"}}));
    local.feed(&words("produce purged -K :"), b"later:3\n");
    assert_eq!(run(local, "consume purged --from-beginning --exit-at-end"), "2\n3\n");
}
