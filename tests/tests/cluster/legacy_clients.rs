//! `legacy.clients.enable`. `tests/answers` compares its responses with those of Kafka 3.9.

use kraft_model::ErrorCode;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch_at};
use kraft_tests::{eventually, wire};

const KEY: &str = "legacy.clients.enable=true";

/// A command for bash that sends version 0 of DeleteTopics without topics, as the client `old`.
/// It waits for the response, or for the end of the connection.
pub const OLD_REQUEST: &str = r#"(
  exec 3<>"/dev/tcp/${KAFKA_BOOTSTRAP_SERVERS/://}"
  printf '\0\0\0\25\0\24\0\0\0\0\0\1\0\3old\0\0\0\0\0\0\0\0' >&3
  [ "$(head -c 4 <&3 | wc -c)" -eq 4 ]
)"#;

#[test]
fn the_report_names_the_key_that_an_old_client_needs() {
    let run = |options: &[&str]| {
        let first = ["run", "--combined", "1", "--report"];
        let arguments = [&first, options, &["--", "bash", "-c", OLD_REQUEST]].concat();
        let local = Local::empty();
        let output = local.command(&arguments).output().expect("it runs");
        (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    let (is_answered, report) = run(&[]);
    assert!(!is_answered && report.contains("refused-version, client 'old'"), "{report}");
    assert!(report.contains("DeleteTopics version 0") && report.contains(KEY), "{report}");
    let (is_answered, report) = run(&["--set", KEY]);
    assert!(is_answered && !report.contains("refused-version"), "{report}");
}

#[test]
fn the_topic_keys_of_kafka_3_keep_their_effect_in_a_cluster_that_starts_without_the_key() {
    const OLD: &str = "message.timestamp.difference.max.ms=60000";
    let local = Local::plaintext(&["--combined", "1"], "it starts again by itself");
    let (_, refusal) = local.failure(&["topics", "create", "old", "--config", OLD]);
    assert!(refusal.contains(KEY), "{refusal}");

    local.run(&["down"]);
    local.run(&["up", "--detach", "--set", KEY]);
    local.run(&["topics", "create", "old", "--config", OLD, "--config", "segment.bytes=1000"]);
    local.run(&["down"]);
    local.run(&["up", "--detach", "--set", "legacy.clients.enable=false"]);

    let produce_from_1970 = || {
        let mut connection = wire::Connection::open(local.first_broker()).ok()?;
        let records = batch_at(&[b"late"], Producer::NONE, false, 1);
        wire::produce(&mut connection, "old", 0, 1, records).ok().map(|(code, _)| code)
    };
    let invalid = ErrorCode::InvalidTimestamp.code();
    eventually("the timestamp is refused", || produce_from_1970().filter(|&code| code == invalid));
    let (_, refusal) = local.failure(&["topics", "create", "other", "--config", OLD]);
    assert!(refusal.contains(KEY), "{refusal}");
    let name = "message.timestamp.difference.max.ms";
    local.run(&["configs", "alter", "topic", "old", "--delete", name]);
    eventually("the record is accepted", || produce_from_1970().filter(|&code| code == 0));
}
