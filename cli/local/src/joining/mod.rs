//! A node's first certificate: from a new authority, or by a token from an issuer (`node/peer/src/issuing`).

mod files;
mod first;
mod join;
mod token;

pub(crate) use first::create_authority;
pub use join::join;
pub(crate) use join::read_token;
pub use token::new_token;
