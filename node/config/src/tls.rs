//! TLS: the keys `ssl.*` of the listeners, and `peer.tls.*` between nodes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_base::secure::PrincipalRules;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::node_key;
use kraft_model::metadata::{Endpoint, SecurityProtocol};
use kraft_platform::stand_in::locate;
use kraft_tls::{Invalid, Settings};

use super::reader::Reader;

/// The only key for which an empty value is not the default.
pub(super) const HOST_CHECK: &str = "ssl.endpoint.identification.algorithm";

/// How a listener encrypts, and who its clients are.
#[derive(Clone, Debug)]
pub struct ListenerTls {
    pub settings: Settings,
    pub principals: PrincipalRules,
}

/// The files with which nodes identify each other.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerTls {
    pub ca: PathBuf,
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// `peer.tls.mode`: nodes without certificates are accepted, too.
    pub is_optional: bool,
}

impl PeerTls {
    /// The authority's key. A controller that has this file issues certificates. It is not `nodes-ca.key`, because a key
    /// that was left beside the authority must not open an endpoint.
    pub fn issuer_key(&self) -> PathBuf {
        self.ca.with_extension("issuer.key")
    }
}

pub(super) fn of_peers(reader: &mut Reader) -> Option<PeerTls> {
    let is_optional = reader.text("peer.tls.mode").as_deref() == Some("optional");
    const KEYS: [&str; 3] = ["peer.tls.ca", "peer.tls.certificate", "peer.tls.key"];
    match KEYS.map(|key| reader.text(key).map(locate)) {
        [Some(ca), Some(certificate), Some(key)] => {
            Some(PeerTls { ca, certificate, key, is_optional })
        }
        [None, None, None] => None,
        some => {
            let missing = KEYS.iter().zip(some).find(|(_, value)| value.is_none());
            missing
                .iter()
                .for_each(|(key, _)| reader.missing(key, "peer.tls.* needs all three keys"));
            None
        }
    }
}

pub(super) fn encrypts(protocol: SecurityProtocol) -> bool {
    matches!(protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl)
}

/// How each listener for clients encrypts.
pub(super) fn of_listeners(
    reader: &mut Reader,
    bound: &[Endpoint],
    is_of_peers: impl Fn(&str) -> bool,
) -> BTreeMap<String, ListenerTls> {
    let of_clients = bound.iter().filter(|at| !is_of_peers(&at.listener));
    let read = |Endpoint { listener, protocol, .. }: &Endpoint| {
        Some((listener.clone(), of_listener(reader, listener, *protocol)?))
    };
    of_clients.filter_map(read).collect_by_insert()
}

/// How a listener encrypts, if it does.
pub(super) fn of_listener(
    reader: &mut Reader,
    listener: &str,
    protocol: SecurityProtocol,
) -> Option<ListenerTls> {
    if !encrypts(protocol) {
        return None;
    }
    let has_login = protocol == SecurityProtocol::SaslSsl;
    let read = Settings::read(&|key| match key {
        // Clients that log in need no certificate, unless this listener says so.
        "ssl.client.auth" if has_login => reader.only_of_listener(listener, key).flatten(),
        HOST_CHECK => Some(reader.of_listener(listener, key).unwrap_or_default()),
        _ => node_key(key).and_then(|known| reader.of_listener(listener, known.name)),
    });
    const RULES: &str = "ssl.principal.mapping.rules";
    let rules = reader.of_listener(listener, RULES).unwrap_or_default();
    let principals = PrincipalRules::parse(&rules).unwrap_or_else(|wrong| {
        reader.conflict(RULES, format!("{listener}: {wrong}"));
        PrincipalRules::default()
    });
    let wrong =
        |invalid: Invalid| reader.conflict(invalid.key, format!("{listener}: {}", invalid.why));
    let settings = read.map_err(wrong).ok()?;
    if !settings.has_key() {
        let why = format!("listener {listener} needs the node's key and certificate");
        reader.missing("ssl.keystore.location", &why);
    }
    if settings.lacks_authorities() {
        let why = "ssl.client.auth needs the authorities of the clients' certificates";
        reader.missing("ssl.truststore.location", why);
    }
    Some(ListenerTls { settings, principals })
}
