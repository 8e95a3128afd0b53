//! Messages that no machine has sent (Q13).
//!
//! A *stranger* is a node from outside the cluster. It sends any message in its own name, any
//! number of times. A node that believed it would end with another log. A *lie* is a false message
//! in the name of a voter, for instance of one whose disk was restored from a backup. No quorum is
//! safe from its own voters, so after a lie the only invariant is that no other node stops.

use kraft_model::Epoch;
use kraft_model::log::Log;

use super::keys::{id, key};
use super::packet::Packet;
use super::record::Record;
use super::state::State;
use super::{Action, QuorumModel};

/// The number of kinds of messages, and of variants of each kind.
const KINDS: u8 = 12;
const VARIANTS: u8 = 4;

/// Represents the largest possible epoch.
pub(super) const LAST_EPOCH: u8 = u8::MAX;

impl<const N: usize> QuorumModel<N> {
    pub(super) fn claims(&self, state: &State<N>, actions: &mut Vec<Action>) {
        if self.bounds.strangers {
            (0..N).for_each(|to| self.claims_by(N, to, actions));
        }
        if state.spent.lies < self.bounds.lies {
            let pairs = (0..N).flat_map(|from| (0..N).map(move |to| (from, to)));
            pairs.filter(|(from, to)| from != to).for_each(|(from, to)| {
                self.claims_by(from, to, actions);
            });
        }
    }

    fn claims_by(&self, from: usize, to: usize, actions: &mut Vec<Action>) {
        for epoch in (0..=self.bounds.epochs + 1).chain([LAST_EPOCH]) {
            for kind in 0..KINDS {
                let claim = |variant| Action::Claim { from, to, kind, epoch, variant };
                actions.extend((0..VARIANTS).map(claim));
            }
        }
    }
}

/// The message of this kind and variant. Responses match the requests that `to` may have sent.
/// If a message contains a leader, it is `from`.
pub(super) fn packet<const N: usize>(
    state: &State<N>,
    (from, to): (usize, usize),
    (kind, epoch, variant): (u8, u8, u8),
) -> Packet {
    let log = &state.nodes[to].log;
    let (end, last_epoch) = (log.end().0 as u8, log.last_epoch() as u8);
    let own = |at: usize| key(at).directory.0 as u8;
    let (first, second) = (variant & 1 != 0, variant & 2 != 0);
    let leader = if second { id(from).0 as u8 } else { 0 };
    let offset = end;
    match kind {
        0 => {
            // The log is ahead of all others, or behind them.
            let (last_epoch, end) = if first { (epoch.saturating_sub(1), end + 1) } else { (0, 0) };
            let (candidate, voter) = (own(from), own(to));
            Packet::Vote { epoch, candidate, voter, last_epoch, end, pre_vote: second }
        }
        1 => Packet::VoteResponse { epoch, leader: 0, granted: first, pre_vote: second, error: 0 },
        2 => Packet::Begin { epoch, voter: own(to) },
        3 => Packet::BeginResponse { epoch, leader },
        4 => Packet::End { epoch },
        5 => {
            let offset = if first { end + 1 } else { end };
            Packet::Fetch { epoch, replica: own(from), offset, last_epoch, high_watermark: 0 }
        }
        6 => {
            let invented = Record::data(Epoch(i32::from(epoch.min(15))), u8::MAX);
            let record = if first { invented } else { Record::default() };
            let (leader, high_watermark) = (id(from).0 as u8, if second { end + 1 } else { 0 });
            Packet::Records { epoch, leader, offset, last_epoch, record, high_watermark }
        }
        7 => {
            let end = if first { end.saturating_sub(1) } else { 0 };
            Packet::Diverging { epoch, leader, offset, last_epoch, end_epoch: 0, end }
        }
        8 => Packet::Snapshot { epoch, leader, offset, last_epoch, end: end + 1, end_epoch: epoch },
        9 => {
            // NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH.
            let error = if first { 3 } else { 1 };
            Packet::Refused { epoch, leader, offset, last_epoch, error }
        }
        10 => {
            let replica = own(from);
            Packet::FetchSnapshot { epoch, replica, end, end_epoch: last_epoch, position: variant }
        }
        _ => {
            let record = Record::data(Epoch(0), u8::MAX);
            let (end, end_epoch, position) = (end + 1, epoch, 0);
            let last = first;
            Packet::Chunk { epoch, leader, end, end_epoch, position, record, last, error: 0 }
        }
    }
}
