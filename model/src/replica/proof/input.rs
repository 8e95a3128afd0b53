//! What the proof knows of an event.

use crate::log::Extent;
use crate::replica::{
    Acks, DataLog, Event, Fetch, FetchOutcome, FetchPosition, Objection, Origin, RequestId, View,
};
use crate::traced::RecordedLog;
use crate::{ErrorCode, LeaderEpoch, NodeId, Offset, PartitionEpoch};

use super::epochs::Epochs;
use super::state::Process;

/// An event without its records. `epochs` are those of the replica's own log before the step.
pub(in crate::replica) enum Input {
    View(View),
    Append {
        request: RequestId,
        acks: Acks,
        is_mirrored: bool,
    },
    Fetch {
        fetch: Fetch,
        epochs: Epochs,
    },
    Fetched(Response),
    Objection {
        sender: Process,
        objection: Objection,
    },
    /// The controller has refused a member of the proposal with these epochs.
    Refusal {
        leader_epoch: LeaderEpoch,
        partition_epoch: PartitionEpoch,
    },
    Overruled,
    StartMoved,
    Other,
}

/// A leader's response to a fetch.
pub(in crate::replica) struct Response {
    pub(super) leader: NodeId,
    pub(super) position: FetchPosition,
    /// With the first offset of the records in their place.
    pub(super) outcome: FetchOutcome<Offset>,
    pub(super) epochs: Epochs,
}

impl Input {
    #[inline(never)]
    pub(in crate::replica) fn of<L: DataLog + RecordedLog>(
        event: &Event<L::Batch>,
        log: &L,
    ) -> Input {
        match event {
            Event::View(view) => Input::View(**view),
            &Event::Append { request, acks, origin, .. } => Input::Append {
                request,
                acks,
                is_mirrored: matches!(origin, Origin::Mirror { .. }),
            },
            &Event::Fetch(fetch) => Input::Fetch { fetch, epochs: Epochs::of(log) },
            Event::Fetched { leader, answer } => Input::Fetched(Response {
                leader: *leader,
                position: answer.position,
                outcome: answer.outcome.map(&mut |records| records.base()),
                epochs: Epochs::of(log),
            }),
            &Event::Objection { follower, broker_epoch, objection } => {
                Input::Objection { sender: Process { broker: follower, broker_epoch }, objection }
            }
            &Event::AlterPartitionResponse {
                leader_epoch,
                partition_epoch,
                answer: Some(Err(ErrorCode::IneligibleReplica)),
            } => Input::Refusal { leader_epoch, partition_epoch },
            Event::Overruled { .. } => Input::Overruled,
            Event::StartMoved(_) => Input::StartMoved,
            _ => Input::Other,
        }
    }
}
