//! A kraft node as an OS process. This crate starts the parts, connects them, and stops the process when one of them ends.
//!
//! ```text
//!            kraft-node                 supervisor, routing, monitoring
//!   kraft-broker                        partitions, replication, coordinators
//!   kraft-controller   kraft-protocol   the metadata quorum; beside it the clients' protocol
//!   kraft-peer                          the protocol between nodes
//!            kraft-config
//!            kraft-base                 over kraft-storage, -platform, -records, -sasl and -tls
//! ```
//!
//! Each crate uses only those below it. None decides a rule of the protocol: they collect events, step the machines of
//! `kraft-model`, and run their effects. Start with [`supervisor`].

#![warn(unreachable_pub)]

pub(crate) mod monitoring;
mod routing;
pub mod supervisor;
