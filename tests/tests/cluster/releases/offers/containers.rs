//! The part of the [tour](super::tour) with `kraft compose` and `kraft up --docker-api`, which
//! 61297757 has added. Add steps, and do not change any.

use kraft_tests::eventually;

use super::http;
use super::observer::Observer;
use crate::releases::engine::{Engine, NO_REAL_ENGINE};
use crate::releases::program::write;

/// It has each key that `kraft compose config` prints.
const PROJECT: &str = "\
name: tour
services:
  kafka:
    image: apache/kafka
    container_name: broker
    hostname: kafka
    restart: on-failure
    environment: [KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1]
    ports: ['127.0.0.1::9092']
    volumes: [data:/var/lib/kafka/data]
    networks: {default: {aliases: [events]}}
    healthcheck: {test: 'true', interval: 1s, timeout: 10s, retries: 30}
  job:
    image: apache/kafka
    network_mode: service:kafka
    working_dir: /tmp
    entrypoint: [sh, -c]
    command: [echo done]
  failing:
    image: apache/kafka
    profiles: [faults]
    links: [kafka]
    extra_hosts: [outside=127.0.0.1]
    command: 'false'
  database:
    image: postgres
    ports: ['5432:5432']
volumes:
  data:
";

const BROKER: &str = r#"POST /containers/create?name=kafka {
    "Image": "apache/kafka", "Hostname": "kafka", "WorkingDir": "/tmp", "User": "kafka",
    "Env": ["KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1"], "Labels": {"owner": "tour"},
    "ExposedPorts": {"9092/tcp": {}},
    "Healthcheck": {"Test": ["CMD", "true"], "Interval": 100000000},
    "NetworkingConfig": {"EndpointsConfig": {"shop": {"Aliases": ["events"]}}},
    "HostConfig": {
        "Binds": ["data:/var/lib/kafka/data"], "PortBindings": {"9092/tcp": [{"HostPort": ""}]},
        "NetworkMode": "shop", "RestartPolicy": {"Name": "on-failure"}, "Memory": 0
    }
}"#;

const BEFORE_START: [&str; 8] = [
    "GET /version",
    "GET /info",
    "GET /images/apache/kafka/json",
    r#"POST /networks/create {"Name":"shop","Labels":{"owner":"tour"}}"#,
    "GET /networks/shop",
    r#"POST /volumes/create {"Name":"data","Labels":{"owner":"tour"}}"#,
    "GET /volumes",
    "GET /volumes/data",
];

const WHILE_HEALTHY: [&str; 14] = [
    "GET /containers/kafka/json",
    "GET /containers/json",
    r#"POST /containers/kafka/exec {"Cmd":["true"]}"#,
    "POST /containers/kafka/pause",
    "POST /containers/kafka/unpause",
    "POST /containers/kafka/rename?name=broker",
    "POST /containers/broker/restart?t=0",
    "POST /containers/broker/kill",
    "POST /containers/broker/wait",
    "POST /containers/prune",
    "POST /volumes/prune",
    "DELETE /volumes/data",
    "DELETE /networks/shop",
    "POST /networks/prune",
];

pub fn with_compose(observer: &mut Observer) {
    write(&observer.local.dir.path().join("compose.yaml"), PROJECT);
    if observer.run("compose --profile faults config").is_none() {
        return;
    }
    observer.run_all(&[
        "compose logs",
        "compose up --wait",
        "compose ps | --all",
        "compose logs job",
        "compose exec kafka true",
        "compose exec -T kafka false",
        "compose restart -t 0 kafka",
        "compose stop -t 0",
        "compose start kafka",
        "compose up --wait failing",
        "compose up --detach no-such-service",
        "compose down --volumes",
    ]);
}

pub fn with_lasting_engine(observer: &mut Observer) {
    observer.environment.push(("DOCKER_HOST", NO_REAL_ENGINE.into()));
    let Some(started) = observer.run("up --docker-api | --detach") else { return };
    let engine = Engine::of(&started);
    http::engine(observer, &engine, &BEFORE_START);
    engine.call(BROKER);
    http::engine(observer, &engine, &["POST /containers/kafka/start"]);
    eventually("the container is healthy", || {
        engine.call("GET /containers/kafka/json").contains("\"healthy\"").then_some(())
    });
    http::engine(observer, &engine, &WHILE_HEALTHY);
    observer.run("down --docker-api --delete");
}
