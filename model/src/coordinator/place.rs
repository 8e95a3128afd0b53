//! The topics of the coordinators, and which partition, and so which coordinator, a group or a
//! transactional id belongs to.

/// The topic with the state of all groups.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// T1: the topic with the state of all transactional ids.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// The partition of [`OFFSETS_TOPIC`] with the group's records. Its leader is the group's
/// coordinator.
///
/// `partitions` is the number of partitions that the topic has. The configured number may have
/// changed since.
pub fn partition_of(group: &str, partitions: usize) -> i32 {
    // Java's `hashCode`, as in Kafka.
    let hash = group.encode_utf16().fold(0i32, |hash, unit| {
        let unit = i32::from(unit);
        hash.wrapping_mul(31).wrapping_add(unit)
    });
    let partitions = i32::try_from(partitions).unwrap_or(i32::MAX).max(1);
    // The lowest number has no absolute value. Kafka uses 0 instead.
    hash.checked_abs().unwrap_or(0) % partitions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_in_the_partition_where_kafka_looks_for_it() {
        // In Java, the hash codes of these are 0, 99162322, -2147483648, -1008770331 and 1772802.
        for (group, partition) in
            [("", 0), ("hello", 22), ("polygenelubricants", 0), ("orders", 31), ("\u{1f980}", 2)]
        {
            assert_eq!(partition_of(group, 50), partition, "{group:?}");
        }
        assert_eq!(partition_of("hello", 1), 0);
        assert_eq!(partition_of("hello", 0), 0, "a topic without partitions causes no panic");
    }
}
