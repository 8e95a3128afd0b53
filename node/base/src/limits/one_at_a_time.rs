//! A concurrency limit of one, for work whose cost another party chooses.
//!
//! Two in a row make a fair queue without a receiver: work waits at that of its user or address, and then at that of
//! all. So each user has one place in the second, however much it sends.

use std::sync::Arc;

use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::task::yield_now;

/// Those who wait get their permits in the order of their arrival. Clones share the limit.
#[derive(Clone, Debug, Default)]
pub struct OneAtATime(Arc<Mutex<()>>);

/// Dropping it lets the next one begin.
pub struct Permit(OwnedMutexGuard<()>);

impl OneAtATime {
    /// For long steps of clients on the calling thread: building a large response, or beginning a TLS handshake. Without
    /// it, 1,500 connections that each request all topics 64 times block the thread's partitions for many seconds.
    pub fn of_thread() -> OneAtATime {
        thread_local!(static LONG_STEPS: OneAtATime = OneAtATime::default());
        LONG_STEPS.with(OneAtATime::clone)
    }

    pub async fn acquire(self) -> Permit {
        Permit(self.0.lock_owned().await)
    }
}

impl Permit {
    /// Lets all other tasks of the thread run before the next one begins.
    pub async fn yield_and_release(self) {
        yield_now().await;
        drop(self.0);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn the_next_long_step_of_a_thread_waits_until_the_last_one_has_yielded() {
        let mut ending = pin!(OneAtATime::of_thread().acquire().await.yield_and_release());
        let mut next = pin!(OneAtATime::of_thread().acquire());
        assert!(ending.as_mut().now_or_never().is_none());
        assert!(next.as_mut().now_or_never().is_none());
        ending.await;
        next.await;
    }
}
