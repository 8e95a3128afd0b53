//! SASL: the keys `sasl.*` of the listeners where clients log in.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_model::Secret;
use kraft_model::metadata::config::elements;
use kraft_model::metadata::{Endpoint, SecurityProtocol};
use kraft_sasl::oauth::{self, TokenRules};
use kraft_sasl::{Jaas, Mechanism};

use super::reader::Reader;
use crate::secure::sasl::{SaslSettings, Tokens};

const MECHANISMS: &str = "sasl.enabled.mechanisms";
const JAAS: &str = "sasl.jaas.config";
const KEYS: &str = "sasl.oauthbearer.jwks.endpoint.url";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const SESSION: &str = "connections.max.reauth.ms";

/// How clients log in at each listener with SASL_PLAINTEXT or SASL_SSL. Those of controllers accept only
/// nodes.
pub(super) fn of_listeners(
    reader: &mut Reader,
    bound: &[Endpoint],
    is_of_peers: impl Fn(&str) -> bool,
) -> BTreeMap<String, Arc<SaslSettings>> {
    let has_logins = |endpoint: &&Endpoint| match endpoint.protocol {
        SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl => true,
        SecurityProtocol::Plaintext | SecurityProtocol::Ssl => false,
    };
    let names = bound.iter().filter(has_logins).map(|endpoint| &endpoint.listener);
    let names = names.filter(|name| !is_of_peers(name));
    names.map(|name| (name.clone(), Arc::new(settings(reader, name)))).collect()
}

fn settings(reader: &mut Reader, listener: &str) -> SaslSettings {
    let mechanisms = mechanisms(reader, listener);
    let mut plain_users = Vec::new();
    for &mechanism in &mechanisms {
        let Some(text) = reader.of_mechanism(listener, mechanism.name(), JAAS) else { continue };
        let users =
            Jaas::parse(&text).map_err(|wrong| wrong.to_string()).and_then(|jaas| {
                match jaas.module == mechanism.module() {
                    true => Ok(users(&jaas)),
                    false => Err(format!("expected the class {}", mechanism.module())),
                }
            });
        match users {
            Ok(users) if mechanism == Mechanism::Plain => plain_users = users,
            // Users of SCRAM are in the metadata. Kafka needs the key for its own connections.
            Ok(_) => {}
            Err(why) => reader.conflict(JAAS, format!("{listener}, {mechanism}: {why}")),
        }
    }
    let session = reader.of_listener(listener, SESSION).and_then(|text| text.parse().ok());
    let session = session.filter(|&millis| millis > 0).map(Duration::from_millis);
    let has_tokens = mechanisms.contains(&Mechanism::OAuthBearer);
    let tokens = has_tokens.then(|| tokens(reader, listener)).flatten().map(Arc::new);
    SaslSettings { mechanisms, plain_users, tokens, session }
}

/// Without keys Kafka accepts unsigned tokens, with which each client can be any user. kraft does not.
fn tokens(reader: &mut Reader, listener: &str) -> Option<Tokens> {
    let value = |key| {
        let own = reader.of_mechanism(listener, Mechanism::OAuthBearer.name(), key);
        own.or_else(|| reader.of_listener(listener, key))
    };
    let skew = value("sasl.oauthbearer.clock.skew.seconds").and_then(|text| text.parse().ok());
    let rules = TokenRules {
        audiences: elements(&value(AUDIENCE).unwrap_or_default()).map(str::to_owned).collect(),
        issuer: value(ISSUER),
        user_claim: value("sasl.oauthbearer.sub.claim.name").unwrap_or_default(),
        skew: Duration::from_secs(skew.unwrap_or_default()),
    };
    let Some(url) = value(KEYS) else {
        let why = format!("{listener} accepts only signed tokens: set it to file:PATH");
        reader.missing(KEYS, &why);
        return None;
    };
    let Some(file) = oauth::file_path(&url) else {
        let why = "kraft does not download keys: copy them to a file regularly, and set file:PATH";
        reader.conflict(KEYS, format!("{listener}: {why}"));
        return None;
    };
    if rules.audiences.is_empty() {
        reader.warn(AUDIENCE, format!("unset: {listener} refuses all tokens with the claim aud"));
    }
    if rules.issuer.is_none() {
        reader.warn(ISSUER, format!("unset: {listener} accepts each issuer that uses these keys"));
    }
    Some(Tokens::new(file.into(), rules))
}

/// Kafka's default is GSSAPI, which kraft does not have. So there is none.
fn mechanisms(reader: &mut Reader, listener: &str) -> Vec<Mechanism> {
    let known = Mechanism::ALL.map(Mechanism::name).join(", ");
    let Some(text) = reader.of_listener(listener, MECHANISMS) else {
        let why = format!("clients log in at {listener}: choose one or more of {known}");
        reader.missing(MECHANISMS, &why);
        return Vec::new();
    };
    let mut mechanisms = Vec::new();
    for name in elements(&text) {
        match Mechanism::from_name(&name.to_ascii_uppercase()) {
            Some(mechanism) => mechanisms.push(mechanism),
            None => {
                let why = format!("{listener}: kraft does not have {name}; expected {known}");
                reader.conflict(MECHANISMS, why);
            }
        }
    }
    mechanisms
}

/// The options `user_NAME="PASSWORD"`.
fn users(jaas: &Jaas) -> Vec<(String, Secret)> {
    let user = |(name, password): (&str, &Secret)| {
        Some((name.strip_prefix("user_")?.to_owned(), password.clone()))
    };
    jaas.options().filter_map(user).collect()
}
