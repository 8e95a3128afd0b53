//! Certificates of nodes from the cluster itself. An *issuer* is a controller that has the authority's key.
//!
//! ```text
//! new node ── TLS, pinned to the token's authority ── token, signing request ──▶ issuer ──▶ used tokens
//! member   ── TLS with its certificate ────────────── empty request ───────────▶ issuer
//!          ◀───────────────────────── certificate and authorities, or a refusal ──
//! ```
//!
//! The issuer's side is `issuer`, `signer` and `used`; that of other nodes is `ask`.

pub(crate) mod ask;
mod error;
pub(crate) mod issuer;
mod name;
mod signer;
mod token;
mod used;
pub(crate) mod wire;

pub use ask::join;
pub use error::{IssuingError, Refusal};
pub use issuer::Issuer;
pub use name::NodeName;
pub use signer::Signer;
pub use token::{Claims, Token};
pub use wire::{Granted, PROTOCOL, Request};
