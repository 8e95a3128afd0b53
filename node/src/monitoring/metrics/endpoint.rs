//! The routes of `metrics.listener`: `/metrics` in Prometheus' text format, and the probes.

use std::sync::Arc;

use hyper::StatusCode;
use kraft_base::http::{Limits, Request, Response, Routes, Service, line, response};
use kraft_base::limits::{METRICS_CONNECTIONS, METRICS_TIME};
use kraft_platform::Listener;

use super::Metrics;
use crate::monitoring::hosts::settled::Unsettled;

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// What the routes know of the node.
struct Node {
    metrics: Arc<Metrics>,
    allow_plaintext: bool,
}

impl Node {
    /// There is no login. So other hosts get the names of topics, groups and transactions only with `allow.plaintext`.
    fn shows_names(&self, request: &Request) -> bool {
        self.allow_plaintext || request.from.ip().to_canonical().is_loopback()
    }
}

fn routes(node: Node) -> Routes<Node> {
    Routes::new(node)
        .route("/metrics", scrape)
        // This runs on the main thread, and the watchdog ends a process in which another one hangs.
        // Other nodes must not count, or a lost quorum would restart them all.
        .route("/live", async |_, _| probed(Ok(())))
        .route("/ready", ready)
        .route("/health", ready)
        .route("/settled", async |node, _| probed(node.metrics.settled().await))
}

async fn scrape(node: &Node, request: Request) -> Response {
    let shows_names = node.shows_names(&request);
    let mut parts = Vec::new();
    if let Some(lags) = node.metrics.lags.get().filter(|_| shows_names) {
        parts.push(lags.text().await);
    }
    parts.push(node.metrics.text(shows_names).into());
    response(StatusCode::OK, OPEN_METRICS, parts)
}

async fn ready(node: &Node, _: Request) -> Response {
    probed(node.metrics.ready())
}

fn probed(verdict: Result<(), Unsettled>) -> Response {
    match verdict {
        Ok(()) => line(StatusCode::OK, "ok"),
        Err(why) => line(StatusCode::SERVICE_UNAVAILABLE, &why.to_string()),
    }
}

/// Serves `/metrics` and the probes until the task is dropped. If there are more connections than
/// [`METRICS_CONNECTIONS`], the oldest are closed: a probe gets its response at once, even if
/// others never complete their request.
pub(crate) async fn serve(listener: Listener, metrics: Arc<Metrics>, allow_plaintext: bool) {
    let limits = Limits {
        connections: METRICS_CONNECTIONS,
        head_time: None,
        total_time: Some(METRICS_TIME),
    };
    let routes = routes(Node { metrics, allow_plaintext });
    Service { name: "metrics", routes, limits, tls: None, users: None }.serve(listener).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::task::LocalSet;

    use super::*;

    #[tokio::test]
    async fn a_probe_is_answered_while_many_connections_never_complete_their_request() {
        LocalSet::new().run_until(probe_among_many()).await;
    }

    async fn probe_among_many() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        actix_rt::spawn(serve(Listener::Tcp(listener), Arc::default(), false));
        let mut greedy = Vec::new();
        for _ in 0..3 * METRICS_CONNECTIONS {
            let mut stream = TcpStream::connect(address).await.expect("it listens");
            stream.write_all(b"GET /health HTTP/1.1\r\n").await.expect("it is taken");
            greedy.push(stream);
        }
        let mut probe = TcpStream::connect(address).await.expect("it listens");
        let request = b"GET /health HTTP/1.1\r\nhost: x\r\n\r\n";
        probe.write_all(request).await.expect("it is taken");
        let mut answer = String::new();
        probe.read_to_string(&mut answer).await.expect("an answer");
        assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
        let mut rest = Vec::new();
        // The connection may also be reset.
        let _ = greedy[0].read_to_end(&mut rest).await;
        assert!(rest.is_empty(), "the oldest are closed");
    }
}
