//! The controller's interface, in addition to that of every coordinator.

use serde::{Deserialize, Serialize};

use crate::coordinator;
use crate::inline::Nodes;
use crate::{Incarnation, NodeId};

use super::balancing::BalancerSettings;
use super::controller::MetadataService;
use super::level::FormatLevel;
use super::request::ShrinkReason;
use super::standing::Ailment;

/// An event for this node's controller, whether it is active or not.
pub type Event = coordinator::Event<MetadataService>;

/// Something for the shell to do.
pub type Effect = coordinator::Effect<MetadataService>;

pub type Effects = Vec<Effect>;

/// News from the shell, mostly about the processes of other nodes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Notice {
    /// This process is certainly dead (docs/internals/node.md, Failure detection).
    PeerGone { broker: NodeId, incarnation: Incarnation },
    /// There is a link to this incarnation of the broker.
    Connected { broker: NodeId, incarnation: Incarnation },
    /// The link to the broker has closed. Its process may be alive or dead.
    Disconnected { broker: NodeId },
    /// This node, or one to which it has a link, runs a release that supports levels up to `newest` (K8).
    Linked { node: NodeId, newest: FormatLevel },
    /// The last link to this node has closed. Its release is remembered if it is a controller or a registered broker.
    Unlinked { node: NodeId, is_member: bool },
    /// The quorum's voters. `is_dynamic`: they are not in the configuration.
    Voters { voters: Nodes, is_dynamic: bool },
    /// `auto.balance.interval.ms` has passed (P9). It is no timer, so that a controller without a balancer has none.
    CheckBalance(BalancerSettings),
    /// H2: the other nodes work, and agree that this broker does not.
    Suspect { broker: NodeId, ailment: Ailment },
    /// H5: a suspected broker has worked for long enough.
    Recovered { broker: NodeId },
}

/// For logs and metrics: a broker was fenced or left ISRs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Fenced {
    pub broker: NodeId,
    pub reason: ShrinkReason,
}

/// The controller's timers. The shell chooses their lengths.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Timer {
    /// `broker.session.timeout.ms` since the broker's last heartbeat (B3).
    Session(NodeId),
    /// `leader.imbalance.check.interval.seconds` (P8).
    Balance,
    /// Unclean sweep (P8).
    UncleanSweep,
    /// One second. If a majority of the links closes in this time, the controller suspects its own
    /// network.
    SuspicionWindow,
    /// One minute. `PeerGone` is ignored for so long after it was wrong.
    Distrust(NodeId),
}
