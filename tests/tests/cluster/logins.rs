//! Clients that log in with passwords.

use std::fs;
use std::io::Write;
use std::process::{Output, Stdio};

use kraft_tests::cluster::{Cluster, Layout};
use kraft_tests::eventually;

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

/// A cluster whose only user is in its configuration.
fn start() -> Cluster {
    let users = format!("{PLAIN} required user_admin=\"marked-admin\";");
    let layout = Layout::combined(1)
        .plaintext("the test configures its own logins")
        .set("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT")
        .set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
        .set("listener.name.plaintext.plain.sasl.jaas.config", &users);
    let mut cluster = Cluster::format(&layout);
    cluster.node_mut(1).start();
    cluster
}

/// The file with the properties of a client.
fn properties(cluster: &Cluster, user: &str, password: &str, mechanism: &str) -> String {
    let module = if mechanism == "PLAIN" { PLAIN } else { SCRAM };
    let login = format!("{module} required username=\"{user}\" password=\"{password}\";");
    let path = cluster.node(1).dir.join(format!("{user}-{password}-{mechanism}.properties"));
    let text = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={login}\n"
    );
    fs::write(&path, text).expect("the directory is writable");
    path.display().to_string()
}

fn run(cluster: &Cluster, properties: &str, words: &[&str], input: &str) -> Output {
    let server = cluster.bootstrap();
    let access = ["--bootstrap-server", &server, "--command-config", properties];
    let mut command = cluster.kraft(&[words, &access].concat());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("kraft runs");
    // A command that fails may not read its input.
    let _ = child.stdin.take().expect("a pipe").write_all(input.as_bytes());
    child.wait_with_output().expect("a child")
}

#[track_caller]
fn succeeds(cluster: &Cluster, properties: &str, words: &[&str], input: &str) -> String {
    let output = run(cluster, properties, words, input);
    assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn a_user_is_added_logs_in_by_each_mechanism_and_is_removed() {
    let cluster = start();
    let admin = properties(&cluster, "admin", "marked-admin", "PLAIN");
    eventually("the broker serves its user", || {
        self::run(&cluster, &admin, &["topics", "list"], "").status.success().then_some(())
    });
    let run = |words: &[&str], input| succeeds(&cluster, &admin, words, input);
    run(&["users", "add", "ann"], "marked-ann\n");
    let set = "SCRAM-SHA-256=[iterations=8192,password=marked-ann]";
    let of_ann = ["--entity-type", "users", "--entity-name", "ann"];
    run(&[&["kafka-configs", "--alter", "--add-config", set][..], &of_ann].concat(), "");
    let described = run(&[&["kafka-configs", "--describe"][..], &of_ann].concat(), "");
    assert!(described.contains("SCRAM-SHA-256=iterations=8192"), "{described}");
    assert!(run(&["users", "list"], "").contains("SCRAM-SHA-256 SCRAM-SHA-512"));
    run(&["topics", "create", "orders"], "");

    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let ann = properties(&cluster, "ann", "marked-ann", mechanism);
        succeeds(&cluster, &ann, &["produce", "orders"], mechanism);
        let wrong = properties(&cluster, "ann", "another", mechanism);
        let refused = self::run(&cluster, &wrong, &["topics", "list"], "");
        let refusal = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && refusal.contains("cannot log in"), "{refusal}");
    }
    let read = run(&["consume", "orders", "--from-beginning", "--exit-at-end"], "");
    assert_eq!(read.lines().count(), 3, "{read}");

    run(&["users", "remove", "ann"], "");
    let ann = properties(&cluster, "ann", "marked-ann", "PLAIN");
    assert!(!self::run(&cluster, &ann, &["topics", "list"], "").status.success());
    let log = fs::read_to_string(cluster.node(1).log_path()).expect("a log");
    assert!(log.contains("a login has failed") && !log.contains("marked"), "{log}");
}
