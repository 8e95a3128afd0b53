//! The interface of the broker machine.

use serde::{Deserialize, Serialize};

use crate::metadata::{BrokerHeartbeat, HeartbeatReply};
use crate::{BrokerEpoch, ErrorCode, NodeId, Offset};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Event {
    /// The process has started: the logs are recovered, and the listeners are bound.
    Started,
    /// The active controller, or `None` if it is unknown.
    Controller(Option<NodeId>),
    /// The response to [`Effect::Register`] or [`Effect::RepeatRegistration`]. `None` if the request failed.
    RegisterResponse(Option<Result<BrokerEpoch, ErrorCode>>),
    /// The response to [`Effect::Heartbeat`]. `None` if the request failed.
    HeartbeatResponse(Option<Result<HeartbeatReply, ErrorCode>>),
    /// The broker has replayed the metadata up to `end`. `fenced` is the broker's own state there,
    /// or `None` if its present epoch is not registered.
    Metadata {
        end: Offset,
        fenced: Option<bool>,
    },
    /// The process should stop in an orderly way (SIGTERM).
    Stop,
    Timeout(Timer),
    /// [`Effect::StorePreviousEpoch`] is done.
    PreviousEpochStored,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect {
    /// Register with the active controller. The shell adds the contents of the request.
    Register,
    /// The same, with the incarnation of the earlier process that has ended while it registered (L6).
    RepeatRegistration,
    /// Store this epoch as the previous one, and this process as the one that registers now.
    StorePreviousEpoch(BrokerEpoch),
    Heartbeat(BrokerHeartbeat),
    SetTimer(Timer),
    CancelTimer(Timer),
    /// The broker is registered with this epoch. Fetch and AlterPartition requests contain it from
    /// now on.
    Registered(BrokerEpoch),
    /// The broker was unfenced for the first time. It has replayed its own registration, so logs
    /// without a partition in the metadata belong to no partition of this broker.
    Unfenced,
    /// The controlled shutdown is complete: flush the logs, write the clean-shutdown file with this
    /// epoch, and exit with 0 (L6).
    Exit(BrokerEpoch),
    /// Exit without a controlled shutdown, because it took too long or the broker is not
    /// registered. Do the same as for [`Effect::Exit`], with this epoch if there is one. The
    /// leaders have not moved, but all records are flushed.
    ExitUncontrolled(Option<BrokerEpoch>),
    /// The controller will never accept this broker. The process must stop with an error message.
    Refused(ErrorCode),
}

pub type Effects = Vec<Effect>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// The next request, usually a heartbeat: after `broker.heartbeat.interval.ms`, or sooner.
    Heartbeat { soon: bool },
    /// Repeat a request that was refused or has failed.
    Retry,
    /// The controller has not answered a request.
    RequestTimeout,
    /// A controlled shutdown has taken too long.
    Shutdown,
    /// During a controlled shutdown no controller has answered for too long.
    ControllerTimeout,
}
