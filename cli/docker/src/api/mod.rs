//! Docker's API, version 1.44: kraft answers for its own images and containers, and passes all else on.
//!
//! This file decides who answers a request:
//!
//! | the request is about | it is answered in |
//! |---|---|
//! | a stand-in | `containers`, and `streams` if the response lasts as long as a process |
//! | events or volumes, which both engines have | `events`, `volumes` |
//! | anything else, and there is a real engine | `pass_on` |
//! | anything else, and there is none | `without_engine` |
//!
//! `describe` writes the JSON of the answers. Only the
//! routes and fields that Testcontainers and Docker's clients use exist.

mod containers;
mod describe;
mod events;
mod pass_on;
mod streams;
mod volumes;
mod without_engine;

use std::io::ErrorKind;
use std::rc::Rc;

use hyper::header::HeaderValue;
use kraft_text::percent::decode;
use serde_json::json;

use crate::engine::Engine;
use crate::http::{Answer, Query, Request, Response, Route, empty, peek_json, refusal, with_json};
use crate::json::text;

const VERSION: &str = "1.44";

pub(crate) async fn answer(engine: &Rc<Engine>, request: Request) -> Response {
    let method = request.method().clone();
    let path = decode(request.uri().path());
    let parts = path.split('/').filter(|part| !part.is_empty());
    // Every path may begin with a version: /v1.44/info.
    let parts = Vec::from_iter(parts.skip_while(|part| part.starts_with("v1.")));
    let route = Route { method: method.as_str(), path: &parts };

    let mut response = match dispatch(engine, route, request).await {
        Ok(response) => response,
        Err(error) if error.kind() == ErrorKind::InvalidInput => refusal(400, &error.to_string()),
        Err(error) => refusal(500, &error.to_string()),
    };
    // A response of the real engine keeps its own version.
    response.headers_mut().entry("api-version").or_insert(HeaderValue::from_static(VERSION));
    response
}

/// Each arm returns if the request is about an image, a container or an `exec` of kraft's.
async fn dispatch(engine: &Rc<Engine>, route: Route<'_>, mut request: Request) -> Answer {
    let query = Query::of(&request);
    match (route.method, route.path) {
        ("GET", ["images", name @ .., "json"]) => {
            let name = name.join("/");
            if let Some(image) = engine.image(&name) {
                return with_json(200, &describe::image(&name, image));
            }
        }
        ("POST", ["images", "create"]) => {
            let name = format!("{}:{}", query.get("fromImage"), query.get("tag"));
            if engine.image(&name).is_some() {
                // Java's client knows a successful pull by these words.
                let status = format!("Status: Image is up to date for {name}");
                return with_json(200, &json!({ "status": status }));
            }
        }
        ("POST", ["containers", "create"]) => {
            let body = peek_json(request.body_mut()).await;
            if !body.is_object() {
                return Ok(refusal(400, "the request for a container is not an object in JSON"));
            }
            if let Some(image) = engine.image(text(&body["Image"])) {
                return containers::create(engine, image, query.get("name"), body);
            }
        }
        ("GET", ["containers", "json"]) => return containers::list(engine, request).await,
        ("POST", ["containers", "prune"]) => return containers::prune(engine, request).await,
        ("GET", ["events"]) => return events::answer(engine, request).await,
        (method, ["volumes", path @ ..]) => {
            return volumes::answer(engine, Route { method, path }, request).await;
        }
        ("GET", ["kraft", "containers"]) => return with_json(200, &describe::overviews(engine)),
        (method, ["containers", name, rest @ ..]) => {
            if let Some(container) = engine.find(name) {
                let route = Route { method, path: rest };
                return containers::answer(engine, &container, route, request).await;
            }
        }
        (_, ["exec", id, action]) => {
            let exec = engine.execs.borrow().get(*id).cloned();
            match (exec, *action) {
                (Some(exec), "start") => return streams::start_exec(&exec, request).await,
                (Some(exec), "json") => return with_json(200, &describe::exec(id, &exec)),
                (Some(_), "resize") => return empty(200),
                _ => {}
            }
        }
        ("POST", ["networks", network, action @ ("connect" | "disconnect")]) => {
            let body = peek_json(request.body_mut()).await;
            if let Some(container) = engine.find(text(&body["Container"])) {
                return match *action {
                    "connect" => containers::connect(engine, &container, network, &body).await,
                    _ => containers::disconnect(engine, &container, network).await,
                };
            }
        }
        _ => {}
    }
    match &engine.real {
        Ok(real) => pass_on::answer(engine, real, route, request).await,
        Err(why_absent) => without_engine::answer(engine, why_absent, route, request).await,
    }
}
