//! A queue whose senders get equal times from its receiver, however many items they send and however long these take.
//!
//! The items of one [`Requester`] stay in their order.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::limits::{COORDINATOR_REQUEST_BYTES, COORDINATOR_REQUESTS};

/// After this time the next requester is served: the quantum of a deficit round robin.
const QUANTUM: Duration = Duration::from_millis(2);

/// A user, an address without a login, or the brokers themselves.
#[derive(Clone, Debug)]
pub struct Requester {
    places: Arc<Semaphore>,
    /// The places that one item takes.
    weight: u32,
}

impl Default for Requester {
    fn default() -> Requester {
        Requester { places: Arc::new(Semaphore::new(COORDINATOR_REQUESTS)), weight: 1 }
    }
}

impl Requester {
    /// The same requester, for items of this size.
    #[must_use]
    pub fn with_bytes(&self, bytes: usize) -> Requester {
        let weight = bytes.div_ceil(COORDINATOR_REQUEST_BYTES).clamp(1, COORDINATOR_REQUESTS);
        Requester { places: Arc::clone(&self.places), weight: weight as u32 }
    }

    /// Waits until the requester may have another item in the queues.
    pub async fn place(&self) -> QueueSlot {
        // The semaphore is never closed.
        let _permit = Arc::clone(&self.places).acquire_many_owned(self.weight).await.ok();
        QueueSlot { requester: self.clone(), _permit }
    }

    /// For an item that only follows an earlier one, so that it needs no limit of its own.
    pub fn extra_place(&self) -> QueueSlot {
        QueueSlot { requester: self.clone(), _permit: None }
    }

    pub(crate) fn has_places(&self) -> bool {
        self.places.available_permits() < COORDINATOR_REQUESTS
    }

    /// It is unique while the requester has a place.
    fn key(&self) -> usize {
        Arc::as_ptr(&self.places).addr()
    }
}

/// A place in a queue. It stays taken until its item is received, also if the client disconnects.
pub struct QueueSlot {
    requester: Requester,
    _permit: Option<OwnedSemaphorePermit>,
}

pub type Sender<T> = mpsc::UnboundedSender<(QueueSlot, T)>;

/// The items of one requester.
struct Lane<T> {
    items: VecDeque<(QueueSlot, T)>,
    /// The time beyond its earlier quanta. An item that takes many quanta makes it skip as many rounds.
    used: Duration,
}

pub struct FairQueue<T> {
    sent: mpsc::UnboundedReceiver<(QueueSlot, T)>,
    lanes: HashMap<usize, Lane<T>>,
    /// The requesters with items. The first one is served.
    order: VecDeque<usize>,
    /// The requester of the last item.
    last: usize,
}

impl<T> FairQueue<T> {
    pub fn new() -> (Sender<T>, FairQueue<T>) {
        let (sender, sent) = mpsc::unbounded_channel();
        let (lanes, order, last) = Default::default();
        (sender, FairQueue { sent, lanes, order, last })
    }

    /// `None` if there are no senders any more. Dropping the future loses no item.
    pub async fn next(&mut self) -> Option<T> {
        if self.order.is_empty() {
            let first = self.sent.recv().await?;
            self.add(first);
        }
        while let Ok(more) = self.sent.try_recv() {
            self.add(more);
        }
        let lane = loop {
            self.last = *self.order.front()?;
            let lane = self.lanes.get_mut(&self.last)?;
            let Some(rest) = lane.used.checked_sub(QUANTUM) else { break lane };
            lane.used = rest;
            self.order.rotate_left(1);
        };
        let (_place, item) = lane.items.pop_front()?;
        if lane.items.is_empty() {
            self.lanes.remove(&self.last);
            self.order.pop_front();
        }
        Some(item)
    }

    /// The last item took this time.
    pub fn charge(&mut self, time: Duration) {
        if let Some(lane) = self.lanes.get_mut(&self.last) {
            lane.used += time;
        }
    }

    fn add(&mut self, (place, item): (QueueSlot, T)) {
        let key = place.requester.key();
        let lane = self.lanes.entry(key).or_insert_with(|| {
            self.order.push_back(key);
            Lane { items: VecDeque::new(), used: Duration::ZERO }
        });
        lane.items.push_back((place, item));
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_flood_of_slow_requests_delays_those_of_another_user_by_one() {
        let (sender, mut queue) = FairQueue::new();
        let (greedy, modest) = (Requester::default(), Requester::default());
        for (requester, items) in [(&greedy, 0..100), (&modest, 100..103)] {
            for item in items {
                assert!(sender.send((requester.place().await, item)).is_ok());
            }
        }
        let mut received = Vec::new();
        for _ in 0..6 {
            let item = queue.next().await.expect("there are items");
            queue.charge(if item < 100 { 5 * QUANTUM } else { QUANTUM });
            received.push(item);
        }
        assert_eq!(received, [0, 100, 101, 102, 1, 2]);
    }

    #[tokio::test]
    async fn a_requester_has_a_limited_number_of_places() {
        let ((sender, mut queue), greedy) = (FairQueue::new(), Requester::default());
        for _ in 0..COORDINATOR_REQUESTS {
            assert!(sender.send((greedy.place().await, ())).is_ok());
        }
        tokio::task::yield_now().await;
        assert!(greedy.place().now_or_never().is_none());
        Requester::default().place().await;
        queue.next().await;
        greedy.place().await;
        let large = greedy.with_bytes(COORDINATOR_REQUEST_BYTES + 1);
        assert!(large.place().now_or_never().is_none(), "it needs two places");
    }
}
