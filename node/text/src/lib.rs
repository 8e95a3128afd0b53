//! Text files, addresses, dates, durations, sizes and counts as people write and read them, and the escapes of JSON
//! Pointers, URLs, terminals and shells.
//!
//! Schemas, the judges of applications, the audit log and the commands all need these few functions. They are a crate of
//! their own so that a pure crate can have a plural or a calendar without depending on a server or a client.

#![warn(unreachable_pub)]

pub mod date;
mod durations;
pub mod encoding;
mod host_port;
pub mod json_pointer;
pub mod percent;
mod quantities;
mod quoting;
mod secret_names;
mod visible;

pub use durations::parse_duration;
pub use host_port::{HostPort, NotHostPort};
pub use quantities::{counted, duration, grouped, size};
pub use quoting::{ShellCommand, quoted, quoted_path};
pub use secret_names::is_name_of_secret;
pub use visible::{printable, visible};
