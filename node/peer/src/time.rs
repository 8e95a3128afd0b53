//! The messages by which nodes find the time of the cluster (W1), and their form in frames.
//!
//! They share the frames of DescribeQuorum. A high bit of the id names the clock, and the low bits are the time of sending.
//! The response is a view without voters, whose only observer is the sender.

use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_model::time::Time;
use kraft_model::{DirectoryId, NodeId, Offset};

/// The bits in the ids. Those of DescribeQuorum itself count from 0.
const WALL_CLOCK: u64 = 1 << 62;
const CLUSTER_TIME: u64 = 1 << 61;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Clock {
    /// The receiver's own, for which the active controller asks.
    Wall,
    /// The result of the active controller's poll, for which the other nodes ask.
    Cluster,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeRequest {
    pub clock: Clock,
    /// The sender's monotonic time.
    pub sent_ms: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeResponse {
    pub request: TimeRequest,
    pub time: Time,
    pub sender: NodeId,
    pub directory: DirectoryId,
    pub is_controller: bool,
}

impl TimeRequest {
    pub(crate) fn id(self) -> u64 {
        let bit = match self.clock {
            Clock::Wall => WALL_CLOCK,
            Clock::Cluster => CLUSTER_TIME,
        };
        bit | self.sent_ms.unsigned_abs()
    }

    /// `None` if the frame with this id is about the quorum.
    pub(crate) fn of_id(id: u64) -> Option<TimeRequest> {
        let clock = match id & (WALL_CLOCK | CLUSTER_TIME) {
            0 => return None,
            CLUSTER_TIME => Clock::Cluster,
            _ => Clock::Wall,
        };
        Some(TimeRequest { clock, sent_ms: (id % CLUSTER_TIME) as i64 })
    }
}

impl TimeResponse {
    pub(crate) fn view(self) -> QuorumView {
        let sender = VoterView {
            id: self.sender,
            directory: self.directory,
            end: Offset(-1),
            last_fetch_ms: self.time.ms,
            last_caught_up_ms: self.time.confirmed().unwrap_or(-1),
            controller: self.is_controller,
            endpoints: Vec::new(),
        };
        QuorumView { observers: vec![sender], ..QuorumView::default() }
    }

    /// `None` if the view lacks the sender.
    pub(crate) fn of_view(request: TimeRequest, view: &QuorumView) -> Option<TimeResponse> {
        let sender = view.observers.first()?;
        Some(TimeResponse {
            request,
            time: Time { ms: sender.last_fetch_ms, is_confirmed: sender.last_caught_up_ms >= 0 },
            sender: sender.id,
            directory: sender.directory,
            is_controller: sender.controller,
        })
    }
}
