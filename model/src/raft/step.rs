//! The start of a node and each of its steps, which are checked against the proof if its rules ask for that.

use super::proof::{Input, Restart, State, Step};
use super::quorum::Io;
use super::{Effects, Event, Quorum, RaftLog, StoredState};
use crate::{ReplicaKey, Rules};

impl<R: Rules> Quorum<R> {
    /// The node after a restart, with the state that it had stored (Q2). The first event must be
    /// [`Event::Started`].
    ///
    /// `voters` are those of a static quorum, and empty in a dynamic one; voters in the log take
    /// precedence. A static voter has directory zero, and matches its node id with any directory. A
    /// node that is not among the voters is an observer.
    ///
    /// # Panics
    /// With more than [`MAX_VOTERS`](crate::limits::MAX_VOTERS) voters, which the configuration refuses.
    pub fn new(
        rules: R,
        me: ReplicaKey,
        voters: &[ReplicaKey],
        stored: StoredState,
        log: &impl RaftLog,
    ) -> Self {
        let quorum = Quorum::from_disk(rules, me, voters, stored, log);
        if rules.checks_steps() {
            Restart { stored, node: State::of(&quorum, log) }.check();
        }
        quorum
    }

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
