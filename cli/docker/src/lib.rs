//! `kraft run --docker-api`: Docker's API for tests that start Kafka with Testcontainers.
//!
//! The tests find this engine by `DOCKER_HOST`. A container of Kafka, Redpanda, ZooKeeper or the
//! schema registry becomes a *stand-in*: a directory, and a group of kraft's own processes. All
//! other containers go to the user's *real engine*, such as Docker or podman.
//!
//! ```text
//!   the tests ──▶ api ──▶ engine ──▶ container ──▶ shell ──▶ kraft node, kraft kafka-topics, ...
//!                  │                     ▲                      │
//!                  ▼                     │                      ▼
//!                 real ──▶ Docker ──▶ relay                  clusters: topics, report, chaos
//! ```
//!
//! A stand-in needs no namespaces and no root. Its processes get their files, ports and host names
//! from `kraft_platform::stand_in`, so they run with the configuration that the test has written.
//!
//! The name of the image and `--real-image` alone decide who gets a container. A stand-in that
//! lacks something fails, and never falls back to the real engine. No client can attach to a
//! stand-in, so `docker run` needs `--detach`.
//!
//! # From `docker run --detach -p 9092 apache/kafka` to a running broker
//!
//! In the process of `kraft run`, on one thread:
//!
//! 1. [`DockerApi::start`] listens at a socket in a temporary directory, and
//!    [`DockerApi::offer_to`] names that socket to the command of the tests.
//! 2. The client sends `POST /containers/create`. The router in `api` asks `Engine::image` whether
//!    kraft stands in for the image. If not, the real engine gets the request.
//! 3. `Container::create` makes the container's directory, writes the image's few start scripts
//!    into it, and chooses a port of this machine for 9092. No process runs yet.
//! 4. The client sends `POST /containers/ID/start`. `Engine::start` tells the containers of the
//!    network each other's names. `Container::start` listens at the chosen port, and starts
//!    `kraft container-shell` with the container's command and variables.
//!
//! In the container's first process, which begins in [`run_shell`]:
//!
//! 5. The shell runs the command, by default `/etc/confluent/docker/run`. That script leads to
//!    `kafka-server-start`, for which `shell::services` starts `kraft node --from-environment`.
//!
//! In the node's process:
//!
//! 6. The node reads the `KAFKA_*` variables and calls [`enlist`], which lets it advertise the
//!    published port. If `kraft run` has options such as `--topic`, the node also reports to
//!    `clusters`, and the container's clients wait at a *gate* until the topics exist.
//! 7. The node binds port 9092. In a stand-in that means a free port of the loopback, which it notes
//!    in the container's directory. It logs "Kafka Server started", and the client reads that line
//!    through `GET /containers/ID/logs`.
//!
//! From then on `ports` copies the bytes of each connection between the published port and the
//! port that the node has bound.
//!
//! # Modules
//!
//! | module | job |
//! |---|---|
//! | `server` | the sockets, and the variables that lead the tests there |
//! | `api` | the routes, and the JSON of Docker's answers |
//! | `engine` | all stand-ins of a run: creates, starts and removes them |
//! | `container` | one stand-in: its image, files, processes, ports and health check |
//! | `shell` | runs start scripts, health checks and `exec` inside a stand-in |
//! | `networks` | which containers know each other by name |
//! | `clusters` | presents the nodes as local clusters, for topics, the report and chaos |
//! | `real` | finds the real engine, and passes requests on to it |
//! | `relay` | lets real containers reach a stand-in |
//! | `http`, `json`, `ports`, `task` | small tools for the others |
//!
//! Read `api/mod.rs` next, then `Engine` and `Container`.

#![warn(unreachable_pub)]

mod api;
mod clusters;
mod container;
mod engine;
mod http;
mod json;
mod networks;
mod ports;
mod real;
mod relay;
mod server;
mod shell;
mod task;

pub use self::clusters::{NewCluster, enlist};
pub use self::container::process::exit_code;
pub use self::relay::run as run_relay;
pub use self::server::{DockerApi, Options};
pub use self::shell::run as run_shell;

/// Whether this process runs in a stand-in, whose data need not outlast the machine.
pub fn is_stand_in() -> bool {
    kraft_platform::stand_in::StandIn::of_this_process().is_some()
}
