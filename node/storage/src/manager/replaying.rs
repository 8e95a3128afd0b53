//! The journal at a start that is not clean. The logs get those of its records that continue them, and are synced. Any other
//! batch that its log lacks is saved in a file. Only then is the journal emptied.

use std::path::{Path, PathBuf};

use kraft_model::TopicPartition;
use kraft_model::log::Log;

use super::directory::Directory;
use super::found::{OpenError, io_error};
use crate::directory::session;
use crate::journal::{Appended, Replay};
use crate::state_files::truncation_notes::has_replaced_log;
use crate::state_files::{durable, topic_file};
use crate::{PartitionLog, RecordBatch, fs, read_topic};

/// An empty file which says that the journal was damaged, until the controller has the registration with that loss.
const DAMAGED: &str = ".kraft_wal.damaged";

/// What the last process has left in the journal of a directory.
#[derive(Default)]
pub(super) struct Leftover {
    replay: Replay,
    /// The evidence that records which only the journal had may be lost, in any log.
    pub loss: Option<PathBuf>,
}

impl Leftover {
    /// The records of a log, if the journal has any entry of it.
    pub(super) fn of(&self, id: TopicPartition) -> Option<&[Appended]> {
        self.replay.logs.get(&id).map(Vec::as_slice)
    }

    /// The logs of which the journal has entries.
    pub(super) fn logs(&self) -> impl Iterator<Item = (TopicPartition, &[Appended])> {
        self.replay.logs.iter().map(|(id, journaled)| (*id, journaled.as_slice()))
    }

    /// Whether it is unknown which logs depend on the journal.
    pub(super) fn is_unreadable(&self) -> bool {
        self.replay.damage.is_some()
    }
}

impl Directory {
    /// Reads the journal, and gives the new logs in it their `partition.metadata`.
    pub(super) fn read_journal(&self) -> Result<Leftover, OpenError> {
        let replay = if self.was_clean {
            Replay::default()
        } else {
            Replay::read(&self.path).map_err(|source| self.failed(source))?
        };
        let evidence = self.path.join(DAMAGED);
        let failed = |source| io_error("write", &self.path, &evidence, source);
        let directory = self.path.display();
        match (self.flaw_of(&replay)?, self.is_intact) {
            (None, _) => {}
            (Some(reason), true) => tracing::warn!(
                %directory, reason,
                "the journal is damaged, and is written again; the logs have all its records"
            ),
            (Some(reason), false) => {
                tracing::error!(
                    %directory, reason,
                    "the journal is damaged, so any log may have lost its last records; they are fetched again \
                     if other replicas have them"
                );
                fs::create(&evidence).map_err(failed)?;
                self.sync_names()?;
            }
        }
        if !self.is_intact {
            self.name_new_logs(&replay)?;
        }
        let is_lost = fs::exists(&evidence).map_err(failed)?;
        Ok(Leftover { replay, loss: if is_lost { Some(evidence) } else { None } })
    }

    /// Saves the journal's batches that a log lacks after the replay, because damage or a gap comes before them.
    pub(super) fn save_lacking(
        &self,
        log: &PartitionLog,
        journaled: &[Appended],
    ) -> Result<(), OpenError> {
        let holes = log.holes();
        let is_lacking = |batch: &RecordBatch| {
            let is_in_hole =
                holes.iter().any(|hole| hole.within(batch.base, batch.end()).is_some());
            is_in_hole || batch.end() > log.end()
        };
        self.save(&log.dir(), "", journaled, is_lacking)
    }

    /// Saves the journal's batches of a log whose directory is lost.
    pub(super) fn save_orphaned(
        &self,
        id: TopicPartition,
        journaled: &[Appended],
    ) -> Result<(), OpenError> {
        self.save(&self.path, &format!("{}-{}.", id.topic, id.partition), journaled, |_| true)
    }

    /// The file has the format of a segment, and its name has its first offset.
    fn save(
        &self,
        dir: &Path,
        prefix: &str,
        journaled: &[Appended],
        is_wanted: impl Fn(&RecordBatch) -> bool,
    ) -> Result<(), OpenError> {
        let mut first = None;
        let mut content = Vec::new();
        for Appended { records, .. } in journaled {
            for (position, batch) in records.batches() {
                if is_wanted(&batch) {
                    first.get_or_insert(batch.base);
                    content.extend_from_slice(&records.bytes[position..position + batch.size]);
                }
            }
        }
        let Some(first) = first else { return Ok(()) };
        let path = dir.join(format!("{prefix}{:020}.log.journaled", first.0));
        let written = durable::replace_file(&path, &content);
        written.map_err(|source| io_error("write", &self.path, &path, source))?;
        tracing::warn!(
            file = %path.display(),
            "records of the journal do not continue their log, and are kept in this file. Unless that log is \
             reported as damaged or lost, they were never acknowledged. `kraft log dump --records` shows them"
        );
        Ok(())
    }

    /// A directory that has promised to lose nothing in a power failure had a journal.
    fn flaw_of(&self, replay: &Replay) -> Result<Option<String>, OpenError> {
        let promise = session::read(&self.path, session::FLUSHED);
        let has_promised = promise.map_err(|source| self.failed(source))?.is_some();
        if replay.damage.is_none() && replay.is_missing && has_promised {
            return Ok(Some("a file is missing or empty".to_owned()));
        }
        Ok(replay.damage.clone())
    }

    /// A log that has replaced another one has a note, and is not in the journal before it has synced its own files.
    fn name_new_logs(&self, replay: &Replay) -> Result<(), OpenError> {
        for (name, topic) in replay.new_logs() {
            let dir = self.path.join(name);
            let lacks_topic = fs::is_dir(&dir) && matches!(read_topic(&dir), Ok(None));
            if lacks_topic && !has_replaced_log(&dir) {
                let written = fs::write(dir.join(topic_file::NAME), topic_file::text(topic));
                written.map_err(|source| io_error("repair", &self.path, &dir, source))?;
            }
        }
        Ok(())
    }
}
