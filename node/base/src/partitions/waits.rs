//! The waiting requests of one connection, and what ends their wait early.
//!
//! A fetch can always be answered with the available records. A request that waits for the other
//! members of a group cannot. Its wait ends early only if the client disconnects or memory is
//! short.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::task::{Poll, Waker};

use tokio::sync::Notify;

/// One fetch of a connection waits at a time.
#[derive(Debug, Default)]
pub struct Waits {
    /// How often waits have been ended.
    ends: Cell<u64>,
    /// The value of `ends` when the waiting fetch arrived.
    before: Cell<u64>,
    /// The client has closed its sending side, and may no longer read.
    is_closed: Cell<bool>,
    waiting: RefCell<Option<Waker>>,
    /// Wakes requests that wait for a group.
    interrupts: Notify,
}

/// The arrival of a fetch, which may have to wait for another one before it can wait for records.
#[derive(Clone, Copy, Debug)]
pub struct Arrival(u64);

impl Waits {
    /// Registers the arrival of a fetch. Each later [`Waits::end`] ends its wait too.
    pub fn arrive(&self) -> Arrival {
        Arrival(self.ends.get())
    }

    /// The fetch starts to wait.
    pub fn begin(&self, Arrival(ends): Arrival) {
        self.before.set(ends);
    }

    /// Ends the wait of all fetches that have arrived. They return the available records.
    pub fn end(&self) {
        self.ends.set(self.ends.get() + 1);
        if let Some(waiting) = self.waiting.take() {
            waiting.wake();
        }
    }

    /// Ends all waits of this connection.
    pub fn end_all(&self) {
        self.is_closed.set(true);
        self.end();
        self.interrupts.notify_waiters();
    }

    /// Other clients need the memory of the responses behind the waiting requests.
    pub fn end_for_memory(&self) {
        self.end();
        self.interrupts.notify_waiters();
    }

    /// Resolves when requests of this connection may no longer wait for a group.
    pub async fn interrupted(&self) {
        let interrupted = self.interrupts.notified();
        if !self.is_closed.get() {
            interrupted.await;
        }
    }

    /// Resolves when the wait of the current fetch has to end.
    pub async fn ended(&self) {
        poll_fn(|cx| {
            if self.is_closed.get() || self.ends.get() != self.before.get() {
                return Poll::Ready(());
            }
            self.waiting.replace(Some(cx.waker().clone()));
            Poll::Pending
        })
        .await;
    }
}
