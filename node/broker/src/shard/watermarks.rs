//! High watermarks for metrics: how a shard reports them.

use kraft_model::{Offset, TopicPartition};
use tokio::sync::oneshot;

use super::Shard;

pub(super) type Found = Vec<(TopicPartition, Offset)>;

impl Shard {
    pub(super) fn high_watermarks(
        &self,
        wanted: &[TopicPartition],
        answer: oneshot::Sender<Found>,
    ) {
        let latest = |&id: &TopicPartition| {
            let slot = self.slots.get(&id).filter(|slot| slot.usable().is_ok())?;
            Some((id, slot.replica.latest(&slot.log, None).ok()?.high_watermark))
        };
        // The receiver may have stopped waiting.
        let _ = answer.send(wanted.iter().filter_map(latest).collect());
    }
}
