//! The preparation of a node by `kraft node --from-environment`. Like the scripts in Kafka's images, it
//! finds a mounted configuration, and formats new directories.

use std::path::{Path, PathBuf};

use kraft_admin::ids::random_id;
use kraft_admin::quorum::address;
use kraft_config::{NodeConfig, Voter, parse_voter};
use kraft_model::ReplicaKey;
use kraft_output::{Failure, notice};
use kraft_platform::stand_in::locate;
use kraft_storage::{VoterEndpoint, VoterNode};
use kraft_text::HostPort;

use crate::empty_voter;
use crate::founding::founding_address;
use crate::storage::{Identity, format, read};

/// Where users mount a configuration for Apache's image.
const MOUNTED: &str = "/mnt/shared/config/server.properties";
/// The same for Bitnami's and wurstmeister's. Outside the image these would be files of an installed Kafka.
const MOUNTED_IN_IMAGE: [&str; 2] =
    ["/opt/bitnami/kafka/config/server.properties", "/opt/kafka/config/server.properties"];
/// A file that only kraft's image has.
const START_SCRIPT: &str = "/usr/lib/kraft/start";
/// The cluster id of Kafka's images for a node without `CLUSTER_ID`.
const CLUSTER: &str = "5L6g3nShT-eMCtK--X86sw";

/// The same for a broker that takes itself for the only one of its ZooKeeper. If it later joined others with its
/// metadata log, the voters would have different records with the same epoch and offset.
const CLUSTER_OF_ONE: &str = "m0dVvK3uQZ2xAloneBr1Zw";

fn is_in_image() -> bool {
    locate(START_SCRIPT).exists()
}

pub fn mounted_configuration() -> Option<PathBuf> {
    let others = MOUNTED_IN_IMAGE.into_iter().filter(|_| is_in_image());
    std::iter::once(MOUNTED).chain(others).map(PathBuf::from).find(|file| locate(file).exists())
}

/// Whether a command names a file that Kafka's images bring or write from their variables, and this one lacks.
pub fn is_written_by_images(file: &Path) -> bool {
    let dirs = ["/etc/kafka", "/opt/kafka/config", "/opt/bitnami/kafka/config"];
    let names = ["server.properties", "kafka.properties", "kraft/server.properties"];
    let is_usual = |dir: &&str| names.iter().any(|name| file == Path::new(dir).join(name));
    dirs.iter().any(is_usual) && !locate(file).exists() && is_in_image()
}

/// Formats the directories that are not formatted yet, with the cluster id of the environment. A voter that
/// `has_volume` first makes sure that its vote can do no harm.
pub fn format_new_directories(config: &NodeConfig, has_volume: bool) -> Result<(), Failure> {
    let variable = |name| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    // All but the first are Bitnami's.
    let cluster =
        ["CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID"].into_iter().find_map(variable);
    let first = variable("KAFKA_INITIAL_CONTROLLERS").unwrap_or_default();
    let has_zookeeper = variable("KAFKA_ZOOKEEPER_CONNECT")
        .or_else(|| variable("KAFKA_CFG_ZOOKEEPER_CONNECT"))
        .is_some();
    // No other node can find a controller on a port that the system chooses.
    let is_alone = has_zookeeper && matches!(config.voters[..], [Voter { port: 0, .. }]);
    let default = if is_alone { CLUSTER_OF_ONE } else { CLUSTER };
    let dir = &config.metadata_log_dir;
    if config.voters.len() > 1 && read(dir)?.is_some_and(|found| found.cluster_id == CLUSTER_OF_ONE)
    {
        return Err(Failure::new("this node cannot join the other voters")
            .because(format!("it has run as a cluster of one in {}", dir.display()))
            .next(
                "give it an empty volume ('docker compose down --volumes' deletes all their data)",
            ));
    }
    format_for(config, cluster.as_deref().unwrap_or(default).trim(), &first, has_volume)
}

/// `first`: the first voters of a dynamic quorum.
fn format_for(
    config: &NodeConfig,
    cluster: &str,
    first: &str,
    has_volume: bool,
) -> Result<(), Failure> {
    let is_new = |dir: &Path| read(dir).map(|found| found.is_none());
    let mut voters = Vec::new();
    if config.roles.controller && config.voters.is_empty() && is_new(&config.metadata_log_dir)? {
        let found = match config.auto_join && first.is_empty() {
            true => founding_address(config)?.map_or(Ok(Vec::new()), |at| {
                first_voters(config, &format!("{}@{at}:{}", config.node_id, random_id()))
            }),
            false => first_voters(config, first),
        };
        voters = found.map_err(|why| {
            Failure::usage(format!("cannot format the directories for cluster {cluster:?}")).because(why).next(
                "set KAFKA_CONTROLLER_QUORUM_VOTERS=1@HOST:9093, or for a dynamic quorum \
                 KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE=true or \
                 KAFKA_INITIAL_CONTROLLERS=1@HOST:9093:DIRECTORY-ID, or format them with 'kraft storage format'",
            )
        })?;
    }
    let own = voters.iter().find(|voter| voter.key.id == config.node_id);
    for dir in config.directories() {
        if is_new(&dir)? {
            notice(&format!("{} is empty: the node begins with a new disk", dir.display()));
            let has_votes = config.roles.controller && dir == config.metadata_log_dir;
            let others = other_voters(config, &voters);
            if has_votes && !others.is_empty() && has_volume {
                empty_voter::wait(config, &others)?;
            }
            let (directory_id, voters) = match own.filter(|_| has_votes) {
                Some(own) => (own.key.directory.to_string(), &voters[..]),
                None => (random_id(), &[][..]),
            };
            let (cluster_id, node_id) = (cluster.to_owned(), config.node_id.0);
            format(&dir, &Identity { cluster_id, node_id, directory_id }, voters, None)?;
        }
    }
    Ok(())
}

/// The addresses of the other voters of a static quorum, or of those with which a dynamic one begins. None for an observer.
fn other_voters(config: &NodeConfig, first: &[VoterNode]) -> Vec<String> {
    let fixed =
        config.voters.iter().map(|it| (it.id, HostPort::new(&it.host, it.port).to_string()));
    let first = first.iter().filter_map(|it| Some((it.key.id, address(it.endpoints.first()?))));
    let (own, others): (Vec<_>, Vec<_>) =
        fixed.chain(first).partition(|(id, _)| *id == config.node_id);
    others.into_iter().filter(|_| !own.is_empty()).map(|(_, address)| address).collect()
}

fn first_voters(config: &NodeConfig, list: &str) -> Result<Vec<VoterNode>, String> {
    if list.is_empty() {
        return Err("there is no list of voters".to_owned());
    }
    let mut voters: Vec<VoterNode> = Vec::new();
    for text in list.split(',').map(str::trim) {
        let Some(Voter { id, host, port, directory: Some(directory) }) = parse_voter(text) else {
            return Err(format!(
                "KAFKA_INITIAL_CONTROLLERS: '{text}' is not ID@HOST:PORT:DIRECTORY-ID"
            ));
        };
        let most = kraft_model::limits::MAX_VOTERS;
        if voters.len() == most || voters.iter().any(|voter| voter.key.id == id) {
            return Err(format!(
                "KAFKA_INITIAL_CONTROLLERS has an id twice, or more than {most} controllers"
            ));
        }
        let name = config.controller_listeners.first().cloned().unwrap_or_default();
        let endpoints = vec![VoterEndpoint { name, host, port }];
        voters.push(VoterNode { key: ReplicaKey { id, directory }, endpoints });
    }
    Ok(voters)
}

#[cfg(test)]
mod tests {
    use kraft_model::NodeId;

    use super::*;

    /// The id of Confluent's quick start, which many compose files have copied.
    #[test]
    fn a_new_directory_is_formatted_once() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let config = NodeConfig::on_loopback(NodeId(1), dir.path(), &[]).expect("valid");
        format_for(&config, "MkU3OEVBNTcwNTJENDM2Qk", "", true).expect("it is new");
        let first = read(dir.path()).expect("it is readable");
        let cluster = first.as_ref().map(|identity| identity.cluster_id.as_str());
        assert_eq!(cluster, Some("MkU3OEVBNTcwNTJENDM2Qk"));
        let file = std::fs::read_to_string(dir.path().join("meta.properties")).expect("it exists");
        assert!(file.contains("cluster.id=MkU3OEVBNTcwNTJENDM2Qg\n"), "{file}");
        format_for(&config, CLUSTER, "", true).expect("it is left as it is");
        assert_eq!(read(dir.path()).expect("it is readable"), first);
    }
}
