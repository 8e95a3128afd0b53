//! The routes of a node, of the schema registry, of the live page and of `kraft run --docker-api`, and the metrics.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::process::Stdio;

use kraft_tests::wait::PATIENCE;
use serde_json::Value;

use super::observer::Observer;
use crate::releases::engine::Engine;
use crate::releases::program::words;

const OF_NODE: [&str; 5] = ["/metrics", "/health", "/live", "/ready", "/settled"];

/// Those with `true` have JSON whose fields do not depend on the time.
const OF_PAGE: [(&str, bool); 21] = [
    ("GET /", false),
    ("GET /events", false),
    ("POST /topics/orders/messages", false),
    ("GET /topics/orders", true),
    ("GET /topics/orders/messages", true),
    ("GET /topics/orders/live", false),
    ("GET /groups", true),
    ("GET /groups/classic", true),
    ("GET /history", false),
    ("POST /load/start", false),
    ("POST /load/stop", false),
    ("POST /nodes/3/network/10", false),
    ("POST /nodes/3/network/cut", false),
    ("POST /nodes/3/network/silent", false),
    ("POST /nodes/3/network/works", false),
    ("POST /heal", false),
    ("POST /nodes/3/pause", false),
    ("POST /nodes/3/resume", false),
    ("POST /nodes/3/hold", false),
    ("POST /nodes/3/restart", false),
    ("POST /nodes/2/kill", false),
];

/// Since 8d7d7986. A body follows its request.
const OF_DAILY_WORK: [(&str, bool); 9] = [
    ("GET /brokers", true),
    ("GET /report", false),
    ("GET /metrics", false),
    (r#"POST /topics/orders/search {"value":"three"}"#, true),
    (r#"POST /groups/readers/offsets {"topic":"orders","to":"earliest"}"#, false),
    (r#"POST /topics/daily {"create":{"partitions":1,"replicas":1}}"#, false),
    (r#"POST /topics/daily {"configure":{"key":"retention.ms","value":"1000"}}"#, false),
    (r#"POST /topics/daily {"trim":{"before":"end"}}"#, false),
    (r#"POST /topics/daily "delete""#, false),
];

/// Since ce1c4341.
const OF_SCHEMAS: [(&str, bool); 6] = [
    ("GET /schemas", true),
    ("GET /schemas/orders-value", true),
    ("GET /schemas/orders-value/1", true),
    ("GET /topics/orders/fates?at=0:0", false),
    ("GET /topics/orders/messages/0/0/key", false),
    ("GET /topics/orders/messages/0/0/value?decoded", false),
];

/// The subject `orders-value` refers to `Address`, whose schema has the id 1. `{guid}` stands for its GUID.
const OF_REGISTRY: [&str; 39] = [
    "GET /",
    "GET /schemas/types",
    "GET /v1/metadata/id",
    "GET /v1/metadata/version",
    r#"POST /subjects/names/versions {"schema":"\"string\""}"#,
    r#"POST /subjects/names {"schema":"\"string\""}"#,
    r#"POST /compatibility/subjects/names/versions?verbose=true {"schema":"\"int\""}"#,
    r#"POST /compatibility/subjects/names/versions/latest {"schema":"\"int\""}"#,
    r#"POST /contexts/.staging/subjects/names/versions {"schema":"\"int\""}"#,
    "GET /contexts",
    "GET /schemas",
    "GET /schemas/ids/1?fetchMaxId=true",
    "GET /schemas/ids/1/schema",
    "GET /schemas/ids/1/subjects",
    "GET /schemas/ids/1/versions",
    "GET /schemas/guids/{guid}",
    "GET /schemas/guids/{guid}/ids",
    "GET /subjects",
    "GET /subjects/orders-value/versions",
    "GET /subjects/orders-value/versions/latest",
    "GET /subjects/orders-value/versions/1?format=resolved",
    "GET /subjects/payments-value/versions/-1?format=serialized",
    "GET /subjects/payments-value/versions/1/schema",
    "GET /subjects/Address/versions/1/referencedby",
    r#"PUT /config {"compatibility":"FULL"}"#,
    "GET /config",
    "DELETE /config",
    r#"PUT /config/names {"compatibility":"NONE","normalize":true}"#,
    "GET /config/names",
    "DELETE /config/names",
    r#"PUT /mode {"mode":"READWRITE"}"#,
    "GET /mode",
    r#"PUT /mode/names {"mode":"READONLY"}"#,
    "GET /mode/names",
    "DELETE /mode/names",
    "DELETE /subjects/names/versions/1",
    "DELETE /subjects/names/versions/1?permanent=true",
    "DELETE /subjects/copies-value",
    "DELETE /subjects/copies-value?permanent=true",
];

/// Since 61297757. Only a context without subjects can be deleted.
const OF_CONTEXTS: [&str; 4] = [
    r#"POST /contexts/.old/subjects/names/versions {"schema":"\"int\""}"#,
    "DELETE /contexts/.old/subjects/names",
    "DELETE /contexts/.old/subjects/names?permanent=true",
    "DELETE /contexts/.old",
];

/// `tests/containers/run.sh` starts containers, too.
const OF_DOCKER: [&str; 13] = [
    "GET /_ping",
    "GET /version",
    "GET /v1.44/info",
    "GET /images/json",
    "GET /images/apache/kafka/json",
    "POST /images/create?fromImage=apache/kafka",
    "GET /networks",
    "GET /networks/bridge",
    "POST /containers/create?name=kafka",
    "GET /containers/json",
    "GET /containers/kafka/json",
    "POST /containers/kafka/stop",
    "DELETE /containers/kafka",
];

/// A message for the page, and a container for Docker.
const BODY: &str = r#"{"key": "key", "value": "value", "Image": "apache/kafka"}"#;

/// The status and the body of the response. A stream of events has no body here.
pub fn exchange(
    mut stream: impl Read + Write,
    request: &str,
    token: &str,
) -> Option<(u16, String)> {
    let (request, body) = match request.match_indices(' ').nth(1) {
        Some((end, _)) => request.split_at(end),
        None => (request, if request.starts_with("POST") { BODY } else { "" }),
    };
    let headers = ["host: localhost", &format!("x-kraft-token: {token}")];
    kraft_tests::http::send(&mut stream, request, &headers, body).ok()?;
    let response = kraft_tests::http::receive(stream).ok()?;
    Some((response.status, response.body))
}

pub fn over_tcp(address: &str, request: &str, token: &str) -> Option<(u16, String)> {
    let stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(PATIENCE)).ok()?;
    exchange(stream, request, token)
}

/// Repeats the request until it succeeds as in the releases.
fn visit(
    observer: &mut Observer,
    route: &str,
    has_json: bool,
    send: impl Fn() -> Option<(u16, String)>,
) {
    let starts = [format!("route {route} "), format!("json {route}: ")];
    let is_own = |item: &str| starts.iter().any(|start| item.starts_with(start));
    observer.repeat(is_own, |observer| {
        let Some((status, body)) = send().filter(|(status, _)| *status < 300) else { return };
        observer.items.insert(format!("route {route} {status}"));
        if let Some(json) = serde_json::from_str(&body).ok().filter(|_| has_json) {
            observer.note_json(route, "", &json);
        }
    });
}

pub fn node(observer: &mut Observer, address: &str) {
    for request in OF_NODE.map(|path| format!("GET {path}")) {
        visit(observer, &format!("node {request}"), false, || over_tcp(address, &request, ""));
    }
}

pub fn registry(observer: &mut Observer, address: &str) {
    let (_, first) = over_tcp(address, "GET /schemas/ids/1", "").unwrap_or_default();
    let first: Value = serde_json::from_str(&first).unwrap_or_default();
    let guid = first["guid"].as_str().unwrap_or_default();
    for request in OF_REGISTRY {
        let send = || over_tcp(address, &request.replace("{guid}", guid), "");
        // The text of a schema is not the registry's own JSON.
        visit(observer, &format!("registry {request}"), !request.ends_with("/schema"), send);
    }
}

pub fn contexts(observer: &mut Observer, address: &str) {
    for request in OF_CONTEXTS {
        visit(observer, &format!("registry {request}"), true, || over_tcp(address, request, ""));
    }
}

/// These routes of `kraft up --docker-api`, with the fields of their JSON.
pub fn engine(observer: &mut Observer, engine: &Engine, requests: &[&str]) {
    for request in requests {
        visit(observer, &format!("engine {request}"), true, || engine.send(request));
    }
}

/// Each metric with its type, and each of its labels.
pub fn metrics(observer: &mut Observer, address: &str) {
    let (_, text) = over_tcp(address, "GET /metrics", "").unwrap_or_default();
    for line in text.lines() {
        if let Some(name_and_type) = line.strip_prefix("# TYPE ") {
            observer.items.insert(format!("metric {name_and_type}"));
        } else if let Some((name, labels)) = line.split_once('{').filter(|_| !line.starts_with('#'))
        {
            let labels = labels.split("\",").filter_map(|label| Some(label.split_once('=')?.0));
            observer.items.extend(labels.map(|label| format!("metric {name} {{{label}}}")));
        }
    }
}

pub fn page(observer: &mut Observer, address: &str) {
    visit_page(observer, address, &OF_PAGE);
}

pub fn daily_work(observer: &mut Observer, address: &str) {
    visit_page(observer, address, &OF_DAILY_WORK);
}

pub fn page_with_schemas(observer: &mut Observer, address: &str) {
    visit_page(observer, address, &OF_SCHEMAS);
}

fn visit_page(observer: &mut Observer, address: &str, requests: &[(&str, bool)]) {
    let (_, document) = over_tcp(address, "GET /", "").unwrap_or_default();
    let token = document.split("name=\"kraft-token\" content=\"").nth(1).unwrap_or_default();
    let token = token.split('"').next().unwrap_or_default();
    for &(request, has_json) in requests {
        visit(observer, &format!("page {request}"), has_json, || over_tcp(address, request, token));
    }
}

pub fn docker(observer: &mut Observer) {
    let mut command = observer.local.command(&words("run --docker-api -- sh -c"));
    command.arg("echo $DOCKER_HOST; cat").stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut run = command.stderr(Stdio::null()).spawn().expect("kraft starts");
    let mut host = String::new();
    BufReader::new(run.stdout.as_mut().expect("a pipe")).read_line(&mut host).expect("text");
    if let Some(socket) = host.trim().strip_prefix("unix://") {
        for request in OF_DOCKER {
            let send = || exchange(UnixStream::connect(socket).ok()?, request, "");
            visit(observer, &format!("docker {request}"), false, send);
        }
    }
    // This closes its input.
    run.wait().expect("it ends");
}
