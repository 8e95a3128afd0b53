//! How a trace records the quorum machine.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use super::{
    Effect, Effects, Event, FetchOutcome, FetchResponse, FetchSnapshotResponse, Message, Quorum,
    RaftLog, StoredState, Voters, VotersRecord,
};
use crate::digest::Digest;
use crate::machine::Machine;
use crate::traced::{Answer, BatchSummary, ExtentLog, RecordedLog, Replayable, Traced};
use crate::{ReplicaKey, Rules};

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    pub me: ReplicaKey,
    /// The voters of a static quorum.
    pub voters: Voters,
    pub stored: StoredState,
    /// The Voters record in the log (Q12).
    pub record: Option<VotersRecord>,
}

impl<R: Rules, L: RaftLog> Machine<L> for Quorum<R> {
    type Event = Event<L::Batch>;
    type Effect = Effect<L::Batch>;

    fn step(&mut self, log: &mut L, event: Event<L::Batch>, fx: &mut Effects<L::Batch>) {
        Quorum::step(self, log, event, fx);
    }
}

impl<R: Rules, L: RaftLog + RecordedLog> Traced<L> for Quorum<R> {
    type Input = Event<BatchSummary>;

    fn input(event: &Event<L::Batch>) -> Event<BatchSummary> {
        let of_chunk = match event {
            Event::Received { message, .. } | Event::Unproved { message, .. } => is_chunk(message),
            _ => false,
        };
        event.map(&mut |batch| extents::<L>(batch, of_chunk))
    }

    fn digest_effects(fx: &[Effect<L::Batch>]) -> u64 {
        let extents = fx.iter().map(|effect| {
            let of_chunk = match effect {
                Effect::StoreSnapshotChunk { .. } => true,
                Effect::Send { message, .. } => is_chunk(message),
                _ => false,
            };
            effect.map(&mut |batch| extents::<L>(batch, of_chunk))
        });
        Digest::of(&extents.collect::<Vec<_>>()[..])
    }

    fn hash_state(&self, _: bool, digest: &mut Digest) {
        Quorum::hash_state(self, digest);
    }
}

impl<R: Rules> Replayable<R> for Quorum<R> {
    type Start = Start;

    fn name(_: &Start) -> String {
        "quorum".to_owned()
    }

    fn begin(rules: R, start: Start, log: &mut ExtentLog) -> Quorum<R> {
        let Start { me, voters, stored, record } = start;
        log.prepare(None, vec![Answer::Voters(record)]);
        Quorum::new(rules, me, &voters, stored, log)
    }
}

/// The chunks of a snapshot are not record batches, though the machine handles them as such.
fn is_chunk<B>(message: &Message<B>) -> bool {
    matches!(message, Message::FetchSnapshotResponse(_))
}

fn extents<L: RecordedLog>(batch: &L::Batch, of_chunk: bool) -> BatchSummary {
    if of_chunk { L::chunk(batch) } else { L::extents(batch) }
}

impl<R: Rules> Quorum<R> {
    /// Hashes everything except the rules, for the digests of a trace.
    pub(crate) fn hash_state(&self, hasher: &mut impl Hasher) {
        // Destructured, so that the compiler finds a field that is missing here.
        let Quorum {
            rules: _,
            me,
            configured,
            voters,
            voters_at,
            epoch,
            vote,
            role,
            high_watermark,
            connected,
            attempts,
            next_source,
            bootstrap_controllers,
            former_leader,
        } = self;
        (me, configured, voters, voters_at).hash(hasher);
        (epoch, vote, role, high_watermark).hash(hasher);
        (connected, attempts, next_source, bootstrap_controllers, former_leader).hash(hasher);
    }
}

impl<B> Event<B> {
    /// The same event with `f(batch)` in place of each batch.
    pub fn map<C>(&self, f: &mut impl FnMut(&B) -> C) -> Event<C> {
        match self {
            Event::Started => Event::Started,
            Event::Timeout(timer) => Event::Timeout(*timer),
            Event::Received { from, message } => {
                Event::Received { from: *from, message: message.map(f) }
            }
            Event::ParkExpired { from, fetch } => Event::ParkExpired { from: *from, fetch: *fetch },
            Event::Flushed(end) => Event::Flushed(*end),
            Event::Connected(node) => Event::Connected(*node),
            Event::Disconnected(node) => Event::Disconnected(*node),
            Event::PeerGone(node) => Event::PeerGone(*node),
            &Event::NotAmongVoters { from, epoch, leader } => {
                Event::NotAmongVoters { from, epoch, leader }
            }
            Event::Propose(batch) => Event::Propose(f(batch)),
            Event::SnapshotWritten(snapshot) => Event::SnapshotWritten(*snapshot),
            Event::SnapshotInstalled(snapshot) => Event::SnapshotInstalled(*snapshot),
            Event::ChangeVoters { id, change } => Event::ChangeVoters { id: *id, change: *change },
            Event::Resign => Event::Resign,
            Event::Unproved { from, message } => {
                Event::Unproved { from: *from, message: message.map(f) }
            }
        }
    }
}

impl<B> Effect<B> {
    /// The same effect with `f(batch)` in place of each batch.
    pub fn map<C>(&self, f: &mut impl FnMut(&B) -> C) -> Effect<C> {
        match self {
            Effect::Store(state) => Effect::Store(*state),
            Effect::Send { to, message, gate } => {
                Effect::Send { to: *to, message: message.map(f), gate: *gate }
            }
            Effect::Flush => Effect::Flush,
            Effect::ParkFetch { from, fetch } => Effect::ParkFetch { from: *from, fetch: *fetch },
            Effect::WakeFetches => Effect::WakeFetches,
            Effect::SetTimer(timer) => Effect::SetTimer(*timer),
            Effect::CancelTimer(timer) => Effect::CancelTimer(*timer),
            Effect::LeaderChanged { leader, epoch } => {
                Effect::LeaderChanged { leader: *leader, epoch: *epoch }
            }
            Effect::Lead { epoch, start } => Effect::Lead { epoch: *epoch, start: *start },
            Effect::LostLeadership { epoch } => Effect::LostLeadership { epoch: *epoch },
            Effect::Committed(end) => Effect::Committed(*end),
            Effect::VotersChanged => Effect::VotersChanged,
            Effect::ChangeVotersResponse { id, result } => {
                Effect::ChangeVotersResponse { id: *id, result: *result }
            }
            Effect::StoreSnapshotChunk { snapshot, position, bytes, last } => {
                let (snapshot, position, last) = (*snapshot, *position, *last);
                Effect::StoreSnapshotChunk { snapshot, position, bytes: f(bytes), last }
            }
            Effect::Reject { peer, why } => Effect::Reject { peer: *peer, why },
            Effect::Violation(invariant) => Effect::Violation(invariant),
            Effect::Connect(node) => Effect::Connect(*node),
        }
    }
}

impl<B> Message<B> {
    /// The same message with `f(batch)` in place of each batch.
    pub fn map<C>(&self, f: &mut impl FnMut(&B) -> C) -> Message<C> {
        match self {
            Message::Vote(vote) => Message::Vote(*vote),
            Message::VoteResponse(answer) => Message::VoteResponse(*answer),
            Message::BeginQuorumEpoch(begin) => Message::BeginQuorumEpoch(*begin),
            Message::BeginQuorumEpochResponse { epoch, leader } => {
                Message::BeginQuorumEpochResponse { epoch: *epoch, leader: *leader }
            }
            Message::EndQuorumEpoch(end) => Message::EndQuorumEpoch(*end),
            Message::Fetch(fetch) => Message::Fetch(*fetch),
            Message::FetchSnapshot(fetch) => Message::FetchSnapshot(*fetch),
            Message::FetchResponse(answer) => {
                let FetchResponse { epoch, leader, offset, last_epoch, .. } = *answer;
                let outcome = answer.outcome.map(f);
                Message::FetchResponse(FetchResponse { epoch, leader, offset, last_epoch, outcome })
            }
            Message::FetchSnapshotResponse(answer) => {
                let FetchSnapshotResponse { epoch, leader, snapshot, position, .. } = *answer;
                let chunk = answer.chunk.as_ref().map(|(bytes, last)| (f(bytes), *last));
                let chunk = chunk.map_err(|error| *error);
                let answer = FetchSnapshotResponse { epoch, leader, snapshot, position, chunk };
                Message::FetchSnapshotResponse(answer)
            }
        }
    }
}

impl<B> FetchOutcome<B> {
    /// As [`Message::map`].
    pub fn map<C>(&self, f: &mut impl FnMut(&B) -> C) -> FetchOutcome<C> {
        match self {
            FetchOutcome::Records { batch, high_watermark } => FetchOutcome::Records {
                batch: batch.as_ref().map(f),
                high_watermark: *high_watermark,
            },
            FetchOutcome::Diverging(end) => FetchOutcome::Diverging(*end),
            FetchOutcome::Snapshot(snapshot) => FetchOutcome::Snapshot(*snapshot),
            FetchOutcome::Refused(error) => FetchOutcome::Refused(*error),
        }
    }
}
