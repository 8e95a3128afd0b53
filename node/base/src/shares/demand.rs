//! One ShareFetch, which the partitions of all shards fill together.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use kraft_model::share::{Acquired, Member, Settings, Want};
use kraft_model::{ErrorCode, TopicPartition};
use tokio::sync::Notify;

use crate::limits::budget::{Budget, Taken};

/// A member with a share session on this broker.
#[derive(Debug)]
pub struct Sharer {
    pub group: Arc<str>,
    pub member: Member,
    pub(super) has_left: AtomicBool,
}

impl Sharer {
    /// While this is false, the news of its leaving is still to come.
    pub fn has_left(&self) -> bool {
        self.has_left.load(Ordering::SeqCst)
    }
}

#[derive(Debug)]
pub struct Demand {
    pub sharer: Arc<Sharer>,
    pub settings: Settings,
    /// Reads reserve their memory here first.
    pub memory: Arc<Budget>,
    filling: Mutex<Filling>,
    answerable: Notify,
}

/// A partition holds its lock while it acquires, so no record is acquired for a response that has gone.
#[derive(Debug)]
pub struct Filling {
    want: Want,
    bytes: usize,
    results: BTreeMap<TopicPartition, Result<Delivery, ErrorCode>>,
}

#[derive(Debug)]
pub struct Delivery {
    /// Whole batches.
    pub bytes: Bytes,
    pub records: Vec<Acquired>,
    pub memory: Taken,
}

impl Demand {
    pub fn new(
        sharer: Arc<Sharer>,
        settings: Settings,
        memory: Arc<Budget>,
        want: Want,
        bytes: usize,
    ) -> Arc<Demand> {
        let filling = Mutex::new(Filling { want, bytes, results: BTreeMap::new() });
        Arc::new(Demand { sharer, settings, memory, filling, answerable: Notify::new() })
    }

    pub fn lock(&self) -> MutexGuard<'_, Filling> {
        self.filling.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn fail(&self, partition: TopicPartition, error: ErrorCode) {
        self.lock().results.insert(partition, Err(error));
        self.end_wait();
    }

    pub fn end_wait(&self) {
        self.answerable.notify_one();
    }

    pub async fn answerable(&self) {
        self.answerable.notified().await;
    }

    /// From now on it has no room.
    pub fn close(&self) -> BTreeMap<TopicPartition, Result<Delivery, ErrorCode>> {
        let mut filling = self.lock();
        filling.bytes = 0;
        std::mem::take(&mut filling.results)
    }
}

impl Filling {
    /// The records and bytes that still fit.
    pub fn room(&self) -> Option<(Want, usize)> {
        (self.want.records > 0 && self.bytes > 0).then_some((self.want, self.bytes))
    }

    pub fn add(&mut self, partition: TopicPartition, delivery: Delivery, is_alone: bool) {
        self.want.records -= delivery.records.iter().map(Acquired::records).sum::<i64>();
        self.want.has_others = true;
        self.bytes = if is_alone { 0 } else { self.bytes.saturating_sub(delivery.bytes.len()) };
        self.results.insert(partition, Ok(delivery));
    }
}
