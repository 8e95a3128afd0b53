//! The stand-in for ZooKeeper. It answers probes, and runs the controller of the brokers that name it. So they are one
//! cluster, and a test may stop any of them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use kraft_platform::stand_in::StandIn;

use super::context::{Context, Status, unsupported};
use super::node::serve;

/// Above the ids of brokers.
const CONTROLLER_ID: &str = "99999";
const CONTROLLER_PORT: u16 = 9190;
/// A link to the variables of the first broker. With ZooKeeper these are also the controller's, such as `num.partitions`.
const SETTINGS: &str = "settings-of-broker";
/// Parts of the names of variables that are only the broker's own.
const OF_BROKER: [&str; 15] = [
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
const PATIENCE: Duration = Duration::from_secs(18);
const POLL: Duration = Duration::from_millis(20);

pub(super) fn run(context: &Context) -> Status {
    let port = ["ZOOKEEPER_CLIENT_PORT", "ZOO_PORT_NUMBER"]
        .iter()
        .find_map(|it| context.variable(it).parse().ok())
        .unwrap_or(2181);
    let (listener, mut context, own) =
        (context.container.bind(port)?, context.clone(), context.clone());
    context.print(&format!(
        "kraft stands in for ZooKeeper, binding to port 0.0.0.0/0.0.0.0:{port}\n"
    ))?;
    thread::spawn(move || {
        listener.incoming().flatten().for_each(|client| drop(answer(&own, client)))
    });
    let settings = loop {
        match fs::read(context.container.0.join(SETTINGS)) {
            Ok(settings) => break settings,
            Err(_) => sleep(POLL),
        }
    };
    context.variables = serde_json::from_slice(&settings)?;
    context.set("KAFKA_PROCESS_ROLES", "controller");
    context.set("KAFKA_NODE_ID", CONTROLLER_ID);
    context.set("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER");
    context.set("KAFKA_LISTENERS", &format!("CONTROLLER://:{CONTROLLER_PORT}"));
    if context.variables.remove("KAFKA_AUTHORIZER_CLASS_NAME").is_some() {
        context.set(
            "KAFKA_AUTHORIZER_CLASS_NAME",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        );
    }
    serve(context, &["node", "--from-environment"])
}

fn answer(context: &Context, mut client: TcpStream) -> io::Result<()> {
    let mut request = [0; 64];
    client.set_read_timeout(Some(Duration::from_secs(1)))?;
    let length = client.read(&mut request)?;
    match request[..length].trim_ascii() {
        b"" => {}
        b"ruok" => client.write_all(b"imok")?,
        b"srvr" | b"stat" => {
            client.write_all(b"Zookeeper version: none, kraft stands in\nMode: standalone\n")?
        }
        _ => context.complain(&unsupported("clients of ZooKeeper").to_string()),
    }
    Ok(())
}

/// Gives a broker the controller of its ZooKeeper, if that is another stand-in. Otherwise it is its own controller.
pub(super) fn join(broker: &mut Context) -> io::Result<()> {
    let key = |name: &str| {
        ["KAFKA_", "KAFKA_CFG_"]
            .iter()
            .find_map(|prefix| broker.variables.get(&format!("{prefix}{name}")))
    };
    let has_quorum = key("PROCESS_ROLES").or(key("CONTROLLER_QUORUM_VOTERS")).is_some();
    let Some(servers) = key("ZOOKEEPER_CONNECT").filter(|_| !has_quorum) else { return Ok(()) };
    let host = servers.split([':', ',', '/']).next().unwrap_or_default().to_owned();
    let has_id = key("BROKER_ID").is_some_and(|id| id != "-1");
    wait_until(&|| broker.container.host(&host).is_some() || host.contains('.'));
    let Some(zookeeper) = broker.container.host(&host).filter(|it| *it != broker.container) else {
        return Ok(());
    };
    broker.set(
        "KAFKA_CONTROLLER_QUORUM_VOTERS",
        &format!("{CONTROLLER_ID}@{host}:{CONTROLLER_PORT}"),
    );
    if !has_id {
        broker.set("KAFKA_BROKER_ID", &generated_id(&zookeeper, &broker.container)?.to_string());
    }
    let shared = BTreeMap::from_iter(
        broker.variables.iter().filter(|it| !OF_BROKER.iter().any(|part| it.0.contains(part))),
    );
    let file = zookeeper.0.join(format!("{SETTINGS}-{}", std::process::id()));
    fs::write(&file, serde_json::to_vec(&shared)?)?;
    // Another broker may have been first.
    let _ = symlink(file, zookeeper.0.join(SETTINGS));
    wait_until(&|| zookeeper.address(CONTROLLER_PORT).is_ok());
    Ok(())
}

/// From 1001 on, as in Kafka, and the same after a restart.
fn generated_id(zookeeper: &StandIn, broker: &StandIn) -> io::Result<i32> {
    let mut id = 1001;
    loop {
        let link = zookeeper.0.join(format!("broker-{id}"));
        if symlink(&broker.0, &link).is_ok() || fs::read_link(link)? == broker.0 {
            return Ok(id);
        }
        id += 1;
    }
}

fn wait_until(holds: &dyn Fn() -> bool) {
    let began = Instant::now();
    while !holds() && began.elapsed() < PATIENCE {
        sleep(POLL);
    }
}
