//! How far a running flush counts when the log is truncated in the meantime.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Weak};

use kraft_model::Offset;

/// How far one flush may count. A truncation lowers it, because the job does not flush what is
/// appended afterwards.
#[derive(Clone, Debug)]
pub(crate) struct FlushLimit {
    offset: Arc<AtomicI64>,
}

impl FlushLimit {
    pub(crate) fn covers(&self, offset: Offset) -> bool {
        offset.0 <= self.offset.load(Ordering::SeqCst)
    }

    /// The part of a flush up to `end` that counts.
    pub(crate) fn apply(&self, end: Offset) -> Offset {
        Offset(end.0.min(self.offset.load(Ordering::SeqCst)))
    }
}

/// The limits of a log's jobs that are not over. Each has its own: a job from after a truncation
/// counts for all that it flushes, even if an earlier one still waits.
#[derive(Debug, Default)]
pub(crate) struct FlushLimits {
    of_jobs: Vec<Weak<AtomicI64>>,
}

impl FlushLimits {
    /// The log is truncated to this offset.
    pub(crate) fn lower(&self, to: Offset) {
        for limit in self.of_jobs.iter().filter_map(Weak::upgrade) {
            limit.fetch_min(to.0, Ordering::SeqCst);
        }
    }

    pub(crate) fn for_job(&mut self) -> FlushLimit {
        self.of_jobs.retain(|limit| limit.strong_count() > 0);
        let limit = Arc::new(AtomicI64::new(i64::MAX));
        self.of_jobs.push(Arc::downgrade(&limit));
        FlushLimit { offset: limit }
    }
}
