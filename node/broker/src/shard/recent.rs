//! Which logs keep their last batches in memory.

use kraft_base::limits::{RECENT_LOGS, RECENT_TIME};
use kraft_model::TopicPartition;

use super::Shard;

impl Shard {
    /// The leader is about to append.
    pub(super) fn keep_appends(&mut self, id: TopicPartition) {
        if self.recent.len() < RECENT_LOGS
            && self.slots.get_mut(&id).is_some_and(|slot| slot.log.keep_appends())
        {
            self.recent.push_back((self.now + RECENT_TIME, id));
        }
    }

    /// No timer waits for this: the next turn is soon enough.
    pub(super) fn forget_old_appends(&mut self) {
        while let Some(&(until, id)) = self.recent.front()
            && until <= self.now
        {
            self.recent.pop_front();
            if let Some(slot) = self.slots.get_mut(&id) {
                slot.log.forget_appends();
            }
        }
    }
}
