//! Snapshots of the metadata log: `<end>-<epoch>.checkpoint`, record batches between Kafka's header
//! and footer. A file is written as `.part`, synced, checked and then renamed, so a file with the
//! final name is complete.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use kraft_model::raft::SnapshotId;
use kraft_model::{Epoch, Offset};

use crate::error::{Context, StorageError};
use crate::fs::{self, File, Mode};
use crate::quorum::control_records::{is_snapshot_footer, snapshot_mark};
use crate::quorum::voters::{VoterNode, VoterSet, membership_batch, voters_in};
use crate::read::headers::not_a_batch;
use crate::state_files::durable;
use kraft_records::{BatchError, HEADER, RecordBatch, Records};

/// Bytes of a snapshot in one response.
pub(crate) const SNAPSHOT_CHUNK: usize = 1 << 20;

/// The ending of a file that is not complete.
const PART: &str = ".part";

/// The largest valid batch in a snapshot. The writer's batches are far smaller.
const MAX_BATCH: usize = 64 << 20;

/// The snapshots in the metadata log's directory. Cheap to clone. All operations wait for the disk.
#[derive(Clone, Debug)]
pub struct Snapshots {
    dir: Arc<Path>,
}

/// A snapshot of this node's own image, while it is written.
#[derive(Debug)]
pub struct SnapshotWriter {
    file: File,
    part: PathBuf,
    id: SnapshotId,
    snapshots: Snapshots,
    size: u64,
    next: Offset,
    time_ms: i64,
}

/// Reads the batches of a snapshot without header and footer, and checks their CRCs.
#[derive(Debug)]
pub struct SnapshotReader {
    file: File,
    path: PathBuf,
    size: u64,
    position: u64,
    has_ended: bool,
}

impl Snapshots {
    /// The snapshots in a metadata log's directory.
    pub fn new(dir: &Path) -> Snapshots {
        Snapshots { dir: Arc::from(dir) }
    }

    pub fn path(&self, id: SnapshotId) -> PathBuf {
        self.dir.join(format!("{:020}-{:010}.checkpoint", id.end.0, id.epoch.0))
    }

    fn part(&self, id: SnapshotId) -> PathBuf {
        let mut name = self.path(id).into_os_string();
        name.push(PART);
        name.into()
    }

    /// The complete snapshots, oldest first.
    ///
    /// # Errors
    ///
    /// If the directory cannot be listed.
    pub fn list(&self) -> Result<Vec<SnapshotId>, StorageError> {
        self.named("")
    }

    /// The snapshots of which there is a file with this ending after the usual one, oldest first.
    fn named(&self, ending: &str) -> Result<Vec<SnapshotId>, StorageError> {
        let mut ids = Vec::new();
        for path in fs::list(&self.dir).context("list", &self.dir)? {
            let name = path.file_name().and_then(|name| name.to_str()?.strip_suffix(ending));
            ids.extend(name.and_then(parse_name));
        }
        ids.sort_unstable();
        Ok(ids)
    }

    /// Creates a snapshot of the image at `id`. `time_ms` is the timestamp of its last record.
    /// `voters` are those in force at `id`, and empty in a static quorum.
    ///
    /// # Errors
    ///
    /// If the file cannot be created.
    pub fn create(
        &self,
        id: SnapshotId,
        time_ms: i64,
        voters: &[VoterNode],
    ) -> Result<SnapshotWriter, StorageError> {
        let part = self.part(id);
        let file = fs::create(&part).context("create", &part)?;
        let snapshots = self.clone();
        let next = Offset::ZERO;
        let mut writer = SnapshotWriter { file, part, id, snapshots, size: 0, next, time_ms };
        writer.write(snapshot_mark(Offset::ZERO, id.epoch.0, false, time_ms))?;
        if !voters.is_empty() {
            writer.write(membership_batch(writer.next, id.epoch.0, time_ms, voters))?;
        }
        Ok(writer)
    }

    /// Writes the initial voters of a quorum as the snapshot of an empty log (Kafka's bootstrap
    /// checkpoint).
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(crate) fn write_bootstrap(&self, voters: &[VoterNode]) -> Result<(), StorageError> {
        self.create(SnapshotId::default(), 0, voters)?.finish().map(drop)
    }

    /// The initial voters of a dynamic quorum, if they were written with
    /// [`Snapshots::write_bootstrap`].
    ///
    /// # Errors
    ///
    /// As for [`Snapshots::voters`].
    pub(crate) fn bootstrap(&self) -> Result<Option<VoterSet>, StorageError> {
        let id = SnapshotId::default();
        let path = self.path(id);
        let exists = fs::exists(&path).context("look for", &path)?;
        if exists { self.voters(id) } else { Ok(None) }
    }

    /// The voters at a snapshot's end; `None` in a static quorum.
    ///
    /// # Errors
    ///
    /// If the snapshot cannot be read.
    pub(crate) fn voters(&self, id: SnapshotId) -> Result<Option<VoterSet>, StorageError> {
        let mut reader = self.open(id)?;
        // The control batches with the voters come before all metadata records.
        while let Some(batch) = reader.next_control()? {
            let sets = voters_in(&batch).map_err(|error| reader.damaged(&error.to_string()))?;
            if let Some(set) = sets.into_iter().next_back() {
                return Ok(Some(VoterSet { offset: Offset(id.end.0 - 1), ..set }));
            }
        }
        Ok(None)
    }

    /// Stores a chunk of a snapshot that is being fetched. After the `last` chunk the file is
    /// checked, synced and renamed.
    ///
    /// # Errors
    ///
    /// [`StorageError::Snapshot`] if the complete file is not a valid snapshot. It must then be
    /// fetched again from the start.
    pub fn store_chunk(
        &self,
        id: SnapshotId,
        position: u64,
        chunk: &[u8],
        last: bool,
    ) -> Result<(), StorageError> {
        let part = self.part(id);
        let mode = if position == 0 { Mode::Truncate } else { Mode::Create };
        let file = fs::open_with(mode, &part).context("open", &part)?;
        let have = file.size().context("look at", &part)?;
        if have < position {
            let reason = format!("a chunk for byte {position} arrived after only {have} bytes");
            return Err(StorageError::Snapshot { path: part, reason });
        }
        file.set_len(position).context("write", &part)?;
        file.write_all_at(chunk, position).context("write", &part)?;
        if last { self.finish(id, &file) } else { Ok(()) }
    }

    fn finish(&self, id: SnapshotId, file: &File) -> Result<(), StorageError> {
        let (part, path) = (self.part(id), self.path(id));
        file.sync_all().map_err(|source| StorageError::Flush { path: part.clone(), source })?;
        SnapshotReader::open(part.clone())?.check()?;
        fs::rename(&part, &path).context("rename", &part)?;
        durable::sync_dir(&self.dir).context("sync", &self.dir)
    }

    /// Opens a snapshot for reading.
    ///
    /// # Errors
    ///
    /// If the file cannot be opened.
    pub fn open(&self, id: SnapshotId) -> Result<SnapshotReader, StorageError> {
        SnapshotReader::open(self.path(id))
    }

    /// Reads the whole snapshot.
    ///
    /// # Errors
    ///
    /// If the file cannot be read.
    pub fn is_damaged(&self, id: SnapshotId) -> Result<bool, StorageError> {
        match self.open(id)?.check() {
            Ok(()) => Ok(false),
            Err(StorageError::Snapshot { .. }) => Ok(true),
            Err(error) => Err(error),
        }
    }

    /// Reads the whole snapshot, and describes why that fails.
    pub fn damage(&self, id: SnapshotId) -> Option<String> {
        self.open(id).and_then(SnapshotReader::check).err().map(|error| crate::explain(&error))
    }

    /// Deletes the snapshots before `id`, complete or not.
    ///
    /// # Errors
    ///
    /// If a file cannot be deleted.
    pub fn delete_before(&self, id: SnapshotId) -> Result<(), StorageError> {
        for old in self.list()?.into_iter().filter(|old| *old < id) {
            remove(&self.path(old))?;
        }
        for old in self.named(PART)?.into_iter().filter(|old| *old < id) {
            remove(&self.part(old))?;
        }
        Ok(())
    }

    /// Deletes what earlier processes have not completed. They are written anew from the start.
    pub(crate) fn delete_parts(&self) -> Result<(), StorageError> {
        self.named(PART)?.into_iter().try_for_each(|id| remove(&self.part(id)))
    }

    /// The newest valid snapshot. Damaged ones are renamed and returned.
    pub(crate) fn newest(&self) -> Result<(Option<SnapshotId>, Vec<PathBuf>), StorageError> {
        let mut damaged = Vec::new();
        let bootstrap = SnapshotId::default();
        for id in self.list()?.into_iter().rev().filter(|&id| id != bootstrap) {
            let path = self.path(id);
            match self.open(id)?.check() {
                Ok(()) => return Ok((Some(id), damaged)),
                Err(StorageError::Snapshot { .. }) => {
                    let mut away = path.clone().into_os_string();
                    away.push(".damaged-snapshot");
                    fs::rename(&path, &away).context("rename", &path)?;
                    damaged.push(away.into());
                }
                Err(error) => return Err(error),
            }
        }
        Ok((None, damaged))
    }

    /// The chunk at `position`, and whether it is the last one; `None` if the file does not exist
    /// or is shorter.
    pub(crate) fn chunk(&self, id: SnapshotId, position: u64) -> Option<(Bytes, bool)> {
        let file = fs::open(self.path(id)).ok()?;
        let size = file.size().ok()?;
        let left = usize::try_from(size.checked_sub(position)?).ok()?;
        let count = left.min(SNAPSHOT_CHUNK);
        let bytes = file.read_at(position, count).ok()?;
        Some((Bytes::from(bytes), count == left))
    }
}

fn remove(path: &Path) -> Result<(), StorageError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error).context("delete", path),
        _ => Ok(()),
    }
}

fn parse_name(name: &str) -> Option<SnapshotId> {
    let (end, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    let is_ours = end.len() == 20 && epoch.len() == 10;
    let id = SnapshotId { end: Offset(end.parse().ok()?), epoch: Epoch(epoch.parse().ok()?) };
    is_ours.then_some(id)
}

impl SnapshotWriter {
    /// Appends records as one batch. Without `values` it does nothing.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn append<'a>(
        &mut self,
        values: impl Iterator<Item = &'a [u8]>,
    ) -> Result<(), StorageError> {
        self.write(Records::build(self.next, self.id.epoch.0, self.time_ms, false, values))
    }

    fn write(&mut self, records: Records) -> Result<(), StorageError> {
        let written = self.file.write_all_at(&records.bytes, self.size);
        written.context("write", &self.part).inspect_err(|_| self.discard())?;
        self.size += records.bytes.len() as u64;
        self.next = records.end;
        Ok(())
    }

    /// Writes the footer, syncs the file and gives it its final name.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn finish(mut self) -> Result<SnapshotId, StorageError> {
        self.write(snapshot_mark(self.next, self.id.epoch.0, true, self.time_ms))?;
        self.snapshots.finish(self.id, &self.file).inspect_err(|_| self.discard())?;
        Ok(self.id)
    }

    /// Frees the room of a snapshot that has failed. If that fails too, the next snapshot or the next start deletes it.
    fn discard(&self) {
        let _ = remove(&self.part);
    }
}

impl SnapshotReader {
    fn open(path: PathBuf) -> Result<SnapshotReader, StorageError> {
        let file = fs::open(&path).context("open", &path)?;
        let size = file.size().context("look at", &path)?;
        Ok(SnapshotReader { file, path, size, position: 0, has_ended: false })
    }

    /// Reads and checks the whole file.
    fn check(mut self) -> Result<(), StorageError> {
        while self.next_batch()?.is_some() {}
        Ok(())
    }

    /// The next batch of records; `None` after the last one.
    ///
    /// # Errors
    ///
    /// [`StorageError::Snapshot`] if the file is damaged or incomplete.
    pub fn next_batch(&mut self) -> Result<Option<Records>, StorageError> {
        loop {
            if self.position == self.size {
                return if self.has_ended {
                    Ok(None)
                } else {
                    Err(self.damaged("its footer is missing"))
                };
            }
            if self.has_ended {
                return Err(self.damaged("there is data after its footer"));
            }
            let records = match self.read() {
                Ok(records) => records,
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                    return Err(self.damaged(&error.to_string()));
                }
                Err(error) => return Err(error).context("read", &self.path),
            };
            self.position += records.bytes.len() as u64;
            let is_mark = records.batches().next().is_some_and(|(_, batch)| batch.is_control());
            if !is_mark {
                return Ok(Some(records));
            }
            self.has_ended = is_snapshot_footer(&records.bytes);
        }
    }

    /// The next batch, if it is a control batch. Only the first batches are.
    fn next_control(&mut self) -> Result<Option<Records>, StorageError> {
        if self.position == self.size {
            return Ok(None);
        }
        let records = self.read().map_err(|error| self.damaged(&error.to_string()))?;
        self.position += records.bytes.len() as u64;
        let is_control = records.batches().next().is_some_and(|(_, batch)| batch.is_control());
        Ok(is_control.then_some(records))
    }

    fn read(&self) -> io::Result<Records> {
        let left = (self.size - self.position) as usize;
        if left < HEADER {
            return Err(not_a_batch(BatchError::Short { have: left }));
        }
        let header = self.file.read_at(self.position, HEADER)?;
        let batch = RecordBatch::read_header(&header).map_err(not_a_batch)?;
        if batch.size > left.min(MAX_BATCH) {
            return Err(not_a_batch(BatchError::Short { have: left }));
        }
        let bytes = self.file.read_at(self.position, batch.size)?;
        Records::parse(bytes.into()).map_err(not_a_batch)
    }

    fn damaged(&self, reason: &str) -> StorageError {
        let reason = format!("at byte {}: {reason}", self.position);
        StorageError::Snapshot { path: self.path.clone(), reason }
    }
}
