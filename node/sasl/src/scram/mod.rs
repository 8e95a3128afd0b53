//! SCRAM (RFC 5802, RFC 7677): a login that shows the password neither to the broker nor to the network.
//!
//! ```text
//! client ── name, nonce ─────────────────────▶ broker
//!        ◀─ both nonces, salt, iterations ────
//!        ── proof that it has the password ──▶
//!        ◀─ proof that it has the user's keys ─
//! ```
//!
//! There is no channel binding. Names are compared as they are, without SASLprep, as in Kafka.

mod client;
mod keys;
mod message;
mod server;
#[cfg(test)]
mod tests;

pub use client::{Client, Proven};
pub use keys::{MIN_ITERATIONS, SALT, credential, nobody, salt_password};
pub use message::ScramError;
pub use server::{FirstMessage, Server};
