//! Whether a controller with an empty disk and `controller.quorum.auto.join.enable` begins a new quorum.
//!
//! Only the first bootstrap server does, and only when all others have said that they know no voters. An empty disk alone
//! does not show that the cluster is new, and neither does the silence of the others.

use std::time::Duration;

use kraft_admin::access::Access;
use kraft_admin::{block_on, quorum};
use kraft_config::NodeConfig;
use kraft_model::metadata::Endpoint;
use kraft_output::{Failure, notice};
use kraft_platform::stand_in::StandIn;
use kraft_storage::VoterEndpoint;

use crate::empty_voter::unless_stopped;

const PATIENCE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(250);

/// This controller's address, if it is to be the first voter. Waits for as long as that is unknown.
pub(crate) fn founding_address(config: &NodeConfig) -> Result<Option<String>, Failure> {
    let address = |host: &str, port| {
        quorum::address(&VoterEndpoint { name: String::new(), host: host.to_owned(), port })
    };
    let servers =
        Vec::from_iter(config.bootstrap_servers.iter().map(|(host, port)| address(host, *port)));
    let Some((first, others)) = servers.split_first() else { return Ok(None) };
    // In a stand-in, the name of its service leads to it too.
    let (first_host, first_port) = &config.bootstrap_servers[0];
    let is_own_container =
        StandIn::of_this_process().is_some_and(|own| own.host(first_host).as_ref() == Some(own));
    let is_first = |own: &Endpoint| {
        address(&own.host, own.port) == *first || is_own_container && own.port == *first_port
    };
    if !config.advertised_listeners.iter().chain(&config.listeners).any(is_first) {
        notice(&format!(
            "this controller joins a quorum; only the one that advertises {first} begins a new one"
        ));
        return Ok(None);
    }
    let access = Access::of_config(config)?;
    notice(&format!("waiting until each of {others:?} has said whether the cluster is new"));
    block_on(unless_stopped(async {
        loop {
            let views = quorum::views(others, &access, PATIENCE).await;
            if views.values().any(|view| !view.voters.is_empty() || view.leader.is_some()) {
                return Ok(None);
            }
            if views.len() == others.len() {
                return Ok(Some(first.clone()));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }))
}
