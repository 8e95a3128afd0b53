//! Logins by SASL on the broker's side, without connections.
//!
//! ```text
//! kafka/login.rs ──▶ Session ──▶ Exchange ──▶ Passwords ──▶ the users in the metadata, or in the
//!  (requests)        (stage)     (mechanism)                configuration
//!                                   └───────▶ Tokens ──▶ the keys of an identity provider
//! ```
//!
//! After the login the connection keeps its [`Session`]: a client can log in again, and must do so if
//! `connections.max.reauth.ms` is set. [`FailedLogins`] makes guessing slow.

mod exchange;
mod passwords;
mod session;
mod tokens;

use std::sync::Arc;
use std::time::Duration;

use kraft_model::Secret;
use kraft_sasl::Mechanism;

pub use crate::failed_logins::FailedLogins;
pub use exchange::{Exchange, LoginError, Progress};
pub use passwords::Passwords;
pub use session::{Answered, Logins, Session, SessionError};
pub use tokens::{KeysError, Tokens};

/// How clients log in at one listener.
#[derive(Clone, Debug, Default)]
pub struct SaslSettings {
    /// `sasl.enabled.mechanisms`
    pub mechanisms: Vec<Mechanism>,
    /// The users in the JAAS configuration for PLAIN.
    pub plain_users: Vec<(String, Secret)>,
    /// `sasl.oauthbearer.*`, if the mechanism is enabled.
    pub tokens: Option<Arc<Tokens>>,
    /// `connections.max.reauth.ms`, unless it is 0.
    pub session: Option<Duration>,
}
