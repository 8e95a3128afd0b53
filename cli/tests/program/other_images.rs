//! The programs of Redpanda's image and of Confluent's registry, on loopback and free ports. tests/containers has the
//! tests that need the usual ports, several hosts, or certificates.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use tempfile::TempDir;

/// `eve:fern` and `tom:moss`.
const EVE: &str = "Authorization: Basic ZXZlOmZlcm4=\r\n";
const TOM: &str = "Authorization: Basic dG9tOm1vc3M=\r\n";
const REGISTER: &str = r#"POST /subjects/orders/versions {"schema":"\"string\""}"#;
const START: &str = "rpk redpanda start --config redpanda.yaml";
const BROKERS: &str = "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS";
const RELAY_IS_READY: &str = "Server started, listening for requests";
const FILE: &str = "\
redpanda:
  data_directory: data
  admin: &free {address: 127.0.0.1, port: 0}
  kafka_api:
    - <<: *free
      name: my-shop.test
schema_registry:
  schema_registry_api: [*free]
pandaproxy:
  pandaproxy_api: [*free]
";

type Variables<'a> = &'a [(&'a str, &'a str)];

struct Home(TempDir);

impl Home {
    fn new() -> Home {
        let home = Home(tempfile::tempdir().expect("a temporary directory"));
        home.write("redpanda.yaml", FILE);
        home
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).expect("the directory is writable");
    }

    /// All but the first word are one argument, as in a compose file, if the program is rpk.
    fn spawn(&self, log: &str, line: &str, variables: Variables) -> Process {
        let log = self.0.path().join(log);
        let file = File::create(&log).expect("the directory is writable");
        let mut command = Command::new(env!("CARGO_BIN_EXE_kraft"));
        command.args(line.splitn(if line.starts_with("rpk") { 2 } else { usize::MAX }, ' '));
        command.env_clear().envs(variables.iter().copied()).current_dir(self.0.path());
        command.stdout(file.try_clone().expect("a file")).stderr(file);
        Process { child: command.spawn().expect("kraft runs"), log }
    }

    #[track_caller]
    fn ends(&self, line: &str, variables: Variables, code: i32, expected: &str) {
        self.spawn("output", line, variables).ends(code, expected);
    }

    fn redpanda(&self, flags: &str, variables: Variables) -> Process {
        let node = self.spawn("node", &format!("{START} {flags}"), variables);
        node.after("Started Kafka API server\nSuccessfully started Redpanda!")
    }

    fn kafka(&self, listener: &str, more: Variables) -> Process {
        let own = [
            ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181"),
            ("KAFKA_BROKER_ID", "101"),
            ("KAFKA_LISTENERS", listener),
            ("KAFKA_LOG_DIRS", "data"),
        ];
        self.spawn("node", "node --from-environment", &[&own, more].concat())
            .after("[KafkaServer id=101] started")
    }

    fn registry(&self, broker: &str, more: Variables) -> Process {
        let own = [(BROKERS, broker), ("SCHEMA_REGISTRY_LISTENERS", "http://127.0.0.1:0")];
        self.spawn("registry", "schema-registry-start", &[&own, more].concat())
    }
}

struct Process {
    child: Child,
    log: PathBuf,
}

impl Process {
    fn log(&self) -> String {
        fs::read_to_string(&self.log).expect("it is readable")
    }

    /// Waits for the process's end, or for a text in its log. Returns the exit code.
    #[track_caller]
    fn wait(&mut self, text: Option<&str>) -> Option<i32> {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let status = self.child.try_wait().expect("a child");
            if status.is_some() || text.is_some_and(|it| self.log().contains(it)) {
                return status.map(|it| it.code().unwrap_or(-1));
            }
            assert!(Instant::now() < deadline, "{}", self.log());
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    #[track_caller]
    fn after(mut self, text: &str) -> Process {
        assert_eq!(self.wait(Some(text)), None, "{}", self.log());
        self
    }

    #[track_caller]
    fn ends(mut self, code: i32, expected: &str) {
        let ended = self.wait(None);
        let said = Vec::from_iter(self.log().split_whitespace()).join(" ");
        assert!(ended == Some(code) && said.contains(expected), "{ended:?}: {said}");
    }

    fn address(&self, listener: &str) -> String {
        let log = self.log();
        let line =
            log.lines().find(|it| it.contains("listens for") && it.contains(listener)).expect(&log);
        format!(
            "127.0.0.1:{}",
            line.split(' ').find_map(|it| it.strip_prefix("port=")).expect(line)
        )
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// `request` is `METHOD PATH [BODY]`.
fn send(address: &str, request: &str, headers: &str) -> TcpStream {
    let (method, rest) = request.split_once(' ').expect("it has a path");
    let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
    let text = format!(
        "{method} {path} HTTP/1.0\r\n{headers}Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut stream = TcpStream::connect(address).expect("it listens");
    stream.write_all(text.as_bytes()).expect("it is open");
    stream
}

#[track_caller]
fn expect(mut stream: TcpStream, status: u16, content: &str) {
    let mut text = String::new();
    stream.set_read_timeout(Some(Duration::from_secs(60))).expect("it is open");
    stream.read_to_string(&mut text).expect("it answers");
    assert!(text.get(9..12) == Some(&status.to_string()) && text.contains(content), "{text}");
}

#[test]
fn the_calls_of_health_checks_and_init_containers_work() {
    let home = Home::new();
    let flags = "--smp 1 --overprovisioned --check=false --node-id 7 --set redpanda.default_topic_partitions=4 \
                 --set redpanda.cloud_storage_secret_key=heather";
    let node = home.redpanda(flags, &[("KRAFT_LOG_DIRS", "other")]);
    assert!(home.0.path().join("other/meta.properties").exists());
    assert!(node.log().contains("cloud_storage_secret_key has no effect"));
    let admin = node.address("redpanda.admin");
    for (line, code, expected) in [
        ("cluster health --exit-when-healthy", 0, "Healthy: true All nodes: [7]"),
        ("cluster info", 0, "7* 127.0.0.1"),
        (
            "topic create a -p2 -r 1 --config cleanup.policy=compact -c write.caching=true",
            0,
            "a OK",
        ),
        ("topic create a b", 1, "a TOPIC_ALREADY_EXISTS"),
        ("topic create a c --if-not-exists", 0, "c OK"),
        ("topic list", 0, "a 2 1 b 4 1 c 4 1"),
        ("topic describe a", 0, "cleanup.policy compact"),
        ("topic alter-config b --set retention.ms=12345", 0, "b OK"),
        ("topic describe b", 0, "retention.ms 12345"),
        ("topic delete c", 0, "c OK"),
        ("topic describe c", 1, "cannot describe topic 'c'"),
        ("cluster config get cloud_storage_secret_key", 0, "[secret]"),
        ("cluster config set auto_create_topics_enabled true", 0, "already"),
        ("cluster config set auto_create_topics_enabled false", 1, "add --set"),
        ("topic produce a", 1, "use 'kraft produce'"),
    ] {
        home.ends(&format!("rpk {line}"), &[("RPK_ADMIN_HOSTS", &admin)], code, expected);
    }
    expect(send(&node.address("schema_registry_api"), REGISTER, ""), 200, r#""id":1"#);
    expect(send(&node.address("pandaproxy_api"), "GET /topics", ""), 501, "no REST proxy");
}

#[test]
fn only_superusers_use_a_secured_admin_api_and_its_users_log_in_at_once() {
    let home = Home::new();
    home.write(
        ".bootstrap.yaml",
        "superusers: [eve]\nenable_sasl: yes\nadmin_api_require_auth: true\n",
    );
    let node = home.redpanda("", &[("RP_BOOTSTRAP_USER", "eve:fern")]);
    let (admin, broker) = (node.address("redpanda.admin"), node.address("for clients"));
    let rpk = |line: &str, code, expected| {
        home.ends(
            &format!("rpk -X brokers={broker} --api-urls {admin} {line}"),
            &[],
            code,
            expected,
        );
    };
    expect(send(&admin, "GET /", ""), 404, "");
    expect(send(&admin, "GET /v1/status/ready", ""), 200, r#"{"status":"ready"}"#);
    rpk("security user create tom -p moss", 1, "401");
    rpk("security user create tom -p moss -X user=eve -X pass=fern", 0, "Created");
    rpk("topic create a --user tom --password moss", 1, "TOPIC_AUTHORIZATION_FAILED");
    rpk("topic create a --user eve --password moss", 1, "cannot log in");
    rpk("topic create a --user eve --password fern", 0, "a OK");
    expect(send(&node.address("schema_registry_api"), REGISTER, ""), 200, "");

    let delete = "DELETE /v1/security/users/tom";
    expect(send(&admin, delete, TOM), 403, "superusers");
    expect(send(&admin, delete, &format!("{EVE}Origin: null\r\n")), 403, "browser");
    expect(send(&admin, "POST /v1/security/users {", EVE), 400, "username");
    expect(send(&admin, delete, EVE), 200, "");
    expect(send(&admin, "GET /v1/security/users", EVE), 200, r#"["eve"]"#);
}

#[test]
fn the_registry_asks_for_logins_although_kafka_does_not() {
    let home = Home::new();
    let node = home.redpanda(
        "--set schema_registry.schema_registry_api[0].authentication_method=http_basic",
        &[],
    );
    let (admin, registry) = (node.address("redpanda.admin"), node.address("schema_registry_api"));
    home.ends(&format!("rpk acl user create tom --password moss --api-urls {admin}"), &[], 0, "");
    for (login, status) in [("", 401), (EVE, 401), (TOM, 200)] {
        expect(send(&registry, "GET /subjects", login), status, "");
    }
}

#[test]
fn mistakes_in_redpandas_settings_are_named() {
    let home = Home::new();
    home.write("broken.yaml", "redpanda:\n  a: [1\n b: 2\n");
    home.write("deep.yaml", &"- ".repeat(100));
    fs::create_dir_all(home.0.path().join("old/redpanda/controller")).expect("it is writable");
    for (flags, expected) in [
        ("--kafka-adr a:1", "does not take '--kafka-adr'"),
        ("--kafka-addr 127.0.0.1:99092", "cannot be '99092'"),
        ("--kafka-addr 127.0.0.1:0|magic", "expected none, sasl"),
        ("--advertise-kafka-addr a://127.0.0.1:0,b://127.0.0.1:0", "the same names"),
        ("--node-id", "needs a value"),
        ("--set redpanda.enable_sasl=perhaps", "expected true or false"),
        ("--set redpanda.kafka_api[5].port=0", "no such place"),
        ("--set redpanda.data_directory=old", "it has Redpanda's data"),
        ("--rpc-addr localhost:0 --seeds 127.0.0.1:1", "its own --node-id"),
        ("--config broken.yaml", "line 3"),
        ("--config deep.yaml", "more than 32 levels"),
        ("--config missing.yaml", "cannot use missing.yaml"),
    ] {
        home.ends(&format!("{START} {flags}"), &[], 1, expected);
    }
}

#[test]
fn the_registry_waits_for_its_broker_and_outlives_it() {
    let home = Home::new();
    let address = home.kafka("PLAINTEXT://127.0.0.1:0", &[]).address("for clients");
    let listener = format!("PLAINTEXT://{address}");
    let level = ("SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL", "full");
    let registry = home.registry(&listener, &[level]).after("waits for a broker");
    let broker = home.kafka(&listener, &[]);
    let registry = registry.after(RELAY_IS_READY);
    let address = registry.address("HTTP");
    expect(send(&address, "GET /config", ""), 200, "FULL");
    expect(send(&address, "GET /config", "Host: registry.example.org:8081\r\n"), 200, "FULL");
    expect(send(&address, REGISTER, ""), 200, r#""id":1"#);
    drop(broker);
    let waiting = send(&address, "GET /subjects", "");
    waiting.shutdown(Shutdown::Write).expect("it is open");
    let _broker = home.kafka(&listener, &[]);
    expect(waiting, 200, r#"["orders"]"#);
    home.registry(&listener, &[(level.0, "sideways")]).ends(1, "Invalid compatibility level");
}

#[test]
fn http_at_a_listener_for_clients_has_its_logins_and_acls() {
    let home = Home::new();
    let users =
        "SCRAM-SHA-256=[name=eve,password=fern]\nSCRAM-SHA-512=[password=\"moss\",name=tom]\n";
    let security = [
        ("KAFKA_ADD_SCRAM", users),
        ("KAFKA_SASL_ENABLED_MECHANISMS", "SCRAM-SHA-256"),
        ("KAFKA_AUTHORIZER_CLASS_NAME", "kafka.security.authorizer.AclAuthorizer"),
        ("KAFKA_SUPER_USERS", "User:eve"),
    ];
    let broker = home.kafka("SASL_PLAINTEXT://127.0.0.1:0", &security);
    let address = broker.address("for clients");
    for (login, status) in [("", 401), (TOM, 403), (EVE, 200)] {
        expect(send(&address, REGISTER, login), status, "");
    }
    let registry = |password| {
        let jaas = format!(
            "org.apache.kafka.common.security.scram.ScramLoginModule required \\\n username=\"eve\" password=\"{password}\";"
        );
        let login = [
            ("SCHEMA_REGISTRY_KAFKASTORE_SECURITY_PROTOCOL", "SASL_PLAINTEXT"),
            ("SCHEMA_REGISTRY_KAFKASTORE_SASL_MECHANISM", "SCRAM-SHA-256"),
            ("SCHEMA_REGISTRY_KAFKASTORE_SASL_JAAS_CONFIG", &jaas),
        ];
        home.registry(&address, &login)
    };
    registry("moss").ends(1, "cannot log in");
    let registry = registry("fern").after(RELAY_IS_READY);
    expect(send(&registry.address("HTTP"), "GET /subjects", TOM), 200, "orders");
}

#[test]
fn a_wrong_user_stops_the_node() {
    let variables = [
        ("KAFKA_ADD_SCRAM", "SCRAM-SHA-256=[password=fern]"),
        ("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0"),
        ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper"),
        ("KAFKA_LOG_DIRS", "data"),
    ];
    Home::new().ends("node --from-environment", &variables, 1, "KAFKA_ADD_SCRAM: line 1");
}

#[test]
fn the_registry_refuses_a_broker_that_answers_no_http() {
    let home = Home::new();
    let file = "process.roles=broker,controller\nnode.id=1\nlog.dirs=data\ncontroller.listener.names=C\n\
                listeners=PLAINTEXT://127.0.0.1:0,C://127.0.0.1:0\ncontroller.quorum.voters=1@127.0.0.1:0\n";
    home.write("settings", file);
    home.ends("storage format -c settings -t shop", &[], 0, "");
    let broker = home.spawn("node", "node --config settings", &[]).after("serves clients");
    home.registry(&broker.address("for clients"), &[])
        .ends(1, "give the brokers kraft's image too");
    home.registry("", &[]).ends(1, BROKERS);
}

#[test]
fn in_a_brokers_container_zookeeper_means_that_broker() {
    let home = Home::new();
    let broker = home.kafka("PLAINTEXT://127.0.0.1:0", &[]);
    let listeners = format!("SECURE://127.0.0.1:1,BROKER://{}", broker.address("for clients"));
    let variables = [
        ("KAFKA_ZOOKEEPER_CONNECT", "localhost:2181"),
        ("KAFKA_LISTENERS", &listeners),
        ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "SECURE:SASL_SSL,BROKER:PLAINTEXT"),
    ];
    let user = "kafka-configs --zookeeper localhost:2181 --entity-type users --entity-name eve";
    let add = format!("{user} --alter --add-config SCRAM-SHA-512=[password=fern]");
    home.ends(&add, &variables[..1], 1, "there is no ZooKeeper");
    home.ends(&add, &variables[..2], 1, "no PLAINTEXT listener");
    home.ends(&add, &variables, 0, "");
    home.ends(&format!("{user} --describe"), &variables, 0, "SCRAM-SHA-512");
}
