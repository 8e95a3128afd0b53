//! The first voters of a dynamic quorum: the flags of `kraft storage format` (KIP-853).

use std::path::{Path, PathBuf};

use kraft_admin::ids::random_id;
use kraft_config::{NodeConfig, Voter, parse_voter};
use kraft_controller::restore::MetadataCopy;
use kraft_model::collect::CollectByInsert;
use kraft_model::{NodeId, ReplicaKey};
use kraft_output::Failure;
use kraft_storage::{VoterEndpoint, VoterNode};

/// Kafka's flags. A controller needs one of them if its configuration has no
/// controller.quorum.voters.
#[derive(Clone, Debug, clap::Args)]
#[group(multiple = false)]
pub(crate) struct QuorumFlags {
    /// Create a new quorum with this controller as its only voter. Others can be added later
    #[arg(long, short)]
    standalone: bool,
    /// Create a new quorum with these voters. Use the same list on each of them
    #[arg(
        long,
        short = 'I',
        value_name = "ID@HOST:PORT:DIRECTORY-ID",
        value_delimiter = ',',
        value_parser = first_voter
    )]
    initial_controllers: Vec<VoterNode>,
    /// Join an existing quorum as an observer. 'kraft quorum add-voter' then makes it a voter
    #[arg(long, short = 'N')]
    no_initial_controllers: bool,
    /// Continue with the metadata from copies of '__cluster_metadata-0' of any nodes. The newest
    /// copy is used. Do this only if a majority of the controllers' disks is permanently lost
    #[arg(long, value_name = "DIR", value_delimiter = ',')]
    restore: Vec<PathBuf>,
}

/// The content of a node's new directories.
pub(crate) struct FirstVoters {
    /// The directory of the metadata log, its directory id, and the first voters.
    metadata: Option<(PathBuf, String, Vec<VoterNode>)>,
    /// The metadata with which the log begins.
    copy: Option<MetadataCopy>,
}

fn first_voter(text: &str) -> Result<VoterNode, String> {
    match parse_voter(text) {
        Some(Voter { id, host, port, directory: Some(directory) }) => Ok(VoterNode {
            key: ReplicaKey { id, directory },
            endpoints: vec![VoterEndpoint { name: String::new(), host, port }],
        }),
        _ => {
            Err("expected ID@HOST:PORT:DIRECTORY-ID ('kraft storage random-uuid' makes one)".into())
        }
    }
}

impl FirstVoters {
    fn none() -> FirstVoters {
        FirstVoters { metadata: None, copy: None }
    }

    /// The directory id of `dir`, and the voters and metadata that its log begins with.
    pub(crate) fn of(&self, dir: &Path) -> (String, &[VoterNode], Option<MetadataCopy>) {
        match &self.metadata {
            Some((path, id, voters)) if path == dir => (id.clone(), voters, self.copy.clone()),
            _ => (random_id(), &[], None),
        }
    }
}

impl QuorumFlags {
    /// Checks the flags against the configuration.
    pub(crate) fn first_voters(&self, config: &NodeConfig) -> Result<FirstVoters, Failure> {
        let failed = || Failure::usage("cannot format the directories");
        if self.is_given() && self.restore.is_empty() && !config.voters.is_empty() {
            return Err(failed()
                .because("the configuration has controller.quorum.voters, so the quorum is static")
                .next("replace that key by controller.quorum.bootstrap.servers"));
        }
        if !config.roles.controller {
            let names_voters = self.standalone || !self.initial_controllers.is_empty();
            return match names_voters || !self.restore.is_empty() {
                true => Err(failed().because("only a controller can be a voter")),
                false => Ok(FirstVoters::none()),
            };
        }
        if !self.is_given() && config.voters.is_empty() {
            return Err(failed()
                .because(
                    "the configuration has no controller.quorum.voters, so the quorum is dynamic",
                )
                .next(
                    "pass --standalone or --initial-controllers for a new quorum, or \
                     --no-initial-controllers for a controller that joins one",
                ));
        }
        self.of_controller(config)
    }

    fn is_given(&self) -> bool {
        let names = !self.initial_controllers.is_empty() || !self.restore.is_empty();
        self.standalone || self.no_initial_controllers || names
    }

    fn of_controller(&self, config: &NodeConfig) -> Result<FirstVoters, Failure> {
        let (id, dir) = (config.node_id, config.metadata_log_dir.clone());
        if !self.restore.is_empty() {
            let copy = Some(newest(&self.restore)?);
            return match config.voters.is_empty() {
                true => Ok(FirstVoters { copy, ..standalone(config, dir)? }),
                // The voters are in the configuration.
                false => Ok(FirstVoters { copy, metadata: Some((dir, random_id(), Vec::new())) }),
            };
        }
        if self.standalone {
            return standalone(config, dir);
        }
        if self.initial_controllers.is_empty() {
            return Ok(FirstVoters::none());
        }
        let name = config.controller_listeners.first().cloned().unwrap_or_default();
        let mut voters = self.initial_controllers.clone();
        for endpoint in voters.iter_mut().flat_map(|voter| &mut voter.endpoints) {
            endpoint.name.clone_from(&name);
        }
        let ids: std::collections::BTreeSet<NodeId> =
            voters.iter().map(|v| v.key.id).collect_by_insert();
        if ids.len() < voters.len() || voters.len() > kraft_model::limits::MAX_VOTERS {
            let most = kraft_model::limits::MAX_VOTERS;
            return Err(Failure::usage("cannot format the directories").because(format!(
                "--initial-controllers has an id twice, or more than {most} controllers"
            )));
        }
        match voters.iter().find(|voter| voter.key.id == id) {
            Some(own) => {
                let directory = own.key.directory.to_string();
                Ok(FirstVoters { metadata: Some((dir, directory, voters)), copy: None })
            }
            None => Err(Failure::usage("cannot format the directories")
                .because(format!("node.id {id} is not among --initial-controllers"))
                .next("pass --no-initial-controllers on a node that joins later")),
        }
    }
}

fn standalone(config: &NodeConfig, dir: PathBuf) -> Result<FirstVoters, Failure> {
    let failed = || Failure::usage("cannot format the directories");
    let directory = random_id();
    let key = ReplicaKey {
        id: config.node_id,
        directory: directory.parse().map_err(|error| failed().because(error))?,
    };
    let endpoints = config.controller_endpoints().filter(|at| at.port > 0);
    let endpoints: Vec<_> = endpoints
        .map(|at| VoterEndpoint { name: at.listener.clone(), host: at.host.clone(), port: at.port })
        .collect();
    if endpoints.is_empty() {
        return Err(failed()
            .because("this controller has no address for other controllers")
            .next("add host and port of its controller listener to advertised.listeners"));
    }
    let voters = vec![VoterNode { key, endpoints }];
    Ok(FirstVoters { metadata: Some((dir, directory, voters)), copy: None })
}

/// The most up-to-date copy. An unreadable copy is an error, because it could be the newest.
fn newest(dirs: &[PathBuf]) -> Result<MetadataCopy, Failure> {
    let failed = || Failure::new("cannot restore the metadata");
    let copies =
        dirs.iter().map(|dir| MetadataCopy::read(dir).map_err(|error| failed().because(error)));
    let copies: Vec<MetadataCopy> = copies.collect::<Result<_, _>>()?;
    let newest = copies.iter().max_by_key(|copy| copy.rank()).ok_or_else(failed)?;
    // A damaged copy can lack its own commit point. It is still the best one.
    if let Some(other) =
        copies.iter().find(|copy| copy.dir != newest.dir && !newest.continues(copy))
    {
        let (newest, other) = (newest.dir.display(), other.dir.display());
        return Err(failed()
            .because(format!("{newest} is the newest copy, but lacks metadata that is committed in {other}"))
            .next("look at the copies with 'kraft log dump', and name only the one that has your topics"));
    }
    Ok(newest.clone())
}
