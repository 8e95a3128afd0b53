//! How much memory a connection may use, and how long its client may be silent.

use std::sync::Arc;
use std::time::Duration;

use kraft_base::limits;
use kraft_base::limits::memory::Memory;
use kraft_base::limits::moment::Moment;
use kraft_config::NodeConfig;

#[derive(Clone, Debug)]
pub struct ConnectionLimits {
    /// The node's budget, or that of the connection's user or address.
    pub memory: Memory,
    /// When the client last started a request.
    pub last_request: Arc<Moment>,
    /// The maximum size of a request.
    pub frame_bytes: usize,
    pub idle: Duration,
    /// How long a client may send nothing within a frame, or receive nothing of a response.
    pub frame: Duration,
    /// How long after the broker's start clients wait until it can serve them.
    pub start: Duration,
}

impl Default for ConnectionLimits {
    fn default() -> Self {
        ConnectionLimits {
            memory: Memory::default(),
            last_request: Arc::default(),
            frame_bytes: limits::CLIENT_FRAME,
            idle: limits::CLIENT_IDLE,
            frame: limits::CLIENT_FRAME_TIME,
            start: limits::CLIENT_START_WAIT,
        }
    }
}

impl ConnectionLimits {
    /// The configured limits, within the bounds that protect the node.
    pub fn of(config: &NodeConfig) -> ConnectionLimits {
        ConnectionLimits {
            frame_bytes: config.socket_request_max_bytes.min(limits::CLIENT_FRAME),
            idle: config.connections_max_idle,
            ..ConnectionLimits::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::NodeId;

    use super::*;

    #[test]
    fn the_configuration_limits_connections_within_the_nodes_own_bounds() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let limits = |settings: &[(&str, &str)]| {
            let config = NodeConfig::on_loopback(NodeId(1), home.path(), settings);
            let limits = ConnectionLimits::of(&config.expect("it is legal"));
            (limits.frame_bytes, limits.idle)
        };
        assert_eq!(limits(&[]), (limits::CLIENT_FRAME, limits::CLIENT_IDLE));
        let small = [("socket.request.max.bytes", "5000"), ("connections.max.idle.ms", "70")];
        assert_eq!(limits(&small), (5000, Duration::from_millis(70)));
        let (frame, idle) = limits(&[
            ("socket.request.max.bytes", "2147483647"),
            ("connections.max.idle.ms", "-1"),
        ]);
        assert_eq!(frame, limits::CLIENT_FRAME);
        assert!(idle > Duration::from_secs(3600 * 24 * 365), "never, as far as a client can tell");
    }
}
