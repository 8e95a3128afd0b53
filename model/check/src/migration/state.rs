//! The coordinator of a group, and one client of each protocol.

use crate::Mutated;
use crate::consumers::{Bits, Client, GROUP, IDS};
use crate::group::names;
use crate::shared::Shared;
use kraft_model::group::{ClassicGroup, ConsumerGroup, GroupCoordinator};

/// The protocol of a client, which is its name in this model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Speaks {
    Classic,
    Consumer,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    pub machine: Shared<GroupCoordinator<Mutated>>,
    pub classic: Classic,
    pub consumer: Client,
    pub left: Budget,
    /// The last step has violated an invariant that the state after it does not show.
    pub broken: Option<Broken>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Broken {
    /// The coordinator has reported it.
    Own,
    /// A client was refused because of its protocol, after which it fails.
    Refused,
}

/// A consumer of the classic protocol, and its view of the group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Classic {
    pub step: Step,
    pub has_id: bool,
    pub generation: i8,
    /// It assigns the partitions.
    pub leads: bool,
    /// The partitions that it reads.
    pub owns: Bits,
    /// Its request has no response yet.
    pub waits: bool,
    pub response: Option<Received>,
}

/// The next request of a classic client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) enum Step {
    /// Its process does not run.
    #[default]
    Off,
    Join,
    Sync,
    Heartbeat,
}

/// The part of a response that matters to a classic client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Received {
    Joined {
        generation: i8,
        leads: bool,
    },
    Assigned(Bits),
    /// Join again.
    Rebalance,
    /// Join again, without partitions.
    IllegalGeneration,
    /// Join again, as a new member.
    Unknown,
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Budget {
    /// Running members whose session ends.
    pub silences: u8,
    pub leaves: u8,
}

impl State {
    /// The group, if it speaks the consumer protocol.
    pub(crate) fn group(&self) -> Option<&ConsumerGroup> {
        self.machine.latest().consumer_group(GROUP)
    }

    /// The group, if it speaks the classic protocol.
    pub(crate) fn live(&self) -> Option<&ClassicGroup> {
        self.machine.live(GROUP)
    }

    pub(crate) fn is_member(&self, speaks: Speaks) -> bool {
        let id = id(speaks);
        let in_classic = self.live().is_some_and(|group| group.members.contains_key(&id));
        in_classic || self.group().is_some_and(|group| group.member(&id).is_some())
    }

    /// The group epoch, or the generation.
    pub(crate) fn epoch(&self) -> i32 {
        let generation = self.live().map_or(0, |group| group.generation);
        self.group().map_or(0, |group| group.epoch().epoch).max(generation)
    }
}

/// The member id of a client.
pub(super) fn id(speaks: Speaks) -> String {
    match speaks {
        Speaks::Classic => names::id(0, 0),
        Speaks::Consumer => IDS[1].to_owned(),
    }
}
