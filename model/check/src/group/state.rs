//! The state of the model: the coordinator, the uncommitted end of its log, and the clients.

use crate::Mutated;
pub(super) use crate::host::Batch;
use crate::shared::Shared;
use kraft_model::Offset;
use kraft_model::group::GroupCoordinator;

/// The group of this model.
pub(super) const GROUP: &str = "g";

/// The largest number of clients.
pub(super) const CLIENTS: usize = 3;

/// A set of partitions or members, as bits.
pub(super) type Bits = u8;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub machine: Shared<GroupCoordinator<Mutated>>,
    /// The uncommitted batches.
    pub tail: Shared<Vec<Batch>>,
    pub timers: Timers,
    pub clients: [Client; CLIENTS],
    /// Requests without a response, as bits by their ids.
    pub open: u32,
    pub left: Budget,
    /// The last step has violated an invariant that the state after it does not show.
    pub broken: Option<Broken>,
}

/// A violation that is visible in a step, but not in the state after it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Broken {
    /// The coordinator has reported it.
    Own,
    /// A response to a request that is unknown or already has one.
    SecondResponse,
    /// A committed offset has fallen.
    Offset,
    /// The active coordinator has refused a repeated JoinGroup request with NOT_COORDINATOR again.
    Refused,
    /// A late request has taken the place of the static member that has sent it.
    Fenced,
}

/// The running timers of the coordinator.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Timers {
    /// A bit for each member.
    pub sessions: Bits,
    pub join: bool,
    pub quiet: bool,
    pub sync: bool,
}

/// A consumer's process, and its view of the group.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Client {
    pub phase: Phase,
    /// The number of its member id.
    pub member: Option<u8>,
    pub generation: u8,
    /// The partitions that it reads.
    pub owns: Bits,
    /// If it is the leader: the members to which it assigns partitions.
    pub leads: Bits,
    /// Its request has no response yet.
    pub waits: bool,
    pub response: Option<Received>,
    /// The number of its present connection.
    pub connection: u8,
    /// A broken connection that the coordinator has not noticed yet, with the request that may
    /// still arrive on it.
    pub lost: Option<(u8, Option<Sent>)>,
    /// The connection that a standby process has opened before all others of this client.
    pub oldest: Option<u8>,
    /// The active coordinator has refused its last request on this connection with NOT_COORDINATOR.
    pub was_refused: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Phase {
    /// Not started yet.
    #[default]
    New,
    Joins,
    Syncs,
    /// Reads its partitions.
    Works,
    /// It only sends heartbeats.
    Hangs,
    Dead,
}

/// The client's part of a request.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Sent {
    Join {
        member: Option<u8>,
    },
    Sync {
        member: u8,
        generation: u8,
        leads: Bits,
    },
    Heartbeat {
        member: u8,
        generation: u8,
    },
    /// Offsets grow with each owner and each commit.
    Commit {
        member: u8,
        generation: u8,
        partition: u8,
        offset: u8,
    },
}

/// The part of a response that matters to the client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Received {
    /// MEMBER_ID_REQUIRED: join with this member id.
    Member(u8),
    Joined {
        member: u8,
        generation: u8,
        leads: Bits,
    },
    Assigned(Bits),
    Done,
    /// REBALANCE_IN_PROGRESS: join again with the same member id.
    Rebalance,
    IllegalGeneration,
    /// UNKNOWN_MEMBER_ID: join as a new member.
    Unknown,
    /// FENCED_INSTANCE_ID: another process has replaced this one.
    Fenced,
    NotCoordinator,
}

/// The remaining part of each bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Budget {
    /// Running members whose session expires.
    pub silences: u8,
    /// Members that take longer than the rebalance timeout.
    pub delays: u8,
    pub deaths: u8,
    /// Members that hang, but send heartbeats.
    pub hangs: u8,
    /// Connections that break while a request waits for its response.
    pub breaks: u8,
    /// Requests that arrive after their connection has broken.
    pub late: u8,
    pub failovers: u8,
    /// Offsets that are committed.
    pub commits: u8,
    /// Restarts of static members.
    pub restarts: u8,
    /// Processes that replace a static member, and have connected before it.
    pub standbys: u8,
}

impl State {
    pub fn generation(&self) -> i32 {
        let stored = self.machine.latest().group(GROUP).map(|stored| stored.generation);
        let live = self.machine.live(GROUP).map(|group| group.generation);
        live.or(stored).unwrap_or_default()
    }

    /// The committed offset of a partition.
    pub fn offset(&self, partition: i32) -> Option<Offset> {
        let stored = self.machine.latest().offset(GROUP, "t", partition);
        stored.map(|stored| stored.committed.offset)
    }
}

impl Client {
    /// Whether its process runs and does more than send heartbeats.
    pub(crate) fn is_working(&self) -> bool {
        matches!(self.phase, Phase::Joins | Phase::Syncs | Phase::Works)
    }

    /// The place of one of its connections in the order in which the broker has accepted them.
    pub fn accepted(&self, connection: u8) -> u64 {
        if self.oldest == Some(connection) { 1 } else { u64::from(connection) + 2 }
    }

    /// Whether it is waiting for no response, and has none to handle.
    pub(crate) fn is_free(&self) -> bool {
        !self.waits && self.response.is_none()
    }
}
