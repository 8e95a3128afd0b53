//! The permissions of clients in a cluster with ACLs.

use std::io::Write;
use std::process::Stdio;

use kraft_tests::eventually;
use kraft_tests::local::Local;

const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

fn may_write(local: &Local, topic: &str) -> bool {
    let mut producer = local.command(&["produce", topic]);
    producer.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut producer = producer.spawn().expect("kraft runs");
    // A refused producer may end before it reads.
    let _ = producer.stdin.take().expect("a pipe").write_all(b"value\n");
    producer.wait().expect("a child").success()
}

/// Clients that have not authenticated are `User:ANONYMOUS`.
#[test]
fn a_client_may_do_what_acls_allow_and_nothing_that_they_deny() {
    let everyone = "allow.everyone.if.no.acl.found=true";
    let shape = ["--combined", "1", "--set", AUTHORIZER, "--set", everyone];
    let shape = [&shape[..], &["--topic", "open", "--topic", "closed"]].concat();
    let local = Local::plaintext(&shape, "its clients are anonymous");
    local.run(&["acls", "allow", "ann", "read", "--topic", "closed"]);
    assert!(may_write(&local, "open") && !may_write(&local, "closed"));
    let (_, refused) = local.failure(&["consume", "closed", "--from-beginning", "--exit-at-end"]);
    assert!(refused.contains("TOPIC_AUTHORIZATION_FAILED"), "{refused}");

    local.run(&["acls", "allow", "ANONYMOUS", "read", "write", "--topic", "clo", "--prefixed"]);
    assert!(may_write(&local, "closed"));
    // Without any ACL for the cluster, all clients have DELETE on it, and so on every topic.
    local.run(&["acls", "allow", "ANONYMOUS", "alter", "--whole-cluster"]);
    let (_, refused) = local.failure(&["topics", "delete", "closed"]);
    assert!(refused.contains("TOPIC_AUTHORIZATION_FAILED"), "{refused}");
    let listed = local.json(&["acls", "list", "--topic", "closed"]);
    assert_eq!(listed.as_array().map(Vec::len), Some(3), "{listed}");

    local.run(&["acls", "deny", "*", "write", "--topic", "closed"]);
    assert!(!may_write(&local, "closed"));
    local.run(&["acls", "remove", "--topic", "closed", "--operation", "write"]);
    let (_, refused) = local.failure(&["acls", "remove"]);
    assert!(refused.contains("this would remove every ACL"), "{refused}");
}

#[test]
fn the_audit_log_names_users_changes_and_the_deciding_rules() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let dir = format!("audit.log.dir={}", home.path().display());
    let local = Local::up(&["--secure", "--combined", "1", "--set", &dir, "--topic", "orders"]);
    let ann = local.json(&["users", "certificate", "ann"]);
    local.feed(&["users", "add", "bob"], b"marked-password\n");
    local.run(&["acls", "deny", "CN=ann", "all", "--topic", "or", "--prefixed"]);
    let properties = ann["properties"].as_str().expect("a path");
    local.failure(&["topics", "delete", "orders", "--command-config", properties]);
    local.run(&["acls", "remove", "--user", "CN=ann"]);
    let log = eventually("the audit log has the last change", || {
        let log = std::fs::read_to_string(home.path().join("audit-1.log")).ok()?;
        log.contains("delete ACLs: DENY ALL to User:CN=ann").then_some(log)
    });
    let acl = "DENY ALL to User:CN=ann from * on PREFIXED TOPIC or";
    for (event, user, part) in [
        ("login", "ann", "SSL"),
        ("allowed", "admin", r#""resource":"orders","rule":"super.users""#),
        ("change", "admin", "set the SCRAM-SHA-512 password of bob"),
        ("change", "admin", acl),
        ("denied", "ann", acl),
    ] {
        let start = format!(r#""event":"{event}","principal":"User:CN={user}""#);
        assert!(log.lines().any(|it| it.contains(&start) && it.contains(part)), "{part}: {log}");
    }
    assert!(!log.contains("marked-password"));
}
