//! The files with keys and passwords that Apache's and Confluent's images find by variables.

use kraft_platform::stand_in::locate;

use super::settings::Settings;

const SECRETS: &str = "/etc/kafka/secrets";
pub(super) const JAAS_FILE: &str = "java.security.auth.login.config";
/// Variables with options for the JVM. Earlier ones override later ones.
const JVM_OPTIONS: [&str; 7] = [
    "EXTRA_ARGS",
    "KAFKA_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_HEAP_OPTS",
    "JDK_JAVA_OPTIONS",
    "JAVA_TOOL_OPTIONS",
];

/// The JAAS file among the options for the JVM. As there, the last one counts.
pub(super) fn add_jaas_file(settings: &mut Settings) {
    let option = format!("-D{JAAS_FILE}=");
    for name in JVM_OPTIONS {
        let options = settings.variable(name).unwrap_or_default().replace(['"', '\''], "");
        let mut paths = options.split_whitespace().filter_map(|word| word.strip_prefix(&option));
        if let Some(path) = paths.next_back() {
            // Java also takes a URL, and a second `=` for "this file alone".
            let path = path.trim_start_matches('=');
            settings.add_of(name, JAAS_FILE, path.strip_prefix("file:").unwrap_or(path));
        }
    }
}

/// Each `KAFKA_SSL_*_FILENAME` names a store, and each `KAFKA_SSL_*_CREDENTIALS` a file with a password. As in the
/// images, a file that no listener needs may be missing.
pub(super) fn add_from_secrets(settings: &mut Settings) {
    let (encrypting, bound) = (settings.listeners_with("SSL"), settings.listeners("listeners"));
    let encrypts = bound.iter().any(|at| encrypting.contains(&at.name));
    let asks = |value: &str| value.to_ascii_lowercase().contains("requ");
    let mut keys = settings.given.iter();
    let verifies =
        encrypts && keys.any(|(key, given)| key.ends_with("ssl.client.auth") && asks(&given.value));
    for (variable, key, is_needed) in [
        ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", encrypts),
        ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", encrypts),
        ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", encrypts),
        ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", verifies),
        ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", verifies),
    ] {
        let name =
            settings.variable(variable).filter(|_| !encrypting.is_empty() && !settings.has(key));
        let Some(name) = name else { continue };
        let inside = format!("{SECRETS}/{name}");
        let is_elsewhere = name.starts_with('/') && !locate(&inside).exists();
        let path = if is_elsewhere { name } else { inside };
        // Nodes use all stores between each other.
        if !is_needed && !locate(&path).is_file() {
            continue;
        }
        if key.ends_with(".location") {
            settings.add_of(variable, key, path);
            continue;
        }
        match kraft_platform::FileLimit::SETTINGS.read_to_string(&path) {
            Ok(password) => settings.add_of(variable, key, password),
            Err(_) if !is_needed => {}
            // The value may be the password itself.
            Err(error) => settings.refuse(
                variable,
                format!("expected the name of a file in {SECRETS} that has the password: {error}"),
            ),
        }
    }
}
