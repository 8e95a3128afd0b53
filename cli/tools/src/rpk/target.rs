//! How `rpk` finds a cluster and logs in: by `-X KEY=VALUE`, older flags, variables, or `redpanda.yaml`.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use kraft_admin::access::Access;
use kraft_admin::http::Server;
use kraft_admin::protection;
use kraft_client::{Client, ClientOptions};
use kraft_local::named_clusters::{protect_addresses, protect_ids};
use kraft_local::target::{NAME_VARIABLE, SERVER_VARIABLE};
use kraft_output::{Failure, visible, warn};
use serde_json::Value;
use tokio::time::timeout;

use super::CONFIG;
use super::addresses::{ADMIN, Address, KAFKA, Keys, Kind, add, key_store};
use super::flags::Flags;
use super::yaml::{self, at, list, texts, wrong};
use crate::variable;

/// For one request with its repetitions.
const TIMEOUT: Duration = Duration::from_secs(15);
/// Init containers start together with their broker. A health check fails after this time.
const REFUSAL: Duration = Duration::from_secs(3);

/// Each key of `-X` with its older flags, its older variable after `REDPANDA_`, and its place in the section `rpk`.
const OPTIONS: [(&str, &[&str], &str, &str); 13] = [
    ("brokers", &["--brokers"], "BROKERS", "kafka_api.brokers"),
    ("user", &["--user"], "SASL_USERNAME", "kafka_api.sasl.user"),
    ("pass", &["--password"], "SASL_PASSWORD", "kafka_api.sasl.password"),
    ("sasl.mechanism", &["--sasl-mechanism"], "SASL_MECHANISM", "kafka_api.sasl.type"),
    ("tls.enabled", &[], "TLS_ENABLED", "kafka_api.tls.enabled"),
    ("tls.ca", &["--tls-truststore"], "TLS_TRUSTSTORE", "kafka_api.tls.truststore_file"),
    ("tls.cert", &["--tls-cert"], "TLS_CERT", "kafka_api.tls.cert_file"),
    ("tls.key", &["--tls-key"], "TLS_KEY", "kafka_api.tls.key_file"),
    ("admin.hosts", &["--api-urls", "--hosts"], "API_ADMIN_ADDRS", "admin_api.addresses"),
    ("admin.tls.enabled", &[], "ADMIN_TLS_ENABLED", "admin_api.tls.enabled"),
    ("admin.tls.ca", &[], "ADMIN_TLS_TRUSTSTORE", "admin_api.tls.truststore_file"),
    ("admin.tls.cert", &[], "ADMIN_TLS_CERT", "admin_api.tls.cert_file"),
    ("admin.tls.key", &[], "ADMIN_TLS_KEY", "admin_api.tls.key_file"),
];

pub(super) struct Target {
    options: BTreeMap<String, String>,
    file: Value,
}

impl Target {
    pub(super) fn of(flags: &mut Flags) -> Result<Target, Failure> {
        // With a `=` it is a setting of a topic.
        let named = flags.values_if(&["--config"], |value| !value.contains('='))?.pop();
        let file = yaml::read(Path::new(named.as_deref().unwrap_or(CONFIG)), named.is_some())?;
        let mut options = BTreeMap::new();
        for (key, names, older, place) in OPTIONS {
            let value = flags
                .value(names)?
                .or_else(|| {
                    variable(&format!("RPK_{}", key.replace('.', "_").to_ascii_uppercase()))
                })
                .or_else(|| variable(&format!("REDPANDA_{older}")));
            options.insert(
                key.to_owned(),
                value.unwrap_or_else(|| texts(at(&file["rpk"], place)).join(",")),
            );
        }
        if flags.switch(&["--tls-enabled"]) {
            options.insert("tls.enabled".to_owned(), "true".to_owned());
        }
        for setting in flags.values(&["-X", "--config-opt"])? {
            let (key, value) =
                setting.split_once('=').ok_or_else(|| Failure::usage("each -X needs KEY=VALUE"))?;
            // No command here asks the registry.
            if options.insert(key.to_owned(), value.to_owned()).is_none()
                && !key.starts_with("registry.")
            {
                return Err(wrong("a key of -X", key, &OPTIONS.map(|it| it.0).join(", ")));
            }
        }
        if flags.switch(&["--yes"]) {
            protection::consent();
        }
        let target = Target { options, file };
        if target.get("brokers").or(target.get("admin.hosts")).is_none() {
            check_krafts_variables()?;
        }
        target.get("brokers").map(protect_addresses).transpose()?;
        protect_ids(None);
        Ok(target)
    }

    fn get(&self, key: &str) -> Option<&str> {
        self.options.get(key).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Without a user, `--password` is that of the user to create.
    pub(super) fn spare_password(&self) -> Option<&str> {
        self.get("pass").filter(|_| self.get("user").is_none())
    }

    /// Those of the option, or else the first in the file. As in rpk, the host of one API is that of the other, too.
    fn addresses(&self, key: &str, kind: &Kind) -> Result<Vec<Address>, Failure> {
        match self.get(key) {
            Some(given) => list(&kind.entries(given)).iter().map(|it| kind.address(it)).collect(),
            None => self.at_named_host(kind.read_or_usual(&self.file)?.remove(0)),
        }
    }

    fn at_named_host(&self, mut address: Address) -> Result<Vec<Address>, Failure> {
        if address.is_wildcard()
            && let Some(named) = self.get("brokers").or(self.get("admin.hosts"))
        {
            address.host = KAFKA.address(&KAFKA.entries(named)[0])?.host;
        }
        Ok(vec![address])
    }

    /// `prefix`: that of the keys for TLS.
    fn reach(&self, addresses: &[Address], prefix: &str) -> Result<ClientOptions, Failure> {
        let tls = |key| self.get(&format!("{prefix}tls.{key}"));
        let mut keys = match tls("cert").zip(tls("key")) {
            Some((certificate, key)) => key_store(certificate, key)?,
            None => Keys::new(),
        };
        if let Some(authority) = tls("ca") {
            add(&mut keys, "ssl.truststore.location", authority);
        }
        let transport =
            if keys.is_empty() && tls("enabled") != Some("true") { "PLAINTEXT" } else { "SSL" };
        add(&mut keys, "security.protocol", transport);
        if let Some(user) = self.get("user") {
            add(&mut keys, "security.protocol", &format!("SASL_{transport}"));
            add(&mut keys, "sasl.mechanism", self.get("sasl.mechanism").unwrap_or("SCRAM-SHA-256"));
            add(&mut keys, "sasl.username", user);
            add(&mut keys, "sasl.password", self.get("pass").unwrap_or_default());
        }
        let addresses = addresses.iter().map(|it| it.dialled().to_string()).collect();
        Ok(Access::of(&keys, "the options of rpk")?.options(addresses))
    }

    pub(super) async fn client(&self) -> Result<Client, Failure> {
        let mut brokers = self.addresses("brokers", &KAFKA)?;
        // Redpanda's rpk finds the flags of `start` in the file, which this one does not write.
        if self.get("brokers").is_none()
            && let Ok(node) = self.admin("GET", "/v1/node_config", "").await
        {
            brokers = self.at_named_host(KAFKA.address(&node["kafka_api"][0])?)?;
        }
        let options = self.reach(&brokers, "")?;
        protect_addresses(&options.bootstrap.join(","))?;
        let client_id = "rpk".to_owned();
        Ok(Client::new(ClientOptions {
            client_id,
            total_timeout: TIMEOUT,
            refusal_timeout: REFUSAL,
            ..options
        }))
    }

    /// The answer of the first node whose admin API gives one. The caller of a change checks it.
    pub(super) async fn admin(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> Result<Value, Failure> {
        let ClientOptions { bootstrap, security, .. } =
            self.reach(&self.addresses("admin.hosts", &ADMIN)?, "admin.")?;
        let mut tried = Vec::new();
        for address in bootstrap {
            let server = Server::new(address.clone(), &security);
            match timeout(TIMEOUT, server.exchange(method, path, body)).await {
                Ok(Ok((status, answer))) => return understood(&address, status, &answer),
                Ok(Err(error)) => tried.push(format!("{address}: {error}")),
                Err(_) => tried.push(format!("{address}: no response in time")),
            }
        }
        Err(Failure::new("no admin API has answered")
            .because(tried.join("; "))
            .next("start the node by 'redpanda start', and name it by -X admin.hosts=HOST:9644"))
    }
}

/// rpk goes to this machine by default, whereas its user may expect the cluster of kraft's other commands.
fn check_krafts_variables() -> Result<(), Failure> {
    if variable(NAME_VARIABLE).is_some_and(|name| !name.trim().is_empty()) {
        return Err(Failure::usage(format!(
            "{NAME_VARIABLE} is set, but rpk does not use profiles"
        ))
        .next("pass -X brokers=HOST:PORT, or use a command such as 'kraft topics'"));
    }
    // kraft's image has that value.
    if variable(SERVER_VARIABLE).is_some_and(|brokers| brokers != "localhost:9092") {
        // Still true: Redpanda's rpk chooses its brokers in the same way.
        warn(format!("rpk does not use {SERVER_VARIABLE}, but RPK_BROKERS"));
    }
    Ok(())
}

fn understood(address: &str, status: u16, answer: &[u8]) -> Result<Value, Failure> {
    let answer: Value = serde_json::from_slice(answer).unwrap_or_default();
    let failure =
        Failure::new(format!("the admin API at {address} answers with the status {status}"))
            .because(visible(answer["message"].as_str().unwrap_or("it gives no reason")));
    match status {
        200 => Ok(answer),
        401 | 403 => Err(failure.next("log in as a superuser: -X user=NAME -X pass=PASSWORD")),
        _ => Err(failure),
    }
}
