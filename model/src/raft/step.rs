//! One step of a node, which is checked against the proof if its rules ask for that.

use super::proof::{Input, State, Step};
use super::quorum::Io;
use super::{Effects, Event, Quorum, RaftLog};
use crate::Rules;

impl<R: Rules> Quorum<R> {
    /// Handles one event, and appends the resulting effects to `fx`.
    pub fn step<L: RaftLog>(
        &mut self,
        log: &mut L,
        event: Event<L::Batch>,
        fx: &mut Effects<L::Batch>,
    ) {
        let checks = self.rules.checks_steps();
        let known = checks.then(|| (State::of(self, log), Input::of(&event, log), fx.len()));
        let mut io = Io { log, fx, truncated_to: None };
        self.handle(&mut io, event);
        if let Some((before, input, first)) = known.filter(|_| !io.log.has_failed()) {
            let (after, truncated_to) = (State::of(self, io.log), io.truncated_to);
            Step { before, input, after, effects: &fx[first..], truncated_to }.check();
        }
    }
}
