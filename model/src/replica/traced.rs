//! How a trace records the replica machine.

use serde::{Deserialize, Serialize};

use super::{DataLog, Effect, Effects, EndedTransaction, Event, Producers, Replica};
use crate::digest::Digest;
use crate::machine::Machine;
use crate::traced::{BatchSummary, ExtentLog, RecordedLog, Replayable, Traced};
use crate::{NodeId, Offset, Rules, TopicPartition};

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    pub id: TopicPartition,
    /// The topic's name, for readers of the trace.
    pub topic: String,
    pub me: NodeId,
    pub high_watermark: Offset,
    pub producers: Producers,
    pub ending: Vec<EndedTransaction>,
}

impl<R: Rules, L: DataLog> Machine<L> for Replica<R> {
    type Event = Event<L::Batch>;
    type Effect = Effect;

    #[inline]
    fn step(&mut self, log: &mut L, event: Event<L::Batch>, fx: &mut Effects) {
        Replica::step(self, log, event, fx);
    }
}

impl<R: Rules, L: DataLog + RecordedLog> Traced<L> for Replica<R> {
    type Input = Event<BatchSummary>;

    fn input(event: &Event<L::Batch>) -> Event<BatchSummary> {
        event.map(&mut |batch| L::extents(batch))
    }

    fn digest_effects(fx: &[Effect]) -> u64 {
        Digest::of(fx)
    }

    fn hash_state(&self, is_thorough: bool, digest: &mut Digest) {
        Replica::hash_state(self, is_thorough, digest);
    }

    fn weight(&self) -> usize {
        Replica::weight(self)
    }
}

impl<R: Rules> Replayable<R> for Replica<R> {
    type Start = Start;

    fn name(start: &Start) -> String {
        format!("{}-{}", start.topic, start.id.partition)
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> Replica<R> {
        let Start { id, topic: _, me, high_watermark, producers, ending } = start;
        Replica::new(rules, id, me, high_watermark, producers).with_ending(ending)
    }
}
