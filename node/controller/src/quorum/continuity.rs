//! Keeps a leader with another log away from the copies of other nodes (Q15).
//!
//! ```text
//!   a node replays a batch ──▶ stores it as its commit point ──▶ names it in its next handshakes
//!   the leader's log lacks it ──▶ no records and no decisions for that link; both sides log why
//! ```

use std::collections::HashMap;

use kraft_base::rarely::Rarely;
use kraft_model::raft::{CommitPoint, FetchOutcome, FetchResponse};
use kraft_model::{Epoch, NodeId};
use kraft_peer::{LinkId, Message};
use kraft_records::Records;
use kraft_storage::explain;
use tracing::warn;

use super::QuorumActor;

/// The comparisons of a leader's log with the commit points of its peers.
#[derive(Default)]
pub(super) struct Continuity {
    compared: HashMap<LinkId, Comparison>,
    warned: Rarely,
    /// Whether the last leader that has answered this node lacks its commit point.
    is_refused: bool,
}

/// The result holds for a whole epoch: a leader does not remove records, and appends no committed ones.
#[derive(Clone, Copy)]
struct Comparison {
    epoch: Epoch,
    is_continued: bool,
}

impl Continuity {
    pub(super) fn link_down(&mut self, link: LinkId) {
        self.compared.remove(&link);
    }
}

/// The side of the leader.
impl QuorumActor {
    /// The commit point of the link's peer, if this node leads and cannot show that its log has it.
    pub(super) fn missing_commit_point(&mut self, link: LinkId) -> Option<CommitPoint> {
        if !self.quorum.is_leader() {
            return None;
        }
        let epoch = self.quorum.epoch();
        let known = self.continuity.compared.get(&link).filter(|known| known.epoch == epoch);
        let known = known.map(|known| known.is_continued);
        if known == Some(true) {
            return None;
        }
        let point = self.links.commit_point_on(link)?;
        if known.is_none()
            && let Some(found) = self.log.at_commit_point(point)
        {
            let is_continued = point.is_continued_by(found);
            self.continuity.compared.insert(link, Comparison { epoch, is_continued });
            if is_continued {
                return None;
            }
        }
        Some(point)
    }

    /// Tells `peer` why its fetch gets no response.
    pub(super) fn refuse_to_overwrite(&mut self, peer: NodeId, link: LinkId, point: CommitPoint) {
        if self.continuity.warned.now() {
            warn!(
                %peer, offset = %point.base, epoch = %point.epoch,
                "a node has committed metadata that this controller's log lacks, so it is not served: see 'A node does not \
                 follow the controller' in docs/recovery.md"
            );
        }
        // The peer fetches again if this is lost.
        let _ = self.links.reply(link, Message::NotContinued(point));
    }
}

/// The side of the other nodes.
impl QuorumActor {
    /// This committed batch was replayed.
    pub(super) fn advance_commit_point(&mut self, batch: &Records) {
        if self.level.is_none() {
            return;
        }
        match self.log.note_committed(batch) {
            Ok(()) => self.links.announce_commit_point(self.log.commit_point()),
            Err(error) if self.continuity.warned.now() => {
                warn!(error = %explain(&error), "the commit point of the metadata is not stored");
            }
            Err(_) => {}
        }
    }

    pub(super) fn on_not_continued(&mut self, leader: NodeId, point: CommitPoint) {
        if !self.is_controller(leader) {
            return;
        }
        self.continuity.is_refused = true;
        self.listener.refused_by(Some(leader));
        if self.continuity.warned.now() {
            warn!(
                %leader, offset = %point.base, epoch = %point.epoch, copy = %self.log.dir().display(),
                "the active controller's log lacks metadata that is committed here, so this node keeps its copy and does not \
                 follow: see 'A node does not follow the controller' in docs/recovery.md"
            );
        }
    }

    /// A leader that sends more than a refusal has this node's commit point.
    pub(super) fn note_continued(&mut self, response: &FetchResponse<Records>) {
        let is_served = !matches!(response.outcome, FetchOutcome::Refused(_));
        if is_served && std::mem::take(&mut self.continuity.is_refused) {
            self.listener.refused_by(None);
        }
    }
}
