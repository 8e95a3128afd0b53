//! The requests that are about no stand-in.

use kraft_output::notice;
use serde_json::{Value, json};

use super::VERSION;
use super::describe::ARCHITECTURE;
use crate::container::new_id;
use crate::engine::Engine;
use crate::http::{
    Answer, Query, Request, empty, refusal, response, text, value, whole, with_json,
};
use crate::networks::description;
use crate::real::RealEngine;

/// The real engine answers. kraft notes what it needs for relays, ports and the end.
pub(super) async fn pass_on(
    engine: &Engine,
    real: &RealEngine,
    route: (&str, &[&str]),
    mut request: Request,
) -> Answer {
    let networks = &engine.networks;
    match route {
        ("POST", [kind @ ("containers" | "networks"), "create"]) => {
            let body = value(request.body_mut()).await;
            if *kind == "containers" {
                networks.mixed.borrow_mut().extend(networks.requested(&body).into_keys());
                engine.update_relays().await;
                if let Some(why) = networks
                    .unreachable
                    .borrow()
                    .as_ref()
                    .filter(|_| names_a_stand_in(engine, &body))
                {
                    return Ok(refusal(400, why));
                }
            }
            let mut response = real.forward(request).await?;
            if let Some(id) = value(response.body_mut()).await["Id"].as_str() {
                engine.leftovers.borrow_mut().extend(
                    engine
                        .ryuk
                        .would_remove(&body["Labels"])
                        .then(|| format!("/{kind}/{id}?force=1&v=1")),
                );
                networks.created.borrow_mut().extend(
                    (*kind == "networks")
                        .then(|| description(id, text(&body["Name"]), &body["Labels"])),
                );
            }
            return Ok(response);
        }
        ("GET", ["containers", _, "json"]) => {
            let mut response = real.forward(request).await?;
            return real.forward_ports(&value(response.body_mut()).await).map(|()| response);
        }
        ("POST", ["networks", network, "connect"]) => {
            networks.mixed.borrow_mut().insert(networks.name(network));
            engine.update_relays().await;
        }
        ("DELETE", ["networks", network]) => {
            // In Docker, a stopped container does not hold its network, but its relay would.
            for container in engine.containers.borrow().iter().filter(|it| !it.is_running()) {
                container.networks.borrow_mut().remove(&networks.name(network));
            }
            engine.update_relays().await;
        }
        _ => {}
    }
    real.forward(request).await
}

/// Whether the settings of a new container have an address like `kafka:9092`.
fn names_a_stand_in(engine: &Engine, request: &Value) -> bool {
    let settings = json!([request["Env"], request["Cmd"], request["Entrypoint"]]).to_string();
    let (networks, containers) = (engine.networks.requested(request), engine.containers.borrow());
    let mut names =
        networks.keys().flat_map(|network| containers.iter().flat_map(|it| it.names_in(network)));
    names.any(|name| settings.contains(&format!("{name}:")))
}

/// kraft answers as an engine that has nothing but networks. `why` there is no other.
pub(super) async fn without_engine(
    engine: &Engine,
    why: &str,
    route: (&str, &[&str]),
    mut request: Request,
) -> Answer {
    let (networks, query) = (&engine.networks, Query::of(&request));
    let needs_engine = |what: &str| {
        format!(
            "{what} needs a real container engine, but {why}. Start Docker or podman, and set DOCKER_HOST before 'kraft run'"
        )
    };
    let no_image = |name: &str| {
        format!(
            "No such image: {name}. kraft stands in only for Kafka, Redpanda, ZooKeeper and the schema registry. {}",
            needs_engine("This image")
        )
    };
    let answer = match route {
        (_, ["_ping"]) => return Ok(response(200, "text/plain", whole("OK"))),
        (_, ["version"]) => json!({
            "Version": "28.0.0", "ApiVersion": VERSION, "MinAPIVersion": "1.24", "Os": "linux", "Arch": ARCHITECTURE, "Components": [],
        }),
        (_, ["info"]) => json!({
            "ID": "kraft", "Name": "kraft", "OperatingSystem": "kraft", "OSType": "linux",
            "Architecture": std::env::consts::ARCH, "ServerVersion": "28.0.0", "Labels": [],
            // Clients need some number.
            "MemTotal": 1_i64 << 33, "NCPU": 1,
        }),
        ("GET", ["images", "json"]) => json!([]),
        ("GET", ["volumes"]) => json!({ "Volumes": [] }),
        ("POST", [_, "prune"]) => json!({ "SpaceReclaimed": 0 }),
        ("GET", ["images", name @ .., "json"]) => {
            return Ok(refusal(404, &no_image(&name.join("/"))));
        }
        ("POST", ["containers", "create"]) => {
            return Ok(refusal(404, &no_image(text(&value(request.body_mut()).await["Image"]))));
        }
        ("POST", ["images", "create"]) => {
            // Clients bury the reason in a stack trace.
            notice(&format!("error: {}", no_image(query.get("fromImage"))));
            return Ok(refusal(404, &no_image(query.get("fromImage"))));
        }
        (_, ["containers" | "exec", name, ..]) => {
            return Ok(refusal(404, &format!("No such container: {name}")));
        }
        ("GET", ["networks"]) => {
            let all = networks.find("bridge").into_iter().chain(networks.created.borrow().clone());
            all.filter(|it| {
                query.selects(
                    text(&it["Id"]),
                    text(&it["Name"]),
                    &it["Labels"],
                    &[("driver", "bridge")],
                )
            })
            .collect()
        }
        ("POST", ["networks", "create"]) => {
            let (id, body) = (new_id(), value(request.body_mut()).await);
            let name = text(&body["Name"]);
            if networks.find(name).is_some() {
                return Ok(refusal(409, &format!("network with name {name} already exists")));
            }
            networks.created.borrow_mut().push(description(&id, name, &body["Labels"]));
            return with_json(201, &json!({ "Id": id, "Warning": "" }));
        }
        (method @ ("GET" | "DELETE"), ["networks", name]) => match networks.find(name) {
            None => return Ok(refusal(404, &format!("network {name} not found"))),
            Some(network) if method == "GET" => network,
            Some(network) => {
                networks.created.borrow_mut().retain(|it| *it != network);
                return empty(204);
            }
        },
        (method, parts) => {
            return Ok(refusal(501, &needs_engine(&format!("{method} /{}", parts.join("/")))));
        }
    };
    with_json(200, &answer)
}
