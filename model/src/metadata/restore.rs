//! Continues the metadata from a copy, after the voters have lost theirs.
//!
//! The copy may be older than the metadata that brokers have replayed. Numbers that were used since
//! then would be used a second time: two leaders in one leader epoch of a partition, two metadata
//! records at one offset, one producer id for two producers. So all growing numbers continue far
//! above any that a cluster can have reached since the copy was made.

use std::sync::Arc;

use crate::limits::MAX_EPOCH_RISE;
use crate::{Epoch, LeaderEpoch, Offset, PartitionEpoch};

use super::{Image, Partition, Record, ReplayError, Topic};

/// 10,000 records a second for three years. A broker's epoch is such an offset too.
const OFFSETS: i64 = 1_000_000_000_000;

/// One leader per minute for two years.
const LEADER_EPOCHS: i32 = 1_000_000;

/// The quorum's epoch: high enough to be new, and low enough that brokers, whose epochs are at
/// least the copy's, accept it (Q13).
const EPOCHS: i32 = MAX_EPOCH_RISE / 2;

/// 1,000 producers per second for three years.
const PRODUCER_IDS: i64 = 100_000_000_000;

impl Partition {
    /// Whether its leader epoch is later than `epoch`, and not because the metadata was restored since.
    pub fn has_gone_on_from(&self, epoch: LeaderEpoch) -> bool {
        (1..LEADER_EPOCHS / 2).contains(&self.leader_epoch.0.saturating_sub(epoch.0))
    }
}

impl Image {
    /// Whether it ends at or after `end`, and not because the metadata was restored since.
    pub fn has_gone_on_from(&self, end: Offset) -> bool {
        (0..OFFSETS / 2).contains(&self.end.since(end))
    }

    /// Replays a batch of a copied log, from `base` to `end`.
    ///
    /// # Errors
    ///
    /// If a record is invalid after those before it.
    pub fn fold(
        &mut self,
        base: Offset,
        records: &[Record],
        end: Offset,
    ) -> Result<(), ReplayError> {
        for (at, record) in (0..).zip(records) {
            self.replay(base.plus(at), record)?;
        }
        self.end = end;
        Ok(())
    }

    /// The image and the quorum epoch with which the cluster continues. The copy was made in
    /// `epoch`. `None` if there are no higher numbers.
    pub fn continue_above(mut self, epoch: Epoch) -> Option<(Image, Epoch)> {
        let epoch = Epoch(epoch.0.checked_add(EPOCHS)?);
        self.end.0 = self.end.0.checked_add(OFFSETS)?;
        self.next_producer_id = self.next_producer_id.checked_add(PRODUCER_IDS)?;
        for old in self.topics.clone().values() {
            let mut topic = Topic::clone(old);
            for (&index, &(mut partition)) in &old.partitions {
                let (leader, own) = (partition.leader_epoch.0, partition.partition_epoch.0);
                partition.leader_epoch = LeaderEpoch(leader.checked_add(LEADER_EPOCHS)?);
                partition.partition_epoch = PartitionEpoch(own.checked_add(LEADER_EPOCHS)?);
                topic.partitions.insert(index, partition);
            }
            self.topics.insert(topic.id, Arc::new(topic));
        }
        Some((self, epoch))
    }
}

#[cfg(test)]
mod tests {
    use crate::TopicId;

    use super::*;

    #[test]
    fn no_number_is_used_a_second_time() {
        let partition = Partition { leader_epoch: LeaderEpoch(7), ..Partition::default() };
        let topic = Topic { id: TopicId(1), name: "t".into(), partitions: [(0, partition)].into() };
        let mut copy = Image { end: Offset(50), next_producer_id: 1_000, ..Image::default() };
        copy.topic_ids.insert("t".into(), TopicId(1));
        copy.topics.insert(TopicId(1), Arc::new(topic));
        let (image, epoch) = copy.clone().continue_above(Epoch(3)).expect("there are numbers left");
        assert!(epoch.0 > 100_000 && image.end.0 > 1_000_000_000);
        assert!(image.next_producer_id > 1_000_000_000);
        let partition = image.topics[&TopicId(1)].partitions[&0];
        assert!(partition.leader_epoch.0 > 100_000 && partition.partition_epoch.0 > 100_000);
        assert!(copy.has_gone_on_from(Offset(40)) && !copy.has_gone_on_from(Offset(60)));
        assert!(!image.has_gone_on_from(Offset(60)) && !partition.has_gone_on_from(LeaderEpoch(9)));
        assert_eq!(copy.continue_above(Epoch(i32::MAX - 5)), None);
        // A snapshot of it replays to the same image.
        assert_eq!(Image::load(image.end, &image.records()), Ok(image));
    }
}
