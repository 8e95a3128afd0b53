//! Q4: no node becomes a candidate while a majority follows a leader. Q9: a leader that no majority
//! follows resigns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_model::invariant::quorum as invariant;
use kraft_model::raft::{Event, Message, Quorum};
use kraft_model::{Epoch, NodeId, Shipped};
use kraft_records::Records;

use super::verdict::{Verdict, ensure};
use crate::clock;

const STABLE: &str = "no node becomes a candidate while a majority follows the leader";
const RESIGNS: &str = "a leader from which no majority fetches resigns";

#[derive(Default)]
pub(super) struct Leadership {
    /// Nodes that lead, or that follow a leader that has answered them.
    following: BTreeSet<NodeId>,
    /// For each node that requests pre-votes: the nodes that have followed since its first request.
    since_request: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// By candidate and epoch: the voters that have granted a pre-vote, because they followed no leader.
    pre_votes: BTreeMap<(NodeId, Epoch), BTreeSet<NodeId>>,
    epochs: BTreeMap<NodeId, Epoch>,
    leaders: BTreeMap<NodeId, Leader>,
}

struct Leader {
    epoch: Epoch,
    /// Its election, the end of a pause, or the last change of the voters.
    since: Duration,
    voters: Vec<NodeId>,
    /// When each node has fetched from it.
    fetched: BTreeMap<NodeId, Duration>,
}

impl Leader {
    /// Q9: a new majority gets a whole timeout. What it did before it was needed does not count against it.
    fn note_voters(&mut self, voters: Vec<NodeId>, now: Duration) {
        if voters != self.voters {
            (self.voters, self.since) = (voters, now);
        }
    }

    fn judge(&self, node: NodeId, now: Duration, resign_timeout: Duration) -> Verdict {
        let Leader { epoch, since, voters, fetched } = self;
        let is_near = |at: &Duration| now - (*at).min(now) <= resign_timeout;
        let follows = |id: &NodeId| *id == node || fetched.get(id).is_some_and(is_near);
        let followers = voters.iter().filter(|voter| follows(voter)).count();
        ensure(is_near(since) || followers * 2 > voters.len(), RESIGNS, || {
            format!("node {node} leads epoch {epoch} since {since:?}, now with {followers} voters")
        })
    }
}

impl Leadership {
    pub(super) fn ended(&mut self, node: NodeId) {
        self.watch(node, false);
        self.since_request.remove(&node);
        self.epochs.remove(&node);
        self.leaders.remove(&node);
    }

    pub(super) fn is_following(&self, node: NodeId) -> bool {
        self.following.contains(&node)
    }

    /// The process was paused, and could not resign.
    pub(super) fn resumes(&mut self, node: NodeId, at: Duration) {
        self.leaders.entry(node).and_modify(|leader| leader.since = at);
    }

    pub(super) fn sends(&mut self, from: NodeId, to: NodeId, message: &Message<Records>) {
        if let Message::VoteResponse(answer) = message
            && answer.granted
            && answer.pre_vote
        {
            self.pre_votes.entry((to, answer.epoch)).or_default().insert(from);
        }
    }

    pub(super) fn receives(&mut self, quorum: &Quorum<Shipped>, event: &Event<Records>) {
        if let Event::Received { from, message: Message::Fetch(_) | Message::FetchSnapshot(_) } =
            event
            && let Some(leader) = self.leaders.get_mut(&quorum.me().id)
        {
            leader.fetched.insert(*from, clock::elapsed());
        }
    }

    fn watch(&mut self, node: NodeId, follows: bool) {
        if follows {
            self.following.insert(node);
        } else {
            self.following.remove(&node);
            self.since_request
                .values_mut()
                .for_each(|following| following.retain(|other| *other != node));
        }
    }

    pub(super) fn judge(&mut self, quorum: &Quorum<Shipped>) -> Verdict {
        let (node, epoch) = (quorum.me().id, quorum.epoch());
        self.watch(node, quorum.is_leader() || quorum.has_fetched());
        let before = self.epochs.insert(node, epoch);
        match quorum.role() {
            "Prospective" => self.asks(node, epoch),
            "Candidate" if before.is_some_and(|before| before < epoch) => {
                let asked = self.since_request.remove(&node);
                let following = asked.unwrap_or_else(|| self.following.clone());
                let voters = quorum.voters();
                let following = voters.iter().filter(|voter| following.contains(&voter.id)).count();
                ensure(invariant::leadership_is_stable(following, voters.len()), STABLE, || {
                    format!("node {node} in epoch {epoch}: {following} of {} follow", voters.len())
                })?;
            }
            _ => drop(self.since_request.remove(&node)),
        }
        self.note_leader(quorum);
        Ok(())
    }

    fn asks(&mut self, node: NodeId, epoch: Epoch) {
        if !self.since_request.contains_key(&node) {
            let pre_votes = self.pre_votes.get(&(node, epoch));
            let is_bound = |node: &&NodeId| pre_votes.is_none_or(|voters| !voters.contains(node));
            let bound = self.following.iter().filter(is_bound).copied().collect();
            self.since_request.insert(node, bound);
        }
    }

    fn note_leader(&mut self, quorum: &Quorum<Shipped>) {
        let (node, epoch) = (quorum.me().id, quorum.epoch());
        if !quorum.is_leader() || self.leaders.get(&node).is_some_and(|it| it.epoch != epoch) {
            self.leaders.remove(&node);
        }
        if quorum.is_leader() {
            let (since, fetched) = (clock::elapsed(), BTreeMap::new());
            let new = Leader { epoch, since, voters: Vec::new(), fetched };
            let voters = quorum.voters().iter().map(|voter| voter.id).collect();
            self.leaders.entry(node).or_insert(new).note_voters(voters, since);
        }
    }

    /// `resign_timeout`: the longest time for which a leader leads without a majority.
    pub(super) fn find_lonely_leader(&self, resign_timeout: Duration) -> Verdict {
        let now = clock::elapsed();
        self.leaders.iter().try_for_each(|(node, leader)| leader.judge(*node, now, resign_timeout))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_the_voters_gives_a_lonely_leader_one_more_timeout() {
        let at = Duration::from_secs;
        let ids = |ids: &[i32]| Vec::from_iter(ids.iter().map(|id| NodeId(*id)));
        let fetched = BTreeMap::from_iter(ids(&[2, 3]).into_iter().map(|id| (id, at(10))));
        let mut leader =
            Leader { epoch: Epoch(1), since: at(0), voters: ids(&[1, 2, 3, 4, 5]), fetched };
        let may_lead = |leader: &Leader, now| leader.judge(NodeId(1), at(now), at(4)).is_ok();
        assert!(may_lead(&leader, 14) && !may_lead(&leader, 15));
        for now in [12, 13] {
            leader.note_voters(ids(&[1, 2, 4, 5]), at(now));
        }
        assert!(may_lead(&leader, 16) && !may_lead(&leader, 17));
    }
}
