//! The claims that a token with a valid signature must have (RFC 7519).

use std::time::Duration;

use kraft_model::limits::MAX_USER_NAME;
use serde_json::Value;

use super::TokenError;

/// Bounds of a token's remaining time, in seconds. To clients 0 ms means no end, and centuries overflow their clocks.
pub(super) const SHORTEST: f64 = 0.002;
pub(super) const LONGEST: f64 = 365.0 * 24.0 * 3600.0;

/// `sasl.oauthbearer.*`
#[derive(Clone, Debug)]
pub struct TokenRules {
    /// A token must be for one of these. If there are none, it must have no audience.
    pub audiences: Vec<String>,
    pub issuer: Option<String>,
    /// The claim with the user's name.
    pub user_claim: String,
    /// The tolerated difference between the clocks of provider and broker.
    pub skew: Duration,
}

/// The owner of a valid token.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bearer {
    pub user: String,
    pub valid_for: Duration,
}

impl TokenRules {
    pub(super) fn check(&self, claims: &Value, now: f64) -> Result<Bearer, TokenError> {
        let valid_for = self.check_times(claims, now)?;
        let audiences = match &claims["aud"] {
            Value::Array(several) => several,
            one => std::slice::from_ref(one),
        };
        if self.audiences.is_empty() && !claims["aud"].is_null() {
            return Err(TokenError::UnsetAudience);
        }
        let is_expected = |audience: &Value| self.audiences.iter().any(|it| audience == it);
        if !self.audiences.is_empty() && !audiences.iter().any(is_expected) {
            return Err(TokenError::Audience);
        }
        if self.issuer.as_ref().is_some_and(|issuer| claims["iss"] != *issuer) {
            return Err(TokenError::Issuer);
        }
        let user = claims[&self.user_claim].as_str().unwrap_or_default();
        match user.trim().is_empty() || user.len() > MAX_USER_NAME {
            true => Err(TokenError::User),
            false => Ok(Bearer { user: user.to_owned(), valid_for }),
        }
    }

    fn check_times(&self, claims: &Value, now: f64) -> Result<Duration, TokenError> {
        let time = |name: &str| claims[name].as_f64().ok_or(TokenError::Times);
        let skew = self.skew.as_secs_f64();
        time("iat")?;
        if !claims["nbf"].is_null() && time("nbf")? > now + skew {
            return Err(TokenError::Early);
        }
        match time("exp")? + skew - now {
            left if left >= SHORTEST => Ok(Duration::from_secs_f64(left.min(LONGEST))),
            _ => Err(TokenError::Expired),
        }
    }
}
