//! The records of `__consumer_offsets`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::TopicId;
use crate::producer::{Marker, Producer};

use super::consumer::ConsumerRecord;
use super::request::Committed;
use super::share::ShareRecord;

/// A record of `__consumer_offsets`. A later record replaces earlier ones with the same key, and
/// compaction may remove those at any time (G15).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Record {
    /// The members of a group of the classic protocol with their assignments. `None` deletes it.
    Group { group: String, metadata: Option<GroupMetadata> },
    /// A committed offset. `None` deletes it.
    Offset { group: String, topic: String, partition: i32, stored: Option<StoredOffset> },
    /// A record of another kind of group, which is ignored.
    Other,
    /// Something about a group of the consumer protocol.
    Consumer { group: String, record: ConsumerRecord },
    /// An offset that counts if the producer's transaction is committed (O6).
    PendingOffset {
        producer: Producer,
        group: String,
        topic: String,
        partition: i32,
        stored: StoredOffset,
    },
    /// The end of the producer's transaction.
    Ended { producer: Producer, marker: Marker },
    /// Something about a share group.
    Share { group: String, record: ShareRecord },
}

/// A generation of a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct GroupMetadata {
    /// Empty if the group has never had a member.
    pub protocol_type: String,
    pub generation: i32,
    /// `None` if there is no member. The same is true for the leader.
    pub protocol: Option<String>,
    pub leader: Option<String>,
    /// When the group entered this state, in milliseconds since 1970. `None` in the oldest records.
    pub since: Option<i64>,
    /// By member id.
    pub members: BTreeMap<String, StoredMember>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct StoredMember {
    pub instance: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub session_timeout: i32,
    pub rebalance_timeout: i32,
    /// The member's metadata for the group's protocol, such as the topics to which it subscribes.
    #[serde(with = "serde_bytes")]
    pub subscription: Vec<u8>,
    #[serde(with = "serde_bytes")]
    pub assignment: Vec<u8>,
}

/// A committed offset with its times, in milliseconds since 1970.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct StoredOffset {
    pub committed: Committed,
    /// Zero if it is unknown.
    pub topic_id: TopicId,
    pub at: i64,
    /// The time at which it expires, if the request had a retention time.
    pub expires: Option<i64>,
}

impl StoredOffset {
    /// Whether the offset belongs to this topic, as far as is known. A deleted topic may have had
    /// the same name.
    pub fn is_of(&self, topic: TopicId) -> bool {
        self.topic_id == topic || self.topic_id.is_zero() || topic.is_zero()
    }
}

impl Record {
    /// Roughly the size of the record in the log, in bytes.
    pub fn size(&self) -> usize {
        match self {
            Record::Group { group, metadata } => {
                group.len() + metadata.as_ref().map_or(0, GroupMetadata::size)
            }
            Record::Offset { group, topic, stored, .. } => {
                let text = stored.as_ref().map_or(0, |stored| stored.committed.metadata.len());
                64 + group.len() + topic.len() + text
            }
            Record::PendingOffset { group, topic, stored, .. } => {
                64 + group.len() + topic.len() + stored.committed.metadata.len()
            }
            Record::Ended { .. } => 64,
            Record::Other => 0,
            Record::Share { group, record } => group.len() + record.size(),
            Record::Consumer { group, record } => group.len() + record.size(),
        }
    }
}

impl GroupMetadata {
    /// Roughly the size in the log, in bytes.
    fn size(&self) -> usize {
        let members = self.members.iter().map(|(id, it)| {
            let names = id.len() + it.client_id.len() + it.client_host.len();
            let instance = it.instance.as_ref().map_or(0, String::len);
            32 + names + instance + it.subscription.len() + it.assignment.len()
        });
        let names = self.protocol.iter().chain(&self.leader).map(String::len);
        64 + self.protocol_type.len() + names.chain(members).sum::<usize>()
    }
}
