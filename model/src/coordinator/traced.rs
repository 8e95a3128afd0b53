//! How a trace records any coordinator.

use crate::Rules;
use crate::digest::Digest;
use crate::traced::Traced;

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

    fn hash_state(&self, is_thorough: bool, digest: &mut Digest) {
        Coordinator::hash_state(self, is_thorough, digest);
    }

    fn weight(&self) -> usize {
        self.latest().weight()
    }
}
