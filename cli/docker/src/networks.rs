//! Docker's networks, which decide whether two containers know each other by name.
//!
//! A stand-in has no address of its own, so a network is nothing but names: each stand-in has links
//! to the directories of its neighbours, and its processes follow these when they dial a host.
//!
//! Only stand-ins have such links, so a stand-in cannot reach a real container by its alias. In the
//! other direction, `relay` lets a real container reach a stand-in.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;

use serde_json::Value;

use crate::container::Container;
use crate::container::spec::{ContainerSpec, Endpoint};
use crate::json::{Labels, labels_of, text};

/// The networks that every engine has. Real containers know no names in these, so they get no
/// relay. Stand-ins know each other's names here as in any other network.
const PREDEFINED: [&str; 3] = ["bridge", "host", "none"];

#[derive(Clone, PartialEq)]
pub(crate) struct Network {
    pub id: String,
    pub name: String,
    pub labels: Labels,
}

impl Network {
    /// `request` is the body of `POST /networks/create`.
    pub(crate) fn new(id: &str, request: &Value) -> Network {
        let name = text(&request["Name"]).to_owned();
        Network { id: id.to_owned(), name, labels: labels_of(request) }
    }
}

#[derive(Default)]
pub(crate) struct Networks {
    /// The networks that the tests have created, here or in the real engine.
    pub created: RefCell<Vec<Network>>,
    /// The names of the networks that a real container has joined.
    with_real_containers: RefCell<BTreeSet<String>>,
}

impl Networks {
    pub(crate) fn find(&self, name_or_id: &str) -> Option<Network> {
        for network in self.created.borrow().iter() {
            if network.id == name_or_id || network.name == name_or_id {
                return Some(network.clone());
            }
        }
        if !PREDEFINED.contains(&name_or_id) {
            return None;
        }
        Some(Network {
            id: name_or_id.to_owned(),
            name: name_or_id.to_owned(),
            labels: Labels::new(),
        })
    }

    /// The name of the network that a request means. An unknown one keeps the given text.
    pub(crate) fn name_of(&self, name_or_id: &str) -> String {
        if matches!(name_or_id, "" | "default") {
            return "bridge".to_owned();
        }
        match self.find(name_or_id) {
            Some(network) => network.name,
            None => name_or_id.to_owned(),
        }
    }

    /// The networks that the request for a container names, each with the container's aliases there.
    pub(crate) fn requested_by(&self, spec: &ContainerSpec) -> BTreeMap<String, Vec<String>> {
        let mut networks = BTreeMap::new();
        for (network, endpoint) in &spec.networking_config.endpoints_config {
            let aliases = endpoint.as_ref().map(Endpoint::names).unwrap_or_default();
            networks.insert(self.name_of(network), aliases);
        }
        // `bridge` is only the default, which any named network replaces.
        let mode = self.name_of(&spec.host_config.network_mode);
        if (networks.is_empty() || mode != "bridge") && spec.network_owner().is_none() {
            networks.entry(mode).or_default();
        }
        networks
    }

    pub(crate) fn note_real_container_in(&self, name: String) {
        self.with_real_containers.borrow_mut().insert(name);
    }

    /// Whether a real container may look for a stand-in by its name in this network.
    pub(crate) fn may_have_real_containers(&self, name: &str) -> bool {
        if PREDEFINED.contains(&name) {
            return false;
        }
        // A network that was there before the tests may have any containers.
        self.with_real_containers.borrow().contains(name) || self.find(name).is_none()
    }
}

/// Gives a stand-in the names that only it knows: those of `--link` and `--add-host`.
fn add_private_names(container: &Container) -> io::Result<()> {
    let (spec, stand_in) = (&container.spec, &container.stand_in);
    let endpoints = spec.networking_config.endpoints_config.values().flatten();
    let links = spec.host_config.links.iter().chain(endpoints.flat_map(|endpoint| &endpoint.links));
    let links = links.filter_map(|link| link.split_once(':'));
    let hosts = spec.host_config.extra_hosts.iter().filter_map(|host| host.split_once([':', '=']));
    for (name, known_as) in hosts.chain(links.map(|(known_as, name)| (name, known_as))) {
        if let Some(other) = stand_in.host(known_as.trim_start_matches('/')) {
            stand_in.set_host(name, Some(&other))?;
        }
    }
    Ok(())
}

/// Lets `guest` have the ports and the neighbours of `owner`, so that both mean the same by `localhost`.
pub(crate) fn share(owner: &Container, guest: &Container) -> io::Result<()> {
    for links in ["hosts", "bound"] {
        std::fs::remove_dir_all(guest.dir().join(links))?;
        std::os::unix::fs::symlink(owner.dir().join(links), guest.dir().join(links))?;
    }
    Ok(())
}

/// Lets a stand-in and the others in its networks know each other's names.
pub(crate) fn introduce(new: &Container, all: &[Rc<Container>]) -> io::Result<()> {
    for other in all {
        make_known(other, new)?;
        make_known(new, other)?;
    }
    // Its own names come last, because another container may have the same alias.
    make_known(new, new)?;
    add_private_names(new)
}

/// Lets `observer` know the names of `container`, except for those that it has itself.
fn make_known(container: &Container, observer: &Container) -> io::Result<()> {
    let is_itself = container.id == observer.id;
    let own_names = observer.names_seen_by(observer);
    for name in container.names_seen_by(observer) {
        if is_itself || !own_names.contains(&name) {
            observer.stand_in.set_host(&name, Some(&container.stand_in))?;
        }
    }
    Ok(())
}

/// Lets the others forget a stand-in that is removed. A name that now leads elsewhere stays.
pub(crate) fn withdraw(removed: &Container, others: &[Rc<Container>]) -> io::Result<()> {
    for other in others {
        for name in removed.names_seen_by(other) {
            if other.stand_in.host(&name).as_ref() == Some(&removed.stand_in) {
                other.stand_in.set_host(&name, None)?;
            }
        }
    }
    Ok(())
}
