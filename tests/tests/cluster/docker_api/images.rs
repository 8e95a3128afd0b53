//! The defaults of each image, and ZooKeeper's address as the way to the brokers.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::json;

use super::client::Docker;
use super::{READY, in_network};

const TOPIC_SETTINGS: &str = "kafka-topics --bootstrap-server localhost:9092 --create --topic a
    kafka-configs --bootstrap-server localhost:9092 --describe --all --topic a";

fn launch_script(docker: &Docker, name: &str, image: &str, script: &str) {
    let mut container = in_network(image, &[]);
    container["Cmd"] = json!(["sh", "-c", script]);
    docker.launch(name, &container);
}

#[test]
fn confluent_local_needs_only_listeners_and_survives_a_key_that_kafka_ignores() {
    let docker = Docker::start(&[], None);
    let variables = [
        "KAFKA_LISTENERS=PLAINTEXT://:29092,CONTROLLER://:29093,PLAINTEXT_HOST://:9092",
        "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://local:29092,PLAINTEXT_HOST://localhost:9092",
        "KAFKA_LISTENER_NAME_PLAINTEXT_HOST_SASL_ENABLED_MECHANISMS=PLAIN",
    ];
    docker.launch("local", &in_network("confluentinc/confluent-local:7.6.0", &variables));
    docker.wait_for_log("local", READY);
    docker.wait_for_log("local", "there is no listener 'plaintext.host'");
    docker.exec("local", "kafka-metadata-quorum --bootstrap-server local:29092 describe --status | grep 'LeaderId: *1'");
}

#[test]
fn an_older_tag_serves_legacy_clients_and_accepts_any_timestamp_unless_the_user_sets_a_limit() {
    let docker = Docker::start(&[], None);
    let key = "message.timestamp.after.max.ms";
    let start = "bin/kafka-server-start.sh config/server.properties";
    for (name, tag, script, limit) in [
        ("new", "4.0.0", start.to_owned(), 3_600_000),
        ("old", "3.9.0", start.to_owned(), i64::MAX),
        ("variable", "3.9.0", format!("KAFKA_CFG_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS=1 {start}"), 1),
        (
            "file",
            "3.9.0",
            format!("echo log.{key}=2 > /opt/kafka/config/server.properties; {start}"),
            2,
        ),
        ("override", "3.9.0", format!("{start} --override log.{key}=3"), 3),
    ] {
        launch_script(&docker, name, &format!("apache/kafka:{tag}"), &script);
        docker.wait_for_log(name, READY);
        let settings = docker.exec(name, TOPIC_SETTINGS);
        assert!(settings.contains(&format!(" {key}={limit} ")), "{name}: {settings}");
        // Only legacy.clients.enable lists the keys of Kafka 3.
        assert_eq!(settings.contains(" message.format.version="), tag == "3.9.0", "{name}");
    }
}

#[test]
fn the_image_of_quarkus_takes_properties_of_java() {
    let docker = Docker::start(&[], None);
    let script = "/work/kafka -Dkafka.advertised.listeners=PLAINTEXT://native:9092";
    launch_script(&docker, "native", "quay.io/ogunalp/kafka-native:latest", script);
    docker.wait_for_log("native", "Kafka broker started");
    docker.exec(
        "native",
        "kafka-broker-api-versions --bootstrap-server localhost:9092 | grep native:9092",
    );
}

#[test]
fn each_server_of_an_ensemble_leads_to_all_brokers() {
    let docker = Docker::start(&[], None);
    let servers = "ZOO_SERVERS=server.1=z1:2888:3888;2181 server.2=z2:2888:3888;2181";
    for (name, image, variable) in [
        ("z1", "zookeeper", servers),
        ("z2", "zookeeper", servers),
        (
            "registry",
            "cp-schema-registry:5.5.3",
            "SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL=z2:2181",
        ),
        ("a", "debezium/kafka:2.7", "ZOOKEEPER_CONNECT=z1:2181"),
        ("b", "ubuntu/kafka", "ZOOKEEPER_HOST=z2"),
    ] {
        docker.launch(name, &in_network(image, &[variable]));
    }
    launch_script(&docker, "init", "cp-kafka:6.2.0", "sleep infinity");
    let script = "cub kafka-ready -z z2:2181 2 60
        kafka-topics --zookeeper z2:2181,z1:2181 --create --topic orders --replication-factor 2
        kafka-configs --zookeeper=z1 --alter --topic orders --add-config retention.ms=5";
    assert!(docker.exec("init", script).contains("Created topic orders"));
    docker.wait_for_log("registry", "Server started");
    let ids =
        "zkServer.sh status >/dev/null; zookeeper-shell localhost:2181 ls /brokers/ids | tail -1";
    assert_eq!(docker.exec("z2", ids), "[1, 1001]\n");
    docker.ask("POST /containers/a/kill");
    assert_eq!(docker.exec("z2", ids), "[1001]\n");
}

#[test]
fn a_user_is_created_in_zookeeper_before_a_broker_with_an_authorizer_starts() {
    let docker = Docker::start(&[], None);
    docker.launch("zk", &in_network("bitnami/zookeeper", &[]));
    let script = "kafka-configs --zookeeper zk --alter --entity-type users --entity-name eve --add-config 'SCRAM-SHA-256=[password=a]'
        export KAFKA_CFG_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer
        KAFKA_CFG_ZOOKEEPER_CONNECT=zk KAFKA_CFG_SUPER_USERS=User:ANONYMOUS /run.sh";
    launch_script(&docker, "kafka", "bitnami/kafka:3.7", script);
    docker.wait_for_log("kafka", READY);
    docker.exec("kafka", "kafka-configs --zookeeper zk --describe --entity-type users | grep eve");
}

#[test]
fn zookeeper_lists_a_broker_only_when_it_can_get_replicas() {
    let docker = Docker::start(&[], None);
    let broker = in_network("ubuntu/kafka", &["ZOOKEEPER_HOST=zk"]);
    docker.launch("zk", &in_network("zookeeper", &[]));
    docker.launch("first", &broker);
    docker.wait_for_log("first", READY);
    docker.ask("POST /containers/zk/pause");
    docker.launch("second", &broker);
    assert_eq!(docker.exec("first", "cub kafka-ready -z zk:2181 2 1 || echo waits"), "waits\n");
    docker.ask("POST /containers/zk/unpause");
    docker.exec("first", "cub kafka-ready -z zk:2181 2 60");
}

#[test]
fn a_client_of_zookeeper_gets_a_session_without_data() {
    let docker = Docker::start(&[], None);
    docker.launch("zk", &in_network("zookeeper", &[]));
    docker.wait_for_log("zk", "binding to port");
    let mut client = TcpStream::connect(docker.address("zk", 2181)).expect("it is published");
    // It returns the numbers in the response.
    let mut ask = |numbers: &[i32], response_bytes: usize| {
        let request = Vec::from_iter(numbers.iter().flat_map(|number| number.to_be_bytes()));
        let frame = [&(request.len() as u32).to_be_bytes(), &request[..]].concat();
        let mut response = vec![0; 4 + response_bytes];
        client
            .write_all(&frame)
            .and_then(|()| client.read_exact(&mut response))
            .expect("it answers");
        Vec::from_iter(response[4..].as_chunks().0.iter().copied().map(i32::from_be_bytes))
    };
    let [_, timeout_ms, _, session, ..] = ask(&[0, 0, 0, 10_000, 0, 0, 0], 37)[..] else {
        panic!()
    };
    assert!(timeout_ms > 0 && session != 0);
    let (ping, get_data, unimplemented) = (11, 4, -6);
    assert_eq!(ask(&[-2, ping], 16), [-2, 0, 0, 0]);
    assert_eq!(ask(&[1, get_data], 16), [1, 0, 0, unimplemented]);
    docker.exec("zk", "echo ruok | nc localhost 2181 | grep imok");
}
