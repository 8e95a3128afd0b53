//! Says that a node serves its clients: to systemd, and in a container to programs that read its
//! output.

use std::ffi::OsStr;
use std::io;

#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use kraft_config::Redpanda;
use kraft_output as output;

/// The lines of Kafka's log for which tests and scripts wait, Testcontainers among them.
const KAFKAS_LINES: &str = "\
Awaiting socket connections on all listeners.
The broker has been unfenced. Transitioning from RECOVERY to RUNNING.
[KafkaRaftServer nodeId={id}] Kafka Server started (kafka.server.KafkaRaftServer)";
const REDPANDAS_LINES: &str = "Started Kafka API server\nSuccessfully started Redpanda!";

pub fn announce(in_container: bool) {
    if let Err(error) = kraft_docker::note_ready_node() {
        tracing::warn!("other containers do not learn that this node is ready: {error}");
    }
    if in_container {
        // A container whose output is closed works as well.
        let _ = output::line(&lines());
    }
    if let Some(socket) = std::env::var_os("NOTIFY_SOCKET")
        && let Err(error) = notify(&socket)
    {
        tracing::warn!("systemd does not learn that this node is ready: {error}");
    }
}

/// With those of the image that the variables were written for.
fn lines() -> String {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    let key = |name| {
        ["KRAFT", "KAFKA", "KAFKA_CFG"].iter().find_map(|it| variable(&format!("{it}_{name}")))
    };
    let id = key("NODE_ID")
        .or_else(|| key("BROKER_ID"))
        .and_then(|id| id.trim().parse::<u32>().ok())
        .unwrap_or(1);
    let own = if variable(Redpanda::VARIABLE).is_some() {
        REDPANDAS_LINES.to_owned()
    } else if key("ZOOKEEPER_CONNECT").is_some() {
        format!(
            "[KafkaServer id={id}] started (kafka.server.KafkaServer)\n[Controller id={id}] Ready to serve as the new controller"
        )
    } else {
        format!("[BrokerServer id={id}] Transition from STARTING to STARTED")
    };
    let kafkas = KAFKAS_LINES.replace("{id}", &id.to_string());
    format!("{kafkas}\n{own}")
}

/// systemd's protocol for services of `Type=notify`. On Linux, a name that begins with @ is in no
/// file system.
fn notify(socket: &OsStr) -> io::Result<()> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        #[cfg(target_os = "linux")]
        Some(name) => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(b"READY=1", &address).map(drop)
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn systemd_is_notified_at_a_path_and_at_an_abstract_name() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let path = dir.path().join("notify");
        let name = format!("kraft-test-{}", std::process::id());
        let abstract_name = SocketAddr::from_abstract_name(&name).expect("a short name");
        let sockets = [
            (path.as_os_str().to_owned(), UnixDatagram::bind(&path)),
            (format!("@{name}").into(), UnixDatagram::bind_addr(&abstract_name)),
        ];
        for (address, socket) in sockets {
            notify(&address).expect("it listens");
            let mut message = [0; 16];
            let length = socket.expect("it is bound").recv(&mut message).expect("it was sent");
            assert_eq!(&message[..length], b"READY=1");
        }
    }
}
