//! The metrics of all nodes of a local cluster, as one target for Prometheus.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::net::SocketAddr;
use std::path::PathBuf;

use hyper::{Request, header};
use kraft_admin::http;
use kraft_local::cluster::{NodeState, SupervisorState};
use kraft_output::Failure;
use kraft_platform::FileLimit;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::limits::PATIENCE;
use super::site::Local;

pub(crate) const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// This is far above the metrics of a node with the most partitions that it can have.
const SCRAPE: FileLimit = FileLimit { mebibytes: 1024, of: "the metrics of a node" };

pub(crate) async fn of_nodes(local: &Local) -> Result<String, Failure> {
    let (state, mut scrapes) = (SupervisorState::load(&local.dir)?, JoinSet::new());
    for node in local.cluster().nodes {
        // Another process may have the port of one that has ended.
        let file = state
            .node(node.id)
            .and_then(NodeState::running)
            .map(|_| node.metrics_address(&local.dir));
        scrapes
            .spawn(async move { (node.id, timeout(PATIENCE, scrape(file)).await.ok().flatten()) });
    }
    Ok(merge(&scrapes.join_all().await.into_iter().collect()))
}

async fn scrape(file: Option<PathBuf>) -> Option<String> {
    let address: SocketAddr =
        std::fs::read_to_string(file?).ok()?.strip_suffix('\n')?.parse().ok()?;
    let stream = TcpStream::connect(address).await.ok()?;
    let request = Request::get("/metrics").header(header::HOST, address.to_string());
    let response = http::send(stream.into(), request, Vec::new(), SCRAPE).await.ok()?;
    Some(str::from_utf8(response.body()).ok()?.strip_suffix("# EOF\n")?.to_owned())
}

/// Each sample gets its node as the label `instance`. The format wants those of a metric together.
fn merge(nodes: &BTreeMap<i32, Option<String>>) -> String {
    let mut merged = "# TYPE up gauge\n".to_owned();
    let mut metrics = BTreeMap::<&str, (Vec<&str>, String)>::new();
    for (id, text) in nodes {
        let (label, mut metric) = (format!("instance=\"node-{id}\""), "");
        let _ = writeln!(merged, "up{{{label}}} {}", u8::from(text.is_some()));
        for line in text.iter().flat_map(|it| it.lines()) {
            if line.starts_with('#') {
                metric = line.split(' ').nth(2).unwrap_or_default();
                let (heads, _) = metrics.entry(metric).or_default();
                heads.extend((!heads.contains(&line)).then_some(line));
            } else if let Some((name, rest)) = line.find(['{', ' ']).map(|at| line.split_at(at)) {
                let (_, samples) = metrics.entry(metric).or_default();
                let _ = match rest.strip_prefix('{') {
                    Some(others) => writeln!(samples, "{name}{{{label},{others}"),
                    None => writeln!(samples, "{name}{{{label}}}{rest}"),
                };
            }
        }
    }
    merged.extend(
        metrics.values().map(|(heads, samples)| format!("{}\n{samples}", heads.join("\n"))),
    );
    merged + "# EOF\n"
}
