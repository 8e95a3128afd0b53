//! Turns a service into the body of `POST /containers/create`.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::{fs, io};

use serde_json::Value;

use kraft_text::parse_duration;

use super::file::{FileContent, Project, Service};
use super::lifetime::Lifetime;
use super::plan::{Step, container_name};
use crate::container::files::SPARE_DATA_DIR;
use crate::container::spec::{
    ContainerSpec, Endpoint, HealthCheck, HostConfig, Mount, NetworkingConfig, PortBinding,
    RestartPolicy, Words,
};
use crate::json::{elements, text};

pub(super) const SERVICE_LABEL: &str = "com.docker.compose.service";
/// A container is replaced when this label would change.
pub(super) const HASH_LABEL: &str = "com.docker.compose.config-hash";

/// Configs and secrets that are no files yet are written to `scratch_dir`.
pub(super) fn of(
    project: &Project,
    step: &Step<'_>,
    scratch_dir: &Path,
) -> io::Result<ContainerSpec> {
    let service = step.service;
    let variables = service.environment.iter();
    let variables =
        variables.filter_map(|(name, value)| Some(format!("{name}={}", value.as_ref()?)));
    // In the API, only `[""]` removes the image's entry point.
    let entry_point = match &service.entrypoint {
        Some(words) if words.is_empty() => vec![String::new()],
        words => words.clone().unwrap_or_default(),
    };
    let mut spec = ContainerSpec {
        image: service.image.clone().unwrap_or_default(),
        hostname: service.hostname.clone().unwrap_or_default(),
        working_dir: service.working_dir.clone().unwrap_or_default(),
        entrypoint: Words(entry_point),
        cmd: Words(service.command.clone().unwrap_or_default()),
        env: variables.collect(),
        open_stdin: service.has_input,
        healthcheck: healthcheck(service),
        networking_config: networks(project, step),
        host_config: host_config(project, step, scratch_dir)?,
        ..ContainerSpec::default()
    };
    let hash = hash(&serde_json::to_string(&spec)?);
    spec.labels.insert(SERVICE_LABEL.to_owned(), step.service_name.to_owned());
    spec.labels.insert(HASH_LABEL.to_owned(), hash);
    Ok(spec)
}

fn host_config(project: &Project, step: &Step<'_>, scratch_dir: &Path) -> io::Result<HostConfig> {
    let service = step.service;
    let network_mode = service.network_mode.as_deref().unwrap_or_default();
    let restart = service.restart.as_deref().unwrap_or_default();
    let (policy, attempts) = restart.split_once(':').unwrap_or((restart, ""));
    let mut config = HostConfig {
        mounts: mounts(project, step, scratch_dir)?,
        network_mode: match network_mode.strip_prefix("service:") {
            Some(owner) => format!("container:{}", container_name(project, owner, 1)),
            None => network_mode.to_owned(),
        },
        links: service.links.clone(),
        extra_hosts: service.extra_hosts.clone(),
        restart_policy: RestartPolicy {
            name: policy.to_owned(),
            maximum_retry_count: attempts.parse().unwrap_or(0),
        },
        ..HostConfig::default()
    };
    for port in &service.ports {
        let of_target = config.port_bindings.entry(format!("{}/{}", port.target, port.protocol));
        let binding = PortBinding { host_port: port.published.clone() };
        of_target.or_default().get_or_insert_default().push(binding);
    }
    Ok(config)
}

fn networks(project: &Project, step: &Step<'_>) -> NetworkingConfig {
    let mut config = NetworkingConfig::default();
    let mut join = |network: String, mut aliases: Vec<String>| {
        aliases.push(step.service_name.to_owned());
        config.endpoints_config.insert(network, Some(Endpoint { aliases, ..Endpoint::default() }));
    };
    for (name, endpoint) in &step.service.networks {
        let aliases = endpoint.aliases.iter().chain(&endpoint.ipv4_address);
        join(format!("{}_{name}", project.name), aliases.cloned().collect());
    }
    if let Some(mode) = &step.service.network_mode
        && !mode.is_empty()
        && !mode.starts_with("service:")
    {
        join(mode.clone(), Vec::new());
    }
    config
}

fn healthcheck(service: &Service) -> HealthCheck {
    let setting = |key: &str| service.healthcheck.get(key).unwrap_or(&Value::Null);
    if *setting("disable") == true {
        return HealthCheck::default();
    }
    let nanoseconds =
        |key: &str| parse_duration(text(setting(key))).map_or(0, |time| time.as_nanos() as u64);
    HealthCheck {
        test: Words(elements(setting("test")).iter().map(|word| text(word).to_owned()).collect()),
        interval: nanoseconds("interval"),
        timeout: nanoseconds("timeout"),
        start_period: nanoseconds("start_period"),
        retries: setting("retries").as_u64().unwrap_or(0),
    }
}

fn mounts(project: &Project, step: &Step<'_>, scratch_dir: &Path) -> io::Result<Vec<Mount>> {
    let service = step.service;
    let for_records = Lifetime::Anonymous.volume_for(&step.container_name);
    let mut mounts = vec![Mount::new(&for_records, SPARE_DATA_DIR, false)];
    for mount in &service.volumes {
        let source = match project.defined.volumes.get(&mount.source) {
            Some(lifetime) => lifetime.volume_for(&mount.source),
            None => mount.source.clone(),
        };
        mounts.push(Mount::new(&source, &mount.target, mount.is_read_only));
    }
    let defined = &project.defined;
    for (used, contents) in
        [(&service.configs, &defined.configs), (&service.secrets, &defined.secrets)]
    {
        for (target, name) in used {
            let source = match &contents[name] {
                FileContent::Path(path) => path.clone(),
                FileContent::Text(text) => {
                    let path = scratch_dir.join(format!("content-{}", hash(text)));
                    if !path.exists() {
                        fs::write(&path, text)?;
                    }
                    path
                }
            };
            mounts.push(Mount::new(&source.to_string_lossy(), target, false));
        }
    }
    Ok(mounts)
}

fn hash(text: &str) -> String {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}
