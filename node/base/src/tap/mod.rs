//! What the brokers of a local cluster see of their clients, for `kraft watch`, `--report` and `--chaos`.
//!
//! ```text
//!   brokers ──▶ Taps ──▶ DIR/faults/tap-*, a file for each reader ──▶ TapReader
//! ```
//!
//! All brokers append to the same file, before they send the response that an entry is about. So a cause comes before
//! its effects, and a kill loses nothing that a client has seen. Without a reader nothing is written.

mod event;
pub mod group;
mod held;
mod reader;
#[cfg(test)]
mod tests;
mod writer;

pub use event::{Appended, Entry, Event, Exchange, NamedPartition, Offer, Read, TapKind};
pub use held::{HeldApi, Subject};
pub use reader::TapReader;
pub use writer::{Sender, Taps, append_to};

/// The client id of commands that only look at records. Reports and chaos leave this client out.
pub const LOOKING_CLIENT: &str = "kraft-inspect";
