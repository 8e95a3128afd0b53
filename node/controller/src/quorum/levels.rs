//! Tells the controller machine which releases the nodes run, and follows the cluster's format level (K7, K8).

use actix::Context;
use kraft_model::NodeId;
use kraft_model::metadata::{Event, FormatLevel, Notice};
use tracing::info;

use super::QuorumActor;

impl QuorumActor {
    pub(super) fn note_own_release(&mut self, context: &mut Context<Self>) {
        let notice = Notice::Linked { node: self.me.id, newest: FormatLevel::NEWEST };
        self.note(notice, context);
    }

    /// A link with `node` has opened or closed. Links without a proof count too: a broker that the controller cannot
    /// dial has no others.
    pub(super) fn note_release(&mut self, node: NodeId, context: &mut Context<Self>) {
        let is_member = self.is_controller(node) || self.committed().brokers.contains_key(&node);
        let notice = match self.links.newest_of(node) {
            Some(newest) => Notice::Linked { node, newest },
            None => Notice::Unlinked { node, is_member },
        };
        self.note(notice, context);
    }

    pub(super) fn note_voters(&mut self, context: &mut Context<Self>) {
        let voters = self.quorum.voters().iter().map(|voter| voter.id).collect();
        self.note(Notice::Voters { voters, is_dynamic: self.config.voters.is_empty() }, context);
    }

    /// These notices have no effects, and come before all requests that wait.
    fn note(&mut self, notice: Notice, context: &mut Context<Self>) {
        if !self.stopped {
            self.step_controller(Event::Notice(notice), context);
        }
    }

    /// K8: after a replay, keeps older releases away from this node's directories and links.
    pub(super) fn follow_level(&mut self) {
        let (level, newest) = (self.committed().format_level(), FormatLevel::NEWEST);
        // K7: the active controller raises a lower level.
        if self.stopped || self.level == Some(level) || level < FormatLevel::OLDEST {
            return;
        }
        if level > newest {
            return self.fatal(format!(
                "the cluster is at format level {level}, and this release supports levels up to {newest}: \
                 start the release to which the cluster was upgraded"
            ));
        }
        if let Err(reason) = self.listener.level(level) {
            return self.fatal(reason);
        }
        info!(%level, %newest, "format level of the cluster");
        self.level = Some(level);
        self.links.require(level);
    }
}
