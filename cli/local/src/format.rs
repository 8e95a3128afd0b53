//! Formats a node's directories, for `kraft storage format` and `kafka-storage format`.

use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_model::ClusterId;
use kraft_output::{Failure, warn};

use crate::configuration::configuration;
use crate::first_voters::QuorumFlags;
use crate::joining::{create_authority, join, read_token};
use crate::storage::{Identity, format, read};

#[derive(Debug, clap::Args)]
pub struct FormatArgs {
    /// The cluster's id, the same for all its nodes: any text, or one of 'kraft storage random-uuid'
    #[arg(long, short = 't', required_unless_present = "join", value_parser = cluster_name)]
    cluster_id: Option<String>,
    /// The node's configuration: Kafka's server.properties, or TOML
    #[arg(long, short, value_name = "FILE")]
    pub config: PathBuf,
    /// Overrides one key of the configuration, as for 'kraft node'; can be given several times
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    #[command(flatten)]
    quorum: QuorumFlags,
    /// Skip directories that are already formatted for this node and cluster
    #[arg(long, short = 'g')]
    ignore_formatted: bool,
    /// Create the authority for the cluster's nodes, and the files of peer.tls.* for this
    /// controller, which then issues the certificates of the others
    #[arg(long)]
    new_authority: bool,
    /// Get the cluster's id and the files of peer.tls.* with a token of 'kraft storage token': a
    /// file, - for standard input, or the token itself. Without a value: KRAFT_JOIN_TOKEN
    #[arg(long, value_name = "FILE", conflicts_with_all = ["cluster_id", "new_authority", "standalone"])]
    join: Option<Option<String>>,
}

fn cluster_name(text: &str) -> Result<String, &'static str> {
    Some(text.trim().to_owned()).filter(|name| !name.is_empty()).ok_or("it is empty")
}

/// Returns the directories.
pub fn format_all(flags: &FormatArgs) -> Result<Vec<PathBuf>, Failure> {
    // Checks the whole configuration, as a node does at its start.
    let config = configuration(&flags.config, &flags.set)?;
    let first = flags.quorum.first_voters(&config)?;
    let token = flags.join.as_ref().map(|source| read_token(source.as_deref())).transpose()?;
    let joined = token.as_ref().map(|token| token.claims.name.cluster.to_string());
    let name = joined.or_else(|| flags.cluster_id.clone());
    let name = name.ok_or_else(|| Failure::usage("--cluster-id or --join is missing"))?;
    let cluster = ClusterId::named(&name);
    let is_own = |found: &Identity| {
        ClusterId::named(&found.cluster_id) == cluster && found.node_id == config.node_id.0
    };
    let mut dirs = Vec::new();
    for dir in config.directories() {
        let is_checked = flags.ignore_formatted || flags.new_authority || token.is_some();
        match if is_checked { read(&dir)? } else { None } {
            Some(found) if flags.ignore_formatted && is_own(&found) => {
                if first.of(&dir).2.is_some() {
                    let dir = dir.display();
                    // Still true: --ignore-formatted asks to leave such a directory as it is.
                    warn(format!(
                        "nothing is restored, because '{dir}' is formatted already; --restore needs an empty directory"
                    ));
                }
            }
            // Before the certificate of that node is replaced.
            Some(found) => return Err(already_formatted(&dir, &found)),
            None => dirs.push(dir),
        }
    }
    match &token {
        Some(token) => block_on(join(&config, token))?,
        None if flags.new_authority => create_authority(&config, cluster)?,
        None => {}
    }
    for dir in &dirs {
        let (directory_id, voters, copy) = first.of(dir);
        let cluster_id = name.clone();
        format(
            dir,
            &Identity { cluster_id, node_id: config.node_id.0, directory_id },
            voters,
            copy,
        )?;
    }
    Ok(config.directories())
}

fn already_formatted(dir: &Path, Identity { cluster_id, node_id, .. }: &Identity) -> Failure {
    Failure::new(format!("cannot format '{}'", dir.display()))
        .because(format!("it is already formatted for node {node_id} of cluster {cluster_id}"))
        .next("use an empty directory; --ignore-formatted keeps those of the same node and cluster")
}
