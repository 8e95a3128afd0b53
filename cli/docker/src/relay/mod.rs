//! Lets real containers reach a stand-in, through a small real container that has its aliases.
//!
//! ```text
//!   real container ── kafka:9092 ──▶ kraft container-relay ── mounted socket ──▶ kraft run ──▶ the stand-in's port
//! ```
//!
//! The relay's image is empty, and this program is mounted into it. So nothing is pulled and no port
//! of this machine is opened, but the real engine must run on this machine.
//!
//! Each connection to the socket begins with two bytes: the port that it is for. The first one names
//! port 0 and is the relay's *lifeline*. When it ends, the relay ends too.
//!
//! This file decides which relays there are. `outside` starts one and serves its socket, and `inside`
//! is the program that runs in its container.

mod inside;
mod outside;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use kraft_output::warn;
use tokio::sync::Mutex;

pub use self::inside::run;
use self::outside::Relay;
use crate::container::Container;
use crate::networks::Networks;
use crate::real::RealEngine;

/// Where a relay's container has the directory of its stand-in, with the socket.
const MOUNT: &str = "/stand-in";

/// A stand-in in one of its networks. Each of these may have a relay.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Attachment {
    container_id: String,
    network: String,
}

#[derive(Default)]
pub(crate) struct Relays {
    /// An update holds this lock while it waits for the real engine, so updates do not overlap.
    running: Mutex<BTreeMap<Attachment, Relay>>,
    /// Why a relay could not start, and the way round. After one failure no other is tried.
    failure: RefCell<Option<String>>,
}

impl Relays {
    pub(crate) fn failure(&self) -> Option<String> {
        self.failure.borrow().clone()
    }

    /// Gives a relay to each running stand-in whose network may have a real container, and ends the
    /// relays that have lost their stand-in or its network.
    pub(crate) async fn update(
        &self,
        engine: &RealEngine,
        networks: &Networks,
        containers: &RefCell<Vec<Rc<Container>>>,
    ) {
        let mut running = self.running.lock().await;
        let mut wanted = wanted_relays(networks, &containers.borrow());
        for (attachment, relay) in std::mem::take(&mut *running) {
            if wanted.remove(&attachment).is_some() {
                running.insert(attachment, relay);
            } else {
                relay.end(engine).await;
            }
        }
        for (attachment, container) in wanted {
            if !container.is_running() || self.failure.borrow().is_some() {
                continue;
            }
            match Relay::start(engine, &container, &attachment.network).await {
                Ok(relay) => {
                    running.insert(attachment, relay);
                }
                Err(error) => self.give_up(&container, &error),
            }
        }
    }

    fn give_up(&self, container: &Container, error: &io::Error) {
        let image = &container.spec.image;
        let why = format!(
            "real containers cannot reach kraft's stand-in for {image}, which needs an engine on this Linux machine \
             ({error}). If they must, use the image kraft-kafka without --docker-api, or add --real-image {image}"
        );
        // Still true: a connection that needs the relay fails.
        warn(&why);
        self.failure.replace(Some(why));
    }
}

fn wanted_relays(
    networks: &Networks,
    containers: &[Rc<Container>],
) -> BTreeMap<Attachment, Rc<Container>> {
    let mut wanted = BTreeMap::new();
    for container in containers {
        for network in container.networks.borrow().keys() {
            if networks.may_have_real_containers(network) {
                let attachment =
                    Attachment { container_id: container.id.clone(), network: network.clone() };
                wanted.insert(attachment, Rc::clone(container));
            }
        }
    }
    wanted
}
