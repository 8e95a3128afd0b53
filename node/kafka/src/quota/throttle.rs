//! A49: the quotas of one connection, and its pause after a request above one of them.
//!
//! For a client without quotas no method reads the clock or takes a lock.

use std::cell::{Cell, Ref, RefCell};
use std::sync::Arc;
use std::time::Duration;

use kraft_model::Offset;
use kraft_model::access::Principal;
use kraft_model::metadata::Image;
use kraft_model::quota::{Limit, QuotaKind};
use tokio::time::{Instant, sleep};

use super::Usage;

pub struct Throttle {
    usage: Arc<Usage>,
    selected: RefCell<Option<Selected>>,
    /// The thread's time that the connection has used, and that is not charged yet.
    busy: Cell<Duration>,
    paused_until: Cell<Option<Instant>>,
}

/// The limits for a client id, in the metadata that ends at `end`.
struct Selected {
    end: Offset,
    client_id: Vec<u8>,
    limits: Vec<Limit>,
}

impl Throttle {
    pub fn new(usage: Arc<Usage>) -> Throttle {
        let (selected, busy, paused_until) = Default::default();
        Throttle { usage, selected, busy, paused_until }
    }

    /// Finds the limits for the next request.
    pub fn select(&self, image: &Image, user: &Principal, client_id: &[u8]) {
        let mut selected = self.selected.borrow_mut();
        if image.quotas.is_empty() {
            *selected = None;
        } else if selected
            .as_ref()
            .is_none_or(|it| it.end != image.end || it.client_id != client_id)
        {
            let limits = image.quotas.of_client(user.name(), &String::from_utf8_lossy(client_id));
            *selected = Some(Selected { end: image.end, client_id: client_id.to_vec(), limits });
        }
    }

    fn limit(&self, kind: QuotaKind) -> Option<Ref<'_, Limit>> {
        let selected = self.selected.borrow();
        Ref::filter_map(selected, |it| it.as_ref()?.limits.iter().find(|it| it.kind == kind)).ok()
    }

    pub fn has(&self, kind: QuotaKind) -> bool {
        self.limit(kind).is_some()
    }

    /// The most that the client can use at once without a pause.
    pub(crate) fn burst(&self, kind: QuotaKind) -> usize {
        self.limit(kind).map_or(usize::MAX, |limit| self.usage.burst(&limit) as usize)
    }

    /// Whether the client is above its quota, on this connection or on others.
    pub(crate) fn is_in_debt(&self, kind: QuotaKind) -> bool {
        self.debt(kind).is_some()
    }

    /// The time until the client is within its quota again.
    fn debt(&self, kind: QuotaKind) -> Option<Duration> {
        self.limit(kind).map(|limit| self.usage.take(&limit, 0.0)).filter(|it| !it.is_zero())
    }

    /// Waits until the client has no debt, unless that takes longer than `most`.
    pub(crate) async fn wait_out(&self, kind: QuotaKind, mut most: Duration) {
        while let Some(debt) = self.debt(kind).filter(|&debt| debt <= most) {
            most -= debt;
            sleep(debt).await;
        }
    }

    /// Counts an amount without a pause. A negative one is a refund.
    pub fn count(&self, kind: QuotaKind, amount: f64) {
        if let Some(limit) = self.limit(kind) {
            self.usage.take(&limit, amount);
        }
    }

    /// Counts an amount, and pauses the connection until the client's debt is paid.
    pub(crate) fn charge(&self, kind: QuotaKind, amount: f64) {
        let Some(limit) = self.limit(kind) else { return };
        let wait = self.usage.take(&limit, amount);
        if !wait.is_zero() {
            self.usage.report(&limit, wait);
            self.paused_until.set(self.paused_until.get().max(Some(Instant::now() + wait)));
        }
    }

    /// Runs `work`, and measures its time for `request_percentage`.
    pub(crate) fn timed<T>(&self, work: impl FnOnce() -> T) -> T {
        let start = self.has(QuotaKind::Request).then(Instant::now);
        let result = work();
        if let Some(start) = start {
            self.busy.set(self.busy.get() + start.elapsed());
        }
        result
    }

    /// Charges the measured time, and returns `throttle_time_ms` for a response.
    pub fn settle(&self) -> i32 {
        if self.has(QuotaKind::Request) {
            self.charge(QuotaKind::Request, self.take_busy());
        }
        let millis = self.pause().map_or(0, |pause| pause.as_micros().div_ceil(1000));
        i32::try_from(millis).unwrap_or(i32::MAX)
    }

    /// In percent of a second.
    fn take_busy(&self) -> f64 {
        self.busy.take().as_secs_f64() * 100.0
    }

    /// The time until the broker reads the connection's next request.
    pub fn pause(&self) -> Option<Duration> {
        let left = self.paused_until.get()?.saturating_duration_since(Instant::now());
        if left.is_zero() {
            self.paused_until.set(None);
            return None;
        }
        Some(left)
    }
}

/// A client with a connection for each request pays as well.
impl Drop for Throttle {
    fn drop(&mut self) {
        self.count(QuotaKind::Request, self.take_busy());
    }
}
