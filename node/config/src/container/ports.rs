//! The listeners for clients, where a compose file leaves them to its image.

use super::settings::Settings;
use crate::endpoint::{self, Listener};

const BOUND: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const PROTOCOLS: &str = "listener.security.protocol.map";
const USUAL_PORT: u16 = 9092;

/// As in Apache's and Confluent's images: all interfaces, at the advertised ports.
pub(super) fn follow_advertised(settings: &mut Settings) {
    let without_host = |text: String| match endpoint::listener(&text) {
        Some(Listener { name, port, .. }) => format!("{name}://:{port}"),
        None => text,
    };
    let bound: Vec<_> = settings.list(ADVERTISED).into_iter().map(without_host).collect();
    if !bound.is_empty() {
        settings.add(BOUND, bound.join(","));
    }
}

/// `advertises_localhost`: as Apache's image without settings. `may_bind_usual_port`: the file may be for an image
/// that binds 9092, whichever port it advertises.
pub(super) fn add_for_clients(
    settings: &mut Settings,
    advertises_localhost: bool,
    may_bind_usual_port: bool,
) {
    if settings.text("process.roles").is_some_and(|roles| !roles.contains("broker")) {
        return;
    }
    // The keys of Kafka before 3.0.
    let (host, port) = (settings.take("host.name").unwrap_or_default(), settings.take("port"));
    let named = (settings.take("advertised.host.name"), settings.take("advertised.port"));
    let has_older_names = named != (None, None);
    let binds_usual_port = match settings.given.get(ADVERTISED) {
        Some(advertised) => port.is_some() || advertised.origin.contains("KAFKA_CFG_"),
        None => true,
    };
    let port = port.unwrap_or_else(|| USUAL_PORT.to_string());
    if has_older_names {
        let (host, port) = (named.0.unwrap_or(host.clone()), named.1.unwrap_or(port.clone()));
        settings.add(ADVERTISED, format!("PLAINTEXT://{host}:{port}"));
    }
    if !settings.has(BOUND) {
        let usual = format!("PLAINTEXT://{host}:{port}");
        match settings.listeners(ADVERTISED).as_slice() {
            [] => settings.add(BOUND, usual),
            [only] if only.name == "PLAINTEXT" && binds_usual_port => settings.add(BOUND, usual),
            [only] if only.name == "PLAINTEXT" && (may_bind_usual_port || has_older_names) => {
                bind_both(settings, only);
            }
            _ => follow_advertised(settings),
        }
    }
    let is_usual = |at: &Listener| at.name == "PLAINTEXT" && at.port == USUAL_PORT;
    if advertises_localhost && settings.listeners(BOUND).iter().any(is_usual) {
        settings.add(ADVERTISED, format!("PLAINTEXT://localhost:{USUAL_PORT}"));
    }
}

/// The file may publish its advertised port as `29092:29092` or as `29092:9092`, which a node cannot see.
fn bind_both(settings: &mut Settings, advertised: &Listener) {
    const SECOND: &str = "ADVERTISED_PORT";
    let port = advertised.port;
    if port == 0 || settings.protocol("PLAINTEXT") != "PLAINTEXT" {
        return follow_advertised(settings);
    }
    settings.add(BOUND, format!("PLAINTEXT://:{USUAL_PORT}"));
    if port != USUAL_PORT && port >= 1024 {
        let text = settings.list(ADVERTISED).concat();
        let address = text.split_once("://").unwrap_or_default().1;
        settings.append(BOUND, &format!("{SECOND}://:{port}"));
        settings.append(ADVERTISED, &format!("{SECOND}://{address}"));
        settings.add(PROTOCOLS, "PLAINTEXT:PLAINTEXT");
        settings.append(PROTOCOLS, &format!("{SECOND}:PLAINTEXT"));
    }
}
