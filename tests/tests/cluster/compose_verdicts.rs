//! `kraft compose up` calls nothing ready that kraft has not done, and waits for nothing that
//! cannot happen.

use kraft_tests::local::Local;
use serde_json::{Value, json};

use crate::compose::{compose, is_clean, project, write};

const MISSING_TOPICS: &str = "kafka-topics --bootstrap-server kafka:9092 --list | awk '
  { seen[$$0] = 1 }
  END { if (!(\"orders\" in seen)) print \"orders\" }
' | xargs -r kafka-topics --bootstrap-server kafka:9092 --create --topic";

fn project_of(services: &Value) -> Local {
    project(&json!({ "services": services, "networks": { "other": {} } }).to_string())
}

/// Runs `kraft compose ARGUMENTS`. Returns its exit code and all that it has printed.
fn outcome(local: &Local, arguments: &str) -> (Option<i32>, String) {
    let arguments = Vec::from_iter(["compose"].into_iter().chain(arguments.split(' ')));
    let output = local.output(&arguments);
    let printed = [output.stderr, output.stdout].concat();
    (output.status.code(), String::from_utf8_lossy(&printed).into_owned())
}

#[track_caller]
fn assert_says((code, printed): (Option<i32>, String), expected_code: i32, parts: &[&str]) {
    assert_eq!(code, Some(expected_code), "{printed}");
    for part in parts {
        assert!(printed.contains(part), "{part}: {printed}");
    }
}

fn broker(variables: Value) -> Value {
    json!({ "image": "apache/kafka:4.1.0", "environment": variables })
}

fn registry(variables: Value) -> Value {
    json!({ "image": "confluentinc/cp-schema-registry", "environment": variables })
}

#[test]
fn an_init_container_that_has_met_an_unsupported_command_has_failed() {
    let local = project_of(&json!({
        "kafka": broker(json!({ "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092" })),
    }));
    for (script, command) in [
        (MISSING_TOPICS, "'awk { seen[$0] = 1 } END {"),
        ("set -e; for t in $$(echo a:3 | awk -F: '{print $$1}'); do false; done", "'awk -F: "),
        ("kcat -L 2>/dev/null; sleep infinity", "'kcat -L'"),
        ("sleep 2; kcat -L; while true; do sleep 30; done", "'kcat -L'"),
        ("(sleep 2; kcat -L) & sleep infinity", "'kcat -L'"),
        (
            "kafka-configs --bootstrap-controller kafka:9093 --describe --entity-type brokers; true",
            "--bootstrap-controller",
        ),
        ("until kcat -L; do sleep 0.01; done", "'kcat -L'"),
        ("rpk topic produce orders -X pass=hidden; true", "'rpk topic produce orders -X'"),
        ("kafka-topics --list --of-another-kafka; true", "--of-another-kafka'"),
    ] {
        let init = json!({ "image": "apache/kafka", "entrypoint": ["sh", "-c", script] });
        write(
            &local,
            "compose.override.yaml",
            &json!({ "services": { "init": init } }).to_string(),
        );
        let parts = ["error: service 'init' has not done its work", command];
        assert_says(outcome(&local, "up --wait"), 1, &parts);
    }
    let exec = local.output(&["compose", "exec", "kafka", "sh", "-c", "kcat; true"]);
    assert_eq!(exec.status.code(), Some(127));
}

#[test]
fn up_waits_for_the_work_of_an_init_container_that_never_ends() {
    let local = project_of(&json!({
        "kafka": broker(json!({ "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092" })),
    }));
    for (topic, script) in [
        ("before-loop", "WORK; while true; do sleep 30; done"),
        ("in-background", "(WORK) & sleep infinity"),
        ("beside-sleep", "sleep infinity & WORK; wait"),
    ] {
        let work =
            format!("sleep 2; kafka-topics --bootstrap-server kafka:9092 --create --topic {topic}");
        let entrypoint = ["sh", "-c", &script.replace("WORK", &work)];
        let init =
            json!({ "image": "apache/kafka", "entrypoint": entrypoint, "stop_grace_period": "0s" });
        write(
            &local,
            "compose.override.yaml",
            &json!({ "services": { "init": init } }).to_string(),
        );
        let (code, printed) = outcome(&local, "up --wait");
        assert!(code == Some(0) && !printed.contains("in the background, so"), "{printed}");
        assert!(compose(&local, "exec kafka kraft topics list").contains(topic), "{topic}");
    }
}

#[test]
fn up_waits_for_the_script_of_a_broker_and_fails_if_that_cannot_work() {
    let with_topic = |name: &str| {
        let create = "kafka-topics --bootstrap-server kafka:9092 --create --topic";
        let mut kafka = broker(json!({ "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092" }));
        kafka["command"] = json!([
            "bash",
            "-c",
            format!("/etc/kafka/docker/run & sleep 2; {create} {name}; wait")
        ]);
        project_of(&json!({ "kafka": kafka }))
    };
    let local = with_topic("orders");
    assert_says(outcome(&local, "up --wait"), 0, &["ready after"]);
    assert!(compose(&local, "exec kafka kraft topics list").contains("orders"));
    assert_says(outcome(&with_topic("$$(jq -r .name)"), "up --wait"), 1, &["'jq -r .name'"]);
    let refused = with_topic("wide --replication-factor 3");
    assert_says(outcome(&refused, "up --wait"), 1, &["has failed to create topic 'wide'"]);
    let twice = with_topic("a; kafka-topics --bootstrap-server kafka:9092 --create --topic a");
    assert_says(outcome(&twice, "up --wait"), 0, &["ready after"]);
}

#[test]
fn up_fails_for_a_topic_of_the_variable_that_the_cluster_refuses() {
    let variables =
        json!({ "KAFKA_CREATE_TOPICS": "orders:1:3", "KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181" });
    let local = project_of(&json!({
        "zookeeper": { "image": "zookeeper" },
        "kafka": { "image": "wurstmeister/kafka", "environment": variables },
    }));
    assert_says(
        outcome(&local, "up --wait"),
        1,
        &["orders of KAFKA_CREATE_TOPICS cannot be created"],
    );
}

#[test]
fn a_broker_whose_clients_must_log_in_gets_no_open_port() {
    let jaas = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";"#;
    let local = project_of(&json!({ "kafka": broker(json!({
        "KAFKA_LISTENERS": "LOGIN://:9092,CONTROLLER://:9093",
        "KAFKA_ADVERTISED_LISTENERS": "LOGIN://kafka:9092",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "LOGIN",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
        "KAFKA_LISTENER_NAME_LOGIN_PLAIN_SASL_JAAS_CONFIG": jaas,
    })) }));
    assert_says(outcome(&local, "up --wait"), 0, &["ready after"]);
    local.run(&["topics", "create", "salaries"]);
    let status = local.json(&["status"]);
    assert_eq!(status["page"], Value::Null);
    let extra = status["bootstrap"][0].as_str().expect("an address");
    Local::empty().failure(&["topics", "delete", "salaries", "-b", extra, "--timeout-ms", "2000"]);
    local.run(&["topics", "describe", "salaries"]);
}

#[test]
fn the_records_of_a_bind_mount_stay_until_the_volumes_are_deleted() {
    let mut kafka = broker(json!({ "KAFKA_LOG_DIRS": "/var/lib/kafka/data" }));
    kafka["volumes"] = json!(["./data:/var/lib/kafka/data"]);
    let local = project_of(&json!({ "kafka": kafka }));
    compose(&local, "up --wait");
    local.run(&["topics", "create", "orders"]);
    for (down, is_kept) in [("down", true), ("down --volumes", false)] {
        compose(&local, down);
        compose(&local, "up --wait");
        assert_eq!(
            local.output(&["topics", "describe", "orders"]).status.success(),
            is_kept,
            "{down}"
        );
    }
}

#[test]
fn up_names_a_full_disk_and_an_extra_host_without_effect() {
    let mut kafka = broker(json!({ "KAFKA_LOG_MIN_FREE_BYTES": "9000000000000000000" }));
    kafka["extra_hosts"] = json!(["gateway:host-gateway"]);
    let parts = ["warning: brokers refuse producers", "host-gateway' in extra_hosts has no effect"];
    assert_says(outcome(&project_of(&json!({ "kafka": kafka })), "up --wait"), 0, &parts);
}

#[test]
fn a_node_appends_to_no_mounted_file() {
    let mut kafka = broker(json!({ "KAFKA_AUDIT_LOG_DIR": "/logs" }));
    kafka["volumes"] = json!(["./marker:/logs/audit-1.log:ro"]);
    let local = project_of(&json!({ "kafka": kafka }));
    write(&local, "marker", "");
    assert_says(outcome(&local, "up --wait"), 1, &["a mount is in this directory"]);
}

#[test]
fn up_names_the_kafka_that_answers_and_the_variables_that_the_image_ignores() {
    let variables = json!({ "KAFKA_CREATE_TOPICS": "orders:3:1", "KAFKA_CFG_NUM_PARTITIONS": "6" });
    let local = project_of(&json!({
        "kafka": broker(variables),
        "old": { "image": "confluentinc/cp-kafka:7.6.0" },
    }));
    let parts = [
        "service 'kafka': kraft obeys KAFKA_CFG_NUM_PARTITIONS, KAFKA_CREATE_TOPICS, but the real image ignores them",
        "\nkraft answers as Kafka 4.3 in place of apache/kafka:4.1.0; and as Kafka 4.3, and to older clients as \
         Kafka 3.9 (legacy.clients.enable), in place of confluentinc/cp-kafka:7.6.0\n",
    ];
    assert_says(outcome(&local, "up --wait"), 1, &parts);
    assert_says(outcome(&local, "up --wait --waive variables"), 0, &["ready after"]);
    assert!(compose(&local, "exec kafka kraft topics list").contains("orders"));
}

#[test]
fn logins_that_kraft_lacks_are_closed_and_the_others_serve() {
    let mut variables = json!({
        "KAFKA_LISTENERS": "PLAINTEXT://:9092,TOKENS://:9094,MIXED://:9095",
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092,TOKENS://kafka:9094,MIXED://kafka:9095",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,TOKENS:SASL_PLAINTEXT,MIXED:SASL_PLAINTEXT",
        "KAFKA_LISTENER_NAME_TOKENS_SASL_ENABLED_MECHANISMS": "OAUTHBEARER",
        "KAFKA_LISTENER_NAME_TOKENS_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL": "http://keys/all",
        "KAFKA_SASL_ENABLED_MECHANISMS": "GSSAPI,SCRAM-SHA-256",
    });
    let local = project_of(&json!({
        "kafka": broker(variables.clone()),
        "registry": registry(json!({
            "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": "kafka:9092",
            "SCHEMA_REGISTRY_AUTHENTICATION_METHOD": "BASIC",
        })),
    }));
    let parts = [
        "listener TOKENS is closed, because it needs OAUTHBEARER (sasl.oauthbearer.jwks.endpoint.url",
        "listener MIXED serves without GSSAPI",
        "service 'registry': this registry does not open its port",
    ];
    assert_says(outcome(&local, "up --wait"), 1, &parts);
    assert_says(outcome(&local, "up --wait --waive registry"), 0, &["ready after"]);
    let probes = "for at in 'kafka 9092' 'kafka 9094' 'kafka 9095' 'registry 8081'; do nc -z $at; echo $?; done";
    assert_eq!(local.run(&["compose", "exec", "kafka", "sh", "-c", probes]), b"0\n1\n0\n1\n");

    // The brokers themselves cannot do without their listener.
    variables["KAFKA_INTER_BROKER_LISTENER_NAME"] = "TOKENS".into();
    let changed = json!({ "services": { "kafka": broker(variables) } });
    write(&local, "compose.yaml", &changed.to_string());
    let cause = "TOKENS_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL: sasl.oauthbearer.jwks.endpoint.url=http://keys/all";
    assert_says(outcome(&local, "up --wait"), 1, &[cause]);
}

#[test]
fn up_does_not_wait_for_a_registry_that_can_reach_no_broker() {
    let at = |address| registry(json!({ "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": address }));
    let mut apart = at("PLAINTEXT://kafka:9092");
    apart["networks"] = json!(["other"]);
    let local = project_of(&json!({
        "kafka": broker(json!({})),
        "apart": apart,
        "misled": at("kafka:29092"),
        "right": at("kafka:9092"),
    }));
    let parts = [
        "it needs a broker, but no container in its networks is 'kafka'",
        "it needs a broker, but nothing listens at kafka:29092",
        "but not known to be ready",
    ];
    assert_says(outcome(&local, "up -d"), 1, &parts);
    assert_says(outcome(&local, "up --wait"), 1, &["error: service 'apart' cannot become ready"]);
}

#[test]
fn up_does_not_wait_for_a_node_without_a_majority_of_its_controllers() {
    let node = |id: u8, name: &str| {
        broker(json!({
            "KAFKA_NODE_ID": id,
            "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093,3@c:9093",
            "KAFKA_ADVERTISED_LISTENERS": format!("PLAINTEXT://{name}:9092"),
        }))
    };
    let local = project_of(&json!({ "a": node(1, "a"), "b": node(2, "b"), "c": node(3, "c") }));
    assert_says(
        outcome(&local, "up -d a"),
        1,
        &["'a' cannot become ready: it needs 2 of its 3 controllers"],
    );
    assert_says(outcome(&local, "up --wait a b"), 0, &["ready after"]);
}

#[test]
fn a_project_without_a_broker_leaves_nothing_running() {
    let local = project_of(&json!({
        "zookeeper": { "image": "zookeeper" },
        "kafka": { "image": "own/broker" },
    }));
    assert_says(outcome(&local, "up -d"), 1, &["finds no Kafka to start"]);
    assert!(compose(&local, "down").contains("is not running") && is_clean(&local));
}

#[test]
fn the_images_of_strimzis_tests_of_debezium_and_of_redpanda_start() {
    let local = project_of(&json!({
        "strimzi": {
            "image": "quay.io/strimzi-test-container/test-container:0.115.0-kafka-4.2.0",
            "ports": ["9092"],
            "command": "bin/kafka-server-start.sh config/server.properties",
        },
        "debezium": {
            "image": "quay.io/debezium/kafka:3.7",
            "environment": ["HOST_NAME=debezium", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=debezium:9093"],
        },
        "redpanda": {
            "image": "redpandadata/redpanda:v24.3.1",
            "ports": ["9092"],
            "command": "redpanda start --hugepages /dev/huge --abort-on-seastar-bad-alloc",
        },
    }));
    assert_says(outcome(&local, "up --wait"), 0, &["--hugepages has no effect", "ready after"]);
    for service in ["strimzi", "debezium", "redpanda"] {
        compose(&local, &format!("exec {service} kraft topics create orders"));
    }
}
