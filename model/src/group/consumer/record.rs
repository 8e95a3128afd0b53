//! The records of a group of the consumer protocol.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::TopicPartition;
use crate::collect::CollectByInsert;
use crate::group::embedded::Protocol;
use crate::group::streams::{Application, Process};

/// Partitions of any topics.
pub type Partitions = BTreeSet<TopicPartition>;

/// A record of the group. `None` deletes the value.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum ConsumerRecord {
    Epoch(Option<GroupEpoch>),
    Member {
        member: String,
        subscriber: Option<Subscriber>,
    },
    AssignmentEpoch(Option<AssignmentEpoch>),
    Target {
        member: String,
        partitions: Option<Partitions>,
    },
    Current {
        member: String,
        current: Option<Current>,
    },
    Pattern {
        pattern: String,
        resolved: Option<ResolvedPattern>,
    },
    /// Makes it a streams group (S31).
    Application(Option<Application>),
    Process {
        member: String,
        process: Option<Process>,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct GroupEpoch {
    pub epoch: i32,
    /// A digest of the topics to which the members subscribe (N6); 0 if there are none.
    pub topics: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct AssignmentEpoch {
    /// The group epoch for which the targets were made.
    pub epoch: i32,
    /// When the last member left, in milliseconds since 1970 (O9).
    pub emptied: Option<i64>,
}

/// The description that a member has sent of itself.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Subscriber {
    /// The name of a static member.
    pub instance: Option<String>,
    pub rack: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub topics: BTreeSet<String>,
    /// A regular expression for more topics.
    pub pattern: Option<String>,
    /// How long the member may take to give partitions up, in milliseconds.
    pub rebalance_timeout: i32,
    /// The assignor that it prefers.
    pub assignor: Option<String>,
    /// `None` if it speaks the consumer protocol.
    pub classic: Option<ClassicMember>,
}

/// N22: what a member has that speaks the classic protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ClassicMember {
    /// In milliseconds.
    pub session_timeout: i32,
    /// In order of preference.
    pub protocols: Vec<Protocol>,
}

impl ClassicMember {
    /// Roughly its size in the log.
    pub fn size(&self) -> usize {
        self.protocols.iter().map(|own| 16 + own.name.len() + own.metadata.len()).sum()
    }
}

/// The present state of a member.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Current {
    pub epoch: i32,
    /// The epoch of the client if it has not received the last response.
    pub previous: i32,
    pub phase: MemberPhase,
    /// Its partitions, each with the epoch in which it got them.
    pub assigned: BTreeMap<TopicPartition, i32>,
    /// Partitions that it has to give up, and may still be reading.
    pub revoking: BTreeMap<TopicPartition, i32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub enum MemberPhase {
    /// It has its target, or has not seen the present one.
    #[default]
    Stable,
    /// It has to give partitions up.
    Unrevoked,
    /// It has to wait for partitions that others have.
    Unreleased,
}

/// The topics that match a regular expression.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ResolvedPattern {
    pub topics: BTreeSet<String>,
    /// The digest of the topics among which they were found.
    pub version: i64,
    /// When, in milliseconds since 1970.
    pub at: i64,
}

impl Subscriber {
    /// Roughly its size in the log and in memory.
    pub fn size(&self) -> usize {
        let others = [&self.instance, &self.rack, &self.pattern, &self.assignor];
        let others = others.into_iter().flatten().map(String::len).sum::<usize>();
        let classic = self.classic.as_ref().map_or(0, ClassicMember::size);
        self.client_id.len() + self.client_host.len() + others + texts(&self.topics) + classic
    }
}

fn texts(texts: &BTreeSet<String>) -> usize {
    texts.iter().map(|text| text.len() + 5).sum()
}

impl ConsumerRecord {
    /// An upper bound of the bytes in the log, without the group's name.
    pub fn size(&self) -> usize {
        64 + match self {
            ConsumerRecord::Epoch(_) | ConsumerRecord::AssignmentEpoch(_) => 0,
            ConsumerRecord::Application(it) => it.as_ref().map_or(0, Application::size),
            ConsumerRecord::Process { member, process } => {
                member.len() + process.as_ref().map_or(0, Process::size)
            }
            ConsumerRecord::Member { member, subscriber } => {
                member.len() + subscriber.as_ref().map_or(0, Subscriber::size)
            }
            ConsumerRecord::Target { member, partitions } => {
                member.len() + partitions.as_ref().map_or(0, bytes_of)
            }
            ConsumerRecord::Current { member, current } => {
                let partitions =
                    |it: &Current| bytes_of(it.assigned.keys()) + bytes_of(it.revoking.keys());
                member.len() + current.as_ref().map_or(0, partitions)
            }
            ConsumerRecord::Pattern { pattern, resolved } => {
                pattern.len() + resolved.as_ref().map_or(0, |it| texts(&it.topics))
            }
        }
    }
}

/// An upper bound of the bytes of sorted partitions: each topic has its id and some lengths, and each
/// partition its number and an epoch.
fn bytes_of<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> usize {
    let mut last = None;
    let bytes = partitions.into_iter().map(|partition| {
        let is_known = last.replace(partition.topic) == Some(partition.topic);
        if is_known { 8 } else { 40 }
    });
    bytes.sum()
}

impl Current {
    /// Whether it may be reading the partition.
    pub fn has(&self, partition: &TopicPartition) -> bool {
        self.assigned.contains_key(partition) || self.revoking.contains_key(partition)
    }

    /// Everything that it may be reading.
    pub fn partitions(&self) -> Partitions {
        self.assigned.keys().chain(self.revoking.keys()).copied().collect_by_insert()
    }
}
