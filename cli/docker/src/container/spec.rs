//! What a client asks for in `POST /containers/create` and `POST /containers/ID/exec`.
//!
//! The types have the fields that kraft uses, under Docker's names. The engine reads them, and
//! `kraft compose` writes them. Docker's API has several ways to ask for a port or a mount, and the
//! clients use all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;

use kraft_local::cluster::bind_unshared;
use kraft_output::warn;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::kind::Kind;
use crate::json::Labels;

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct ContainerSpec {
    pub image: String,
    pub hostname: String,
    pub entrypoint: Words,
    pub cmd: Words,
    /// Each is `NAME=value`.
    pub env: Vec<String>,
    pub working_dir: String,
    pub labels: Labels,
    pub open_stdin: bool,
    /// Its input ends with that of the first client.
    pub stdin_once: bool,
    pub tty: bool,
    pub stop_signal: String,
    /// Only the keys count, such as `9092/tcp`.
    pub exposed_ports: BTreeMap<String, Value>,
    pub healthcheck: HealthCheck,
    pub host_config: HostConfig,
    pub networking_config: NetworkingConfig,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct ExecSpec {
    pub cmd: Words,
    pub env: Vec<String>,
    pub working_dir: String,
    pub attach_stdin: bool,
    pub attach_stdout: bool,
    pub attach_stderr: bool,
    pub tty: bool,
}

/// A command. Docker also takes a single text for a list of one.
#[derive(Default, Serialize, Deserialize)]
#[serde(from = "TextOrList")]
pub(crate) struct Words(pub Vec<String>);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a command as a text, or as a list of texts")]
enum TextOrList {
    Text(String),
    List(Vec<String>),
}

/// Times are in nanoseconds, and 0 means Docker's default.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct HealthCheck {
    /// It begins with `CMD`, `CMD-SHELL` or `NONE`.
    pub test: Words,
    pub interval: u64,
    pub timeout: u64,
    pub start_period: u64,
    pub retries: u64,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct HostConfig {
    pub auto_remove: bool,
    /// Each is `source:target`, and may have options behind another colon.
    pub binds: Vec<String>,
    pub mounts: Vec<Mount>,
    pub volumes_from: Vec<String>,
    pub network_mode: String,
    pub links: Vec<String>,
    pub extra_hosts: Vec<String>,
    pub port_bindings: BTreeMap<String, Option<Vec<PortBinding>>>,
    pub publish_all_ports: bool,
    pub restart_policy: RestartPolicy,
}

/// A path of this machine or the name of a volume, and its place in the container.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Mount {
    pub source: String,
    pub target: String,
    pub read_only: bool,
    pub volume_options: VolumeOptions,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct VolumeOptions {
    subpath: String,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct PortBinding {
    /// A number or a range. If it is empty or 0, any port will do.
    pub host_port: String,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct RestartPolicy {
    pub name: String,
    pub maximum_retry_count: u64,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct NetworkingConfig {
    /// The keys are the names or the ids of networks.
    pub endpoints_config: BTreeMap<String, Option<Endpoint>>,
}

/// A container's settings in one network.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Endpoint {
    pub aliases: Vec<String>,
    pub links: Vec<String>,
    #[serde(rename = "IPAMConfig")]
    pub addresses: Addresses,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Addresses {
    #[serde(rename = "IPv4Address")]
    ipv4: String,
}

/// A port to publish.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WantedPort {
    pub container_port: u16,
    /// `None` means that any port of this machine will do.
    pub host_port: Option<u16>,
}

/// Reads the body of a request. As in Docker, `null` means the default, and a wrong type is refused.
pub(crate) fn read<T: DeserializeOwned>(mut body: Value) -> io::Result<T> {
    remove_nulls(&mut body);
    serde_json::from_value(body)
        .map_err(|why| io::Error::new(ErrorKind::InvalidInput, format!("invalid JSON: {why}")))
}

fn remove_nulls(value: &mut Value) {
    /// In these objects a key means something without a value, too.
    const SETS: [&str; 3] = ["ExposedPorts", "PortBindings", "EndpointsConfig"];
    match value {
        Value::Array(elements) => {
            elements.retain(|element| !element.is_null());
            elements.iter_mut().for_each(remove_nulls);
        }
        Value::Object(fields) => fields.retain(|name, field| {
            match field.as_object_mut().filter(|_| SETS.contains(&name.as_str())) {
                Some(set) => set.values_mut().for_each(remove_nulls),
                None => remove_nulls(field),
            }
            !field.is_null()
        }),
        _ => {}
    }
}

impl From<TextOrList> for Words {
    fn from(written: TextOrList) -> Words {
        match written {
            TextOrList::Text(text) => Words(vec![text]),
            TextOrList::List(words) => Words(words),
        }
    }
}

impl Words {
    pub(crate) fn as_strs(&self) -> Vec<&str> {
        self.0.iter().map(String::as_str).collect()
    }
}

impl Mount {
    pub(crate) fn new(source: &str, target: &str, read_only: bool) -> Mount {
        Mount { source: source.into(), target: target.into(), read_only, ..Mount::default() }
    }

    pub(crate) fn is_volume(&self) -> bool {
        !self.source.starts_with('/')
    }
}

impl Endpoint {
    /// The container's further names in this network. A fixed IP address is one more.
    pub(crate) fn names(&self) -> Vec<String> {
        let names = self.aliases.iter().chain([&self.addresses.ipv4]);
        names.filter(|name| !name.is_empty()).cloned().collect()
    }
}

impl ContainerSpec {
    /// The value of one of its variables.
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        let mut assignments = self.env.iter().rev();
        assignments.find_map(|assignment| assignment.strip_prefix(name)?.strip_prefix('='))
    }

    /// Whether its command may read an input, which stays open until a client closes it.
    pub(crate) fn has_input(&self) -> bool {
        self.open_stdin || self.tty
    }

    /// Whether its variables or its command have an address at this host, such as `kafka:9092`.
    pub(crate) fn names_address_at(&self, host: &str) -> bool {
        let beginning = format!("{host}:");
        let mut texts = self.env.iter().chain(&self.cmd.0).chain(&self.entrypoint.0);
        texts.any(|text| text.contains(&beginning))
    }

    /// The container whose ports and neighbours it shares, with `--network container:NAME`.
    pub(crate) fn network_owner(&self) -> Option<&str> {
        self.host_config.network_mode.strip_prefix("container:")
    }

    pub(super) fn wanted_ports(&self, kind: Kind) -> io::Result<BTreeSet<WantedPort>> {
        let bindings = &self.host_config.port_bindings;
        let mut wanted = BTreeSet::new();
        for (name, of_port) in bindings {
            for binding in of_port.iter().flatten() {
                let host_port = fixed_port(binding.host_port.trim_end_matches("/tcp"))?;
                if let Some(container_port) = tcp_port(name)
                    && host_port.is_some()
                {
                    wanted.insert(WantedPort { container_port, host_port });
                }
            }
        }
        // Each other port that the request names gets any free one.
        let names = bindings.keys().chain(self.exposed_ports.keys());
        let mut named = Vec::from_iter(names.filter_map(|name| tcp_port(name)));
        if self.host_config.publish_all_ports {
            named.extend(kind.exposed_ports());
        }
        for container_port in named {
            if !wanted.iter().any(|port| port.container_port == container_port) {
                wanted.insert(WantedPort { container_port, host_port: None });
            }
        }
        Ok(wanted)
    }

    /// The mounts, outer ones first. An anonymous volume is none: it is an ordinary directory of
    /// its container.
    pub(crate) fn mounts(&self) -> Vec<Mount> {
        let mut mounts = Vec::new();
        for bind in &self.host_config.binds {
            let mut parts = bind.split(':');
            if let (Some(source), Some(target)) = (parts.next(), parts.next()) {
                let mut options = parts.flat_map(|options| options.split(','));
                mounts.push(Mount::new(source, target, options.any(|option| option == "ro")));
            }
        }
        mounts.extend_from_slice(&self.host_config.mounts);
        mounts.retain(|mount| !mount.source.is_empty());
        mounts.sort_by_key(|mount| mount.target.len());
        mounts
    }

    /// Refuses the mounts without which a container would see other files than its user expects.
    pub(super) fn check_mounts(&self) -> io::Result<()> {
        if self.host_config.mounts.iter().any(|mount| !mount.volume_options.subpath.is_empty()) {
            let why = "kraft stands in for this container, and mounts only whole volumes";
            return Err(io::Error::new(ErrorKind::InvalidInput, why));
        }
        if !self.host_config.volumes_from.is_empty() {
            // Still true: a script that needs these files fails.
            warn("--volumes-from has no effect on kraft's stand-ins: name the volumes");
        }
        Ok(())
    }

    /// How often the container starts again after a failure.
    pub(super) fn most_restarts(&self) -> u64 {
        let policy = &self.host_config.restart_policy;
        match (policy.name.as_str(), policy.maximum_retry_count) {
            ("on-failure", count @ 1..) => count,
            ("on-failure" | "always" | "unless-stopped", _) => u64::MAX,
            _ => 0,
        }
    }
}

/// The number in `9092/tcp` or `9092`.
fn tcp_port(name: &str) -> Option<u16> {
    match name.trim_end_matches("/tcp").parse() {
        Ok(0) | Err(_) => None,
        Ok(port) => Some(port),
    }
}

/// The port in a `HostPort`, or the first free one in its range. `None` means any.
fn fixed_port(given: &str) -> io::Result<Option<u16>> {
    if matches!(given, "" | "0") {
        return Ok(None);
    }
    let (first, last) = given.split_once('-').unwrap_or((given, given));
    if let (Ok(first @ 1..), Ok(last)) = (first.parse::<u16>(), last.parse::<u16>())
        && first <= last
    {
        // The last port is not tried. If it is taken too, the start of the container says so.
        let is_free = |port: &u16| bind_unshared((Ipv4Addr::LOCALHOST, *port).into()).is_ok();
        return Ok(Some((first..last).find(is_free).unwrap_or(last)));
    }
    let why = format!(
        "invalid host port '{given}': expected a number up to 65535, or a range such as 9092-9099"
    );
    Err(io::Error::new(ErrorKind::InvalidInput, why))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn null_is_the_default_and_a_wrong_type_is_refused() {
        let spec: ContainerSpec = read(json!({
            "Cmd": "one word",
            "Env": null,
            "ExposedPorts": { "9092/tcp": null },
            "HostConfig": { "PortBindings": { "8081/tcp": null }, "RestartPolicy": null },
            "NetworkingConfig": { "EndpointsConfig": { "a": null, "b": { "IPAMConfig": null } } },
        }))
        .expect("Docker takes it");
        assert_eq!(spec.cmd.0, ["one word"]);
        assert_eq!(spec.wanted_ports(Kind::Ui).expect("they are valid").len(), 2);
        assert_eq!(spec.networking_config.endpoints_config.len(), 2);

        let refusal = read::<ContainerSpec>(json!({ "Env": { "A": "1" } })).err();
        assert_eq!(refusal.map(|error| error.kind()), Some(ErrorKind::InvalidInput));
    }
}
