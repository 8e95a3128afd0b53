//! Reports why an operation takes long, for a person who waits for it.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::error::ClientError;

/// After this time a person wants to know the reason.
const PATIENCE: Duration = Duration::from_secs(1);

/// The first reason is reported, and later ones are not. Clones count together.
#[derive(Clone, Default)]
pub struct Delays {
    report: Option<fn(&ClientError)>,
    is_reported: Arc<AtomicBool>,
}

impl Delays {
    /// `report` gets the error that is repeated, or the timeout that has not been reached yet.
    pub fn reported_by(report: fn(&ClientError)) -> Delays {
        Delays { report: Some(report), is_reported: Arc::default() }
    }

    /// An operation has waited for so long, because of this error.
    pub(crate) fn note(&self, waited: Duration, error: &ClientError) {
        let Some(report) = self.report.filter(|_| waited >= PATIENCE) else { return };
        if !self.is_reported.swap(true, Ordering::Relaxed) {
            report(error);
        }
    }

    /// Runs `work`. `reason` gets the time after which it is reported.
    pub(crate) async fn watch<T>(
        &self,
        work: impl Future<Output = T>,
        reason: impl FnOnce(Duration) -> ClientError,
    ) -> T {
        if self.report.is_none() {
            return work.await;
        }
        tokio::pin!(work);
        match tokio::time::timeout(PATIENCE, &mut work).await {
            Ok(done) => done,
            Err(_) => {
                self.note(PATIENCE, &reason(PATIENCE));
                work.await
            }
        }
    }
}

impl fmt::Debug for Delays {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delays").field("is_reported", &self.is_reported).finish_non_exhaustive()
    }
}
