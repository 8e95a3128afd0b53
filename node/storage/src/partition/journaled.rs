//! What a shard needs to make a log durable by its journal.

use super::PartitionLog;
use crate::journal::{CommitJob, Committed, Journaled, Pin};

impl PartitionLog {
    /// Whether [`PartitionLog::commit_job`] has a job.
    pub fn is_in_journal(&self) -> bool {
        self.log.journaled.as_ref().is_some_and(|journaled| !journaled.has_gap())
    }

    /// A job that makes the whole log durable, if the journal has all that the segments lack on disk. Otherwise that takes
    /// [`PartitionLog::flush_job`].
    pub fn commit_job(&self) -> Option<CommitJob> {
        self.log.journaled.as_ref()?.commit_job(self.log.end())
    }

    /// A commit job has ended. Returns false if the journal had no room, so that the log needs a flush job.
    pub fn committed(&mut self, job: Committed) -> bool {
        let end = self.log.end();
        self.log.journaled.as_mut().is_none_or(|journaled| journaled.job_ended(&job, end))
    }

    /// Whether the journal waits for a flush job of this log, to use its earlier file again.
    pub fn holds_up_journal(&self) -> bool {
        self.pins().any(Pin::is_earlier)
    }

    /// Whether only the journal has some of the log on disk.
    pub(crate) fn depends_on_journal(&self) -> bool {
        self.pins().next().is_some()
    }

    fn pins(&self) -> impl Iterator<Item = &Pin> {
        self.log.journaled.iter().flat_map(|journaled| journaled.pins())
    }

    pub(crate) fn join_journal(&mut self, journaled: Journaled) {
        self.log.journaled = Some(Box::new(journaled));
    }

    pub(crate) fn leave_journal(&mut self) -> Option<Journaled> {
        self.log.journaled.take().map(|journaled| *journaled)
    }
}
