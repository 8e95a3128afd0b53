//! A log in a cluster that skips time (W3).

use std::sync::Arc;

use kraft_model::time::Skips;

use super::PartitionLog;

impl PartitionLog {
    /// Ends the active segment, so that retention and compaction can reach its records.
    pub fn roll(&mut self) {
        self.log.roll();
    }

    /// For the age of segments.
    pub fn set_skips(&mut self, skips: Option<Arc<Skips>>) {
        self.log.skips = skips;
    }
}
