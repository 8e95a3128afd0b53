//! The identities of clients.

mod principal;
pub mod sasl;

pub use principal::{PrincipalRules, WrongRule};
