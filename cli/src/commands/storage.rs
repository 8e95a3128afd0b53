//! `kraft storage`.

use std::path::{Path, PathBuf};

use kraft_model::{ClusterId, Epoch, NodeId};
use kraft_node::storage::set_quorum_epoch;

use super::block_on;
use super::first_voters::QuorumFlags;
use crate::ids::random_id;
use crate::joining::{create_authority, join, new_token, read_token};
use crate::node::{configuration, directories};
use crate::output::{self, OutputArgs, or_dash, table};
use crate::report::Failure;
use crate::storage::{Identity, format, info, read};

/// Format a node's directories, and show which node they belong to
///
/// JSON: format and info: [{path, formatted, cluster_id, node_id, directory_id}]; token: {token}.
#[derive(Debug, clap::Args)]
pub struct StorageArgs {
    #[command(subcommand)]
    command: StorageCommand,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum StorageCommand {
    /// Format every directory of log.dirs for this node; they must be empty
    Format(FormatArgs),
    /// Print a token with which one node gets its certificate, within an hour
    ///
    /// Run it on the controller that has the authority's key, and pass the result to
    /// 'kraft storage format --join' on the new host. Keep it secret until then.
    Token {
        /// The node.id of the node that joins
        #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
        node_id: i32,
        /// The configuration of this controller
        #[arg(long, short, value_name = "FILE")]
        config: PathBuf,
        /// Overrides one key of the configuration, as for 'kraft node'; may be repeated
        #[arg(long, value_name = "KEY=VALUE")]
        set: Vec<String>,
    },
    /// Lower the epoch of the quorum, before it reaches its maximum
    ///
    /// Only while every node of the cluster is down, and with the same epoch on each of them.
    /// docs/recovery.md, "The last epoch is reached", has the steps.
    SetEpoch {
        #[arg(long, short, value_name = "FILE")]
        config: PathBuf,
        /// The new epoch. It must be above all epochs in the metadata logs of the nodes
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
        epoch: i32,
    },
    /// Show which cluster and node the directories belong to
    Info {
        #[arg(long, short, value_name = "FILE")]
        config: PathBuf,
    },
    /// Print a new id
    RandomUuid,
}

#[derive(Debug, clap::Args)]
pub struct FormatArgs {
    /// The cluster's id, the same for all its nodes: any text, or one of 'kraft storage random-uuid'
    #[arg(long, short = 't', required_unless_present = "join", value_parser = cluster_name)]
    cluster_id: Option<String>,
    #[arg(long, short, value_name = "FILE")]
    pub config: PathBuf,
    /// Overrides one key of the configuration, as for 'kraft node'; may be repeated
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

pub fn run(args: &StorageArgs) -> Result<(), Failure> {
    match &args.command {
        StorageCommand::Format(flags) => print(args, &format_all(flags)?),
        StorageCommand::Token { node_id, config, set } => {
            let token = new_token(&configuration(config, set)?, NodeId(*node_id))?.expose();
            args.output.answer(&serde_json::json!({ "token": token }), |_| token.clone())
        }
        StorageCommand::Info { config } => print(args, &directories(config)?.all()),
        StorageCommand::SetEpoch { config, epoch } => {
            let dir = directories(config)?.metadata_log_dir;
            set_quorum_epoch(&dir, Epoch(*epoch)).map_err(|error| {
                Failure::new(format!("cannot set the epoch in '{}'", dir.display())).because(error)
            })?;
            print(args, &[dir])
        }
        StorageCommand::RandomUuid => output::line(&random_id()),
    }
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
                    output::notice(&format!(
                        "warning: nothing is restored, because '{dir}' is formatted already; --restore needs an empty directory"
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

fn print(args: &StorageArgs, dirs: &[PathBuf]) -> Result<(), Failure> {
    args.output.answer(&info(dirs)?, |directories| {
        let rows = directories.iter().map(|directory| {
            vec![
                directory.path.display().to_string(),
                if directory.formatted { "yes" } else { "no" }.to_owned(),
                or_dash(directory.cluster_id.as_ref()),
                or_dash(directory.node_id),
                or_dash(directory.directory_id.as_ref()),
            ]
        });
        table(&["directory", "formatted", "cluster id", "node", "directory id"], rows)
    })
}
