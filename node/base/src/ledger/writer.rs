//! A shard's file of the ledger. New entries are appended, and a file that has grown is replaced by the sum of its entries.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use kraft_model::{NodeId, TopicId};
use kraft_storage::descriptors::retry_for_descriptor;
use tracing::warn;

use super::{BEHIND, Entry, Fact, Ledger, entry};

/// A file is summed up at this size, or at twice the size of its last sum. Summing this up takes less than a millisecond.
pub(super) const SUM_AT: usize = 256 << 10;
/// The spans that a sum keeps for one leader epoch of a partition.
pub(super) const SPANS_PER_EPOCH: usize = 16;
/// The pause after a write has failed.
const RETRY: Duration = Duration::from_secs(1);
/// As often as the checkpoints of the logs.
const SYNC_AFTER: Duration = Duration::from_secs(5);

pub struct LedgerWriter {
    dir: PathBuf,
    path: PathBuf,
    /// `None` before the first write, and after a sum or a failure.
    file: Option<File>,
    size: usize,
    sum_at: usize,
    unwritten: Vec<Entry>,
    /// Set while writes fail.
    retry_at: Option<Instant>,
    sync_at: Option<Instant>,
    has_unsynced_deletion: bool,
}

impl LedgerWriter {
    /// Continues the file of this shard.
    pub fn new(dir: &Path, node: NodeId, shard: usize) -> LedgerWriter {
        LedgerWriter {
            dir: dir.to_owned(),
            path: dir.join(format!("{node}-{shard}")),
            file: None,
            size: 0,
            sum_at: SUM_AT,
            unwritten: Vec::new(),
            retry_at: None,
            sync_at: None,
            has_unsynced_deletion: false,
        }
    }

    /// The entry is in the file after the next [`LedgerWriter::write`].
    pub fn note(&mut self, entry: Entry) {
        self.has_unsynced_deletion |= entry.fact == Fact::Deleted;
        let continues = |last: &Entry| {
            (last.id, last.fact, last.span.epoch, last.span.to)
                == (entry.id, entry.fact, entry.span.epoch, entry.span.from)
        };
        match self.unwritten.last_mut() {
            Some(last) if continues(last) => last.span.to = entry.span.to,
            _ => self.unwritten.push(entry),
        }
    }

    /// The time of the next sync, or of the next attempt after a failed write.
    pub fn next_due(&self) -> Option<Instant> {
        self.retry_at.into_iter().chain(self.sync_at).min()
    }

    /// Writes the new entries with one system call. `exists` says which topics the cluster still has.
    ///
    /// A full disk does not stop the broker. The entries then wait in memory, and the ledger says that it is incomplete.
    pub fn write(&mut self, now: Instant, exists: &dyn Fn(TopicId) -> bool) {
        if self.retry_at.map_or(self.unwritten.is_empty(), |at| now < at) {
            return;
        }
        match retry_for_descriptor(|| self.append(exists)) {
            Ok(()) => {
                self.unwritten.clear();
                self.plan_sync(now);
                if self.retry_at.take().is_some() {
                    // If it stays, `--verify` only doubts more than it must.
                    let _ = fs::remove_file(self.behind());
                }
            }
            Err(error) => {
                if self.retry_at.replace(now + RETRY).is_none() {
                    let (path, is_marked) =
                        (self.path.display(), File::create(self.behind()).is_ok());
                    warn!(%error, %path, is_marked, "acknowledgements cannot be noted for --verify");
                }
                let mut waiting = Ledger::default();
                self.unwritten.drain(..).for_each(|entry| waiting.add(entry));
                shorten(&mut waiting, exists);
                (self.file, self.unwritten) = (None, waiting.entries());
            }
        }
    }

    /// Starts the sync of the file in the background, if it is due. Only a real power failure needs that.
    pub fn sync(&mut self, now: Instant) {
        if self.sync_at.take_if(|at| *at <= now).is_none() {
            return;
        }
        let paths = [self.path.clone(), self.dir.clone()];
        drop(kraft_platform::spawn_blocking(move || {
            for path in paths {
                if let Err(error) = retry_for_descriptor(|| File::open(&path)?.sync_all()) {
                    warn!(%error, path = %path.display(), "the ledger cannot be synced");
                }
            }
        }));
    }

    /// Without an acknowledgement the ledger only misses a loss. Without a deletion it would ask for records that are
    /// rightly gone, so that does not wait.
    fn plan_sync(&mut self, now: Instant) {
        let is_urgent = std::mem::take(&mut self.has_unsynced_deletion);
        let at = if is_urgent { now } else { self.sync_at.unwrap_or(now + SYNC_AFTER) };
        self.sync_at = Some(at).filter(|_| !kraft_storage::fs::skips_syncs());
    }

    /// It names the process, because the next one does not have the entries that wait.
    fn behind(&self) -> PathBuf {
        self.path.with_extension(format!("{}.{BEHIND}", std::process::id()))
    }

    fn append(&mut self, exists: &dyn Fn(TopicId) -> bool) -> io::Result<()> {
        if self.size >= self.sum_at {
            self.sum_up(exists)?;
        }
        let mut file = match self.file.take() {
            Some(file) => file,
            None => self.open()?,
        };
        let bytes = entry::encode_all(&self.unwritten);
        file.write_all(&bytes)?;
        (self.file, self.size) = (Some(file), self.size + bytes.len());
        Ok(())
    }

    /// Also removes a last entry that was cut short.
    fn open(&mut self) -> io::Result<File> {
        let file = File::options().append(true).create(true).open(&self.path)?;
        let size = file.metadata()?.len() as usize;
        self.size = size - size % entry::SIZE;
        if self.size < size {
            file.set_len(self.size as u64)?;
        }
        Ok(file)
    }

    fn sum_up(&mut self, exists: &dyn Fn(TopicId) -> bool) -> io::Result<()> {
        let (mut own, mut bytes) = (Ledger::default(), Vec::with_capacity(self.size));
        File::open(&self.path)?.read_to_end(&mut bytes)?;
        own.add_encoded(&bytes);
        shorten(&mut own, exists);
        let mut sum = own.encode();
        // Few sums are so large, and only they are worth reading the files of all shards.
        if sum.len() > SUM_AT / 2 {
            forget_deleted(&mut own, &Ledger::read(&self.dir)?);
            sum = own.encode();
        }
        let next = self.path.with_extension("new");
        fs::write(&next, &sum)?;
        fs::rename(&next, &self.path)?;
        self.has_unsynced_deletion |= own.accounts.values().any(|it| !it.deleted.is_empty());
        (self.file, self.size, self.sum_at) = (None, sum.len(), SUM_AT.max(2 * sum.len()));
        Ok(())
    }
}

fn shorten(ledger: &mut Ledger, exists: &dyn Fn(TopicId) -> bool) {
    ledger.accounts.retain(|id, _| exists(id.topic));
    for account in ledger.accounts.values_mut() {
        account.acknowledged = account.owed();
        account.acknowledged.limit(SPANS_PER_EPOCH);
    }
}

/// Removes acknowledgements of records that any leader has deleted. A deletion goes when no file has them any more.
fn forget_deleted(own: &mut Ledger, all: &Ledger) {
    for (id, account) in &mut own.accounts {
        let Some(of_all) = all.accounts.get(id) else { continue };
        account.acknowledged = account.acknowledged.without(&of_all.deleted);
        account.deleted = account.deleted.within(&of_all.acknowledged);
        account.given_up = account.given_up.without(&of_all.deleted);
    }
}
