//! Followers and observers: fetching the leader's log, and losing the leader (Q8, Q10).

use super::quorum::{Io, Quorum};
use super::role::{Contact, FetchState, Follower, Role};
use super::voters::{position, same_voter};
use super::{
    BeginQuorumEpoch, Effect, ElectionDelay, EndQuorumEpoch, Fetch, FetchOutcome, FetchResponse,
    Message, RaftLog, Timer,
};
use crate::log::Extent;
use crate::{Bug, Epoch, EpochEnd, ErrorCode, NodeId, Offset, Rules};

/// Fetching.
impl<R: Rules> Quorum<R> {
    /// Sends the next fetch. If the log has unflushed records, it flushes them first, because the
    /// fetch acknowledges them.
    pub(super) fn fetch<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        let behind = io.log.flushed() < io.log.end() && !self.rules.injects(Bug::CountUnflushed);
        let fetch = self.next_fetch(io.log);
        let Role::Follower(follower) = &mut self.role else { return };
        if behind {
            if follower.fetch_state != FetchState::Flushing {
                io.push(Effect::Flush);
            }
            follower.fetch_state = FetchState::Flushing;
        } else {
            follower.fetch_state = FetchState::Fetching;
            io.send(follower.leader, Message::Fetch(fetch));
        }
    }

    pub(super) fn next_fetch(&self, log: &impl RaftLog) -> Fetch {
        Fetch {
            epoch: self.epoch,
            replica: self.me,
            offset: log.end(),
            last_epoch: Epoch(log.last_epoch()),
            high_watermark: self.high_watermark,
        }
    }

    pub(super) fn on_fetch_response<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        from: NodeId,
        answer: FetchResponse<L::Batch>,
    ) {
        if answer.epoch != self.epoch || self.leader().is_none() {
            return self.observe_epoch(io, answer.epoch, answer.leader);
        }
        let asked = (answer.offset, answer.last_epoch);
        let position = (io.log.end(), Epoch(io.log.last_epoch()));
        match self.role {
            // A response to an older fetch does not fit the log any more.
            Role::Follower(Follower { leader, fetch_state: FetchState::Fetching, .. })
                if leader == from && asked == position => {}
            _ => return,
        }
        match answer.outcome {
            FetchOutcome::Refused(error) => self.on_fetch_refused(io, error),
            FetchOutcome::Diverging(end) => {
                self.on_leader_contact(io);
                self.on_diverging(io, end);
            }
            FetchOutcome::Snapshot(snapshot) => {
                self.on_leader_contact(io);
                self.begin_snapshot(io, snapshot);
            }
            FetchOutcome::Records { batch, high_watermark } => {
                self.on_leader_contact(io);
                self.append_fetched(io, batch, high_watermark);
            }
        }
    }

    /// The leader is alive: restarts the fetch timer, and refuses pre-votes from now on (Q4).
    pub(super) fn on_leader_contact<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        let Role::Follower(follower) = &mut self.role else { return };
        if follower.contact == Contact::Lost {
            io.cancel(Timer::Election(ElectionDelay::Full));
        }
        follower.contact = Contact::Fetched;
        self.attempts = 0;
        io.set(Timer::Fetch);
    }

    fn append_fetched<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        batch: Option<L::Batch>,
        high_watermark: Offset,
    ) {
        if let Some(batch) = batch {
            let fits = batch.base() == io.log.end()
                && batch.end() > batch.base()
                && batch.last_epoch() <= self.epoch.0;
            if !fits {
                return self.retry_later(io);
            }
            io.log.append(batch);
            self.adopt_voters(io);
        }
        let mut committed = high_watermark.min(io.log.end());
        if self.rules.injects(Bug::HwBeyondOwnEnd) {
            committed = high_watermark;
        }
        self.commit_up_to(io, committed);
        self.fetch(io);
        if io.log.flushed() < io.log.end() && self.rules.injects(Bug::CountUnflushed) {
            io.push(Effect::Flush);
        }
    }

    pub(super) fn commit_up_to<L: RaftLog>(&mut self, io: &mut Io<'_, L>, offset: Offset) {
        let rises = offset > self.high_watermark || self.rules.injects(Bug::HwFalls);
        if rises && offset != self.high_watermark {
            self.high_watermark = offset;
            io.push(Effect::Committed(offset));
            self.voters_committed(io);
        }
    }

    /// Q8: removes the records that the leader does not have, and ignores the high watermark of
    /// such a response (KAFKA-14704). If a Voters record is removed, the voters before it are in
    /// force again.
    fn on_diverging<L: RaftLog>(&mut self, io: &mut Io<'_, L>, leaders: EpochEnd) {
        let own = io.log.end_of_epoch(leaders.epoch);
        let mut to = leaders.end.min(own.end);
        if self.rules.injects(Bug::HwFromDivergence) {
            self.commit_up_to(io, leaders.end.min(io.log.end()));
        }
        if self.rules.injects(Bug::TruncateThenAppend) {
            // Also removes records that the leader has; they are fetched again.
            to = self.high_watermark;
        }
        if self.rules.injects(Bug::TruncateToLeadersEnd) {
            to = leaders.end;
        }
        if to < self.high_watermark {
            let leader = self.leader();
            self.retry_later(io);
            let why = "its log lacks records that are committed here: one of the two was restored or damaged";
            return leader.into_iter().for_each(|leader| self.reject(io, leader, why));
        }
        if to >= io.log.end() {
            // There is nothing to remove. The response cannot be right, and fetching again at once
            // would continue forever.
            return self.retry_later(io);
        }
        io.truncate(to);
        self.voters_truncated(io);
        self.fetch(io);
    }

    fn on_fetch_refused<L: RaftLog>(&mut self, io: &mut Io<'_, L>, error: ErrorCode) {
        self.retry_later(io);
        // A node that no longer leads an epoch never leads it again.
        if error == ErrorCode::NotLeaderOrFollower {
            self.former_leader = self.leader().filter(|_| !self.is_voter());
            self.lose_leader(io, None);
        }
    }

    pub(super) fn retry_later<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        if let Role::Follower(follower) = &mut self.role {
            follower.fetch_state = FetchState::Idle;
            io.set(Timer::Retry);
        }
    }

    pub(super) fn on_retry<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        match self.role {
            Role::Follower(Follower { fetch_state: FetchState::Idle, .. }) => self.fetch(io),
            Role::Unattached if !self.is_voter() => self.find_leader(io),
            _ => {}
        }
    }
}

/// Learning who leads, and that a leader has resigned or is dead.
impl<R: Rules> Quorum<R> {
    pub(super) fn on_begin_epoch<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        from: NodeId,
        begin: BeginQuorumEpoch,
    ) {
        if begin.leader != from || !self.is_same_voter(self.me, begin.voter) {
            return;
        }
        let other = self.leader().filter(|&leader| leader != from);
        if begin.epoch == self.epoch && other.is_some() {
            return self.reject(io, from, "it claims an epoch that another node leads");
        }
        self.observe_epoch(io, begin.epoch, Some(begin.leader));
        let (epoch, leader) = (self.epoch, self.leader());
        io.send(from, Message::BeginQuorumEpochResponse { epoch, leader });
    }

    /// Q10: the leader has resigned. The voter with the longest log becomes a candidate first.
    pub(super) fn on_end_epoch<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        from: NodeId,
        end: &EndQuorumEpoch,
    ) {
        if end.leader != from || end.epoch < self.epoch {
            return;
        }
        let rank = end.successors.iter().position(|&voter| same_voter(voter, self.me));
        let rank = rank.map(|rank| rank as u8);
        if end.epoch > self.epoch {
            self.become_unattached(io, end.epoch, ranked(rank));
        } else if self.leader() == Some(from) {
            self.lose_leader(io, rank);
        }
    }

    /// The leader is dead or has resigned. From now on a voter grants pre-votes, and starts an
    /// election itself after a delay, which is shortest for the first successor. An observer asks
    /// for the new leader.
    fn lose_leader<L: RaftLog>(&mut self, io: &mut Io<'_, L>, rank: Option<u8>) {
        let voter = self.is_voter();
        let rank = rank.or_else(|| self.rank_after_leader());
        let Role::Follower(follower) = &mut self.role else { return };
        if !voter {
            return self.become_unattached(io, self.epoch, ElectionDelay::Full);
        }
        if follower.contact != Contact::Lost {
            follower.contact = Contact::Lost;
            io.set(Timer::Election(ranked(rank)));
        }
    }

    /// If the leader has named no successors, their order is that of the voter set.
    fn rank_after_leader(&self) -> Option<u8> {
        let leader = self.leader();
        let mut others = self.voters.iter().filter(|voter| Some(voter.id) != leader);
        others.position(|voter| voter.id == self.me.id).map(|rank| rank as u8)
    }

    pub(super) fn on_fetch_timeout<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        let Role::Follower(Follower { leader, .. }) = self.role else { return };
        if self.is_voter() {
            self.become_prospective(io, Some(leader));
        } else {
            self.become_unattached(io, self.epoch, ElectionDelay::Full);
        }
    }
}

/// Links, and dead peers.
impl<R: Rules> Quorum<R> {
    pub(super) fn on_connected<L: RaftLog>(&mut self, io: &mut Io<'_, L>, node: NodeId) {
        let at = position(&self.voters, node);
        let before = self.connected.len();
        match at {
            Some(at) => self.connected.insert(at),
            None => self.add_bootstrap_controller(node),
        }
        let majority_now = before < self.majority() && self.connected.len() >= self.majority();
        match self.role {
            Role::Unattached if majority_now && self.is_voter() => {
                io.set(Timer::Election(self.first_election_delay()));
            }
            Role::Unattached if !self.is_voter() => {
                let next = self.leader_sources().position(|source| source == node);
                self.next_source = next.unwrap_or(0) as u8;
                self.find_leader(io);
            }
            // A request on an earlier link is lost.
            Role::Follower(Follower { leader, fetch_state, .. })
                if leader == node
                    && !matches!(
                        fetch_state,
                        FetchState::Flushing | FetchState::InstallingSnapshot(_)
                    ) =>
            {
                self.fetch(io);
            }
            Role::Leader(leader) if at.is_some_and(|at| !leader.fetched.contains(at)) => {
                self.announce(io);
            }
            _ => {}
        }
    }

    /// Requests on the link are lost. The shell opens another link.
    pub(super) fn on_disconnected<L: RaftLog>(&mut self, io: &mut Io<'_, L>, node: NodeId) {
        if let Some(at) = position(&self.voters, node)
            && node != self.me.id
        {
            self.connected.remove(at);
        }
        self.bootstrap_controllers.retain(|&controller| controller != node);
        match self.role {
            Role::Follower(Follower {
                leader,
                fetch_state: FetchState::Fetching | FetchState::FetchingSnapshot { .. },
                ..
            }) if leader == node => self.retry_later(io),
            _ => {}
        }
    }

    pub(super) fn on_peer_gone<L: RaftLog>(&mut self, io: &mut Io<'_, L>, node: NodeId) {
        self.on_disconnected(io, node);
        if self.leader() == Some(node) {
            self.lose_leader(io, None);
        }
    }

    /// An observer without a leader asks one controller after the other. Each response names the
    /// leader that this controller knows.
    pub(super) fn find_leader<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        let all = self.leader_sources().count();
        let Some(id) = self.leader_sources().nth(usize::from(self.next_source)) else {
            self.next_source = 0;
            return if all > 0 {
                io.set(Timer::Retry)
            };
        };
        self.next_source = (self.next_source + 1) % all as u8;
        if self.next_source == 0 {
            // The former leader's response may have been an old one, from before it was elected.
            self.former_leader = None;
        }
        io.send(id, Message::Fetch(self.next_fetch(io.log)));
        io.set(Timer::Retry);
    }
}

fn ranked(rank: Option<u8>) -> ElectionDelay {
    rank.map_or(ElectionDelay::Full, ElectionDelay::Ranked)
}
