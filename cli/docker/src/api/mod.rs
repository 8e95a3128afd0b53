//! Docker's API, version 1.44: kraft answers for its own images and containers, and passes all else on.

mod containers;
mod describe;
mod others;
mod streams;

use std::io::ErrorKind;
use std::rc::Rc;

use hyper::header::HeaderValue;
use kraft_admin::percent::decode;
use serde_json::json;

use crate::engine::Engine;
use crate::http::{Answer, Query, Request, Response, empty, refusal, text, value, with_json};
use crate::networks::{aliases, introduce};

const VERSION: &str = "1.44";

pub(crate) async fn answer(engine: &Rc<Engine>, request: Request) -> Response {
    let mut response = route(engine, request).await.unwrap_or_else(|error| {
        let status = if error.kind() == ErrorKind::InvalidInput { 400 } else { 500 };
        refusal(status, &error.to_string())
    });
    response.headers_mut().entry("api-version").or_insert(HeaderValue::from_static(VERSION));
    response
}

async fn route(engine: &Rc<Engine>, mut request: Request) -> Answer {
    let (method, path, query) =
        (request.method().clone(), decode(request.uri().path()), Query::of(&request));
    // Every path may begin with a version: /v1.44/info.
    let parts = Vec::from_iter(
        path.split('/').filter(|it| !it.is_empty()).skip_while(|it| it.starts_with("v1.")),
    );
    let route = (method.as_str(), &parts[..]);
    match route {
        ("GET", ["images", name @ .., "json"]) => {
            if let Some(image) = engine.image(&name.join("/")) {
                return with_json(200, &describe::image(&name.join("/"), image));
            }
        }
        ("POST", ["images", "create"]) => {
            let name = format!("{}:{}", query.get("fromImage"), query.get("tag"));
            if engine.image(&name).is_some() {
                // Java's client knows success by these words.
                return with_json(
                    200,
                    &json!({ "status": format!("Status: Image is up to date for {name}") }),
                );
            }
        }
        ("POST", ["containers", "create"]) => {
            let body = value(request.body_mut()).await;
            if !body.is_object() {
                return Ok(refusal(400, "the request for a container is not an object in JSON"));
            } else if let Some(image) = engine.image(text(&body["Image"])) {
                return containers::create(engine, image, query.get("name"), body);
            }
        }
        ("GET", ["containers", "json"]) => return containers::list(engine, request).await,
        (method, ["containers", name, rest @ ..]) => {
            if let Some(container) = engine.find(name) {
                return containers::answer(engine, &container, (method, rest), request).await;
            }
        }
        (_, ["exec", id, action]) => {
            let exec = engine.execs.borrow().get(*id).cloned();
            match (exec, *action) {
                (Some(exec), "start") => return streams::exec(&exec, request).await,
                (Some(exec), "json") => return with_json(200, &describe::exec(id, &exec)),
                (Some(_), "resize") => return empty(200),
                _ => {}
            }
        }
        ("POST", ["networks", network, action @ ("connect" | "disconnect")]) => {
            let body = value(request.body_mut()).await;
            if let Some(container) = engine.find(text(&body["Container"])) {
                if *action == "disconnect" && container.is_running() {
                    return Ok(containers::unsupported(
                        &container,
                        "disconnect it (pausing it works)",
                    ));
                } else if *action == "connect" {
                    container
                        .networks
                        .borrow_mut()
                        .insert(engine.networks.name(network), aliases(&body["EndpointConfig"]));
                    introduce(&container, &engine.containers.borrow())?;
                } else {
                    container.networks.borrow_mut().remove(&engine.networks.name(network));
                }
                engine.update_relays().await;
                return empty(200);
            }
        }
        _ => {}
    }
    match &engine.real {
        Ok(real) => others::pass_on(engine, real, route, request).await,
        Err(why) => others::without_engine(engine, why, route, request).await,
    }
}
