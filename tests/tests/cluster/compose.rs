//! `kraft compose`.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::Value;

const SHOP: &str = include_str!("../../containers/shop.yaml");
const ORDERS: [&str; 4] = ["consume", "orders", "--from-beginning", "--exit-at-end"];

pub fn project(file: &str) -> Local {
    let local = Local::empty();
    write(&local, "compose.yaml", file);
    local
}

pub fn write(local: &Local, name: &str, text: &str) {
    fs::write(local.dir.path().join(name), text).expect("the directory is ours");
}

pub fn compose(local: &Local, arguments: &str) -> String {
    let arguments = Vec::from_iter(["compose"].into_iter().chain(arguments.split(' ')));
    String::from_utf8(local.run(&arguments)).expect("text")
}

fn get(local: &Local, service: &str, path: &str) -> String {
    get_at_host(local, service, "localhost", path)
}

/// The response at the first published port of a service, to a request that names this host.
pub fn get_at_host(local: &Local, service: &str, host: &str, path: &str) -> String {
    let rows = local.json(&["compose", "ps", service]);
    let (address, _) =
        rows[0]["ports"][0].as_str().and_then(|port| port.split_once("->")).expect("a port");
    let (mut server, mut response) =
        (TcpStream::connect(address).expect("it is published"), String::new());
    write!(server, "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")
        .expect("it reads");
    server.read_to_string(&mut response).expect("it responds");
    response
}

pub fn is_clean(local: &Local) -> bool {
    let projects = local.dir.path().join("state/kraft/compose");
    !local.cluster_dir().exists() && projects.read_dir().into_iter().flatten().count() == 0
}

#[test]
fn a_project_is_a_cluster_for_other_commands_and_keeps_its_volumes() {
    let (local, port) = (project(SHOP), kraft_tests::cluster::free_ports(1)[0]);
    let address = format!("localhost:{port}");
    write(&local, ".env", &format!("PORT={port}\n"));
    let said = compose(&local, "--profile all up --wait");
    for part in [
        &format!("bootstrap server {address}"),
        "live page in place of provectuslabs/kafka-ui",
        "docker compose --profile all up -d --no-deps database",
    ] {
        assert!(said.contains(part), "{said}");
    }
    assert!(compose(&local, "logs topics").contains("topics | Created topic orders"));
    assert!(
        compose(&local, "exec -T kafka kafka-topics --bootstrap-server kafka:29092 --list")
            .contains("orders")
    );
    assert!(get(&local, "ui", "/").contains("<title>kraft"));
    assert!(get(&local, "registry", "/subjects").starts_with("HTTP/1.1 200"));
    local.feed(&["produce", "orders", "-b", &address], b"kept\n");
    assert_eq!(
        local.run(&[&ORDERS[..], &["--group", "readers", "-b", &address]].concat()),
        b"kept\n"
    );

    local.run(&["kill", "--leader", "orders/0", "--stay-down"]);
    assert_eq!(local.json(&["status"])["nodes"][0]["state"], "held");
    assert_eq!(local.json(&["status"])["causes"][0]["next"], "start it with 'kraft restart 1'");
    assert!(local.failure(&["compose", "up", "-d", "kafka"]).1.contains("kraft restart 1"));
    local.run(&["restart", "1"]);
    local.run(&["kill", "--controller"]);
    local.run(&["wait"]);
    local.run(&["status", "--verify"]);
    assert!(local.failure(&["up", "--detach"]).1.contains("kraft compose down"));

    compose(&local, "down");
    compose(&local, "up --wait");
    assert_eq!(local.run(&ORDERS), b"kept\n");
    compose(&local, "down --volumes");
    assert!(is_clean(&local) && TcpStream::connect(&address).is_err());
}

#[test]
fn only_a_changed_service_is_replaced_and_a_killed_engine_is_cleared_away() {
    let local = project(
        "services: {kafka: {image: apache/kafka}, job: {image: apache/kafka, command: echo one}}",
    );
    compose(&local, "up --wait");
    let kafka = compose(&local, "ps -q kafka");
    write(&local, "compose.override.yaml", "services: {job: {command: echo two}}");
    compose(&local, "up --wait");
    assert_eq!(
        (compose(&local, "ps -q kafka"), compose(&local, "logs job")),
        (kafka, "job | two\n".to_owned())
    );

    let engine = local.json(&["status"])["supervisor_pid"].to_string();
    assert!(Command::new("kill").args(["-9", &engine]).status().expect("it runs").success());
    eventually("the node ends", || {
        local.json(&["status"])["nodes"][0]["pid"].is_null().then_some(())
    });
    compose(&local, "down");
    assert!(is_clean(&local));
}

#[test]
fn the_directory_of_another_cluster_stays_as_it_is() {
    let local = project("services: {kafka: {image: apache/kafka}}");
    fs::create_dir(local.cluster_dir()).expect("it is ours");
    write(&local, ".kraft/mine", "");
    assert!(compose(&local, "up -d").contains("only with --dir"));
    compose(&local, "down -v");
    assert_eq!(local.cluster_dir().read_dir().expect("it exists").count(), 1);
}

#[test]
fn a_failure_names_its_cause() {
    let taken = TcpListener::bind("127.0.0.1:0").expect("some port is free");
    let with_port = format!(
        "a: {{image: apache/kafka, ports: ['{}:9092']}}",
        taken.local_addr().expect("it is bound")
    );
    for (services, cause) in [
        ("a: {image: apache/kafka, ports: [90920]}", "line 2: '90920' is no port"),
        (
            "a: {image: '${IMAGE_OF_TEST:?name it}'}",
            "line 2: the variable IMAGE_OF_TEST needs a value. name it",
        ),
        ("a: {image: apache/kafka}\n  a: {}", "line 3: 'a' is in line 2 already"),
        ("a: {extends: a}", "leads in a circle"),
        ("a: {depends_on: [b]}\n  b: {depends_on: [a]}", "a -> b -> a"),
        (
            "a: {image: apache/kafka, volumes: ['data:/data']}",
            "'data' is not defined below 'volumes:'",
        ),
        ("a: {image: apache/kafka, env_file: absent.env}", "absent.env"),
        ("a: {image: apache/kafka, profiles: [events]}", "a: needs --profile events"),
        ("a: {image: apache/kafka, build: .}", "a: built from a Dockerfile"),
        (
            "a: {image: apache/kafka, restart: always, environment: [KAFKA_NUM_PARTITIONS=many]}",
            "many",
        ),
        ("a: {image: apache/kafka, command: keytool -list}", "does not support 'keytool -list'"),
        (
            "a: {image: apache/kafka, healthcheck: {test: 'false', interval: 1ms}}",
            "'a' is unhealthy",
        ),
        (
            "a: {image: apache/kafka, command: sh -c 'while true; do sleep 1.5; break; done; exit 3'}",
            "exit code 3",
        ),
        (&with_port, "is in use by"),
    ] {
        let local = project(&format!("services:\n  {services}\n"));
        let (code, error) = local.failure(&["compose", "up", "--wait"]);
        assert!(code == 1 && error.contains(cause), "{services}: {error}");
        compose(&local, "down");
        assert!(is_clean(&local), "{services}");
    }
}

#[test]
fn a_node_is_listed_while_its_container_writes_its_log() {
    let local = project(
        "services: {kafka: {image: apache/kafka, command: sh -c 'seq 100000 & /etc/kafka/docker/run'}}",
    );
    compose(&local, "up --wait");
    for _ in 0..10 {
        assert!(compose(&local, "ps").contains("Up "));
    }
}

/// Drops what only real containers need, and keys without a value.
fn essence(value: &Value) -> Value {
    const UNUSED: [&str; 5] = ["mode", "bind", "volume", "read_only", "restart"];
    match value {
        Value::Array(items) => items.iter().map(essence).collect(),
        Value::Object(keys) => {
            let is_used = |(key, value): &(&String, &Value)| {
                !UNUSED.contains(&key.as_str()) && (!value.is_null() || *key == "default")
            };
            keys.iter().filter(is_used).map(|(key, value)| (key.clone(), essence(value))).collect()
        }
        Value::Null => serde_json::json!({}),
        other => other.clone(),
    }
}

#[test]
fn files_mean_what_they_mean_to_dockers_compose() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("containers/meaning")
        .canonicalize()
        .expect("it exists");
    let recorded = fs::read_to_string(dir.join("docker.json")).expect("it is committed");
    let recorded = recorded.replace("PROJECT_DIR", &dir.to_string_lossy());
    let docker: Value = serde_json::from_str(&recorded).expect("JSON");
    let local = Local::empty();
    let output = local
        .command(&["compose", "config"])
        .current_dir(dir.join("base"))
        .env_clear()
        .output()
        .expect("it runs");
    let warnings = String::from_utf8_lossy(&output.stderr);
    let kraft: Value = serde_json::from_slice(&output.stdout).expect(&warnings);
    assert_eq!(kraft["name"], docker["name"]);
    assert_eq!(essence(&kraft["services"]), essence(&docker["services"]));
    assert!(warnings.contains("the command ends at '&'"), "{warnings}");
}

#[test]
fn records_without_a_volume_stay_until_down() {
    let local = project(
        "services:
           zookeeper: {image: zookeeper}
           kafka: {image: wurstmeister/kafka, environment: ['KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181']}
           topics:
             image: wurstmeister/kafka
             command: sh -c 'kafka-topics --bootstrap-server kafka:9092 --create --topic orders; tail -f /dev/null'
             volumes: ['kept:/kept']\nvolumes: {kept: {external: true}}",
    );
    compose(&local, "up --wait");
    local.feed(&["produce", "orders"], b"kept\n");
    let changes: [&dyn Fn(); 3] = [
        &|| write(&local, "compose.override.yaml", "services: {zookeeper: {environment: [A=1]}}"),
        &|| drop(local.run(&["down"])),
        &|| fs::rename(local.cluster_dir(), local.dir.path().join("gone")).expect("it is ours"),
    ];
    for (number, change) in changes.iter().enumerate() {
        change();
        compose(&local, "up --wait");
        local.run(&["topics", "create", &number.to_string()]);
        assert_eq!(local.run(&ORDERS), b"kept\n", "{number}");
    }
    assert!(compose(&local, "down -v").contains("external volumes stay"));
    compose(&local, "up --wait");
    assert_eq!(local.run(&ORDERS), b"");
}

#[test]
fn an_option_that_is_left_out_causes_a_warning() {
    let local = project(
        "services:
  kafka:
    image: apache/kafka
    ports: ['127.0.0.2:1:1', '127.0.0.1:2:2']
    volumes: [{type: volume, source: data, target: /data, volume: {subpath: one}}]
    post_start: [{command: ls, working_dir: /data}]
volumes: {data: {driver_opts: {o: bind}}, unused: {driver_opts: {o: bind}}}",
    );
    let said = String::from_utf8(local.output(&["compose", "config"]).stderr).expect("text");
    let expected = ["not on 127.0.0.2", "'subpath'", "'working_dir'", "'driver_opts'"];
    assert_eq!(said.lines().count(), expected.len(), "{said}");
    assert!(said.lines().zip(expected).all(|(line, end)| line.ends_with(end)), "{said}");
}

#[test]
fn services_get_their_configs_secrets_hooks_and_replicas() {
    let local = project(
        "services:
  kafka:
    image: apache/kafka
    post_start: [{command: 'kafka-topics.sh --bootstrap-server localhost:9092 --create --topic hooked'}]
  job:
    image: apache/kafka
    command: cat /greeting /run/secrets/word
    configs: [greeting]
    secrets: [word]
    deploy: {replicas: 2}
configs: {greeting: {content: 'hello '}}
secrets: {word: {file: word}}",
    );
    write(&local, "word", "world\n");
    compose(&local, "up --wait");
    assert_eq!(compose(&local, "logs job").matches("hello world").count(), 2);
    local.run(&["topics", "describe", "hooked"]);
}
