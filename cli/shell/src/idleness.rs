//! Finds out when a script has done its work, although it goes on to keep its container running.
//!
//! A thread is *passive* while it does no work that somebody could wait for. A script is idle when all its threads are.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{io, thread};

use crate::{Context, Idleness};

const POLL: Duration = Duration::from_millis(20);

thread_local! {
    static IS_PASSIVE: Cell<bool> = const { Cell::new(false) };
    /// It lasts as long as its thread.
    static SETTLED: RefCell<Option<Passive>> = const { RefCell::new(None) };
}

/// Counts its thread as passive, unless an earlier one does that.
pub struct Passive(Option<Arc<()>>);

impl Drop for Passive {
    fn drop(&mut self) {
        if self.0.is_some() {
            IS_PASSIVE.set(false);
        }
    }
}

impl Context {
    pub(crate) fn passive(&self) -> Passive {
        Passive((!IS_PASSIVE.replace(true)).then(|| Arc::clone(&self.shared.passive_threads)))
    }

    /// This thread begins to sleep for long, or to run a server. The image learns when the others have done their work.
    pub fn rest(&self) -> io::Result<Passive> {
        let passive = self.passive();
        if self.thread_count() == 1 {
            self.image.note_idle(self, Idleness::Resting)?;
        } else if !self.shared.is_watched.swap(true, Ordering::Relaxed) {
            let script = self.without_streams();
            thread::Builder::new().spawn(move || script.note_when_idle())?;
        }
        Ok(passive)
    }

    /// This thread has had the first turn of an endless loop.
    pub(crate) fn settle(&self) -> io::Result<()> {
        if SETTLED.with_borrow(Option::is_none) {
            SETTLED.set(Some(self.rest()?));
        }
        Ok(())
    }

    fn note_when_idle(&self) -> io::Result<()> {
        // One look is not enough: a thread that has waited goes on a moment after the other one's end.
        let mut quiet_looks = 0;
        while quiet_looks < 2 {
            thread::sleep(POLL);
            let are_passive = Arc::strong_count(&self.shared.passive_threads) > self.thread_count();
            quiet_looks = if are_passive { quiet_looks + 1 } else { 0 };
        }
        self.image.note_idle(self, Idleness::Resting)
    }
}
