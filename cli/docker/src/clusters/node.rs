//! The node's side: it adapts its configuration to its stand-in, and reports to the engine.

use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;

use kraft_config::effective::Effective;
use kraft_config::{ListenerTls, NodeConfig};
use kraft_local::cluster::{DISK_RESERVE_BYTES, ProcessId};
use kraft_model::access::Principal;
use kraft_model::metadata::Image;
use kraft_model::metadata::{Endpoint, SecurityProtocol};
use kraft_model::{NodeId, Secret};
use kraft_output::{Context, Failure, warn};
use kraft_platform::stand_in::{StandIn, is_own_address};
use kraft_tls::ClientAuth;

use super::messages::{Arrival, OwnLogin, SOCKET, Welcome};
use crate::container::needs::{Address, Needs};
use crate::container::node::{advertise_offered_ports, note_process};
use crate::overview::Listener;
use crate::ports::PortMapping;

/// The name of the listener for kraft's own commands.
const LISTENER: &str = "KRAFT_RUN";
/// No configuration uses this port of a container.
const OWN_CONTROLLER_PORT: u16 = 1;

/// Prepares the configuration of a node that is about to start. Outside of a stand-in it does nothing.
///
/// If it returns a connection, the node keeps that open: its end tells the engine that the node has
/// ended.
pub fn enlist(config: &mut NodeConfig) -> Result<Option<UnixStream>, Failure> {
    let Some(container) = StandIn::of_this_process() else { return Ok(None) };
    let unusable = || "cannot use the container's directory".to_owned();
    note_process(container).doing(unusable)?;
    advertise_offered_ports(container, config).doing(unusable)?;
    config.min_free_bytes.get_or_insert(DISK_RESERVE_BYTES);
    needs_of(config).note(container).doing(unusable)?;
    for closure in &config.closed_logins {
        // `kraft compose up` shows the lines that begin so.
        // Still true: a client of a closed listener gets an error, and nobody gets in more easily.
        warn(closure);
    }

    let socket = container.dir().with_file_name(SOCKET);
    name_controller_port(container, config);
    let arrival = arrival(container, config)?;
    let (connection, welcome) =
        report(&socket, &arrival).doing(|| "cannot tell kraft's engine of this node".to_owned())?;
    let Some(welcome) = welcome else { return Ok(None) };
    config.faults = Some(welcome.faults_dir);
    if let Some(ports) = welcome.listener {
        add_listener(config, ports, welcome.login);
    }
    Ok(Some(connection))
}

/// A majority of the voters, or with a dynamic quorum one of its bootstrap servers.
fn needs_of(config: &NodeConfig) -> Needs {
    let address = |host: &String| Address { host: host.clone(), port: None };
    let voters = Vec::from_iter(config.voters.iter().map(|voter| address(&voter.host)));
    let (addresses, count) = match voters.len() {
        0 => (config.bootstrap_servers.iter().map(|(host, _)| address(host)).collect(), 1),
        all => (voters, all / 2 + 1),
    };
    let what = match addresses.len() {
        1 => "its controller".to_owned(),
        all => format!("{count} of its {all} controllers"),
    };
    Needs { what, addresses, count }
}

/// A broker that is its own controller leaves that port to the system, but kraft's commands must find it.
fn name_controller_port(container: &StandIn, config: &mut NodeConfig) {
    let [voter] = &mut config.voters[..] else { return };
    if voter.port != 0 || container.dir().join("host-network").exists() {
        return;
    }
    voter.port = OWN_CONTROLLER_PORT;
    for endpoint in config.listeners.iter_mut().chain(&mut config.advertised_listeners) {
        if config.controller_listeners.contains(&endpoint.listener) {
            endpoint.port = OWN_CONTROLLER_PORT;
        }
    }
}

fn arrival(container: &StandIn, config: &NodeConfig) -> Result<Arrival, Failure> {
    let mut controller_hosts = Vec::new();
    for voter in &config.voters {
        controller_hosts.push(voter.host.clone());
    }
    for (host, _port) in &config.bootstrap_servers {
        controller_hosts.push(host.clone());
    }
    controller_hosts.retain(|host| !is_own_address(host));
    let (mut controller_port, mut listeners) = (None, Vec::new());
    for bound in &config.listeners {
        let mut advertised = config.advertised_listeners.iter();
        if config.controller_listeners.contains(&bound.listener) {
            controller_port.get_or_insert(bound.port);
        } else if let Some(advertised) = advertised.find(|other| other.listener == bound.listener) {
            listeners.push(Listener {
                name: bound.listener.clone(),
                container_port: bound.port,
                advertised_host: advertised.host.clone(),
                advertised_port: advertised.port,
            });
        }
    }
    let formatted = kraft_local::storage::read(&config.metadata_log_dir)?;
    let NodeId(node_id) = config.node_id;
    Ok(Arrival {
        container_dir: container.dir().to_owned(),
        process: ProcessId::of(std::process::id()),
        node_id,
        cluster_id: formatted.map(|meta| meta.cluster_id).unwrap_or_default(),
        is_broker: config.roles.broker,
        asks_all_clients: config.roles.broker
            && listeners.iter().all(|listener| asks(config, &listener.name)),
        default_replication_factor: config
            .default_replication_factor
            .unwrap_or(1)
            .unsigned_abs()
            .into(),
        controller_hosts,
        controller_port,
        listeners,
        data_dir: config.metadata_log_dir.clone(),
        flushes_before_ack: Effective { image: &Image::default(), config }.flushes_before_ack(""),
        serves_legacy_clients: config.legacy_clients,
    })
}

fn report(socket: &Path, arrival: &Arrival) -> io::Result<(UnixStream, Option<Welcome>)> {
    let mut connection = UnixStream::connect(socket)?;
    writeln!(connection, "{}", serde_json::to_string(arrival)?)?;
    let mut line = String::new();
    BufReader::new(&connection).read_line(&mut line)?;
    Ok((connection, serde_json::from_str(&line)?))
}

fn asks(config: &NodeConfig, listener: &str) -> bool {
    let demands_certificate = |tls: &ListenerTls| tls.settings.client_auth == ClientAuth::Required;
    config.sasl.contains_key(listener) || config.tls.get(listener).is_some_and(demands_certificate)
}

/// Adds the listener for kraft's commands, which lack the test's credentials. It is open only beside another open one.
fn add_listener(config: &mut NodeConfig, ports: PortMapping, login: Option<OwnLogin>) {
    let protocol =
        if login.is_some() { SecurityProtocol::SaslPlaintext } else { SecurityProtocol::Plaintext };
    if let Some(OwnLogin { user, password }) = login {
        if let Some(access) = &mut config.access {
            access.super_users.push(Principal::user(&user));
        }
        config.require_login(LISTENER, user, Secret::new(password));
    }
    let endpoint = |port| Endpoint {
        listener: LISTENER.to_owned(),
        host: "127.0.0.1".to_owned(),
        port,
        protocol,
    };
    config.listeners.push(endpoint(ports.container_port));
    config.advertised_listeners.push(endpoint(ports.host_port));
}
