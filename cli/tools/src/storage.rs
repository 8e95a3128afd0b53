//! `kafka-storage`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use kraft_admin::ids::random_id;
use kraft_local::configuration::{configuration, directories};
use kraft_local::format::{FormatArgs, format_all};
use kraft_local::storage::{Identity, read};
use kraft_output::{Failure, line, visible, warn};

/// Kafka's name of the metadata.version with which a cluster begins.
const METADATA_VERSION: &str = "4.0-IV3";

/// Kafka's kafka-storage, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-storage")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Print a new id
    RandomUuid,
    /// Format the log directories of a node
    Format {
        #[command(flatten)]
        flags: FormatArgs,
        /// It has no effect: a cluster begins with the newest levels of its features
        #[arg(long, short)]
        release_version: Option<String>,
        /// Likewise
        #[arg(long, short, value_name = "NAME=LEVEL")]
        feature: Vec<String>,
        #[arg(long, short = 'S', hide = true)]
        add_scram: Vec<String>,
    },
    /// Show which cluster and node the log directories belong to
    Info {
        /// The node's server.properties
        #[arg(long, short, value_name = "FILE")]
        config: PathBuf,
    },
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        match &self.command {
            Command::RandomUuid => line(&random_id()),
            Command::Format { add_scram, .. } if !add_scram.is_empty() => {
                Err(Failure::usage("--add-scram is not supported")
                    .because("nodes do not log in to each other by SCRAM, so no user is needed before they run")
                    .next("leave it out, and add the users later by kafka-configs; in a container set KAFKA_ADD_SCRAM to its value"))
            }
            Command::Format { flags, release_version, feature, .. } => {
                if release_version.is_some() || !feature.is_empty() {
                    // Still true: these are levels of Kafka's own formats.
                    warn("--release-version and --feature have no effect; see 'kraft features'");
                }
                format(flags)
            }
            Command::Info { config } => info(config),
        }
    }
}

fn format(flags: &FormatArgs) -> Result<(), Failure> {
    let config = configuration(&flags.config, &flags.set)?;
    let mut new = BTreeSet::new();
    for dir in config.directories() {
        if read(&dir)?.is_none() {
            new.insert(dir);
        }
    }
    format_all(flags)?;
    if new.is_empty() {
        return line("All of the log directories are already formatted.");
    }
    new.iter().try_for_each(|dir| {
        let kind = if *dir == config.metadata_log_dir { "metadata" } else { "data" };
        line(&format!(
            "Formatting {kind} directory {} with metadata.version {METADATA_VERSION}.",
            dir.display()
        ))
    })
}

fn info(config: &Path) -> Result<(), Failure> {
    let (mut found, mut problems, mut first) = (Vec::new(), Vec::new(), None::<Identity>);
    for dir in BTreeSet::from_iter(directories(config)?.all()) {
        let name = dir.display();
        if !dir.is_dir() {
            let what = if dir.exists() { "is not a directory" } else { "does not exist" };
            problems.push(format!("{name} {what}"));
            continue;
        }
        found.push(name.to_string());
        match (read(&dir)?, &first) {
            (None, _) => problems.push(format!("{name} is not formatted.")),
            (own, None) => first = own,
            (Some(own), Some(first)) if own.cluster_id != first.cluster_id => {
                problems.push("Mismatched cluster IDs between storage directories.".to_owned());
            }
            (Some(own), Some(first)) if own.node_id != first.node_id => {
                problems.push("Mismatched node IDs between storage directories.".to_owned());
            }
            _ => {}
        }
    }
    section(["log directory", "log directories"], &found)?;
    if let Some(Identity { cluster_id, node_id, directory_id }) = first {
        let cluster_id = visible(&cluster_id);
        line(&format!(
            "Found metadata: {{cluster.id={cluster_id}, directory.id={directory_id}, node.id={node_id}, version=1}}\n"
        ))?;
    }
    section(["problem", "problems"], &problems)?;
    if problems.is_empty() { Ok(()) } else { Err(Failure::Command(1)) }
}

fn section([one, several]: [&str; 2], items: &[String]) -> Result<(), Failure> {
    if items.is_empty() {
        return Ok(());
    }
    line(&format!("Found {}:", if items.len() == 1 { one } else { several }))?;
    items.iter().try_for_each(|item| line(&format!("  {}", visible(item))))?;
    line("")
}
