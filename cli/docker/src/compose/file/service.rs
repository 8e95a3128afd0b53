//! One service, and how each file that names it changes it.
//!
//! As in Docker's compose, a later file replaces single values and commands, and adds to lists and mappings. The tags
//! `!override` and `!reset` first drop what earlier files have set.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kraft_formats::yaml::{Content, Entry, Mistake, Node};
use kraft_text::parse_duration;
use serde::Serialize;
use serde_json::{Value, json};

use super::allowance::Allowance;
use super::values::{
    self, Mount, Port, add_new, field, flag, is_map, named, number, one_or_list, optional_text,
    put_mounts, resolve, text, text_of, text_or_field, texts, words,
};

#[derive(Clone, Default, Serialize)]
pub(crate) struct Service {
    pub image: Option<String>,
    pub container_name: Option<String>,
    pub hostname: Option<String>,
    pub working_dir: Option<String>,
    pub network_mode: Option<String>,
    pub restart: Option<String>,
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    /// A variable without a value has that of the project's variables, if there is one.
    pub environment: BTreeMap<String, Option<String>>,
    pub ports: Vec<Port>,
    pub volumes: Vec<Mount>,
    pub depends_on: BTreeMap<String, Dependency>,
    pub healthcheck: BTreeMap<String, Value>,
    pub networks: BTreeMap<String, Endpoint>,
    pub links: Vec<String>,
    pub extra_hosts: Vec<String>,
    pub profiles: Vec<String>,
    /// The names of the project's configs and secrets, by their paths in the container.
    #[serde(skip)]
    pub configs: BTreeMap<String, String>,
    #[serde(skip)]
    pub secrets: BTreeMap<String, String>,
    #[serde(skip)]
    pub post_start: Vec<Vec<String>>,
    #[serde(skip)]
    pub env_files: Vec<EnvFile>,
    #[serde(skip)]
    pub replicas: Option<u32>,
    #[serde(skip)]
    pub is_built: bool,
    #[serde(skip)]
    pub has_input: bool,
    /// What its user must know if kraft starts it, each with its file and line.
    #[serde(skip)]
    pub warnings: Vec<String>,
    /// Why it cannot start. That does not hinder the other services.
    #[serde(skip)]
    pub obstacle: Option<String>,
    /// About how much memory it takes, which each copy and each replica takes again.
    #[serde(skip)]
    pub(super) bytes: usize,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct EnvFile {
    pub path: PathBuf,
    pub is_required: bool,
    pub is_raw: bool,
}

#[derive(Clone, Copy, Serialize)]
pub(crate) struct Dependency {
    pub condition: Condition,
    pub required: bool,
}

impl Dependency {
    pub(super) const USUAL: Dependency =
        Dependency { condition: Condition::Started, required: true };
}

#[derive(Clone, Copy, PartialEq, Serialize)]
pub(crate) enum Condition {
    #[serde(rename = "service_started")]
    Started,
    #[serde(rename = "service_healthy")]
    Healthy,
    #[serde(rename = "service_completed_successfully")]
    Completed,
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct Endpoint {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aliases: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ipv4_address: Option<String>,
}

pub(super) fn is_reset(node: &Node) -> bool {
    node.tag == "reset"
}

/// What earlier files have set, unless the tag of `node` drops that.
pub(super) fn kept<'a, T: Default>(earlier: &'a mut T, node: &Node) -> &'a mut T {
    if is_reset(node) || node.tag == "override" {
        *earlier = T::default();
    }
    earlier
}

impl Service {
    /// Applies one key. Relative paths begin at `dir`. `remarks` gets what is wrong, but no reason to stop.
    pub(super) fn apply(
        &mut self,
        entry: &Entry,
        dir: &Path,
        allowance: &Allowance,
        remarks: &mut Vec<Mistake>,
    ) -> Result<(), Mistake> {
        let emptied =
            Node { line: entry.line, tag: entry.value.tag.clone(), content: Content::Null };
        let node = if is_reset(&entry.value) { &emptied } else { &entry.value };
        let key = entry.key.as_str();
        self.grow(node.bytes(), allowance, node, &format!("'{key}'"))?;
        match key {
            "image" => self.image = optional_text(node)?,
            "container_name" => self.container_name = optional_text(node)?,
            "hostname" => self.hostname = optional_text(node)?,
            "working_dir" => self.working_dir = optional_text(node)?,
            "network_mode" => self.network_mode = optional_text(node)?,
            "restart" => self.restart = optional_text(node)?,
            "build" => self.is_built = !is_reset(node),
            "tty" | "stdin_open" => self.has_input |= flag(node)?,
            "entrypoint" => self.entrypoint = words(node, remarks)?,
            "command" => self.command = words(node, remarks)?,
            "profiles" => kept(&mut self.profiles, node).extend(texts(node)?),
            "links" => kept(&mut self.links, node).extend(texts(node)?),
            "environment" => add_variables(kept(&mut self.environment, node), node)?,
            "env_file" => add_env_files(kept(&mut self.env_files, node), node, dir)?,
            "ports" => self.add_ports(node, allowance, remarks)?,
            "volumes" => add_mounts(kept(&mut self.volumes, node), node, dir, remarks)?,
            "depends_on" => add_dependencies(kept(&mut self.depends_on, node), node)?,
            "healthcheck" => add_healthcheck(kept(&mut self.healthcheck, node), node)?,
            "networks" => add_networks(kept(&mut self.networks, node), node)?,
            "extra_hosts" => add_hosts(kept(&mut self.extra_hosts, node), node)?,
            "configs" => add_files(kept(&mut self.configs, node), node, "/")?,
            "secrets" => add_files(kept(&mut self.secrets, node), node, "/run/secrets")?,
            "post_start" => {
                let commands = kept(&mut self.post_start, node);
                for hook in node.items(key)? {
                    commands.extend(words(field(hook, "command").unwrap_or(hook), remarks)?);
                }
            }
            "scale" => self.replicas = Some(number(node)?),
            "deploy" => {
                let replicas = field(node, "replicas").map(number).transpose()?;
                self.replicas = replicas.or(*kept(&mut self.replicas, node));
            }
            // The loader applies `extends`, and `keys` knows which others are left out.
            _ => {}
        }
        Ok(())
    }

    /// Notes that the service takes more memory for `purpose`, which is written at `node`.
    pub(super) fn grow(
        &mut self,
        bytes: usize,
        allowance: &Allowance,
        node: &Node,
        purpose: &str,
    ) -> Result<(), Mistake> {
        self.bytes += bytes;
        allowance.spend(bytes, purpose).map_err(|why| node.mistake(why))
    }

    fn add_ports(
        &mut self,
        node: &Node,
        allowance: &Allowance,
        remarks: &mut Vec<Mistake>,
    ) -> Result<(), Mistake> {
        let mut added = Vec::new();
        for item in node.items("ports")? {
            let ports = values::ports(item)?;
            self.grow(ports.len() * item.bytes(), allowance, item, "these ports")?;
            if let Some(Port { host_ip, .. }) = ports.first()
                && !["", "127.0.0.1"].contains(&host_ip.as_str())
            {
                let why = format!("kraft publishes this port only on localhost, not on {host_ip}");
                remarks.push(item.mistake(why));
            }
            added.extend(ports);
        }
        add_new(kept(&mut self.ports, node), added);
        Ok(())
    }
}

fn add_variables(
    variables: &mut BTreeMap<String, Option<String>>,
    node: &Node,
) -> Result<(), Mistake> {
    for (name, value) in named(node, "environment")? {
        match name.split_once('=') {
            _ if is_reset(value) => variables.remove(&name),
            _ if is_map(node) => variables.insert(name, optional_text(value)?),
            Some((name, value)) => variables.insert(name.to_owned(), Some(value.to_owned())),
            None => variables.insert(name, None),
        };
    }
    Ok(())
}

fn add_env_files(files: &mut Vec<EnvFile>, node: &Node, dir: &Path) -> Result<(), Mistake> {
    for item in one_or_list(node) {
        files.push(EnvFile {
            path: resolve(dir, text_or_field(item, "path")?),
            is_required: field(item, "required").map_or(Ok(true), flag)?,
            is_raw: text_of(item, "format")? == "raw",
        });
    }
    Ok(())
}

fn add_mounts(
    mounts: &mut Vec<Mount>,
    node: &Node,
    dir: &Path,
    remarks: &mut Vec<Mistake>,
) -> Result<(), Mistake> {
    let mut added = Vec::new();
    for item in node.items("volumes")? {
        let mount = values::mount(item, dir)?;
        if !["bind", "volume", "tmpfs", ""].contains(&mount.kind.as_str()) {
            remarks.push(item.mistake(format!("kraft has no mounts of the type '{}'", mount.kind)));
        }
        added.push(mount);
    }
    put_mounts(mounts, added);
    Ok(())
}

fn add_dependencies(
    dependencies: &mut BTreeMap<String, Dependency>,
    node: &Node,
) -> Result<(), Mistake> {
    for (name, settings) in named(node, "depends_on")? {
        if is_reset(settings) {
            dependencies.remove(&name);
            continue;
        }
        let condition = match text_of(settings, "condition")?.as_str() {
            "" | "service_started" => Condition::Started,
            "service_healthy" => Condition::Healthy,
            "service_completed_successfully" => Condition::Completed,
            other => {
                return Err(settings.mistake(format!(
                    "expected service_started, service_healthy or service_completed_successfully, not '{other}'"
                )));
            }
        };
        let required = field(settings, "required").map_or(Ok(true), flag)?;
        dependencies.insert(name, Dependency { condition, required });
    }
    Ok(())
}

fn add_healthcheck(check: &mut BTreeMap<String, Value>, node: &Node) -> Result<(), Mistake> {
    for Entry { key, value, .. } in node.entries("healthcheck")? {
        let setting = match key.as_str() {
            _ if is_reset(value) || key.starts_with("x-") => Value::Null,
            "test" if value.text().is_some() => json!(["CMD-SHELL", text(value)?]),
            "test" => match texts(value)? {
                words
                    if words
                        .first()
                        .is_none_or(|first| matches!(&first[..], "CMD" | "CMD-SHELL" | "NONE")) =>
                {
                    words.into()
                }
                _ => return Err(value.mistake("the list must begin with CMD, CMD-SHELL or NONE")),
            },
            "disable" => flag(value)?.into(),
            "retries" => number(value)?.into(),
            "interval" | "timeout" | "start_period" | "start_interval" => match text(value)? {
                time if parse_duration(&time).is_some() => time.into(),
                _ => {
                    return Err(
                        value.mistake(format!("{key} needs a time with its unit, such as 10s"))
                    );
                }
            },
            _ => return Err(value.mistake(format!("a health check has no key '{key}'"))),
        };
        check.insert(key.clone(), setting);
    }
    Ok(())
}

fn add_networks(networks: &mut BTreeMap<String, Endpoint>, node: &Node) -> Result<(), Mistake> {
    for (name, settings) in named(node, "networks")? {
        if is_reset(settings) {
            networks.remove(&name);
            continue;
        }
        let endpoint = kept(networks.entry(name).or_default(), settings);
        if let Some(aliases) = field(settings, "aliases") {
            kept(&mut endpoint.aliases, aliases).extend(texts(aliases)?);
        }
        if let Some(address) = field(settings, "ipv4_address") {
            endpoint.ipv4_address = optional_text(address)?;
        }
    }
    Ok(())
}

fn add_hosts(hosts: &mut Vec<String>, node: &Node) -> Result<(), Mistake> {
    for (name, addresses) in named(node, "extra_hosts")? {
        if is_map(node) {
            hosts.extend(texts(addresses)?.iter().map(|address| format!("{name}={address}")));
        } else {
            hosts.push(name);
        }
    }
    Ok(())
}

fn add_files(
    files: &mut BTreeMap<String, String>,
    node: &Node,
    usual_dir: &str,
) -> Result<(), Mistake> {
    for item in one_or_list(node) {
        let source = text_or_field(item, "source")?;
        let target = field(item, "target").map_or(Ok(source.clone()), text)?;
        files.insert(Path::new(usual_dir).join(target).display().to_string(), source);
    }
    Ok(())
}
