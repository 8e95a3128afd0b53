use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kraft_model::Secret;
use serde_json::{Value, json};

use super::*;

/// Public keys, and a token of ann in each algorithm, signed by OpenSSL (`tests/interop/tokens.py`). They have
/// expired in 1970.
const EXAMPLES: &str = include_str!("examples.json");
const NOW: f64 = 1500.0;

fn examples() -> Value {
    serde_json::from_str(EXAMPLES).expect("JSON")
}

fn token(algorithm: &str) -> String {
    examples()["tokens"][algorithm].as_str().expect("a token").to_owned()
}

fn rules() -> TokenRules {
    TokenRules {
        audiences: vec!["other".to_owned(), "kafka".to_owned()],
        issuer: Some("provider".to_owned()),
        user_claim: "sub".to_owned(),
        skew: Duration::from_secs(30),
    }
}

fn claims() -> Value {
    json!({"sub": "admin", "iss": "provider", "aud": "kafka", "iat": 1000, "exp": 2000})
}

fn log_in(keys: &str, token: &str) -> Result<String, TokenError> {
    let keys = KeySet::parse(keys.as_bytes()).expect("keys");
    verify(message(&Secret::new(token)).expose(), &keys, &rules(), NOW).map(|it| it.user)
}

/// The token with another header (0) or other claims (1).
fn with_part(token: &str, index: usize, part: &Value) -> String {
    let mut parts: Vec<_> = token.split('.').map(str::to_owned).collect();
    parts[index] = URL_SAFE_NO_PAD.encode(part.to_string());
    parts.join(".")
}

#[test]
fn each_algorithm_accepts_only_the_signed_claims() {
    for token in ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384"].map(token)
    {
        assert_eq!(log_in(EXAMPLES, &token).as_deref(), Ok("ann"));
        assert_eq!(log_in(EXAMPLES, &with_part(&token, 1, &claims())), Err(TokenError::Signature));
    }
    let token = token("RS256");
    assert!((0..token.len()).all(|end| log_in(EXAMPLES, &token[..end]).is_err()));
}

#[test]
fn a_token_cannot_choose_how_it_is_verified() {
    for (header, error) in [
        (json!({"alg": "none"}), TokenError::Key),
        (json!({"alg": "HS256", "kid": "RSA"}), TokenError::Key),
        (json!({"alg": "ES256", "kid": "RSA"}), TokenError::Key),
        (json!({"alg": "RS256", "kid": "unknown"}), TokenError::Key),
        (json!({"alg": "RS256", "crit": ["b64"]}), TokenError::Form),
    ] {
        assert_eq!(
            log_in(EXAMPLES, &with_part(&token("RS256"), 0, &header)),
            Err(error),
            "{header}"
        );
    }
    for (field, value) in [("use", "enc"), ("alg", "PS256")] {
        let mut keys = examples();
        keys["keys"][0][field] = value.into();
        assert_eq!(log_in(&keys.to_string(), &token("RS256")), Err(TokenError::Key));
    }
    assert!(KeySet::parse(br#"{"keys": [{"kty": "oct", "k": "AAAA"}]}"#).is_err());
}

#[test]
fn each_claim_is_checked() {
    for (name, value, seconds) in [
        ("exp", json!(1471), Ok(1)),
        ("exp", json!(1470), Err(TokenError::Expired)),
        ("exp", json!(1e300), Ok(365 * 24 * 3600)),
        ("exp", Value::Null, Err(TokenError::Times)),
        ("iat", Value::Null, Err(TokenError::Times)),
        ("nbf", json!(1530), Ok(530)),
        ("nbf", json!(1531), Err(TokenError::Early)),
        ("nbf", json!("soon"), Err(TokenError::Times)),
        ("aud", json!(["mail", "kafka"]), Ok(530)),
        ("aud", json!(["mail"]), Err(TokenError::Audience)),
        ("aud", Value::Null, Err(TokenError::Audience)),
        ("iss", json!("stranger"), Err(TokenError::Issuer)),
        ("iss", Value::Null, Err(TokenError::Issuer)),
        ("sub", json!(" "), Err(TokenError::User)),
        ("sub", json!("x".repeat(1000)), Err(TokenError::User)),
    ] {
        let mut claims = claims();
        claims[name] = value;
        assert_eq!(
            rules().check(&claims, NOW).map(|it| it.valid_for.as_secs()),
            seconds,
            "{claims}"
        );
    }
}

#[test]
fn a_message_can_have_extensions_but_no_other_user() {
    let keys = KeySet::parse(EXAMPLES.as_bytes()).expect("keys");
    for (form, error) in [
        ("n,a=ann,^host=h^auth=bearer TOKEN^trace=1^^", None),
        ("n,a=admin,^auth=Bearer TOKEN^^", Some(TokenError::OtherUser)),
        ("n,,^auth=Basic TOKEN^^", Some(TokenError::Message)),
        ("p=tls-unique,,^auth=Bearer TOKEN^^", Some(TokenError::Message)),
        ("^", Some(TokenError::Message)),
    ] {
        let message = form.replace('^', "\x01").replace("TOKEN", &token("ES256"));
        assert_eq!(verify(message.as_bytes(), &keys, &rules(), NOW).err(), error, "{form}");
    }
}

#[test]
fn without_an_expected_audience_a_token_must_have_none() {
    let (rules, mut claims) = (TokenRules { audiences: Vec::new(), ..rules() }, claims());
    assert_eq!(rules.check(&claims, NOW), Err(TokenError::UnsetAudience));
    claims["aud"].take();
    assert!(rules.check(&claims, NOW).is_ok());
}
