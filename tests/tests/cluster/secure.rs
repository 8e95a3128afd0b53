//! Clusters that encrypt, as `kraft up --secure` makes them.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use kraft_tests::eventually;
use kraft_tests::local::{Local, shared};

/// All logs of the nodes.
fn logs(local: &Local) -> String {
    let nodes = fs::read_dir(local.cluster_dir()).expect("the cluster's directory");
    let logs = nodes.flatten().map(|node| node.path().join("node.log"));
    logs.filter_map(|log| fs::read_to_string(log).ok()).collect()
}

fn bootstrap(local: &Local) -> String {
    local.json(&["status"])["bootstrap"][0].as_str().expect("an address").to_owned()
}

#[test]
fn a_secure_cluster_works_with_every_command_and_refuses_strangers() {
    let local =
        Local::up(&["--secure", "--controllers", "1", "--brokers", "2", "--topic", "orders"]);
    local.feed(&["produce", "orders", "--acks", "all"], b"one\ntwo\n");
    let read = ["consume", "orders", "--from-beginning", "--exit-at-end"];
    assert_eq!(local.run(&read), b"one\ntwo\n");
    local.run(&["quorum", "status"]);
    let verified = String::from_utf8_lossy(&local.run(&["status", "--verify"])).into_owned();
    assert!(!verified.contains("did not respond"), "{verified}");

    // A broker that was killed finds the others again, and its replicas follow.
    local.run(&["kill", "--leader", "orders/0"]);
    local.run(&["wait", "orders"]);
    local.feed(&["produce", "orders", "--acks", "all"], b"three\n");
    assert_eq!(local.run(&read), b"one\ntwo\nthree\n");

    let server = bootstrap(&local);
    let list = ["topics", "list", "--bootstrap-server", &server, "--timeout-ms", "2000"];
    local.failure(&list);
    eventually("the broker says what is wrong", || {
        logs(&local).contains("security.protocol=SSL").then_some(())
    });
    let files = local.cluster_dir().join("secure");
    let path = |name: &str| files.join(name).display().to_string();
    let (all, no_certificate) = (path("client.properties"), path("nameless.properties"));
    let topics = local.run(&[&list[..], &["--command-config", &all]].concat());
    assert!(String::from_utf8_lossy(&topics).contains("orders"));

    let nameless =
        format!("security.protocol=SSL\nssl.truststore.location={}\n", path("clients-ca.pem"));
    fs::write(&no_certificate, nameless).expect("the directory is writable");
    let (_, refusal) = local.failure(&[&list[..], &["--command-config", &no_certificate]].concat());
    assert!(refusal.contains("CertificateRequired"), "{refusal}");

    // A new client may do what it is allowed.
    local.run(&["users", "certificate", "ann"]);
    let ann = path("ann.properties");
    let with = ["--bootstrap-server", &server, "--command-config", &ann];
    let consume = [&read[..], &with].concat();
    let (_, refusal) = local.failure(&consume);
    assert!(refusal.contains("AUTHORIZATION_FAILED"), "{refusal}");
    local.run(&["acls", "allow", "CN=ann", "read", "--topic", "orders"]);
    assert_eq!(local.run(&consume), b"one\ntwo\nthree\n");
    let (_, refusal) = local.failure(&["users", "certificate", "ann"]);
    assert!(refusal.contains("exists"), "{refusal}");
    let (_, refusal) = local.failure(&["users", "certificate", "admin"]);
    assert!(refusal.contains("may do everything"), "{refusal}");
}

#[test]
fn a_secure_cluster_begins_with_two_users_and_a_removed_one_does_not_return() {
    let local = Local::up(&["--secure", "--combined", "1"]);
    let (admin, app) = (".kraft/secure/admin.properties", ".kraft/secure/app.properties");
    local.run(&["topics", "create", "orders", "--command-config", app]);
    local.feed(&["produce", "orders", "--command-config", app], b"one\n");
    let (_, refusal) = local.failure(&["users", "remove", "admin", "--command-config", app]);
    assert!(refusal.contains("CLUSTER_AUTHORIZATION_FAILED"), "{refusal}");

    local.run(&["users", "remove", "app", "--command-config", admin]);
    local.run(&["up", "--detach"]);
    let (_, refusal) = local.failure(&["topics", "list", "--command-config", app]);
    assert!(refusal.contains("cannot log in"), "{refusal}");
}

/// Who has no certificate of a node or a tool gets no answer from a controller.
#[test]
fn controllers_of_a_secure_cluster_answer_only_with_certificates() {
    let local = Local::up(&["--secure", "--combined", "1"]);
    let cluster =
        fs::read_to_string(local.cluster_dir().join("cluster.json")).expect("it is there");
    let cluster: serde_json::Value = serde_json::from_str(&cluster).expect("JSON");
    let controller = format!("127.0.0.1:{}", cluster["nodes"][0]["controller_port"]);
    let ask = ["quorum", "status", "--bootstrap-controller", &controller];
    local.failure(&ask);
    let files = local.cluster_dir().join("secure");
    let tool = files.join("kraft.properties").display().to_string();
    local.run(&[&ask[..], &["--command-config", &tool]].concat());

    let mode =
        |path: PathBuf| fs::metadata(path).expect("it is there").permissions().mode() & 0o777;
    assert_eq!(mode(files.clone()), 0o700);
    for file in fs::read_dir(files).expect("it is there").flatten() {
        assert_eq!(mode(file.path()), 0o600, "{:?}", file.path());
    }
}

#[test]
fn a_listener_without_encryption_says_so_to_a_client_with_it() {
    let (local, files) = (shared(), Local::empty());
    let properties = files.dir.path().join("client.properties");
    fs::write(&properties, "security.protocol=SSL\n").expect("the directory is writable");
    let (server, properties) = (bootstrap(local), properties.display().to_string());
    let list = ["topics", "list", "--timeout-ms", "1000", "--bootstrap-server", &server];
    local.failure(&[&list[..], &["--command-config", &properties]].concat());
    eventually("the broker says what is wrong", || {
        logs(local).contains("security.protocol=PLAINTEXT").then_some(())
    });
}
