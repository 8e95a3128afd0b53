//! The identity of this node, from its log directories, which stay locked.

use std::path::{Path, PathBuf};

use kraft_base::trace::Origin;
use kraft_config::{FlushPolicy, NodeConfig};
use kraft_model::metadata::FormatLevel;
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, Incarnation, ReplicaKey};
use kraft_storage::fs::claims;
use kraft_storage::{
    LogDirectory, METADATA_LOG, MetadataLog, StorageError, read_cluster_name, read_level,
};

/// A node's directories, which are locked, and their metadata.
#[derive(Debug)]
pub struct Identity {
    pub cluster: ClusterId,
    /// The node as a member of the quorum: its id and the directory id of the metadata log.
    pub me: ReplicaKey,
    /// A new one for every process.
    pub incarnation: Incarnation,
    /// `log.dirs` in their order, then `metadata.log.dir` if it is not among them.
    pub directories: Vec<LogDirectory>,
    log_dirs: usize,
    level: FormatLevel,
    /// A write has failed.
    has_failed: bool,
}

/// Why the directories cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(
        "{path} belongs to node {found}, but this configuration has node.id={configured}: \
         point log.dirs to this node's own directory"
    )]
    NodeId { path: PathBuf, found: i32, configured: i32 },
    #[error("{path} belongs to cluster {found}, but {first} to cluster {expected}")]
    Cluster { path: PathBuf, found: ClusterId, first: PathBuf, expected: ClusterId },
    #[error(
        "kraft has used {dir}, but its meta.properties is missing or damaged. Restore that file from a copy of this \
         directory, or treat the disk as dead ('A controller's disk is dead' in docs/recovery.md, also for brokers)"
    )]
    Lost { dir: PathBuf },
}

/// A directory that a node has run on is not new, and not Apache Kafka's.
fn explain_loss(dir: &Path, error: StorageError) -> IdentityError {
    use StorageError::{ForeignKafka, MetaProperties, NotFormatted};
    let is_unknown =
        matches!(error, NotFormatted { .. } | ForeignKafka { .. } | MetaProperties { .. });
    match is_unknown && MetadataLog::was_opened(&dir.join(METADATA_LOG)) {
        true => IdentityError::Lost { dir: dir.to_owned() },
        false => error.into(),
    }
}

impl Identity {
    /// Locks the directories and reads their metadata.
    pub fn open(config: &NodeConfig) -> Result<Identity, IdentityError> {
        let log_dirs = config.log_dirs.len();
        // K8: all are read before one is locked, so that a release that is too old changes nothing.
        let mut level = FormatLevel::UNRECORDED;
        for path in config.directories() {
            let found = read_level(&path, FormatLevel::NEWEST);
            level = level.max(found.map_err(|error| explain_loss(&path, error))?);
        }
        let mut directories: Vec<LogDirectory> = Vec::new();
        for path in config.directories() {
            let mut directory =
                LogDirectory::open(&path).map_err(|error| explain_loss(&path, error))?;
            directory.flushes_before_ack = config.flush == FlushPolicy::BeforeAck;
            let found = directory.properties.node;
            if found != config.node_id {
                let (found, configured) = (found.0, config.node_id.0);
                return Err(IdentityError::NodeId { path, found, configured });
            }
            if let Some(first) = directories.first()
                && first.properties.cluster != directory.properties.cluster
            {
                return Err(IdentityError::Cluster {
                    path,
                    found: directory.properties.cluster,
                    first: first.path().to_owned(),
                    expected: first.properties.cluster,
                });
            }
            directories.push(directory);
        }
        let metadata = directories.iter().find(|at| at.path() == config.metadata_log_dir);
        let directory = metadata.map(|at| at.properties.directory).unwrap_or_default();
        Ok(Identity {
            cluster: directories.first().map(|at| at.properties.cluster).unwrap_or_default(),
            me: ReplicaKey { id: config.node_id, directory },
            incarnation: Incarnation(uuid::Uuid::new_v4().as_u128()),
            directories,
            log_dirs,
            level,
            has_failed: false,
        })
    }

    /// The highest format level of the directories when they were opened.
    pub fn level(&self) -> FormatLevel {
        self.level
    }

    /// The cluster's id as it was written when the directories were formatted.
    pub(crate) fn cluster_name(&self) -> String {
        let mut directories = self.directories.iter();
        let name = directories.find_map(|at| read_cluster_name(at.path(), self.cluster));
        name.unwrap_or_else(|| self.cluster.to_string())
    }

    /// The process to which a trace belongs.
    pub(crate) fn origin(&self) -> Origin {
        Origin { node: self.me.id, incarnation: self.incarnation, cluster: self.cluster }
    }

    /// The directories that hold partitions.
    pub fn data(&self) -> &[LogDirectory] {
        &self.directories[..self.log_dirs]
    }

    /// Call this before the logs are opened ([`LogDirectory::notice_lost_cache`]).
    pub fn notice_lost_caches(&mut self) -> Result<(), StorageError> {
        self.directories[..self.log_dirs].iter_mut().try_for_each(LogDirectory::notice_lost_cache)
    }

    pub(crate) fn data_ids(&self) -> Vec<DirectoryId> {
        self.data().iter().map(|directory| directory.properties.directory).collect()
    }

    /// The broker epoch of the last process here, if no directory has lost a record that it acknowledged
    /// (L6). Otherwise [`BrokerEpoch::NONE`].
    pub fn previous_epoch(&self) -> BrokerEpoch {
        let mut epochs = self.data().iter().map(|directory| directory.previous_epoch);
        // A stop is clean in all directories or in none. Otherwise one of them may be an older copy.
        let is_clean = |directory: &LogDirectory| directory.clean_stop.is_some();
        let is_mixed = self.data().iter().any(is_clean) && !self.data().iter().all(is_clean);
        match epochs.next().flatten() {
            _ if is_mixed || claims::are_void() => BrokerEpoch::NONE,
            Some(first) if epochs.all(|other| other == Some(first)) => first,
            _ => BrokerEpoch::NONE,
        }
    }

    /// An earlier process that may have been registered with a later epoch than [`Identity::previous_epoch`].
    pub(crate) fn unfinished(&self) -> Option<Incarnation> {
        let mut processes = self.data().iter().map(|directory| directory.unfinished);
        processes.next()?.filter(|first| processes.all(|other| other == Some(*first)))
    }

    /// Stores that this process is about to report `previous` as the epoch since which nothing is lost.
    pub(crate) fn registers(&self, previous: BrokerEpoch) -> Result<(), StorageError> {
        if self.has_failed {
            return Ok(());
        }
        self.data().iter().try_for_each(|directory| directory.registers(self.incarnation, previous))
    }

    /// Stores the current registration in every directory. Not after a failed write, which a later
    /// registration does not repair.
    pub fn registered(&self, epoch: BrokerEpoch) -> Result<(), StorageError> {
        if self.has_failed {
            return Ok(());
        }
        self.data().iter().try_for_each(|directory| directory.registered(epoch))
    }

    /// A write has failed, and the kernel may have dropped the data. From now on no kill counts as
    /// harmless, and no stop as clean.
    pub(crate) fn storage_failed(&mut self) -> Result<(), StorageError> {
        self.has_failed = true;
        // One directory is enough for the next process, and the broken one may refuse this, too.
        let results: Vec<_> = self.data().iter().map(LogDirectory::failed).collect();
        results.into_iter().collect()
    }

    /// Stores that this stop was clean, unless a write has failed, and releases the directories.
    pub fn close(self, epoch: BrokerEpoch) -> Result<(), StorageError> {
        if self.has_failed {
            return Ok(());
        }
        let log_dirs = self.log_dirs;
        self.directories.into_iter().take(log_dirs).try_for_each(|directory| directory.close(epoch))
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::NodeId;

    use super::*;
    use kraft_storage::{format, is_intact};

    fn node(home: &std::path::Path) -> Identity {
        let settings = [("log.flush", "page-cache")];
        let config = NodeConfig::on_loopback(NodeId(1), home, &settings).expect("it is right");
        Identity::open(&config).expect("the directory is usable")
    }

    #[test]
    fn a_directory_that_has_missed_the_clean_stop_of_another_is_not_intact() {
        let homes = [(); 2].map(|()| tempfile::tempdir().expect("a directory for the test"));
        let [one, older] = [homes[0].path(), homes[1].path()];
        let dirs = format!("{},{}", one.display(), older.display());
        let config =
            NodeConfig::on_loopback(NodeId(1), one, &[("log.dirs", &dirs)]).expect("it is right");
        for home in [one, older] {
            format(home, ClusterId(1), NodeId(1)).expect("it is empty");
        }
        let open = || Identity::open(&config).expect("the directories are usable");
        open().registered(BrokerEpoch(3)).expect("it is noted");
        assert_eq!(open().previous_epoch(), BrokerEpoch(3));
        LogDirectory::open(one).and_then(|it| it.close(BrokerEpoch(3))).expect("it is noted");
        assert_eq!(open().previous_epoch(), BrokerEpoch::NONE);
    }

    #[test]
    fn only_a_process_that_flushes_before_it_acknowledges_keeps_its_epoch_in_a_power_failure() {
        let home = tempfile::tempdir().expect("a directory for the test");
        format(home.path(), ClusterId(1), NodeId(1)).expect("it is empty");
        let flushing = || {
            let settings = [("log.flush", "before-ack")];
            let config = NodeConfig::on_loopback(NodeId(1), home.path(), &settings);
            Identity::open(&config.expect("it is right")).expect("the directory is usable")
        };
        let lose_power = || kraft_storage::pretend_reboot(home.path()).expect("it is writable");
        flushing().registered(BrokerEpoch(3)).expect("it is noted");
        lose_power();
        let second = flushing();
        assert_eq!(second.previous_epoch(), BrokerEpoch(3));

        // It is killed while it registers, before it has replaced the checkpoints.
        second.registers(BrokerEpoch(3)).expect("it is noted");
        let unfinished = Some(second.incarnation);
        drop(second);
        assert!(!is_intact(home.path()).expect("it is readable"));
        let third = node(home.path());
        assert_eq!((third.previous_epoch(), third.unfinished()), (BrokerEpoch(3), unfinished));

        third.registered(BrokerEpoch(5)).expect("it is noted");
        drop(third);
        lose_power();
        assert_eq!(flushing().previous_epoch(), BrokerEpoch::NONE);
    }

    #[test]
    fn after_a_failed_write_neither_a_registration_nor_a_stop_makes_the_directory_intact() {
        let home = tempfile::tempdir().expect("a directory for the test");
        format(home.path(), ClusterId(1), NodeId(1)).expect("it is empty");
        let is_whole = || is_intact(home.path()).expect("it is readable");
        let mut identity = node(home.path());
        identity.registered(BrokerEpoch(3)).expect("it is noted");
        identity.storage_failed().expect("it is noted");
        identity.registered(BrokerEpoch(4)).expect("nothing is written");
        assert!(!is_whole(), "a kill");
        identity.close(BrokerEpoch(4)).expect("nothing is written");
        assert!(!is_whole(), "an orderly stop");
        // The next process reads what is stored.
        let identity = node(home.path());
        assert_eq!(identity.previous_epoch(), BrokerEpoch::NONE);
        identity.close(BrokerEpoch(5)).expect("it is noted");
        assert!(is_whole());
    }
}
