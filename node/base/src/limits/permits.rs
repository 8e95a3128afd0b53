//! The concurrency limits of one user, or of one address without a login, for work that all users share.
//!
//! The queue for such work has one or a few places for each user. So a user with thousands of requests delays its own.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::ThreadId;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep_until};

use crate::limits::fair_queue::Requester;
use crate::limits::one_at_a_time::{OneAtATime, Permit};
use crate::limits::{
    ABANDONED_REQUEST_PAUSE, CONTROLLER_TURNS, RECOMPRESSING, RECOMPRESSING_BYTES,
};

#[derive(Debug)]
pub struct Permits {
    /// For patterns and searches by time, whose cost the client chooses.
    pub slow_work: Arc<tokio::sync::Mutex<()>>,
    /// For compressed batches.
    inflating: Mutex<Vec<(ThreadId, OneAtATime)>>,
    /// For batches that their topic stores with another compression.
    pub recompressing: Arc<Semaphore>,
    /// For the coordinators of groups and transactions.
    pub requester: Requester,
    controller: Semaphore,
    /// No request is sent to the controller before.
    paused_until: Mutex<Option<Instant>>,
}

impl Default for Permits {
    fn default() -> Permits {
        Permits {
            slow_work: Arc::default(),
            inflating: Mutex::default(),
            recompressing: Arc::new(Semaphore::new(RECOMPRESSING)),
            requester: Requester::default(),
            controller: Semaphore::new(CONTROLLER_TURNS),
            paused_until: Mutex::default(),
        }
    }
}

impl Permits {
    /// Each thread decompresses one batch of the user at a time, alternating with those of other users.
    pub async fn for_inflating(&self) -> Permit {
        let thread = std::thread::current().id();
        let limit = {
            let mut limits = self.inflating.lock().unwrap_or_else(PoisonError::into_inner);
            let at = limits.iter().position(|(id, _)| *id == thread).unwrap_or_else(|| {
                limits.push((thread, OneAtATime::default()));
                limits.len() - 1
            });
            limits[at].1.clone()
        };
        limit.acquire().await
    }

    /// For a batch with this size when it is decompressed.
    pub async fn for_recompressing(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        let count = (1 + bytes / RECOMPRESSING_BYTES).min(RECOMPRESSING);
        Arc::clone(&self.recompressing).acquire_many_owned(count as u32).await.ok()
    }

    pub async fn for_controller(&self) -> ControllerPermit<'_> {
        // The semaphore is never closed.
        let _permit = self.controller.acquire().await.ok();
        while let Some(until) = self.pause() {
            sleep_until(until).await;
        }
        ControllerPermit { permits: self, _permit, is_answered: false }
    }

    /// Whether requests of the user still have effects, although its connections may be closed.
    pub fn are_in_use(&self) -> bool {
        self.requester.has_places()
            || self.controller.available_permits() < CONTROLLER_TURNS
            || self.recompressing.available_permits() < RECOMPRESSING
            || self.pause().is_some()
    }

    fn pause(&self) -> Option<Instant> {
        self.paused_until().filter(|&until| until > Instant::now())
    }

    fn paused_until(&self) -> MutexGuard<'_, Option<Instant>> {
        self.paused_until.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The controller also handles a request whose client has timed out or disconnected. So a permit that ends without a
/// response delays the user's next ones.
pub struct ControllerPermit<'a> {
    permits: &'a Permits,
    _permit: Option<SemaphorePermit<'a>>,
    pub is_answered: bool,
}

impl Drop for ControllerPermit<'_> {
    fn drop(&mut self) {
        if !self.is_answered {
            let (mut until, now) = (self.permits.paused_until(), Instant::now());
            *until = Some(until.map_or(now, |until| until.max(now)) + ABANDONED_REQUEST_PAUSE);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use futures_util::future::join_all;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_user_has_few_requests_at_the_controller_also_if_it_abandons_them() {
        let (permits, start) = (Permits::default(), Instant::now());
        for _ in 0..100 {
            permits.for_controller().await.is_answered = true;
        }
        let open = join_all((0..CONTROLLER_TURNS).map(|_| permits.for_controller())).await;
        assert!(start.elapsed().is_zero() && permits.for_controller().now_or_never().is_none());
        drop(open);
        permits.for_controller().await;
        assert_eq!(start.elapsed(), CONTROLLER_TURNS as u32 * ABANDONED_REQUEST_PAUSE);
    }
}
