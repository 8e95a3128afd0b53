//! The configurations of the model, and their bounds.

use crate::{Configuration, Mutated, Tier, configuration};
use kraft_model::limits::Limit;
use kraft_model::metadata::partition::Policy;
use kraft_model::metadata::{ControllerDefaults, Image, Partition};
use kraft_model::{ClusterId, TopicPartition};

use super::state::{Budget, Witness};

pub(super) const CLUSTER: ClusterId = ClusterId(1);

/// A topic's partitions, each with its replicas in order.
type Assignments = &'static [&'static [i32]];

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub topics: &'static [Assignments],
    /// Partitions that are reassigned at the start, so that the partitions of a topic have
    /// different numbers of replicas.
    pub moved: &'static [(u8, &'static [i32])],
    /// The cluster's min.insync.replicas, and the values that the first topic can get.
    pub min_isr: i32,
    pub min_isrs: &'static [i32],
    /// The possible reassignments: a partition and its new replicas.
    pub targets: &'static [(u8, &'static [i32])],
    /// Whether fenced brokers send heartbeats before they have replayed their registration.
    pub early_beats: bool,
    /// Whether nothing is committed at the start, and the first leader's first records are
    /// uncommitted. Otherwise brokers and topics exist.
    pub is_fresh: bool,
    /// The largest number of uncommitted batches. With 0 they are committed at once.
    pub lag: usize,
    /// Whether only lost records count as violations, so that a counterexample reaches the loss.
    pub only_losses: bool,
    /// Whether offsets and epochs are not renumbered, as in a counterexample.
    pub exact: bool,
    pub left: Budget,
    /// The conditions that some state must meet.
    pub witnesses: &'static [Witness],
}

impl ControllerModel {
    pub fn partitions(&self) -> usize {
        self.topics.iter().map(|partitions| partitions.len()).sum()
    }

    pub(crate) fn topic_name(topic: usize) -> &'static str {
        ["orders", "payments"][topic]
    }

    /// The partition's id, if its topic exists.
    pub fn id(&self, image: &Image, at: usize) -> Option<TopicPartition> {
        let (topic, partition) = self.place(at);
        let topic = image.topic_named(Self::topic_name(topic))?.id;
        Some(TopicPartition { topic, partition })
    }

    pub fn partition<'a>(&self, image: &'a Image, at: usize) -> Option<&'a Partition> {
        image.partition(self.id(image, at)?)
    }

    /// The partition's topic, and its number in the topic.
    pub fn place(&self, mut at: usize) -> (usize, i32) {
        let mut topic = 0;
        while at >= self.topics[topic].len() {
            at -= self.topics[topic].len();
            topic += 1;
        }
        (topic, at as i32)
    }

    /// `min.insync.replicas` of the partition's topic.
    pub fn min_isr(&self, image: &Image, at: usize) -> i32 {
        if self.min_isrs.is_empty() {
            return self.min_isr;
        }
        let default = Policy { min_isr: self.min_isr, unclean: false };
        image.policy(Self::topic_name(self.place(at).0), default).min_isr
    }

    pub(crate) fn defaults(&self) -> ControllerDefaults {
        ControllerDefaults { min_insync_replicas: self.min_isr, ..Default::default() }
    }
}

pub(super) const NO_EVENTS: Budget = Budget {
    fences: 0,
    clean_stops: 0,
    outages: 0,
    losses: 0,
    new_disks: 0,
    shutdowns: 0,
    registrations: 0,
    unregistrations: 0,
    proposals: 0,
    unclean: 0,
    reassignments: 0,
    cancels: 0,
    deletions: 0,
    configs: 0,
    producers: 0,
    failovers: 0,
    closed_links: 0,
};

/// One partition on three brokers, without faults.
pub(super) const NO_FAULTS: ControllerModel = ControllerModel {
    name: "controller",
    // These brokers have no logs to report. The families `replica`, `cluster` and `damage` compare logs.
    rules: Mutated::KAFKA,
    topics: &[&[&[1, 2, 3]]],
    moved: &[],
    min_isr: 2,
    min_isrs: &[],
    targets: &[],
    early_beats: false,
    is_fresh: false,
    lag: 0,
    only_losses: false,
    exact: false,
    left: NO_EVENTS,
    witnesses: &[],
};

/// Brokers stop, are fenced and shut down, and leaders change their ISRs.
pub const LIFE: ControllerModel = ControllerModel {
    topics: &[&[&[1, 2, 3], &[2, 3, 1]]],
    moved: &[(1, &[2, 3])],
    early_beats: true,
    left: Budget { fences: 1, clean_stops: 1, shutdowns: 1, proposals: 1, ..NO_EVENTS },
    witnesses: &[
        Witness::Grew,
        Witness::ShutDown,
        Witness::ElectedFromElr,
        Witness::StaleRefused,
        Witness::IneligibleRefused,
    ],
    ..NO_FAULTS
};

/// Replicas lose records, ELR members are elected, and min.insync.replicas changes.
pub const ELR: ControllerModel = ControllerModel {
    name: "controller-elr",
    min_isrs: &[1, 2, 3],
    left: Budget { fences: 2, losses: 1, proposals: 1, configs: 1, unclean: 1, ..NO_EVENTS },
    witnesses: &[
        Witness::Grew,
        Witness::ElectedFromElr,
        Witness::ElectedUncleanly,
        Witness::ElrCleared,
        Witness::Lost,
    ],
    ..NO_FAULTS
};

/// The same with more brokers down at once, until only the last leader is left.
pub(crate) const ELR_WIDE: ControllerModel = ControllerModel {
    name: "controller-elr-wide",
    left: Budget {
        fences: 2,
        outages: 1,
        losses: 1,
        proposals: 1,
        configs: 1,
        unclean: 1,
        ..NO_EVENTS
    },
    witnesses: &[
        Witness::Grew,
        Witness::ElectedFromElr,
        Witness::ElectedLast,
        Witness::ElectedUncleanly,
        Witness::ElrCleared,
        Witness::Lost,
    ],
    ..ELR
};

/// Reassignments that complete, are reverted or are cancelled while brokers are fenced.
pub const REASSIGN: ControllerModel = ControllerModel {
    name: "controller-reassign",
    topics: &[&[&[1, 2]]],
    targets: &[(0, &[3]), (0, &[3, 1]), (0, &[2, 3])],
    left: Budget { fences: 1, proposals: 2, reassignments: 2, cancels: 1, ..NO_EVENTS },
    witnesses: &[Witness::Reassigned, Witness::Cancelled],
    ..NO_FAULTS
};

/// The same with brokers that lose records.
pub(crate) const REASSIGN_WIDE: ControllerModel = ControllerModel {
    name: "controller-reassign-wide",
    left: Budget { losses: 1, ..REASSIGN.left },
    witnesses: &[Witness::Reassigned, Witness::Cancelled, Witness::ElectedFromElr, Witness::Lost],
    ..REASSIGN
};

/// The controller fails over with up to two uncommitted batches.
pub const FAILOVER: ControllerModel = ControllerModel {
    name: "controller-failover",
    lag: 2,
    left: Budget { fences: 1, clean_stops: 1, proposals: 1, failovers: 1, ..NO_EVENTS },
    witnesses: &[Witness::TailDropped, Witness::TailKept, Witness::Grew, Witness::StaleRefused],
    ..NO_FAULTS
};

/// Blocks of producer ids depend on no partition, only on the broker's epoch and on what a failover
/// keeps.
const PRODUCER_IDS: ControllerModel = ControllerModel {
    name: "controller-producer-ids",
    left: Budget { clean_stops: 1, producers: 2, failovers: 1, ..NO_EVENTS },
    witnesses: &[Witness::TailDropped, Witness::TailKept],
    ..FAILOVER
};

/// Both together, with more requests in flight.
pub(crate) const FAILOVER_WIDE: ControllerModel = ControllerModel {
    name: "controller-failover-wide",
    left: Budget { registrations: 1, producers: 1, ..FAILOVER.left },
    ..FAILOVER
};

/// A new cluster whose controller fails over before the first records are committed.
pub(crate) const FRESH: ControllerModel = ControllerModel {
    name: "controller-fresh",
    topics: &[&[&[1, 2]]],
    is_fresh: true,
    lag: 2,
    left: Budget { failovers: 2, ..NO_EVENTS },
    witnesses: &[Witness::TailDropped, Witness::TailKept],
    ..NO_FAULTS
};

/// Topics are deleted and created again, and brokers are unregistered and replaced.
pub const TOPICS: ControllerModel = ControllerModel {
    name: "controller-topics",
    topics: &[&[&[1, 2]], &[&[2, 3, 1]]],
    left: Budget {
        fences: 1,
        new_disks: 1,
        unregistrations: 1,
        proposals: 1,
        deletions: 1,
        ..NO_EVENTS
    },
    witnesses: &[Witness::NewTopic, Witness::Duplicate, Witness::StaleRefused],
    ..NO_FAULTS
};

/// Links close, and processes are considered dead, rightly or wrongly.
pub(crate) const LIVENESS: ControllerModel = ControllerModel {
    name: "controller-liveness",
    left: Budget { fences: 2, clean_stops: 1, closed_links: 1, ..NO_EVENTS },
    witnesses: &[Witness::Doubted, Witness::ElectedFromElr],
    ..NO_FAULTS
};

const SMALL_BATCHES: Mutated = Mutated::KAFKA.lowering(Limit::RecordsPerBatch);

/// A lower min.insync.replicas for the first topic ends more ELRs than a batch can name. That of the second topic still counts.
pub(super) const MANY_ELRS: ControllerModel = ControllerModel {
    name: "controller-many-elrs",
    rules: SMALL_BATCHES,
    topics: &[&[&[1, 2, 3], &[2, 3, 1]], &[&[3, 1, 2]]],
    min_isrs: &[1],
    left: Budget { fences: 2, configs: 1, ..NO_EVENTS },
    witnesses: &[Witness::ElrCleared],
    ..NO_FAULTS
};

/// The same in one topic, whose last partition has fewer replicas. With a minimum of 2 its ELR may still count.
const MIXED_ELRS: ControllerModel = ControllerModel {
    name: "controller-mixed-elrs",
    topics: &[&[&[1, 2, 3], &[2, 3, 1], &[3, 1, 2]]],
    moved: &[(2, &[1, 2])],
    min_isr: 3,
    min_isrs: &[1, 2],
    left: Budget { fences: 1, configs: 1, ..NO_EVENTS },
    ..MANY_ELRS
};

/// The changes for one broker take two batches, and the controller fails over between them.
const SPLIT_DECISIONS: ControllerModel = ControllerModel {
    name: "controller-split-decisions",
    rules: SMALL_BATCHES,
    topics: &[&[&[1, 2, 3], &[2, 3, 1]]],
    lag: 2,
    left: Budget { fences: 1, losses: 1, failovers: 1, ..NO_EVENTS },
    witnesses: &[Witness::TailDropped, Witness::TailKept],
    ..NO_FAULTS
};

/// The configurations that must hold, the quick ones first.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(LIFE, Tier::Quick),
        configuration!(ELR, Tier::Quick),
        configuration!(REASSIGN, Tier::Quick),
        configuration!(FAILOVER, Tier::Quick),
        configuration!(PRODUCER_IDS, Tier::Quick),
        configuration!(FRESH, Tier::Quick),
        configuration!(MANY_ELRS, Tier::Quick),
        configuration!(MIXED_ELRS, Tier::Quick),
        configuration!(SPLIT_DECISIONS, Tier::Quick),
        configuration!(TOPICS, Tier::Full),
        configuration!(LIVENESS, Tier::Quick),
        configuration!(ELR_WIDE, Tier::Full),
        configuration!(REASSIGN_WIDE, Tier::Full),
        configuration!(FAILOVER_WIDE, Tier::Full),
    ]
}
