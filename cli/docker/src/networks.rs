//! The networks: which stand-ins know each other, and which need a relay for real containers.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;

use kraft_output::notice;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::container::Container;
use crate::http::{entries, text, texts};
use crate::real::RealEngine;
use crate::relay::Relay;

/// Containers have no names in these.
const PREDEFINED: [&str; 3] = ["bridge", "host", "none"];

#[derive(Default)]
pub(crate) struct Networks {
    /// The descriptions of those that the tests have created.
    pub created: RefCell<Vec<Value>>,
    /// The names of those with a real container.
    pub mixed: RefCell<BTreeSet<String>>,
    /// By container and network.
    relays: Mutex<BTreeMap<(String, String), Relay>>,
    /// Why relays do not work, and the way round.
    pub unreachable: RefCell<Option<String>>,
}

pub(crate) fn description(id: &str, name: &str, labels: &Value) -> Value {
    let addresses = json!({ "Config": [{ "Gateway": "127.0.0.1", "Subnet": "127.0.0.0/8" }] });
    json!({ "Id": id, "Name": name, "Driver": "bridge", "Scope": "local", "Labels": labels, "IPAM": addresses, "Containers": {} })
}

impl Networks {
    /// By its name or id.
    pub(crate) fn find(&self, wanted: &str) -> Option<Value> {
        let created = self
            .created
            .borrow()
            .iter()
            .find(|it| it["Id"] == wanted || it["Name"] == wanted)
            .cloned();
        created.or_else(|| {
            PREDEFINED.contains(&wanted).then(|| description(wanted, wanted, &json!({})))
        })
    }

    pub(crate) fn name(&self, wanted: &str) -> String {
        match wanted {
            "" | "default" => "bridge".to_owned(),
            _ => self.find(wanted).map_or(wanted.to_owned(), |it| text(&it["Name"]).to_owned()),
        }
    }

    /// The networks in the request for a container, with its aliases there.
    pub(crate) fn requested(&self, request: &Value) -> BTreeMap<String, Vec<String>> {
        let endpoints = entries(&request["NetworkingConfig"]["EndpointsConfig"]);
        let mut all = BTreeMap::from_iter(
            endpoints.map(|(network, endpoint)| (self.name(network), aliases(endpoint))),
        );
        let mode = self.name(text(&request["HostConfig"]["NetworkMode"]));
        if all.is_empty() || mode != "bridge" {
            all.entry(mode).or_default();
        }
        all
    }

    /// Gives a relay to each running stand-in whose network has a real container, and ends those that have lost their stand-in.
    pub(crate) async fn update_relays(
        &self,
        engine: &RealEngine,
        containers: &RefCell<Vec<Rc<Container>>>,
    ) {
        let mut relays = self.relays.lock().await;
        // One that was there before the tests may have any containers.
        let is_mixed = |name: &&String| {
            !PREDEFINED.contains(&name.as_str())
                && (self.mixed.borrow().contains(*name) || self.find(name).is_none())
        };
        let mut wanted = BTreeMap::new();
        for container in containers.borrow().iter() {
            let networks = container.networks.borrow();
            wanted.extend(
                networks
                    .keys()
                    .filter(is_mixed)
                    .map(|name| ((container.id.clone(), name.clone()), Rc::clone(container))),
            );
        }
        for (key, relay) in std::mem::take(&mut *relays) {
            match wanted.remove(&key) {
                Some(_) => _ = relays.insert(key, relay),
                None => relay.end(engine).await,
            }
        }
        for (key, container) in
            wanted.into_iter().filter(|it| it.1.is_running() && self.unreachable.borrow().is_none())
        {
            match Relay::start(engine, &container, &key.1).await {
                Ok(relay) => _ = relays.insert(key, relay),
                Err(error) => {
                    let image = text(&container.request["Image"]);
                    let why = format!(
                        "real containers cannot reach kraft's stand-in for {image}, which needs an engine on this Linux machine \
                         ({error}). If they must, use the image kraft-kafka without --docker-api, or add --real-image {image}"
                    );
                    notice(&format!("warning: {why}"));
                    self.unreachable.replace(Some(why));
                }
            }
        }
    }
}

pub(crate) fn aliases(endpoint: &Value) -> Vec<String> {
    texts(&endpoint["Aliases"]).into_iter().map(str::to_owned).collect()
}

/// Lets a stand-in and the others in its networks know each other's names.
pub(crate) fn introduce(new: &Container, all: &[Rc<Container>]) -> io::Result<()> {
    // Its own names come last: another one may have the same alias.
    for (known, knowing) in
        all.iter().flat_map(|other| [(&**other, new), (new, other)]).chain([(new, new)])
    {
        for name in known.names_for(knowing) {
            if known.id == knowing.id || !knowing.names_for(knowing).contains(&name) {
                knowing.dir.set_host(&name, Some(&known.dir))?;
            }
        }
    }
    Ok(())
}

/// The reverse, for one that is removed.
pub(crate) fn withdraw(old: &Container, all: &[Rc<Container>]) -> io::Result<()> {
    for other in all {
        let mut names = old
            .names_for(other)
            .into_iter()
            .filter(|name| other.dir.host(name).as_ref() == Some(&old.dir));
        names.try_for_each(|name| other.dir.set_host(&name, None))?;
    }
    Ok(())
}
