//! A log directory: its owner, its lock, its checkpoints and how its last process ended.
//!
//! This file formats a directory and opens it as a [`LogDirectory`]. `session` notes in which boot of the system it was
//! last used, and `lost_cache` checks that claim. `quorum_epoch` changes the quorum's epoch in a directory whose node is down.

mod lost_cache;
mod quorum_epoch;
pub(crate) mod session;

pub use quorum_epoch::set_quorum_epoch;

use std::io;
use std::path::{Path, PathBuf};

use kraft_model::broker::LastProcess;
use kraft_model::metadata::FormatLevel;
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, Incarnation, NodeId, Shipped};

use self::session::{FLUSHED, SESSION, Session};
use crate::disk::free_space::BALLAST;
use crate::error::{Context, StorageError, is_disk_full};
use crate::fs::{self, File, Mode};
use crate::journal::Journal;
use crate::metadata_log::METADATA_LOG;
use crate::quorum::snapshot::Snapshots;
use crate::quorum::voters::VoterNode;
use crate::state_files::checkpoint::{self, Checkpoint, PartitionOffsets};
use crate::state_files::durable;
use crate::state_files::level::{self, FORMAT_KEY, META_PROPERTIES};

/// The same file until the directory has all that belongs to a formatted one.
const UNFINISHED: &str = "meta.properties.tmp";
/// The cluster's id as a user wrote it, if that differs from `cluster.id`. Kafka allows any text.
const NAME_KEY: &str = "cluster.name";
const LOCK: &str = ".lock";
const CLEAN_SHUTDOWN: &str = ".kraft_cleanshutdown";

/// The contents of `meta.properties` (Kafka's format, version 1).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MetaProperties {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub directory: DirectoryId,
}

/// Formats `dir` for `node` of `cluster`, with a new directory id. Creates the directory if
/// necessary.
///
/// # Errors
///
/// If the directory is in use, is already formatted ([`StorageError::AlreadyFormatted`]), was
/// formatted by Apache Kafka, or contains other files. Nothing is changed then.
pub fn format(
    dir: &Path,
    cluster: ClusterId,
    node: NodeId,
) -> Result<MetaProperties, StorageError> {
    format_as(dir, MetaProperties { cluster, node, directory: new_directory_id() })
}

/// As [`format()`], with a given directory id. A quorum's configuration may contain it already.
///
/// # Errors
///
/// As [`format()`].
pub fn format_as(dir: &Path, properties: MetaProperties) -> Result<MetaProperties, StorageError> {
    format_voter(dir, properties, &[])
}

/// As [`format_as`], for one of the initial `voters` of a dynamic quorum (KIP-853). Its metadata
/// log begins with the list of voters.
///
/// # Errors
///
/// As [`format()`].
pub fn format_voter(
    dir: &Path,
    properties: MetaProperties,
    voters: &[VoterNode],
) -> Result<MetaProperties, StorageError> {
    format_with(dir, properties, |log| match voters {
        [] => Ok(()),
        voters => {
            fs::create_dir_all(log).context("create", log)?;
            Snapshots::new(log).write_bootstrap(voters)
        }
    })
}

/// As [`format_as`], with a metadata log that `begin` creates. After a kill during the call the
/// directory is not formatted.
///
/// # Errors
///
/// As [`format()`]; also those of `begin`.
pub fn format_with(
    dir: &Path,
    properties: MetaProperties,
    begin: impl FnOnce(&Path) -> Result<(), StorageError>,
) -> Result<MetaProperties, StorageError> {
    durable::create_dir_all(dir).context("create", dir)?;
    match read_meta(dir) {
        Ok(found) => {
            let (cluster, node) = (found.cluster, found.node);
            return Err(StorageError::AlreadyFormatted { dir: dir.to_owned(), cluster, node });
        }
        Err(StorageError::NotFormatted { .. }) => {}
        Err(error) => return Err(error),
    }
    let log = dir.join(METADATA_LOG);
    let leftovers = leftovers(dir)?;
    let _lock = lock(dir)?;
    for path in leftovers {
        let is_dir = fs::is_dir(&path);
        let deleted = if is_dir { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        deleted.context("delete", &path)?;
    }
    let text = meta_text(properties);
    let (unfinished, path) = (dir.join(UNFINISHED), dir.join(META_PROPERTIES));
    durable::write(&unfinished, text.as_bytes()).context("write", &unfinished)?;
    begin(&log)?;
    write_empty_checkpoints(dir)?;
    fs::rename(&unfinished, &path).context("write", &path)?;
    durable::sync_dir(dir).context("sync", dir)?;
    Ok(properties)
}

fn meta_text(MetaProperties { cluster, node, directory }: MetaProperties) -> String {
    format!(
        "version=1\ncluster.id={cluster}\nnode.id={node}\ndirectory.id={directory}\n{FORMAT_KEY}={}\n",
        level::NEW_DIRECTORY
    )
}

/// Adds the text from which the id of a newly formatted directory comes. One that does not fit in a line is left out.
///
/// # Errors
///
/// If the directory is not formatted or in use; also I/O errors.
pub fn name_cluster(dir: &Path, name: &str) -> Result<(), StorageError> {
    let fits = name == name.trim() && !name.contains(char::is_control);
    if !fits || name == read_meta(dir)?.cluster.to_string() {
        return Ok(());
    }
    let _lock = lock(dir)?;
    let (path, text) = (dir.join(META_PROPERTIES), level::read(dir)? + &name_line(name));
    durable::replace_file(&path, text.as_bytes()).context("write", &path)
}

fn name_line(name: &str) -> String {
    format!("{NAME_KEY}={name}\n")
}

/// The text of [`name_cluster`], if it can be read and belongs to this cluster.
pub fn read_cluster_name(dir: &Path, cluster: ClusterId) -> Option<String> {
    let name = level::value(&level::read(dir).ok()?, NAME_KEY)?;
    (ClusterId::named(&name) == cluster).then_some(name)
}

/// Writes a damaged `meta.properties` again. The caller has read it before, and has held the directory's lock since.
///
/// # Errors
///
/// I/O errors.
pub fn restore_meta(
    dir: &Path,
    properties: MetaProperties,
    level: Option<FormatLevel>,
) -> Result<(), StorageError> {
    let path = dir.join(META_PROPERTIES);
    let name = read_cluster_name(dir, properties.cluster).map(|name| name_line(&name));
    let text = meta_text(properties) + &name.unwrap_or_default();
    durable::replace_file(&path, text.as_bytes()).context("write", &path)?;
    level.map_or(Ok(()), |level| level::raise_level(dir, level))
}

/// The files that an interrupted call of [`format_with`] has left. A directory with other files is refused.
fn leftovers(dir: &Path) -> Result<Vec<PathBuf>, StorageError> {
    let begun = durable::read_if_there(&dir.join(UNFINISHED)).context("look into", dir)?;
    // Apache Kafka writes a file of this name, too.
    let is_unfinished = String::from_utf8_lossy(&begun.unwrap_or_default()).contains(FORMAT_KEY);
    let mut leftovers = Vec::new();
    for path in fs::list(dir).context("list", dir)? {
        let name = path.file_name().unwrap_or_default();
        let is_checkpoint =
            || Checkpoint::ALL.iter().any(|checkpoint| name == checkpoint.file_name());
        let is_left = is_unfinished && (name == METADATA_LOG || is_checkpoint());
        let is_usual = [LOCK, BALLAST, UNFINISHED, "lost+found"].iter().any(|usual| name == *usual);
        if !is_usual && !is_left {
            let found = name.to_string_lossy().into_owned();
            return Err(StorageError::ForeignFiles { dir: dir.to_owned(), found });
        }
        leftovers.extend(is_left.then_some(path));
    }
    Ok(leftovers)
}

/// Writes the checkpoints of a new directory. If they are missing or incomplete later, they were
/// lost.
///
/// # Errors
///
/// I/O errors.
pub fn write_empty_checkpoints(dir: &Path) -> Result<(), StorageError> {
    Checkpoint::ALL.into_iter().try_for_each(|checkpoint| {
        let path = dir.join(checkpoint.file_name());
        let text = checkpoint::text(&PartitionOffsets::new());
        durable::write(&path, text.as_bytes()).context("write", &path)
    })
}

/// A random id. As in Kafka, it does not begin with a dash, which command lines would take for an
/// option.
fn new_directory_id() -> DirectoryId {
    loop {
        let id = DirectoryId(uuid::Uuid::new_v4().as_u128());
        if !id.to_string().starts_with('-') {
            return id;
        }
    }
}

/// Reads `meta.properties` without locking the directory.
///
/// # Errors
///
/// If the file is missing, incomplete, or not from kraft.
pub fn read_meta(dir: &Path) -> Result<MetaProperties, StorageError> {
    let path = dir.join(META_PROPERTIES);
    let text = level::read(dir)?;
    let value = |key: &str| level::value(&text, key);
    level::parse(dir, &text, FormatLevel::NEWEST)?;
    let invalid = |reason: String| StorageError::MetaProperties { path: path.clone(), reason };
    let required = |key: &str| value(key).ok_or_else(|| invalid(format!("'{key}' is missing")));
    let id = |key: &str, error: kraft_model::InvalidUuid| invalid(format!("{key}: {error}"));
    let node: i32 = required("node.id")?
        .parse()
        .ok()
        .filter(|id| *id >= 0)
        .ok_or_else(|| invalid("node.id is not a number from 0 to 2147483647".to_owned()))?;
    let properties = MetaProperties {
        cluster: required("cluster.id")?.parse().map_err(|error| id("cluster.id", error))?,
        node: NodeId(node),
        directory: required("directory.id")?.parse().map_err(|error| id("directory.id", error))?,
    };
    level::check_ids(dir, &text)?;
    Ok(properties)
}

/// Whether all data of the last process in `dir` is still there: it stopped in an orderly way, or
/// the page cache has outlasted it (L6). Does not lock the directory.
///
/// # Errors
///
/// I/O errors.
pub fn is_intact(dir: &Path) -> Result<bool, StorageError> {
    let marker = dir.join(CLEAN_SHUTDOWN);
    if fs::exists(&marker).context("look for", &marker)? {
        return Ok(true);
    }
    Ok(session::read(dir, SESSION)?.is_some() && !lost_cache::has_lost_cache(dir)?)
}

/// Whether the next process in `dir` can report that no acknowledged record is lost (L6). Does not lock the directory.
///
/// # Errors
///
/// I/O errors.
pub fn has_lost_nothing(dir: &Path) -> Result<bool, StorageError> {
    let has_flushed_before_ack = session::read(dir, FLUSHED)?.is_some();
    Ok(LastProcess { is_intact: is_intact(dir)?, has_flushed_before_ack }.has_lost_nothing(Shipped))
}

/// A log directory that is locked by this process. Dropping this releases the lock.
#[derive(Debug)]
pub struct LogDirectory {
    path: PathBuf,
    pub properties: MetaProperties,
    /// The broker epoch of the last process, if it stopped cleanly (L6).
    pub clean_stop: Option<BrokerEpoch>,
    /// The broker epoch of the last process, if all its data is still there: it stopped cleanly, or
    /// the page cache has outlasted it (L6).
    pub intact: Option<BrokerEpoch>,
    /// The broker epoch of the last process, if all records that it has acknowledged are still there.
    pub previous_epoch: Option<BrokerEpoch>,
    /// A later process that has ended while it registered.
    pub unfinished: Option<Incarnation>,
    /// This process acknowledges only flushed records, and flushes the logs that it finds.
    pub flushes_before_ack: bool,
    _lock: Lock,
}

impl LogDirectory {
    /// Locks a formatted directory. Nothing else is changed before [`LogDirectory::begin`], unless an fsync fails.
    ///
    /// # Errors
    ///
    /// If the directory is not formatted by kraft, in use, or not writable.
    pub fn open(dir: &Path) -> Result<LogDirectory, StorageError> {
        let properties = read_meta(dir)?;
        let lock = lock(dir)?;
        let marker = dir.join(CLEAN_SHUTDOWN);
        fs::claims::add(marker.clone());
        fs::claims::add(dir.join(SESSION));
        fs::claims::add(dir.join(FLUSHED));
        let clean_stop = durable::read_if_there(&marker)
            .context("read", &marker)?
            .and_then(|bytes| String::from_utf8(bytes).ok()?.trim().parse().ok().map(BrokerEpoch));
        let intact = match clean_stop {
            Some(epoch) => Some(Session::from(epoch)),
            None => session::read(dir, SESSION)?,
        };
        let mut directory = LogDirectory {
            path: dir.to_owned(),
            properties,
            clean_stop,
            intact: None,
            previous_epoch: None,
            unfinished: None,
            flushes_before_ack: false,
            _lock: lock,
        };
        directory.set_last_process(intact)?;
        Ok(directory)
    }

    /// `intact` is the session of the last process, if all its data is still there.
    fn set_last_process(&mut self, intact: Option<Session>) -> Result<(), StorageError> {
        let flushed = session::read(&self.path, FLUSHED)?;
        let last =
            LastProcess { is_intact: intact.is_some(), has_flushed_before_ack: flushed.is_some() };
        // A disk that has lost its cache may show the session of an earlier process, because that file is not synced.
        let latest = [flushed, intact].into_iter().flatten().max_by_key(|session| session.epoch);
        let session = latest.filter(|_| last.has_lost_nothing(Shipped));
        self.intact = intact.map(|session| session.epoch);
        self.previous_epoch = session.map(|session| session.epoch);
        self.unfinished = session.and_then(|session| session.registering);
        Ok(())
    }

    /// After a kill, compares the logs with the journal. If they lack what it has, this start is one after a power failure.
    /// Call this before the logs are opened. It is apart from [`LogDirectory::open`] because it reads them, for which the
    /// node's controller must not wait.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn notice_lost_cache(&mut self) -> Result<(), StorageError> {
        let was_killed = self.clean_stop.is_none() && self.intact.is_some();
        if !was_killed || !lost_cache::has_lost_cache(&self.path)? {
            return Ok(());
        }
        tracing::warn!(
            directory = %self.path.display(),
            "the logs lack records that the journal has, so the disk has lost its cache; this start is one \
             after a power failure"
        );
        // The replay removes the evidence.
        session::forget(&self.path, SESSION)?;
        self.set_last_process(None)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Removes the marker of a clean stop: from now on, only a stop with [`LogDirectory::close`] is
    /// clean. If the process is killed before it registers, the last broker epoch still counts: no
    /// data is lost unless the computer is restarted.
    ///
    /// # Errors
    ///
    /// I/O errors. The marker may still exist then.
    pub fn begin(&self) -> Result<(), StorageError> {
        if let Some(epoch) = self.clean_stop {
            // The last process may have been of a release without a journal, and a missing one would now count as lost.
            Journal::prepare(&self.path)?;
            self.registered(epoch)?;
        }
        let marker = self.path.join(CLEAN_SHUTDOWN);
        if fs::exists(&marker).context("look for", &marker)? {
            fs::remove_file(&marker).context("delete", &marker)?;
            durable::sync_dir(&self.path).context("sync", &self.path)?;
        }
        Ok(())
    }

    /// Records the broker epoch under which the directory is now used.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn registered(&self, epoch: BrokerEpoch) -> Result<(), StorageError> {
        if self.flushes_before_ack {
            session::write_flushed(&self.path, epoch.into())?;
        } else {
            session::forget(&self.path, FLUSHED)?;
        }
        session::write(&self.path, epoch.into())
    }

    /// Records that `process` is about to register, with `previous` as its previous broker epoch.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn registers(
        &self,
        process: Incarnation,
        previous: BrokerEpoch,
    ) -> Result<(), StorageError> {
        let session = Session { epoch: previous, registering: Some(process) };
        if self.intact.is_none() {
            // The checkpoints are from before the power failure, so the next process must not take the directory for intact.
            return session::write_flushed(&self.path, session);
        }
        if self.flushes_before_ack {
            session::write_flushed(&self.path, session)?;
        }
        session::write(&self.path, session)
    }

    /// Call this after a failed write: if the process is killed now, data may be lost.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn failed(&self) -> Result<(), StorageError> {
        let flushed = session::forget(&self.path, FLUSHED);
        session::forget(&self.path, SESSION).and(flushed)
    }

    /// Marks a clean stop and releases the directory (L6). Call this after all logs were flushed
    /// with their close jobs and the checkpoints were written.
    ///
    /// # Errors
    ///
    /// I/O errors. The stop is not clean then.
    pub fn close(self, broker_epoch: BrokerEpoch) -> Result<(), StorageError> {
        let marker = self.path.join(CLEAN_SHUTDOWN);
        let write = || durable::replace_file(&marker, format!("{broker_epoch}\n").as_bytes());
        fs::claims::write(&marker, write).context("write", &marker)
    }
}

/// The lock of a directory.
#[derive(Debug)]
pub(super) struct Lock {
    file: File,
}

/// Closing the file is not enough: a process that another thread is starting has a copy of it for a moment.
impl Drop for Lock {
    fn drop(&mut self) {
        if let File::Linux(file) = &self.file {
            // Then the lock ends with the last copy.
            let _ = file.unlock();
        }
    }
}

/// Locks the directory for this process.
pub(super) fn lock(dir: &Path) -> Result<Lock, StorageError> {
    let path = dir.join(LOCK);
    let opened = fs::open_with(Mode::Create, &path);
    let file = opened.map_err(|source| match source.kind() {
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
            StorageError::NotWritable { dir: dir.to_owned(), source }
        }
        _ => StorageError::Io { operation: "open", path: path.clone(), source },
    })?;
    if !file.lock().context("lock", &path)? {
        let text = file.read_all().ok().and_then(|text| String::from_utf8(text).ok());
        let pid = text.and_then(|text| text.trim().parse().ok());
        return Err(StorageError::Locked { dir: dir.to_owned(), pid });
    }
    // Overwrites the old content, which needs no space on a full disk.
    let pid = format!("{}\n", std::process::id());
    let written = file.write_all_at(pid.as_bytes(), 0);
    match written.and_then(|()| file.set_len(pid.len() as u64)) {
        Err(source) if is_disk_full(&source) => Err(source).context("write", &path),
        Err(source) => Err(StorageError::NotWritable { dir: dir.to_owned(), source }),
        Ok(()) => Ok(Lock { file }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_ends_although_a_child_process_still_has_its_file() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let first = lock(dir.path()).expect("it is free");
        let File::Linux(file) = &first.file else { panic!("no simulation runs") };
        let _of_child = file.try_clone().expect("a descriptor is free");
        assert!(lock(dir.path()).is_err());
        drop(first);
        lock(dir.path()).expect("it is free again");
    }
}
