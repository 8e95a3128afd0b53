//! Log directories: format them, and read which node of which cluster they belong to.

use std::path::{Path, PathBuf};

use kraft_controller::restore::{MetadataCopy, format_restored};
use kraft_model::{ClusterId, NodeId};
use kraft_output::Failure;
use kraft_storage::{
    MetaProperties, StorageError, VoterNode, format_voter, name_cluster, read_cluster_name,
    read_meta,
};
use serde::Serialize;

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Identity {
    /// Any text, as in Kafka.
    pub cluster_id: String,
    pub node_id: i32,
    pub directory_id: String,
}

/// Writes `meta.properties` into `dir`, durably. A directory that is not empty is refused.
///
/// `voters`: the first voters of a dynamic quorum, if its metadata log will be here. `copy`: the metadata with
/// which that log begins.
pub fn format(
    dir: &Path,
    identity: &Identity,
    voters: &[VoterNode],
    copy: Option<MetadataCopy>,
) -> Result<(), Failure> {
    let failed = || Failure::new(format!("cannot format '{}'", dir.display()));
    let properties = MetaProperties {
        cluster: ClusterId::named(&identity.cluster_id),
        node: NodeId(identity.node_id),
        directory: identity.directory_id.parse().map_err(|error| failed().because(error))?,
    };
    let formatted = match copy {
        Some(copy) => format_restored(dir, properties, voters, copy),
        None => format_voter(dir, properties, voters),
    };
    formatted
        .and_then(|_| name_cluster(dir, &identity.cluster_id))
        .map_err(|error| failed().because(with_sources(&error)))
}

/// The error of the system, such as a full disk, is among the sources.
fn with_sources(error: &StorageError) -> String {
    kraft_storage::causes(error).fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

/// `None` if `dir` is not formatted.
pub fn read(dir: &Path) -> Result<Option<Identity>, Failure> {
    match read_meta(dir) {
        Ok(found) => Ok(Some(Identity {
            cluster_id: read_cluster_name(dir, found.cluster)
                .unwrap_or_else(|| found.cluster.to_string()),
            node_id: found.node.0,
            directory_id: found.directory.to_string(),
        })),
        Err(StorageError::NotFormatted { .. }) => Ok(None),
        Err(error) => {
            Err(Failure::new(format!("cannot use '{}'", dir.display()))
                .because(with_sources(&error)))
        }
    }
}

/// A log directory and its owner.
#[derive(Serialize)]
pub struct Directory {
    pub path: PathBuf,
    pub formatted: bool,
    pub cluster_id: Option<String>,
    pub node_id: Option<i32>,
    pub directory_id: Option<String>,
}

pub fn info(dirs: &[PathBuf]) -> Result<Vec<Directory>, Failure> {
    let directory = |dir: &PathBuf| {
        let found = read(dir)?;
        Ok(Directory {
            path: dir.clone(),
            formatted: found.is_some(),
            cluster_id: found.as_ref().map(|found| found.cluster_id.clone()),
            node_id: found.as_ref().map(|found| found.node_id),
            directory_id: found.map(|found| found.directory_id),
        })
    };
    dirs.iter().map(directory).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formatted_directory_is_reported_with_its_node_and_is_not_formatted_again() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let identity = Identity {
            cluster_id: "TWtVM09FVkJOVGN3TlRKRQ".to_owned(),
            node_id: 2,
            directory_id: kraft_admin::ids::random_id(),
        };
        format(dir.path(), &identity, &[], None).expect("it is empty");
        assert_eq!(read(dir.path()).expect("it is readable"), Some(identity.clone()));
        let again = format(dir.path(), &identity, &[], None).expect_err("it is formatted");
        assert!(again.to_string().contains("TWtVM09FVkJOVGN3TlRKRQ"), "{again}");
    }
}
