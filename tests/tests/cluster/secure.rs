//! Clusters that encrypt, as `kraft up --secure` and `Layout::secured` make them.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use kraft_tests::binary::binary;
use kraft_tests::local::{Local, shared_plaintext};
use kraft_tests::secure::GUEST;
use kraft_tests::{Cluster, Layout, eventually, wire};
use rustix::process::{Pid, Signal, kill_process};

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

/// A client without the certificate of a node or a tool gets no answer from a controller.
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
    let (local, files) = (shared_plaintext("that is its subject"), Local::empty());
    let properties = files.dir.path().join("client.properties");
    fs::write(&properties, "security.protocol=SSL\n").expect("the directory is writable");
    let (server, properties) = (bootstrap(local), properties.display().to_string());
    let list = ["topics", "list", "--timeout-ms", "1000", "--bootstrap-server", &server];
    local.failure(&[&list[..], &["--command-config", &properties]].concat());
    eventually("the broker says what is wrong", || {
        logs(local).contains("security.protocol=PLAINTEXT").then_some(())
    });
}

#[test]
fn sighup_makes_a_node_read_its_certificates_and_keys_at_once() {
    let files = Local::empty();
    let keys = files.dir.path().join("keys.json");
    let write_keys = |x: &str| {
        let key = serde_json::json!({"kty": "EC", "crv": "P-384", "x": x, "y": x});
        fs::write(&keys, format!(r#"{{"keys": [{key}]}}"#)).expect("the directory is writable");
    };
    write_keys("AAAA");
    let url = format!("--set=sasl.oauthbearer.jwks.endpoint.url=file:{}", keys.display());
    let mechanisms = "--set=sasl.enabled.mechanisms=OAUTHBEARER";
    let local = Local::up(&["--secure", "--combined", "1", mechanisms, &url]);
    let pid = local.json(&["status"])["nodes"][0]["pid"].as_i64().expect("it runs");

    write_keys("BBBB");
    for name in ["node-1.pem", "node-1-peer.pem"] {
        let path = local.cluster_dir().join("secure").join(name);
        let text = fs::read_to_string(&path).expect("it is there");
        fs::write(path, text + "\n").expect("the directory is writable");
    }
    let sent = Instant::now();
    kill_process(Pid::from_raw(pid as i32).expect("a pid"), Signal::HUP).expect("it runs");
    eventually("both listeners, the links and the tokens have the new files", || {
        let log = logs(&local);
        let renewed = log.matches("new connections get the renewed certificate").count();
        (renewed == 3 && log.contains("tokens are checked with new keys")).then_some(())
    });
    if kraft_tests::wait::judges_times() {
        assert!(sent.elapsed() < Duration::from_secs(5), "this was the look after 10 seconds");
    }
    assert_eq!(local.json(&["status"])["nodes"][0]["pid"], pid);
}

#[test]
fn sighup_ends_a_node_at_a_terminal() {
    let local = Local::up(&["--combined", "1"]);
    local.run(&["down", "--force"]);
    let (log, terminal) = (local.dir.path().join("log"), fs::File::open("/dev/ptmx"));
    // Under nohup the node would inherit that the signal is ignored.
    let mut node = Command::new("env");
    node.arg("--default-signal=HUP").arg(binary()).args(["node", "--config"]);
    node.arg(local.cluster_dir().join("node-1/node.properties"));
    node.stdin(terminal.expect("a pseudoterminal")).stdout(Stdio::null());
    node.stderr(fs::File::create(&log).expect("the directory is writable"));
    let mut node = node.spawn().expect("kraft starts");
    eventually("the node has its handlers of signals", || {
        fs::read_to_string(&log).ok()?.contains("kraft node starts").then_some(())
    });
    // The second signal ends a node that has survived the first.
    for signal in [Signal::HUP, Signal::TERM] {
        kill_process(Pid::from_child(&node), signal).expect("it is ours");
    }
    assert_eq!(node.wait().expect("it ends").signal(), Some(Signal::HUP.as_raw()));
}

/// Otherwise a run with `KRAFT_TEST_SECURE=1` would prove nothing.
#[test]
fn a_secured_layout_refuses_plaintext_strangers_and_users_without_permissions() {
    const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
    let mut cluster = Cluster::start(&Layout::split(1, 1).secured());
    let (controller, broker) = (cluster.node(1), cluster.node(2));
    let create = |address, topic| wire::create_topic(address, topic, 1, 1, &[]);
    assert_eq!(create(broker.address(), "t").expect("an answer"), 0);
    let certificates = cluster.certificates.as_ref().expect("it is secured");
    for listener in broker.client_listeners() {
        create(listener, "u").expect_err("a client without TLS gets no answer");
        let guest = certificates.tunnel(0, listener, GUEST);
        assert_eq!(create(guest.address, "u").expect("an answer"), TOPIC_AUTHORIZATION_FAILED);
    }

    assert_eq!(cluster.active_controller(), Some(1));
    let address = controller.controller_address().to_string();
    Local::empty().failure(&["quorum", "status", "--bootstrap-controller", &address]);
    eventually("the controller says what the stranger lacks", || {
        controller.log().contains("it needs peer.tls.*").then_some(())
    });

    let tunnel = broker.address();
    cluster.node_mut(2).kill();
    eventually("the tunnel of a dead broker refuses connections", || {
        wire::brokers(tunnel).err().filter(|error| error.kind() == ErrorKind::ConnectionRefused)
    });
}
