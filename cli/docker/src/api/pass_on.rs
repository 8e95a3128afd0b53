//! Passes the requests that are about no stand-in on to the real engine.
//!
//! Requests and responses stay as they are. kraft reads some of them on the way, to learn which
//! networks need relays, which ports it must forward, and what it must remove at the end.

use crate::container::spec::{self, ContainerSpec};
use crate::engine::Engine;
use crate::http::{Answer, Request, Route, peek_json, refusal};
use crate::json::labels_of;
use crate::networks::Network;
use crate::real::RealEngine;

pub(super) async fn answer(
    engine: &Engine,
    real: &RealEngine,
    route: Route<'_>,
    request: Request,
) -> Answer {
    match (route.method, route.path) {
        ("POST", ["containers", "create"]) => create_container(engine, real, request).await,
        ("POST", ["networks", "create"]) => create_network(engine, real, request).await,
        ("GET", ["containers", _, "json"]) => {
            let mut response = real.forward(request).await?;
            real.forward_ports(&peek_json(response.body_mut()).await)?;
            Ok(response)
        }
        ("POST", ["networks", network, "connect"]) => {
            engine.networks.note_real_container_in(engine.networks.name_of(network));
            engine.update_relays().await;
            real.forward(request).await
        }
        ("DELETE", ["networks", network]) => {
            // In Docker, a stopped container does not hold its network, but its relay would.
            let network = engine.networks.name_of(network);
            for container in engine.containers.borrow().iter() {
                if !container.is_running() {
                    container.networks.borrow_mut().remove(&network);
                }
            }
            engine.update_relays().await;
            real.forward(request).await
        }
        _ => real.forward(request).await,
    }
}

async fn create_container(engine: &Engine, real: &RealEngine, mut request: Request) -> Answer {
    // It is for the real engine to refuse a request that is wrong.
    let Ok(spec) = spec::read::<ContainerSpec>(peek_json(request.body_mut()).await) else {
        return real.forward(request).await;
    };
    // The relays come first, so that the container finds the stand-ins as soon as it runs.
    for network in engine.networks.requested_by(&spec).into_keys() {
        engine.networks.note_real_container_in(network);
    }
    engine.update_relays().await;
    if let Some(why) = engine.relays.failure()
        && names_a_stand_in(engine, &spec)
    {
        return Ok(refusal(400, &why));
    }
    let mut response = real.forward(request).await?;
    if let Some(id) = peek_json(response.body_mut()).await["Id"].as_str() {
        engine.note_leftover("containers", id, &spec.labels);
    }
    Ok(response)
}

async fn create_network(engine: &Engine, real: &RealEngine, mut request: Request) -> Answer {
    let body = peek_json(request.body_mut()).await;
    let mut response = real.forward(request).await?;
    if let Some(id) = peek_json(response.body_mut()).await["Id"].as_str() {
        engine.note_leftover("networks", id, &labels_of(&body));
        engine.networks.created.borrow_mut().push(Network::new(id, &body));
    }
    Ok(response)
}

/// Whether the settings of a new container have an address like `kafka:9092`, where `kafka` is a
/// stand-in in one of its networks.
fn names_a_stand_in(engine: &Engine, spec: &ContainerSpec) -> bool {
    for network in engine.networks.requested_by(spec).keys() {
        for stand_in in engine.containers.borrow().iter() {
            let names = stand_in.names_in(network);
            if names.iter().any(|name| spec.names_address_at(name)) {
                return true;
            }
        }
    }
    false
}
