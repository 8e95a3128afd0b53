//! The variables and files of Bitnami's image, besides `KAFKA_CFG_*`.

use std::path::{Path, PathBuf};

use kraft_model::Secret;
use kraft_model::metadata::ScramMechanism;
use kraft_platform::stand_in::locate;
use kraft_sasl::{Mechanism, PLAIN_MODULE};

use super::seed::SeedUser;
use super::settings::Settings;
use super::stores::JAAS_FILE;
use crate::error::ConfigError;

/// The start script copies `/bitnami/kafka/config` here.
const CONFIGURATION: &str = "/opt/bitnami/kafka/config";
const MECHANISMS: &str = "sasl.enabled.mechanisms";

/// Variables for ZooKeeper and for the image's own clients.
const WITHOUT_EFFECT: [&str; 7] = [
    "KAFKA_ENABLE_KRAFT",
    "KAFKA_ZOOKEEPER_PROTOCOL",
    "KAFKA_ZOOKEEPER_USER",
    "KAFKA_ZOOKEEPER_PASSWORD",
    "KAFKA_CLIENT_LISTENER_NAME",
    "KAFKA_CLIENT_SASL_MECHANISM",
    "KAFKA_TLS_TYPE",
];

/// Whether there is a variable that only this image knows.
pub(super) fn is_meant(environment: &[(String, String)]) -> bool {
    const OWN: [&str; 7] = [
        "KAFKA_CFG_",
        "ALLOW_PLAINTEXT_LISTENER",
        "BITNAMI_DEBUG",
        "KAFKA_CERTIFICATE_PASSWORD",
        "KAFKA_CLIENT_USERS",
        "KAFKA_ENABLE_KRAFT",
        "KAFKA_KRAFT_CLUSTER_ID",
    ];
    environment.iter().any(|(name, _)| OWN.iter().any(|own| name.starts_with(own)))
}

pub(super) fn add_older_names(settings: &mut Settings) {
    for (variable, key) in [
        ("KAFKA_LOGS_DIRS", "log.dirs"),
        ("KAFKA_SEGMENT_BYTES", "log.segment.bytes"),
        ("KAFKA_MAX_MESSAGE_BYTES", "message.max.bytes"),
    ] {
        if let Some(value) = settings.variable(variable) {
            settings.add_of(variable, key, value);
        }
    }
    for name in WITHOUT_EFFECT {
        settings.variable(name);
    }
}

/// Adds the keys for TLS and SASL. Returns the users of SCRAM.
pub(super) fn add_security(settings: &mut Settings) -> Vec<SeedUser> {
    let dir = settings.variable("KAFKA_CONF_DIR").unwrap_or_else(|| CONFIGURATION.to_owned());
    let dir = PathBuf::from(dir);
    let encrypting = settings.listeners_with("SSL");
    if !encrypting.is_empty() {
        add_certificates(settings, &dir.join("certs"), &encrypting);
    }
    let (with_logins, jaas) = (settings.listeners_with("SASL"), dir.join("kafka_jaas.conf"));
    if !with_logins.is_empty() && locate(&jaas).exists() {
        settings.add(JAAS_FILE, jaas.display().to_string());
    }
    let controllers = settings.list("controller.listener.names");
    let is_of_controllers =
        |name: &String| controllers.iter().any(|it| it.eq_ignore_ascii_case(name));
    let (of_controllers, of_clients): (Vec<_>, Vec<_>) =
        with_logins.into_iter().partition(is_of_controllers);
    let seeded = if of_clients.is_empty() { Vec::new() } else { add_users(settings, &of_clients) };
    if of_clients.is_empty() && !of_controllers.is_empty() {
        // Files give all their nodes the same variables.
        for name in [
            "KAFKA_INTER_BROKER_USER",
            "KAFKA_INTER_BROKER_PASSWORD",
            "KAFKA_CLIENT_USERS",
            "KAFKA_CLIENT_PASSWORDS",
        ] {
            settings.variable(name);
        }
    }
    let name =
        settings.variable("KAFKA_CONTROLLER_USER").unwrap_or_else(|| "controller_user".to_owned());
    let password = settings.variable("KAFKA_CONTROLLER_PASSWORD");
    for listener in &of_controllers {
        let default = || default_password(settings, listener, "KAFKA_CONTROLLER_PASSWORD");
        if let Some(password) = password.clone().or_else(default) {
            let user = (name.clone(), password);
            add_own_login(settings, listener, "sasl.mechanism.controller.protocol", &user);
        }
    }
    seeded
}

/// The image's password for nodes, with a warning. `None` if the nodes have a JAAS entry, or the file is for another image.
fn default_password(settings: &mut Settings, listener: &str, variable: &str) -> Option<String> {
    let own = format!("listener.name.{}.", listener.to_ascii_lowercase());
    let is_entry = |key: &String| key.starts_with(&own) && key.ends_with("jaas.config");
    let is_bitnami = settings.environment.iter().any(|(name, _)| name.starts_with("KAFKA_CFG_"));
    if !is_bitnami || settings.has(JAAS_FILE) || settings.given.keys().any(is_entry) {
        return None;
    }
    let message = format!(
        "nodes log in at {listener} with Bitnami's well-known password, so everyone can join the cluster: set {variable}"
    );
    settings.warn("listener.security.protocol.map", message);
    Some("bitnami".to_owned())
}

/// Adds the JAAS entry with which nodes log in at `listener`, by the mechanism in `key`.
fn add_own_login(settings: &mut Settings, listener: &str, key: &str, user: &(String, String)) {
    if settings.has(JAAS_FILE) {
        return;
    }
    settings.add(key, "PLAIN");
    let name = settings.text(key).unwrap_or_default().to_ascii_uppercase();
    if let Some(mechanism) = Mechanism::from_name(&name).filter(|it| *it != Mechanism::OAuthBearer)
    {
        let key = format!("listener.name.{listener}.{name}.sasl.jaas.config").to_ascii_lowercase();
        settings.add(&key, format!("{} required{};", mechanism.module(), login_options(user)));
    }
}

fn login_options((name, password): &(String, String)) -> String {
    format!(" username={} password={}", quoted(name), quoted(password))
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

fn add_certificates(settings: &mut Settings, dir: &Path, listeners: &[String]) {
    for listener in listeners {
        let variable = format!("KAFKA_TLS_{listener}_CLIENT_AUTH");
        if let Some(value) = settings.variable(&variable) {
            let key = format!("listener.name.{}.ssl.client.auth", listener.to_ascii_lowercase());
            settings.add_of(&variable, &key, value);
        }
    }
    if let Some(value) = settings.variable("KAFKA_TLS_CLIENT_AUTH") {
        settings.add_of("KAFKA_TLS_CLIENT_AUTH", "ssl.client.auth", value);
    }
    if let Some(password) = settings.variable("KAFKA_CERTIFICATE_PASSWORD") {
        for key in ["ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"] {
            settings.add_of("KAFKA_CERTIFICATE_PASSWORD", key, &password);
        }
    }
    let file = |name: &str| Some(dir.join(name)).filter(|path| locate(path).exists());
    let pem = file("kafka.keystore.key").zip(file("kafka.keystore.pem"));
    match (file("kafka.keystore.jks"), pem) {
        (Some(store), _) => settings.add("ssl.keystore.location", store.display().to_string()),
        (None, Some((key, chain))) => {
            for (name, path) in
                [("ssl.keystore.key", key), ("ssl.keystore.certificate.chain", chain)]
            {
                match kraft_platform::FileLimit::SETTINGS.read_to_string(&path) {
                    Ok(text) => settings.add(name, text),
                    Err(source) => {
                        settings.errors.push(ConfigError::Read { path, source });
                    }
                }
            }
        }
        // That image would not start, so the file is for another one.
        (None, None) => return,
    }
    settings.add("ssl.client.auth", "required");
    let named = settings.variable("KAFKA_TLS_TRUSTSTORE_FILE").map(PathBuf::from);
    let trusted =
        named.or_else(|| file("kafka.truststore.jks")).or_else(|| file("kafka.truststore.pem"));
    if let Some(store) = trusted {
        settings.add("ssl.truststore.location", store.display().to_string());
    }
}

/// The image has clients with well-known passwords by default. kraft has only those that a file names.
fn add_users(settings: &mut Settings, listeners: &[String]) -> Vec<SeedUser> {
    settings.add(MECHANISMS, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
    let mechanisms: Vec<_> =
        settings.list(MECHANISMS).iter().map(|it| it.to_ascii_uppercase()).collect();
    let mut clients = users(settings, "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS");
    clients.extend(users(settings, "KAFKA_BROKER_USER", "KAFKA_BROKER_PASSWORD"));
    let brokers = users(settings, "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD");
    let has_jaas =
        settings.has(JAAS_FILE) || settings.given.keys().any(|key| key.ends_with("jaas.config"));
    let has_passwords = mechanisms.iter().any(|name| name != "OAUTHBEARER");
    if has_passwords && clients.is_empty() && brokers.is_empty() && !has_jaas {
        let problem = format!(
            "clients log in at {}, and kraft has no user with a default password. Add these lines:\n\
             \x20   KAFKA_CLIENT_USERS: NAME\n\
             \x20   KAFKA_CLIENT_PASSWORDS: PASSWORD",
            listeners.join(", ")
        );
        settings.refuse("KAFKA_CLIENT_USERS", problem);
    }
    let of_brokers =
        settings.text("inter.broker.listener.name").unwrap_or_else(|| "INTERNAL".to_owned());
    let is_between_brokers = listeners.iter().any(|it| it.eq_ignore_ascii_case(&of_brokers));
    let own = brokers.first().cloned().filter(|_| is_between_brokers).or_else(|| {
        is_between_brokers.then(|| user_of_brokers(settings, &of_brokers, &clients)).flatten()
    });
    let has_plain = mechanisms.iter().any(|name| name == "PLAIN") && !settings.has(JAAS_FILE);
    for listener in listeners.iter().filter(|_| has_plain) {
        let is_of_brokers = listener.eq_ignore_ascii_case(&of_brokers);
        let brokers = brokers.iter().filter(|_| is_of_brokers);
        let option = |(name, password): &(String, String)| {
            format!(" {}={}", quoted(&format!("user_{name}")), quoted(password))
        };
        let own = own.iter().filter(|_| is_of_brokers).map(login_options);
        let options: String = clients.iter().chain(brokers).map(option).chain(own).collect();
        let key = format!("listener.name.{}.plain.sasl.jaas.config", listener.to_ascii_lowercase());
        settings.add_of("KAFKA_CLIENT_USERS", &key, format!("{PLAIN_MODULE} required{options};"));
    }
    const BETWEEN_BROKERS: &str = "sasl.mechanism.inter.broker.protocol";
    let between_brokers = settings.text(BETWEEN_BROKERS).unwrap_or_default();
    if let Some(user) = &own {
        add_own_login(settings, &of_brokers, BETWEEN_BROKERS, user);
    }
    let mut seeded: Vec<SeedUser> = Vec::new();
    for mechanism in
        ScramMechanism::ALL.into_iter().filter(|it| mechanisms.iter().any(|name| name == it.name()))
    {
        let brokers = brokers.iter().filter(|_| between_brokers == mechanism.name());
        for (name, password) in clients.iter().chain(brokers) {
            if !seeded.iter().any(|user| user.name == *name && user.mechanism == mechanism) {
                let (name, password) = (name.clone(), Secret::new(password.as_str()));
                seeded.push(SeedUser { name, mechanism, password });
            }
        }
    }
    seeded
}

/// The login of brokers without `KAFKA_INTER_BROKER_PASSWORD`: that of a client who may do everything, or the image's.
fn user_of_brokers(
    settings: &mut Settings,
    listener: &str,
    clients: &[(String, String)],
) -> Option<(String, String)> {
    let is_open = settings.text("authorizer.class.name").is_none_or(|it| it.is_empty());
    let super_users = settings.text("super.users").unwrap_or_default();
    let is_super = |name| super_users.split(';').any(|it| it.trim() == format!("User:{name}"));
    clients.iter().find(|(name, _)| is_open || is_super(name)).cloned().or_else(|| {
        let password = default_password(settings, listener, "KAFKA_INTER_BROKER_PASSWORD")?;
        Some(("user".to_owned(), password))
    })
}

/// Names and passwords from two lists. A password alone belongs to `user`.
fn users(settings: &mut Settings, of_names: &str, of_passwords: &str) -> Vec<(String, String)> {
    let words = |text: String| -> Vec<String> {
        text.split([',', ';', ' ']).filter(|word| !word.is_empty()).map(str::to_owned).collect()
    };
    let passwords = settings.variable(of_passwords).map(words).unwrap_or_default();
    let default = || passwords.iter().take(1).map(|_| "user".to_owned()).collect();
    let names = settings.variable(of_names).map_or_else(default, words);
    if names.len() != passwords.len() {
        settings.refuse(of_passwords, format!("expected one password for each name in {of_names}"));
    }
    names.into_iter().zip(passwords).collect()
}
