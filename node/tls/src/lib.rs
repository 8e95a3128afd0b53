//! TLS for clients and nodes.
//!
//! ```text
//! Kafka's keys ssl.* ──▶ Settings ──▶ store (PEM, PKCS#12, JKS) ──▶ Server ──▶ Connection ──▶ the rest of the program
//!                                                               └─▶ Client ──▶ Connection      notices no difference
//! ```
//!
//! `Server` reads its files again when they change. `issue` makes certificates, for local clusters and for nodes
//! that join.

#![warn(unreachable_pub)]

mod certificate;
mod client;
pub mod issue;
mod jks;
mod key;
mod live;
mod own;
mod refusal;
mod server;
mod settings;
mod store;
mod stream;
mod trust;
mod verify;
mod version_1;

pub use certificate::{Facts, Fingerprint, facts, fingerprint};
pub use client::{Client, check_own_certificate};
pub use key::{Key, requested_key};
pub use kraft_model::Secret;
pub use server::{Accepted, Opening, Server, is_handshake};
pub use settings::{ClientAuth, Invalid, KEYS, Settings};
pub use store::{Identity, StoreLocation};
pub use stream::PeerCertificates;
pub use verify::verified;
