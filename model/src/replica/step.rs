//! One step of a replica, which is checked against the proof if its rules ask for that.

use crate::Rules;
use crate::traced::RecordedLog;

use super::proof::{Input, State, Step};
use super::{DataLog, Effects, Event, Replica};

impl<R: Rules> Replica<R> {
    /// Handles one event, and appends the resulting effects to `fx`.
    pub fn step<L: DataLog + RecordedLog>(
        &mut self,
        log: &mut L,
        event: Event<L::Batch>,
        fx: &mut Effects,
    ) {
        if !self.rules.checks_steps() {
            return self.handle(log, event, fx);
        }
        let before = State::of(self, log);
        let input = Input::of(&event, log);
        let first = fx.len();
        self.handle(log, event, fx);
        if !log.has_failed() {
            Step { before, input, after: State::of(self, log), effects: &fx[first..] }.check();
        }
    }
}
