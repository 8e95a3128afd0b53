//! Brokers that were fenced recently, which Metadata responses still contain.
//!
//! Kafka lists a dead broker until its session ends, kraft fences it at once. If one Metadata
//! response both removes the old leader and names the new one, librdkafka closes the old connection
//! first and finds the new leader a second later. A fenced broker in the list misleads no client:
//! it leads no partition, and is in no ISR.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use kraft_model::NodeId;
use kraft_model::metadata::{Broker, Image};

/// When this process saw each broker become fenced. Shared by all connections.
#[derive(Clone, Debug)]
pub struct RecentlyFenced {
    since: Arc<Mutex<BTreeMap<NodeId, Instant>>>,
    /// `broker.session.timeout.ms`: as long as Kafka would list the broker.
    lasts: Duration,
}

impl RecentlyFenced {
    pub fn new(session_timeout: Duration) -> RecentlyFenced {
        RecentlyFenced { since: Arc::default(), lasts: session_timeout }
    }

    /// Finds brokers that are fenced in `after` and were not in `before`.
    pub fn compare(&self, before: &Image, after: &Image, now: Instant) {
        let mut since = self.since.lock().unwrap_or_else(PoisonError::into_inner);
        let is_fenced = |id: &NodeId| after.brokers.get(id).is_some_and(|broker| broker.fenced);
        since.retain(|id, at| is_fenced(id) && now.duration_since(*at) < self.lasts);
        let served = before.brokers.values().filter(|broker| !broker.fenced);
        let fenced = served.map(|broker| broker.id).filter(is_fenced);
        since.extend(fenced.map(|id| (id, now)));
    }

    /// Whether Metadata responses contain the broker: it is unfenced, or was until recently.
    pub fn lists(&self, broker: &Broker, now: Instant) -> bool {
        if !broker.fenced {
            return true;
        }
        let since = self.since.lock().unwrap_or_else(PoisonError::into_inner);
        since.get(&broker.id).is_some_and(|at| now.duration_since(*at) < self.lasts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SESSION: Duration = Duration::from_secs(9);

    fn image(fenced: bool) -> Image {
        let broker = Broker {
            id: NodeId(4),
            epoch: kraft_model::BrokerEpoch(1),
            incarnation: kraft_model::Incarnation(1),
            endpoints: Vec::new(),
            features: Vec::new(),
            rack: None,
            directories: Vec::new(),
            fenced,
            in_controlled_shutdown: false,
        };
        let mut image = Image::default();
        image.brokers.insert(broker.id, Arc::new(broker));
        image
    }

    fn lists(recent: &RecentlyFenced, image: &Image, now: Instant) -> bool {
        recent.lists(&image.brokers[&NodeId(4)], now)
    }

    #[test]
    fn a_broker_is_listed_for_a_session_after_it_was_fenced_and_no_longer() {
        let (recent, start) = (RecentlyFenced::new(SESSION), Instant::now());
        let (served, fenced) = (image(false), image(true));
        recent.compare(&Image::default(), &fenced, start);
        assert!(!lists(&recent, &fenced, start), "it never served");
        recent.compare(&fenced, &served, start);
        assert!(lists(&recent, &served, start));
        recent.compare(&served, &fenced, start);
        assert!(lists(&recent, &fenced, start + SESSION / 2));
        assert!(!lists(&recent, &fenced, start + SESSION));
        recent.compare(&fenced, &fenced, start + SESSION / 2);
        assert!(!lists(&recent, &fenced, start + SESSION), "its time began when it was fenced");
    }
}
