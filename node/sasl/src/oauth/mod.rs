//! OAUTHBEARER (RFC 7628, KIP-255, KIP-768): a client logs in with a JSON Web Token that an identity provider has
//! signed, or in tests with an [`unsigned`] one.
//!
//! ```text
//!  client ── n,,^Aauth=Bearer TOKEN^A^A ──▶ broker: the signature by a KeySet, then the claims by TokenRules
//!         ◀── nothing, or REJECTION, which the client acknowledges before it gets the error
//! ```

mod claims;
mod keys;
mod message;
#[cfg(test)]
mod tests;
pub mod unsigned;

pub use crate::file_url::file_path;
pub use claims::{Bearer, TokenRules};
pub use keys::KeySet;
pub use message::{ACKNOWLEDGEMENT, REJECTION, message};

/// Why a login fails. It contains no part of the token.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TokenError {
    #[error("the message does not have the form of OAUTHBEARER")]
    Message,
    #[error("the token is not a signed JSON Web Token")]
    Form,
    #[error("no key of sasl.oauthbearer.jwks.endpoint.url has the token's id and algorithm")]
    Key,
    #[error("the token's signature is wrong")]
    Signature,
    #[error("the token lacks exp or iat, or one of its times is no number")]
    Times,
    #[error("the token has expired")]
    Expired,
    #[error("the token is not valid yet: compare the clocks")]
    Early,
    #[error("the token is not for sasl.oauthbearer.expected.audience")]
    Audience,
    #[error("the token has an audience: set sasl.oauthbearer.expected.audience on the broker")]
    UnsetAudience,
    #[error("the token is not from sasl.oauthbearer.expected.issuer")]
    Issuer,
    #[error("the token has no valid user name in the claim sasl.oauthbearer.sub.claim.name")]
    User,
    #[error("the client asks to act as another user")]
    OtherUser,
    #[error(
        "the token is malformed or has a signature, and this listener has no keys: it takes only unsigned tokens"
    )]
    NotUnsigned,
    #[error(
        "the token has no valid user name in the claim unsecuredValidatorPrincipalClaimName, by default sub"
    )]
    UnsignedUser,
    #[error("the token lacks a scope of unsecuredValidatorRequiredScope")]
    Scope,
}

/// Checks a client's message. `now` is in seconds since the Unix epoch.
///
/// # Errors
/// The first check that fails.
pub fn verify(
    message: &[u8],
    keys: &KeySet,
    rules: &TokenRules,
    now: f64,
) -> Result<Bearer, TokenError> {
    checked(message, |token| rules.check(&keys.verify(token)?, now))
}

/// The owner of the token in a client's message, by `check`.
fn checked(
    message: &[u8],
    check: impl FnOnce(&str) -> Result<Bearer, TokenError>,
) -> Result<Bearer, TokenError> {
    let (acts_as, token) = message::read(message).ok_or(TokenError::Message)?;
    let bearer = check(token)?;
    match acts_as.is_none_or(|user| user == bearer.user) {
        true => Ok(bearer),
        false => Err(TokenError::OtherUser),
    }
}
