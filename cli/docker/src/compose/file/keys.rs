//! The keys that kraft obeys, or that concern only real containers, at each level of a compose
//! file. Any other key causes a warning.

use kraft_formats::yaml::{Content, Entry, Mistake, Node};
use kraft_model::metadata::config::{did_you_mean, nearest};

use super::service::is_reset;

/// In place of a list, this says that the user chooses the keys. In a path, it stands for such a
/// key.
const NAMES: &str = "*";
const OF_UPDATE: &str = "delay failure_action max_failure_ratio monitor order parallelism";
const OF_FILE: &str = "gid mode source target uid";
const OF_RATE: &str = "path rate";

/// Each path has its keys. The items of a list have the path of the list. Below any other path are
/// only values, labels, or keys that their reader checks, as in `healthcheck`.
const KNOWN: &[(&str, &str)] = &[
    (
        "services.*",
        "annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command \
         configs container_name cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period \
         cpu_rt_runtime cpu_shares cpus cpuset credential_spec depends_on deploy develop \
         device_cgroup_rules devices dns dns_opt dns_search domainname entrypoint env_file \
         environment expose extends extra_hosts gpus group_add healthcheck hostname image init \
         ipc isolation label_file labels links logging mac_address mem_limit mem_reservation \
         mem_swappiness memswap_limit models network_mode networks oom_kill_disable oom_score_adj \
         pid pids_limit platform ports post_start privileged profiles pull_policy \
         pull_refresh_after read_only restart runtime scale secrets security_opt shm_size \
         stdin_open stop_grace_period stop_signal storage_opt sysctls tmpfs tty ulimits \
         use_api_socket user userns_mode uts volumes working_dir",
    ),
    (
        "services.*.blkio_config",
        "device_read_bps device_read_iops device_write_bps device_write_iops weight weight_device",
    ),
    ("services.*.blkio_config.device_read_bps", OF_RATE),
    ("services.*.blkio_config.device_read_iops", OF_RATE),
    ("services.*.blkio_config.device_write_bps", OF_RATE),
    ("services.*.blkio_config.device_write_iops", OF_RATE),
    ("services.*.blkio_config.weight_device", "path weight"),
    (
        "services.*.build",
        "additional_contexts args cache_from cache_to context dockerfile dockerfile_inline \
         entitlements extra_hosts isolation labels network no_cache no_cache_filter platforms \
         privileged provenance pull sbom secrets shm_size ssh tags target ulimits",
    ),
    ("services.*.build.secrets", OF_FILE),
    ("services.*.configs", OF_FILE),
    ("services.*.credential_spec", "config file registry"),
    ("services.*.depends_on", NAMES),
    ("services.*.depends_on.*", "condition required"),
    (
        "services.*.deploy",
        "endpoint_mode labels mode placement replicas resources rollback_config update_config",
    ),
    ("services.*.deploy.placement", "constraints max_replicas_per_node preferences"),
    ("services.*.deploy.placement.preferences", "spread"),
    ("services.*.deploy.resources", "limits reservations"),
    ("services.*.deploy.resources.limits", "cpus memory pids"),
    ("services.*.deploy.resources.reservations", "cpus devices generic_resources memory"),
    (
        "services.*.deploy.resources.reservations.devices",
        "capabilities count device_ids driver options",
    ),
    ("services.*.deploy.resources.reservations.generic_resources", "discrete_resource_spec"),
    ("services.*.deploy.rollback_config", OF_UPDATE),
    ("services.*.deploy.update_config", OF_UPDATE),
    ("services.*.develop", "watch"),
    ("services.*.develop.watch", "action exec ignore include initial_sync path target"),
    ("services.*.develop.watch.exec", "command environment privileged user working_dir"),
    ("services.*.devices", "permissions source target"),
    ("services.*.env_file", "format path required"),
    ("services.*.extends", "file service"),
    ("services.*.logging", "driver options"),
    ("services.*.models", NAMES),
    ("services.*.models.*", "endpoint_var model_var"),
    ("services.*.networks", NAMES),
    (
        "services.*.networks.*",
        "aliases driver_opts gw_priority interface_name ipv4_address mac_address priority",
    ),
    ("services.*.ports", "app_protocol host_ip mode name protocol published target"),
    ("services.*.post_start", "command privileged user"),
    ("services.*.secrets", OF_FILE),
    ("services.*.ulimits", NAMES),
    ("services.*.ulimits.*", "hard soft"),
    ("services.*.volumes", "bind consistency read_only source target tmpfs type volume"),
    ("services.*.volumes.bind", "create_host_path propagation recursive selinux"),
    ("services.*.volumes.tmpfs", "mode size"),
    ("services.*.volumes.volume", "labels nocopy"),
    ("configs", NAMES),
    ("configs.*", "content environment external file labels name"),
    ("configs.*.external", "name"),
    ("include", "env_file path project_directory"),
    ("models", NAMES),
    ("models.*", "context_size model name runtime_flags"),
    ("networks", NAMES),
    (
        "networks.*",
        "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name",
    ),
    ("networks.*.external", "name"),
    ("networks.*.ipam", "config driver options"),
    ("networks.*.ipam.config", "aux_addresses gateway ip_range subnet"),
    ("secrets", NAMES),
    ("secrets.*", "environment external file labels name"),
    ("secrets.*.external", "name"),
    ("volumes", NAMES),
    // The loader warns of `driver_opts`, but only if a service mounts the volume.
    ("volumes.*", "driver driver_opts external labels name"),
    ("volumes.*.external", "name"),
];

/// Docker's compose obeys these, so they are no typing errors for similar keys above.
const LACKING: [&str; 3] = ["ipv6_address", "pre_start", "volumes_from"];

/// Adds a remark for each key that kraft leaves out: that of this entry of a service, and those
/// within it.
pub(super) fn check_in_service(entry: &Entry, remarks: &mut Vec<Mistake>) {
    check_entry("services.*", entry, remarks);
}

/// The same for the keys within the value at `path`, such as `networks`.
pub(super) fn check_below(path: &str, node: &Node, remarks: &mut Vec<Mistake>) {
    match &node.content {
        _ if known_at(path).is_none() => {}
        Content::List(items) => items.iter().for_each(|item| check_below(path, item, remarks)),
        Content::Map(entries) => {
            // Of two equal keys, kraft reads only the first.
            remarks.extend(node.entries(path).err());
            entries.iter().for_each(|entry| check_entry(path, entry, remarks));
        }
        _ => {}
    }
}

fn check_entry(path: &str, Entry { key, line, value }: &Entry, remarks: &mut Vec<Mistake>) {
    let known = known_at(path).unwrap_or_default();
    if is_reset(value) || key.starts_with("x-") {
        return;
    }
    if known == NAMES {
        check_below(&format!("{path}.{NAMES}"), value, remarks);
    } else if known.split(' ').any(|name| name == key) {
        check_below(&format!("{path}.{key}"), value, remarks);
    } else {
        let similar = nearest(key, known.split(' ')).filter(|_| !LACKING.contains(&key.as_str()));
        let why = format!("kraft leaves out the key '{key}'{}", did_you_mean(similar));
        remarks.push(Mistake { line: *line, why });
    }
}

fn known_at(path: &str) -> Option<&'static str> {
    KNOWN.iter().find(|(own, _)| *own == path).map(|(_, keys)| *keys)
}
