//! The machine: its state, what it does after a restart, and which function handles which event.

use super::role::{Contact, FetchState, Follower, Leader, Role};
use super::voters::{VoterSet, position, same_voter};
use super::{Effect, Effects, ElectionDelay, Event, Gate, Message, RaftLog, StoredState, Timer};
use crate::inline::InlineVec;
use crate::limits::MAX_VOTERS;
use crate::log::{Voters, is_covered};
use crate::{Bug, Epoch, NodeId, Offset, ReplicaKey, Rules, variants};

/// One node of the controller quorum, voter or observer.
///
/// Flat and `Copy`: sets of voters are bits, and the log is passed to each step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Quorum<R> {
    pub(super) rules: R,
    pub(super) me: ReplicaKey,
    /// The voters of a static quorum. In force as long as the log has no Voters record.
    pub(super) configured: Voters,
    /// The voters in force: those of the log's last Voters record, committed or not (Q12).
    pub(super) voters: Voters,
    /// The offset of that record; `None` if the configured voters are in force.
    pub(super) voters_at: Option<Offset>,
    pub(super) epoch: Epoch,
    /// The candidate for which this node has voted in `epoch`.
    pub(super) vote: Option<ReplicaKey>,
    pub(super) role: Role,
    /// All records below are committed. Not stored: after a restart it begins at the log's start.
    pub(super) high_watermark: Offset,
    /// Voters to which there is a link. Includes this node if it is a voter.
    pub(super) connected: VoterSet,
    /// Elections lost in a row. They determine how long to wait before the next one.
    pub(super) attempts: u8,
    /// The controller that an observer without a leader asks next, as an index into
    /// `leader_sources`.
    pub(super) next_source: u8,
    /// Connected controllers that are not among the known voters. An observer that knows no voters,
    /// or only former ones, asks them for the leader.
    pub(super) bootstrap_controllers: InlineVec<NodeId, MAX_VOTERS>,
    /// The node that has answered this observer that it no longer leads this epoch. Voters may
    /// still name it for a while, so it is asked again only after all others.
    pub(super) former_leader: Option<NodeId>,
}

/// The arguments of a step: the log, and the list of effects.
pub(super) struct Io<'a, L: RaftLog> {
    pub(super) log: &'a mut L,
    pub(super) fx: &'a mut Effects<L::Batch>,
    pub(super) truncated_to: Option<Offset>,
}

impl<L: RaftLog> Io<'_, L> {
    pub(super) fn push(&mut self, effect: Effect<L::Batch>) {
        self.fx.push(effect);
    }

    /// Sends when epoch and vote are on disk, because every message names an epoch (Q2).
    pub(super) fn send(&mut self, to: NodeId, message: Message<L::Batch>) {
        self.push(Effect::Send { to, message, gate: Gate::Stored });
    }

    pub(super) fn truncate(&mut self, to: Offset) {
        self.log.truncate(to);
        self.truncated_to = Some(to);
    }

    pub(super) fn set(&mut self, timer: Timer) {
        self.push(Effect::SetTimer(timer));
    }

    pub(super) fn cancel(&mut self, timer: Timer) {
        self.push(Effect::CancelTimer(timer));
    }
}

impl<R: Rules> Quorum<R> {
    /// [`Quorum::new`] without the check against the proof.
    pub(super) fn from_disk(
        rules: R,
        me: ReplicaKey,
        voters: &[ReplicaKey],
        stored: StoredState,
        log: &impl RaftLog,
    ) -> Self {
        let configured = Voters::try_from_slice(voters).expect("at most MAX_VOTERS voters");
        let record = log.voters_below(log.end());
        let mut quorum = Quorum {
            rules,
            me,
            configured,
            voters: record.map_or(configured, |record| record.voters),
            voters_at: record.map(|record| record.offset),
            epoch: stored.epoch,
            vote: stored.vote,
            role: Role::Unattached,
            high_watermark: log.start(),
            connected: VoterSet::EMPTY,
            attempts: 0,
            next_source: 0,
            bootstrap_controllers: InlineVec::new(),
            former_leader: None,
        };
        if let Some(mine) = quorum.my_position() {
            quorum.connected.insert(mine);
        }
        quorum.restart(stored, Epoch(log.last_epoch()));
        quorum
    }

    /// Q2: the role after a restart depends on the stored state.
    ///
    /// A candidate does not continue in its epoch, as Kafka's does. Votes for it may still be on
    /// their way. They were given to the log that it had then, and the crash may have removed the
    /// end of that log. So it waits for the next epoch.
    fn restart(&mut self, stored: StoredState, log_epoch: Epoch) {
        if stored.epoch < log_epoch {
            self.epoch = log_epoch;
            self.vote = None;
            return;
        }
        let voted_for_self = stored.vote == Some(self.me);
        let led = stored.leader == Some(self.me.id)
            // It won the epoch and did not store that: only the leader of an epoch has records of
            // it while it remembers no leader.
            || voted_for_self && stored.leader.is_none() && log_epoch == stored.epoch;
        self.role = match stored.leader {
            _ if self.is_voter() && led => Role::Resigned,
            None if voted_for_self && self.rules.injects(Bug::RestartAsCandidate) => {
                Role::Candidate { tally: self.own_vote() }
            }
            Some(leader) if leader != self.me.id => Role::Follower(Follower {
                leader,
                contact: Contact::Untried,
                fetch_state: FetchState::Idle,
            }),
            _ => Role::Unattached,
        };
    }

    pub(super) fn handle<L: RaftLog>(&mut self, io: &mut Io<'_, L>, event: Event<L::Batch>) {
        variants::note(&event);
        match event {
            Event::Started => self.on_started(io),
            Event::Timeout(timer) => self.on_timeout(io, timer),
            Event::Received { from, message } => self.on_received(io, from, message),
            Event::ParkExpired { from, fetch } => self.on_fetch(io, from, fetch, false),
            Event::Flushed(_) => self.on_flushed(io),
            Event::Connected(node) => self.on_connected(io, node),
            Event::Disconnected(node) => self.on_disconnected(io, node),
            Event::PeerGone(node) => self.on_peer_gone(io, node),
            Event::NotAmongVoters { from, epoch, leader } => {
                self.on_not_among_voters(io, from, epoch, leader)
            }
            Event::Propose(batch) => self.propose(io, batch),
            Event::SnapshotWritten(snapshot) => self.on_snapshot_written(io, snapshot),
            Event::SnapshotInstalled(snapshot) => self.on_snapshot_installed(io, snapshot),
            Event::ChangeVoters { id, change } => self.change_voters(io, id, change),
            Event::Resign => self.resign(io),
            Event::Unproved { from, message } => self.on_stranger(io, from, &message),
        }
        variants::note_each(io.fx);
    }

    fn on_started<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        if !is_covered(io.log) {
            return io.push(Effect::Violation("the log's beginning is gone and in no snapshot"));
        }
        let (leader, epoch) = (self.leader(), self.epoch);
        io.push(Effect::LeaderChanged { leader, epoch });
        if self.high_watermark > Offset::ZERO {
            io.push(Effect::Committed(self.high_watermark));
        }
        match self.role {
            Role::Unattached => self.wait_unattached(io, self.first_election_delay()),
            Role::Follower(_) => {
                io.set(Timer::Fetch);
                self.fetch(io);
            }
            Role::Resigned if self.rules.injects(Bug::RestartAsLeader) => self.become_leader(io),
            _ => io.set(Timer::Election(ElectionDelay::Full)),
        }
    }

    fn on_timeout<L: RaftLog>(&mut self, io: &mut Io<'_, L>, timer: Timer) {
        variants::note(&timer);
        match timer {
            Timer::Election(_) => self.on_election_timeout(io),
            Timer::Fetch => self.on_fetch_timeout(io),
            Timer::CheckQuorum => self.on_check_quorum_timeout(io),
            Timer::Announce => self.announce(io),
            Timer::Retry => self.on_retry(io),
            Timer::VoterChange => self.on_voter_change_timeout(io),
        }
    }

    fn on_received<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        from: NodeId,
        message: Message<L::Batch>,
    ) {
        if let Some(why) = self.refute(io.log, &message) {
            return self.reject(io, from, why);
        }
        if !self.may_send(from, &message) {
            return self.on_stranger(io, from, &message);
        }
        variants::note(&message);
        match message {
            Message::Vote(vote) => self.on_vote(io, from, vote),
            Message::VoteResponse(answer) => self.on_vote_response(io, from, answer),
            Message::BeginQuorumEpoch(begin) => self.on_begin_epoch(io, from, begin),
            Message::BeginQuorumEpochResponse { epoch, leader } => {
                self.observe_epoch(io, epoch, leader)
            }
            Message::EndQuorumEpoch(end) => self.on_end_epoch(io, from, &end),
            Message::Fetch(fetch) => self.on_fetch(io, from, fetch, true),
            Message::FetchResponse(answer) => self.on_fetch_response(io, from, answer),
            Message::FetchSnapshot(fetch) => self.on_fetch_snapshot(io, from, fetch),
            Message::FetchSnapshotResponse(answer) => self.on_snapshot_chunk(io, from, answer),
        }
    }

    /// Q13: a voter that was removed while it was down asks only for votes, which the voters ignore. So it follows the
    /// leader that a controller names, whose log has the removal. Epoch and leader are checked as in any response.
    fn on_not_among_voters<L: RaftLog>(
        &mut self,
        io: &mut Io<'_, L>,
        from: NodeId,
        epoch: Epoch,
        leader: NodeId,
    ) {
        if self.is_voter() {
            self.on_received(
                io,
                from,
                Message::BeginQuorumEpochResponse { epoch, leader: Some(leader) },
            );
        }
    }

    fn on_flushed<L: RaftLog>(&mut self, io: &mut Io<'_, L>) {
        match self.role {
            Role::Leader(_) => self.advance_high_watermark(io),
            Role::Follower(Follower { fetch_state: FetchState::Flushing, .. })
                if io.log.flushed() >= io.log.end() =>
            {
                self.fetch(io);
            }
            _ => {}
        }
    }
}

/// State that the shell can read.
impl<R: Rules> Quorum<R> {
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The leader of this epoch, if it is known; this node itself if it leads.
    pub fn leader(&self) -> Option<NodeId> {
        match self.role {
            Role::Leader(_) => Some(self.me.id),
            Role::Follower(follower) => Some(follower.leader),
            Role::Prospective { leader, .. } => leader,
            Role::Unattached | Role::Candidate { .. } | Role::Resigned => None,
        }
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// `Unattached`, `Prospective`, `Candidate`, `Leader`, `Follower` or `Resigned`.
    pub fn role(&self) -> &'static str {
        self.role.name()
    }

    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    pub fn me(&self) -> ReplicaKey {
        self.me
    }

    /// The voters in force, committed or not (Q12).
    pub fn voters(&self) -> &[ReplicaKey] {
        &self.voters
    }

    /// The offset of the Voters record in force; `None` in a static quorum.
    pub fn voters_at(&self) -> Option<Offset> {
        self.voters_at
    }

    pub fn is_voter(&self) -> bool {
        self.my_position().is_some()
    }

    /// The candidate for which this node has voted in its epoch.
    pub fn vote(&self) -> Option<ReplicaKey> {
        self.vote
    }

    /// Whether this node follows a leader that has answered it. It then refuses pre-votes (Q4).
    pub fn has_fetched(&self) -> bool {
        matches!(self.role, Role::Follower(Follower { contact: Contact::Fetched, .. }))
    }

    /// On the leader: the offset of this epoch's first record.
    pub fn epoch_start(&self) -> Option<Offset> {
        match self.role {
            Role::Leader(leader) => Some(leader.start),
            _ => None,
        }
    }

    /// On the leader: how far each voter's log is flushed, as far as the leader knows. Empty on
    /// other nodes.
    pub fn voter_ends(&self, log: &impl RaftLog) -> InlineVec<(NodeId, Offset), MAX_VOTERS> {
        let Role::Leader(Leader { ends, .. }) = self.role else { return InlineVec::new() };
        let known = self.voters.iter().zip(ends.iter());
        known
            .map(|(v, &end)| (v.id, if v.id == self.me.id { log.flushed() } else { end }))
            .collect()
    }
}

/// Used by several roles.
impl<R: Rules> Quorum<R> {
    pub(super) fn my_position(&self) -> Option<usize> {
        self.voter_position(self.me)
    }

    /// The position of the voter with this key.
    pub(super) fn voter_position(&self, key: ReplicaKey) -> Option<usize> {
        position(&self.voters, key.id).filter(|&at| self.is_same_voter(key, self.voters[at]))
    }

    /// Whether `key` belongs to this voter. The same node on another disk is another voter (Q3).
    pub(super) fn is_same_voter(&self, key: ReplicaKey, voter: ReplicaKey) -> bool {
        same_voter(voter, key)
            || self.rules.injects(Bug::VoterWithoutDirectory) && voter.id == key.id
    }

    /// More than half of the voters (Q5, Q7).
    pub(super) fn majority(&self) -> usize {
        let majority = self.voters.len() / 2 + 1;
        if self.rules.injects(Bug::MajorityIsHalf) { (majority - 1).max(1) } else { majority }
    }

    /// All voters but this node.
    pub(super) fn peers(&self) -> impl Iterator<Item = ReplicaKey> + use<R> {
        let (voters, me) = (self.voters, self.me.id);
        (0..voters.len()).map(move |at| voters[at]).filter(move |voter| voter.id != me)
    }
}
