//! A queue whose senders get equal times from its receiver, however many items they send and however long these take.
//!
//! The items of one [`Requester`] stay in their order.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::limits::COORDINATOR_REQUESTS;

/// After this time the next requester has its turn.
const TURN: Duration = Duration::from_millis(2);

/// A user, an address without a login, or the brokers themselves.
#[derive(Clone, Debug)]
pub struct Requester(Arc<Semaphore>);

impl Default for Requester {
    fn default() -> Requester {
        Requester(Arc::new(Semaphore::new(COORDINATOR_REQUESTS)))
    }
}

impl Requester {
    /// Waits until the requester may have another item in the queues.
    pub async fn place(&self) -> Place {
        // The semaphore is never closed.
        Place { requester: self.clone(), _permit: self.0.clone().acquire_owned().await.ok() }
    }

    /// For an item that only follows an earlier one, so that it needs no limit of its own.
    pub fn extra_place(&self) -> Place {
        Place { requester: self.clone(), _permit: None }
    }

    pub fn has_places(&self) -> bool {
        self.0.available_permits() < COORDINATOR_REQUESTS
    }

    /// It is unique while the requester has a place.
    fn key(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }
}

/// A place in a queue. It stays taken until its item is received, also if the client disconnects.
pub struct Place {
    requester: Requester,
    _permit: Option<OwnedSemaphorePermit>,
}

pub type Sender<T> = mpsc::UnboundedSender<(Place, T)>;

pub struct FairQueue<T> {
    sent: mpsc::UnboundedReceiver<(Place, T)>,
    items: HashMap<usize, VecDeque<(Place, T)>>,
    /// The requesters with items. It is the turn of the first one.
    order: VecDeque<usize>,
    /// The requester of the last item, and the time that it has used in its turn.
    turn: (usize, Duration),
}

impl<T> FairQueue<T> {
    pub fn new() -> (Sender<T>, FairQueue<T>) {
        let (sender, sent) = mpsc::unbounded_channel();
        let (items, order, turn) = Default::default();
        (sender, FairQueue { sent, items, order, turn })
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
        let (last, used) = self.turn;
        if self.order.front() == Some(&last) && used >= TURN {
            self.order.rotate_left(1);
        }
        let key = *self.order.front()?;
        self.turn = (key, if key == last { used } else { Duration::ZERO });
        let items = self.items.get_mut(&key)?;
        let (_place, item) = items.pop_front()?;
        if items.is_empty() {
            self.items.remove(&key);
            self.order.pop_front();
        }
        Some(item)
    }

    /// The last item took this time.
    pub fn charge(&mut self, time: Duration) {
        self.turn.1 += time;
    }

    fn add(&mut self, (place, item): (Place, T)) {
        let key = place.requester.key();
        let items = self.items.entry(key).or_default();
        if items.is_empty() {
            self.order.push_back(key);
        }
        items.push_back((place, item));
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
            queue.charge(if item < 100 { TURN } else { TURN / 10 });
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
    }
}
