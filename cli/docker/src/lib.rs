//! Kafka's containers without Docker: `--docker-api` of `kraft run` and `kraft up`, and `kraft compose`.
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
//! lacks something fails, and never falls back to the real engine. `kraft compose` is one more client of
//! this API, with an engine for each project.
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
//!    `kafka-server-start`, for which `programs::services` starts `kraft node --from-environment`.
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
//! | `programs` | what runs inside a stand-in: `kraft_shell` with the programs of the real images |
//! | `networks` | which containers know each other by name |
//! | `clusters` | presents the nodes as local clusters, for topics, the report and chaos |
//! | `real` | finds the real engine, and passes requests on to it |
//! | `relay` | lets real containers reach a stand-in |
//! | `volumes`, `events` | named volumes, and what `docker events` shows |
//! | `reaper` | the stand-in for Ryuk |
//! | `home` | the directory and the process of an engine that outlasts a command |
//! | `compose` | reads compose files, and starts their services; `overview` is what the engine tells it |
//! | `filters`, `go`, `http`, `json`, `ports`, `sockets`, `task` | small tools for the others |
//!
//! Read `api/mod.rs` next, then `Engine` and `Container`.

#![warn(unreachable_pub)]

mod api;
mod clusters;
pub mod compose;
mod container;
mod engine;
mod events;
mod filters;
mod go;
mod home;
mod http;
mod json;
mod networks;
mod overview;
mod ports;
mod programs;
mod real;
mod reaper;
mod relay;
mod server;
mod sockets;
mod task;
mod volumes;

use kraft_platform::stand_in::StandIn;

pub use self::clusters::{ClusterOptions, NewCluster, enlist};
pub use self::container::process::exit_code;
pub use self::home::Home;
pub use self::programs::run as run_shell;
pub use self::relay::run as run_relay;
pub use self::server::{DockerApi, Options, Purpose};

/// Whether this process runs in a stand-in, and `data_dir` ends with that. The data then need not outlast the machine.
pub fn is_disposable(data_dir: &std::path::Path) -> bool {
    StandIn::of_this_process().is_some_and(|own| !own.is_in_volume(data_dir))
}

/// A node calls this when it is ready. If it is a broker in a stand-in, its ZooKeeper lists it from then on.
pub fn note_ready_node() -> std::io::Result<()> {
    use container::files::READY_MARK;
    let own = StandIn::of_this_process();
    own.map_or(Ok(()), |own| std::fs::write(own.dir().join(READY_MARK), ""))
}
