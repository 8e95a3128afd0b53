//! Splits a new image into the changes for each shard.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::metadata::{Changes, Image};
use kraft_model::{NodeId, TopicPartition};

use crate::shard::command::ShardDelta;

/// Compares each image with the previous one.
pub(super) struct Publisher {
    me: NodeId,
    last: Arc<Image>,
}

impl Publisher {
    pub(super) fn new(me: NodeId) -> Publisher {
        Publisher { me, last: Arc::default() }
    }

    /// The changes for each of `shards` shards. Shards without changes are omitted.
    pub(super) fn publish(
        &mut self,
        image: Arc<Image>,
        shards: usize,
        shard_of: impl Fn(TopicPartition) -> usize,
    ) -> Vec<(usize, ShardDelta)> {
        let last = std::mem::replace(&mut self.last, Arc::clone(&image));
        let Changes { brokers, present, gone } = image.changes_since(&last, self.me);
        let mut parts: BTreeMap<usize, ShardDelta> = BTreeMap::new();
        let new_part = || ShardDelta {
            image: Arc::clone(&image),
            present: Vec::new(),
            gone: Vec::new(),
            has_skipped: false,
        };
        if !brokers.is_empty() {
            // Endpoints may have changed, so every shard needs the image.
            (0..shards).for_each(|shard| drop(parts.insert(shard, new_part())));
        }
        for id in gone {
            parts.entry(shard_of(id)).or_insert_with(new_part).gone.push(id);
        }
        for id in present {
            parts.entry(shard_of(id)).or_insert_with(new_part).present.push(id);
        }
        parts.into_iter().collect()
    }
}
