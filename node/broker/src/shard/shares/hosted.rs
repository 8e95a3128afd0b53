//! The share partitions with the requests that wait for them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_base::rarely::Rarely;
use kraft_model::TopicPartition;
use kraft_model::share::SharePartition;
use kraft_model::trace::Track;

use super::command::{Acknowledged, Courier, Key, Life, Tour, Waiter};

pub struct Shares {
    pub(super) hosted: BTreeMap<Key, Hosted>,
    /// Those that may have something for a waiting fetch.
    pub(super) woken: BTreeSet<Key>,
    /// Those that can go on to their next partition.
    pub(super) tours: VecDeque<Tour>,
    /// Timers that were replaced stay: a needless timeout does nothing.
    pub(super) timers: BTreeSet<(i64, Key)>,
    /// The machines count their milliseconds from here.
    began: Instant,
    /// W3: `began` was moved back by so much.
    skipped_ms: i64,
    /// The number of the last acknowledgement.
    pub(super) requests: u64,
}

pub(super) struct Hosted {
    pub machine: SharePartition,
    pub track: Option<Track>,
    pub topic: Arc<str>,
    pub courier: Courier,
    /// S22: the longest waiting first.
    pub waiters: VecDeque<Waiter>,
    pub acknowledgements: BTreeMap<u64, Acknowledged>,
    /// One read runs at a time, because each begins where the last acquisition has ended.
    pub is_reading: bool,
    /// The bytes of a record in the last read, for the size of the next one.
    pub record_bytes: usize,
    pub warning: Rarely,
    pub token: Arc<()>,
}

impl Hosted {
    pub fn life(&self, key: &Key) -> Life {
        Life { key: key.clone(), token: Arc::downgrade(&self.token) }
    }
}

impl Shares {
    pub fn new(began: Instant) -> Shares {
        let (hosted, woken, tours, timers) = Default::default();
        Shares { hosted, woken, tours, timers, began, skipped_ms: 0, requests: 0 }
    }

    /// W3: the cluster has skipped so much time in all.
    pub fn skip_to(&mut self, skipped_ms: i64) {
        let more = skipped_ms - std::mem::replace(&mut self.skipped_ms, skipped_ms);
        self.began = self
            .began
            .checked_sub(Duration::from_millis(more.max(0).unsigned_abs()))
            .unwrap_or(self.began);
    }

    /// The partition has new records, or another leader.
    pub fn changed(&mut self, id: TopicPartition) {
        if !self.hosted.is_empty() {
            let keys = self.hosted.range((id, Arc::default())..).map(|(key, _)| key);
            self.woken.extend(keys.take_while(|key| key.0 == id).cloned());
        }
    }

    pub fn next_due(&self) -> Option<Instant> {
        let timer =
            self.timers.first().map(|&(at, _)| self.began + Duration::from_millis(at as u64));
        if self.woken.is_empty() && self.tours.is_empty() { timer } else { Some(self.began) }
    }

    pub(super) fn time(&self, now: Instant) -> i64 {
        now.saturating_duration_since(self.began).as_millis() as i64
    }
}
