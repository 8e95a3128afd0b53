//! Voter changes: requests, responses, and the reaction to a new voter set (Q12).

use std::collections::HashMap;
use std::time::Duration;

use actix::Context;
use kraft_model::log::Log;
use kraft_model::raft::{Event, VoterChange, VoterChangeError};
use kraft_model::{NodeId, ReplicaKey, metadata};
use kraft_peer::{LinkId, Message};
use kraft_storage::{VoterEndpoint, VoterNode};
use tokio::sync::oneshot;
use tracing::{info, warn};

use super::replies;
use super::timers::TimerKey;
use super::{QuorumActor, Work};

/// The time between two requests of a controller that joins, or whose record has old endpoints.
const UPDATE_INTERVAL: Duration = Duration::from_secs(1);

/// The sender of a voter change.
#[derive(Debug)]
pub enum Requester {
    Local(oneshot::Sender<Result<(), VoterChangeError>>),
    Remote {
        link: LinkId,
        id: u64,
    },
    /// This node, to update its own endpoints.
    Own,
}

/// Requested changes without a response yet.
#[derive(Default)]
pub(super) struct Changes {
    next: u64,
    /// The sender, and the voter whose new endpoints were passed to the log.
    waiting: HashMap<u64, (Requester, Option<ReplicaKey>)>,
}

impl QuorumActor {
    pub(super) fn change_voters(
        &mut self,
        requester: Requester,
        change: VoterChange,
        endpoints: Vec<VoterEndpoint>,
        context: &mut Context<Self>,
    ) {
        if let VoterChange::Add(key) = change
            && self.discovery.of(key.id).is_some_and(|(controller, _)| !controller)
        {
            return self.answer_change(requester, Err(VoterChangeError::NoController));
        }
        let updated = match change {
            VoterChange::Add(key) | VoterChange::Update(key) => {
                Some(key).filter(|&key| self.log.note_endpoints(VoterNode { key, endpoints }))
            }
            VoterChange::Remove(_) => None,
        };
        self.changes.next += 1;
        let id = self.changes.next;
        self.changes.waiting.insert(id, (requester, updated));
        info!(?change, "received a voter change");
        self.run(Work::Quorum(Event::ChangeVoters { id, change }, None), context);
    }

    pub(super) fn on_change_voters_response(
        &mut self,
        id: u64,
        result: Result<(), VoterChangeError>,
    ) {
        let Some((requester, updated)) = self.changes.waiting.remove(&id) else { return };
        if let Some(key) = updated {
            self.log.forget_endpoints(key);
        }
        match result {
            Ok(()) => info!("the voter change is committed"),
            Err(error) => info!("the voters were not changed: {error}"),
        }
        self.answer_change(requester, result);
    }

    fn answer_change(&self, requester: Requester, result: Result<(), VoterChangeError>) {
        match requester {
            Requester::Local(answer) => {
                // The sender may have stopped waiting.
                let _ = answer.send(result);
            }
            Requester::Remote { link, id } => {
                replies::respond(&self.links, link, Message::VotersChanged { id, result });
            }
            Requester::Own => {}
        }
    }

    /// Another Voters record is in force.
    pub(super) fn on_voters_changed(&mut self, context: &mut Context<Self>) {
        let ids: Vec<i32> = self.quorum.voters().iter().map(|voter| voter.id.0).collect();
        info!(voters = ?ids, at = ?self.quorum.voters_at().map(|at| at.0), "the voters have changed");
        self.warn_of_other_disk();
        self.connect_to_voters();
        self.note_voters(context);
        // This includes removed voters: the record may be lost, and one of them may become the
        // leader.
        let mut linked: Vec<NodeId> =
            self.up.values().filter(|up| up.is_proved).map(|up| up.peer).collect();
        linked.retain(|peer| self.is_controller(*peer));
        for peer in linked {
            self.shell.add_work(Work::Quorum(Event::Connected(peer), None));
        }
        if self.quorum.is_leader() {
            let end = self.log.end();
            self.step_controller(metadata::Event::Appended { end }, context);
        }
        self.keep_endpoints_updated(context);
    }

    /// Q3: a controller is no voter if the voters have its id with another directory id. Nothing else would say why.
    pub(super) fn warn_of_other_disk(&self) {
        let listed = self.quorum.voters().iter().find(|voter| voter.id == self.me.id);
        if let Some(listed) = listed
            && self.config.roles.controller
            && !self.quorum.is_voter()
            && !self.config.auto_join
        {
            warn!(
                among_voters = %listed.directory, in_file = %self.me.directory,
                "this controller does not vote, because the voters have another directory.id for it than its \
                 meta.properties. If its disk is new, replace the voter ('A controller's disk is dead' in \
                 docs/recovery.md). Otherwise the file is damaged: correct the id"
            );
        }
    }

    /// Auto-join of KIP-853: makes an operator's two changes, until this node is a committed voter. If it is removed after
    /// that, it stays an observer.
    pub(super) fn join_voters(&mut self, context: &mut Context<Self>) {
        if !self.config.auto_join {
            return;
        }
        let is_committed = self.quorum.voters_at() < Some(self.quorum.high_watermark());
        if let Some(leader) = self.quorum.leader().filter(|_| is_committed) {
            let change = match self.quorum.voters().iter().find(|voter| voter.id == self.me.id) {
                Some(&voter) if voter == self.me => return,
                Some(&earlier) => VoterChange::Remove(earlier),
                None => VoterChange::Add(self.me),
            };
            info!(?change, "this controller joins the voters");
            let endpoints = self.endpoints.clone();
            let _ = self
                .links
                .send(leader, Message::ChangeVoters { id: super::DISCOVERY_ID, change, endpoints });
        }
        self.timers.set(context, TimerKey::Join, UPDATE_INTERVAL, |actor, context| {
            actor.timers.fired(TimerKey::Join);
            actor.join_voters(context);
        });
    }

    /// UpdateVoter of KIP-853: if the Voters record has old endpoints of this node, sends the new
    /// ones to the leader until the record is correct.
    pub(super) fn keep_endpoints_updated(&mut self, context: &mut Context<Self>) {
        if self.has_current_endpoints() || self.quorum.leader().is_none() {
            return;
        }
        self.timers.set(context, TimerKey::Endpoints, UPDATE_INTERVAL, |actor, context| {
            actor.timers.fired(TimerKey::Endpoints);
            actor.send_own_endpoints(context);
            actor.keep_endpoints_updated(context);
        });
    }

    /// Whether the log has the present endpoints of this node. True for nodes that are no voters.
    fn has_current_endpoints(&self) -> bool {
        let mine = self.log.voters().iter().find(|voter| voter.key == self.me);
        mine.is_none_or(|mine| mine.endpoints == self.endpoints || self.endpoints.is_empty())
    }

    fn send_own_endpoints(&mut self, context: &mut Context<Self>) {
        let Some(leader) = self.quorum.leader().filter(|_| !self.has_current_endpoints()) else {
            return;
        };
        let (change, endpoints) = (VoterChange::Update(self.me), self.endpoints.clone());
        if leader == self.me.id {
            self.change_voters(Requester::Own, change, endpoints, context);
        } else {
            // The response is ignored, because the next Voters record shows the result.
            let message = Message::ChangeVoters { id: super::DISCOVERY_ID, change, endpoints };
            let _ = self.links.send(leader, message);
        }
    }
}
