//! What a node tells the others at each tick (H1).

use serde::{Deserialize, Serialize};

use crate::{NodeId, Offset};

/// The time between two pulses.
pub const TICK_MS: u64 = 250;

/// A number of [ticks](TICK_MS). Each process counts its own.
pub type Ticks = u64;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Pulse {
    /// The sender's present tick.
    pub tick: Ticks,
    /// The tick in the last pulse that the sender has received from the receiver.
    pub echo: Option<Ticks>,
    pub report: Report,
    /// H6: the end of the sender's metadata, if the receiver is fenced or suspected there.
    pub set_aside_at: Option<Offset>,
}

/// What a node has observed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    /// The nodes whose echoes do not arrive in time.
    pub delayed: Vec<(NodeId, Delay)>,
    pub disk: DiskReport,
    /// H2: the node's file sets the timeout of sessions or of followers.
    pub has_own_timeouts: bool,
}

/// How long an echo or a sync has been outstanding.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Delay {
    /// Too long for a witness, and not long enough for a suspect.
    Late,
    Overdue,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub enum DiskReport {
    /// Nothing has waited for the disks for long, but nothing may have used them.
    #[default]
    Untested,
    /// A probe has synced a file in each directory since the last tick.
    Quick,
    Delayed(Delay),
}

impl Report {
    pub(super) fn delay_of(&self, node: NodeId) -> Option<Delay> {
        let found = self.delayed.iter().find(|(delayed, _)| *delayed == node);
        found.map(|&(_, delay)| delay)
    }
}

impl DiskReport {
    pub(super) fn is_delayed(self) -> bool {
        matches!(self, DiskReport::Delayed(_))
    }
}
