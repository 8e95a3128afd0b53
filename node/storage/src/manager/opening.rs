//! Opens all logs at the start, and finds lost records.
//!
//! Each log is compared with its checkpoints *before* the broker registers. If a broker has lost
//! records and does not report it, it can be elected, and the other replicas truncate their logs.
//! After a kill at any moment one of the following is found on disk, and none of them is a loss:
//!
//! | killed during | found on disk |
//! |---|---|
//! | an append | the log ends behind its checkpointed high watermark |
//! | a truncation, a new beginning | a note in the log's directory shows which part of the checkpoints is still valid |
//! | a deletion | the directory under another name, until the checkpoints do not name the log any more |
//! | a new log of an old name | as for a deletion, and the new log has such a note |
//!
//! After a power failure only flushed records are expected, and a new log may be an empty directory.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use kraft_model::log::Log;
use kraft_model::replica::{EndedTransaction, Producers, initial_high_watermark};
use kraft_model::{EpochEnd, Offset, Shipped, TopicPartition};

use super::LogManager;
use super::checked_offsets::Entry;
use super::directory::Directory;
use super::found::{FoundLog, OpenError};
use super::listing::{Listing, PartitionDir, none_twice};
use super::losses::Losses;
use super::mark::{Mark, committed_epoch};
use super::offsets::Key;
use super::replaying::Leftover;
use crate::journal::{Appended, Journaled};
use crate::state_files::sync_notes;
use crate::state_files::truncation_notes::has_truncation_notes;
use crate::{
    Damage, Hole, LogConfig, OpenState, PartitionLog, Recovery, SegmentedLog, StorageError, fs,
};

/// The checkpoints of logs that are missing in a log directory.
type Gone = BTreeMap<Key, OpenState>;

/// What is known of a log before its files are read.
#[derive(Clone, Copy)]
struct Known<'a> {
    config: LogConfig,
    state: OpenState,
    /// The records that the journal has of it.
    journaled: &'a [Appended],
}

impl Known<'_> {
    fn with_full_scan(self) -> Self {
        Known { state: OpenState { clean: false, scan_all: true, ..self.state }, ..self }
    }
}

/// The result of opening all logs.
#[derive(Default)]
pub struct Opened {
    pub logs: Vec<(TopicPartition, FoundLog)>,
    /// Flushed or committed records are missing.
    pub is_damaged: bool,
    /// There is damage. The logs may lack records, flushed or not.
    pub has_damage: bool,
    /// D1: the logs that have lost no flushed or committed records. They may have holes.
    pub complete: Vec<TopicPartition>,
    /// The checkpoints of a directory are lost, so a loss in its logs may not show.
    pub lacks_checkpoints: bool,
}

impl LogManager {
    /// Opens and recovers all logs, on several threads. Waits for the disk.
    ///
    /// # Errors
    ///
    /// If a directory or a log cannot be used. Damage is not an error: see [`Opened`].
    ///
    /// # Panics
    ///
    /// If a thread has panicked.
    pub fn open_all(&self, config: LogConfig, threads: usize) -> Result<Opened, OpenError> {
        for directory in &self.directories {
            let begun = sync_notes::begin(&directory.path, config.notes_syncs);
            begun.map_err(|source| directory.failed(source))?;
        }
        let journals = self.directories.iter().map(|directory| directory.read_journal());
        let journals: Vec<Leftover> = journals.collect::<Result<_, _>>()?;
        let listings = self.directories.iter().map(|directory| directory.list());
        let listings: Vec<Listing> = listings.collect::<Result<_, _>>()?;
        for (directory, listing) in self.directories.iter().zip(&listings) {
            if !directory.was_clean && !listing.partition_dirs.is_empty() {
                directory.sync_names()?;
            }
        }
        let partition_dirs: Vec<(&Arc<Directory>, &PartitionDir)> = self
            .directories
            .iter()
            .zip(&listings)
            .flat_map(|(directory, listing)| {
                listing.partition_dirs.iter().map(move |partition_dir| (directory, partition_dir))
            })
            .collect();
        none_twice(partition_dirs.iter().map(|(_, partition_dir)| *partition_dir))?;
        let mut losses = Losses::default();
        let gone = self.directories.iter().zip(&listings);
        let gone: Vec<Gone> = gone.map(|(at, listing)| at.forget_missing(listing)).collect();
        losses.set_aside.extend(journals.iter().filter_map(|journal| journal.loss.clone()));
        let lacks_logs = self.find_missing_logs(&listings, &gone, &mut losses);
        if lacks_logs {
            self.save_orphaned_records(&journals, &listings)?;
        }
        let is_damaged = lacks_logs || !losses.set_aside.is_empty();
        let lacks_checkpoints =
            self.directories.iter().any(|directory| directory.offsets().is_lost);
        let mut all = Opened { is_damaged, lacks_checkpoints, ..Opened::default() };
        let next = AtomicUsize::new(0);
        let threads = if fs::is_replaced() { 1 } else { threads };
        let work = || -> Result<Vec<_>, OpenError> {
            let mut opened = Vec::new();
            while let Some((directory, partition_dir)) =
                partition_dirs.get(next.fetch_add(1, Ordering::Relaxed))
            {
                let state = state_of(directory, partition_dir, &gone);
                let (own, journaled) = self.journaled(&journals, directory, partition_dir.id);
                // The journal is emptied, so a log that depends on it is flushed, whatever the node's setting is.
                let flushes =
                    config.flushes_before_ack || journaled.is_some() || own.is_unreadable();
                let config = LogConfig { flushes_before_ack: flushes, ..config };
                let journaled = journaled.unwrap_or_default();
                let known = Known { config, state, journaled };
                let (mut found, recovery) = self.open(directory, partition_dir, known)?;
                directory.save_lacking(&found.log, journaled)?;
                found.has_lost_journal = own.loss.is_some();
                // Without a power failure only damage loses records, and it is unknown which ones.
                let is_lost = recovery.damage.as_ref().is_some_and(|damage| {
                    directory.is_intact
                        || damage.below_recovery_point
                        || damage.below_high_watermark
                });
                opened.push((is_lost || own.loss.is_some(), partition_dir.id, found, recovery));
            }
            Ok(opened)
        };
        let parts: Vec<_> = thread::scope(|scope| {
            let others: Vec<_> = (1..threads).map(|_| scope.spawn(work)).collect();
            let own = work();
            others.into_iter().map(|other| other.join()).chain([Ok(own)]).collect()
        });
        for part in parts {
            let part = part.unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            for (is_lost, id, found, recovery) in part {
                all.is_damaged |= is_lost;
                all.complete.extend(Some(id).filter(|_| !is_lost));
                if let Some(damage) = recovery.damage {
                    all.has_damage = true;
                    losses.set_aside.extend(damage.set_aside);
                }
                all.logs.push((id, found));
            }
        }
        all.has_damage |= all.is_damaged;
        losses.is_any = all.has_damage;
        *self.losses() = losses;
        for directory in &self.directories {
            directory
                .journal
                .begin(self.journal_limits)
                .map_err(|source| directory.failed(source))?;
        }
        Ok(all)
    }

    /// The journal of a log's directory, and the log's entries. The operator may have moved the log away from those.
    fn journaled<'a>(
        &self,
        journals: &'a [Leftover],
        home: &Arc<Directory>,
        id: TopicPartition,
    ) -> (&'a Leftover, Option<&'a [Appended]>) {
        let own =
            &journals[self.directories.iter().take_while(|at| !Arc::ptr_eq(at, home)).count()];
        (own, own.of(id).or_else(|| journals.iter().find_map(|other| other.of(id))))
    }

    /// Saves the journals' records of the logs that are in no directory.
    fn save_orphaned_records(
        &self,
        journals: &[Leftover],
        listings: &[Listing],
    ) -> Result<(), OpenError> {
        let partition_dirs = listings.iter().flat_map(|listing| &listing.partition_dirs);
        let found: BTreeSet<TopicPartition> = partition_dirs.map(|dir| dir.id).collect();
        for (directory, journal) in self.directories.iter().zip(journals) {
            for (id, journaled) in journal.logs() {
                if !found.contains(&id) {
                    directory.save_orphaned(id, journaled)?;
                }
            }
        }
        Ok(())
    }

    /// Finds logs that are missing although a checkpoint contains them. Returns whether one of them
    /// is lost.
    fn find_missing_logs(&self, listings: &[Listing], gone: &[Gone], losses: &mut Losses) -> bool {
        let mut found: BTreeSet<Key> = BTreeSet::new();
        for listing in listings {
            found.extend(listing.partition_dirs.iter().map(PartitionDir::key));
            found.extend(listing.unclaimed.iter().map(|(key, _)| key.clone()));
        }
        let mut is_damaged = false;
        for ((directory, listing), gone) in self.directories.iter().zip(listings).zip(gone) {
            for (key, path) in &listing.unclaimed {
                losses.unclaimed.push(path.clone());
                // Without a power failure every log has this file.
                let known = gone.get(key).map(|state| state.limited_by_notes_in(path));
                if directory.is_intact || known.is_some_and(|state| directory.has_lost(&state)) {
                    let ((topic, partition), log) = (key, path.display());
                    tracing::error!(%log, "a log is lost: its partition.metadata is missing or empty, so it \
                         is unknown to which topic {topic} it belongs; other replicas of \
                         partition {partition} may have its records");
                    is_damaged = true;
                }
            }
            let lost = gone.iter().filter(|(key, state)| {
                directory.has_lost(state) && !found.contains(*key) && !listing.explains(key)
            });
            for ((topic, partition), _) in lost {
                let log = directory.path.join(format!("{topic}-{partition}"));
                let log = log.display();
                tracing::error!(%log, "a log is lost: its directory is missing, but the checkpoints \
                     list it; its records will be fetched again from the other replicas");
                is_damaged = true;
            }
            is_damaged |= directory.offsets().is_lost;
        }
        is_damaged
    }

    fn open(
        &self,
        directory: &Arc<Directory>,
        partition_dir: &PartitionDir,
        known: Known<'_>,
    ) -> Result<(FoundLog, Recovery), OpenError> {
        let failed = |source| OpenError::Log {
            directory: directory.path.to_path_buf(),
            path: partition_dir.path.clone(),
            source: Box::new(source),
        };
        let (mut log, recovery, ending, producers) =
            self.read(directory, partition_dir, known).map_err(failed)?;
        let journal = Arc::clone(&directory.journal);
        log.join_journal(Journaled::new(journal, partition_dir.id, log.coverage_at_start()));
        report(&partition_dir.path, &recovery, log.holes());
        directory.count.fetch_add(1, Ordering::Relaxed);
        let checked = directory.offsets().checked(&partition_dir.key());
        let checked = checked.filter(|entry| entry.topic == log.topic() && entry.epoch >= 0);
        let is_same_log = directory.is_intact
            || checked
                .is_some_and(|entry| entry.epoch == committed_epoch(&log, recovery.high_watermark));
        let mut found = FoundLog {
            missing: None,
            has_lost_journal: false,
            topic: Arc::clone(&partition_dir.topic),
            producers,
            ending,
            high_watermark: initial_high_watermark(
                Shipped,
                recovery.high_watermark,
                log.start(),
                is_same_log,
            ),
            log,
            directory: Arc::clone(&directory.path),
        };
        if let Some(Entry { epoch, high_watermark: end, .. }) =
            checked.filter(|_| !directory.is_intact || recovery.damage.is_some())
        {
            found.expect(EpochEnd { epoch, end });
        }
        let mut offsets = directory.offsets();
        // Its partition is in the first metadata that the shards get, or it becomes a stray.
        let (log, place) = (found.log.number(), Arc::clone(found.log.place()));
        offsets.assign_name(partition_dir.key(), log, place, Offset::ZERO);
        offsets.note(&Mark::of_found(partition_dir.id, &found));
        Ok((found, recovery))
    }

    /// Reads as little as the checkpoints allow, and all of the log if that shows damage.
    fn read(
        &self,
        directory: &Directory,
        partition_dir: &PartitionDir,
        known: Known<'_>,
    ) -> Result<(PartitionLog, Recovery, Vec<EndedTransaction>, Producers), StorageError> {
        let Known { config, state, journaled } = known;
        let log = SegmentedLog::empty(
            &partition_dir.path,
            config,
            Arc::clone(&self.files),
            state.log_start,
        );
        let checked =
            directory.offsets().checked(&partition_dir.key()).filter(|_| directory.is_intact);
        let topic = partition_dir.id.topic;
        let read = PartitionLog::load(log, topic, Some(topic), state, journaled).and_then(
            |(mut log, mut recovery)| {
                if let Some(at) = checked.and_then(|checked| wrong_epoch(&log, &checked)) {
                    let damage = Damage::of_epoch(&log, at);
                    if !state.scan_all {
                        let source = io::Error::new(io::ErrorKind::InvalidData, damage.reason);
                        return Err(StorageError::Io {
                            operation: "read",
                            path: damage.file,
                            source,
                        });
                    }
                    log.truncate(at);
                    (recovery.high_watermark, recovery.damage) = (log.end(), Some(damage));
                }
                let (producers, ending) =
                    (log.producers()?, log.ended_from(recovery.high_watermark)?);
                Ok((log, recovery, ending, producers))
            },
        );
        match read {
            // The damaged records were flushed, so that the first attempt did not look at them.
            Err(error) if error.is_damage() && !state.scan_all => {
                self.read(directory, partition_dir, known.with_full_scan())
            }
            // A segment was divided, so that the disk has room for its repair.
            Err(StorageError::Io { source, .. }) if source.kind() == io::ErrorKind::Interrupted => {
                self.read(directory, partition_dir, known.with_full_scan())
            }
            read => read,
        }
    }
}

/// D7: where an epoch begins that the last committed record did not have at the checkpoint.
fn wrong_epoch(log: &PartitionLog, checked: &Entry) -> Option<Offset> {
    let found = committed_epoch(log, checked.high_watermark);
    let differs =
        log.topic() == checked.topic && found.min(checked.epoch) >= 0 && found != checked.epoch;
    let last = checked.high_watermark.plus(-1);
    let at = if found > checked.epoch { log.epoch_start(last)? } else { last };
    (differs && !has_truncation_notes(&log.dir())).then_some(at)
}

impl Damage {
    fn of_epoch(log: &PartitionLog, at: Offset) -> Damage {
        Damage {
            file: log.dir(),
            at,
            position: 0,
            reason: "a batch has another leader epoch than at the last checkpoint".to_owned(),
            set_aside: Vec::new(),
            below_recovery_point: at < log.recovery_point(),
            below_high_watermark: true,
            former_end: log.end(),
        }
    }
}

/// The checkpoints of a log. The operator may have moved the log here from another log directory.
fn state_of(directory: &Directory, partition_dir: &PartitionDir, gone: &[Gone]) -> OpenState {
    let key = partition_dir.key();
    let elsewhere = || gone.iter().find_map(|gone| gone.get(&key).copied());
    let found = directory.offsets().of(&key).or_else(elsewhere).unwrap_or_default();
    // A log that is younger than the checkpoints begins at 0, unless its own files say otherwise.
    let is_start_known = found.is_start_known || directory.is_intact && directory.has_start_notes;
    OpenState { clean: directory.was_clean, intact: directory.is_intact, is_start_known, ..found }
}

/// Logs the results of a recovery.
fn report(path: &Path, recovery: &Recovery, holes: Vec<Hole>) {
    let log = path.display();
    if let Some(damage) = &recovery.damage {
        let Damage { file, at, reason, former_end, .. } = damage;
        tracing::error!(
            file = %file.display(), from = %at, to = %former_end, reason,
            "a log is damaged; the missing records will be fetched again"
        );
    }
    for Hole { from, to } in holes {
        tracing::error!(%log, %from, %to, "records are damaged; they are fetched again if another replica has them");
    }
    if recovery.replayed_bytes > 0 {
        let bytes = recovery.replayed_bytes;
        tracing::info!(%log, bytes, "the last records of a log were taken from the journal");
    } else if recovery.truncated_bytes > 0 {
        let bytes = recovery.truncated_bytes;
        tracing::warn!(%log, bytes, "an incomplete write at the end of a log was removed");
    }
    if recovery.indexes_rebuilt > 0 {
        let indexes = recovery.indexes_rebuilt;
        tracing::warn!(%log, indexes, "indexes did not match their segments and were rebuilt");
    }
}
