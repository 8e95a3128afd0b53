//! How a trace records any coordinator.

use std::hash::Hash;

use crate::Rules;
use crate::digest::Digest;
use crate::traced::Traced;

use super::machine::Leading;
use super::{Coordinator, Effect, Event, Fold, Service};

impl<S: Service, R: Rules, L> Traced<L> for Coordinator<S, R> {
    type Input = Event<S>;

    fn input(event: &Event<S>) -> Event<S> {
        let mut event = event.clone();
        S::conceal(&mut event);
        event
    }

    fn digest_effects(fx: &[Effect<S>]) -> u64 {
        Digest::of(fx)
    }

    /// Unless it is thorough, this leaves out what can be large: the two states except for their
    /// ends, and what the service keeps while it is active.
    fn hash_state(&self, is_thorough: bool, digest: &mut Digest) {
        let Coordinator { service, rules: _, committed, leading } = self;
        (service, committed.end(), leading.is_some()).hash(digest);
        if is_thorough {
            committed.hash(digest);
        }
        if let Some(Leading { latest, waiting, active }) = leading {
            (latest.end(), waiting).hash(digest);
            if is_thorough {
                (latest, active).hash(digest);
            }
        }
    }

    fn weight(&self) -> usize {
        self.latest().weight()
    }
}
