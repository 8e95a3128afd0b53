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
use std::fs;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use kraft_platform::stand_in::StandIn;

use super::context::{Context, Status, unsupported};
use super::node::keep_running;
use crate::container::files::dir_of;

const DEFAULT_CLIENT_PORT: u16 = 2181;
/// The id of the controller is above those of brokers.
const CONTROLLER_ID: &str = "99999";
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
/// Containers may start side by side. Kafka waits as long: `zookeeper.connection.timeout.ms`.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(18);
const POLL: Duration = Duration::from_millis(20);

/// `zookeeper-server-start`
pub(super) fn run(context: &Context) -> Status {
    let port = client_port(context);
    let listener = context.container.bind(port)?;
    // Tests wait for the end of this line in ZooKeeper's log.
    let started = format!("kraft stands in for ZooKeeper, binding to port 0.0.0.0/0.0.0.0:{port}");
    context.print_line(&started)?;
    let probe_context = context.clone();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let _ = answer_probe(&probe_context, client);
        }
    });

    let mut controller = context.clone();
    controller.variables = wait_for_broker_settings(context)?;
    controller.set("KAFKA_PROCESS_ROLES", "controller");
    controller.set("KAFKA_NODE_ID", CONTROLLER_ID);
    controller.set("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER");
    controller.set("KAFKA_LISTENERS", &format!("CONTROLLER://:{CONTROLLER_PORT}"));
    // The broker names the authorizer for ZooKeeper, and KRaft has another one.
    if let Some(authorizer) = controller.variables.get_mut("KAFKA_AUTHORIZER_CLASS_NAME") {
        *authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned();
    }
    keep_running(controller, &["node", "--from-environment"])
}

fn client_port(context: &Context) -> u16 {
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

/// Answers the commands of four letters with which health checks ask ZooKeeper.
fn answer_probe(context: &Context, mut client: TcpStream) -> io::Result<()> {
    let mut request = [0; 64];
    client.set_read_timeout(Some(Duration::from_secs(1)))?;
    let length = client.read(&mut request)?;
    match request[..length].trim_ascii() {
        b"" => {}
        b"ruok" => client.write_all(b"imok")?,
        b"srvr" | b"stat" => {
            client.write_all(b"Zookeeper version: none, kraft stands in\nMode: standalone\n")?;
        }
        _ => context.print_error(&unsupported("clients of ZooKeeper").to_string()),
    }
    Ok(())
}

/// Gives a broker the controller of its ZooKeeper, if that is another stand-in. Otherwise the broker
/// keeps its variables, and is its own controller.
pub(super) fn join(broker: &mut Context) -> io::Result<()> {
    let Some(host) = zookeeper_host(broker) else { return Ok(()) };
    // A name with a dot is no container, so it is not waited for.
    wait_until(&|| broker.container.host(&host).is_some() || host.contains('.'));
    let Some(zookeeper) = broker.container.host(&host) else { return Ok(()) };
    if zookeeper == broker.container {
        return Ok(());
    }
    let voters = format!("{CONTROLLER_ID}@{host}:{CONTROLLER_PORT}");
    broker.set("KAFKA_CONTROLLER_QUORUM_VOTERS", &voters);
    if matches!(setting(broker, "BROKER_ID"), None | Some("-1")) {
        let id = generate_id(&zookeeper, &broker.container)?;
        broker.set("KAFKA_BROKER_ID", &id.to_string());
    }
    offer_settings(broker, &zookeeper)?;
    wait_until(&|| zookeeper.address(CONTROLLER_PORT).is_ok());
    Ok(())
}

/// The first host in `zookeeper.connect`, unless the broker is set up for KRaft.
fn zookeeper_host(broker: &Context) -> Option<String> {
    if setting(broker, "PROCESS_ROLES").is_some()
        || setting(broker, "CONTROLLER_QUORUM_VOTERS").is_some()
    {
        return None;
    }
    let servers = setting(broker, "ZOOKEEPER_CONNECT")?;
    servers.split([':', ',', '/']).next().map(str::to_owned)
}

/// A setting of the broker, under its usual variable or under Bitnami's.
fn setting<'a>(broker: &'a Context, name: &str) -> Option<&'a str> {
    let usual = broker.variables.get(&format!("KAFKA_{name}"));
    let of_bitnami = broker.variables.get(&format!("KAFKA_CFG_{name}"));
    usual.or(of_bitnami).map(String::as_str)
}

/// Claims the first free id, by a link from ZooKeeper's directory to the broker's. After a restart
/// the broker finds its link, and gets the same id.
fn generate_id(zookeeper: &StandIn, broker: &StandIn) -> io::Result<i32> {
    let mut id = FIRST_GENERATED_ID;
    loop {
        let link = dir_of(zookeeper).join(format!("broker-{id}"));
        if symlink(dir_of(broker), &link).is_ok() || fs::read_link(link)? == dir_of(broker) {
            return Ok(id);
        }
        id += 1;
    }
}

/// Leaves the broker's settings for the controller. The link lets them appear whole.
fn offer_settings(broker: &Context, zookeeper: &StandIn) -> io::Result<()> {
    let mut settings = broker.variables.clone();
    settings.retain(|name, _| !ONLY_FOR_BROKER.iter().any(|part| name.contains(part)));
    let file = dir_of(zookeeper).join(format!("{SETTINGS_LINK}-{}", std::process::id()));
    fs::write(&file, serde_json::to_vec(&settings)?)?;
    // Another broker may have been first.
    let _ = symlink(file, dir_of(zookeeper).join(SETTINGS_LINK));
    Ok(())
}

/// Waits for a condition, but goes on without it after [`CONNECTION_TIMEOUT`].
fn wait_until(holds: &dyn Fn() -> bool) {
    let began = Instant::now();
    while !holds() && began.elapsed() < CONNECTION_TIMEOUT {
        sleep(POLL);
    }
}
