//! Images and containers in Docker's words.

use kraft_text::date;
use serde_json::{Map, Value, json};

use crate::container::Container;
use crate::engine::Exec;
use crate::image::Image;
use crate::networks::Networks;

pub(super) const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

pub(super) fn image(name: &str, image: Image) -> Value {
    let ports = Map::from_iter(image.ports().iter().map(|port| (format!("{port}/tcp"), json!({}))));
    let config = json!({ "Env": [], "ExposedPorts": ports });
    json!({
        // Clients also ask by the id.
        "Id": name, "RepoTags": [name], "Os": "linux", "Architecture": ARCHITECTURE, "Created": time(Some(0)),
        "Config": config, "ContainerConfig": config, "Size": 0,
    })
}

pub(super) fn status(container: &Container) -> &'static str {
    match container.is_running() {
        true if container.is_paused.get() => "paused",
        true => "running",
        false if container.life().started_ms.is_some() => "exited",
        false => "created",
    }
}

/// In `GET /containers/json`.
pub(super) fn summary(container: &Container, networks: &Networks) -> Value {
    let port = |(inner, outer): &(u16, u16)| json!({ "IP": "127.0.0.1", "PrivatePort": inner, "PublicPort": outer, "Type": "tcp" });
    json!({
        "Id": container.id,
        "Names": [format!("/{}", container.name)],
        "Image": container.request["Image"],
        "Command": container.command().join(" "),
        "Created": container.created_ms / 1000,
        "State": status(container),
        "Status": status(container),
        "Labels": or_empty(&container.request["Labels"]),
        "Ports": Vec::from_iter(container.ports.iter().map(port)),
        "HostConfig": { "NetworkMode": container.networks.borrow().keys().next() },
        "NetworkSettings": network_settings(container, networks),
    })
}

/// `GET /containers/ID/json`
pub(super) fn container(container: &Container, networks: &Networks) -> Value {
    let mut config = container.request.clone();
    let mut host = or_empty(&config["HostConfig"].take());
    host["PortBindings"] = or_empty(&host["PortBindings"]);
    if !host["NetworkMode"].is_string() {
        host["NetworkMode"] = "default".into();
    }
    // Docker's client for Python returns the output of `run` only with this driver.
    host["LogConfig"] = json!({ "Type": "json-file", "Config": {} });
    config["Hostname"] = container.host_name.clone().into();
    config["Tty"] = (config["Tty"] == true).into();
    config["Labels"] = or_empty(&config["Labels"]);
    json!({
        "Id": container.id,
        "Name": format!("/{}", container.name),
        "Created": time(Some(container.created_ms)),
        "Image": config["Image"],
        "State": state(container),
        "Config": config,
        "HostConfig": host,
        "Mounts": [],
        "NetworkSettings": network_settings(container, networks),
    })
}

fn state(container: &Container) -> Value {
    let (status, life) = (status(container), container.life());
    let mut state = json!({
        "Status": status, "Running": life.is_running, "Paused": status == "paused", "Restarting": false, "OOMKilled": false,
        "Dead": false, "Error": "", "ExitCode": life.exit_code,
        "StartedAt": time(life.started_ms), "FinishedAt": time(life.finished_ms),
    });
    if let Some(health) = &*container.health.borrow() {
        let log = Vec::from_iter(health.results.iter().map(|it| {
            let [start, end] = [it.started_ms, it.finished_ms].map(Some).map(time);
            json!({ "Start": start, "End": end, "ExitCode": it.exit_code, "Output": it.output })
        }));
        state["Health"] = json!({ "Status": container.health_status(), "FailingStreak": health.failures, "Log": log });
    }
    state
}

fn network_settings(container: &Container, networks: &Networks) -> Value {
    let bindings = |port: u16| {
        let outer = container.ports.iter().filter(|it| it.0 == port);
        (
            format!("{port}/tcp"),
            outer
                .map(|it| json!({ "HostIp": "127.0.0.1", "HostPort": it.1.to_string() }))
                .collect(),
        )
    };
    let endpoint = |(name, aliases): (&String, &Vec<String>)| {
        let id = networks.find(name).map_or(json!(name), |mut it| it["Id"].take());
        (
            name.clone(),
            json!({ "NetworkID": id, "Aliases": aliases, "IPAddress": "127.0.0.1", "Gateway": "127.0.0.1" }),
        )
    };
    json!({
        "IPAddress": "127.0.0.1",
        "Ports": Map::from_iter(container.ports.iter().map(|it| bindings(it.0))),
        "Networks": Map::from_iter(container.networks.borrow().iter().map(endpoint)),
    })
}

pub(super) fn exec(id: &str, exec: &Exec) -> Value {
    let life = exec.output.borrow().life;
    let code = life.finished_ms.map(|_| life.exit_code);
    json!({ "ID": id, "ContainerID": exec.container.id, "Running": life.is_running, "ExitCode": code })
}

pub(super) fn time(ms: Option<u64>) -> String {
    ms.map_or("0001-01-01T00:00:00Z".to_owned(), |ms| date::iso(ms.cast_signed()))
}

fn or_empty(map: &Value) -> Value {
    if map.is_object() { map.clone() } else { json!({}) }
}
