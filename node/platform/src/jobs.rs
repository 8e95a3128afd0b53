//! Threads for work that waits for a disk or takes long.

use std::io;
use std::thread;

use tokio::task::{JoinHandle, spawn_blocking as spawn_on_thread};

use super::{is_replaced, replaced};

/// Runs `work` on one of the runtime's threads for blocking work.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    match replaced(|platform| platform.job_delay()) {
        None => spawn_on_thread(work),
        Some(delay) => tokio::spawn(async move {
            if !delay.is_zero() {
                tokio::time::sleep(delay).await;
            }
            work()
        }),
    }
}

/// Runs `work` on a thread of its own.
pub fn spawn_thread(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    if is_replaced() {
        drop(spawn_blocking(work));
        return Ok(());
    }
    thread::Builder::new().name(name.to_owned()).spawn(work).map(drop)
}
