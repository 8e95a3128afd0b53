//! A state: the broker, the processes of the clients, and the offsets that they have committed.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{Caller, JoinedMember, Partitions, Request, member_suffix};
use kraft_model::{Offset, TopicId};

use super::bounds::{Budget, Role, Wish};
use super::broker::Broker;
use super::verdict::Broken;
use crate::consumers::GROUP;
use crate::consumers::membership::Membership;
use crate::shared::Shared;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State {
    pub broker: Broker,
    pub processes: Vec<Process>,
    pub offsets: Shared<Offsets>,
    pub left: Budget,
    /// So many of the model's changes have happened.
    pub changed: usize,
    /// The last step has violated an invariant.
    pub broken: Option<Broken>,
}

/// The offsets that the group must be told.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Offsets {
    /// By the name of the topic and the partition.
    pub committed: BTreeMap<(String, i32), Committed>,
    /// When the last member left.
    pub emptied: Option<i64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Committed {
    pub topic: TopicId,
    pub offset: Offset,
    pub at: i64,
}

/// A client, and what it believes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Process {
    /// The member id that it has or will get.
    pub id: Arc<str>,
    pub life: Life,
    /// The index of its present wish, and of the one that it has sent last.
    pub wish: usize,
    pub sent_wish: usize,
    /// Its epoch or generation, and its partitions.
    pub member: Membership<Partitions>,
    pub classic: Classic,
    /// The number of its connection.
    pub connection: u64,
    /// The topics that match its pattern, on their way to the coordinator.
    pub resolution: Option<Arc<Request>>,
    pub heard: Heard,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Life {
    /// It can start.
    #[default]
    Off,
    Running,
    Ended,
}

/// What the present coordinator has received from a member, apart from what is in the log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Heard {
    /// The connection of its last heartbeat of the consumer protocol or JoinGroup request.
    pub on: Option<u64>,
    /// The same for OffsetCommit.
    pub commit_on: Option<u64>,
    /// It was asked for the list of its partitions (N13).
    pub is_asked: bool,
}

/// What only a client of the classic protocol has.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Classic {
    pub next: Next,
    pub has_id: bool,
    pub leads: bool,
    /// The members to which it has to assign partitions.
    pub members: Vec<JoinedMember>,
    /// Its request has no response yet.
    pub waits: bool,
}

/// The next request of a classic client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Next {
    #[default]
    Join,
    Sync,
    Heartbeat,
}

impl Process {
    /// The process at this place among the roles. The place is the entropy of its requests.
    pub(super) fn new(at: usize, role: &Role) -> Process {
        let id = match role.is_classic() {
            true => format!("{}{}", role.instance.unwrap_or(role.name), member_suffix(at as u64)),
            false => role.name.to_owned(),
        };
        Process { id: id.into(), ..Process::default() }
    }

    pub(super) fn is_running(&self) -> bool {
        self.life == Life::Running
    }

    pub(super) fn wish(&self, role: &Role) -> &'static Wish {
        &role.wishes[self.wish]
    }

    /// The partitions that it reads, or will read without a further response.
    pub(super) fn reads(&self) -> Partitions {
        let later = [&self.member.adopts, &self.member.follows].into_iter().flatten();
        later.chain([&self.member.owns]).flatten().copied().collect_by_insert()
    }

    pub(super) fn caller(&self, role: &Role, generation: i32) -> Caller {
        let (group, member) = (GROUP.to_owned(), self.id.to_string());
        Caller { group, member, instance: role.instance(), generation }
    }

    /// It gives up its partitions, and joins as a new member.
    pub(super) fn forget(&mut self) {
        (self.member, self.classic, self.sent_wish) = Default::default();
    }

    pub(super) fn stop(&mut self, life: Life) {
        self.forget();
        self.life = life;
    }
}
