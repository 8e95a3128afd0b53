//! Messages that a node's own code would not send now: copies of earlier ones, forged ones, and requests that fence or
//! unregister a running broker.

use std::collections::BTreeMap;
use std::mem::discriminant;

use fastrand::Rng;
use kraft_model::metadata::{AlterPartition, BrokerHeartbeat, IsrProposal, Request};
use kraft_model::raft::{BeginQuorumEpoch, EndQuorumEpoch, Message, Vote};
use kraft_model::{Epoch, NodeId, Offset, ReplicaKey};
use kraft_peer as peer;
use kraft_records::Records;

use super::Cluster;
use crate::shape::address_of;

/// No request of a node has this id, so the response is ignored.
const NO_REQUEST: u64 = u64::MAX;

/// The last quorum message of each kind that a node has sent to another one, also before a restart.
#[derive(Default)]
pub(super) struct SentMessages(BTreeMap<(NodeId, NodeId), Vec<Message<Records>>>);

impl SentMessages {
    pub(super) fn keep(&mut self, from: NodeId, to: NodeId, message: Message<Records>) {
        let kind = |message: &Message<Records>| {
            let is_vote =
                matches!(message, Message::VoteResponse(it) if it.granted && !it.pre_vote);
            (discriminant(message), is_vote)
        };
        let kept = self.0.entry((from, to)).or_default();
        kept.retain(|other| kind(other) != kind(&message));
        kept.push(message);
    }

    /// The node has lost its disk, and with it the right to repeat its votes and acknowledgements.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.0.retain(|(from, _), _| *from != node);
    }
}

impl Cluster {
    /// Returns false if the two nodes have no link.
    fn send(&self, from: NodeId, to: NodeId, message: peer::Message) -> bool {
        tracing::debug!(%from, %to, ?message, "the simulation sends");
        self.network.expect_work(address_of(from));
        self.judge.links(from).is_some_and(|links| links.send(to, message).is_ok())
    }

    fn ask_controller(&self, from: NodeId, request: Request) -> bool {
        let message = peer::Message::Controller { id: NO_REQUEST, request };
        self.judge.leader().is_some_and(|controller| self.send(from, controller, message))
    }

    /// Sends earlier messages of the quorum again.
    pub(super) fn repeat_messages(&self, from: NodeId, to: NodeId) -> bool {
        let kept = self.sent.0.get(&(from, to)).into_iter().flatten();
        kept.filter(|it| self.send(from, to, peer::Message::Quorum((*it).clone()))).count() > 0
    }

    /// Sends an earlier AlterPartition request again.
    pub(super) fn repeat_proposal(&self, broker: NodeId, proposal: IsrProposal) -> bool {
        let mut members = proposal.isr.iter().zip(proposal.isr_epochs.iter());
        let Some((_, &epoch)) = members.find(|(member, _)| **member == broker) else {
            return false;
        };
        let request = AlterPartition { broker, epoch, partitions: vec![proposal] };
        self.ask_controller(broker, Request::AlterPartition(request))
    }

    /// The controller fences the broker, as after lost heartbeats. Its next heartbeat unfences it.
    pub(super) fn fence(&self, broker: NodeId) -> bool {
        let Some(epoch) = self.judge.broker_epoch(broker) else { return false };
        let (metadata_offset, want_fence, want_shutdown) = (Offset::ZERO, true, false);
        let heartbeat =
            BrokerHeartbeat { broker, epoch, metadata_offset, want_fence, want_shutdown };
        self.ask_controller(broker, Request::Heartbeat(heartbeat))
    }

    pub(super) fn unregister(&mut self, from: NodeId, broker: NodeId) -> bool {
        let is_sent = self.judge.broker_epoch(broker).is_some()
            && self.ask_controller(from, Request::UnregisterBroker { broker });
        self.unregistering = is_sent.then_some(broker);
        is_sent
    }

    /// Q13: a controller names an impossible epoch, or a broker takes part in an election.
    pub(super) fn forge(&mut self, from: NodeId, to: NodeId) -> bool {
        let Some((sender, receiver)) = self.judge.key(from).zip(self.judge.key(to)) else {
            return false;
        };
        let is_controller = self.shape.controllers.clone().any(|id| from == NodeId(id.into()));
        let epoch = match self.random.u8(..if is_controller { 2 } else { 8 }) {
            0 => Epoch(-1),
            1 => Epoch(i32::MAX),
            _ => Epoch(self.judge.epoch().0 + self.random.i32(0..3)),
        };
        let message = election_message(&mut self.random, epoch, sender, receiver);
        self.send(from, to, peer::Message::Quorum(message))
    }
}

fn election_message(
    random: &mut Rng,
    epoch: Epoch,
    candidate: ReplicaKey,
    voter: ReplicaKey,
) -> Message<Records> {
    let (leader, end, pre_vote) = (candidate.id, Offset(i64::MAX), random.bool());
    match random.u8(..4) {
        0 => Message::Vote(Vote { epoch, candidate, voter, last_epoch: epoch, end, pre_vote }),
        1 => Message::BeginQuorumEpoch(BeginQuorumEpoch { epoch, leader, voter }),
        2 => Message::BeginQuorumEpochResponse { epoch, leader: Some(leader) },
        _ => {
            let successors = [voter].into_iter().collect();
            Message::EndQuorumEpoch(EndQuorumEpoch { epoch, leader, successors })
        }
    }
}
