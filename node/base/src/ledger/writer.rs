//! A shard's entries. It appends to one of two files. When that has grown, it goes on in the other one, and a [`SumJob`]
//! empties the first. So the shard never waits for a sync.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_model::NodeId;
use kraft_storage::descriptors::retry_for_descriptor;
use tracing::warn;

use super::flaw::UnwrittenMark;
use super::sum::{SUM_AT, SumJob, shorten};
use super::{Entry, Fact, Ledger, entry, files};

/// The pause after a write has failed.
pub const RETRY: Duration = Duration::from_secs(1);
/// As often as the checkpoints of the logs.
const SYNC_AFTER: Duration = Duration::from_secs(5);

pub struct LedgerWriter {
    dir: PathBuf,
    /// The file that gets the next entries.
    present: PathBuf,
    other: PathBuf,
    sum: PathBuf,
    /// `None` before the first write to the present file, and after a failure.
    file: Option<File>,
    size: usize,
    sum_at: usize,
    /// A [`SumJob`] has a clone.
    summing: Arc<()>,
    unwritten: Vec<Entry>,
    unwritten_mark: UnwrittenMark,
    /// Set while writes fail.
    retry_at: Option<Instant>,
    sync_at: Option<Instant>,
    has_unsynced_deletion: bool,
}

impl LedgerWriter {
    /// Continues the files of this shard.
    pub fn new(dir: &Path, node: NodeId, shard: usize) -> LedgerWriter {
        let present = dir.join(format!("{node}-{shard}"));
        LedgerWriter {
            dir: dir.to_owned(),
            unwritten_mark: UnwrittenMark::at(files::unwritten_mark(&present)),
            present,
            other: dir.join(format!("{node}-{shard}-b")),
            sum: dir.join(format!("{node}-{shard}-sum")),
            file: None,
            size: 0,
            sum_at: SUM_AT,
            summing: Arc::default(),
            unwritten: Vec::new(),
            retry_at: None,
            sync_at: None,
            has_unsynced_deletion: false,
        }
    }

    /// The entry is in the file after the next [`LedgerWriter::write`].
    pub fn note(&mut self, entry: Entry) {
        if let Entry::Records { id, fact, span } = entry {
            self.has_unsynced_deletion |= fact == Fact::Deleted;
            if let Some(Entry::Records { id: last_id, fact: last_fact, span: last }) =
                self.unwritten.last_mut()
                && *last_id == id
                && *last_fact == fact
                && last.epoch == span.epoch
                && last.to == span.from
            {
                last.to = span.to;
                return;
            }
        }
        self.unwritten.push(entry);
    }

    /// The time of the next sync, or of the next attempt after a failed write.
    pub fn next_due(&self) -> Option<Instant> {
        self.retry_at.into_iter().chain(self.sync_at).min()
    }

    /// Writes the new entries with one system call.
    ///
    /// A full disk does not stop the broker. The entries then wait in memory, and the ledger has a flaw until they are written.
    pub fn write(&mut self, now: Instant) {
        let is_due = match self.retry_at {
            Some(retry_at) => retry_at <= now,
            None => !self.unwritten.is_empty(),
        };
        if !is_due {
            return;
        }
        match retry_for_descriptor(|| self.append()) {
            Ok(()) => {
                self.unwritten.clear();
                self.unwritten_mark.clear();
                self.retry_at = None;
                self.plan_sync(now);
            }
            Err(error) => {
                self.unwritten_mark.set(&error);
                self.retry_at = Some(now + RETRY);
                self.shorten_unwritten();
            }
        }
    }

    /// Goes on in the other file, if the present one is full and the last job has ended.
    pub fn take_sum_job(&mut self) -> Option<SumJob> {
        if self.size < self.sum_at || Arc::get_mut(&mut self.summing).is_none() {
            return None;
        }
        std::mem::swap(&mut self.present, &mut self.other);
        self.file = None;
        self.size = 0;
        let last_sum = fs::metadata(&self.sum).map_or(0, |sum| sum.len() as usize);
        // Entries that a failed job has left do not count, or each write would start another job.
        let left = fs::metadata(&self.present).map_or(0, |file| file.len() as usize);
        self.sum_at = left + SUM_AT.max(last_sum);
        Some(SumJob {
            dir: self.dir.clone(),
            full: self.other.clone(),
            sum: self.sum.clone(),
            _running: Arc::clone(&self.summing),
        })
    }

    /// Starts the sync of the files in the background, if it is due. Only a real power failure needs that.
    pub fn sync(&mut self, now: Instant) {
        if self.sync_at.take_if(|sync_at| *sync_at <= now).is_none() {
            return;
        }
        let dir = self.dir.clone();
        let paths = [self.present.clone(), self.other.clone()];
        drop(kraft_platform::spawn_blocking(move || {
            if let Err(error) = files::sync_with_names(&dir, &paths) {
                warn!(%error, dir = %dir.display(), "the ledger of --verify cannot be synced");
            }
        }));
    }

    /// Without a deletion the ledger would ask for records that are rightly gone, so that does not wait.
    fn plan_sync(&mut self, now: Instant) {
        if kraft_storage::fs::skips_syncs() {
            return;
        }
        if std::mem::take(&mut self.has_unsynced_deletion) {
            self.sync_at = Some(now);
        } else {
            self.sync_at.get_or_insert(now + SYNC_AFTER);
        }
    }

    fn shorten_unwritten(&mut self) {
        let mut waiting = Ledger::default();
        for entry in self.unwritten.drain(..) {
            waiting.add(entry);
        }
        shorten(&mut waiting);
        self.unwritten = waiting.entries();
    }

    fn append(&mut self) -> io::Result<()> {
        let mut file = match self.file.take() {
            Some(file) => file,
            None => self.open()?,
        };
        let bytes = entry::encode_all(&self.unwritten);
        file.write_all(&bytes)?;
        self.file = Some(file);
        self.size += bytes.len();
        Ok(())
    }

    /// Also removes a last entry that was cut short.
    fn open(&mut self) -> io::Result<File> {
        if !self.present.try_exists()? {
            // Neither a reader nor a kill may find it empty.
            let draft = self.present.with_extension("new");
            fs::write(&draft, entry::BLANK)?;
            fs::rename(&draft, &self.present)?;
        }
        let mut file = File::options().append(true).open(&self.present)?;
        if file.metadata()?.len() == 0 {
            // New entries must not hide that the earlier ones are gone.
            file.write_all(&entry::DAMAGED)?;
        }
        let size = file.metadata()?.len() as usize;
        self.size = size - size % entry::SIZE;
        if self.size < size {
            file.set_len(self.size as u64)?;
        }
        Ok(file)
    }
}
