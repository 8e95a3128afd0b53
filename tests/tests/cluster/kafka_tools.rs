//! Kafka's own tools, by their names.

use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};

use kraft_tests::binary::binary;
use kraft_tests::local::{shared, shared_plaintext};

/// The output of a tool, which must succeed.
#[track_caller]
fn tool(arguments: &str) -> String {
    let arguments: Vec<&str> = arguments.split(' ').collect();
    String::from_utf8(shared().run(&arguments)).expect("text")
}

#[test]
fn topics_are_created_described_and_listed_as_by_kafka() {
    let created = tool("kafka-topics --create --topic tool --partitions 2 --replication-factor 3");
    assert_eq!(created, "Created topic tool.\n");
    assert_eq!(tool("kafka-topics.sh --create --if-not-exists --topic tool"), "");
    tool("kafka-configs --alter --topic tool --add-config cleanup.policy=[compact,delete]");
    let described = tool("kafka-topics --describe --topic tool");
    let mut lines = described.lines();
    let head = lines.next().expect("a line for the topic");
    assert!(head.starts_with("Topic: tool\tTopicId: "), "{described}");
    assert!(head.ends_with("ReplicationFactor: 3\tConfigs: cleanup.policy=compact,delete"));
    assert!(lines.all(|line| line.starts_with("\tTopic: tool\tPartition: ")), "{described}");
    let configs = tool("kafka-configs --describe --entity-type topics --entity-name tool");
    assert!(configs.contains("\n  cleanup.policy=compact,delete sensitive=false"), "{configs}");
    assert!(tool("kafka-topics --list --exclude-internal").lines().any(|name| name == "tool"));
    tool("kafka-topics --delete --topic tool");
}

#[test]
fn records_are_written_and_read_and_their_group_is_described() {
    tool("kafka-topics --create --topic console --partitions 1");
    let produce = ["kafka-console-producer", "--topic", "console", "--property", "parse.key=true"];
    shared().feed(&[&produce[..], &["--property", "key.separator=:"]].concat(), b"a:1\nb:2\n");
    let consume = "kafka-console-consumer --topic console --from-beginning --timeout-ms 1000";
    assert_eq!(tool(consume), "1\n2\n");
    assert_eq!(tool(&format!("{consume} --property print.key=true")), "a\t1\nb\t2\n");
    tool("kafka-console-consumer --topic console --from-beginning --timeout-ms 2000 --group tools");
    assert!(tool("kafka-consumer-groups --list").lines().any(|name| name == "tools"));
    let described = tool("kafka-consumer-groups --describe --group tools");
    let row: Vec<&str> = described.lines().nth(1).expect("a row").split_whitespace().collect();
    assert_eq!(row[..6], ["tools", "console", "0", "2", "2", "0"], "{described}");
    let reset = "kafka-consumer-groups --reset-offsets --to-earliest --topic console --group tools";
    tool(&format!("{reset} --execute"));
    assert!(tool("kafka-consumer-groups --describe --group tools").contains(" 2 "));
}

#[test]
fn a_health_check_calls_the_binary_by_the_name_of_the_tool() {
    let local = shared_plaintext("the health check has only an address");
    let link = local.dir.path().join("kafka-broker-api-versions.sh");
    symlink(binary(), &link).expect("the directory is ours");
    let address = local.json(&["status"])["bootstrap"][0].as_str().expect("a text").to_owned();
    let check = Command::new(&link).args(["--bootstrap-server", &address]).output();
    let answer = String::from_utf8(check.expect("it runs").stdout).expect("text");
    assert_eq!(answer.matches("(id: ").count(), 3, "{answer}");
    assert!(answer.contains("\tProduce(0): "), "{answer}");
    let wrong = Command::new(&link).arg("--no-such-option").stderr(Stdio::null()).status();
    assert!(!wrong.expect("it runs").success());
}
