//! This node's links: its own endpoint, and which nodes it accepts.

use std::sync::Arc;

use kraft_base::quorum_view::ControllerSettings;
use kraft_config::NodeConfig;
use kraft_model::metadata::Endpoint;
use kraft_model::metadata::config::{UNCLEAN_LEADER_ELECTION, parse_bool};
use kraft_peer::{Credentials, Hello, Links, LocalPeer, Timing};
use kraft_storage::VoterEndpoint;

use super::identity::Identity;
use super::listeners::{self, Bound};
use super::workers::Worker;
use super::{NodeError, local};
use crate::routing::peers::PeerDispatcher;

pub(super) fn start_links(
    config: &Arc<NodeConfig>,
    identity: &Identity,
    endpoint: (String, u16),
    credentials: Option<Credentials>,
    workers: &[Worker],

    dispatcher: PeerDispatcher,
) -> Result<Links, NodeError> {
    let me = LocalPeer {
        cluster: identity.cluster,
        node: config.node_id,
        directory: identity.me.directory,
        incarnation: identity.incarnation,
        roles: config.roles,
        endpoint,
        credentials,
        settings: config.roles.controller.then(|| settings(config)),
    };
    let policy = config.clone();
    let admit = Arc::new(move |hello: &Hello| admit(&policy, hello));
    let threads = workers.iter().map(|worker| worker.runtime.clone()).collect();
    let orders = local::follow_orders(config)?;
    let links = Links::dialled_on(threads, me, admit, Timing::default(), orders, dispatcher);
    links.require(identity.level());
    Ok(links)
}

fn settings(config: &NodeConfig) -> ControllerSettings {
    let unclean = config.topic_defaults.get(UNCLEAN_LEADER_ELECTION).and_then(|it| parse_bool(it));
    ControllerSettings {
        allows_unclean_elections: unclean.unwrap_or_default(),
        rack: config.rack.clone(),
    }
}

/// Whether a node may have a link to this one. The handshake has already compared the cluster ids.
fn admit(config: &NodeConfig, hello: &Hello) -> Result<(), String> {
    if hello.node == config.node_id {
        return Err(format!(
            "node.id {} is also this node's id: two nodes have the same node.id",
            hello.node
        ));
    }
    let voter = config.voters.iter().find(|voter| voter.id == hello.node);
    match voter {
        Some(voter) if !hello.controller => Err(format!(
            "node.id {} is a controller in controller.quorum.voters, but this process has no \
             controller role",
            voter.id
        )),
        Some(voter) if voter.directory.is_some_and(|directory| directory != hello.directory) => {
            Err(format!(
                "node.id {} is a voter with another directory than {}: its disk was replaced or \
                 it is another node",
                voter.id, hello.directory
            ))
        }
        // In a dynamic quorum any controller of the cluster may read. The log contains the voters.
        None if hello.controller && !config.voters.is_empty() => {
            Err(format!("controller {} is not in controller.quorum.voters", hello.node))
        }
        _ => Ok(()),
    }
}

/// Where other controllers reach this one, in the form of the Voters record.
pub(super) fn controller_endpoints(config: &NodeConfig, peers: &[Bound]) -> Vec<VoterEndpoint> {
    let bound_port = |name: &str| {
        let bound = peers.iter().find(|bound| bound.endpoint.listener == name);
        bound.map_or(0, |bound| bound.endpoint.port)
    };
    let named = |at: &Endpoint| VoterEndpoint {
        name: at.listener.clone(),
        host: at.host.clone(),
        port: if at.port == 0 { bound_port(&at.listener) } else { at.port },
    };
    config.controller_endpoints().filter(|_| config.roles.controller).map(named).collect()
}

/// Where other nodes reach this one: the controller's own listener, which starts first, otherwise
/// the inter-broker listener.
pub(super) fn peer_endpoint(
    config: &NodeConfig,
    clients: &[Bound],
    peers: &[Bound],
    controllers: &[VoterEndpoint],
) -> (String, u16) {
    let advertised = listeners::advertised(config, clients);
    let inter_broker = advertised.iter().find(|at| at.listener == config.inter_broker_listener);
    let voter = config.voters.iter().find(|voter| voter.id == config.node_id);
    match (voter, controllers.first(), inter_broker) {
        (Some(voter), ..) => (voter.host.clone(), voter.port),
        (None, Some(at), _) => (at.host.clone(), at.port),
        (None, None, Some(at)) => (at.host.clone(), at.port),
        (None, None, None) => peers
            .first()
            .map_or((String::new(), 0), |bound| (bound.endpoint.host.clone(), bound.endpoint.port)),
    }
}
