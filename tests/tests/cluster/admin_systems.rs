//! What commands say depends on the system, and no abnormal state passes for a normal number.
//!
//! A relay gives kraft the APIs and the cluster id of other systems. `tests/commands/older_kafka.py` has real ones.

use kraft_client::{Client, ClientOptions, CommitOffset};
use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::{Value, json};

use crate::admin_apply::write;
use crate::admin_far::{Relay, Running, said, says, up, words};

/// The key, and the first and last version, of the APIs that the commands need.
const KAFKA_2_8: [[i16; 3]; 11] = [
    [0, 0, 9],
    [3, 0, 11],
    [4, 0, 5],
    [18, 0, 0],
    [19, 0, 7],
    [32, 0, 4],
    [35, 0, 2],
    [44, 0, 1],
    [45, 0, 0],
    [46, 0, 0],
    [60, 0, 0],
];
/// It has a new Produce, and none of the APIs that only Kafka's brokers need.
const OTHER: [[i16; 3]; 7] =
    [[0, 0, 12], [3, 0, 8], [18, 0, 0], [19, 0, 6], [32, 0, 4], [35, 0, 2], [46, 0, 0]];
const REDPANDAS_ID: &str = "redpanda.4f0c1f0e-6c1d";

/// Returns the option for the cluster behind a relay.
fn posing(local: &Local, versions: &'static [[i16; 3]], id: Option<&'static str>) -> String {
    let real = local.json(&words("brokers list"))["cluster_id"].as_str().map(str::to_owned);
    let relay = Relay { versions: Some(versions), cluster_id: real.zip(id), ..Relay::default() };
    format!("-b {}", relay.before(local))
}

fn health(local: &Local, target: &str) -> Value {
    let output = local.output(&words(format!("health -o json {target}").trim_end()));
    serde_json::from_slice(&output.stdout).expect("JSON")
}

fn kinds(findings: &Value) -> Vec<&str> {
    let findings = findings.as_array().expect("a list").iter();
    findings.map(|finding| finding["kind"].as_str().expect("a text")).collect()
}

#[test]
fn a_topic_below_the_brokers_minimum_is_a_problem() {
    let local = up("--combined 1 --set min.insync.replicas=2");
    says(&local, 0, "topics create audit", &["min.insync.replicas=2 counts as 1"]);
    said(&local, 0, "topics create sound -c min.insync.replicas=1");
    said(&local, 0, "wait");
    says(&local, 0, "topics alter sound --delete min.insync.replicas --dry-run", &["counts as 1"]);
    for topic in ["{name: new}", "{name: new, replication_factor: 1}", "{name: sound, config: {}}"]
    {
        write(&local, &format!("topics: [{topic}]"));
        says(&local, 0, "apply k.yaml --delete settings --dry-run", &["=2 counts as 1"]);
    }
    let own = health(&local, "");
    assert_eq!((&own["healthy"], &own["system"]["vendor"]), (&json!(false), &json!("kraft")));
    assert!(kinds(&own["problems"]).contains(&"too-few-replicas"), "{own}");

    let old = posing(&local, &KAFKA_2_8, None);
    let refuses = "Apache Kafka before 3.7 refuses every write";
    says(&local, 3, &format!("health {old}"), &[refuses, "audit (1 of 2)", "has ZooKeeper"]);
    says(&local, 0, &format!("topics create new --dry-run {old}"), &["3.7 refuse every write"]);
    says(&local, 1, &format!("durability audit {old}"), &["no verdict for topic 'audit'", refuses]);
    says(&local, 1, &format!("durability audit sound --survive 0 {old}"), &["no verdict"]);
    says(&local, 3, &format!("durability audit --now {old}"), &["No writes are possible"]);
    let both = local.json(&words(&format!("durability audit sound {old}")));
    assert_eq!(both["answers"].as_array().map(Vec::len), Some(1), "{both}");
    assert_eq!(both["answers"][0]["topics"], json!({"sound": [0]}));

    let other = posing(&local, &OTHER, None);
    says(&local, 3, &format!("health {other}"), &["this system may refuse every write"]);
    assert_eq!(health(&local, &other)["system"]["caps_min_isr"], Value::Null);
}

#[test]
fn redpanda_is_not_taken_for_kafka() {
    let local = up("--combined 1 --topic t");
    assert!(said(&local, 0, "health").starts_with("healthy: "));
    let redpanda = posing(&local, &OTHER, Some(REDPANDAS_ID));
    let hidden = "a replica that lags cannot be seen";
    says(
        &local,
        1,
        &format!("health {redpanda} --waive unchecked-quorum"),
        &["not judged", hidden],
    );
    let text =
        said(&local, 0, &format!("health {redpanda} --waive unchecked-quorum,unchecked-replicas"));
    assert!(text.starts_with("healthy as far as Redpanda shows: "), "{text}");
    assert!(text.contains(hidden) && !text.contains("permission"), "{text}");
    for command in ["wait", "topics describe --under-replicated", "partitions list"] {
        says(&local, 0, &format!("{command} {redpanda}"), &[hidden]);
    }
    let text = said(&local, 0, &format!("topics create u -c min.insync.replicas=2 {redpanda}"));
    assert!(text.contains("and ignores it") && !text.contains("has 1 replica"), "{text}");
    says(&local, 1, &format!("durability --rules kafka {redpanda}"), &["no verdict for Redpanda"]);
}

/// No command commits an offset outside of the log.
fn commit(local: &Local, group: &str, offset: i64) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let client = Client::new(ClientOptions::new(vec![local.first_broker().to_string()]));
    let offsets = [CommitOffset { topic: "t".to_owned(), partition: 0, offset }];
    let committed = client.commit_offsets(group, None, &offsets);
    runtime.expect("a runtime").block_on(committed).expect("the offset is stored");
}

/// The lag of a group, whether that is complete, and each anomaly with its size.
fn lag(local: &Local, group: &str) -> Value {
    let shown = ["groups list", "groups describe"].map(|command| {
        let all = local.json(&words(command));
        let mut all = all.as_array().expect("a list").iter();
        let Some(found) = all.find(|found| found["group"] == group) else { return Value::Null };
        let anomalies = found["anomalies"].as_array().expect("a list").iter();
        let anomalies = anomalies.map(|anomaly| json!([anomaly["kind"], anomaly["offsets"]]));
        json!([found["lag"], found["lag_is_complete"], Vec::from_iter(anomalies)])
    });
    if shown[0] == shown[1] { shown[0].clone() } else { json!({ "they differ": shown }) }
}

#[test]
fn lag_tells_of_offsets_outside_of_the_log_and_of_partitions_without_one() {
    let local = up("--combined 1 --topic t:2");
    local.feed(&words("produce t --partition 0"), b"1\n2\n3\n4\n");
    for (group, offset) in [("ahead", 500), ("done", 4), ("late", 0)] {
        commit(&local, group, offset);
    }
    said(&local, 0, "topics trim t -p 0 --before 3");
    assert_eq!(lag(&local, "done"), json!([0, true, []]));
    assert_eq!(lag(&local, "ahead"), json!([null, false, [["beyond-end", 496]]]));
    assert_eq!(lag(&local, "late"), json!([4, true, [["below-start", 3]]]));
    says(&local, 0, "groups list", &["'ahead': its offset is beyond", "missed up to 3 deleted"]);
    says(&local, 0, "groups describe ahead", &["lag ?\n", "500     4    ?"]);

    local.feed(&words("produce t --partition 1"), b"1\n2\n");
    assert_eq!(lag(&local, "done"), json!([0, false, [["no-commit", 2]]]));
    says(&local, 0, "groups describe done", &["lag 0+?", "it has no offset in t/1"]);

    let never_commits = "--consumer-property enable.auto.commit=false";
    let command = format!("kafka-console-consumer --topic t --group new {never_commits}");
    let _member = Running::start(&local, &command);
    let expected = json!([null, false, [["no-commit", 3]]]);
    eventually("the member's partitions count", || (lag(&local, "new") == expected).then_some(()));
}
