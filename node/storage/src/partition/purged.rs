//! What a log notes about its compaction, so that older copies show (C14, C15).

use kraft_model::cleaner::{PurgePoint, PurgedLog};

use super::PartitionLog;

impl PartitionLog {
    pub fn purge_point(&self) -> PurgePoint {
        self.log.purge_point
    }

    /// What decides about the purge point of another replica.
    pub fn purged(&self) -> PurgedLog {
        let (start, end) = (self.log.start(), self.log.end());
        PurgedLog { start, end, clean_point: self.clean_point(), purge_point: self.purge_point() }
    }

    pub fn set_purge_point(&mut self, point: PurgePoint) {
        self.log.set_purge_point(point);
    }
}
