//! Runs the work on users' schemas and records in processes that may fail alone.
//!
//! A parser can panic, overflow its stack, loop, or allocate without end. A thread can be neither ended nor limited, so
//! nodes and commands leave `kraft-schemas` to *workers*: this program, started again when the first schema comes.
//!
//! ```text
//!   a node or a command                            kraft schema-worker
//!   Schema, Payloads ──▶ Workers ──▶ Worker ══▶ serve ──▶ Executor ──▶ kraft_schemas
//!                                       ▲  message        │
//!                                       └── exit code ── watchdog: processor time, memory, the parent's end
//! ```
//!
//! [`Schema`] has the operations of [`kraft_schemas::Schema`]. Each blocks its thread, and its [`Error`] says whose fault
//! a failure is. A program that has not called [`serve_if_asked`], such as the simulator, sends the same messages to an
//! executor in its own process, without limits.

#![warn(unreachable_pub)]

mod error;
mod executor;
mod limits;
mod message;
mod payloads;
mod sabotage;
mod schema;
mod serve;
mod watchdog;
mod worker;
mod workers;

pub use error::Error;
pub use limits::Limits;
pub use message::Source;
pub use payloads::{Payloads, Results};
pub use schema::Schema;
pub use serve::serve_if_asked;
pub use workers::Workers;
