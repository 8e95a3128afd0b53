//! Quotas: how much of a broker a client may use (KIP-13, KIP-124, KIP-546, KIP-599, KIP-612).
//!
//! ```text
//!  user, client id or address ──▶ Quotas ──▶ Limit ──▶ Buckets::take(now, amount) ──▶ wait
//!                               (metadata)            (memory of one broker)
//! ```
//!
//! An [`Entity`] has at most one [`Rate`] of each [`QuotaKind`]. [`Quotas`] finds the one that applies to a
//! client (A47), and [`Buckets`] computes how long a client above it has to wait (A48).

mod buckets;
mod entity;
mod kind;
mod quotas;
#[cfg(test)]
mod tests;

pub use buckets::{Buckets, Window, Windows};
pub use entity::{Entity, EntityFilter, EntityType, Name};
pub use kind::{QuotaKind, Rate};
pub use quotas::{Limit, QuotaChange, Quotas, Rates};
