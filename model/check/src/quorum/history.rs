//! Updates the history that the invariants need.

use crate::Mutated;
use kraft_model::Epoch;
use kraft_model::invariant::quorum as invariant;
use kraft_model::log::Log;
use kraft_model::raft::{Event, FetchOutcome, Message, PackedQuorum, Quorum, Timer};

use super::keys::id;
use super::packet::Packet;
use super::record::Run;
use super::state::{Violation, vote};
use super::turn::Turn;

impl<const N: usize> Turn<'_, N> {
    /// Whether after `event` the node no longer counts as in contact with its leader.
    pub(super) fn ends_contact(event: &Event<Run>) -> bool {
        match event {
            Event::Timeout(timer) => {
                matches!(timer, Timer::Election(_) | Timer::Fetch | Timer::CheckQuorum)
            }
            Event::PeerGone(_) | Event::Resign => true,
            Event::Received { message: Message::EndQuorumEpoch(_), .. } => true,
            Event::Received { message: Message::FetchResponse(answer), .. } => {
                matches!(answer.outcome, FetchOutcome::Refused(_))
            }
            _ => false,
        }
    }

    /// Records a vote that is sent to another node.
    pub(super) fn record_vote(&mut self, from: usize, to: usize, packet: Packet) {
        let nodes = &self.state.nodes;
        let key = |at: usize| self.model.new_machine(at, nodes[at].wiped).me().directory.0 as u8;
        let now = match packet {
            Packet::Vote { epoch, candidate, pre_vote: false, .. } => (epoch, candidate),
            Packet::VoteResponse { epoch, granted: true, pre_vote: false, .. } => (epoch, key(to)),
            _ => return,
        };
        if self.model.bounds.lies > 0 {
            return;
        }
        let known = &mut self.state.history.votes[from];
        if now.0 < known.0 {
            return;
        }
        if !invariant::vote_and_epoch_kept(vote(*known), vote(now)) {
            self.state.violation = Some(Violation::VoteChanged);
        }
        *known = now;
    }

    pub(super) fn record_commit(&mut self, at: usize, offset: usize) {
        let node = &self.state.nodes[at];
        let history = &mut self.state.history;
        if offset > history.committed.len() {
            let full_log = node.log.full_log();
            if offset <= full_log.len() {
                history.committed = full_log.prefix(offset);
                let epoch = node.packed.epoch().0 as u8;
                history.committed_in = history.committed_in.max(epoch);
                history.committed_by = node.voters();
            }
        }
    }

    pub(super) fn record_leadership(
        &mut self,
        at: usize,
        machine: &Quorum<Mutated>,
        before: PackedQuorum,
    ) {
        let history = &mut self.state.history;
        if machine.is_leader() {
            let epoch = machine.epoch();
            if !invariant::one_leader_per_epoch(history.leader_of(epoch), id(at)) {
                self.state.violation = Some(Violation::TwoLeaders);
            }
            history.leaders[epoch.0 as usize] = at as u8 + 1;
        }
        let (before, now) = (before.high_watermark().0, machine.high_watermark().0);
        if !invariant::high_watermark_never_falls(before as usize, now as usize) {
            self.state.violation = Some(Violation::HighWatermarkFell);
        }
    }

    /// A single voter leads before it has stored its vote, and sends nothing until then. If a crash takes the vote and
    /// all records of that epoch, no node can learn of this leadership.
    pub(super) fn forget_unstored_leadership(&mut self, at: usize, restarted_in: Epoch) {
        let later = self.state.history.leaders.iter_mut().skip(restarted_in.0 as usize + 1);
        later.filter(|leader| usize::from(**leader) == at + 1).for_each(|leader| *leader = 0);
    }

    /// Whether the event is the response to the node's latest fetch.
    pub(super) fn continues_contact(&self, at: usize, event: &Event<Run>) -> bool {
        let node = &self.state.nodes[at];
        let Event::Received { from, message: Message::FetchResponse(answer) } = event else {
            return false;
        };
        // A node that asks for pre-votes no longer waits for its fetch.
        !node.packed.is_prospective()
            && node.packed.other_leader() == Some(*from)
            && answer.epoch == node.packed.epoch()
            && !matches!(answer.outcome, FetchOutcome::Refused(_))
            && (answer.offset, answer.last_epoch.0) == (node.log.end(), node.log.last_epoch())
    }

    pub(super) fn update_leader_contact(
        &mut self,
        at: usize,
        before: PackedQuorum,
        continues: bool,
        ends: bool,
    ) {
        let now = self.state.nodes[at].packed;
        let contact = &mut self.state.history.contact;
        if ends || now.epoch() != before.epoch() || before.is_leader() && !now.is_leader() {
            contact.remove(at);
        }
        if continues || now.is_leader() {
            contact.now |= 1 << at;
        }
        if now.is_prospective() && !before.is_prospective() {
            let network = &self.state.network;
            let granted = (0..N).filter(|&voter| {
                network.queue(voter, at).any(|packet| {
                    matches!(packet, Packet::VoteResponse { granted: true, pre_vote: true, .. })
                })
            });
            let granted = granted.fold(0, |set, voter| set | 1 << voter);
            contact.since_pre_vote[at] = contact.now & !granted;
        }
        if now.epoch() > before.epoch() && now.is_candidate() {
            let asked = before.is_prospective();
            let followers = if asked { contact.since_pre_vote[at] } else { contact.now };
            let followers = followers.count_ones() as usize;
            if !invariant::leadership_is_stable(followers, N) {
                self.state.violation = Some(Violation::LeadershipUnstable);
            }
        }
        if !now.is_prospective() {
            contact.since_pre_vote[at] = 0;
        }
    }
}

impl super::state::LeaderContact {
    pub(super) fn remove(&mut self, at: usize) {
        let keep = !(1 << at);
        self.now &= keep;
        self.since_pre_vote.iter_mut().for_each(|set| *set &= keep);
    }
}
