//! What commands say about the contents of a cluster, without what changes at a restart.

use std::collections::BTreeMap;
use std::time::Instant;

use kraft_tests::local::Local;
use kraft_tests::wait::PATIENCE;
use serde_json::{Value, json};

use crate::releases::program::{run, words};
use crate::releases::registry::Registry;

/// By their commands, or their requests to the schema registry.
pub type Answers = BTreeMap<String, Value>;

/// The end of a log moves when its open transaction is aborted, and a lag in time grows.
const CHANGING: [&str; 9] = [
    "leader",
    "leader_epoch",
    "isr",
    "offline",
    "coordinator",
    "end",
    "lag",
    "lag_ms",
    "size_bytes",
];
/// Whole records.
const FORMATTED: &str = r"--format %T\t%p\t%o\t%h\t%k\t%v\n --null -";

pub fn ask(local: &Local, commands: &[&str]) -> Answers {
    commands.iter().map(|command| ((*command).to_owned(), answer(local, command))).collect()
}

pub fn assert_same(local: &Local, recorded: &Answers) {
    for (command, recorded) in recorded {
        // New leaders raise their high watermarks a moment later.
        let (deadline, mut found) = (Instant::now() + PATIENCE, answer(local, command));
        while !includes(&found, recorded) && Instant::now() < deadline {
            found = answer(local, command);
        }
        let is_same = includes(&found, recorded);
        assert!(is_same, "kraft {command}\nthe release: {recorded}\nthis build:  {found}");
    }
}

fn answer(local: &Local, command: &str) -> Value {
    if command.starts_with("GET ") {
        return Registry::of(local).answer(command);
    }
    if command.starts_with("kafka-") {
        return run(local, command).into();
    }
    if !command.starts_with("consume ") {
        return lasting(local.json(&words(command)));
    }
    let start = if command.contains("--offset") { "" } else { "--from-beginning" };
    let level = if command.contains("--isolation-level") {
        ""
    } else {
        "--isolation-level read_uncommitted"
    };
    let records = run(local, &format!("{command} {start} {level} --exit-at-end {FORMATTED}"));
    // Partitions arrive in any order.
    let mut lines: Vec<&str> = records.lines().collect();
    lines.sort_unstable();
    lines.into()
}

fn lasting(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(lasting).collect(),
        Value::Object(mut fields) => {
            fields.retain(|name, _| !CHANGING.contains(&name.as_str()));
            let field = |(name, value): (String, Value)| match name.as_str() {
                "configs" => (name, stored_configs(&value)),
                _ => (name, lasting(value)),
            };
            fields.into_iter().map(field).collect()
        }
        other => other,
    }
}

/// Those of the metadata, by their names. Those of a node's file contain its ports and paths.
fn stored_configs(configs: &Value) -> Value {
    let is_stored = |config: &&Value| {
        config["source"].as_str().is_some_and(|source| source.starts_with("dynamic"))
    };
    let stored = configs.as_array().into_iter().flatten().filter(is_stored);
    stored
        .map(|config| (config["name"].as_str().expect("a name"), config["value"].clone()))
        .collect()
}

/// Objects may have more fields. Everything else is equal.
pub fn includes(found: &Value, recorded: &Value) -> bool {
    match (found, recorded) {
        // 8d7d7986 stored the member of the streams group, and did not show it.
        _ if recorded["protocol_type"] == "streams" && recorded["members"] == json!([]) => {
            let has_tasks = found["members"][0]["tasks"]["active"] == json!(["0_0", "0_1", "0_2"]);
            has_tasks && ["group", "state"].iter().all(|name| found[name] == recorded[name])
        }
        // Up to 61297757, a lag counted as complete without the partitions that have no commit.
        _ if recorded["lag_is_complete"] == true
            && found["anomalies"][0]["kind"] == "no-commit" =>
        {
            let mut corrected = recorded.clone();
            corrected["lag_is_complete"] = false.into();
            includes(found, &corrected)
        }
        (Value::Object(found), Value::Object(recorded)) => recorded
            .iter()
            .all(|(name, value)| found.get(name).is_some_and(|found| includes(found, value))),
        (Value::Array(found), Value::Array(recorded)) => {
            found.len() == recorded.len() && found.iter().zip(recorded).all(|(a, b)| includes(a, b))
        }
        _ => found == recorded,
    }
}
