//! Logins between nodes without `peer.tls.*` (A50): what this node shows, and what the listeners of controllers ask.

use std::sync::Arc;

use kraft_base::audit::Audit;
use kraft_base::secure::sasl::FailedLogins;
use kraft_config::{NodeConfig, PeerListener};
use kraft_peer::{Guard, Links, Pass, Passes};
use kraft_storage::MetadataLog;
use kraft_tls::Server;
use tracing::warn;

use super::NodeError;
use super::certificates::{self, Holder};
use super::children::Children;
use super::listeners::Bound;
use crate::monitoring::metrics::Metrics;

/// Why nodes cannot log in to each other at a listener.
#[derive(Debug, thiserror::Error)]
#[error("nodes cannot log in to each other at listener {listener}: {why}")]
pub struct NoLogin {
    listener: String,
    why: String,
}

/// Loads this node's passes, and finds those that cannot work.
pub(super) fn load(config: &NodeConfig) -> (Passes, Vec<NoLogin>) {
    let mut faults = Vec::new();
    let mut load = |name: Option<&String>| {
        let listener = config.peer_listeners.get(name?).filter(|it| it.is_between_nodes)?;
        let pass = Pass::of_node(listener);
        let checked = pass.clone().and_then(|_| check_certificate(config, listener));
        faults.extend(checked.err().map(|why| NoLogin { listener: listener.name.clone(), why }));
        pass.ok()
    };
    let to_controllers = load(config.controller_listeners.first());
    let to_brokers = load(Some(&config.inter_broker_listener));
    (Passes { to_controllers, to_brokers }, faults)
}

/// This node's passes. It warns of those that cannot work.
pub(super) fn passes(config: &NodeConfig, log: &MetadataLog) -> Passes {
    let (passes, faults) = load(config);
    // The only voter may be the only node, which needs no login. Other nodes warn for themselves.
    let is_only_voter = config.roles.controller && config.voters.len().max(log.voters().len()) == 1;
    if !(is_only_voter && config.roles.broker) {
        faults.iter().for_each(|fault| warn!("{fault}"));
    }
    passes
}

fn check_certificate(config: &NodeConfig, listener: &PeerListener) -> Result<(), String> {
    let voter =
        config.voters.iter().find(|it| listener.is_of_controllers && it.id == config.node_id);
    let advertised = config.advertised_listeners.iter().find(|at| at.listener == listener.name);
    let host = voter.map(|voter| &voter.host).or(advertised.map(|at| &at.host));
    host.map_or(Ok(()), |host| Pass::check_certificate(listener, host))
}

/// A listener of this controller with the links that accept its connections. Follows the files of its keys.
pub(super) fn guarded(
    bound: Bound,
    config: &NodeConfig,
    links: &Links,
    metrics: &Arc<Metrics>,
    children: &Children,
) -> Result<(Bound, Links), NodeError> {
    let name = &bound.endpoint.listener;
    let Some(listener) = config.peer_listeners.get(name) else { return Ok((bound, links.clone())) };
    let fault = |source| NodeError::Tls { place: format!("listener {name}"), source };
    let server = listener.tls.clone().map(|tls| Server::new(tls.settings).map(Arc::new));
    let server = server.transpose().map_err(fault)?;
    if let Some(server) = server.clone() {
        let follows = certificates::follow(name.clone(), Holder::Listener(server), metrics.clone());
        children.spawn(format!("the watcher of the certificate of {name}"), follows);
    }
    if let Some(tokens) = listener.sasl.as_ref().and_then(|it| it.tokens.clone()) {
        // Nodes have no signed tokens, so they do without the keys. The watcher reports their file.
        let _ = tokens.load();
        children.spawn(format!("the watcher of the token keys of {name}"), tokens.follow());
    }
    let failures = FailedLogins::new(config.failed_login_delay);
    let guard = Guard::new(config, listener, server, failures, Audit::default());
    Ok((bound, links.behind(guard)))
}
