//! The routes of the containers that kraft stands in for.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::filters::{Filters, Property};
use super::{describe, streams};
use crate::container::image::Image;
use crate::container::{Container, files, health, new_id};
use crate::engine::{Engine, Exec};
use crate::http::{
    Answer, Query, Request, Response, Route, empty, peek_bytes, peek_json, refusal, response,
    whole, with_json,
};
use crate::networks::{aliases, introduce};

/// Docker's default for the time between SIGTERM and SIGKILL.
const GRACE_PERIOD_SECONDS: u64 = 10;
/// The bit for a directory in Go's `FileMode`.
const DIRECTORY_MODE: u32 = 1 << 31;

/// `POST /containers/create`
pub(super) fn create(engine: &Engine, image: Image, name: &str, request: Value) -> Answer {
    let name = name.trim_start_matches('/');
    if let Some(other) = engine.find(name)
        && other.name == name
    {
        // Testcontainers for Go looks for these words before it reuses a container.
        let why = format!(
            "Conflict. The container name \"/{name}\" is already in use by container \"{}\"",
            other.id
        );
        return Ok(refusal(409, &why));
    }
    let container = engine.create(image, name, request)?;
    with_json(201, &json!({ "Id": container.id, "Warnings": [] }))
}

/// `GET /containers/json`: the containers of the real engine, and then the stand-ins, newest first.
pub(super) async fn list(engine: &Engine, request: Request) -> Answer {
    let query = Query::of(&request);
    let mut listed = Vec::new();
    if let Ok(real) = &engine.real {
        let mut response = real.forward(request).await?;
        match peek_json(response.body_mut()).await {
            Value::Array(real_containers) => listed = real_containers,
            // The real engine has refused the request.
            _ => return Ok(response),
        }
    }
    let filters = Filters::of(&query);
    let includes_stopped = query.is_set("all") || query.get("filters").contains("\"status\"");
    for container in engine.containers.borrow().iter().rev() {
        if (container.is_running() || includes_stopped) && passes(container, &filters) {
            listed.push(describe::summary(container, &engine.networks));
        }
    }
    with_json(200, &listed.into())
}

fn passes(container: &Container, filters: &Filters) -> bool {
    let networks = container.networks.borrow();
    let mut properties = vec![
        Property { filter: "status", value: describe::status(container) },
        Property { filter: "health", value: health::status(container) },
        Property { filter: "ancestor", value: container.image_name() },
    ];
    for network in networks.keys() {
        properties.push(Property { filter: "network", value: network });
    }
    filters.select(&container.id, &container.name, &container.request["Labels"], &properties)
}

/// All routes below `/containers/ID`. The path of `route` is the part behind the id.
pub(super) async fn answer(
    engine: &Rc<Engine>,
    container: &Rc<Container>,
    route: Route<'_>,
    mut request: Request,
) -> Answer {
    let query = Query::of(&request);
    let grace_period = Duration::from_secs(query.get("t").parse().unwrap_or(GRACE_PERIOD_SECONDS));
    match (route.method, route.path) {
        ("GET", ["json"]) => with_json(200, &describe::container(container, &engine.networks)),
        ("GET", ["logs"]) => Ok(streams::logs(container, &query)),
        ("POST", ["wait"]) => Ok(streams::wait(container)),
        ("GET" | "HEAD", ["archive"]) => archive(container, query.get("path")),
        ("PUT", ["archive"]) => {
            let archive = peek_bytes(request.body_mut()).await;
            files::unpack(&container.stand_in, query.get("path"), &archive)?;
            empty(200)
        }
        ("POST", ["exec" | "pause"]) if !container.is_running() || container.is_paused.get() => {
            let state = if container.is_running() { "paused" } else { "not running" };
            Ok(refusal(409, &format!("container {} is {state}", container.id)))
        }
        ("POST", ["exec"]) => create_exec(engine, container, peek_json(request.body_mut()).await),
        ("POST", ["start"]) if container.is_running() => empty(304),
        ("POST", ["start" | "restart"]) => {
            note_fault(engine, container, "restart");
            container.stop(grace_period).await;
            // Another request may have started it in the meantime.
            if !container.is_running() {
                engine.start(container).await?;
            }
            empty(204)
        }
        ("POST", [action @ ("stop" | "kill" | "pause" | "unpause")]) => {
            let signal = query.get("signal").trim_start_matches("SIG");
            let Some(interruption) = Interruption::of(action, signal) else {
                return Ok(unsupported(container, &format!("send it the signal {signal}")));
            };
            interrupt(engine, container, interruption, grace_period).await;
            empty(204)
        }
        ("DELETE", []) => {
            engine.remove(container).await;
            empty(204)
        }
        (method, path) => {
            Ok(unsupported(container, &format!("answer {method} {}", path.join("/"))))
        }
    }
}

/// What `stop`, `kill`, `pause` and `unpause` can do to a stand-in.
enum Interruption {
    Pause,
    Resume,
    Stop,
    Kill,
}

impl Interruption {
    /// `signal` is a name without `SIG`, a number, or empty. Returns `None` for one that is unsupported.
    fn of(action: &str, signal: &str) -> Option<Interruption> {
        match (action, signal) {
            ("pause", _) | ("kill", "STOP") => Some(Interruption::Pause),
            ("unpause", _) | ("kill", "CONT") => Some(Interruption::Resume),
            ("kill", "") | (_, "KILL" | "9") => Some(Interruption::Kill),
            (_, "" | "TERM" | "15" | "INT" | "2") => Some(Interruption::Stop),
            _ => None,
        }
    }
}

async fn interrupt(
    engine: &Engine,
    container: &Container,
    interruption: Interruption,
    grace_period: Duration,
) {
    match interruption {
        Interruption::Pause => {
            note_fault(engine, container, "pause");
            container.pause().await;
        }
        Interruption::Resume => container.resume(),
        Interruption::Stop => {
            note_fault(engine, container, "stop");
            container.stop(grace_period).await;
            engine.auto_remove(container).await;
        }
        Interruption::Kill => {
            note_fault(engine, container, "kill");
            container.stop(Duration::ZERO).await;
            engine.auto_remove(container).await;
        }
    }
}

/// Tells the report, so that it does not blame clients for what the test does to their broker.
fn note_fault(engine: &Engine, container: &Container, fault: &str) {
    if let Some(clusters) = &engine.clusters {
        clusters.note_fault(container, fault);
    }
}

/// `POST /containers/ID/exec` only notes the command. `POST /exec/ID/start` runs it.
fn create_exec(engine: &Engine, container: &Rc<Container>, request: Value) -> Answer {
    let id = new_id();
    let exec = Exec { container: Rc::clone(container), request, output: watch::Sender::default() };
    engine.execs.borrow_mut().insert(id.clone(), Rc::new(exec));
    with_json(201, &json!({ "Id": id }))
}

/// `GET /containers/ID/archive`: a file or a directory as a tar archive, described in a header.
fn archive(container: &Container, name: &str) -> Answer {
    let path = container.stand_in.file(name);
    let Ok(metadata) = path.metadata() else {
        let why = format!("Could not find the file {name} in container {}", container.id);
        return Ok(refusal(404, &why));
    };
    let mode = if metadata.is_dir() { DIRECTORY_MODE | 0o755 } else { 0o755 };
    let stat = json!({ "name": name.rsplit('/').next(), "size": metadata.len(), "mode": mode });
    let mut response = response(200, "application/x-tar", whole(files::pack(&path)?));
    let header = STANDARD.encode(stat.to_string()).parse().map_err(io::Error::other)?;
    response.headers_mut().insert("x-docker-container-path-stat", header);
    Ok(response)
}

/// `POST /networks/NETWORK/connect`
pub(super) async fn connect(
    engine: &Engine,
    container: &Container,
    network: &str,
    request: &Value,
) -> Answer {
    let network = engine.networks.name_of(network);
    container.networks.borrow_mut().insert(network, aliases(&request["EndpointConfig"]));
    introduce(container, &engine.containers.borrow())?;
    engine.update_relays().await;
    empty(200)
}

/// `POST /networks/NETWORK/disconnect`
pub(super) async fn disconnect(engine: &Engine, container: &Container, network: &str) -> Answer {
    // Its open connections would go on working, and the test would miss the fault that it wants.
    if container.is_running() {
        return Ok(unsupported(container, "disconnect it (pausing it works)"));
    }
    container.networks.borrow_mut().remove(&engine.networks.name_of(network));
    engine.update_relays().await;
    empty(200)
}

/// The refusal of something that only a real container can do, with the way round.
fn unsupported(container: &Container, what: &str) -> Response {
    let image = container.image_name();
    let why = format!(
        "kraft stands in for this container, and cannot {what}. '--real-image {image}' leaves it to Docker"
    );
    refusal(501, &why)
}
