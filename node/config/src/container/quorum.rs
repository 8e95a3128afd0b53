//! The keys of the quorum, where a compose file leaves them to its image or to ZooKeeper.

use super::settings::Settings;
use crate::endpoint;

const VOTERS: &str = "controller.quorum.voters";
const PROTOCOLS: &str = "listener.security.protocol.map";
const USUAL_PORT: u16 = 9093;

/// Adds the keys that are missing. Without voters the node is a cluster of one.
pub(super) fn complete(settings: &mut Settings, has_zookeeper: bool) {
    let voters: Vec<_> =
        settings.list(VOTERS).iter().filter_map(|it| endpoint::voter(it)).collect();
    let id = settings.text("node.id").or_else(|| settings.text("broker.id"));
    // A default would give the same id to each of several brokers.
    if id.is_some() || voters.len() < 2 || !has_zookeeper {
        settings.add("node.id", id.as_deref().unwrap_or("1"));
    }
    let id = id.unwrap_or_else(|| "1".to_owned());
    let own = voters.iter().find(|voter| voter.id.to_string() == id);
    let is_voter = own.is_some() || voters.is_empty();
    settings.add("process.roles", if is_voter { "broker,controller" } else { "broker" });
    settings.add("controller.listener.names", "CONTROLLER");
    let name = settings.list("controller.listener.names").into_iter().next().unwrap_or_default();
    if settings.list("process.roles").iter().any(|role| role == "controller") {
        let place = bind(settings, &name, own.map(|voter| voter.port), has_zookeeper);
        if !settings.has("controller.quorum.bootstrap.servers") {
            settings.add(VOTERS, format!("{id}@{place}"));
        }
    }
    let is_own = |pair: &String| {
        pair.split(':').next().is_some_and(|it| it.trim().eq_ignore_ascii_case(&name))
    };
    if !settings.list(PROTOCOLS).iter().any(is_own) {
        settings.append(PROTOCOLS, &format!("{name}:PLAINTEXT"));
    }
    // Several brokers of ZooKeeper's time get Kafka's defaults. The files in the other images have 1.
    let replicas = if has_zookeeper { voters.len().clamp(1, 3) } else { 1 };
    settings.add("offsets.topic.replication.factor", replicas.to_string());
    settings.add("transaction.state.log.replication.factor", replicas.to_string());
    settings.add("transaction.state.log.min.isr", replicas.div_ceil(2).to_string());
}

/// Adds the controller's listener, unless there is one. Returns where this node reaches it.
fn bind(settings: &mut Settings, name: &str, of_voter: Option<u16>, has_zookeeper: bool) -> String {
    let bound = settings.listeners("listeners");
    if let Some(own) = bound.iter().find(|at| at.name.eq_ignore_ascii_case(name)) {
        return format!("localhost:{}", own.port);
    }
    let is_usual = !has_zookeeper
        && !settings.has(PROTOCOLS)
        && bound.iter().all(|at| at.name == "PLAINTEXT" && at.port != USUAL_PORT);
    let (host, port) = match of_voter {
        Some(port) => ("", port),
        None if is_usual => ("", USUAL_PORT),
        // The file knows no such listener, so it may need each port, and nobody else connects to it.
        None => ("127.0.0.1", 0),
    };
    let listener = format!("{name}://{host}:{port}");
    settings.append("listeners", &listener);
    settings.add("listeners", listener);
    format!("{}:{port}", if host.is_empty() { "localhost" } else { host })
}
