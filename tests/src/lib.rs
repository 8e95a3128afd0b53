//! Clusters of real processes, sockets and disks, for the tests in `tests/`.
//!
//! [`Cluster`] starts, kills and pauses nodes. [`Proxy`] cuts connections. [`wire`] sends single
//! Kafka requests without the retries of a client, and [`http`] single HTTP requests.
//! [`crowd`] has clients that overload a broker.
//! [`wait`] waits for a condition with a deadline. [`secure`] gives a cluster certificates and logins.

pub mod binary;
pub mod cluster;
pub mod crowd;
pub mod http;
pub mod load;
pub mod local;
pub mod node;
mod panics;
pub mod producer;
pub(crate) mod proxy;
pub mod quorum;
pub mod secure;
pub mod tunnel;
pub mod usage;
pub mod wait;
pub mod wire;

pub use cluster::{Cluster, Layout};
pub use node::Node;
pub use proxy::Proxy;
pub use wait::eventually;
