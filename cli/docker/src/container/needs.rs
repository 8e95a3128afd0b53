//! The other containers without which a server never becomes ready.
//!
//! A node or a registry notes them in its directory before it waits for them. The engine compares
//! that with the containers, so that `kraft compose up` does not wait for what cannot happen.

use std::rc::Rc;
use std::{fs, io};

use kraft_platform::stand_in::StandIn;
use serde::{Deserialize, Serialize};

use super::Container;

pub(super) const NEEDS_FILE: &str = "needs.json";

#[derive(Serialize, Deserialize)]
pub(crate) struct Needs {
    /// It completes "it needs", as in "2 of its 3 controllers".
    pub what: String,
    pub addresses: Vec<Address>,
    /// So many of the addresses are enough.
    pub count: usize,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Address {
    pub host: String,
    /// Without a port, it is enough that the host runs.
    pub port: Option<u16>,
}

impl Needs {
    pub(crate) fn note(&self, container: &StandIn) -> io::Result<()> {
        fs::write(container.dir().join(NEEDS_FILE), serde_json::to_vec(self)?)
    }
}

/// Says why a server cannot become ready while the containers stay as they are, if that is certain.
pub(crate) fn unmet(server: &Container, all: &[Rc<Container>]) -> Option<String> {
    let json = fs::read(server.dir().join(NEEDS_FILE)).ok()?;
    let Needs { what, addresses, count } = serde_json::from_slice(&json).ok()?;
    let obstacles =
        Vec::from_iter(addresses.iter().filter_map(|address| obstacle(server, address, all)));
    if addresses.len() - obstacles.len() >= count {
        return None;
    }
    Some(format!("it needs {what}, but {}", obstacles.join(", and ")))
}

/// Returns `None` if the address works, may soon work, or is not that of a stand-in.
fn obstacle(server: &Container, address: &Address, all: &[Rc<Container>]) -> Option<String> {
    let Address { host, port } = address;
    server.stand_in.route(host, port.unwrap_or_default())?.err()?;
    let Some(stand_in) = server.stand_in.host(host) else {
        return Some(format!("no container in its networks is '{host}'"));
    };
    let target = all.iter().find(|container| container.stand_in == stand_in)?;
    if !target.is_running() && !target.is_restarting() {
        return Some(format!("'{host}' is not running"));
    }
    // In a shared network, `localhost` is another container too.
    let is_alone = target.id == server.id && server.spec.network_owner().is_none();
    let port = port.filter(|_| is_alone || target.is_serving())?;
    Some(format!("nothing listens at {host}:{port}"))
}
