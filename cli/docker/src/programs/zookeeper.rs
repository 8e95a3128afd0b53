//! The stand-in for ZooKeeper, which runs the controller of the brokers that name it.
//!
//! kraft has no mode with ZooKeeper. But brokers that share a ZooKeeper must be one cluster, of which
//! a test may stop any broker. So that container becomes their KRaft controller:
//!
//! 1. [`run`] answers probes such as `ruok`, and waits for a broker.
//! 2. Each broker calls [`join`], which makes that container its quorum. The first broker also leaves
//!    its settings in that container's directory.
//! 3. [`run`] starts a controller with these settings, because with ZooKeeper a broker's settings
//!    are also the controller's, such as `num.partitions`.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::thread::{self, sleep};
use std::{fs, io};

use kraft_platform::stand_in::StandIn;
use kraft_shell::{Context, Status};

use super::node::keep_running;
use super::settings::{Settings, properties, variable};
use super::zookeeper_notes::CONTROLLER_ID;
use super::zookeeper_notes::{Broker, Leader, POLL, note_leader, wait_until};
use super::zookeeper_port;

const DEFAULT_CLIENT_PORT: u16 = 2181;
const CONTROLLER_PORT: u16 = 9190;
/// Kafka generates the ids of brokers from this one on.
const FIRST_GENERATED_ID: i32 = 1001;
/// The name of a link to the file with the variables of the first broker.
const SETTINGS_LINK: &str = "settings-of-broker";
/// A variable with one of these in its name is the broker's own, and not for the controller.
const ONLY_FOR_BROKER: [&str; 15] = [
    "LISTENER",
    "ADVERTISED",
    "_PORT",
    "HOST_NAME",
    "BROKER_ID",
    "NODE_ID",
    "ZOOKEEPER",
    "INTER_BROKER",
    "SSL",
    "TLS",
    "SASL",
    "SCRAM",
    "_OPTS",
    "KAFKA_CLIENT_",
    "KAFKA_CREATE_TOPICS",
];

/// `zookeeper-server-start [FILE]`. Only the port matters in the file.
pub(super) fn run(context: &Context, files: &[&str]) -> Status {
    note_leader(context);
    let of_file =
        files.iter().find_map(|file| properties(context, file).get("clientPort")?.parse().ok());
    let port = of_file.unwrap_or_else(|| client_port(context));
    let listener = context.container.bind(port)?;
    // Tests wait for the end of this line in ZooKeeper's log.
    let started = format!("kraft stands in for ZooKeeper, binding to port 0.0.0.0/0.0.0.0:{port}");
    context.print_line(&started)?;
    let probe_context = context.clone();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let context = probe_context.clone();
            // The client sees a failure as the end of its connection.
            let _ = thread::Builder::new().spawn(move || zookeeper_port::serve(&context, client));
        }
    });

    let mut controller = context.clone();
    controller.variables = wait_for_broker_settings(context)?;
    controller.set("KAFKA_PROCESS_ROLES", "controller");
    controller.set("KAFKA_NODE_ID", CONTROLLER_ID);
    controller.set("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER");
    controller.set("KAFKA_LISTENERS", &format!("CONTROLLER://:{CONTROLLER_PORT}"));
    // The broker names the authorizer for ZooKeeper, and KRaft has another one.
    for (name, authorizer) in &mut controller.variables {
        if name.ends_with("_AUTHORIZER_CLASS_NAME") && !authorizer.is_empty() {
            *authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned();
        }
    }
    keep_running(controller, &["node", "--from-environment"])
}

pub(super) fn client_port(context: &Context) -> u16 {
    // These are the variables of Confluent's and Bitnami's images.
    for name in ["ZOOKEEPER_CLIENT_PORT", "ZOO_PORT_NUMBER"] {
        if let Ok(port) = context.variable(name).parse() {
            return port;
        }
    }
    DEFAULT_CLIENT_PORT
}

fn wait_for_broker_settings(context: &Context) -> io::Result<BTreeMap<String, String>> {
    loop {
        if let Ok(json) = fs::read(context.private_path(SETTINGS_LINK)) {
            return Ok(serde_json::from_slice(&json)?);
        }
        sleep(POLL);
    }
}

/// Gives a broker the controller of its ZooKeeper, if that is another stand-in. Otherwise the broker
/// keeps its variables, and is its own controller.
pub(super) fn join(broker: &mut Context, settings: &Settings) -> io::Result<()> {
    let is_kraft = ["process.roles", "controller.quorum.voters"]
        .iter()
        .any(|key| settings.value(broker, key).is_some());
    let address = settings.value(broker, "zookeeper.connect").filter(|_| !is_kraft);
    let Some(leader) = address.and_then(|address| Leader::at(broker, &address)) else {
        return Ok(());
    };
    let zookeeper = &leader.container;
    if *zookeeper != broker.container {
        let voters = format!("{CONTROLLER_ID}@{}:{CONTROLLER_PORT}", leader.host);
        broker.set("KAFKA_CONTROLLER_QUORUM_VOTERS", &voters);
        if matches!(settings.node_id(broker).as_deref(), None | Some("-1")) {
            let id = generate_id(zookeeper, &broker.container)?;
            broker.set("KAFKA_BROKER_ID", &id.to_string());
        }
        offer_settings(broker, settings, zookeeper)?;
        wait_until(broker, &|| zookeeper.address(CONTROLLER_PORT).is_ok());
    }
    leader.register(&Broker {
        id: settings.node_id(broker).unwrap_or("1".to_owned()),
        container_dir: broker.container.dir().to_owned(),
        open_address: settings.open_address(broker),
    })?;
    broker.set("KAFKA_ADD_SCRAM", &(leader.first_users() + broker.variable("KAFKA_ADD_SCRAM")));
    Ok(())
}

/// Claims the first free id, by a link from ZooKeeper's directory to the broker's. After a restart
/// the broker finds its link, and gets the same id.
fn generate_id(zookeeper: &StandIn, broker: &StandIn) -> io::Result<i32> {
    let mut id = FIRST_GENERATED_ID;
    loop {
        let link = zookeeper.dir().join(format!("broker-{id}"));
        if symlink(broker.dir(), &link).is_ok() || fs::read_link(link)? == broker.dir() {
            return Ok(id);
        }
        id += 1;
    }
}

/// Leaves the broker's settings for the controller. The link lets them appear whole.
fn offer_settings(broker: &Context, given: &Settings, zookeeper: &StandIn) -> io::Result<()> {
    let mut settings = broker.variables.clone();
    for key in given.of_file.keys().chain(given.overrides.keys()) {
        settings.insert(variable("KAFKA_", key), given.value(broker, key).unwrap_or_default());
    }
    settings.retain(|name, _| !ONLY_FOR_BROKER.iter().any(|part| name.contains(part)));
    let file = zookeeper.dir().join(format!("{SETTINGS_LINK}-{}", std::process::id()));
    fs::write(&file, serde_json::to_vec(&settings)?)?;
    // Another broker may have been first.
    let _ = symlink(file, zookeeper.dir().join(SETTINGS_LINK));
    Ok(())
}
