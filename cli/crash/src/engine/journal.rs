//! The journal puts what the brokers see, and what the caller and the proxies see, into one order.
//!
//! Times cannot do that, because a failed call and the commit after it may have the same millisecond.
//! Brokers write to their tap before they respond, and so the journal reads the tap before each of
//! its other entries.

use std::cell::RefCell;
use std::io;

use kraft_base::tap::{Entry, TapReader};

use super::now_ms;
use crate::judge::Traffic;

pub(super) struct Journal {
    tap: RefCell<TapReader>,
    unread: RefCell<Vec<Observation>>,
}

pub(super) enum Observation {
    OfBroker(Entry),
    OfKraft { at_ms: i64, traffic: Traffic },
}

impl Journal {
    pub(super) fn new(tap: TapReader) -> Journal {
        Journal { tap: RefCell::new(tap), unread: RefCell::default() }
    }

    pub(super) fn note(&self, traffic: Traffic) {
        // An error of the tap shows at the next `take`.
        drop(self.read_tap());
        self.unread.borrow_mut().push(Observation::OfKraft { at_ms: now_ms(), traffic });
    }

    /// Returns all that has happened since the last call.
    pub(super) fn take(&self) -> io::Result<Vec<Observation>> {
        self.read_tap()?;
        Ok(self.unread.take())
    }

    fn read_tap(&self) -> io::Result<()> {
        let mut tap = self.tap.borrow_mut();
        loop {
            self.unread.borrow_mut().extend(tap.read()?.into_iter().map(Observation::OfBroker));
            if tap.is_at_end() {
                return Ok(());
            }
        }
    }
}
