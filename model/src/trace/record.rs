//! Recording: the one way in which a node steps its machines.
//!
//! Without a recording this only steps the machine. With one it records the event, what the log
//! returned, and digests of the results.

use super::codec::{EncodeError, encode};
use super::frame::frame;
use super::{Answer, Entry, Input, Mark, OptionalLog, Outcome, Start, Traced};
use crate::machine::Machine;
use crate::traced::{RecordingLog, digest_state};

/// A state with more producers, waiting requests, topics or partitions than this is large. Hashing
/// all of it would take longer than the step.
const SMALL: usize = 64;

/// A large state is hashed completely once in this number of steps.
const THOROUGH: u32 = 64;

/// The entries of one thread, encoded and waiting to be written.
#[derive(Debug, Default)]
pub struct Recording {
    bytes: Vec<u8>,
    entries: u64,
    machines: u32,
    last: u64,
    failure: Option<EncodeError>,
}

/// A machine in a recording.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Track {
    machine: u32,
    steps: u32,
    mark: Mark,
}

/// A machine whose log can be recorded in a step: every [`Traced`] one.
pub trait Recordable<L>: Traced<L, Input: Into<Input>> {
    /// As [`Machine::step`]. Returns the results of the log that do not follow from its state.
    fn step_and_record(
        &mut self,
        log: &mut L,
        event: Self::Event,
        fx: &mut Vec<Self::Effect>,
    ) -> Vec<Answer>;
}

impl<L, M, E, F> Recordable<L> for M
where
    M: Traced<L, Input: Into<Input>> + Machine<L, Event = E, Effect = F>,
    M: for<'a> Machine<RecordingLog<'a, L>, Event = E, Effect = F>,
{
    fn step_and_record(&mut self, log: &mut L, event: E, fx: &mut Vec<F>) -> Vec<Answer> {
        let mut recording_log = RecordingLog::new(log);
        self.step(&mut recording_log, event, fx);
        recording_log.answers()
    }
}

/// Records one step of the machine `track`. `at` is the time in nanoseconds, of a clock that all
/// processes on a computer share.
#[derive(Debug)]
pub struct StepRecorder<'a> {
    pub recording: &'a mut Recording,
    pub track: &'a mut Track,
    pub at: u64,
}

impl Recording {
    /// The entries since the last [`Recording::clear`].
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Removes the entries, which have been written.
    pub fn clear(&mut self) {
        self.bytes.clear();
    }

    /// Why a step could not be recorded. This cannot happen with the present types.
    pub fn failure(&self) -> Option<&EncodeError> {
        self.failure.as_ref()
    }

    /// The number of entries in the recording so far.
    pub fn entries(&self) -> u64 {
        self.entries
    }

    /// Call this when a new file begins; `at` is the time in its header.
    pub fn file_began(&mut self, at: u64) {
        self.last = at;
    }

    /// Records that a machine was created from `start`, with this log. `None` if that fails.
    pub fn begin(
        &mut self,
        at: u64,
        log: &impl OptionalLog,
        start: impl Into<Start>,
    ) -> Option<Track> {
        let (after, mark) = (self.after(at), log.mark());
        self.write(&Entry::Begin { after, start: start.into(), log: log.state() });
        self.machines += 1;
        self.failure.is_none().then_some(Track { machine: self.machines - 1, steps: 0, mark })
    }

    /// Records the end of the recording.
    pub fn end(&mut self, at: u64, why: &str) {
        let after = self.after(at);
        self.write(&Entry::End { after, why: why.to_owned() });
    }

    fn write(&mut self, entry: &Entry) {
        match frame(&mut self.bytes, |bytes| encode(bytes, entry)) {
            Ok(()) => self.entries += 1,
            Err(error) => drop(self.failure.get_or_insert(error)),
        }
    }

    fn after(&mut self, at: u64) -> u64 {
        let after = at.saturating_sub(self.last);
        self.last = self.last.max(at);
        after
    }
}

impl StepRecorder<'_> {
    /// Steps the machine and records the step. If recording fails, [`Recording::failure`] has the
    /// reason.
    pub fn step<M: Recordable<L>, L: OptionalLog>(
        self,
        machine: &mut M,
        log: &mut L,
        event: M::Event,
        fx: &mut Vec<M::Effect>,
    ) {
        let StepRecorder { recording, track, at } = self;
        let now = log.mark();
        let moved = (now != track.mark).then_some(now);
        let input = M::input(&event).into();
        let earlier = fx.len();
        let answers = machine.step_and_record(log, event, fx);
        let outcome = if log.has_failed() {
            Outcome::LogFailed
        } else {
            let is_thorough = machine.weight() <= SMALL || track.steps.is_multiple_of(THOROUGH);
            let effects = M::digest_effects(&fx[earlier..]);
            let state = digest_state(machine, log, is_thorough);
            Outcome::Done { answers, effects, state, is_thorough }
        };
        track.mark = log.mark();
        track.steps = track.steps.wrapping_add(1);
        let (after, machine) = (recording.after(at), track.machine);
        recording.write(&Entry::Step { after, machine, moved, input, outcome });
    }
}
