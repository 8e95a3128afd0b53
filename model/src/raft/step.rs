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
        if !self.rules.checks_steps() {
            return self.handle(&mut Io { log, fx, truncated_to: None }, event);
        }
        let before = State::of(self, log);
        let input = Input::of(&event, log);
        let first_effect = fx.len();
        let mut io = Io { log, fx, truncated_to: None };
        self.handle(&mut io, event);
        if !io.log.has_failed() {
            let after = State::of(self, io.log);
            let truncated_to = io.truncated_to;
            Step { before, input, after, effects: &fx[first_effect..], truncated_to }.check();
        }
    }
}
