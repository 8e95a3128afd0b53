//! Redpanda's lists of addresses, in flags and in `redpanda.yaml`, and their TLS.

use std::fmt;

use kraft_formats::input::FileLimit;
use kraft_output::{Context, Failure};
use kraft_text::HostPort;
use serde_json::{Value, json};

use super::yaml::{at, flag, list, text, wrong};

/// Kafka's keys with their values.
pub(super) type Keys = Vec<(String, String)>;

/// A list of addresses.
pub(super) struct Kind {
    pub key: &'static str,
    pub flag: &'static str,
    /// Follows `REDPANDA_`.
    pub variable: &'static str,
    pub usual_port: u16,
}

const fn kind(
    key: &'static str,
    flag: &'static str,
    variable: &'static str,
    usual_port: u16,
) -> Kind {
    Kind { key, flag, variable, usual_port }
}

pub(super) const KAFKA: Kind = kind("redpanda.kafka_api", "--kafka-addr", "KAFKA_ADDRESS", 9092);
pub(super) const ADVERTISED: Kind = kind(
    "redpanda.advertised_kafka_api",
    "--advertise-kafka-addr",
    "ADVERTISE_KAFKA_ADDRESS",
    9092,
);
pub(super) const RPC: Kind = kind("redpanda.rpc_server", "--rpc-addr", "RPC_ADDRESS", 33145);
pub(super) const ADVERTISED_RPC: Kind =
    kind("redpanda.advertised_rpc_api", "--advertise-rpc-addr", "ADVERTISE_RPC_ADDRESS", 33145);
pub(super) const SEEDS: Kind = kind("redpanda.seed_servers", "--seeds", "SEEDS", 33145);
pub(super) const ADMIN: Kind = kind("redpanda.admin", "--admin-addr", "ADMIN_ADDRESS", 9644);
pub(super) const REGISTRY: Kind = kind(
    "schema_registry.schema_registry_api",
    "--schema-registry-addr",
    "SCHEMA_REGISTRY_ADDRESS",
    8081,
);
pub(super) const PROXY: Kind =
    kind("pandaproxy.pandaproxy_api", "--pandaproxy-addr", "PANDAPROXY_ADDRESS", 8082);
pub(super) const ALL: [Kind; 8] =
    [KAFKA, ADVERTISED, RPC, ADVERTISED_RPC, SEEDS, ADMIN, REGISTRY, PROXY];

#[derive(Clone)]
pub(super) struct Address {
    pub name: Option<String>,
    pub host: String,
    pub port: u16,
    /// `authentication_method`
    pub login: Option<String>,
}

impl Kind {
    /// `[NAME://]HOST[:PORT][|LOGIN],...` as the file has it.
    pub(super) fn entries(&self, addresses: &str) -> Value {
        let entry = |text: &str| {
            let (text, login) = text.split_once('|').unwrap_or((text, ""));
            let (name, text) = text.split_once("://").unwrap_or(("", text));
            let (host, port) = HostPort::split(text);
            let port = port.unwrap_or_default();
            json!({"name": name, "address": host, "port": port, "authentication_method": login})
        };
        let each = addresses.split(',').map(|text| text.trim().trim_matches(['"', '\'']));
        each.filter(|text| !text.is_empty()).map(entry).collect()
    }

    pub(super) fn read(&self, tree: &Value) -> Result<Vec<Address>, Failure> {
        list(at(tree, self.key)).iter().map(|entry| self.address(entry)).collect()
    }

    /// At least one.
    pub(super) fn read_or_usual(&self, tree: &Value) -> Result<Vec<Address>, Failure> {
        let given = self.read(tree)?;
        Ok(if given.is_empty() { vec![Address::new("0.0.0.0", self.usual_port)] } else { given })
    }

    pub(super) fn address(&self, entry: &Value) -> Result<Address, Failure> {
        // Seeds have one more level.
        let entry = entry.get("host").unwrap_or(entry);
        if !entry.is_object() {
            return Err(wrong(
                self.key,
                &text(entry).unwrap_or_default(),
                "entries with 'address' and 'port'",
            ));
        }
        let place = || format!("a port of {} or {}", self.flag, self.key);
        let port =
            |text: String| text.parse().map_err(|_| wrong(&place(), &text, "a number up to 65535"));
        Ok(Address {
            name: text(&entry["name"]),
            host: text(&entry["address"]).unwrap_or_else(|| "0.0.0.0".to_owned()),
            port: text(&entry["port"]).map_or(Ok(self.usual_port), port)?,
            login: text(&entry["authentication_method"]),
        })
    }

    /// The keys `ssl.*` of the listener at this address. There are none if it does not encrypt.
    pub(super) fn tls(&self, tree: &Value, address: &Address) -> Result<Keys, Failure> {
        let key = format!("{}_api_tls", self.key.trim_end_matches("_api"));
        let entry = list(at(tree, &key)).iter().find(|entry| text(&entry["name"]) == address.name);
        let entry = entry.unwrap_or(&Value::Null);
        if flag(entry, "enabled")? != Some(true) {
            return Ok(Keys::new());
        }
        let file =
            |name| text(&entry[name]).ok_or_else(|| Failure::usage(format!("{key} lacks {name}")));
        let mut keys = key_store(&file("cert_file")?, &file("key_file")?)?;
        if flag(entry, "require_client_auth")? == Some(true) {
            add(&mut keys, "ssl.client.auth", "required");
            add(&mut keys, "ssl.truststore.location", &file("truststore_file")?);
        }
        Ok(keys)
    }
}

/// Kafka has no keys for two files, only for their texts.
pub(super) fn key_store(certificate: &str, key: &str) -> Result<Keys, Failure> {
    let mut keys = Keys::new();
    for (name, path) in [("ssl.keystore.certificate.chain", certificate), ("ssl.keystore.key", key)]
    {
        add(
            &mut keys,
            name,
            &FileLimit::SETTINGS.read_to_string(path).doing(|| format!("cannot read {path}"))?,
        );
    }
    Ok(keys)
}

pub(super) fn add(keys: &mut Keys, key: &str, value: &str) {
    keys.push((key.to_owned(), value.to_owned()));
}

impl Address {
    pub(super) fn new(host: &str, port: u16) -> Address {
        Address { name: None, host: host.to_owned(), port, login: None }
    }

    pub(super) fn is_wildcard(&self) -> bool {
        ["0.0.0.0", "::"].contains(&self.host.as_str())
    }

    pub(super) fn is_loopback(&self) -> bool {
        ["localhost", "127.0.0.1", "::1"].contains(&self.host.as_str())
    }

    /// Where a client goes that is given this address.
    pub(super) fn dialled(&self) -> Address {
        let host = if self.is_wildcard() { "127.0.0.1" } else { &self.host };
        Address::new(host, self.port)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        HostPort::new(&self.host, self.port).fmt(f)
    }
}
