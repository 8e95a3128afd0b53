//! The configurations of the model, and their bounds.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

use super::state::Budget;
use super::{
    ACKNOWLEDGED, ADDED_IN_ISR, Action, DEPOSED, ELR_KEPT, FAILOVER_COMMITS, ISR_REGROWN,
    LATER_LEADER, LONGEST_LOG, MOVED, PREFERRED_AGAIN, REPEATED, Receiver, SENT_AGAIN,
    STALE_BROKER, STALE_LEADER, UNREGISTERED_LEADER, Witness,
};

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct ClusterModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub min_isr: i32,
    /// Whether no broker has replayed the creation of the partition at the start.
    pub is_fresh: bool,
    /// The partition's replicas at the start.
    pub replicas: &'static [i32],
    /// The operator's reassignments, in order. `None` cancels the one in progress.
    pub targets: &'static [Option<&'static [i32]>],
    /// The values that the operator gives min.insync.replicas, in order.
    pub min_isrs: &'static [i32],
    /// The operator's changes of that key after those, which may concern only the topic.
    pub min_isr_changes: &'static [MinIsr],
    /// The brokers that can fail, stop and restart after the opening.
    pub faulty: &'static [u8],
    /// Whether a power failure can take unflushed records. The controller assumes so in any case.
    pub loses_tails: bool,
    /// Whether a deposed controller can learn of its successor late.
    pub deposed_is_unaware: bool,
    /// Whether the producer is idempotent.
    pub is_idempotent: bool,
    /// Whether the response to a fetch can be lost.
    pub loses_responses: bool,
    /// Whether another topic on the same brokers has `min.insync.replicas=1` and unclean elections.
    pub has_neighbour: bool,
    /// The only invariant to check. `None` checks all.
    pub only: Option<&'static str>,
    pub left: Budget,
    /// Every run begins with these actions. They are ordinary steps of a counterexample.
    pub opening: &'static [Action],
    pub witnesses: &'static [Witness],
}

/// A change of min.insync.replicas.
#[derive(Clone, Copy, Debug)]
pub enum MinIsr {
    OfCluster(i32),
    OfTopic(i32),
    /// The topic's own value is deleted.
    Inherited,
}

pub(super) const ONE_RECORD: Budget = Budget {
    appends: 1,
    resends: 0,
    fences: 0,
    silences: 0,
    clean_stops: 0,
    kills: 0,
    lossy_stops: 0,
    failovers: 0,
    reassignments: 0,
    configs: 0,
    repeats: 0,
    elections: 0,
    unregistrations: 0,
};

pub(super) const NO_FAULTS: ClusterModel = ClusterModel {
    name: "cluster",
    rules: Mutated::SHIPPED,
    min_isr: 2,
    is_fresh: false,
    replicas: &[0, 1, 2],
    targets: &[],
    min_isrs: &[],
    min_isr_changes: &[],
    faulty: &[0, 1, 2],
    loses_tails: true,
    deposed_is_unaware: false,
    is_idempotent: false,
    loses_responses: false,
    has_neighbour: false,
    only: None,
    left: ONE_RECORD,
    opening: &[],
    witnesses: &[],
};

/// The controller fails over while it fences a broker and handles ISR changes. A single replica in
/// the ISR can acknowledge records.
pub const CLUSTER: ClusterModel = ClusterModel {
    replicas: &[0, 1],
    min_isr: 1,
    deposed_is_unaware: true,
    left: Budget { fences: 1, silences: 1, failovers: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, FAILOVER_COMMITS, ISR_REGROWN, STALE_LEADER, DEPOSED],
    ..NO_FAULTS
};

/// The same with three replicas and min.insync.replicas=2.
pub const FAILOVER: ClusterModel =
    ClusterModel { name: "cluster-failover", replicas: &[0, 1, 2], min_isr: 2, ..CLUSTER };

/// The controller fails over twice.
pub const FAILOVERS: ClusterModel = ClusterModel {
    name: "cluster-failovers",
    deposed_is_unaware: false,
    left: Budget { fences: 1, failovers: 2, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, FAILOVER_COMMITS, ISR_REGROWN],
    ..NO_FAULTS
};

/// The partition is reassigned while the controller fails over.
pub const REASSIGN: ClusterModel = ClusterModel {
    name: "cluster-reassign",
    replicas: &[0, 1],
    targets: &[Some(&[2, 0])],
    left: Budget { fences: 1, failovers: 1, reassignments: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, MOVED],
    ..NO_FAULTS
};

/// A reassignment is cancelled while a broker is fenced.
pub(crate) const CANCEL: ClusterModel = ClusterModel {
    name: "cluster-cancel",
    replicas: &[0, 1],
    targets: &[Some(&[0, 1, 2]), None],
    left: Budget { fences: 1, reassignments: 2, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, ELR_KEPT],
    ..NO_FAULTS
};

/// Brokers stop in an orderly way, lose power, and restart.
pub(crate) const RESTART: ClusterModel = ClusterModel {
    name: "cluster-restart",
    replicas: &[0, 1],
    left: Budget { clean_stops: 1, lossy_stops: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, ELR_KEPT, STALE_BROKER],
    ..NO_FAULTS
};

/// The same with three replicas.
pub const RESTARTS: ClusterModel =
    ClusterModel { name: "cluster-restarts", replicas: &[0, 1, 2], ..RESTART };

/// A process is killed, and a machine loses power. It can be the same one.
pub(crate) const KILLS: ClusterModel = ClusterModel {
    name: "cluster-kills",
    left: Budget { kills: 1, lossy_stops: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, ELR_KEPT],
    ..RESTART
};

/// A process is killed, and the next one too while it registers. Commits take time, because the controller can fail over.
pub const UNFINISHED: ClusterModel = ClusterModel {
    name: "cluster-unfinished",
    replicas: &[0],
    faulty: &[0],
    min_isr: 1,
    left: Budget { kills: 2, failovers: 1, ..ONE_RECORD },
    witnesses: &[REPEATED],
    ..NO_FAULTS
};

/// A broker loses power while the controller fails over.
pub(crate) const CRASHES: ClusterModel = ClusterModel {
    name: "cluster-crashes",
    left: Budget { lossy_stops: 1, failovers: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, FAILOVER_COMMITS, ISR_REGROWN],
    ..NO_FAULTS
};

/// The same with a new partition, whose replicas learn of it and of each other at different times.
pub(crate) const FRESH: ClusterModel =
    ClusterModel { name: "cluster-fresh", is_fresh: true, replicas: &[0, 1], ..CRASHES };

/// A link breaks, and a request arrives twice.
pub const REPEATS: ClusterModel = ClusterModel {
    name: "cluster-repeats",
    left: Budget { fences: 1, silences: 1, repeats: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER],
    ..NO_FAULTS
};

/// The operator changes min.insync.replicas while members leave and join the ISR.
pub(crate) const MIN_ISR: ClusterModel = ClusterModel {
    name: "cluster-min-isr",
    replicas: &[0, 1],
    min_isr: 1,
    faulty: &[0, 1],
    min_isrs: &[2, 1],
    left: Budget { fences: 1, silences: 1, configs: 2, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, ELR_KEPT],
    ..NO_FAULTS
};

/// An idempotent producer sends a record again to the present leader. That leader has the producer
/// state by replication, or from its log after a restart.
pub const PRODUCER: ClusterModel = ClusterModel {
    name: "cluster-producer",
    replicas: &[0, 1],
    is_idempotent: true,
    left: Budget { appends: 2, resends: 1, fences: 1, kills: 1, ..ONE_RECORD },
    witnesses: &[LATER_LEADER, SENT_AGAIN],
    ..NO_FAULTS
};

/// Both replicas lose power while the controller fails over, which forgets their reports (D2). No record exists that could be lost.
const OUTAGE: ClusterModel = ClusterModel {
    name: "cluster-outage",
    replicas: &[0, 1],
    left: Budget { lossy_stops: 2, failovers: 1, ..NO_RECORD },
    witnesses: &[LONGEST_LOG],
    ..NO_FAULTS
};

/// A move waits for a fenced broker. A new target drops the replica that it has added, which may be in the ISR by then.
const RETARGETED: ClusterModel = ClusterModel {
    name: "cluster-retargeted",
    targets: &[Some(&[0, 1, 2]), Some(&[0, 1])],
    faulty: &[],
    min_isr: 1,
    opening: &[Action::ExpireSession { broker: 1 }, Action::Reassign],
    witnesses: &[ADDED_IN_ISR],
    ..CANCEL
};

/// A leader is fenced, and gets its leadership back while its successor may still take records.
const PREFERRED: ClusterModel = ClusterModel {
    name: "cluster-preferred",
    replicas: &[0, 1],
    faulty: &[0],
    min_isr: 1,
    left: Budget { appends: 2, fences: 1, elections: 1, ..ONE_RECORD },
    witnesses: &[PREFERRED_AGAIN],
    ..NO_FAULTS
};

/// An operator unregisters a broker, which may still lead, while another one is fenced.
const UNREGISTERED: ClusterModel = ClusterModel {
    name: "cluster-unregistered",
    replicas: &[0, 1],
    faulty: &[0, 1],
    left: Budget { fences: 1, unregistrations: 1, ..ONE_RECORD },
    witnesses: &[UNREGISTERED_LEADER, LATER_LEADER],
    ..NO_FAULTS
};

/// A broker is fenced and one loses power, beside a topic for which the controller may elect any replica.
const NEIGHBOUR: ClusterModel = ClusterModel {
    name: "cluster-neighbour",
    replicas: &[0, 1],
    faulty: &[0, 1],
    has_neighbour: true,
    left: Budget { fences: 1, lossy_stops: 1, ..ONE_RECORD },
    witnesses: &[ELR_KEPT, LATER_LEADER],
    ..NO_FAULTS
};

/// The configurations that must hold, the quick ones first.
pub(super) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(CLUSTER, Tier::Quick),
        configuration!(REASSIGN, Tier::Full),
        configuration!(RESTART, Tier::Full),
        configuration!(PRODUCER, Tier::Full),
        configuration!(KILLS, Tier::Full),
        configuration!(UNFINISHED, Tier::Quick),
        configuration!(CANCEL, Tier::Quick),
        configuration!(REPEATS, Tier::Full),
        configuration!(MIN_ISR, Tier::Quick),
        configuration!(FAILOVERS, Tier::Quick),
        configuration!(CRASHES, Tier::Quick),
        configuration!(FRESH, Tier::Quick),
        configuration!(RETARGETED, Tier::Quick),
        configuration!(PREFERRED, Tier::Quick),
        configuration!(UNREGISTERED, Tier::Quick),
        configuration!(NEIGHBOUR, Tier::Quick),
        configuration!(OUTAGE, Tier::Full),
        configuration!(FAILOVER, Tier::Full),
        configuration!(RESTARTS, Tier::Deep),
    ]
}

/// A configuration with small bounds, for one bug.
pub(super) const fn small(left: Budget) -> ClusterModel {
    ClusterModel { left, ..NO_FAULTS }
}

const ONE_LOST: Budget = Budget { lossy_stops: 1, ..ONE_RECORD };
pub(super) const ONE_SILENT: Budget = Budget { silences: 1, ..ONE_RECORD };
pub(super) const NO_RECORD: Budget = Budget { appends: 0, ..ONE_RECORD };

/// The bug of Apache Kafka 4.3.1 (docs/internals/elr.md): the partition is reassigned to one broker, then to
/// two, and the first one stops. Only the loss of a record counts: the metadata is invalid before.
const REMOVED_REPLICA: ClusterModel = ClusterModel {
    replicas: &[0, 1],
    targets: &[Some(&[2]), Some(&[2, 0])],
    left: Budget { clean_stops: 1, reassignments: 2, ..ONE_RECORD },
    opening: &[
        Action::Reassign,
        Action::Replay { broker: 0 },
        Action::Replay { broker: 2 },
        Action::Stop { broker: 2 },
    ],
    only: Some(ACKNOWLEDGED),
    ..NO_FAULTS
};

/// One of three replicas is down, and the leader leaves.
const LEADER_LEAVES: ClusterModel = ClusterModel {
    targets: &[Some(&[2, 1])],
    left: Budget { fences: 1, lossy_stops: 1, reassignments: 1, ..ONE_RECORD },
    opening: &[
        Action::ExpireSession { broker: 1 },
        Action::Replay { broker: 0 },
        Action::Append { leader: 0 },
        Action::Fetch { follower: 2, lost: false },
        Action::Fetch { follower: 2, lost: false },
        Action::Reassign,
    ],
    ..NO_FAULTS
};

/// The leader removes broker 1 from the ISR.
const SHRINK: &[Action] = &[
    Action::FindSilent { leader: 0, follower: 1 },
    Action::Decide { leader: 0, to: Receiver::Active },
    Action::ReceiveAlterResponse { leader: 0 },
    Action::Replay { broker: 0 },
];

/// A follower returns to the ISR while a broker loses power.
const REJOINS: ClusterModel =
    ClusterModel { opening: SHRINK, ..small(Budget { silences: 1, ..ONE_LOST }) };

const TWO_REPLICAS: ClusterModel = ClusterModel { replicas: &[0, 1], ..NO_FAULTS };

/// A partition with one replica, whose broker loses power. It has no record, which any rules would lose.
const ALONE: ClusterModel = ClusterModel {
    replicas: &[0],
    min_isr: 1,
    left: Budget { appends: 0, ..ONE_LOST },
    ..NO_FAULTS
};

/// A broker stops in an orderly way, and the leader is fenced while it is down.
const BACK_FROM_THE_ELR: ClusterModel =
    ClusterModel { left: Budget { clean_stops: 1, fences: 1, ..ONE_RECORD }, ..TWO_REPLICAS };

/// A broker loses power, and the controller fails over.
pub(super) const SILENT_DEATH: ClusterModel =
    small(Budget { lossy_stops: 1, failovers: 1, ..NO_RECORD });

/// Only what clients see counts, although the metadata is often invalid before.
pub(super) const fn for_clients(model: ClusterModel) -> ClusterModel {
    ClusterModel { only: Some(ACKNOWLEDGED), ..model }
}

/// Known bugs that have an effect only where controllers, metadata and replicas meet, each with a
/// configuration that shows it.
pub(super) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(ElrOutsideReplicas, REMOVED_REPLICA),
        mutation!(ReassignBelowMinIsr, LEADER_LEAVES),
        mutation!(SkipPartitionEpoch, small(Budget { fences: 1, ..ONE_SILENT })),
        mutation!(HwOverCommittedIsr, small(ONE_SILENT)),
        mutation!(
            HwUnderMinIsr,
            ClusterModel { left: Budget { fences: 1, ..ONE_SILENT }, ..TWO_REPLICAS }
        ),
        mutation!(StaleAlterPartition, small(Budget { fences: 1, silences: 1, ..NO_RECORD })),
        mutation!(GrantBeforeRecord, MIN_ISR),
        mutation!(
            JoinBeforeEpochStart,
            ClusterModel {
                loses_responses: true,
                opening: SHRINK,
                ..small(Budget { fences: 1, ..ONE_SILENT })
            }
        ),
        mutation!(AnyBrokerEpochJoins, REJOINS),
        mutation!(ElectDeadLastLeader, ALONE),
        mutation!(ReplyBeforeCommit, small(Budget { failovers: 1, ..ONE_SILENT })),
        mutation!(KeepOverlay, small(Budget { failovers: 2, fences: 1, ..NO_RECORD })),
        mutation!(ViewWithoutRegistration, small(ONE_LOST)),
        mutation!(ForgetRegistration, UNFINISHED),
        mutation!(
            RefuseWithoutTrace,
            ClusterModel {
                opening: SHRINK,
                ..small(Budget { fences: 1, repeats: 1, ..ONE_SILENT })
            }
        ),
        mutation!(PreferredFromAnywhere, for_clients(PREFERRED)),
        mutation!(UnregisterKeepsIsr, UNREGISTERED),
        mutation!(SettingsOfFirstTopic, for_clients(NEIGHBOUR)),
        mutation!(NoSessionAfterFailover, SILENT_DEATH),
        mutation!(AppendUnderMinIsr, Survives, small(Budget { fences: 1, ..ONE_SILENT })),
        mutation!(UnfenceAtOnce, Survives, BACK_FROM_THE_ELR),
    ]
}
