//! What a replaced leader tells its clients (H6).

use std::sync::Arc;

use crate::NodeId;
use crate::metadata::{Brokers, Image, Partition};

/// The metadata for the clients of a replaced broker: its partitions have no leader if another replica could have taken over.
/// `None` if there is no such partition.
///
/// The broker's replicas must not get this image. They stay the leaders of their epochs, which is safe.
pub fn without_leaderships(image: &Image, me: NodeId) -> Option<Image> {
    let may_have_moved = |partition: &Partition| {
        partition.leader == Some(me)
            && partition.successor(me, |node| image.is_active(node)).is_some()
    };
    let mut shown: Option<Image> = None;
    for (id, partition) in image.partitions().filter(|(_, partition)| may_have_moved(partition)) {
        let topic = shown.get_or_insert_with(|| image.clone()).topics.get_mut(&id.topic)?;
        Arc::make_mut(topic)
            .partitions
            .insert(id.partition, Partition { leader: None, ..*partition });
    }
    shown
}
