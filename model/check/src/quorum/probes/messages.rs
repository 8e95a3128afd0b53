//! Requests and responses that are wrong in one field.

use kraft_model::log::Log;
use kraft_model::raft::{
    BeginQuorumEpoch, Effect, EndQuorumEpoch, Event, Fetch, FetchOutcome, FetchResponse,
    FetchSnapshot, FetchSnapshotResponse, Message, SnapshotId, Timer, Vote,
};
use kraft_model::{Epoch, EpochEnd, ErrorCode, NodeId, Offset, ReplicaKey};

use super::probe::Probe;
use crate::quorum::keys::{index, key, second_key};
use crate::quorum::record::{Record, Run};

pub(super) fn refuses_requests(node: &Probe) -> bool {
    let (me, epoch) = (node.machine.me(), node.machine.epoch());
    let Some(&peer) = node.machine.voters().iter().find(|it| it.id != me.id) else { return true };
    let (next, successors) = (Epoch(epoch.0 + 1), Default::default());
    let misaddressed = [
        Message::BeginQuorumEpoch(BeginQuorumEpoch { epoch: next, leader: me.id, voter: me }),
        Message::BeginQuorumEpoch(BeginQuorumEpoch {
            epoch: next,
            leader: peer.id,
            voter: second_key(index(me.id)),
        }),
        Message::EndQuorumEpoch(EndQuorumEpoch { epoch: next, leader: me.id, successors }),
    ];
    misaddressed.into_iter().all(|message| node.ignores(Event::Received { from: peer.id, message }))
        && refuses_votes(node, peer)
        && refuses_fetches(node, peer)
}

fn refuses_votes(node: &Probe, candidate: ReplicaKey) -> bool {
    let (voter, now) = (node.machine.me(), node.machine.epoch());
    let (epoch, end) = (Epoch(now.0 + 1), node.log.end().plus(1));
    let right = Vote { epoch, candidate, voter, last_epoch: now, end, pre_vote: false };
    let wrong = [
        (Vote { candidate: key(4), ..right }, ErrorCode::InvalidVoterKey),
        (Vote { voter: second_key(index(voter.id)), ..right }, ErrorCode::InvalidVoterKey),
        (Vote { last_epoch: epoch, ..right }, ErrorCode::InvalidRequest),
        (
            Vote { epoch: now, last_epoch: epoch, pre_vote: true, ..right },
            ErrorCode::InvalidRequest,
        ),
    ];
    let ask = |vote| {
        let next = node.receives(candidate.id, Message::Vote(vote));
        let Some(Message::VoteResponse(response)) = next.sent() else { return None };
        Some((response.granted, response.error, next.is_like(node)))
    };
    ask(right) == Some((true, None, false))
        && wrong.into_iter().all(|(vote, error)| ask(vote) == Some((false, Some(error), true)))
}

fn refuses_fetches(node: &Probe, replica: ReplicaKey) -> bool {
    let (now, leads, from) = (node.machine.epoch(), node.machine.is_leader(), replica.id);
    let fetch = Fetch {
        epoch: now,
        replica,
        offset: Offset::ZERO,
        last_epoch: Epoch(0),
        high_watermark: Offset::ZERO,
    };
    let snapshot = SnapshotId { end: node.log.end().plus(1), epoch: now };
    let missing = FetchSnapshot { epoch: now, replica, snapshot, position: 0 };
    let fails_with = |message, error| {
        let next = node.receives(from, message);
        let found = match next.sent() {
            Some(Message::FetchResponse(FetchResponse {
                outcome: FetchOutcome::Refused(it),
                ..
            })) => Some(*it),
            Some(Message::FetchSnapshotResponse(response)) => response.chunk.err(),
            _ => None,
        };
        found == Some(error) && next.is_like(node) && next.effects.len() == 1
    };
    let is_rejected = |fetch| {
        let next = node.receives(from, Message::Fetch(fetch));
        matches!(next.effects[..], [Effect::Reject { peer, .. }] if peer == from)
            && next.is_like(node)
    };
    let both_fail_with = |epoch, error| {
        fails_with(Message::Fetch(Fetch { epoch, ..fetch }), error)
            && fails_with(Message::FetchSnapshot(FetchSnapshot { epoch, ..missing }), error)
    };
    let from_another = |message| node.ignores(Event::Received { from: key(4).id, message });
    both_fail_with(Epoch(now.0 + 1), ErrorCode::UnknownLeaderEpoch)
        && (now.0 == 0 || both_fail_with(Epoch(now.0 - 1), ErrorCode::FencedLeaderEpoch))
        && (leads || both_fail_with(now, ErrorCode::NotLeaderOrFollower))
        && (!leads || fails_with(Message::FetchSnapshot(missing), ErrorCode::SnapshotNotFound))
        && [Epoch(-1), Epoch(i32::MAX)]
            .into_iter()
            .all(|epoch| is_rejected(Fetch { epoch, ..fetch }))
        && is_rejected(Fetch { offset: Offset(-1), ..fetch })
        && from_another(Message::Fetch(fetch))
        && from_another(Message::FetchSnapshot(missing))
}

pub(super) fn doubts_responses(node: &Probe) -> bool {
    let Some(leader) = node.machine.leader() else { return true };
    // A follower fetches on a new link, unless it waits for its disk.
    let fetching = node.after(Event::Connected(leader));
    if node.machine.role() != "Follower" || fetching.sent().is_none() {
        return true;
    }
    let (epoch, end, committed) =
        (node.machine.epoch(), node.log.end(), node.machine.high_watermark());
    let records = |batch| FetchOutcome::Records { batch: Some(batch), high_watermark: end.plus(1) };
    let diverging = |end| FetchOutcome::Diverging(EpochEnd { epoch: epoch.0, end });
    let impossible = [
        records(Run::one(end.plus(1), Record::data(epoch, 0))),
        records(Run::one(end, Record::data(Epoch(epoch.0 + 1), 0))),
        records(Run::empty(end)),
        diverging(end),
        diverging(committed.plus(-1)),
        FetchOutcome::Snapshot(SnapshotId { end: committed, epoch }),
        FetchOutcome::Refused(ErrorCode::UnknownLeaderEpoch),
    ];
    let respond = |outcome| {
        let (offset, last_epoch) = (end, Epoch(node.log.last_epoch()));
        let response = FetchResponse { epoch, leader: Some(leader), offset, last_epoch, outcome };
        fetching.receives(leader, Message::FetchResponse(response))
    };
    let snapshot = SnapshotId { end: end.plus(1), epoch };
    impossible.into_iter().all(|outcome| asks_again(node, &respond(outcome)))
        && asks_again(node, &fetching.after(Event::Disconnected(leader)))
        && doubts_chunks(&respond(FetchOutcome::Snapshot(snapshot)), leader, snapshot)
}

fn doubts_chunks(node: &Probe, leader: NodeId, snapshot: SnapshotId) -> bool {
    let epoch = node.machine.epoch();
    let byte = |at| Run::one(Offset(at), Record::data(epoch, 0));
    let chunk = Ok((byte(0), true));
    let right = FetchSnapshotResponse { epoch, leader: Some(leader), snapshot, position: 0, chunk };
    let respond = |response| node.receives(leader, Message::FetchSnapshotResponse(response));
    let failures =
        [Err(ErrorCode::SnapshotNotFound), Ok((byte(1), true)), Ok((Run::default(), false))];
    let late = FetchSnapshotResponse { position: 1, ..right };
    let of_next_epoch = FetchSnapshotResponse { epoch: Epoch(epoch.0 + 1), leader: None, ..right };
    failures
        .into_iter()
        .all(|chunk| asks_again(node, &respond(FetchSnapshotResponse { chunk, ..right })))
        && asks_again(node, &node.after(Event::Disconnected(leader)))
        && respond(late).effects.is_empty()
        && respond(of_next_epoch).machine.epoch().0 == epoch.0 + 1
        && stores(&respond(right))
}

fn stores(node: &Probe) -> bool {
    node.effects.iter().any(|it| matches!(it, Effect::StoreSnapshotChunk { .. }))
}

/// Whether the follower has kept its log, and fetches again only when a timer runs out.
fn asks_again(before: &Probe, next: &Probe) -> bool {
    (next.log, next.machine.high_watermark()) == (before.log, before.machine.high_watermark())
        && !stores(next)
        && next.sent().is_none()
        && next.effects.contains(&Effect::SetTimer(Timer::Retry))
        && matches!(next.after(Event::Timeout(Timer::Retry)).sent(), Some(Message::Fetch(_)))
}
