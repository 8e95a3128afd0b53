//! The only functions that change epoch, vote and role, and so the only ones that store them (Q2).

use super::quorum::{Io, Quorum};
use super::role::{Contact, FetchState, Follower, Role};
use super::voters::position;
use super::{Effect, ElectionDelay, RaftLog, StoredState, Timer, VoterChangeError};
use crate::{Epoch, NodeId, ReplicaKey, Rules};

/// Lost elections after which the back-off no longer grows.
const MAX_ATTEMPTS: u8 = 5;

impl<R: Rules> Quorum<R> {
    /// The state that a restart needs.
    pub fn durable(&self) -> StoredState {
        let leader = match self.role {
            Role::Resigned => Some(self.me.id),
            _ => self.leader(),
        };
        StoredState { epoch: self.epoch, leader, vote: self.vote }
    }

    /// Changes epoch, vote and role. The new state is stored first: messages of the new role wait
    /// until it is on disk.
    pub(super) fn transition<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        epoch: Epoch,
        vote: Option<ReplicaKey>,
        role: Role,
    ) {
        let (durable, known) = (self.durable(), (self.leader(), self.epoch));
        self.leave_role(io);
        self.former_leader = self.former_leader.filter(|_| epoch == self.epoch);
        self.epoch = epoch;
        self.vote = vote;
        self.role = role;
        if self.durable() != durable {
            io.push(Effect::Store(self.durable()));
        }
        let (leader, epoch) = (self.leader(), self.epoch);
        if (leader, epoch) != known {
            io.push(Effect::LeaderChanged { leader, epoch });
        }
    }

    fn leave_role<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        match self.role {
            Role::Leader(_) => {
                self.end_change(io, Err(VoterChangeError::LostLeadership));
                io.cancel(Timer::CheckQuorum);
                io.cancel(Timer::Announce);
                io.push(Effect::LostLeadership { epoch: self.epoch });
                // The nodes whose fetches are parked must learn that this node no longer leads.
                io.push(Effect::WakeFetches);
            }
            Role::Follower(follower) => {
                io.cancel(Timer::Fetch);
                io.cancel(Timer::Retry);
                if follower.contact == Contact::Lost {
                    io.cancel(Timer::Election(ElectionDelay::Full));
                }
            }
            Role::Unattached if !self.is_voter() => io.cancel(Timer::Retry),
            _ => io.cancel(Timer::Election(ElectionDelay::Full)),
        }
    }

    /// Handles the epoch and leader that a response names. Only a higher epoch changes anything, or
    /// a leader of this epoch if none is known.
    pub(super) fn observe_epoch<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        epoch: Epoch,
        leader: Option<NodeId>,
    ) {
        // The leader need not be a known voter: records that this node does not have yet may have
        // added or removed it.
        let leader = leader.filter(|&id| id != self.me.id);
        match leader {
            Some(leader) if epoch > self.epoch && !self.is_worth_following(leader) => {
                self.become_unattached(io, epoch, ElectionDelay::Full);
            }
            Some(leader) if !self.is_worth_following(leader) => {}
            Some(_) if epoch == self.epoch && leader == self.former_leader => {}
            Some(leader) if epoch > self.epoch => self.become_follower(io, epoch, leader),
            Some(leader) if epoch == self.epoch && self.may_follow() => {
                self.become_follower(io, epoch, leader);
            }
            None if epoch > self.epoch => self.become_unattached(io, epoch, ElectionDelay::Full),
            _ => {}
        }
    }

    /// An observer ignores a leader to which it has no link, and asks the next controller: the
    /// voter that named this leader may not have noticed yet that it is dead. A voter starts an
    /// election instead.
    fn is_worth_following(&self, leader: NodeId) -> bool {
        let at = position(&self.voters, leader);
        self.is_voter() || at.is_none_or(|at| self.connected.contains(at))
    }

    /// Whether this node lacks a leader.
    fn may_follow(&self) -> bool {
        self.leader().is_none()
    }

    /// Forgets the leader. `epoch` is a higher one or, for an observer, the present one.
    pub(super) fn become_unattached<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        epoch: Epoch,
        delay: ElectionDelay,
    ) {
        let vote = if epoch > self.epoch { None } else { self.vote };
        self.transition(io, epoch, vote, Role::Unattached);
        self.wait_unattached(io, delay);
    }

    /// A voter waits for the election timer; an observer asks for the leader.
    pub(super) fn wait_unattached<L: RaftLog>(&mut self, io: &mut Io<'_, L>, delay: ElectionDelay) {
        if self.is_voter() {
            io.set(Timer::Election(delay));
        } else {
            self.find_leader(io);
        }
    }

    pub(super) fn become_follower<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        epoch: Epoch,
        leader: NodeId,
    ) {
        let vote = if epoch > self.epoch { None } else { self.vote };
        let role = Follower { leader, contact: Contact::Untried, fetch_state: FetchState::Idle };
        self.transition(io, epoch, vote, Role::Follower(role));
        io.set(Timer::Fetch);
        self.fetch(io);
    }

    /// The delay after another lost election.
    pub(super) fn back_off(&mut self) -> ElectionDelay {
        let delay = ElectionDelay::Backoff(self.attempts);
        self.attempts = (self.attempts + 1).min(MAX_ATTEMPTS);
        delay
    }

    /// A voter that has links to a majority, knows no leader and has not voted need not wait: a new
    /// cluster elects a leader at once.
    pub(super) fn first_election_delay(&self) -> ElectionDelay {
        let may_win = self.connected.len() >= self.majority() && self.vote.is_none();
        if may_win { ElectionDelay::Fresh } else { ElectionDelay::Full }
    }
}
