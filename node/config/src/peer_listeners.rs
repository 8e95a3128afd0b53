//! How nodes without `peer.tls.*` meet at listeners with TLS or SASL: by the keys of these listeners, as in Kafka (A50).

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_base::secure::sasl::SaslSettings;
use kraft_model::Secret;
use kraft_model::access::AccessPolicy;
use kraft_model::metadata::SecurityProtocol;
use kraft_sasl::Mechanism;
use kraft_tls::ClientAuth;

use super::listeners::Listeners;
use super::reader::Reader;
use super::sasl::{self, OwnLogin};
use super::tls::{self, ListenerTls};
use super::{NodeConfig, Roles};

/// What a listener asks of other nodes, and what this node shows at theirs.
#[derive(Clone, Debug)]
pub struct PeerListener {
    pub name: String,
    pub tls: Option<ListenerTls>,
    pub sasl: Option<Arc<SaslSettings>>,
    pub is_of_controllers: bool,
    /// It is the listener between brokers, or one of the controllers.
    pub is_between_nodes: bool,
    /// At such a listener with SASL: this node's login, or why it has none.
    pub login: Option<Result<OwnLogin, String>>,
    /// It only encrypts, so it admits whom a listener with PLAINTEXT would.
    pub is_open: bool,
}

impl PeerListener {
    /// Whether it asks for a login or a certificate.
    pub fn asks(&self) -> bool {
        self.sasl.is_some()
            || self.tls.as_ref().is_some_and(|tls| tls.settings.client_auth != ClientAuth::None)
    }
}

pub(super) fn read(
    reader: &mut Reader,
    roles: Roles,
    listeners: &Listeners,
    access: Option<&AccessPolicy>,
) -> BTreeMap<String, PeerListener> {
    let mut all = BTreeMap::new();
    if listeners.peer_tls.as_ref().is_some_and(|tls| !tls.is_optional) {
        return all;
    }
    for name in listeners.bound.iter().map(|at| &at.listener).chain(&listeners.controllers) {
        if all.contains_key(name) {
            continue;
        }
        let is_of_controllers = listeners.controllers.contains(name);
        let (tls, sasl) = match is_of_controllers {
            true => of_controllers(reader, listeners, name),
            false => (listeners.tls.get(name).cloned(), listeners.sasl.get(name).cloned()),
        };
        if tls.is_none() && sasl.is_none() {
            continue;
        }
        let is_between_nodes = is_of_controllers || roles.broker && *name == listeners.inter_broker;
        let login = sasl.as_ref().filter(|_| is_between_nodes);
        let login = login.map(|it| sasl::own_login(reader, name, is_of_controllers, it, access));
        let needs_tls = is_of_controllers && tls.is_some() && listeners.peer_tls.is_none();
        let mut listener = PeerListener {
            name: name.clone(),
            tls,
            sasl,
            is_of_controllers,
            is_between_nodes,
            login,
            is_open: false,
        };
        listener.is_open = !needs_tls && !listener.asks();
        all.insert(listener.name.clone(), listener);
    }
    warn_of_open_listeners(reader, listeners, &all, access.is_some());
    all
}

/// Mistakes in these keys keep a node from starting only if it binds the listener and needs its TLS.
fn of_controllers(
    reader: &mut Reader,
    listeners: &Listeners,
    name: &str,
) -> (Option<ListenerTls>, Option<Arc<SaslSettings>>) {
    let protocol = listeners.protocols.get(name).copied().unwrap_or(SecurityProtocol::Plaintext);
    let (mut tls, mistakes) = reader.tolerate(|reader| tls::of_listener(reader, name, protocol));
    if listeners.peer_tls.is_some() {
        tls = tls.filter(|_| mistakes.is_empty());
    } else if listeners.bound.iter().any(|at| at.listener == name) {
        reader.errors.extend(mistakes);
    }
    let read = || Arc::new(reader.tolerate(|reader| sasl::settings(reader, name)).0);
    (tls, sasl::has_logins(protocol).then(read))
}

fn warn_of_open_listeners(
    reader: &mut Reader,
    listeners: &Listeners,
    secured: &BTreeMap<String, PeerListener>,
    has_authorizer: bool,
) {
    let names = listeners.bound.iter().map(|at| at.listener.as_str());
    let (asking, open): (Vec<_>, Vec<_>) =
        names.partition(|name| secured.get(*name).is_some_and(PeerListener::asks));
    let limits_clients = has_authorizer || !asking.is_empty();
    if limits_clients && !open.is_empty() && listeners.peer_tls.is_none() {
        let message = format!(
            "whoever reaches {} can act as a node, and so read and change everything in spite of logins and ACLs: \
             let only nodes reach it, give it SASL or ssl.client.auth=required, or set peer.tls.*",
            open.join(" or ")
        );
        reader.warn("peer.tls.ca", message);
    }
}

impl NodeConfig {
    /// Lets only this user in at a listener that is added after the loading, whether it comes as a client or as a node.
    pub fn require_login(&mut self, listener: &str, user: String, password: Secret) {
        let (mechanisms, plain_users) = (vec![Mechanism::Plain], vec![(user, password)]);
        let sasl = Arc::new(SaslSettings { mechanisms, plain_users, ..SaslSettings::default() });
        self.sasl.insert(listener.to_owned(), Arc::clone(&sasl));
        let for_peers = PeerListener {
            name: listener.to_owned(),
            tls: None,
            sasl: Some(sasl),
            is_of_controllers: false,
            is_between_nodes: false,
            login: None,
            is_open: false,
        };
        if self.peer_tls.as_ref().is_none_or(|tls| tls.is_optional) {
            self.peer_listeners.insert(listener.to_owned(), for_peers);
        }
    }
}
