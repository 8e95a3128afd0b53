//! How a trace records the quorum machine.

use serde::{Deserialize, Serialize};

use super::{Effect, Effects, Event, Message, Quorum, RaftLog, StoredState, Voters, VotersRecord};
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
            Event::Received { message, .. } => is_chunk(message),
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
