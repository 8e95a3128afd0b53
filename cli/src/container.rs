//! The preparation of a node by `kraft node --from-environment`. Like the scripts in Kafka's images, it
//! finds a mounted configuration, and formats new directories.

use std::path::{Path, PathBuf};

use kraft_model::ClusterId;
use kraft_node::config::NodeConfig;

use crate::ids::random_id;
use crate::output::notice;
use crate::report::Failure;
use crate::storage::{Identity, format, read};

/// Where users mount a configuration.
const MOUNTED: &str = "/mnt/shared/config/server.properties";
/// The cluster id of Kafka's images for a node without `CLUSTER_ID`.
const CLUSTER: &str = "5L6g3nShT-eMCtK--X86sw";

pub fn mounted_configuration() -> Option<PathBuf> {
    Some(PathBuf::from(MOUNTED)).filter(|file| file.exists())
}

/// Formats the directories that are not formatted yet, with the cluster id of the environment.
pub fn format_new_directories(config: &NodeConfig) -> Result<(), Failure> {
    let given = std::env::var("CLUSTER_ID").ok().filter(|id| !id.trim().is_empty());
    format_for(config, given.as_deref().unwrap_or(CLUSTER))
}

fn format_for(config: &NodeConfig, cluster: &str) -> Result<(), Failure> {
    let is_new = |dir: &Path| read(dir).map(|found| found.is_none());
    // Kafka accepts the padding of base64, too.
    let cluster: ClusterId = cluster.trim().trim_end_matches('=').parse().map_err(|error| {
        Failure::usage("cannot format the directories").because(format!("CLUSTER_ID: {error}"))
    })?;
    if config.roles.controller && config.voters.is_empty() && is_new(&config.metadata_log_dir)? {
        return Err(Failure::usage("cannot format the directories")
            .because("there is no list of voters")
            .next(
                "set KAFKA_CONTROLLER_QUORUM_VOTERS=1@HOST:9093, or format them with 'kraft storage \
                 format' if the quorum is dynamic",
            ));
    }
    for dir in config.directories() {
        if is_new(&dir)? {
            notice(&format!("{} is empty: the node begins with a new disk", dir.display()));
            if config.roles.controller && dir == config.metadata_log_dir && config.voters.len() > 1
            {
                notice(
                    "if this controller has voted before, its votes and records are lost: stop it, and see \
                     \"A controller's disk is dead\" in docs/recovery.md",
                );
            }
            let (cluster_id, node_id) = (cluster.to_string(), config.node_id.0);
            format(&dir, &Identity { cluster_id, node_id, directory_id: random_id() }, &[], None)?;
        }
    }
    Ok(())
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
        format_for(&config, "MkU3OEVBNTcwNTJENDM2Qk==").expect("it is new");
        let first = read(dir.path()).expect("it is readable");
        let cluster = first.as_ref().map(|identity| identity.cluster_id.as_str());
        assert_eq!(cluster, Some("MkU3OEVBNTcwNTJENDM2Qg"));
        format_for(&config, CLUSTER).expect("it is left as it is");
        assert_eq!(read(dir.path()).expect("it is readable"), first);
        assert!(format_for(&config, "orders").is_err());
    }
}
