//! How a trace records the broker machine.

use std::hash::Hash;

use serde::{Deserialize, Serialize};

use super::{Broker, Effect, Effects, Event, PreviousEpoch};
use crate::NodeId;
use crate::digest::Digest;
use crate::machine::Machine;
use crate::traced::{ExtentLog, Replayable, Traced};

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    pub me: NodeId,
    pub previous_epoch: PreviousEpoch,
}

impl<L> Machine<L> for Broker {
    type Event = Event;
    type Effect = Effect;

    fn step(&mut self, _: &mut L, event: Event, fx: &mut Effects) {
        Broker::step(self, event, fx);
    }
}

impl<L> Traced<L> for Broker {
    type Input = Event;

    fn input(event: &Event) -> Event {
        event.clone()
    }

    fn digest_effects(fx: &[Effect]) -> u64 {
        Digest::of(fx)
    }

    fn hash_state(&self, _: bool, digest: &mut Digest) {
        self.hash(digest);
    }
}

impl<R> Replayable<R> for Broker {
    type Start = Start;

    fn name(_: &Start) -> String {
        "broker".to_owned()
    }

    fn begin(_: R, start: Start, _: &mut ExtentLog) -> Broker {
        Broker::new(start.me, start.previous_epoch)
    }
}
