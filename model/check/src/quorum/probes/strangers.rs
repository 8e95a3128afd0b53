//! Q13: when a node asks for a link to a controller that it does not know.

use kraft_model::log::Log;
use kraft_model::raft::{BeginQuorumEpoch, Effect, Event, Message, Vote};
use kraft_model::{Epoch, Offset};

use super::probe::Probe;
use crate::quorum::keys::{index, key, second_key};
use crate::quorum::record::Run;

/// No message of a stranger changes the node. It asks for a link only in a dynamic quorum, without a
/// working leader, and if the message is right in every field.
pub(super) fn doubts_strangers(node: &Probe) -> bool {
    let (me, stranger) = (node.machine.me(), key(4));
    let (last_epoch, end) = (Epoch(node.log.last_epoch()), node.log.end());
    let vote = Vote {
        epoch: node.machine.epoch(),
        candidate: stranger,
        voter: me,
        last_epoch,
        end: end.plus(1),
        pre_vote: true,
    };
    let begin = BeginQuorumEpoch { epoch: last_epoch, leader: stranger.id, voter: me };
    let (other_disk, earlier) = (second_key(index(me.id)), Epoch(last_epoch.0 - 1));
    let right = [Message::Vote(vote), Message::BeginQuorumEpoch(begin)];
    let wrong = [
        Message::Vote(Vote { end, ..vote }),
        Message::Vote(Vote { last_epoch: earlier, end: Offset(99), ..vote }),
        Message::Vote(Vote { voter: other_disk, ..vote }),
        Message::Vote(Vote { candidate: me, ..vote }),
        Message::Vote(Vote { epoch: Epoch(i32::MAX), ..vote }),
        Message::BeginQuorumEpoch(BeginQuorumEpoch { epoch: earlier, ..begin }),
        Message::BeginQuorumEpoch(BeginQuorumEpoch { voter: other_disk, ..begin }),
        Message::BeginQuorumEpoch(BeginQuorumEpoch { leader: me.id, ..begin }),
        Message::BeginQuorumEpochResponse { epoch: vote.epoch, leader: Some(stranger.id) },
    ];
    let does_only = |message: Message<Run>, expected: &[Effect<Run>]| {
        let next = node.after(Event::Unproved { from: stranger.id, message });
        next.is_like(node) && next.effects == expected
    };
    let is_led = node.machine.is_leader() || node.machine.has_fetched();
    let connects = node.machine.voters_at().is_some() && !is_led;
    let connect = [Effect::Connect(stranger.id)];
    right.into_iter().all(|message| does_only(message, if connects { &connect } else { &[] }))
        && wrong.into_iter().all(|message| does_only(message, &[]))
}
