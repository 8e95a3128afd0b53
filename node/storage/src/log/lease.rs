//! A job's right to prepare new segments. The log revokes it when it changes its segments itself.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_model::Offset;
use kraft_model::cleaner::CleanPoints;

#[derive(Debug, Default)]
struct State {
    is_revoked: bool,
    /// The directory of a complete segment that is not in place yet.
    ready: Option<String>,
    /// The new clean points, which are already in their file.
    points: Option<CleanPoints>,
}

/// The completed work of a job.
pub(crate) enum Done {
    Group(String),
    All(CleanPoints),
}

/// The job's side.
#[derive(Clone, Debug, Default)]
pub struct Lease {
    state: Arc<Mutex<State>>,
}

/// The log's side. Dropping it revokes the right.
#[derive(Debug)]
pub struct Grant {
    lease: Lease,
    /// The job reads and replaces only records below this offset.
    pub end: Offset,
}

impl Lease {
    fn lock(&self) -> MutexGuard<'_, State> {
        // No statement leaves the state partly changed, so a panic does not matter.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn grant(&self, end: Offset) -> Grant {
        Grant { lease: self.clone(), end }
    }

    pub(crate) fn is_revoked(&self) -> bool {
        self.lock().is_revoked
    }

    /// Runs `rename`, which makes the work permanent. Fails if the right was revoked.
    pub(crate) fn complete(
        &self,
        done: Done,
        rename: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        let mut state = self.lock();
        if state.is_revoked {
            return Err(io::Error::other("the log has changed since its cleaning began"));
        }
        rename()?;
        match done {
            Done::Group(name) => state.ready = Some(name),
            Done::All(points) => state.points = Some(points),
        }
        Ok(())
    }
}

impl Grant {
    /// Whether this right belongs to that job.
    pub fn is_of(&self, lease: &Lease) -> bool {
        Arc::ptr_eq(&self.lease.state, &lease.state)
    }

    /// The complete segment. The log puts it in place now, or discards it.
    pub(crate) fn take_ready(&self) -> Option<String> {
        self.lease.lock().ready.take()
    }

    /// Revokes the right. Returns the new clean points, if the job was complete.
    pub fn end(&self) -> Option<CleanPoints> {
        let mut state = self.lease.lock();
        state.is_revoked = true;
        state.points.take()
    }
}

impl Drop for Grant {
    fn drop(&mut self) {
        self.end();
    }
}
