//! Nodes that start with the variables of compose files, and what their clients get. tests/containers has the tests
//! that need the image's own files.

use std::fs::{self, File};
use std::process::{Child, Command, Output};
use std::time::{Duration, Instant};

use tempfile::TempDir;

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
const ZOOKEEPER: (&str, &str) = ("KAFKA_ZOOKEEPER_CONNECT", "localhost:2181");
const LOGINS: [(&str, &str); 3] = [
    ZOOKEEPER,
    ("KAFKA_ADVERTISED_LISTENERS", "SASL_PLAINTEXT://127.0.0.1:0"),
    ("KAFKA_SASL_ENABLED_MECHANISMS", "PLAIN"),
];

fn kraft(home: &TempDir) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft"));
    command.env_clear().current_dir(home.path());
    command
}

fn home() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

struct Node<'a> {
    home: &'a TempDir,
    process: Child,
    server: String,
}

impl<'a> Node<'a> {
    /// Its listener for clients must have port 0. It binds only loopback.
    fn start(home: &'a TempDir, variables: &[(&str, &str)]) -> Node<'a> {
        let path = home.path().join("log");
        let log = File::create(&path).expect("the directory is writable");
        let mut command = kraft(home);
        command.args(["node", "--from-environment"]).envs(variables.iter().copied());
        command.env("KAFKA_ALLOW_PLAINTEXT", "false").env("KAFKA_LOG_DIRS", "data");
        command.stdout(log.try_clone().expect("a file")).stderr(log);
        let process = command.spawn().expect("kraft runs");
        let mut node = Node { home, process, server: String::new() };
        let deadline = Instant::now() + Duration::from_secs(60);
        let log = loop {
            let has_ended = node.process.try_wait().expect("a child").is_some();
            let log = fs::read_to_string(&path).expect("it is readable");
            if log.contains("Kafka Server started") {
                break log;
            }
            assert!(!has_ended && Instant::now() < deadline, "{log}");
            std::thread::sleep(Duration::from_millis(10));
        };
        let line = log.lines().find(|line| line.contains("listens for clients")).expect(&log);
        let port = line.split_whitespace().find_map(|word| word.strip_prefix("port=")).expect(line);
        node.server = format!("127.0.0.1:{port}");
        node
    }

    fn output(&self, line: &str) -> Output {
        let mut command = kraft(self.home);
        command.args(line.split(' ')).args(["--bootstrap-server", &self.server]);
        command.output().expect("kraft runs")
    }

    #[track_caller]
    fn prints(&self, line: &str) -> String {
        let output = self.output(line);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("text")
    }

    fn admits(&self, mechanism: &str, user: &str, password: &str) -> bool {
        let module = if mechanism == "PLAIN" { PLAIN } else { SCRAM };
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
             sasl.jaas.config={module} required username=\"{user}\" password=\"{password}\";\n"
        );
        fs::write(self.home.path().join("client"), text).expect("the directory is writable");
        self.output("topics list --command-config client").status.success()
    }
}

impl Drop for Node<'_> {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn clients_get_the_cluster_id_as_it_was_written() {
    let listener = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://127.0.0.1:0");
    for (variable, id) in
        [("CLUSTER_ID", "my shop: a=1"), ("KAFKA_KRAFT_CLUSTER_ID", "MkU3OEVBNTcwNTJENDM2Qk")]
    {
        let home = home();
        // The second start finds it in the directory.
        for variables in [&[ZOOKEEPER, listener, (variable, id)][..], &[ZOOKEEPER, listener]] {
            let brokers = Node::start(&home, variables).prints("brokers list --output json");
            assert!(brokers.contains(&format!("\"{id}\"")), "{brokers}");
        }
    }
}

#[test]
fn a_broker_that_has_run_alone_does_not_bring_its_metadata_to_others() {
    let home = home();
    let variables =
        [ZOOKEEPER, ("KAFKA_BROKER_ID", "1"), ("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0")];
    drop(Node::start(&home, &variables));
    let mut command = kraft(&home);
    command.args(["node", "--from-environment"]).envs(variables).env("KAFKA_LOG_DIRS", "data");
    // Without the refusal the node would fail at its audit log, and not run on.
    command.env("KAFKA_AUDIT_LOG_DIR", "log/audit").env("KAFKA_ALLOW_PLAINTEXT", "false");
    let output =
        command.env("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:0,2@localhost:0").output();
    let said = String::from_utf8(output.expect("kraft runs").stderr).expect("text");
    assert!(said.contains("it has run as a cluster of one"), "{said}");
}

#[test]
fn a_directory_is_formatted_with_any_text_and_a_file_with_rulers() {
    let home = home();
    let file = "=====\n-----\nprocess.roles=controller\nnode.id=1\nlog.dirs=data\nlisteners=C://127.0.0.1:1\n\
                controller.listener.names=C\ncontroller.quorum.voters=1@127.0.0.1:1\n";
    fs::write(home.path().join("node"), [b"# \xe4\n", file.as_bytes()].concat())
        .expect("it is writable");
    let format = |id| {
        kraft(&home)
            .args(["storage", "format", "-g", "-c", "node", "-t", id])
            .output()
            .expect("kraft runs")
    };
    for _ in 0..2 {
        let output = format("shop");
        assert!(String::from_utf8_lossy(&output.stdout).contains(" shop "), "{output:?}");
    }
    assert!(String::from_utf8_lossy(&format("other").stderr).contains("of cluster shop"));
}

#[test]
fn the_topics_of_a_variable_exist_for_the_first_client() {
    let home = home();
    let topics = ("KAFKA_CREATE_TOPICS", "orders:3:1, stock:1:1:compact,wrong:x:1,a/b:1:1");
    let variables =
        [ZOOKEEPER, ("KAFKA_ADVERTISED_HOST_NAME", "127.0.0.1"), ("KAFKA_PORT", "0"), topics];
    for _ in 0..2 {
        let node = Node::start(&home, &variables);
        assert_eq!(node.prints("kafka-topics --list"), "orders\nstock\n");
        assert!(
            node.prints("kafka-topics --describe --topic orders").contains("PartitionCount: 3")
        );
        assert!(
            node.prints("kafka-topics --describe --topic stock").contains("cleanup.policy=compact")
        );
    }
}

#[test]
fn the_users_of_the_jaas_file_in_the_jvms_options_log_in() {
    let home = home();
    let file = format!("KafkaServer {{\n  {PLAIN} required\n  user_eve=\"fern\";\n}};\n");
    fs::write(home.path().join("users.conf"), file).expect("the directory is writable");
    for name in ["KAFKA_OPTS", "EXTRA_ARGS"] {
        let options = (name, "-Xmx1g -Djava.security.auth.login.config=users.conf -Da=b");
        let node = Node::start(&home, &[&LOGINS[..], &[options]].concat());
        assert!(node.admits("PLAIN", "eve", "fern") && !node.admits("PLAIN", "eve", "moss"));
    }
}

#[test]
fn a_variable_continues_after_a_backslash() {
    let home = home();
    let users = format!("{PLAIN} required \\\n  user_eve=\"fern\";\n");
    let users = ("KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG", users.as_str());
    assert!(Node::start(&home, &[&LOGINS[..], &[users]].concat()).admits("PLAIN", "eve", "fern"));
}

#[test]
fn bitnamis_users_log_in_by_each_mechanism_and_stay_removed() {
    let home = home();
    let variables = [
        ("KAFKA_CFG_NODE_ID", "0"),
        ("KAFKA_CFG_PROCESS_ROLES", "controller,broker"),
        ("KAFKA_CFG_LISTENERS", "CLIENT://:0"),
        ("KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP", "CLIENT:SASL_PLAINTEXT"),
        ("KAFKA_CLIENT_USERS", "eve,tom"),
        ("KAFKA_CLIENT_PASSWORDS", "fern,m\"o\\ss"),
    ];
    let node = Node::start(&home, &variables);
    for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"] {
        assert!(node.admits(mechanism, "tom", r#"m\\"o\\\\ss"#), "{mechanism}");
        assert!(
            !node.admits(mechanism, "user", "bitnami") && !node.admits(mechanism, "tom", "fern")
        );
    }
    assert!(node.admits("SCRAM-SHA-512", "eve", "fern"));
    node.prints("users remove eve --command-config client");
    drop(node);
    assert!(!Node::start(&home, &variables).admits("SCRAM-SHA-512", "eve", "fern"));
}
