//! Listeners: their names and protocols, the addresses to bind, and those for other nodes and
//! clients.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kraft_base::secure::sasl::SaslSettings;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{Endpoint, SecurityProtocol};

use super::endpoint::{self, Listener};
use super::reader::Reader;
use super::sasl;
use super::tls::{self, ListenerTls, PeerTls};
use super::{Roles, Voter};

/// Why a listener that other hosts can reach is refused.
pub(super) const EXPOSED: &str = "other hosts could reach this without encryption; bind a loopback address (127.0.0.1, [::1], \
     localhost), or set allow.plaintext=true";

/// The listeners of a node with these roles.
#[derive(Default)]
pub(super) struct Listeners {
    pub bound: Vec<Endpoint>,
    pub advertised: Vec<Endpoint>,
    pub inter_broker: String,
    pub controllers: Vec<String>,
    pub tls: BTreeMap<String, ListenerTls>,
    pub sasl: BTreeMap<String, Arc<SaslSettings>>,
    pub peer_tls: Option<PeerTls>,
    /// Also of listeners that this node only dials.
    pub protocols: BTreeMap<String, SecurityProtocol>,
}

pub(super) fn read(reader: &mut Reader, roles: Roles) -> Listeners {
    let controllers = upper(reader.list("controller.listener.names"));
    let protocols = protocols(reader, &controllers);
    let bound = parsed(reader, "listeners", &protocols);
    check_names(reader, roles, &bound, &controllers);
    // Nodes of both roles may get the same keys. A controller does not know the brokers' listeners, and has no use for
    // such keys at its own, so it only warns.
    if roles.broker {
        let names = || bound.iter().map(|at| &at.listener).chain(&controllers);
        reader.check_listeners(|name| names().any(|it| it.eq_ignore_ascii_case(name)));
    }
    let peer_tls = tls::of_peers(reader);
    let is_of_peers = |name: &str| controllers.iter().any(|it| it == name);
    let tls = tls::of_listeners(reader, &bound, is_of_peers);
    let sasl = sasl::of_listeners(reader, &bound, is_of_peers);
    let is_encrypted = |at: &Endpoint| match is_of_peers(&at.listener) {
        true => peer_tls.as_ref().map_or(tls::encrypts(at.protocol), |tls| !tls.is_optional),
        false => tls.contains_key(&at.listener),
    };
    let bound = on_loopback(reader, bound, is_encrypted);
    let advertised = advertised(reader, &bound, &controllers, &protocols);
    let inter_broker = inter_broker(reader, roles, &advertised, &controllers);
    Listeners { bound, advertised, inter_broker, controllers, tls, sasl, peer_tls, protocols }
}

impl Listeners {
    /// Refuses a loopback address where other nodes connect, if the controllers are on several hosts: each
    /// of them would reach itself. The voters of a static quorum have their addresses in the configuration.
    pub(crate) fn check_hosts(
        &self,
        reader: &mut Reader,
        voters: &[Voter],
        servers: &[(String, u16)],
    ) {
        let hosts = voters.iter().map(|it| &it.host).chain(servers.iter().map(|(host, _)| host));
        let remote: BTreeSet<&_> =
            hosts.filter(|host| !endpoint::is_loopback(host)).collect_by_insert();
        for Endpoint { listener, host, .. } in &self.advertised {
            let is_for_nodes = *listener == self.inter_broker
                || voters.is_empty() && self.controllers.first() == Some(listener);
            if remote.len() > 1 && is_for_nodes && endpoint::is_loopback(host) {
                let why = format!(
                    "{listener}: nodes on other hosts cannot connect to '{host}'; give this host's name"
                );
                reader.conflict("advertised.listeners", why);
            }
        }
    }
}

fn upper(names: Vec<String>) -> Vec<String> {
    names.into_iter().map(|name| name.to_ascii_uppercase()).collect()
}

type Protocols = BTreeMap<String, SecurityProtocol>;

fn protocol(name: &str) -> Option<SecurityProtocol> {
    match name {
        "PLAINTEXT" => Some(SecurityProtocol::Plaintext),
        "SSL" => Some(SecurityProtocol::Ssl),
        "SASL_PLAINTEXT" => Some(SecurityProtocol::SaslPlaintext),
        "SASL_SSL" => Some(SecurityProtocol::SaslSsl),
        _ => None,
    }
}

/// As in Kafka: without a map, the name of a protocol is also a listener with this protocol, and a
/// controller listener with another name has PLAINTEXT.
fn protocols(reader: &mut Reader, controllers: &[String]) -> Protocols {
    const KEY: &str = "listener.security.protocol.map";
    if reader.is_given(KEY) {
        let form = "NAME:PROTOCOL, the protocol being PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
        let pair = |text: &str| {
            let (name, of) = text.split_once(':')?;
            Some((name.trim().to_ascii_uppercase(), protocol(&of.trim().to_ascii_uppercase())?))
        };
        return reader.parsed(KEY, form, pair).into_iter().collect_by_insert();
    }
    let own = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]
        .into_iter()
        .filter_map(|name| Some((name.to_owned(), protocol(name)?)));
    let mut all: Protocols = controllers
        .iter()
        .map(|name| (name.clone(), SecurityProtocol::Plaintext))
        .collect_by_insert();
    all.extend(own);
    all
}

fn parsed(reader: &mut Reader, key: &'static str, protocols: &Protocols) -> Vec<Endpoint> {
    let listeners = reader.parsed(key, endpoint::LISTENER_FORM, endpoint::listener);
    let mut names = BTreeSet::new();
    let mut places = BTreeSet::new();
    let mut endpoints = Vec::new();
    for Listener { name, host, port } in listeners {
        if !names.insert(name.clone()) {
            reader.conflict(key, format!("listener {name} is listed twice"));
        }
        if key == "listeners" && port != 0 && !places.insert((host.clone(), port)) {
            reader.conflict(key, format!("port {port} is bound twice"));
        }
        let protocol = match protocols.get(&name) {
            Some(protocol) => *protocol,
            None => {
                let why = format!(
                    "listener {name} has no protocol; add {name}:PLAINTEXT to \
                     listener.security.protocol.map"
                );
                reader.conflict(key, why);
                SecurityProtocol::Plaintext
            }
        };
        endpoints.push(Endpoint { listener: name, host, port, protocol });
    }
    endpoints
}

/// Checks which listeners a node with these roles must and must not have.
fn check_names(reader: &mut Reader, roles: Roles, bound: &[Endpoint], controllers: &[String]) {
    let is_controllers = |endpoint: &Endpoint| controllers.contains(&endpoint.listener);
    if controllers.is_empty() {
        let why = "name the listener of the controllers, e.g. CONTROLLER";
        return reader.missing("controller.listener.names", why);
    }
    if roles.controller && !bound.iter().any(is_controllers) {
        let why =
            format!("a controller must bind one of its listeners ({})", controllers.join(", "));
        reader.conflict("listeners", why);
    }
    if roles.controller && !roles.broker {
        for endpoint in bound.iter().filter(|&endpoint| !is_controllers(endpoint)) {
            let name = &endpoint.listener;
            let why = format!(
                "{name} is not among controller.listener.names, and this node is not a broker"
            );
            reader.conflict("listeners", why);
        }
    }
    if roles.broker && !roles.controller {
        for endpoint in bound.iter().filter(|&endpoint| is_controllers(endpoint)) {
            let name = &endpoint.listener;
            reader.conflict(
                "listeners",
                format!("{name} is a controller listener, and this node is not a controller"),
            );
        }
    }
    if roles.broker && bound.iter().all(is_controllers) {
        reader.conflict("listeners", "a broker needs a listener for its clients");
    }
}

/// Without `allow.plaintext` a listener that does not encrypt can be reached only from this computer. One
/// without a host, as in the file that comes with Kafka, is then bound to loopback and not to all
/// interfaces.
fn on_loopback(
    reader: &mut Reader,
    mut bound: Vec<Endpoint>,
    is_encrypted: impl Fn(&Endpoint) -> bool,
) -> Vec<Endpoint> {
    if reader.flag("allow.plaintext") {
        return bound;
    }
    for endpoint in bound.iter_mut().filter(|endpoint| !is_encrypted(endpoint)) {
        if endpoint.host.is_empty() {
            let name = &endpoint.listener;
            let message = format!("{name} has no host: bound to 127.0.0.1 without allow.plaintext");
            reader.warn("listeners", message);
            endpoint.host = "127.0.0.1".to_owned();
        } else if !endpoint::is_loopback(&endpoint.host) {
            reader.conflict("listeners", format!("{}: {EXPOSED}", endpoint.listener));
        }
    }
    bound
}

/// The advertised listeners: the configured ones, and the bound addresses of all others.
fn advertised(
    reader: &mut Reader,
    bound: &[Endpoint],
    controllers: &[String],
    protocols: &Protocols,
) -> Vec<Endpoint> {
    const KEY: &str = "advertised.listeners";
    let mut advertised = parsed(reader, KEY, protocols);
    let given = !advertised.is_empty();
    for Endpoint { listener, host, .. } in &mut advertised {
        let own = bound.iter().find(|endpoint| endpoint.listener == *listener);
        if own.is_none() {
            reader.conflict(KEY, format!("{listener} is not among listeners"));
        }
        if host.is_empty() {
            let loopback = own.map(|at| at.host.clone()).filter(|it| endpoint::is_loopback(it));
            *host = loopback.unwrap_or_else(endpoint::canonical_host_name);
        } else if endpoint::is_wildcard(host) {
            reader.conflict(
                KEY,
                format!("{listener}: clients cannot connect to '{host}'; give a host name"),
            );
        }
    }
    for endpoint in bound {
        let named = advertised.iter().any(|other| other.listener == endpoint.listener);
        if named || (given && !controllers.contains(&endpoint.listener)) {
            continue;
        }
        let mut endpoint = endpoint.clone();
        let is_wildcard = endpoint::is_wildcard(&endpoint.host);
        if endpoint.host.is_empty() || is_wildcard && controllers.contains(&endpoint.listener) {
            endpoint.host = endpoint::canonical_host_name();
        } else if is_wildcard {
            endpoint.host = "localhost".to_owned();
            let message = format!("{}: advertised as localhost", endpoint.listener);
            reader.warn(KEY, message);
        }
        advertised.push(endpoint);
    }
    advertised
}

/// As in Kafka: the listener that is named, or the one with the name of a protocol, by default PLAINTEXT. If
/// there is only one listener for brokers, that one.
fn inter_broker(
    reader: &mut Reader,
    roles: Roles,
    advertised: &[Endpoint],
    controllers: &[String],
) -> String {
    const KEY: &str = "inter.broker.listener.name";
    const PROTOCOL: &str = "security.inter.broker.protocol";
    let of_brokers: Vec<&str> = advertised
        .iter()
        .map(|endpoint| endpoint.listener.as_str())
        .filter(|name| !controllers.iter().any(|controller| controller == name))
        .collect();
    let (key, chosen) = match reader.text(KEY) {
        Some(name) => (KEY, name.to_ascii_uppercase()),
        None => {
            let key = if reader.is_given(PROTOCOL) { PROTOCOL } else { KEY };
            let protocol = reader.text(PROTOCOL).unwrap_or_else(|| "PLAINTEXT".to_owned());
            match of_brokers[..] {
                [only] => (key, only.to_owned()),
                _ => (key, protocol.to_ascii_uppercase()),
            }
        }
    };
    if roles.broker && controllers.contains(&chosen) {
        reader.conflict(key, format!("{chosen} is the controllers' listener"));
    } else if roles.broker && !of_brokers.is_empty() && !of_brokers.contains(&chosen.as_str()) {
        let why = format!("expected one of the advertised listeners ({})", of_brokers.join(", "));
        reader.conflict(key, why);
    }
    chosen
}
