//! The schema registry of a local cluster. tests/schemas has other people's clients, and node/registry the REST API.

use std::fs;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::{Value, json};

const OF_FORMAT_2: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/files/fixture-format-2.tar");
const CUSTOMER: &str = r#"{"type": "record", "name": "Customer", "fields": [
    {"name": "id", "type": "int"}, {"name": "email", "type": ["null", "string"]}, {"name": "city", "type": "string"}]}"#;
const ORDER: &str = "syntax = \"proto3\"; message Order { int64 id = 1; Buyer buyer = 2; message Buyer { string email = 1; } }";

struct Registry {
    local: Local,
    address: String,
}

impl Registry {
    fn up(shape: &[&str]) -> Registry {
        let local = Local::plaintext(shape, "the test speaks plain HTTP");
        let address = local.json(&["status"])["schema_registry"]
            .as_str()
            .expect("a URL")
            .replace("http://", "");
        Registry { local, address }
    }

    fn call(&self, request: &str, body: &Value) -> Value {
        let response = kraft_tests::http::exchange(&self.address, request, &body.to_string());
        serde_json::from_str(&response.expect("a response").body).expect("JSON")
    }

    fn register(&self, subject: &str, kind: &str) -> Value {
        let entry = self.call(
            &format!("POST /subjects/{subject}/versions"),
            &json!({"schema": json!(kind).to_string()}),
        );
        entry.get("id").unwrap_or(&entry["error_code"]).clone()
    }

    fn file(&self, name: &str, text: &str) -> String {
        let path = self.local.cluster_dir().join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("the directory is ours");
        fs::write(&path, text).expect("the directory is ours");
        path.display().to_string()
    }

    fn read(&self, topic: &str, more: &[&str]) -> Vec<Value> {
        let lines = self
            .local
            .run(&[&["consume", topic, "--from-beginning", "--exit-at-end"], more].concat());
        serde_json::Deserializer::from_slice(&lines)
            .into_iter()
            .map(|it| it.expect("JSON"))
            .collect()
    }
}

#[test]
fn the_address_and_the_ids_survive_kills_cuts_and_restarts() {
    let registry = Registry::up(&["--combined", "3"]);
    let run = |arguments: &[&str]| drop(registry.local.run(arguments));
    assert_eq!(registry.call("GET /subjects", &json!({})), json!([]));
    assert_eq!(registry.local.json(&["topics", "list"]), json!([]), "a read creates no topic");
    assert_eq!(registry.register("a", "int"), 1);
    run(&["kill", "--leader", "_schemas"]);
    assert_eq!(registry.register("a", "long"), 2);
    run(&["wait"]);
    run(&["cut", "--leader", "_schemas"]);
    assert_eq!(
        eventually("the others have a leader", || registry
            .register("b", "null")
            .as_i64()
            .filter(|it| *it < 400)),
        3
    );
    (0..10).for_each(|_| assert_eq!(registry.call("GET /subjects", &json!({})), json!(["a", "b"])));
    run(&["down", "--force"]);
    run(&["up", "--detach"]);
    assert_eq!([registry.register("c", "long"), registry.register("d", "bytes")], [2, 4]);
}

/// The brokers share the registry's address, so a request reaches one of those that run.
#[test]
fn a_lone_leader_answers_reads_only_while_the_controller_confirms_it() {
    let shape = "--controllers 1 --brokers 3 --set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500";
    let registry = Registry::up(&Vec::from_iter(shape.split(' ')));
    let run = |arguments: &[&str]| drop(registry.local.run(arguments));
    let partition =
        || registry.local.json(&["topics", "describe", "_schemas"])[0]["partitions"][0].clone();
    assert_eq!(registry.register("a", "int"), 1);
    let leader = partition()["leader"].to_string();
    let followers = Vec::from_iter(["2", "3", "4"].into_iter().filter(|id| **id != leader));
    run(&["kill", followers[0], followers[1], "--stay-down"]);
    eventually("the leader is alone", || (partition()["isr"].as_array()?.len() == 1).then_some(()));
    assert_eq!(registry.call("GET /subjects", &json!({})), json!(["a"]));

    run(&["pause", &leader]);
    for follower in &followers {
        run(&["restart", follower]);
    }
    eventually("the others have a leader", || (registry.register("b", "null") == 2).then_some(()));
    run(&["kill", followers[0], followers[1], "--stay-down"]);
    run(&["pause", "1"]);
    run(&["resume", &leader]);
    let stale = registry.call("GET /subjects", &json!({}));
    assert!(stale["error_code"].as_i64().is_some_and(|code| code > 50_000), "{stale}");
}

#[test]
fn records_of_another_registry_count_at_once() {
    let registry = Registry::up(&["--combined", "1"]);
    assert_eq!(registry.register("a", "int"), 1);
    let record = json!({
        "key": r#"{"subject":"b","version":1,"magic":1,"keytype":"SCHEMA"}"#,
        "value": json!({"subject": "b", "version": 1, "id": 2, "schema": "\"long\"", "deleted": false}).to_string(),
    });
    registry.local.feed(
        &["produce", "_schemas", "--json"],
        format!("{}\n{record}\n", json!({"key": "junk", "value": "?"})).as_bytes(),
    );
    assert_eq!([registry.register("c", "null"), registry.register("b", "long")], [3, 2]);
}

#[test]
fn a_test_inherits_no_other_registry() {
    let printed = |given: Option<&str>| {
        let local = Local::empty();
        let echo = "echo $SCHEMA_REGISTRY_URL,$SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL";
        let mut command = local.command(&["run", "--combined", "1", "--", "sh", "-c", echo]);
        command.envs(given.map(|it| ("SCHEMA_REGISTRY_URL", it)));
        String::from_utf8(command.output().expect("kraft runs").stdout).expect("text")
    };
    for given in [Some("mock://shared"), None] {
        assert_eq!(printed(given).matches("http://127.0.0.1:").count(), 2);
    }
}

#[test]
fn errors_are_injected_records_validated_and_mistakes_reported() {
    let registry = Registry::up(&["--combined", "1", "--topic", "t", "--report"]);
    let local = &registry.local;
    local.run(&["answer", "register-schema", "t-value", "50002", "--executed"]);
    assert_eq!(
        ["int", "long", "string"].map(|it| registry.register("t-value", it)),
        [50002, 2, 409]
    );
    let produce = |hex: &str| {
        let file = registry.file("record", &json!({"value_hex": hex}).to_string());
        String::from_utf8_lossy(&local.output(&["produce", "t", "--json", "--file", &file]).stderr)
            .into_owned()
    };
    let misfits = [
        ("0000000009", "id 9, which the registry lacks"),
        ("0000000001ff", "does not fit its schema 1"),
        ("7b7d", "no schema id"),
    ];
    misfits.iter().for_each(|it| drop(produce(it.0)));
    eventually("the report has all three", || {
        let report =
            String::from_utf8(local.output(&["report", "--output", "json"]).stdout).ok()?;
        ["refused-schema", "unknown-schema-id", "undecodable-records"]
            .iter()
            .all(|it| report.contains(it))
            .then_some(())
    });
    local.run(&["topics", "alter", "t", "--set", "confluent.value.schema.validation=true"]);
    for (hex, why) in misfits {
        assert!(produce(hex).contains(why), "{}", produce(hex));
    }
    produce("000000000154");
    assert_eq!(
        local.run(&["consume", "t", "--offset", "3", "--partition", "0", "--exit-at-end"]),
        b"42\n"
    );
}

#[test]
fn a_secure_cluster_asks_for_a_login_and_an_acl() {
    let local = Local::up(&["--combined", "1", "--secure"]);
    let (secure, url) =
        (local.cluster_dir().join("secure"), local.json(&["status"])["schema_registry"].clone());
    let file = |name: &str, text: &str| {
        fs::write(secure.join(name), text)
            .map(|()| secure.join(name).display().to_string())
            .expect("it is ours")
    };
    let (schema, app) =
        (file("a.avsc", "\"int\""), secure.join("app.properties").display().to_string());
    local.run(&["schemas", "register", "a", &schema, "--command-config", &app]);
    local.run(&["acls", "deny", "app", "write", "--topic", "_schemas"]);
    assert!(
        local
            .failure(&["schemas", "register", "b", &schema, "--command-config", &app])
            .1
            .contains("403")
    );
    assert_eq!(local.json(&["schemas", "list", "--command-config", &app])[0]["subject"], "a");
    let with_certificate = secure.join("client.properties").display().to_string();
    assert!(
        local
            .failure(&["schemas", "list", "--command-config", &with_certificate])
            .1
            .contains("401")
    );
    let trust = format!(
        "schema.registry.ssl.truststore.type=PEM\nschema.registry.ssl.truststore.location={}/clients-ca.pem",
        secure.display()
    );
    let anonymous = [
        "schemas",
        "list",
        "--schema-registry",
        url.as_str().expect("a URL"),
        "--command-config",
        &file("trust", &trust),
    ];
    assert!(local.failure(&anonymous).1.contains("401"));
}

#[test]
fn a_fixture_brings_the_schemas_of_its_records_with_their_ids() {
    let registry = Registry::up(&["--combined", "1", "--fixture", OF_FORMAT_2]);
    let order = &registry.read("orders", &["--output", "json"])[0];
    assert_eq!(
        (&order["value_schema_id"], &order["value_decoded"]),
        (&json!(3), &json!({"to": {"city": "Turin"}}))
    );
    assert_eq!(registry.call("GET /subjects", &json!({})), json!(["orders-value", "shop.Address"]));
    assert_eq!(registry.register("next", "int"), 4);

    let used = Registry::up(&["--combined", "1"]);
    assert_eq!([used.register("a", "int"), used.register("a", "long")], [1, 2]);
    assert!(used.local.failure(&["fixture", "load", OF_FORMAT_2]).1.contains("id 2"));
    assert_eq!(used.call("GET /mode/shop.Address", &json!({}))["error_code"], 40409);
    assert_eq!(used.local.json(&["topics", "list"]).as_array().map(Vec::len), Some(1));
}

#[test]
fn masked_fields_still_join_and_nothing_else_changes() {
    let source = Registry::up(&["--combined", "1"]);
    let email = "ada@example.org";
    for (name, text) in [
        ("customers.avsc", CUSTOMER.to_owned()),
        ("customers.jsonl", json!({"key": "70007", "value": {"id": 70007, "email": email, "city": "Turin"}, "timestamp_ms": 5}).to_string()),
        ("orders.proto", ORDER.to_owned()),
        ("orders.jsonl", json!({"value": {"id": 70007, "buyer": {"email": email}}}).to_string()),
        ("visits.schema.json", r#"{"required": ["email"]}"#.to_owned()),
        ("visits.jsonl", json!({"value": {"email": [email]}}).to_string()),
        ("plain.jsonl", format!("{}\n{}", json!({"value": {"email": email}, "headers": [["user", email]]}), json!({"key": "gone", "value": null}))),
    ] {
        source.file(&format!("shop/{name}"), &text);
    }
    let tar = source.file("masked.tar", "");
    source.local.run(&["fixture", "load", &tar.replace("masked.tar", "shop")]);
    let save = [
        "fixture", "save", &tar, "--mask", "email", "--mask", "id", "--mask", "@key", "--mask",
        "@user",
    ];
    assert!(
        source
            .local
            .failure(&[&save[..], &["--mask", "emial"]].concat())
            .1
            .contains("cannot mask 'emial'")
    );
    source.local.run(&save[..7]);
    assert!(!String::from_utf8_lossy(&fs::read(&tar).expect("it is saved")).contains(email));
    let kept = source.local.json(&[&save[..7], &["--keep-copies"]].concat());
    assert!(kept["warnings"].to_string().contains("still readable"), "{kept}");
    let said = String::from_utf8(source.local.output(&save).stderr).expect("text");
    assert!(said.ends_with("text that is not masked in topic 'customers': city\n"), "{said}");
    assert!(!String::from_utf8_lossy(&fs::read(&tar).expect("it is saved")).contains(email));

    let masked = Registry::up(&["--combined", "1", "--fixture", &tar]);
    let [customer, order, visit, plain] =
        ["customers", "orders", "visits", "plain"].map(|it| masked.read(it, &["--output", "json"]));
    let (id, email) = (&customer[0]["value_decoded"]["id"], &customer[0]["value_decoded"]["email"]);
    assert!(id != 70007 && email.as_str().is_some_and(|it| it.ends_with("@example.com")));
    assert_eq!(customer[0]["value_decoded"], json!({"id": id, "email": email, "city": "Turin"}));
    assert_eq!(
        (&customer[0]["key"], &customer[0]["timestamp_ms"]),
        (&json!(id.to_string()), &json!(5))
    );
    assert_eq!(order[0]["value_decoded"], json!({"id": id, "buyer": {"email": email}}));
    assert_eq!(visit[0]["value_decoded"], json!({"email": [email]}));
    assert_eq!(
        (&plain[0]["value"], &plain[0]["headers"]),
        (&json!(json!({"email": email}).to_string()), &json!([["user", email]]))
    );
    assert_eq!((&plain[1]["offset"], &plain[1]["value"]), (&json!(1), &Value::Null));

    source.local.feed(&["produce", "plain"], b"mail to ada@example.org\n");
    assert!(source.local.failure(&save).1.contains("offset 2 cannot be masked"));
}
