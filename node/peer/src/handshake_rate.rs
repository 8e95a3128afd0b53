//! Limits the time in which TLS handshakes with unidentified peers compute.
//!
//! ```text
//!  a step of a handshake ──▶ the queue of its address ──▶ the queue of all ──▶ pause, if over the share ──▶ compute
//! ```
//!
//! Each address has only one step in the queue of all, so addresses take turns. The limit is on time and not on a
//! number, because a client chooses the cost: each certificate that it sends can cause the check of a signature.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use kraft_base::limits::fair::Making;
use kraft_base::limits::{HANDSHAKE_BURST, HANDSHAKE_SHARE};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

type Queue = Arc<tokio::sync::Mutex<()>>;

/// The share of time for a group of addresses.
pub(super) struct HandshakeRate {
    queue: Queue,
    /// The steps so far have used the share until this time.
    used_until: Mutex<Instant>,
}

/// The access of one handshake to that share.
pub(super) struct Turns {
    rate: Arc<HandshakeRate>,
    of_address: Queue,
    has_begun: AtomicBool,
}

impl HandshakeRate {
    pub fn new() -> Arc<HandshakeRate> {
        Arc::new(HandshakeRate { queue: Queue::default(), used_until: Mutex::new(Instant::now()) })
    }

    /// `beside` is another handshake of the same address.
    pub fn turns(self: &Arc<Self>, beside: Option<&Turns>) -> Turns {
        let of_address = beside.map(|other| other.of_address.clone()).unwrap_or_default();
        Turns { rate: self.clone(), of_address, has_begun: AtomicBool::new(false) }
    }

    fn used_until(&self) -> MutexGuard<'_, Instant> {
        self.used_until.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn wait(&self) {
        let pause = self.used_until().saturating_duration_since(Instant::now() + HANDSHAKE_BURST);
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }

    /// Counts a step that has just ended, and returns its cost.
    fn charge(&self, began: Instant) -> Duration {
        // A longer step was a pause of the process.
        let cost = (began.elapsed() * HANDSHAKE_SHARE).min(HANDSHAKE_BURST);
        let mut until = self.used_until();
        *until = began.max(*until) + cost;
        cost
    }
}

impl Turns {
    /// Whether the handshake has had a turn.
    pub fn has_begun(&self) -> bool {
        self.has_begun.load(Ordering::Relaxed)
    }

    /// Runs each step of `handshake` in a turn. Its time is given back if it `is_trusted` in the end, so that many nodes
    /// can connect at once.
    pub async fn run<T>(
        &self,
        handshake: impl Future<Output = T>,
        is_trusted: impl FnOnce(&T) -> bool,
    ) -> T {
        let (mut handshake, mut cost) = (pin!(handshake), Duration::ZERO);
        // The task's own waker would not do: it also wakes for the queues, and input that arrives meanwhile would be missed.
        let input = Arc::new(Input::default());
        let waker = Waker::from(input.clone());
        loop {
            let first_of_address = self.of_address.lock().await;
            let making = Making::begin_in(self.rate.queue.clone()).await;
            self.rate.wait().await;
            self.has_begun.store(true, Ordering::Relaxed);
            let began = Instant::now();
            let step = handshake.as_mut().poll(&mut Context::from_waker(&waker));
            cost += self.rate.charge(began);
            making.end().await;
            drop(first_of_address);
            if let Poll::Ready(result) = step {
                if is_trusted(&result) {
                    *self.rate.used_until() -= cost;
                }
                return result;
            }
            input.0.notified().await;
        }
    }
}

/// Remembers that a handshake can make its next step.
#[derive(Default)]
struct Input(Notify);

impl Wake for Input {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP: Duration = Duration::from_millis(10);

    /// The time for 1,000 handshakes that compute for one `STEP` each.
    async fn time_of_many(is_trusted: bool) -> Duration {
        let (rate, start) = (HandshakeRate::new(), Instant::now());
        for _ in 0..1_000 {
            rate.turns(None).run(tokio::time::advance(STEP), |()| is_trusted).await;
        }
        start.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn handshakes_of_strangers_get_a_quarter_of_the_time() {
        assert_eq!(time_of_many(false).await.as_secs(), 39);
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_of_the_process_does_not_use_up_the_share() {
        let rate = HandshakeRate::new();
        rate.turns(None).run(tokio::time::advance(Duration::from_secs(10)), |()| false).await;
        let start = Instant::now();
        rate.turns(None).run(async {}, |()| true).await;
        assert_eq!(start.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn handshakes_of_nodes_do_not_use_up_the_share() {
        assert_eq!(time_of_many(true).await, 1_000 * STEP);
    }
}
