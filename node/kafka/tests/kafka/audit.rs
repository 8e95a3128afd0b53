//! The audit log has each login, denial and change once, and nothing that clients have not requested.

use std::time::{Duration, Instant};

use kraft_base::audit::Subject;
use kraft_model::access::Principal;
use kraft_protocol::{Backend, Operation, Resource};
use proto_kafka::messages::*;
use serde_json::Value;
use tempfile::TempDir;

use crate::client::{Client, run};
use crate::data::fetch;
use crate::fake::FakeBackend;
use crate::logins;
use crate::samples::{Sample, TOPIC, name};

fn audited(all: &str) -> (FakeBackend, TempDir) {
    let home = tempfile::tempdir().expect("a directory for the test");
    let dir = home.path().to_str().expect("a plain name");
    let backend = FakeBackend::with_settings(&[("audit.log.dir", dir), ("audit.log.all", all)]);
    backend.add_topic(TOPIC, 1);
    (backend, home)
}

/// Waits for as many lines as expected, and compares these fields.
async fn expect<const N: usize>(home: &TempDir, fields: [&str; N], expected: &[[&str; N]]) {
    let text = || std::fs::read_to_string(home.path().join("audit-1.log")).expect("a log");
    let mut looks = tokio::time::interval(Duration::from_millis(5));
    while text().matches('\n').count() < expected.len() {
        looks.tick().await;
    }
    let read = |line: &str| {
        let line: Value = serde_json::from_str(line).expect("JSON");
        fields.map(|field| line[field].as_str().unwrap_or_default().to_owned())
    };
    assert_eq!(text().lines().map(read).collect::<Vec<_>>(), expected);
}

#[test]
fn denials_by_name_and_changes_are_logged_but_filters_and_reads_are_not() {
    run(async {
        let (backend, home) = audited("false");
        backend.add_topic("secret", 1);
        backend.authorize_by(|operation, resource| match resource {
            Resource::Topic(name) => name == TOPIC || operation == Operation::Create,
            _ => false,
        });
        let mut client = Client::connect(&backend);
        let all = MetadataRequest::default().with_include_cluster_authorized_operations(true);
        client.call(&all.with_topics(None), 8).await;
        client.call(&ListGroupsRequest::default(), 4).await;
        client.call(&fetch(TOPIC, 0, 0), 12).await;
        client.call(&fetch("secret", 0, 0), 12).await;
        client.call(&CreateTopicsRequest::sample(7), 7).await;
        let forged = "\"}\n{".repeat(1000);
        client.call(&DeleteTopicsRequest::default().with_topic_names(vec![name(&forged)]), 5).await;
        let expected = [
            ["denied", "test", "Fetch", "READ", "secret"],
            ["allowed", "test", "CreateTopics", "CREATE", "counted-7"],
            ["allowed", "test", "CreateTopics", "CREATE", "assigned-7"],
            ["denied", "test", "DeleteTopics", "DELETE", &format!("{}...", &forged[..1024])],
        ];
        expect(&home, ["event", "client_id", "api", "operation", "resource"], &expected).await;
    });
}

#[test]
fn logins_are_logged_and_on_request_all_operations() {
    run(async {
        let (backend, home) = audited("true");
        let address = logins::listen(&backend, None);
        logins::Client::connect(address).await.scram("ann", "wrong").await;
        let mut client = logins::Client::connect(address).await;
        client.scram("ann", "pencil").await;
        client.call(&fetch(TOPIC, 0, 0), 12).await;
        let expected = [
            ["login_failed", "User:ANONYMOUS", "127.0.0.1", ""],
            ["login", "User:ann", "127.0.0.1", "SCRAM-SHA-256"],
            ["accessed", "User:ann", "127.0.0.1", ""],
        ];
        expect(&home, ["event", "principal", "address", "mechanism"], &expected).await;
    });
}

#[test]
fn failed_handshakes_of_one_address_hide_no_others() {
    run(async {
        let (backend, home) = audited("false");
        let (principal, now) = (&Principal::anonymous(), Instant::now());
        for host in std::iter::repeat_n(1, 1000).chain([2]) {
            let subject = Subject { principal, address: [10, 0, 0, host].into(), listener: "SSL" };
            backend.audit().record_failed_handshake(subject, "no certificate", now);
        }
        expect(&home, ["address"], &[["10.0.0.1"], ["10.0.0.2"]]).await;
    });
}
