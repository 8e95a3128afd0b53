//! The routes of the containers that kraft stands in for.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::{describe, streams};
use crate::container::{Container, new_id};
use crate::engine::{Engine, Exec};
use crate::files;
use crate::http::{
    Answer, Query, Request, Response, bytes, empty, refusal, response, text, value, whole,
    with_json,
};
use crate::image::Image;

/// Docker's default between SIGTERM and SIGKILL.
const STOP_SECONDS: u64 = 10;

pub(super) fn create(engine: &Engine, image: Image, name: &str, request: Value) -> Answer {
    let name = name.trim_start_matches('/');
    if let Some(other) = engine.find(name).filter(|it| it.name == name) {
        // Testcontainers for Go looks for these words before it reuses a container.
        let why = format!(
            "Conflict. The container name \"/{name}\" is already in use by container \"{}\"",
            other.id
        );
        return Ok(refusal(409, &why));
    }
    with_json(201, &json!({ "Id": engine.create(image, name, request)?.id, "Warnings": [] }))
}

pub(super) async fn list(engine: &Engine, request: Request) -> Answer {
    let (query, mut all) = (Query::of(&request), Vec::new());
    if let Ok(real) = &engine.real {
        let mut response = real.forward(request).await?;
        let Value::Array(listed) = value(response.body_mut()).await else { return Ok(response) };
        all = listed;
    }
    let is_wanted = |it: &&Rc<Container>| {
        let (image, networks) = (text(&it.request["Image"]), it.networks.borrow());
        let mut others = vec![
            ("status", describe::status(it)),
            ("health", it.health_status()),
            ("ancestor", image),
        ];
        others.extend(networks.keys().map(|name| ("network", name.as_str())));
        (it.is_running() || query.is_set("all") || query.get("filters").contains("\"status\""))
            && query.selects(&it.id, &it.name, &it.request["Labels"], &others)
    };
    all.extend(
        engine
            .containers
            .borrow()
            .iter()
            .rev()
            .filter(is_wanted)
            .map(|it| describe::summary(it, &engine.networks)),
    );
    with_json(200, &all.into())
}

pub(super) async fn answer(
    engine: &Rc<Engine>,
    container: &Rc<Container>,
    route: (&str, &[&str]),
    mut request: Request,
) -> Answer {
    let query = Query::of(&request);
    let patience = Duration::from_secs(query.get("t").parse().unwrap_or(STOP_SECONDS));
    let note_fault = |what| engine.clusters.iter().for_each(|it| it.note_fault(container, what));
    match route {
        ("GET", ["json"]) => {
            return with_json(200, &describe::container(container, &engine.networks));
        }
        ("GET", ["logs"]) => return Ok(streams::logs(container, &query)),
        ("POST", ["wait"]) => return Ok(streams::wait(container)),
        ("GET" | "HEAD", ["archive"]) => return archive(container, query.get("path")),
        ("PUT", ["archive"]) => {
            files::unpack(&container.dir, query.get("path"), &bytes(request.body_mut()).await)?;
            return empty(200);
        }
        ("POST", ["exec" | "pause"]) if !container.is_running() || container.is_paused.get() => {
            let state = if container.is_running() { "paused" } else { "not running" };
            return Ok(refusal(409, &format!("container {} is {state}", container.id)));
        }
        ("POST", ["exec"]) => {
            let (id, request) = (new_id(), value(request.body_mut()).await);
            let exec =
                Exec { container: Rc::clone(container), request, output: watch::Sender::default() };
            engine.execs.borrow_mut().insert(id.clone(), Rc::new(exec));
            return with_json(201, &json!({ "Id": id }));
        }
        ("POST", ["start"]) if container.is_running() => return empty(304),
        ("POST", ["start" | "restart"]) => {
            note_fault("restart");
            container.stop(patience).await;
            if !container.is_running() {
                engine.start(container).await?;
            }
        }
        ("POST", [action @ ("stop" | "kill" | "pause" | "unpause")]) => {
            match (*action, query.get("signal").trim_start_matches("SIG")) {
                ("pause", _) | ("kill", "STOP") => {
                    note_fault("pause");
                    container.pause().await;
                }
                ("unpause", _) | ("kill", "CONT") => container.signal(Signal::CONT),
                (_, signal @ ("" | "KILL" | "9" | "TERM" | "15" | "INT" | "2")) => {
                    let is_kill = matches!((*action, signal), ("kill", "") | (_, "KILL" | "9"));
                    note_fault(if is_kill { "kill" } else { "stop" });
                    container.stop(if is_kill { Duration::ZERO } else { patience }).await;
                    engine.remove_if_wanted(container).await;
                }
                (_, signal) => {
                    return Ok(unsupported(container, &format!("send it the signal {signal}")));
                }
            }
        }
        ("DELETE", []) => engine.remove(container).await,
        (method, rest) => {
            return Ok(unsupported(container, &format!("answer {method} {}", rest.join("/"))));
        }
    }
    empty(204)
}

fn archive(container: &Container, name: &str) -> Answer {
    /// The bit of Go's `FileMode`.
    const DIRECTORY: u32 = 1 << 31;
    let path = container.dir.file(name);
    let Ok(found) = path.metadata() else {
        return Ok(refusal(
            404,
            &format!("Could not find the file {name} in container {}", container.id),
        ));
    };
    let mode = 0o755 | if found.is_dir() { DIRECTORY } else { 0 };
    let stat = json!({ "name": name.rsplit('/').next(), "size": found.len(), "mode": mode });
    let mut response = response(200, "application/x-tar", whole(files::pack(&path)?));
    let stat = STANDARD.encode(stat.to_string()).parse().map_err(io::Error::other)?;
    response.headers_mut().insert("x-docker-container-path-stat", stat);
    Ok(response)
}

pub(super) fn unsupported(container: &Container, what: &str) -> Response {
    let image = text(&container.request["Image"]);
    refusal(
        501,
        &format!(
            "kraft stands in for this container, and cannot {what}. '--real-image {image}' leaves it to Docker"
        ),
    )
}
