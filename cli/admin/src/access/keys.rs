//! The keys of clients: how those of several sources are merged, and which of them have no effect.

use kraft_model::metadata::config::nearest;
use kraft_output::{Failure, warn};

/// Of equal keys the last counts.
pub type Properties = Vec<(String, String)>;

pub const SERVERS_KEY: &str = "bootstrap.servers";
pub const PROTOCOL_KEY: &str = "security.protocol";
pub const REGISTRY_KEY: &str = "schema.registry.url";

/// Each entry lists the ways to give one thing. A source that uses one way replaces the others in earlier sources.
const ALTERNATIVES: [&[&[&str]]; 3] = [
    &[&["sasl.jaas.config"], &["sasl.username", "sasl.password"]],
    &[
        &["ssl.truststore.location"],
        &["ssl.truststore.certificates"],
        &["ssl.ca.location"],
        &["ssl.ca.pem"],
    ],
    &[
        &["ssl.keystore.location"],
        &["ssl.keystore.key", "ssl.keystore.certificate.chain"],
        &["ssl.key.location", "ssl.certificate.location"],
        &["ssl.key.pem", "ssl.certificate.pem"],
    ],
];

/// Commands obey these keys, beside those of TLS and of [`ALTERNATIVES`].
const OBEYED: &str = "bootstrap.servers security.protocol sasl.mechanism client.id isolation.level \
    sasl.oauthbearer.token.endpoint.url basic.auth.user.info config.providers kraft.read.only kraft.confirm \
    kraft.cluster.id";
/// These keys concern only `produce` or `consume`, which warn of them.
const OF_RECORDS: &str = "acks compression.type enable.idempotence transactional.id partitioner \
    partitioner.class group.id auto.offset.reset enable.auto.commit";
/// A key with one of these words tunes a client, or says what kraft finds out by itself.
const TUNING: &str = "ms bytes size memory retries socket dns poll flight fetch queue api log log_level \
    metrics type peer";

/// Each of these keys of rpk's `-X` has another name in Kafka's clients.
const OF_RPK: [(&str, &str); 5] = [
    ("brokers", SERVERS_KEY),
    ("user", "sasl.username"),
    ("pass", "sasl.password"),
    ("tls.enabled", PROTOCOL_KEY),
    ("registry.hosts", REGISTRY_KEY),
];

/// Returns the trimmed value of a key, unless it is empty.
pub fn value_of<'a>(properties: &'a [(String, String)], key: &str) -> Option<&'a str> {
    let (_, value) = properties.iter().rfind(|(known, _)| known == key)?;
    Some(value.trim()).filter(|value| !value.is_empty())
}

/// Parses the values of `-X`. Its error does not repeat one, which may be a password.
pub fn of_options(options: &[String]) -> Result<Properties, Failure> {
    let pairs: Result<_, _> = options.iter().map(|option| crate::key_value(option)).collect();
    let given = merged(Vec::new(), pairs.map_err(|_| Failure::usage("each -X needs KEY=VALUE"))?);
    // After a mere warning, the command would go on with another cluster or another user.
    for (key, value) in &given {
        let of_rpk = OF_RPK.iter().find(|(theirs, _)| theirs == key).map(|(_, ours)| *ours);
        match of_rpk.or(nearest(
            &key.to_lowercase(),
            [SERVERS_KEY, "metadata.broker.list", REGISTRY_KEY].into_iter(),
        )) {
            Some(meant) if meant != key => {
                return Err(
                    Failure::usage(format!("-X has no key '{key}'")).next(format!("write {meant}"))
                );
            }
            Some(SERVERS_KEY) if value.trim().is_empty() => {
                return Err(
                    Failure::usage(format!("-X {SERVERS_KEY} is empty")).next("give it HOST:PORT")
                );
            }
            _ => {}
        }
    }
    Ok(given)
}

/// Lets `later` override `all`. Keys for which librdkafka has a second name get Java's.
pub fn merged(mut all: Properties, later: Properties) -> Properties {
    for ways in ALTERNATIVES {
        let is_used = |way: &[&str]| way.iter().any(|key| value_of(&later, key).is_some());
        if ways.iter().any(|way| is_used(way)) {
            all.retain(|(key, _)| {
                ways.iter().all(|way| is_used(way) || !way.contains(&key.as_str()))
            });
        }
    }
    for (key, value) in &later {
        let name = match key.as_str() {
            "metadata.broker.list" => SERVERS_KEY,
            "sasl.mechanisms" => "sasl.mechanism",
            "compression.codec" => "compression.type",
            "request.required.acks" => "acks",
            other => other,
        };
        if name == key || value_of(&later, name).is_none() {
            all.retain(|(known, _)| known != name);
            all.push((name.to_owned(), value.clone()));
        }
    }
    all
}

/// Names the keys that kraft's commands do not obey, although they may change what another client does.
pub fn warn_of_ignored(properties: &[(String, String)]) {
    // A line of a secret that has lost its backslash is a key, too, and must not be printed.
    let is_name = |key: &str| {
        key.contains('.')
            && key.chars().all(|letter| letter.is_ascii_alphabetic() || "._-".contains(letter))
    };
    let ignored = properties
        .iter()
        .filter(|(key, value)| !value.is_empty() && !is_understood(key, value.trim()));
    let mut names = Vec::from_iter(
        ignored.map(|(key, _)| if is_name(key) { key } else { "a key that no client has" }),
    );
    names.dedup();
    if !names.is_empty() {
        // Still true: the connection is at least as strict as these keys ask.
        warn(format!("these properties have no effect in kraft: {}", names.join(", ")));
    }
    let protocol = value_of(properties, PROTOCOL_KEY).unwrap_or_default().to_lowercase();
    for layer in ["sasl", "ssl"].into_iter().filter(|layer| !protocol.contains(layer)) {
        if properties.iter().any(|(key, value)| key.starts_with(layer) && !value.is_empty()) {
            // Still true: a listener that needs these keys refuses the connection.
            warn(format!(
                "{layer}.* has no effect without {} in {PROTOCOL_KEY}",
                layer.to_uppercase()
            ));
        }
    }
}

/// Whether a command may use the key's value.
pub(super) fn has_effect(key: &str) -> bool {
    let key = key.strip_prefix("schema.registry.").unwrap_or(key);
    key == "url"
        || key.starts_with("sasl.")
        || key.starts_with("ssl.")
        || OBEYED.split(' ').any(|known| known == key)
}

fn is_understood(full_key: &str, value: &str) -> bool {
    let has = |list: &str, word: &str| list.split(' ').any(|known| known == word);
    match full_key.strip_prefix("schema.registry.").unwrap_or(full_key) {
        "url" => full_key == REGISTRY_KEY,
        "ssl.protocol" => true,
        "enable.ssl.certificate.verification" => value == "true",
        "basic.auth.credentials.source" => has("USER_INFO URL", value),
        key if key.ends_with("serializer") => {
            value.contains(".String") || value.contains(".ByteArray")
        }
        key if key.starts_with("config.providers.") => key.ends_with(".class"),
        key => {
            has(OBEYED, key)
                || has(OF_RECORDS, key)
                || kraft_tls::KEYS.contains(&key)
                || ALTERNATIVES.iter().copied().flatten().any(|way| way.contains(&key))
                || key.split('.').any(|word| has(TUNING, word))
        }
    }
}
