//! What the stand-in for ZooKeeper knows: the leader of its ensemble, its brokers and first users.
//!
//! The notes are files in its directory, so other containers read them without ZooKeeper's protocol.

use std::io::Write;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{fs, io};

use kraft_platform::stand_in::{StandIn, is_own_address};
use kraft_shell::Context;
use kraft_text::HostPort;
use serde::{Deserialize, Serialize};

use crate::container::files::READY_MARK;

/// The id of the controller is above those of brokers.
pub(super) const CONTROLLER_ID: &str = "99999";
/// The target of this link is the name of the ensemble's first server, or `localhost`.
const LEADER_LINK: &str = "leader";
const BROKERS_DIR: &str = "brokers";
/// This file has lines for `KAFKA_ADD_SCRAM`.
const USERS_FILE: &str = "users";
/// Containers may start side by side. Kafka waits as long: `zookeeper.connection.timeout.ms`.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(18);
pub(super) const POLL: Duration = Duration::from_millis(20);

/// The first server of an ensemble, which has the notes and the controller for all.
pub(super) struct Leader {
    pub host: String,
    pub container: StandIn,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Broker {
    pub id: String,
    pub container_dir: PathBuf,
    /// The address of a listener that asks for nothing, as ZooKeeper does.
    pub open_address: Option<String>,
}

/// Notes the first server in `a:2888:3888;b:2888:3888` or `server.1=a:2888:3888;2181 server.2=...`.
pub(super) fn note_leader(zookeeper: &Context) {
    let list =
        [zookeeper.variable("ZOOKEEPER_SERVERS"), zookeeper.variable("ZOO_SERVERS")].concat();
    let servers = Vec::from_iter(
        list.split([';', ',', ' ', '=', '\n']).filter(|word| word.matches(':').count() > 1),
    );
    let leader = if servers.len() > 1 { first_server(servers[0]).0 } else { "localhost" };
    // After a restart the link exists.
    let _ = symlink(leader, zookeeper.private_path(LEADER_LINK));
}

/// The first host and its port in an address such as `a:2181,b:2181/kafka`.
pub(super) fn first_server(address: &str) -> (&str, &str) {
    let server = address.split([',', '/']).next().unwrap_or_default();
    let (host, port) = HostPort::split(server);
    (host, port.unwrap_or("2181"))
}

pub(super) fn has_had_brokers(zookeeper: &StandIn) -> bool {
    zookeeper.dir().join(BROKERS_DIR).exists()
}

impl Leader {
    /// Returns `None` if the address leads to no stand-in.
    pub(super) fn at(context: &Context, address: &str) -> Option<Leader> {
        let named = Leader::named(context, first_server(address).0)?;
        let link = named.container.dir().join(LEADER_LINK);
        wait_until(context, &|| link.is_symlink() || named.container == context.container);
        let first = fs::read_link(link).unwrap_or_default().display().to_string();
        if is_own_address(&first) {
            Some(named)
        } else {
            Leader::named(context, &first).or(Some(named))
        }
    }

    fn named(context: &Context, host: &str) -> Option<Leader> {
        // A name with a dot is no container, so it is not waited for.
        wait_until(context, &|| context.container.host(host).is_some() || host.contains('.'));
        Some(Leader { host: host.to_owned(), container: context.container.host(host)? })
    }

    pub(super) fn register(&self, broker: &Broker) -> io::Result<()> {
        // An earlier start may have left the mark.
        let _ = fs::remove_file(broker.container_dir.join(READY_MARK));
        let dir = self.container.dir().join(BROKERS_DIR);
        fs::create_dir_all(&dir)?;
        fs::write(
            dir.join(broker.container_dir.file_name().unwrap_or_default()),
            serde_json::to_vec(broker)?,
        )
    }

    /// Leaves users for the brokers to create. Returns `false` if a broker has come too early for that.
    pub(super) fn add_first_users(&self, lines: &str) -> io::Result<bool> {
        let dir = self.container.dir();
        fs::File::options()
            .create(true)
            .append(true)
            .open(dir.join(USERS_FILE))?
            .write_all(lines.as_bytes())?;
        Ok(!has_had_brokers(&self.container))
    }

    pub(super) fn first_users(&self) -> String {
        fs::read_to_string(self.container.dir().join(USERS_FILE)).unwrap_or_default()
    }

    /// The brokers that are ready and still listen, in the order of their ids.
    pub(super) fn brokers(&self) -> Vec<Broker> {
        let mut brokers = Vec::new();
        for file in
            fs::read_dir(self.container.dir().join(BROKERS_DIR)).into_iter().flatten().flatten()
        {
            let json = fs::read(file.path()).unwrap_or_default();
            brokers.extend(serde_json::from_slice(&json).ok().filter(Broker::is_ready));
        }
        brokers.sort_by_key(|broker| broker.id.parse::<i32>().ok());
        brokers
    }
}

impl Broker {
    fn is_ready(&self) -> bool {
        let container = StandIn(self.container_dir.clone());
        let listens = |port| container.address(port).and_then(TcpStream::connect).is_ok();
        self.container_dir.join(READY_MARK).exists() && container.ports().into_iter().any(listens)
    }
}

/// Waits for a condition, but goes on without it after [`CONNECTION_TIMEOUT`].
pub(super) fn wait_until(context: &Context, holds: &dyn Fn() -> bool) {
    let began = Instant::now();
    while !holds() && began.elapsed() < CONNECTION_TIMEOUT && context.sleep(POLL).is_ok() {}
}
