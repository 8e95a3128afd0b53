//! Clients of the schema registry (R1 to R6). They race in one subject, and each has another one to itself.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::{Workload, count, pause};
use crate::shape::REGISTRY_PORT;

const SHARED: &str = "/subjects/shared";
/// Less than a broker waits, so that clients also leave in the middle of a request.
const PATIENCE: Duration = Duration::from_secs(5);

/// The text of each id that any client was told.
pub(super) type Told = Rc<RefCell<BTreeMap<i64, Value>>>;

struct Client {
    brokers: Vec<SocketAddr>,
    told: Told,
    shared: Workload,
}

async fn exchange(
    broker: SocketAddr,
    method: &str,
    path: &str,
    body: &str,
) -> io::Result<(u16, Value)> {
    let mut stream = kraft_platform::connect(SocketAddr::new(broker.ip(), REGISTRY_PORT)).await?;
    let request = format!(
        "{method} {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    let (head, body) = response.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
    Ok((head[9..12].parse().map_err(io::Error::other)?, serde_json::from_str(body)?))
}

/// Two with different kinds cannot follow each other.
fn schema(kind: &str, name: &str) -> String {
    json!({"schema": json!({"type": kind, "name of": name}).to_string()}).to_string()
}

impl Client {
    /// Repeats the request at any broker until it is answered.
    async fn call(&self, method: &str, path: &str, body: &str) -> (u16, Value) {
        loop {
            let broker = self.brokers[fastrand::usize(..self.brokers.len())];
            match timeout(PATIENCE, exchange(broker, method, path, body)).await {
                Ok(Ok(response @ (..500, _))) => return response,
                _ => sleep(Duration::from_millis(100)).await,
            }
        }
    }

    fn require(&self, holds: bool, promise: &str, seen: &Value) {
        if !holds {
            self.shared.borrow_mut().history.breaks(format!("{promise}: {seen}"));
        }
    }

    fn note(&self, entry: &Value) {
        let Some(id) = entry["id"].as_i64() else { return };
        let first = self.told.borrow_mut().entry(id).or_insert(entry["schema"].clone()).clone();
        self.require(
            first == entry["schema"],
            "an acknowledged id names one schema for ever",
            entry,
        );
    }

    async fn race(&self) {
        match fastrand::u8(..6) {
            0 => {
                self.call("DELETE", SHARED, "").await;
                self.call("DELETE", &format!("{SHARED}?permanent=true"), "").await;
            }
            1 => {
                let (_, all) = self.call("GET", "/schemas?subjectPrefix=shared", "").await;
                let texts = Vec::from_iter(
                    all.as_array().into_iter().flatten().filter_map(|it| it["schema"].as_str()),
                );
                let kinds = BTreeSet::from_iter(texts.iter().map(|it| it.contains("string")));
                self.require(
                    kinds.len() < 2,
                    "each version was compared with its real predecessors",
                    &all,
                );
                self.require(
                    BTreeSet::from_iter(&texts).len() == texts.len(),
                    "a subject has no live schema twice",
                    &all,
                );
            }
            _ => {
                let body = schema(
                    ["int", "string"][fastrand::usize(..2)],
                    &fastrand::u8(..20).to_string(),
                );
                self.note(&self.call("POST", &format!("{SHARED}/versions"), &body).await.1);
            }
        }
    }

    async fn check_own(&self, subject: &str, ids: &[Value]) {
        let (_, all) = self.call("GET", &format!("/schemas?subjectPrefix={subject}"), "").await;
        let listed = all.as_array().into_iter().flatten().map(|it| &it["id"]);
        self.require(listed.eq(ids), "a read sees each acknowledged schema, and once", &all);
        if let Some(id) = fastrand::choice(ids) {
            let (_, mut entry) = self.call("GET", &format!("/schemas/ids/{id}"), "").await;
            entry["id"] = id.clone();
            self.note(&entry);
        }
    }
}

pub(super) async fn run(name: char, brokers: Vec<SocketAddr>, told: Told, shared: Workload) {
    let (client, subject, mut ids) =
        (Client { brokers, told, shared }, format!("own-{name}"), Vec::new());
    while !client.shared.borrow().is_over {
        client.race().await;
        if fastrand::u8(..3) == 0 {
            let body = schema("int", &format!("{name}{}", ids.len()));
            let (status, entry) =
                client.call("POST", &format!("/subjects/{subject}/versions"), &body).await;
            client.require(status == 200, "a compatible schema is registered", &entry);
            client.note(&entry);
            ids.push(entry["id"].clone());
            count(&client.shared, "registered schemas", 1);
            client.check_own(&subject, &ids).await;
        }
        pause(&client.shared, 300).await;
    }
    client.check_own(&subject, &ids).await;
}
