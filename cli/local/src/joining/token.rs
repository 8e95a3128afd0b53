//! Makes a token on an issuer's host. It needs the issuer's files, not its process.

use std::time::SystemTime;

use kraft_config::NodeConfig;
use kraft_model::NodeId;
use kraft_output::Failure;
use kraft_peer::issuing::{Signer, Token};
use kraft_storage::read_meta;

use super::files;

pub fn new_token(config: &NodeConfig, node: NodeId) -> Result<Token, Failure> {
    let failed = || Failure::new(format!("cannot make a token for node {node}"));
    let files = files::of(config)?;
    let signer = Signer::open(files).map_err(|error| failed().because(error))?;
    let signer = signer.filter(|_| config.roles.controller).ok_or_else(|| {
        failed()
            .because(format!("this is no controller with {}", files.issuer_key().display()))
            .next("run the command on the controller that was formatted with --new-authority")
    })?;
    let issuer = read_meta(&config.metadata_log_dir).map_err(|error| failed().because(error))?;
    let address = address(config).ok_or_else(|| {
        failed()
            .because("the controller's host name or port is unknown")
            .next("add its listener to advertised.listeners")
    })?;
    Ok(signer.token(node, &issuer, address, SystemTime::now()))
}

/// Where other nodes reach this controller.
fn address(config: &NodeConfig) -> Option<(String, u16)> {
    let voters = config.voters.iter().filter(|voter| voter.id == config.node_id);
    let voters = voters.map(|voter| (voter.host.clone(), voter.port));
    let advertised = config.controller_endpoints().map(|at| (at.host.clone(), at.port));
    voters.chain(advertised).find(|(_, port)| *port != 0)
}
