//! The options that scripts pass to Docker's compose.

use std::fs;

use kraft_tests::local::Local;
use serde_json::{Value, json};

const FILE: &str = "services:
  kafka: {image: apache/kafka, ports: [9092]}
  idle: {image: apache/kafka, command: sleep infinity}
  tools: {image: apache/kafka, profiles: [tools]}
";

/// Standard output and then standard error of a command that must succeed.
#[track_caller]
fn compose(local: &Local, line: &str) -> String {
    let output = local.output(&Vec::from_iter(["compose"].into_iter().chain(line.split(' '))));
    let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(output.status.success(), "{line}: {said}");
    said
}

#[test]
fn a_script_for_dockers_compose_finds_its_services_and_ports() {
    let local = Local::empty();
    fs::write(local.dir.path().join("compose.yaml"), FILE).expect("the directory is ours");
    assert_eq!(compose(&local, "config --services"), "idle\nkafka\n");
    let said = compose(&local, "up --wait --pull always --scale idle=2");
    assert!(said.contains("--pull fetches nothing"), "{said}");

    let kafka: Value =
        serde_json::from_str(&compose(&local, "ps --format json kafka")).expect("one line");
    let port = &kafka["Publishers"][0]["PublishedPort"];
    let publisher =
        json!({"URL": "127.0.0.1", "TargetPort": 9092, "PublishedPort": port, "Protocol": "tcp"});
    assert_eq!(kafka["Publishers"], json!([publisher]));
    assert_eq!([&kafka["Service"], &kafka["State"], &kafka["Health"]], ["kafka", "running", ""]);
    assert_eq!(compose(&local, "port kafka 9092"), format!("127.0.0.1:{port}\n"));
    assert!(local.failure(&["compose", "port", "kafka", "1"]).1.contains("publishes only"));

    compose(&local, "restart -t 0 idle");
    assert_eq!(compose(&local, "ps --format json idle").lines().count(), 2);
    compose(&local, "up --wait --scale idle=0");
    assert_eq!(compose(&local, "ps --format json idle"), "");
    assert!(local.failure(&["compose", "up", "--scale", "other=1"]).1.contains("'other'"));
    assert!(compose(&local, "down --rmi local").contains("--rmi removes nothing"));
}
