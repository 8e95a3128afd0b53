//! Models of the controller quorum: its machines over a modelled disk and network.
//!
//! ```text
//!   Quorum<Mutated> ── effects ──▶ disk (pending / durable)   a crash keeps any prefix of the pending writes
//!        ▲                         connections, in order      a broken connection loses its messages
//!        └───────── events ◀────── running timers expire at any time; a peer can be considered dead at any time
//! ```
//!
//! # Simplifications, and why they hide no bug
//!
//! * **A crashed process restarts at once.** A process that is down sends nothing, and a slow
//!   process can do the same. The crash loses its memory and the messages that it has sent.
//! * **Storing epoch and vote is one step** (`atomic_stores`). While a node writes them, only its
//!   own disk makes progress, or it crashes. The node sends nothing in this time. So events at
//!   other nodes could as well have come before or after, and events at this node would be lost in
//!   the crash.
//! * **Flushes are immediate after the last crash** (`immediate_flushes`). A slow disk then looks
//!   like a slow network. (With `RequestsAtOnce`, this and the previous reduction hide late
//!   requests, as that does.)
//! * **A node finds no controller through bootstrap servers.** It knows the voters of its own log, and
//!   the nodes to which its machine asks to connect. Elections must work with that alone.
//! * **Timers have no lengths.** A running timer can expire at any time. State that only determines
//!   a length is left out ([`kraft_model::raft::PackedQuorum`]).
//! * **Ignored responses are dropped** (`drop_ignored_responses`): a response from an epoch that
//!   its receiver has left never has an effect.
//! * **Symmetry** (`symmetry`): of all states that differ only in the names of the nodes, one is
//!   visited.
//! * **Requests arrive when they are sent** ([`Delivery::RequestsAtOnce`]). This does hide
//!   something: late requests. It makes three epochs affordable. The other configurations have late
//!   requests.
//!
//! The tests in `reductions` visit the same bounds with and without each reduction.

mod action;
mod actions;
mod alone;
mod apply;
mod bounds;
mod catching_up;
mod claims;
mod configurations;
pub(crate) mod describe;
mod disk;
mod electability;
mod history;
mod keys;
mod late;
mod mutations;
#[cfg(test)]
mod negative_controls;
mod network;
mod packet;
mod packing;
mod picture;
mod probes;
mod properties;
mod record;
#[cfg(test)]
mod reductions;
mod state;

mod symmetry;
mod turn;

use stateright::{Model, Property};

use crate::Mutated;
use kraft_model::raft::{Quorum, StoredState};
use kraft_model::{Epoch, ReplicaKey};

use disk::{DiskLog, QuorumFile};
use keys::{key, second_key};
use network::Network;
use record::VoterMask;
use state::{BlockedLinks, History, Node, Spent};
use turn::Turn;

pub use action::{Action, NetworkPartition};
pub use bounds::{ANY_NUMBER, Bounds, Delivery, Reductions};
pub(super) use mutations::mutations;
pub use state::State;

/// The model with `N` nodes.
#[derive(Clone, Debug)]
pub struct QuorumModel<const N: usize> {
    bounds: Bounds,
    /// The voters of a static quorum. Empty in a dynamic one.
    configured: Vec<ReplicaKey>,
    /// The voters with which the disks are formatted.
    formatted: VoterMask,
    /// The machines after their first start, with the first disk and with the second. A state
    /// contains only what changes later.
    new_machines: [[Quorum<Mutated>; 2]; N],
    /// Whether the invariants of [`probes`] are checked too.
    is_probed: bool,
    /// Whether a machine learns that its log is damaged. Only a negative control hides it.
    notices_damage: bool,
    /// If there are any, only these links delay messages: see [`late`].
    slow_links: &'static [late::Link],
}

impl<const N: usize> QuorumModel<N> {
    pub fn new(bounds: Bounds) -> Self {
        let dynamic = bounds.observers.is_some();
        let configured: Vec<_> = if dynamic { vec![] } else { (0..N).map(key).collect() };
        let voters = N - usize::from(bounds.observers.unwrap_or(0));
        let formatted = if dynamic { VoterMask::first(voters) } else { VoterMask::default() };
        let (stored, log) = (StoredState::default(), DiskLog::formatted(formatted));
        let machine = |key| Quorum::new(bounds.rules, key, &configured, stored, &log);
        let new_machines = std::array::from_fn(|at| [machine(key(at)), machine(second_key(at))]);
        QuorumModel {
            bounds,
            configured,
            formatted,
            new_machines,
            is_probed: false,
            notices_damage: true,
            slow_links: &[],
        }
    }

    fn probed(bounds: Bounds) -> Self {
        QuorumModel { is_probed: true, ..Self::new(bounds) }
    }

    fn new_machine(&self, at: usize, wiped: bool) -> &Quorum<Mutated> {
        &self.new_machines[at][usize::from(wiped)]
    }

    /// Whether a node can be an observer.
    fn has_observers(&self) -> bool {
        !self.formatted.is_empty() || self.bounds.wipes > 0
    }
}

impl<const N: usize> Model for QuorumModel<N> {
    type State = State<N>;
    type Action = Action;

    fn init_states(&self) -> Vec<State<N>> {
        let log = DiskLog::formatted(self.formatted);
        let boot = |at| Node::boot(self, at, false, log, QuorumFile::default());
        let mut state = State {
            nodes: std::array::from_fn(boot),
            network: Network::default(),
            outbox: Network::default(),
            blocked: BlockedLinks::default(),
            spent: Spent::default(),
            history: History::new(),
            violation: None,
            interchangeable: (N - usize::from(self.bounds.observers.unwrap_or(0))) as u8,
        };
        for at in 0..N {
            Turn::new(&mut state, self).start(at);
        }
        vec![state]
    }

    fn actions(&self, state: &State<N>, actions: &mut Vec<Action>) {
        self.list_actions(state, actions);
    }

    fn next_state(&self, state: &State<N>, action: Action) -> Option<State<N>> {
        let mut next = *state;
        self.apply(&mut next, action);
        Some(next)
    }

    fn within_boundary(&self, state: &State<N>) -> bool {
        let last = Epoch(i32::from(self.bounds.epochs));
        state.nodes.iter().all(|node| node.packed.epoch() <= last)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = properties::invariants(&self.bounds);
        if self.is_probed {
            properties.extend(probes::invariants());
        }
        if self.has_slow_links() {
            properties.extend(probes::of_voter_changes());
            properties.extend(late::invariants::invariants());
            properties.extend(late::invariants::witnesses(&self.bounds));
        } else {
            properties.extend(properties::witnesses(&self.bounds));
        }
        properties
    }
}

/// The configurations that must hold.
pub(super) fn configurations() -> Vec<crate::Configuration> {
    [configurations::configurations(), late::configurations(), alone::configurations()].concat()
}
