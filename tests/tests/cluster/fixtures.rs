//! Fixtures, and the mirror topics behind them. `tests/interop/fixtures.py` has made the one from Apache Kafka.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use bytes::Bytes;
use kraft_kafka::{Kafka, Which};
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection};
use serde_json::{Value, json};

use crate::kit::{connect, kafka, read, write};

const OF_KAFKA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/files/fixture-format-1.tar");
const POLICY_VIOLATION: i16 = 44;

fn has_kafkas_records(kafka: &Kafka) {
    let parse = |line: &str| serde_json::from_str::<Value>(line).expect("JSON");
    let read = ["codecs", "payments", "table"]
        .map(|topic| read(kafka, &[topic, "-o", "json", "--isolation-level", "read_committed"]))
        .concat();
    let found = read
        .lines()
        .map(parse)
        .map(|it| json!([it["topic"], it["offset"], it["key"], it["value"], it["timestamp_ms"]]));
    let expected = fs::read_to_string(OF_KAFKA.replace(".tar", ".jsonl")).expect("it is committed");
    assert_eq!(Vec::from_iter(found), Vec::from_iter(expected.lines().map(parse)));
}

fn path(kafka: &Kafka, name: &str) -> String {
    kafka.dir().join(name).display().to_string()
}

/// Returns the error and the log's end.
fn verbatim(connection: &mut Connection, base: i64, batch: &[u8]) -> (i16, i64) {
    let request =
        wire::produce_request("t", 0, -1, [&base.to_be_bytes(), &batch[8..]].concat().into());
    let response = connection.call(9, &request.with_unknown_tagged_field(10_001, Bytes::new()));
    wire::produced(&response.expect("a response")).expect("one partition")
}

fn with_mirror_topic() -> (Kafka, Connection) {
    let kafka = kafka(&["--combined", "1"]);
    kafka.run(&["topics", "create", "t", "-c", "mirror.source=a/b"]);
    let connection = connect(&kafka);
    (kafka, connection)
}

#[test]
fn a_fixture_of_apache_kafka_has_its_records_and_groups() {
    let kafka = kafka(&["--fixture", OF_KAFKA]);
    assert!(read(&kafka, &["codecs", "--group", "billing", "--format", "%o,"]).starts_with("17,"));
    kafka.run(&["clock", "advance", "100d"]);
    kafka.run(&["kill", "1", "2", "3"]);
    kafka.wait();
    has_kafkas_records(&kafka);

    let ageing = crate::kit::kafka(&["--combined", "1", "--fixture", OF_KAFKA, "--keep-retention"]);
    ageing.run(&["clock", "advance", "8d"]);
    assert_eq!(read(&ageing, &["codecs"]), "");
}

#[test]
fn producers_from_before_a_load_lose_nothing() {
    let kafka = kafka(&["--combined", "1"]);
    let id = wire::producer_id(kafka.bootstrap.parse().expect("an address")).expect("an id");
    kafka.run(&["fixture", "load", OF_KAFKA]);
    has_kafkas_records(&kafka);
    // As the first batch in the fixture.
    let new = batch(&[&b"new"[..]; 8], Producer { id, epoch: 0, sequence: 0 });
    assert_eq!(
        (id, wire::produce(&mut connect(&kafka), "codecs", 0, -1, new).expect("a response")),
        (0, (0, 40))
    );
}

#[test]
fn a_mirror_topic_takes_only_verbatim_batches_at_its_end() {
    let (kafka, mut connection) = with_mirror_topic();
    let two = batch(&[b"a", b"b"], Producer { id: 0, epoch: 3, sequence: 70 });
    let produce = || {
        wire::produce(&mut connect(&kafka), "t", 0, -1, batch(&[b"c"], Producer::NONE))
            .expect("a response")
    };
    assert_eq!(produce().0, POLICY_VIOLATION);
    assert_eq!(
        [1, 0, 0, 2].map(|base| verbatim(&mut connection, base, &two)),
        [(0, 0), (0, 2), (0, 2), (0, 4)]
    );
    assert_eq!(
        verbatim(&mut connection, 4, &[&two[..two.len() - 1], b"?"].concat()).0,
        87,
        "INVALID_RECORD"
    );
    kafka.run(&["topics", "alter", "t", "--delete", "mirror.source"]);
    assert_eq!((verbatim(&mut connection, 4, &two).0, produce()), (POLICY_VIOLATION, (0, 4)));
    let again = [
        "topics",
        "alter",
        "t",
        "--set",
        "mirror.source=a/b",
        "--bootstrap-server",
        &kafka.bootstrap,
    ];
    assert!(Local::empty().failure(&again).1.contains("only when a topic of clients is created"));
}

#[test]
fn a_verbatim_append_needs_the_permission_to_alter_the_cluster() {
    let authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let kafka = kafka(&[
        "--combined",
        "1",
        "--set",
        authorizer,
        "--set",
        "allow.everyone.if.no.acl.found=true",
    ]);
    kafka.run(&["topics", "create", "t", "-c", "mirror.source=a/b"]);
    let one = batch(&[b"a"], Producer::NONE);
    assert_eq!(verbatim(&mut connect(&kafka), 0, &one), (0, 1));
    let only_describe =
        ["--add", "--cluster", "--allow-principal", "User:ANONYMOUS", "--operation", "Describe"];
    Local::empty().run(
        &[&["kafka-acls", "--bootstrap-server", &kafka.bootstrap][..], &only_describe].concat(),
    );
    assert_eq!(verbatim(&mut connect(&kafka), 1, &one).0, 31, "CLUSTER_AUTHORIZATION_FAILED");
}

#[test]
fn offsets_far_from_zero_survive_a_load_and_a_kill() {
    let (source, mut connection) = with_mirror_topic();
    let gap = kraft_records::RecordBatch::gap(
        kraft_model::Offset(0),
        kraft_model::Offset(2_000_000_000),
        Default::default(),
    );
    let end = (0..6).fold(0, |end, _| verbatim(&mut connection, end, &gap.without_records()).1);
    verbatim(&mut connection, end, &batch(&[b"a", b"b", b"c"], Producer::NONE));
    for (last, expected) in [("2", "12000000001b12000000002c12000000003d"), ("0", "12000000003d")] {
        let file = path(&source, last);
        source.run(&["fixture", "save", &file, "--last", last, "--waive", "records"]);
        let target = kafka(&["--fixture", &file]);
        target.kill(Which::Leader("t"));
        write(&target, &["t"], "d");
        target.wait();
        assert_eq!(read(&target, &["t", "--format", "%o%s"]).replace('\n', ""), expected);
    }
}

#[test]
fn a_part_of_a_cluster_returns_with_its_offsets() {
    let source = kafka(&[
        "--combined",
        "1",
        "--topic",
        "t:2",
        "--topic",
        "tt",
        "--set",
        "message.max.bytes=7777",
    ]);
    write(&source, &["t", "-p", "1"], "0");
    read(&source, &["t", "--group", "g"]);
    write(&source, &["t", "-p", "1"], "1\n2\n3");
    let file = path(&source, "part");
    source.run(&["fixture", "save", &file, "--topic", "t", "--last", "2"]);
    assert_eq!(fs::metadata(&file).expect("it exists").permissions().mode() & 0o777, 0o600);
    let target = kafka(&["--combined", "1", "--fixture", &file]);
    assert_eq!(target.run(&["consume", "t", "--group", "g", "--exit-at-end"]), "2\n3\n");
    let topics = target.run(&["topics", "describe"]);
    assert!(
        topics.contains("max.message.bytes=7777")
            && !topics.contains("topic tt")
            && !topics.contains("mirror"),
        "{topics}"
    );
}

#[test]
fn a_load_outlasts_refused_requests_and_lost_responses() {
    let kafka = kafka(&["--topic", "t"]);
    let (lines, file) =
        (String::from_iter((0..5_000).map(|it| format!("{it:01000}\n"))), path(&kafka, "all"));
    write(&kafka, &["t"], &lines);
    kafka.save(&file);
    kafka.answer("produce", "t", "NOT_LEADER_OR_FOLLOWER", 2);
    kafka.run(&["answer", "produce", "t", "REQUEST_TIMED_OUT", "--executed", "--times", "4"]);
    kafka.run(&["topics", "delete", "t"]);
    // Each broker has then replayed the deletion.
    kafka.run(&["clock", "advance", "0s"]);
    kafka.run(&["fixture", "load", &file]);
    assert!(read(&kafka, &["t"]) == lines);
}

#[test]
fn a_cut_changed_or_foreign_fixture_is_refused_and_leaves_nothing() {
    let local = Local::up(&["--combined", "1"]);
    let (whole, file) =
        (fs::read(OF_KAFKA).expect("it is committed"), local.cluster_dir().join("wrong"));
    let changed = |old: &str, new: &str| {
        let at = whole
            .windows(old.len())
            .position(|it| it == old.as_bytes())
            .expect("the fixture has it");
        [&whole[..at], new.as_bytes(), &whole[at + old.len()..]].concat()
    };
    let refuses = |bytes: &[u8], cause: &str| {
        fs::write(&file, bytes).expect("it is writable");
        let (code, error) =
            local.failure(&["fixture", "load", file.to_str().expect("a plain path")]);
        assert!(code == 1 && error.contains(cause), "{cause}: {error}");
        assert_eq!(local.json(&["topics", "list"]), json!([]));
    };
    for length in (100..whole.len() - 1_536).step_by(1_111).chain([whole.len() - 2_048]) {
        refuses(&whole[..length], "cut off");
    }
    refuses(b"", "not a tar archive");
    refuses(&changed("fixture.json", "../../escape"), "not a tar archive");
    refuses(&changed("\"format\": 1", "\"format\": 3"), "it has format 3");
    refuses(&changed("\"offset\": 17", "\"offset\": 18"), "fixture.json was changed");
    refuses(&changed("stays", "slays"), "table/0 are damaged");
    local.run(&["answer", "offset-commit", "billing", "UNKNOWN_MEMBER_ID"]);
    refuses(&whole, "it has members");

    local.run(&["topics", "create", "table"]);
    assert!(local.failure(&["fixture", "load", OF_KAFKA]).1.contains("these topics exist: table"));
    assert_eq!(local.json(&["topics", "list"]).as_array().map(Vec::len), Some(1));
}

#[test]
fn a_directory_of_lines_is_a_fixture() {
    let (local, dir) = (Local::up(&["--combined", "1"]), tempfile::tempdir().expect("a directory"));
    let load = ["fixture", "load", dir.path().to_str().expect("a plain path")];
    let put =
        |name: &str, text: &str| fs::write(dir.path().join(name), text).expect("it is writable");
    put("a.jsonl", "\u{feff}{\"value\": \"old\", \"partition\": 2, \"timestamp_ms\": 5}\r\n\r\n");
    put("._a.jsonl", "\0");
    put("b.jsonl", "{\"value\": \"x\"}\n{");
    assert!(local.failure(&load).1.contains("line 2 is not a record"));
    assert_eq!(local.json(&["topics", "list"]), json!([]));
    local.run(&["topics", "create", "b", "-c", "cleanup.policy=compact", "-c", "retention.ms=77"]);
    put("b.jsonl", r#"{"value": "x"}"#);
    assert!(local.failure(&load).1.contains("a line has no key"));
    put("b.jsonl", r#"{"key": 1, "value": {}, "partition": 40}"#);
    assert!(local.failure(&load).1.contains("--topic b:41"));
    put("b.jsonl", "");
    local.run(&load);
    assert!(
        String::from_utf8_lossy(&local.run(&["topics", "describe", "b"]))
            .contains("retention.ms=77")
    );
    local.run(&["clock", "advance", "1s"]);
    assert_eq!(
        local.run(&["consume", "a", "-p", "2", "--from-beginning", "--exit-at-end"]),
        b"old\n"
    );
    assert!(local.failure(&load).1.contains("'a' exists, with records"));
}

/// A producer for each partition would need time and memory by the square of their number.
#[test]
fn the_lines_of_all_partitions_have_one_producer_and_keep_their_order() {
    let (local, dir) = (Local::up(&["--combined", "1"]), tempfile::tempdir().expect("a directory"));
    let line = |number: usize| {
        // The key "k" belongs to one of these partitions, and so comes between its other lines.
        let partition = (number % 21 < 20).then_some(number % 21);
        format!("{}\n", json!({"key": "k", "value": number.to_string(), "partition": partition}))
    };
    fs::write(dir.path().join("a.jsonl"), String::from_iter((0..63).map(line)))
        .expect("it is ours");
    let next_id = || wire::producer_id(local.first_broker()).expect("the broker answers");
    let before = next_id();
    local.run(&["fixture", "load", dir.path().to_str().expect("a plain path")]);
    assert_eq!(next_id(), before + 2);

    let lines = local.run(&["consume", "a", "--from-beginning", "--exit-at-end", "-f", "%p %s\n"]);
    let (mut last, lines) = ([None; 20], String::from_utf8_lossy(&lines));
    for line in lines.lines() {
        let (partition, number) = line.split_once(' ').expect("two numbers");
        let [partition, number] = [partition, number].map(|text| text.parse().expect("a number"));
        assert!([partition, 20_usize].contains(&(number % 21)), "{line}");
        assert!(last[partition].replace(number) < Some(number), "{line}");
    }
    assert_eq!(lines.lines().count(), 63);
}

#[test]
fn a_start_whose_fixture_fails_leaves_no_cluster_running_and_can_be_repeated() {
    let local = Local::empty();
    let file = local.dir.path().join("shop/orders.jsonl");
    fs::create_dir(local.dir.path().join("shop")).expect("a directory");
    fs::write(&file, "{\"value\": \"v\"}\nno JSON\n").expect("a file");
    let up = ["up", "--detach", "--no-ui", "--port=0", "--combined=1", "--fixture=shop"];
    let (code, message) = local.failure(&up);
    assert!(code == 1 && message.contains("the cluster was stopped again"), "{message}");
    assert!(local.failure(&["topics", "list"]).1.contains("is down"));
    fs::write(&file, "{\"value\": \"v\"}\n").expect("a file");
    local.run(&up);
    assert_eq!(local.run(&["consume", "orders", "--from-beginning", "--exit-at-end"]), b"v\n");
}
