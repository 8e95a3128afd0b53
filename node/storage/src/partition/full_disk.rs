//! A log on a full disk.

use std::io;

use kraft_model::Offset;

use super::PartitionLog;
use crate::repair::RepairJob;

impl PartitionLog {
    /// Ends the active segment, unless it is small, so that retention and compaction reach its records.
    pub fn roll_for_room(&mut self) {
        self.log.roll_for_room();
    }

    /// The log start that the retention settings allow inside the first segment.
    ///
    /// # Errors
    /// If that cannot be read.
    pub fn expired_in_first_segment(&self, now_ms: i64) -> io::Result<Offset> {
        self.log.expired_in_first(now_ms)
    }

    /// A job that divides the first segment, so that the part below the log's start can be deleted. It ends like a repair.
    pub fn trim_job(&mut self) -> Option<RepairJob> {
        self.log.trim_job()
    }
}
