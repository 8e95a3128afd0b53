//! The actions of the model.

use kraft_model::Epoch;
use kraft_model::raft::Timer;

use super::state::BlockedLinks;

/// An event of the modelled quorum. Nodes are indices.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// The message at this position of the queue arrives.
    Deliver {
        from: usize,
        to: usize,
        at: usize,
    },
    /// The message is lost.
    Lose {
        from: usize,
        to: usize,
        at: usize,
    },
    /// The message arrives, and a copy of it arrives after all other messages on the connection.
    Duplicate {
        from: usize,
        to: usize,
        at: usize,
    },
    Stored(usize),
    Flushed(usize),
    Timeout(usize, Timer),
    /// An observer without a leader asks the controller at this position of its list. The model
    /// tries every order.
    Ask {
        at: usize,
        place: u8,
    },
    PeerGone {
        at: usize,
        gone: usize,
    },
    /// A controller's description of the quorum in this epoch arrives, and does not list the receiver as a voter.
    Describe {
        from: usize,
        to: usize,
        epoch: Epoch,
    },
    /// The longest wait of a parked fetch is over.
    ParkExpired {
        at: usize,
        from: usize,
    },
    Propose(usize),
    Resign(usize),
    WriteSnapshot(usize),
    /// A fetched snapshot is durable and loaded.
    Installed(usize),
    /// The leader `at` gets a request to add the node `voter` to the voters.
    Add {
        at: usize,
        voter: usize,
    },
    Remove {
        at: usize,
        voter: usize,
    },
    BreakLink(usize, usize),
    Partition(NetworkPartition),
    Heal,
    /// The process dies and restarts. The log is the one at position `survivor` of those that the
    /// crash can leave. `stored` says whether the pending epoch and vote are on disk, `placed`
    /// whether a pending snapshot is. Messages to this node are lost with the connections. `late`
    /// has a bit for each sender whose messages still arrive at the new process.
    Crash {
        at: usize,
        survivor: usize,
        stored: bool,
        placed: bool,
        late: u8,
    },
    /// The node loses its disk, and restarts with an empty one.
    Wipe(usize),
    /// The node restarts, and finds its log damaged behind this many records.
    Damage {
        at: usize,
        kept: usize,
    },
    /// A message arrives that `from` has not sent: see `super::claims`. `kind` and `variant`
    /// determine its contents.
    Claim {
        from: usize,
        to: usize,
        kind: u8,
        epoch: u8,
        variant: u8,
    },
    /// All messages in flight arrive, and all disk writes finish. Only for a prologue.
    DeliverAll,
}

/// A network partition. The nodes do not notice it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NetworkPartition {
    /// Each node receives only from the node before it.
    Ring,
    /// Each node receives only from the node after it.
    RingBack,
    /// These two nodes cannot reach each other.
    Apart(usize, usize),
    /// This node cannot reach any other.
    Alone(usize),
}

impl NetworkPartition {
    pub(super) fn all<const N: usize>() -> impl Iterator<Item = NetworkPartition> {
        let pairs = (0..N).flat_map(|a| (a + 1..N).map(move |b| NetworkPartition::Apart(a, b)));
        [NetworkPartition::Ring, NetworkPartition::RingBack]
            .into_iter()
            .chain(pairs)
            .chain((0..N).map(NetworkPartition::Alone))
    }

    fn lets_through<const N: usize>(self, from: usize, to: usize) -> bool {
        match self {
            NetworkPartition::Ring => to == (from + 1) % N,
            NetworkPartition::RingBack => from == (to + 1) % N,
            NetworkPartition::Apart(a, b) => (from, to) != (a, b) && (from, to) != (b, a),
            NetworkPartition::Alone(at) => from != at && to != at,
        }
    }

    pub(super) fn blocked_links<const N: usize>(self) -> BlockedLinks {
        let mut blocked = BlockedLinks::default();
        for from in 0..N {
            let cut_off = (0..N).filter(|&to| to != from && !self.lets_through::<N>(from, to));
            cut_off.for_each(|to| blocked.add(from, to));
        }
        blocked
    }
}
