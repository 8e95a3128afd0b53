//! Prevents one client from taking all of a thread's time: each thread builds one large response at
//! a time, and runs all its other tasks between two of them. Without this, 1,500 connections that
//! each request all topics 64 times block the thread's partitions for many seconds. The steps of TLS
//! handshakes take turns in the same way.

use std::sync::Arc;

use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::task::yield_now;

thread_local! {
    static MAKING: Arc<Mutex<()>> = Arc::default();
}

/// The right to build such a response now.
pub struct Making(OwnedMutexGuard<()>);

impl Making {
    pub async fn begin() -> Making {
        Making::begin_in(MAKING.with(Arc::clone)).await
    }

    /// The same in another queue than that of the thread's clients.
    pub async fn begin_in(queue: Arc<Mutex<()>>) -> Making {
        Making(queue.lock_owned().await)
    }

    /// Lets all other tasks of the thread run before the next one starts.
    pub async fn end(self) {
        yield_now().await;
        drop(self.0);
    }
}
