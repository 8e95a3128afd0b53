//! Containers and their published ports, in the forms that scripts expect of Docker's compose.

use std::num::NonZeroUsize;

use kraft_docker::compose::ServiceRow;
use kraft_text::HostPort;
use serde::Serialize;
use serde_json::json;

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct Publisher<'a> {
    #[serde(rename = "URL")]
    host: &'a str,
    target_port: u16,
    published_port: u16,
    protocol: &'a str,
}

fn publishers(row: &ServiceRow) -> Vec<Publisher<'_>> {
    row.ports.iter().filter_map(|port| Publisher::parse(port)).collect()
}

impl Publisher<'_> {
    /// Reads a text such as `127.0.0.1:9092->9092/tcp`.
    fn parse(text: &str) -> Option<Publisher<'_>> {
        let (outside, inside) = text.split_once("->")?;
        let ((host, published), (target, protocol)) =
            (HostPort::split(outside), inside.split_once('/')?);
        let (target_port, published_port) = (target.parse().ok()?, published?.parse().ok()?);
        Some(Publisher { host, target_port, published_port, protocol })
    }
}

/// A line of `docker compose ps --format json`.
pub(super) fn as_docker(row: &ServiceRow) -> String {
    let described = json!({
        "ID": row.id,
        "Name": row.name,
        "Service": row.service,
        "Image": row.image,
        "State": row.state,
        "Status": row.status,
        "Health": if row.health == "none" { "" } else { &row.health },
        "ExitCode": row.exit_code,
        "Publishers": publishers(row),
    });
    described.to_string()
}

/// The answer of `docker compose port`, for the replicas of one service.
pub(super) fn address(
    replicas: &[ServiceRow],
    index: NonZeroUsize,
    port: u16,
) -> Result<String, String> {
    let row = replicas.get(index.get() - 1).filter(|row| row.is_running());
    let row = row.ok_or_else(|| format!("its container {index} is not running"))?;
    match publishers(row).iter().find(|publisher| publisher.target_port == port) {
        Some(Publisher { host, published_port, .. }) => {
            Ok(HostPort::new(host, *published_port).to_string())
        }
        None if row.ports.is_empty() => Err("it publishes no ports".to_owned()),
        None => Err(format!("it publishes only {}", row.ports.join(", "))),
    }
}
