//! `kraft compose`: runs the Kafka of a compose file, without Docker.
//!
//! It is a client of Docker's API, as Docker's compose is. Each project has an engine of its own in the background, which
//! is found by the project's name.
//!
//! ```text
//!   compose.yaml, .env ──▶ file ──▶ plan ──▶ create, with a request for each service ──▶ start ──▶ summary
//!                                              └───────────────────▶ client ◀─────────────┴─────────┘
//! ```

mod client;
mod create;
mod file;
mod lifetime;
mod member;
mod plan;
mod request;
mod start;
mod summary;

pub use self::client::{Client, Exec, LogOptions};
pub use self::create::{Recreation, create};
pub use self::file::{Project, Sources};
pub use self::lifetime::Lifetime;
pub use self::plan::Plan;
pub use self::start::{StartOptions, Started, start};
pub use self::summary::{ServiceRow, rows, summary};
