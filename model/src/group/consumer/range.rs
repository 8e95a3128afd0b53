//! The assignor `range`: each member gets neighbouring partitions.

use crate::TopicPartition;
use crate::collect::IndirectSort;

use super::candidate::{Candidate, by_topic};
use super::record::Partitions;

/// N19: topics with the same subscribers are split at the same places, so that one member reads
/// partition 1 of all of them. Static members come first, by their names, because their ids change
/// with their processes.
pub(super) fn assign(candidates: &[Candidate<'_>]) -> Vec<Partitions> {
    let mut targets = vec![Partitions::new(); candidates.len()];
    for (topic, (partitions, mut subscribers)) in by_topic(candidates) {
        subscribers.indirect_sort_by_key(|&place| {
            let Candidate { id, instance, .. } = candidates[place];
            (instance.is_none(), instance, id)
        });
        let count = subscribers.len() as i32;
        let (least, longer) = (partitions / count, partitions % count);
        let mut next = 0;
        for (place, subscriber) in (0..).zip(subscribers) {
            let end = next + least + i32::from(place < longer);
            let own = (next..end).map(|partition| TopicPartition { topic, partition });
            targets[subscriber].extend(own);
            next = end;
        }
    }
    targets
}
