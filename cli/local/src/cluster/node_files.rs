//! A node's directory and its configuration.

use std::collections::BTreeMap;
use std::num::NonZero;
use std::path::Path;

use kraft_admin::access::properties;
use kraft_config::parse_properties;
use kraft_output::{Context, Failure};
use kraft_storage::VoterNode;

use super::layout::{Cluster, Node};
use super::{place, secure};
use crate::configuration::configuration;
use crate::storage;

/// `log.min.free.bytes` of a local cluster. A laptop or a CI runner may have less free space than
/// the gibibyte that a server keeps for compacting a whole segment.
pub const DISK_RESERVE_BYTES: u64 = 16 << 20;
pub(super) const RACK: &str = "broker.rack";
const CONTROLLERS: &str = "controller.quorum.bootstrap.servers";
/// No two nodes can have the same values.
const OWN_KEYS: [&str; 7] = [
    "node.id",
    "broker.id",
    "listeners",
    "advertised.listeners",
    "metrics.listener",
    "log.dirs",
    "metadata.log.dir",
];

type Keys = Vec<(String, String)>;

/// `voters`: those with which a new quorum begins.
pub(super) fn make_node(
    dir: &Path,
    cluster: &Cluster,
    node: &Node,
    settings: &[(String, String)],
    voters: &[VoterNode],
) -> Result<(), Failure> {
    let data = node.data(dir);
    std::fs::create_dir_all(&data).doing(|| format!("cannot create {}", data.display()))?;
    let identity = storage::Identity {
        cluster_id: cluster.cluster_id.clone(),
        node_id: node.id,
        directory_id: node.directory_id.clone(),
    };
    storage::format(&data, &identity, voters, None)?;
    let path = node.config(dir);
    let mut keys = generated(dir, cluster, node);
    for (key, value) in settings {
        keys.retain(|(known, _)| known != key);
        keys.push((key.clone(), value.clone()));
    }
    let lines = keys.iter().map(|(key, value)| line_of(key, value));
    // The settings may contain passwords.
    secure::save(&path, String::from_iter(lines).as_bytes())?;
    // Otherwise the node would refuse an invalid setting at its start, and at each later one. The error names --set, because
    // the file does not stay.
    let set = Vec::from_iter(settings.iter().map(|(key, value)| format!("{key}={value}")));
    configuration(&path, &set).map(drop)
}

/// A value may have several lines, as a key in PEM does.
fn line_of(key: &str, value: &str) -> String {
    format!("{key}={}\n", secure::escaped(value).replace('\n', r"\n").replace('\r', r"\r"))
}

/// Writes these settings into the file of each node of a stopped cluster, so that they outlast the next start.
pub fn keep_settings(
    dir: &Path,
    cluster: &Cluster,
    settings: &[(String, String)],
) -> Result<(), Failure> {
    let files = Vec::from_iter(cluster.nodes.iter().map(|node| node.config(dir)));
    // Otherwise every node would end with this error, again and again.
    let set = Vec::from_iter(settings.iter().map(|(key, value)| format!("{key}={value}")));
    files.iter().try_for_each(|file| configuration(file, &set).map(drop))?;
    files.iter().filter(|_| !settings.is_empty()).try_for_each(|file| {
        place::edit(file, |text| with_settings(text, settings))
            .doing(|| format!("cannot write {}", file.display()))
    })
}

/// The other lines stay as the user has written them.
fn with_settings(text: &str, settings: &[(String, String)]) -> String {
    let settings = BTreeMap::from_iter(settings.iter().map(|(key, value)| (key.as_str(), value)));
    let (mut kept, mut entry) = (String::new(), String::new());
    for line in text.lines() {
        entry.extend([line, "\n"]);
        let is_continued = (line.len() - line.trim_end_matches('\\').len()) % 2 == 1;
        if !is_continued {
            let keys = parse_properties(&entry).unwrap_or_default();
            if !keys.iter().any(|(key, _)| settings.contains_key(key.as_str())) {
                kept += &entry;
            }
            entry.clear();
        }
    }
    kept.extend(settings.iter().map(|(key, value)| line_of(key, value)));
    kept + &entry
}

/// A node's configuration in Kafka's own words.
fn generated(dir: &Path, cluster: &Cluster, node: &Node) -> Keys {
    let brokers = cluster.brokers().count();
    let (replication, protocol) = (brokers.clamp(1, 3), cluster.protocol());
    let mut keys: Vec<(String, String)> = [
        ("process.roles", node.roles().to_owned()),
        ("node.id", node.id.to_string()),
        (CONTROLLERS, cluster.controllers().join(",")),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("listeners", cluster.listeners(node)),
        ("listener.security.protocol.map", cluster.protocols(node)),
        ("log.dirs", node.data(dir).display().to_string()),
        ("default.replication.factor", replication.to_string()),
        ("offsets.topic.replication.factor", replication.to_string()),
        ("transaction.state.log.replication.factor", replication.to_string()),
        ("transaction.state.log.min.isr", replication.saturating_sub(1).max(1).to_string()),
        // Two of three: a record that was acknowledged outlives any one broker.
        ("min.insync.replicas", replication.saturating_sub(1).max(1).to_string()),
    ]
    .map(|(key, value)| (key.to_owned(), value))
    .into();
    if node.broker_port.is_some() {
        keys.push(("inter.broker.listener.name".to_owned(), protocol.to_owned()));
        keys.push(("log.min.free.bytes".to_owned(), DISK_RESERVE_BYTES.to_string()));
        // The brokers share the cores. With more threads than cores, each request takes more processor time.
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        keys.push(("num.io.threads".to_owned(), cores.div_ceil(brokers.max(1)).to_string()));
        // So that tests of share groups need not wait.
        let times = ["record.lock.duration", "session.timeout", "heartbeat.interval"];
        keys.extend(times.map(|time| (format!("group.share.min.{time}.ms"), "100".to_owned())));
    }
    if let Some(advertised) = cluster.advertised(node) {
        keys.push(("advertised.listeners".to_owned(), advertised));
        if !cluster.secure {
            // The listener accepts connections from other machines, which --host asks for.
            keys.push(("allow.plaintext".to_owned(), "true".to_owned()));
        }
    }
    if cluster.secure {
        let set = secure::settings(dir, node.id, node.broker_port.is_some());
        keys.extend(set.into_iter().map(|(key, value)| (key.to_owned(), value)));
    }
    keys
}

/// What the user has set for the oldest node with the same role, and for a broker the rack that has fewest.
pub(super) fn inherited(dir: &Path, cluster: &Cluster, new: &Node) -> Result<Keys, Failure> {
    let others = || cluster.nodes.iter().filter(|it| it.id != new.id);
    let is_alike = |it: &&Node| it.broker_port.is_some() == new.broker_port.is_some();
    let Some(model) = others().find(is_alike).or(others().next()) else { return Ok(Vec::new()) };
    let (mut keys, generated) = (properties(&model.config(dir))?, generated(dir, cluster, model));
    keys.retain(|it| {
        !generated.contains(it)
            && !OWN_KEYS.iter().chain(&[RACK, CONTROLLERS]).any(|own| *own == it.0)
    });
    let mut racks = BTreeMap::<_, usize>::new();
    for broker in others().filter(|it| it.broker_port.and(new.broker_port).is_some()) {
        let rack = properties(&broker.config(dir))?.into_iter().rfind(|it| it.0 == RACK);
        rack.into_iter().for_each(|rack| *racks.entry(rack).or_default() += 1);
    }
    keys.extend(racks.into_iter().min_by_key(|it| it.1).map(|it| it.0));
    Ok(keys)
}

/// Lets each node find the present controllers at its next start.
pub(super) fn name_controllers(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let new = format!("{CONTROLLERS}={}\n", cluster.controllers().join(","));
    cluster.nodes.iter().map(|node| node.config(dir)).try_for_each(|file| {
        let changed = |text: &str| {
            text.split_inclusive('\n')
                .map(|line| if line.starts_with(CONTROLLERS) { &new } else { line })
                .collect()
        };
        place::edit(&file, changed).doing(|| format!("cannot write {}", file.display()))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_setting_replaces_all_lines_of_its_key_and_no_others() {
        let settings = [("b".to_owned(), "3".to_owned())];
        let changed = super::with_settings("# b=0\nb : 1,\\\n  2\na=x\\\nb=y", &settings);
        assert_eq!(changed, "# b=0\na=x\\\nb=y\nb=3\n");
    }
}
