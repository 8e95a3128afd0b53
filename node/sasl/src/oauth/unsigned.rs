//! Tokens without a signature (RFC 7515, A.5), which Kafka has for tests: each client can make one for any user.
//!
//! JAAS options `unsecuredLogin...` describe the token of a client, and `unsecuredValidator...` what a broker accepts.

use std::time::Duration;

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use kraft_model::Secret;
use kraft_model::limits::MAX_USER_NAME;
use serde_json::{Map, Value, json};

use super::claims::{LONGEST, SHORTEST};
use super::{Bearer, REJECTION, TokenError, checked};
use crate::{Jaas, OAUTH_MODULE};

/// Whether this module asks for unsigned tokens, by one of Kafka's options for them.
pub fn is_named(jaas: &Jaas) -> bool {
    let is_option = |name: &str| {
        ["unsecuredLogin", "unsecuredValidator"].iter().any(|prefix| name.starts_with(prefix))
    };
    jaas.module == OAUTH_MODULE && jaas.options().any(|(name, _)| is_option(name))
}

/// What a broker accepts, as Kafka's `OAuthBearerUnsecuredValidatorCallbackHandler`.
#[derive(Clone, Debug)]
pub struct Rules {
    user_claim: String,
    scope_claim: String,
    /// A token needs all of these.
    scopes: Vec<String>,
    skew_ms: f64,
}

impl Rules {
    /// # Errors
    /// The option that is wrong.
    pub fn of(jaas: &Jaas) -> Result<Rules, &'static str> {
        let option =
            |name: &str, default| given(jaas, &format!("unsecuredValidator{name}"), default);
        let skew_ms = option("AllowableClockSkewMs", "0").parse::<i32>().ok().filter(|&it| it >= 0);
        let skew_ms =
            skew_ms.ok_or("unsecuredValidatorAllowableClockSkewMs must be from 0 to 2147483647")?;
        let scopes = option("RequiredScope", "").split(' ').filter(|scope| !scope.is_empty());
        let scopes: Vec<String> = scopes.map(str::to_owned).collect();
        if scopes.concat().contains(|it: char| !it.is_ascii_graphic() || "\"\\".contains(it)) {
            return Err(
                "unsecuredValidatorRequiredScope must have words in ASCII, without \" and \\",
            );
        }
        Ok(Rules {
            user_claim: option("PrincipalClaimName", "sub").to_owned(),
            scope_claim: option("ScopeClaimName", "scope").to_owned(),
            scopes,
            skew_ms: skew_ms.into(),
        })
    }

    /// Checks a client's message. `now_ms` is since the Unix epoch.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, message: &[u8], now_ms: f64) -> Result<Bearer, TokenError> {
        checked(message, |token| {
            let claims = claims(token).ok_or(TokenError::NotUnsigned)?;
            let user = claims.get(&self.user_claim).filter(|it| !it.is_number() && !it.is_array());
            let user = user.map(text).unwrap_or_default();
            if user.trim().is_empty() || user.len() > MAX_USER_NAME {
                return Err(TokenError::UnsignedUser);
            }
            let valid_for = self.check_times(&claims, now_ms)?;
            self.check_scopes(claims.get(&self.scope_claim))?;
            Ok(Bearer { user, valid_for })
        })
    }

    /// The broker's answer to a token that is refused for this cause.
    pub fn rejection(&self, cause: TokenError) -> String {
        let scopes = self.scopes.join(", ");
        match cause {
            TokenError::Scope => {
                format!(r#"{{"status":"insufficient_scope", "scope":"[{scopes}]"}}"#)
            }
            _ => REJECTION.to_owned(),
        }
    }

    fn check_times(
        &self,
        claims: &Map<String, Value>,
        now_ms: f64,
    ) -> Result<Duration, TokenError> {
        let time = |name| claims.get(name).map(|it| it.as_f64().ok_or(TokenError::Times));
        let (begins, ends) = (time("iat").transpose()?, time("exp").ok_or(TokenError::Times)??);
        if begins.is_some_and(|begins| begins * 1000.0 > now_ms + self.skew_ms) {
            return Err(TokenError::Early);
        }
        let left_ms = ends * 1000.0 - (now_ms - self.skew_ms);
        if left_ms <= 0.0 || begins.is_some_and(|begins| ends <= begins) {
            return Err(TokenError::Expired);
        }
        Ok(Duration::from_secs_f64((left_ms / 1000.0).clamp(SHORTEST, LONGEST)))
    }

    /// A text is one scope, even if it has spaces.
    fn check_scopes(&self, claim: Option<&Value>) -> Result<(), TokenError> {
        let granted: Vec<String> = match claim {
            None => Vec::new(),
            Some(Value::Number(_)) => return Err(TokenError::NotUnsigned),
            Some(Value::Array(several)) => several.iter().map(text).collect(),
            Some(one) => vec![text(one)],
        };
        let has = |scope: &String| granted.iter().any(|it| it.trim() == scope);
        if self.scopes.iter().all(has) { Ok(()) } else { Err(TokenError::Scope) }
    }
}

/// The value of an option, unless it is missing or blank.
fn given<'a>(jaas: &'a Jaas, name: &str, default: &'a str) -> &'a str {
    jaas.text(name).map(str::trim).filter(|value| !value.is_empty()).unwrap_or(default)
}

/// The claims of `HEADER.CLAIMS.`, if its algorithm is `none`.
fn claims(token: &str) -> Option<Map<String, Value>> {
    const AS_JAVA: GeneralPurposeConfig = GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true);
    let object = |part: &str| -> Option<Map<String, Value>> {
        serde_json::from_slice(&GeneralPurpose::new(&URL_SAFE, AS_JAVA).decode(part).ok()?).ok()
    };
    let (header, claims) = token.strip_suffix('.')?.split_once('.')?;
    object(claims)
        .filter(|_| object(header).is_some_and(|it| it.get("alg") == Some(&json!("none"))))
}

/// Kafka takes `true` and `null` for texts, too.
fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(_) | Value::Object(_) => String::new(),
        other => other.to_string(),
    }
}

/// The token that a client's options describe, as Kafka's `OAuthBearerUnsecuredLoginCallbackHandler` makes it.
/// `now` is in seconds since the Unix epoch.
///
/// # Errors
/// The option that is missing or wrong.
pub fn token(jaas: &Jaas, now: u64) -> Result<Secret, String> {
    const LIFETIME: &str = "unsecuredLoginLifetimeSeconds";
    let no_number = |option: &str| format!("{option} is no number");
    let lifetime: i64 = given(jaas, LIFETIME, "3600").parse().map_err(|_| no_number(LIFETIME))?;
    let mut claims = json!({"iat": now, "exp": now.saturating_add_signed(lifetime)});
    for (option, _) in jaas.options() {
        let named = option.strip_prefix("unsecuredLogin").and_then(|it| it.split_once("Claim_"));
        let (Some((kind, name)), Some(value)) = (named, jaas.text(option)) else { continue };
        claims[name] = match kind {
            _ if name == "iat" || name == "exp" => {
                return Err(format!("use {LIFETIME}, not {option}"));
            }
            "String" => json!(value),
            "Number" => json!(value.trim().parse::<f64>().map_err(|_| no_number(option))?),
            // The first letter separates the elements.
            "List" => value.chars().take(1).flat_map(|sign| value.split(sign).skip(1)).collect(),
            _ => continue,
        };
    }
    let user = given(jaas, "unsecuredLoginPrincipalClaimName", "sub");
    if claims[user].as_str().is_none_or(|user| user.trim().is_empty()) {
        return Err(format!("unsecuredLoginStringClaim_{user} is missing: it names the user"));
    }
    let [header, claims] =
        [json!({"alg": "none"}), claims].map(|it| URL_SAFE_NO_PAD.encode(it.to_string()));
    Ok(Secret::new(format!("{header}.{claims}.")))
}
