//! How a consumer learns of changes in the partitions that it has stopped reading.

use std::sync::{Mutex, MutexGuard, PoisonError};

use kraft_model::TopicPartition;
use tokio::sync::Notify;

/// Shards tell it of a partition's next change, once for each time that they were asked to.
#[derive(Debug, Default)]
pub struct Watch {
    changed: Mutex<Vec<TopicPartition>>,
    told: Notify,
}

impl Watch {
    pub fn tell(&self, partition: TopicPartition) {
        self.lock().push(partition);
        self.told.notify_one();
    }

    /// The partitions that have changed since the last call.
    pub fn take(&self) -> Vec<TopicPartition> {
        std::mem::take(&mut self.lock())
    }

    /// Resolves when there is something to take.
    pub async fn changed(&self) {
        while self.lock().is_empty() {
            self.told.notified().await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<TopicPartition>> {
        self.changed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
