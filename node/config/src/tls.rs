//! TLS: the keys `ssl.*` of the listeners for clients, and `peer.tls.*` between nodes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_base::secure::PrincipalRules;
use kraft_model::metadata::config::node_key;
use kraft_model::metadata::{Endpoint, SecurityProtocol};
use kraft_tls::Settings;

use super::reader::Reader;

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
    match KEYS.map(|key| reader.text(key).map(PathBuf::from)) {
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

/// The protocol between nodes has neither logins nor permissions.
pub(super) fn check_peers(
    reader: &mut Reader,
    bound: &[Endpoint],
    has_peer_tls: bool,
    limits_clients: bool,
) {
    let has_login = |at: &Endpoint| {
        matches!(at.protocol, SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl)
    };
    if !has_peer_tls && (limits_clients || bound.iter().any(has_login)) {
        let message = "without peer.tls.* every listener also accepts the protocol between nodes, which \
                       goes round logins and ACLs";
        reader.warn("peer.tls.ca", message);
    }
}

/// How each listener for clients encrypts. Those of controllers accept only nodes, for which `peer.tls.*`
/// counts.
pub(super) fn of_listeners(
    reader: &mut Reader,
    bound: &[Endpoint],
    is_of_peers: impl Fn(&str) -> bool,
    has_peer_tls: bool,
) -> BTreeMap<String, ListenerTls> {
    let mut all = BTreeMap::new();
    for Endpoint { listener, protocol, .. } in bound {
        let has_login = *protocol == SecurityProtocol::SaslSsl;
        match protocol {
            SecurityProtocol::Ssl | SecurityProtocol::SaslSsl => {}
            SecurityProtocol::Plaintext | SecurityProtocol::SaslPlaintext => continue,
        }
        if is_of_peers(listener) {
            if !has_peer_tls {
                let why = "encrypts the listeners of controllers, together with peer.tls.certificate and \
                           peer.tls.key";
                reader.missing("peer.tls.ca", why);
            }
            continue;
        }
        let read = Settings::read(&|key| match key {
            // Clients that log in need no certificate, unless this listener says so.
            "ssl.client.auth" if has_login => reader.only_of_listener(listener, key).flatten(),
            _ => node_key(key).and_then(|known| reader.of_listener(listener, known.name)),
        });
        const RULES: &str = "ssl.principal.mapping.rules";
        let rules = reader.of_listener(listener, RULES).unwrap_or_default();
        let principals = PrincipalRules::parse(&rules).unwrap_or_else(|wrong| {
            reader.conflict(RULES, format!("{listener}: {wrong}"));
            PrincipalRules::default()
        });
        match read {
            Ok(settings) => {
                if !settings.has_key() {
                    let why = format!("listener {listener} needs the node's key and certificate");
                    reader.missing("ssl.keystore.location", &why);
                }
                if settings.lacks_authorities() {
                    let why = "ssl.client.auth needs the authorities of the clients' certificates";
                    reader.missing("ssl.truststore.location", why);
                }
                all.insert(listener.clone(), ListenerTls { settings, principals });
            }
            Err(invalid) => reader.conflict(invalid.key, format!("{listener}: {}", invalid.why)),
        }
    }
    all
}
