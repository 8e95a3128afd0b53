//! The bounds of a configuration.

use crate::Mutated;

use super::Action;

/// The bounds of a configuration. Faults are counted over the whole run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bounds {
    /// The configuration's name.
    pub name: &'static str,
    pub rules: Mutated,
    /// The last epoch in which a leader can be elected. The first is 1.
    pub epochs: u8,
    /// Records that leaders append, without the LeaderChange records.
    pub records: u8,
    /// Crashes. Each loses any part of the unflushed writes.
    pub crashes: u8,
    /// Expired timers of elections, fetches and leaders, or [`ANY_NUMBER`].
    pub timeouts: u8,
    /// Broken connections.
    pub breaks: u8,
    /// Messages that are lost although their connection does not break.
    pub losses: u8,
    /// Messages that arrive twice. The copy comes after all other messages on the connection.
    pub duplicates: u8,
    /// Times that a follower considers its leader dead, rightly or wrongly.
    pub peers_gone: u8,
    /// Times that a node receives a description of the quorum that does not list it as a voter. It may be old or wrong.
    pub descriptions: u8,
    /// Leaders that are asked to resign.
    pub resigns: u8,
    /// Snapshots that nodes write.
    pub snapshots: u8,
    /// Network partitions, of any kind in [`super::NetworkPartition`].
    pub partitions: u8,
    /// Requests to add a voter, and to remove one.
    pub adds: u8,
    pub removes: u8,
    /// Lost disks. The node restarts with an empty one.
    pub wipes: u8,
    /// Restarts at which a node finds damage in its log, and gives up the records from there on.
    pub damages: u8,
    /// Whether a node from outside the cluster sends any messages, any number of times.
    pub strangers: bool,
    /// Messages in the name of a voter that has not sent them. With these, the only invariant is
    /// that no node stops: see `super::claims`.
    pub lies: u8,
    /// How many nodes are observers at the start. `None` for a static quorum, whose voters are in
    /// the configuration.
    pub observers: Option<u8>,
    /// The first actions, which lead to the interesting states.
    pub prologue: &'static [Action],
    /// The nodes whose election timers can expire, a bit for each.
    pub candidates: u8,
    pub delivery: Delivery,
    pub reductions: Reductions,
    /// Check that no leader is replaced without need.
    pub checks_stability: bool,
    /// Check that at most one voter set is uncommitted. Off in a configuration that looks for the
    /// consequences of two.
    pub checks_voter_sets: bool,
    /// Check that any majority of the committed voters can elect one of its members.
    pub checks_electability: bool,
    /// Check that each follower reaches the leader's log once the faults have ended.
    pub checks_catching_up: bool,
}

/// Which equivalent states and orders are visited only once. The arguments are in
/// [`crate::quorum`]; a test compares the results with and without each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reductions {
    /// Visit one of all states that differ only in the names of the nodes.
    pub(crate) symmetry: bool,
    /// Nothing else happens while a node stores its epoch and vote.
    pub(crate) atomic_stores: bool,
    /// Drop responses that their receivers will ignore.
    pub(crate) ignored_responses: bool,
    /// After the last crash, writes are on disk at once.
    pub(crate) immediate_flushes: bool,
}

impl Reductions {
    pub const ALL: Reductions = Reductions {
        symmetry: true,
        atomic_stores: true,
        ignored_responses: true,
        immediate_flushes: true,
    };

    pub const NONE: Reductions = Reductions {
        symmetry: false,
        atomic_stores: false,
        ignored_responses: false,
        immediate_flushes: false,
    };
}

/// No bound: the number of states stays finite without one.
pub const ANY_NUMBER: u8 = u8::MAX;

/// How messages are delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Delivery {
    /// Requests and responses arrive in the order in which they were sent on their connection, as
    /// with TCP.
    InOrder,
    /// Requests and responses arrive in any order.
    AnyOrder,
    /// Requests arrive at once. Responses arrive later and in order; a newer one replaces an older
    /// one of the same kind on the connection. This has far fewer states, but no late requests.
    RequestsAtOnce,
}

impl Bounds {
    /// The bounds in words, for `nodes` nodes.
    pub(super) fn in_words(&self, nodes: usize) -> String {
        let delivery = match self.delivery {
            Delivery::InOrder => "requests and responses in order",
            Delivery::AnyOrder => "requests and responses in any order",
            Delivery::RequestsAtOnce => "requests at once, responses in order",
        };
        let nodes_text = match self.observers.unwrap_or(0) {
            0 => format!("{nodes} voters"),
            observers => {
                format!("{} voters and {observers} observers", nodes - usize::from(observers))
            }
        };
        let mut text = format!("{nodes_text}, {} epochs, {} records", self.epochs, self.records);
        for (count, what) in [
            (self.timeouts, "timeouts"),
            (self.crashes, "lossy crashes"),
            (self.peers_gone, "verdicts of a dead leader"),
            (self.breaks, "broken connections"),
            (self.losses, "lost messages"),
            (self.duplicates, "duplicates"),
            (self.resigns, "resignations"),
            (self.snapshots, "snapshots"),
            (self.partitions, "partitions"),
            (self.adds, "voters added"),
            (self.removes, "voters removed"),
            (self.descriptions, "descriptions of a quorum without the receiver"),
            (self.wipes, "disks wiped"),
            (self.damages, "damaged logs"),
            (if self.strangers { ANY_NUMBER } else { 0 }, "messages from a stranger"),
            (self.lies, "false messages of a voter"),
        ] {
            match count {
                0 => {}
                ANY_NUMBER => text.push_str(&format!(", any number of {what}")),
                _ => text.push_str(&format!(", {count} {what}")),
            }
        }
        if !self.prologue.is_empty() {
            text.push_str(&format!(", after {} given steps", self.prologue.len()));
        }
        if let Some(bug) = self.rules.bug {
            text.push_str(&format!(", with the bug {}", bug.name()));
        }
        let symmetry = if self.reductions.symmetry { ", up to renaming" } else { "" };
        let ignored = if self.reductions.ignored_responses { "" } else { ", also ignored ones" };
        format!("{text}; {delivery}{ignored}{symmetry}")
    }
}
