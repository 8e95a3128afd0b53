//! A configuration: the clients, and what may happen to them.

use kraft_model::group::{GroupConfig, MigrationPolicy, OwnTimes};

use crate::Mutated;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ChangeModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// One for each process.
    pub roles: &'static [Role],
    /// So many of the first processes have joined and have their partitions at the start.
    pub given: usize,
    /// The topics at the start, each with its number of partitions.
    pub topics: &'static [(&'static str, i32)],
    /// These happen in their order, each at any time.
    pub changes: &'static [Change],
    pub left: Budget,
    pub policy: MigrationPolicy,
    /// The most members in the consumer protocol, and in the classic one.
    pub max_sizes: [usize; 2],
    /// If it is not 0, the group begins as an empty classic one of this generation.
    pub generation: i32,
    /// Whether clients take a while until they read other partitions.
    pub has_callbacks: bool,
    /// Whether the coordinator has another group too.
    pub has_neighbour: bool,
    /// Whether all members get their partitions before anything else happens.
    pub settles_at_once: bool,
    /// These are tried in every state.
    pub probes: &'static [Probe],
    /// The states that must be reached.
    pub reaches: &'static [Witness],
}

/// A client's program and configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Role {
    pub name: &'static str,
    pub speaks: Speaks,
    /// Processes with the same instance id start in the order of their roles, and only once.
    pub instance: Option<&'static str>,
    /// It begins with the first one, and can change to any other.
    pub wishes: &'static [Wish],
    /// A classic client that asks for its member id before it joins.
    pub asks_for_id: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Speaks {
    Consumer,
    /// The classic protocol. It gives up all partitions before it joins.
    Eager,
    /// The classic protocol. It reads its partitions while it joins.
    Cooperative,
}

/// What a member can change while it runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Wish {
    pub topics: &'static [&'static str],
    /// Names of further topics, with `|` between them.
    pub pattern: &'static str,
    pub(crate) assignor: Option<&'static str>,
    pub rack: Option<&'static str>,
    /// The rebalance timeout, in milliseconds.
    pub timeout: i32,
}

/// Something of which a coordinator receives a notice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Change {
    /// A topic with so many partitions. If there is one of this name, it was deleted, and the
    /// notice of that comes second.
    Create(&'static str, i32),
    /// The topic gets another partition.
    Grow(&'static str),
    Delete(&'static str),
    Configure(OwnTimes),
    /// A part of the retention time of offsets passes.
    Wait,
}

/// The events that may still happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Budget {
    /// Timers of running members that expire, and members that an administrator removes.
    pub removals: u8,
    pub stops: u8,
    pub wishes: u8,
    /// Responses that are lost with their connection.
    pub breaks: u8,
    pub failovers: u8,
    pub commits: u8,
}

/// Something that a state space must contain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Witness {
    Member,
    Shared,
    Replaced,
    Mixed,
    Downgraded,
    LastEpoch,
}

/// A step on a copy of a state: see the folder `probes`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Probe {
    /// Requests of former members, with other epochs, on earlier connections, or of a wrong form.
    Refusals,
    /// Commits of each member with its recent epochs.
    Commits,
    /// Requests for offsets and descriptions.
    Queries,
    /// Offsets expire at various times, and an administrator tries to delete them and the group.
    Housekeeping,
    /// Requests that other clients send in place of the next one.
    Variants,
    /// All clients take turns until nothing changes.
    Settling,
    /// Requests and groups that are too large.
    Limits,
}

impl Probe {
    pub(super) const USUAL: &[Probe] = &[
        Probe::Refusals,
        Probe::Commits,
        Probe::Queries,
        Probe::Housekeeping,
        Probe::Variants,
        Probe::Settling,
    ];
}

/// Instead of an epoch.
pub(super) const JOIN: i32 = 0;
pub(super) const LEAVE: i32 = -1;
pub(super) const PAUSE: i32 = -2;

/// The host of all clients.
pub(super) const HOST: &str = "/host";

pub(super) const PROTOCOL_TYPE: &str = "consumer";

/// The classic assignor that all clients have.
pub(super) const PROTOCOL: &str = "shared";

pub(super) const NOTHING: Budget =
    Budget { removals: 0, stops: 0, wishes: 0, breaks: 0, failovers: 0, commits: 0 };

pub(super) const T: Wish =
    Wish { topics: &["t"], pattern: "", assignor: None, rack: None, timeout: 20_000 };
pub(super) const U: Wish = Wish { topics: &["u"], ..T };
pub(super) const T_AND_U: Wish = Wish { topics: &["t", "u"], ..T };

/// Two clients of the consumer protocol, and nothing that happens to them.
pub(super) const CALM: ChangeModel = ChangeModel {
    name: "consumers-calm",
    rules: Mutated::SHIPPED,
    roles: &[Role::of("alice", Speaks::Consumer), Role::of("bob", Speaks::Consumer)],
    given: 0,
    topics: &[("t", 2)],
    changes: &[],
    left: NOTHING,
    policy: MigrationPolicy::Bidirectional,
    max_sizes: [usize::MAX; 2],
    generation: 0,
    has_callbacks: false,
    has_neighbour: false,
    settles_at_once: false,
    probes: Probe::USUAL,
    reaches: &[Witness::Shared],
};

impl Role {
    /// A client that subscribes to `t`.
    pub(super) const fn of(name: &'static str, speaks: Speaks) -> Role {
        Role { name, speaks, instance: None, wishes: &[T], asks_for_id: false }
    }

    pub(super) const fn named(self, instance: &'static str) -> Role {
        Role { instance: Some(instance), ..self }
    }

    pub(super) const fn wishing(self, wishes: &'static [Wish]) -> Role {
        Role { wishes, ..self }
    }

    pub(super) fn is_classic(&self) -> bool {
        self.speaks != Speaks::Consumer
    }

    pub(super) fn instance(&self) -> Option<String> {
        self.instance.map(str::to_owned)
    }
}

impl Wish {
    pub(super) fn topics(&self) -> Vec<String> {
        self.topics.iter().map(|&topic| topic.to_owned()).collect()
    }

    /// The session timeout of a classic client. It differs from all other times.
    pub(super) fn session_timeout(&self) -> i32 {
        self.timeout / 2
    }

    pub(super) fn contains(&self, topic: &str) -> bool {
        self.topics.contains(&topic) || matches(self.pattern, topic)
    }
}

pub(super) fn matches(pattern: &str, topic: &str) -> bool {
    pattern.split('|').any(|name| name == topic)
}

impl ChangeModel {
    /// The longest time between heartbeats is below that of a calm group, so that it has an effect.
    pub(super) fn config(&self) -> GroupConfig {
        GroupConfig {
            migration: self.policy,
            consumer_max_size: self.max_sizes[0],
            max_size: self.max_sizes[1],
            consumer_heartbeat_interval: 900,
            ..GroupConfig::default()
        }
    }

    pub(super) fn may_upgrade(&self) -> bool {
        [MigrationPolicy::Bidirectional, MigrationPolicy::Upgrade].contains(&self.policy)
    }

    pub(super) fn may_downgrade(&self) -> bool {
        [MigrationPolicy::Bidirectional, MigrationPolicy::Downgrade].contains(&self.policy)
    }
}
