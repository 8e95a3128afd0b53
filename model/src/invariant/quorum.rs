//! Invariants of the controller quorum.
//!
//! All functions are pure. [`Replica`] is the state of one node at one moment. The caller keeps the
//! history, for example the leader of each epoch.

use crate::raft::{Effect, Effects, ElectionDelay, Event, Message, Quorum, RaftLog, Timer, Vote};
use crate::{Epoch, NodeId, Offset, Rules};

/// A record of the metadata log: it can be compared, and has an epoch.
pub trait Entry: Eq {
    fn epoch(&self) -> i32;
}

/// One node of the quorum at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Replica<'a, E> {
    pub epoch: Epoch,
    pub leads: bool,
    pub log: &'a [E],
    /// The number of records that are flushed.
    pub flushed: usize,
    pub high_watermark: usize,
}

/// The longest prefix that any node has ever had below its high watermark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Committed<'a, E> {
    pub log: &'a [E],
    /// The highest epoch in which a leader has extended it.
    pub epoch: Epoch,
}

/// An epoch has one leader at most. `led` is the leader that `epoch` had before, if it had one.
pub fn one_leader_per_epoch(led: Option<NodeId>, leads: NodeId) -> bool {
    led.is_none_or(|led| led == leads)
}

/// The epoch never falls, and the vote in an epoch never changes (Q2, Q3).
pub fn vote_and_epoch_kept(
    before: (Epoch, Option<NodeId>),
    after: (Epoch, Option<NodeId>),
) -> bool {
    after.0 > before.0 || after.0 == before.0 && (before.1.is_none() || before.1 == after.1)
}

/// A node that has just started is neither leader nor candidate. It got its votes for the log that
/// it had before the restart, and may have lost a part of that (Q2).
pub fn restarts_without_role(leads: bool, is_candidate: bool) -> bool {
    !leads && !is_candidate
}

/// If two logs have a record of the same epoch at the same offset, they are equal up to there.
pub fn logs_match<E: Entry>(one: &[E], other: &[E]) -> bool {
    let shared = one.len().min(other.len());
    let last_common = (0..shared).rev().find(|&at| one[at].epoch() == other[at].epoch());
    last_common.is_none_or(|at| one[..=at] == other[..=at])
}

/// Epochs do not fall along a log, and none is above the node's own.
pub fn epochs_ascend<E: Entry>(replica: &Replica<'_, E>) -> bool {
    replica.log.is_sorted_by_key(Entry::epoch)
        && replica.log.last().is_none_or(|last| last.epoch() <= replica.epoch.0)
}

/// A leader has all records that were committed in its epoch or earlier.
pub fn leader_is_complete<E: Entry>(replica: &Replica<'_, E>, committed: Committed<'_, E>) -> bool {
    !replica.leads || replica.epoch < committed.epoch || replica.log.starts_with(committed.log)
}

/// The committed prefix is the same on all nodes, and never changes.
pub fn committed_never_changes<E: Entry>(
    replica: &Replica<'_, E>,
    committed: Committed<'_, E>,
) -> bool {
    let Some(own) = replica.log.get(..replica.high_watermark) else { return false };
    let shared = own.len().min(committed.log.len());
    own[..shared] == committed.log[..shared]
}

/// A node's high watermark does not pass the end of its log (Q8).
pub fn high_watermark_within_log(end: Offset, high_watermark: Offset) -> bool {
    high_watermark <= end
}

/// Committed records are flushed on a majority of the `voters` that committed them.
pub fn committed_is_durable<'a, E: Entry + 'a>(
    voters: impl Iterator<Item = Replica<'a, E>>,
    committed: Committed<'_, E>,
) -> bool {
    let (mut all, mut holders) = (0, 0);
    for replica in voters {
        let flushed = &replica.log[..replica.flushed.min(replica.log.len())];
        all += 1;
        holders += usize::from(flushed.starts_with(committed.log));
    }
    holders * 2 > all || committed.log.is_empty()
}

/// A leader does not commit records of an earlier epoch by counting replicas: the last record that
/// it commits is of its own epoch (Q7, figure 8 of the Raft paper).
pub fn commits_own_epoch(leader: Epoch, last_committed: i32) -> bool {
    leader.0 == last_committed
}

/// The high watermark of a running node never falls (Q7).
pub fn high_watermark_never_falls(before: usize, after: usize) -> bool {
    after >= before
}

/// A candidate cannot be elected while a majority follows a leader. `following` of the `voters` have
/// fetched from the leader since before the candidate's request, and had no reason to think that it
/// is dead. More than half of the voters must remain (Q4).
pub fn leadership_is_stable(following: usize, voters: usize) -> bool {
    (voters - following) * 2 > voters
}

/// Every majority of the `voters` contains a member for which all others would vote (Q3). Without
/// such a member, no candidate of that majority could be elected. `accepts` returns whether a voter accepts a
/// candidate's log.
pub fn any_majority_can_elect(voters: usize, accepts: impl Fn(usize, usize) -> bool) -> bool {
    let majorities = (0u32..1 << voters).filter(|set| set.count_ones() as usize * 2 > voters);
    majorities.into_iter().all(|set| {
        let members = || (0..voters).filter(move |at| set & 1 << at != 0);
        members()
            .any(|candidate| members().all(|voter| voter == candidate || accepts(voter, candidate)))
    })
}

/// The effects of a request for a vote on a copy of a voter's machine, for the judges of
/// [`any_majority_can_elect`]. The copy has lost its leader. It knows the candidate only if its own
/// log names it, or if it asks for a link to it (Q13). Then the candidate repeats its request.
pub fn request_vote_without_leader<R: Rules, L: RaftLog>(
    mut voter: Quorum<R>,
    log: &mut L,
    vote: Vote,
) -> Effects<L::Batch> {
    let candidate = vote.candidate.id;
    let loss = match voter.leader() {
        Some(leader) if !voter.is_leader() => Event::PeerGone(leader),
        _ => Event::Resign,
    };
    let mut step = |event| {
        let mut effects = Vec::new();
        voter.step(log, event, &mut effects);
        effects
    };
    step(loss);
    step(Event::Disconnected(candidate));
    let request = || Event::Received { from: candidate, message: Message::Vote(vote) };
    let effects = step(request());
    if !matches!(effects[..], [Effect::Connect(node)] if node == candidate) {
        return effects;
    }
    step(Event::Connected(candidate));
    step(request())
}

/// At most one uncommitted record of a log is a voter set (Q12). `sets` has an entry for each
/// record: whether it is a voter set. The first `committed` records are committed.
pub fn one_uncommitted_voter_set(sets: impl Iterator<Item = bool>, committed: usize) -> bool {
    sets.skip(committed).filter(|&is_set| is_set).count() <= 1
}

/// Only a leader that has committed a record in its epoch changes the voters (Q12). Before that,
/// another node may use a voter set of an earlier leader. `committed` is the highest epoch in which
/// a leader has committed a record.
pub fn changes_after_commit(leader: Epoch, committed: Epoch) -> bool {
    committed >= leader
}

/// Liveness: a node that needs others to make progress has a timer running, and no timer runs
/// without a reason (Q4, Q8, Q9). A voter without a leader runs the election timer, a follower the
/// fetch timer, a leader the check-quorum timer, and an observer without a leader the retry timer.
/// `runs` returns whether a timer is running, with any delay.
pub fn has_the_right_timers<R: Rules>(node: &Quorum<R>, runs: impl Fn(Timer) -> bool) -> bool {
    let votes = node.is_voter();
    let [election, fetch, check_quorum] =
        [Timer::Election(ElectionDelay::Full), Timer::Fetch, Timer::CheckQuorum].map(&runs);
    match node.role() {
        "Leader" => {
            let needs_others = node.voters().len() / 2 + 1 > usize::from(votes);
            !election && !fetch && check_quorum == needs_others
        }
        // A voter may run the election timer too, if its leader was reported dead.
        "Follower" => fetch && !check_quorum && (votes || !election),
        // An observer can campaign too (Q12).
        "Prospective" | "Candidate" => election && !fetch && !check_quorum,
        _ => {
            let retries = votes || node.voters().is_empty() || runs(Timer::Retry);
            election == votes && !fetch && !check_quorum && retries
        }
    }
}

/// A leader has votes of its own epoch from more than half of the voters (Q3, Q5).
pub fn elected_by_majority(votes: usize, voters: usize) -> bool {
    votes * 2 > voters
}

/// A new leader's log is at least as complete as the one for which it got its votes: last epoch and
/// end (Q2).
pub fn kept_its_log(as_candidate: (i32, Offset), as_leader: (i32, Offset)) -> bool {
    as_candidate <= as_leader
}

/// The voters in force are those of the last Voters record in the log, committed or not (Q12).
pub fn voters_follow_log<V: Eq>(in_force: V, recorded: V) -> bool {
    in_force == recorded
}

/// A snapshot contains exactly the committed records below its end (Q11).
pub fn snapshot_is_committed<E: Eq>(snapshot: &[E], committed: &[E]) -> bool {
    committed.starts_with(snapshot)
}

/// A snapshot covers the records that the log has deleted (Q11, KAFKA-14240).
pub fn snapshot_covers_start(start: Offset, snapshot_end: Offset) -> bool {
    start <= snapshot_end
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Entry for (i32, char) {
        fn epoch(&self) -> i32 {
            self.0
        }
    }

    type Log = &'static [(i32, char)];

    fn replica(epoch: i32, leads: bool, log: Log, flushed: usize) -> Replica<'static, (i32, char)> {
        Replica { epoch: Epoch(epoch), leads, log, flushed, high_watermark: 0 }
    }

    fn committed(log: Log, epoch: i32) -> Committed<'static, (i32, char)> {
        Committed { log, epoch: Epoch(epoch) }
    }

    #[test]
    fn a_second_leader_of_an_epoch_is_detected() {
        assert!(one_leader_per_epoch(None, NodeId(1)));
        assert!(one_leader_per_epoch(Some(NodeId(1)), NodeId(1)));
        assert!(!one_leader_per_epoch(Some(NodeId(2)), NodeId(1)));
    }

    #[test]
    fn a_lower_epoch_and_a_changed_vote_are_detected() {
        let (one, two) = (Some(NodeId(1)), Some(NodeId(2)));
        assert!(vote_and_epoch_kept((Epoch(1), None), (Epoch(1), one)));
        assert!(vote_and_epoch_kept((Epoch(1), one), (Epoch(2), None)));
        assert!(!vote_and_epoch_kept((Epoch(2), None), (Epoch(1), None)));
        assert!(!vote_and_epoch_kept((Epoch(1), one), (Epoch(1), two)));
        assert!(!vote_and_epoch_kept((Epoch(1), one), (Epoch(1), None)));
    }

    #[test]
    fn a_leader_with_too_few_votes_or_a_shorter_log_is_detected() {
        assert!(elected_by_majority(2, 3) && !elected_by_majority(2, 4));
        let log = (2, Offset(5));
        assert!(kept_its_log(log, log) && kept_its_log(log, (3, Offset(4))));
        assert!(!kept_its_log(log, (2, Offset(4))));
    }

    #[test]
    fn a_restarted_leader_or_candidate_that_continues_is_detected() {
        assert!(restarts_without_role(false, false));
        assert!(!restarts_without_role(true, false) && !restarts_without_role(false, true));
    }

    #[test]
    fn logs_that_agree_on_an_epoch_must_agree_below_it() {
        assert!(logs_match(&[(1, 'a'), (1, 'b')], &[(1, 'a'), (2, 'c')]));
        assert!(!logs_match(&[(1, 'a')], &[(1, 'b')]));
        assert!(!logs_match(&[(1, 'a'), (3, 'c')], &[(2, 'a'), (3, 'c')]));
    }

    #[test]
    fn an_epoch_that_falls_along_a_log_is_detected() {
        assert!(epochs_ascend(&replica(2, false, &[(1, 'a'), (2, 'b')], 0)));
        assert!(!epochs_ascend(&replica(2, false, &[(2, 'a'), (1, 'b')], 0)));
        assert!(!epochs_ascend(&replica(1, false, &[(2, 'a')], 0)));
    }

    #[test]
    fn a_leader_that_lacks_a_committed_record_is_detected_unless_it_is_deposed() {
        assert!(leader_is_complete(&replica(2, true, &[(1, 'a')], 0), committed(&[(1, 'a')], 1)));
        assert!(!leader_is_complete(&replica(2, true, &[], 0), committed(&[(1, 'a')], 1)));
        assert!(leader_is_complete(&replica(1, true, &[], 0), committed(&[(2, 'a')], 2)));
    }

    #[test]
    fn a_changed_committed_record_is_detected() {
        let follower = Replica { high_watermark: 1, ..replica(2, false, &[(2, 'b')], 0) };
        assert!(!committed_never_changes(&follower, committed(&[(1, 'a')], 1)));
        assert!(committed_never_changes(&follower, committed(&[(2, 'b'), (2, 'c')], 2)));
        let beyond = Replica { high_watermark: 2, ..follower };
        assert!(!committed_never_changes(&beyond, committed(&[], 2)));
    }

    #[test]
    fn a_high_watermark_beyond_the_end_is_detected() {
        assert!(high_watermark_within_log(Offset(2), Offset(2)));
        assert!(!high_watermark_within_log(Offset(2), Offset(3)));
    }

    #[test]
    fn a_record_on_half_of_the_disks_is_not_durable() {
        let held = replica(1, false, &[(1, 'a')], 1);
        let pending = replica(1, false, &[(1, 'a')], 0);
        let durable =
            |voters: Vec<_>| committed_is_durable(voters.into_iter(), committed(&[(1, 'a')], 1));
        assert!(durable(vec![held, held, pending]));
        assert!(!durable(vec![held, pending, pending]));
        assert!(!durable(vec![held, held, pending, pending]));
    }

    #[test]
    fn a_commit_of_an_earlier_epochs_record_is_detected() {
        assert!(commits_own_epoch(Epoch(3), 3));
        assert!(!commits_own_epoch(Epoch(3), 2));
    }

    #[test]
    fn a_falling_high_watermark_is_detected() {
        assert!(high_watermark_never_falls(1, 1));
        assert!(!high_watermark_never_falls(2, 1));
    }

    #[test]
    fn an_election_while_a_majority_follows_the_leader_is_detected() {
        assert!(leadership_is_stable(1, 3));
        assert!(!leadership_is_stable(2, 3));
        assert!(leadership_is_stable(2, 5));
        assert!(!leadership_is_stable(2, 4));
    }

    #[test]
    fn a_majority_that_cannot_elect_a_leader_is_detected() {
        assert!(any_majority_can_elect(3, |voter, candidate| candidate <= voter));
        let stuck = |voter, candidate| (voter, candidate) != (0, 1) && (voter, candidate) != (1, 0);
        assert!(!any_majority_can_elect(3, stuck));
    }

    #[test]
    fn a_second_uncommitted_voter_set_is_detected() {
        let log = || [true, false, true, true].into_iter();
        assert!(one_uncommitted_voter_set(log(), 3));
        assert!(!one_uncommitted_voter_set(log(), 2));
    }

    #[test]
    fn a_voter_change_before_the_epochs_first_commit_is_detected() {
        assert!(changes_after_commit(Epoch(2), Epoch(2)));
        assert!(changes_after_commit(Epoch(2), Epoch(3)));
        assert!(!changes_after_commit(Epoch(2), Epoch(1)));
    }

    #[test]
    fn a_snapshot_with_other_records_is_detected() {
        assert!(snapshot_is_committed(&['a'], &['a', 'b']));
        assert!(!snapshot_is_committed(&['b'], &['a', 'b']));
        assert!(!snapshot_is_committed(&['a', 'b'], &['a']));
    }

    #[test]
    fn a_log_that_begins_after_its_snapshot_is_detected() {
        assert!(snapshot_covers_start(Offset(2), Offset(2)));
        assert!(!snapshot_covers_start(Offset(3), Offset(2)));
    }
}
