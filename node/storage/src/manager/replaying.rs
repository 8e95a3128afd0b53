//! The journal at a start. After a power failure the logs get its records. After a kill they have them, and only sync them.
//! Then the journal is emptied.

use std::path::PathBuf;

use kraft_model::TopicPartition;

use super::directory::Directory;
use super::found::{OpenError, io_error};
use crate::directory::session;
use crate::journal::{Appended, Replay};
use crate::state_files::topic_file;
use crate::state_files::truncation_notes::has_replaced_log;
use crate::{fs, read_topic};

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

    /// Whether it is unknown which logs depend on the journal.
    pub(super) fn is_unreadable(&self) -> bool {
        self.replay.damage.is_some()
    }
}

impl Directory {
    /// Reads the journal, and gives the new logs in it their `partition.metadata`.
    pub(super) fn read_journal(&self) -> Result<Leftover, OpenError> {
        let replay = match self.was_clean {
            true => Replay::default(),
            false => Replay::read(&self.path).map_err(|source| self.failed(source))?,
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
        Ok(Leftover { replay, loss: is_lost.then_some(evidence) })
    }

    /// A directory that has promised to lose nothing in a power failure had a journal.
    fn flaw_of(&self, replay: &Replay) -> Result<Option<String>, OpenError> {
        let promise = session::read(&self.path, session::FLUSHED);
        let has_promised = promise.map_err(|source| self.failed(source))?.is_some();
        let lacks_file = replay.is_missing && has_promised;
        Ok(replay.damage.clone().or(lacks_file.then(|| "a file is missing or empty".to_owned())))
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
